/*
 * Standard input that a call doesn't read: rpcctl refuses to call if it has data,
 * and warns if it may get some. It neither consumes the input nor waits for it.
 */
#define _GNU_SOURCE /* pipe2() */

#include "clients/rpcctl/desk.h"
#include "support/program.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum outcome { CALLS, WARNS, REFUSES };

/* Run a command with -v, which prints a line for each call. */
static enum outcome
run(const struct desk *desk, int in, const char *command, const char *method,
    const char *argument)
{
    const char *const words[] = {desk->bed.address, "-v", command, method,
                                 argument,          NULL};
    FILE *out = tmpfile();
    char line[256];
    int exit_code;

    cr_assert_not_null(out);
    exit_code = program_wait(
        program_start("RPCCTL", words,
                      &(struct program_options){
                          .in = in, .out = fileno(out), .err = fileno(out)}));
    rewind(out);
    cr_assert_not_null(fgets(line, sizeof line, out));
    (void)fclose(out);
    if (strstr(line, "standard input has data; write @-") != NULL) {
        cr_assert_eq(exit_code, 2);
        return REFUSES;
    }
    cr_assert_eq(exit_code, 0, "%s", line);
    return strstr(line, "warning: sending an empty request") != NULL ? WARNS
                                                                     : CALLS;
}

static void
check_input(const int ends[2])
{
    char left[8];

    DESK(desk, "ipc");
    cr_assert_eq(run(&desk, ends[0], "call", "Echo", NULL), WARNS);
    cr_assert_eq(write(ends[1], "{}\n", 3), 3);
    (void)close(ends[1]);
    cr_assert_eq(run(&desk, ends[0], "call", "Echo", NULL), REFUSES);
    cr_assert_eq(run(&desk, ends[0], "call", "Pour", NULL), REFUSES);
    cr_assert_eq(run(&desk, ends[0], "load", "Echo", "--count=1"), REFUSES);
    cr_assert_eq(run(&desk, ends[0], "call", "Echo", "{}"), CALLS);
    cr_assert_eq(read(ends[0], left, sizeof left), 3);
    cr_assert_eq(run(&desk, ends[0], "call", "Echo", NULL), CALLS,
                 "at the end");
    (void)close(ends[0]);
}

Test(input, in_a_pipe_stops_the_call_and_stays_unread, .timeout = 60)
{
    int ends[2];

    cr_assert_eq(pipe2(ends, O_CLOEXEC), 0);
    check_input(ends);
}

Test(input, in_a_socket_stops_the_call_and_stays_unread, .timeout = 60)
{
    int ends[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    check_input(ends);
}
