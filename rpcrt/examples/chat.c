/*
 * Stream a model's tokens to browsers, OpenAI's SDK and gRPC clients. This "model"
 * repeats the prompt, word by word. See rpcrt/docs/event-streams.md.
 */
#include "chat.server.h"
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

/* `finish_reason` is nullptr, except in the last chunk. */
static enum rpcrt_code
send_token(struct rpcrt_ctx *ctx, const char *token, const char *finish_reason)
{
    Chat__Message delta = CHAT__MESSAGE__INIT;
    Chat__Choice choice = CHAT__CHOICE__INIT;
    Chat__Chunk chunk = CHAT__CHUNK__INIT;

    delta.role = "assistant";
    delta.content = token;
    choice.delta = &delta;
    chat__choice__set_finish_reason(&choice, finish_reason);
    chunk.choices = (Chat__Choice *[]){&choice};
    chunk.n_choices = 1;
    return chat_complete_reply(ctx, &chunk);
}

static enum rpcrt_code
complete(void *, struct rpcrt_ctx *ctx, const Chat__Request *request)
{
    size_t n = request->n_messages;
    const char *rest =
        n > 0 ? request->messages[n - 1]->content : request->prompt;
    enum rpcrt_code code = RPCRT_OK;

    if (n > 0 && !request->stream) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "set stream: true");
    }
    while (code == RPCRT_OK && *rest != '\0') {
        size_t size = 1 + strcspn(rest + 1, " ");
        char token[32] = "";
        int left_ms = 50; /* the model's work */

        if (size >= sizeof token) {
            return rpcrt_ctx_fail(ctx, RPCRT_OUT_OF_RANGE,
                                  "a word is too long");
        }
        memcpy(token, rest, size);
        rest += size;
        code = rpcrt_ctx_wait_ms(ctx, nullptr, nullptr, &left_ms);
        code = code == RPCRT_OK ? send_token(ctx, token, nullptr) : code;
    }
    if (code != RPCRT_OK) { /* the client has left, or time is up */
        fprintf(stderr, "chat: stopped: %s\n", rpcrt_code_name(code));
        return code;
    }
    return send_token(ctx, "", "stop");
}

int
main(int argc, char **argv)
{
    static const struct chat_service service = {.complete = complete};
    static const struct rpcrt_http_options http = {
        .routes = true,
        .routes_ignore_unknown = true, /* model, temperature and so on */
        .routes_proto_names = true,    /* finish_reason, not finishReason */
        .routes_emit_defaults = true,  /* "index": 0 */
    };
    const struct rpcrt_server_options options = {.log = rpcrt_log_stderr};
    const char *address = argc > 1 ? argv[1] : "http://127.0.0.1:0";
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (rpcrt_server_new(&options, &server) != RPCRT_OK ||
        chat_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_http_enable(server, &http) != RPCRT_OK ||
        rpcrt_server_listen(server, address, nullptr) != RPCRT_OK) {
        fprintf(stderr, "chat: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}
