/*
 * interop-server: serves what the clients of tests/interop/ call.
 *
 *   interop-server [--labels] CERTIFICATES ADDRESS...
 *
 * CERTIFICATES is a folder made by services/run/certs.sh. Each address gets a
 * line on standard output; then it serves until SIGTERM or SIGINT. --labels adds
 * a service whose .proto declares options, for reflection clients.
 */
#include "support/interop/service.h"

#include "admin/labels.server.h"

#include <rpcrt/http.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

#define PATH_SIZE 4096u

static bool
listen_all(struct rpcrt_server *server, const char *folder, char **addresses)
{
    char cert[PATH_SIZE], key[PATH_SIZE];
    const struct rpcrt_tls tls = {.cert_file = cert, .key_file = key};

    (void)snprintf(cert, sizeof cert, "%s/server.pem", folder);
    (void)snprintf(key, sizeof key, "%s/server.key", folder);
    for (size_t i = 0; addresses[i] != NULL; i++) {
        bool secret = strncmp(addresses[i], "https:", 6) == 0 ||
                      strncmp(addresses[i], "tls+", 4) == 0;

        if (rpcrt_server_listen(server, addresses[i], secret ? &tls : NULL) !=
            RPCRT_OK) {
            return false;
        }
        (void)printf("interop-server: listening on %s\n",
                     rpcrt_server_address(server, i));
    }
    return fflush(stdout) == 0;
}

static enum rpcrt_code
print_label(void *self, struct rpcrt_ctx *ctx,
            const Admin__Labels__Label *request, Admin__Labels__Label *reply)
{
    (void)self;
    (void)ctx;
    *reply = *request;
    return RPCRT_OK;
}

int
main(int argc, char **argv)
{
    static const struct admin_labels_labels_service labels = {.print =
                                                                  print_label};
    const struct rpcrt_http_options http = {.explorer_websocket = true};
    struct rpcrt_server *server = NULL;
    bool with_labels = argc > 1 && strcmp(argv[1], "--labels") == 0;
    int exit_code = 1;

    argc -= with_labels;
    argv += with_labels;
    if (argc < 3) {
        (void)fprintf(
            stderr,
            "usage: interop-server [--labels] CERTIFICATES ADDRESS...\n");
        return 2;
    }
    if (rpcrt_server_new(NULL, &server) == RPCRT_OK &&
        rpcrt_http_enable(server, &http) == RPCRT_OK &&
        interop_serve(server, NULL) == RPCRT_OK &&
        interop_serve_extra(server, NULL) == RPCRT_OK &&
        (!with_labels ||
         admin_labels_labels_serve(server, &labels, NULL) == RPCRT_OK) &&
        rpcrt_reflection_serve(server) == RPCRT_OK &&
        listen_all(server, argv[1], argv + 2)) {
        exit_code = rpcrt_server_run(server);
    } else {
        (void)fprintf(stderr, "interop-server: %s\n", rpcrt_last_error());
    }
    rpcrt_server_free(server);
    return exit_code;
}
