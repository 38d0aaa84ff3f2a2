/*
 * The main() of a program that makes or serves whole calls. With the argument "version" it prints
 * the library's name. A client prints a line when it is ready, and one when it has finished each
 * command on its standard input:
 *
 *   load PATH        read the message to send
 *   echo N           make N calls, DEPTH at a time
 *   dial N           make N connections, one at a time, with one call each
 *   pour N, sink N   receive or send one stream of N messages
 *   check-echo PATH  make one call, and write its reply to a file
 *   check-pour PATH  receive one message of a stream, and write it to a file
 *
 * So messages.py reads the CPU clocks while nothing is in flight, and its figures are exact.
 */
#include "bench/shapes/calls.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void
execute(const char *command, const char *argument)
{
    unsigned n = (unsigned)strtoul(argument, NULL, 10);

    if (strcmp(command, "load") == 0) {
        struct bytes binary = file_read(argument);

        calls_load(&binary);
        free(binary.data);
    } else if (strcmp(command, "echo") == 0) {
        calls_echo(n, NULL);
    } else if (strcmp(command, "dial") == 0) {
        calls_dial(n);
    } else if (strcmp(command, "pour") == 0) {
        calls_pour(n, NULL);
    } else if (strcmp(command, "sink") == 0) {
        calls_sink(n);
    } else if (strcmp(command, "check-echo") == 0) {
        calls_echo(1, argument);
    } else if (strcmp(command, "check-pour") == 0) {
        calls_pour(1, argument);
    } else {
        subject_fail("unknown command %s", command);
    }
}

static void
client(const struct subject_args *args)
{
    char command[16];
    char argument[1024];

    setvbuf(stdout, NULL, _IOLBF, 0);
    calls_connect(args);
    puts("ready");
    while (scanf("%15s %1023[^\n]", command, argument) == 2) {
        execute(command, argument);
        puts("done");
    }
    /* The library's threads still run, so skip the destructors. */
    _Exit(0);
}

int
main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "version") == 0) {
        return puts(calls_name()) < 0;
    }
    return subject_main(argc, argv, calls_serve, client);
}
