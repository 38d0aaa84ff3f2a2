/*
 * Makes the first commit of every actor's turn fail, so that each turn runs at
 * least twice. FIRST_COMMIT=fails in the environment switches this on.
 */
#ifndef TESTS_SUPPORT_FIRST_COMMIT_H
#define TESTS_SUPPORT_FIRST_COMMIT_H

#include <stdbool.h>

bool first_commit_fails(void);

#endif
