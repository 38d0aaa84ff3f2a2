/*
 * Passwords of the command line: from a file, standard input or a terminal.
 */
#ifndef CLIENTS_PETCTL_PASSWORD_READ_H
#define CLIENTS_PETCTL_PASSWORD_READ_H

#include "lib/cli.h"

#define PASSWORD_SIZE 512u

/* What stands on a line, blanks and all, but its end and a byte-order mark. */
struct password {
    char text[PASSWORD_SIZE];
    bool marked; /* there was one */
};

extern const struct rpcrt__flag petctl_password_flags[1];

/* From --password-file, else from standard input; at a terminal a new one is
 * typed twice. 0 or the exit code. */
int petctl_password_read(const struct cli *cli, bool is_new,
                         struct password *ret_password);

#endif
