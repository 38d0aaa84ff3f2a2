/*
 * Standard input that a call doesn't read: rpcctl warns before it calls, and
 * neither consumes the input nor waits for it.
 */
#define _GNU_SOURCE /* pipe2() */

#include "clients/rpcctl/desk.h"
#include "support/program.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

/* Run a command with -v, and return true if the warning is its first line. */
static bool
warns(const struct desk *desk, int in, const char *command, const char *method,
      const char *argument)
{
    const char *const words[] = {desk->bed.address, "-v", command, method,
                                 argument,          NULL};
    FILE *out = tmpfile();
    char line[256];

    cr_assert_not_null(out);
    cr_assert_eq(program_wait(program_start(
                     "RPCCTL", words,
                     &(struct program_options){
                         .in = in, .out = fileno(out), .err = fileno(out)})),
                 0);
    rewind(out);
    cr_assert_not_null(fgets(line, sizeof line, out));
    (void)fclose(out);
    return strstr(line, "warning: sending an empty request; write @-") != NULL;
}

static void
check_input(const int ends[2])
{
    char left[8];

    DESK(desk, "ipc");
    cr_assert(warns(&desk, ends[0], "call", "Echo", NULL), "a slow producer");
    cr_assert_eq(write(ends[1], "{}\n", 3), 3);
    (void)close(ends[1]);
    cr_assert(warns(&desk, ends[0], "call", "Echo", NULL));
    cr_assert(warns(&desk, ends[0], "call", "Pour", NULL));
    cr_assert(warns(&desk, ends[0], "load", "Echo", "--count=1"));
    cr_assert(!warns(&desk, ends[0], "call", "Echo", "{}"));
    cr_assert_eq(read(ends[0], left, sizeof left), 3);
    cr_assert(!warns(&desk, ends[0], "call", "Echo", NULL), "at the end");
    (void)close(ends[0]);
}

Test(input, in_a_pipe_gets_a_warning_and_stays_unread, .timeout = 60)
{
    int ends[2];

    cr_assert_eq(pipe2(ends, O_CLOEXEC), 0);
    check_input(ends);
}

Test(input, in_a_socket_gets_a_warning_and_stays_unread, .timeout = 60)
{
    int ends[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    check_input(ends);
}
