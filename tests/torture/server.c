/*
 * The server of the library's scenarios: torture-server ADDRESS
 *
 * It reads one-letter commands: s starts the server, r reloads its certificate,
 * and f drains and frees it. Each prints "ok ..." or "error WHAT CODE MESSAGE",
 * and then "end".
 */
#include "torture/hello.server.h"

#include <rpcrt/http.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Echo each part of the request, so that the client sees if one was lost. */
static enum rpcrt_code
greet(void *self, struct rpcrt_ctx *ctx, const GreetRequest *request,
      GreetReply *reply)
{
    const char *mood = rpcrt_ctx_metadata(ctx, "mood", NULL);

    (void)self;
    reply->text = rpcrt_ctx_format(ctx, "Hello, %s! %zu %zu %s", request->name,
                                   request->n_titles, request->n_scores,
                                   mood != NULL ? mood : "-");
    if (reply->text == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    return strcmp(request->name, "nobody") == 0
               ? rpcrt_ctx_fail(ctx, RPCRT_NOT_FOUND, "who?")
               : RPCRT_OK;
}

static enum rpcrt_code
cheer(void *self, struct rpcrt_ctx *ctx, const GreetRequest *request)
{
    GreetReply reply = GREET_REPLY__INIT;
    enum rpcrt_code code = RPCRT_OK;

    (void)self;
    reply.text = request->name;
    for (int i = 0; i < 3 && code == RPCRT_OK; i++) {
        code = hello_cheer_reply(ctx, &reply);
    }
    return code;
}

static enum rpcrt_code
each(void *self, struct rpcrt_ctx *ctx)
{
    GreetReply reply = GREET_REPLY__INIT;
    const GreetRequest *request;
    enum rpcrt_code code;

    (void)self;
    while ((code = hello_each_receive(ctx, &request)) == RPCRT_OK &&
           request != NULL) {
        reply.text = request->name;
        if ((code = hello_each_reply(ctx, &reply)) != RPCRT_OK) {
            break;
        }
    }
    return code;
}

static enum rpcrt_code
start(const char *address, struct rpcrt_server **ret_server)
{
    static const struct hello_service service = {
        .greet = greet, .cheer = cheer, .each = each};
    static const struct rpcrt_tls tls = {.cert_file = "cert.pem",
                                         .key_file = "key.pem"};
    bool secure =
        strstr(address, "tls+") != NULL || strstr(address, "https") != NULL;
    struct rpcrt_server *server = NULL;
    enum rpcrt_code code;

    if ((code = rpcrt_server_new(NULL, &server)) != RPCRT_OK ||
        (code = hello_serve(server, &service, NULL)) != RPCRT_OK ||
        (code = rpcrt_reflection_serve(server)) != RPCRT_OK ||
        (code = rpcrt_http_enable(server, NULL)) != RPCRT_OK ||
        (code = rpcrt_http_add_route(
             server, &hello_rpc.methods[HELLO_METHOD_GREET],
             "GET /v1/hello/{name}", NULL, NULL)) != RPCRT_OK ||
        (code = rpcrt_server_listen(server, address, secure ? &tls : NULL)) !=
            RPCRT_OK) {
        rpcrt_server_free(server);
        return code;
    }
    printf("ok %s\n", rpcrt_server_address(server, 0));
    *ret_server = server;
    return RPCRT_OK;
}

int
main(int argc, char **argv)
{
    static char buffer[4096];
    struct rpcrt_server *server = NULL;
    char command;

    if (argc != 2 || (getenv("USE_OPENSSL") == NULL &&
                      rpcrt_tls_use_mbedtls() != RPCRT_OK)) {
        return 2;
    }
    setvbuf(stdout, buffer, _IOLBF, sizeof(buffer));
    while (read(STDIN_FILENO, &command, 1) == 1) {
        enum rpcrt_code code = RPCRT_OK;

        if (command == 's') {
            code = start(argv[1], &server);
        } else if (command == 'r') {
            code = rpcrt_server_reload_tls(server);
        } else {
            rpcrt_server_stop(server);
            rpcrt_server_run(server);
            rpcrt_server_free(server);
            server = NULL;
        }
        if (code != RPCRT_OK) {
            printf("error setup %d %s\n", (int)code, rpcrt_last_error());
        }
        puts("end");
    }
    return 0;
}
