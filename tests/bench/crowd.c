/*
 * The command line, commands and counters that both libraries' programs share.
 */
#include "bench/crowd.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static atomic_bool talking;
static atomic_ulong n_streams;
static atomic_ulong n_messages;

bool
crowd_is_talking(void)
{
    return atomic_load(&talking);
}

void
crowd_count_message(bool *is_open)
{
    atomic_fetch_add(&n_messages, 1);
    if (!*is_open) {
        *is_open = true;
        atomic_fetch_add(&n_streams, 1);
    }
}

void
crowd_count_end(bool is_open)
{
    if (is_open) {
        atomic_fetch_sub(&n_streams, 1);
    }
}

void
crowd_fail(const char *message)
{
    fprintf(stderr, "crowd: %s\n", message);
    _Exit(1); /* the library's threads are still running */
}

static void
obey(const char *line, const struct crowd_args *args,
     const struct crowd_library *library)
{
    bool connects = strcmp(line, "connect\n") == 0;
    bool talks = strcmp(line, "talk\n") == 0;

    if (!connects && !talks && strcmp(line, "rest\n") != 0) {
        crowd_fail("unknown command");
    }
    atomic_store(&talking, talks);
    for (unsigned i = 0; (connects || talks) && i < args->n_clients; i++) {
        (connects ? library->connect : library->talk)(i);
    }
}

int
crowd_main(int argc, char **argv, const struct crowd_library *library)
{
    static struct crowd_args args;
    char line[80];
    bool serves;

    if (argc != 6) {
        fprintf(stderr, "Usage: %s server|client SCHEME PORT CLIENTS CERTS\n",
                argv[0]);
        return 2;
    }
    serves = strcmp(argv[1], "server") == 0;
    args.openssl = strcmp(argv[2], "openssl") == 0;
    args.scheme = args.openssl ? "tls+tcp" : argv[2];
    args.tls = strcmp(args.scheme, "tls+tcp") == 0 ||
               strcmp(args.scheme, "grpcs") == 0;
    args.port = (unsigned)strtoul(argv[3], NULL, 10);
    args.n_clients = (unsigned)strtoul(argv[4], NULL, 10);
    snprintf(args.ca_file, sizeof(args.ca_file), "%s/ca.pem", argv[5]);
    snprintf(args.cert_file, sizeof(args.cert_file), "%s/server.pem", argv[5]);
    snprintf(args.key_file, sizeof(args.key_file), "%s/server.key", argv[5]);
    setvbuf(stdout, NULL, _IOLBF, 0);
    (serves ? library->serve : library->prepare)(&args);
    puts("ready");
    while (fgets(line, sizeof(line), stdin) != NULL) {
        if (serves) {
            printf("%lu %lu\n", atomic_load(&n_streams),
                   atomic_load(&n_messages));
        } else {
            obey(line, &args, library);
        }
    }
    _Exit(0);
}
