/*
 * One load of tests/rpcrt/server/loads/run.py, whose class Load explains the settings.
 * main.c is the client, and server.c runs in its child.
 */
#ifndef TESTS_SUPPORT_LOAD_H
#define TESTS_SUPPORT_LOAD_H

#include "support/load.pb-c.h"
#include <stdbool.h>

#define LOAD_CALLS_MAX 1024u

#define MUST(holds) ((holds) ? (void)0 : load_die(#holds))
_Noreturn void load_die(const char *what);

/* Read a setting from the environment. */
unsigned load_number(const char *name);
bool load_is(const char *name, const char *value);

/* Return a message with as many bytes as the setting `name` says. */
Load__Piece load_piece(const char *name);

/* Write the server's port to `fd`, and serve until the other end closes that. */
void load_run_server(int fd);

#endif
