/*
 * The server whose callbacks server.c reaches.
 */
#ifndef TESTS_CALLBACKS_HOOKS_H
#define TESTS_CALLBACKS_HOOKS_H

#include "trial.h"

/* Posted when the server has a call that waits to be lost, or to be read. */
extern sem_t call_waits;

/* Create own.server with all its callbacks. It doesn't listen yet. */
void hooks_make_server(void);

#endif
