/*
 * Serves notary.proto in a process of its own, which a test can kill, freeze or shut down.
 *   notary FOLDER ADDRESS [CERTIFICATE KEY]
 */
#include "support/notary/notary.h"

#include <stdio.h>

int
main(int argc, char **argv)
{
    struct notary_record *record = argc >= 3 ? notary_map(argv[1]) : NULL;
    struct rpcrt_tls tls = {.cert_file = NULL};
    struct rpcrt_server *server;
    int failed;

    if (record == NULL) {
        (void)fputs("usage: notary FOLDER ADDRESS [CERTIFICATE KEY]\n", stderr);
        return 2;
    }
    if (argc == 5) {
        tls = (struct rpcrt_tls){.cert_file = argv[3], .key_file = argv[4]};
    }
    server = notary_listen(record, argv[2], argc == 5 ? &tls : NULL);
    if (server == NULL) {
        return 1;
    }
    (void)printf("listening on %s\n", argv[2]);
    (void)fflush(stdout);
    failed = rpcrt_server_run(server);
    rpcrt_server_free(server);
    return failed;
}
