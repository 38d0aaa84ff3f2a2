/*
 * Claims that hold on several transports and engines, and on which of them a
 * run tries each: MATRIX in the environment tells.
 *
 *   all      on each; without the variable, too
 *   once     on one, which the claim's name chooses, so that a suite has all
 *   once+1   on the next one; with other numbers on the others
 *
 * If TEST_HALF is set, only every second of the remaining tests runs, from the first of each group.
 */
#ifndef TESTS_SUPPORT_MATRIX_H
#define TESTS_SUPPORT_MATRIX_H

#include <stdbool.h>
#include <stddef.h>

/* Is this claim to be tried on number `cell` of `n_cells`? Tests whose names
 * end in _inproc, _ipc, _tcp or _tls are asked about by themselves. */
bool matrix_has(const char *claim, size_t cell, size_t n_cells);

#endif
