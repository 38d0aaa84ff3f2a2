/*
 * Makes one mistake with a lent pointer, for stale.sh:
 *
 *   stale MISTAKE SIZE
 *
 * Exits with 3 if the library reports it. A memory checker has its own exit code.
 */
#include "support/lent.client.h"
#include "support/lent.server.h"
#include <rpcrt/build.h>
#include <rpcrt/rpcrt.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef Test__Lent__Item item;

#define ITEM(...)                                                              \
    (&(item){.base = PROTOBUF_C_MESSAGE_INIT(&test__lent__item__descriptor),   \
             __VA_ARGS__})

static const char *mistake;
static char *text;
static struct rpcrt_ctx *parked;
static sem_t has_parked;

static bool
makes(const char *name)
{
    return strcmp(mistake, name) == 0;
}

static void
use(const char *pointer)
{
    if (*pointer == '?') { /* valgrind drops a load whose value isn't needed */
        (void)puts("?");
    }
}

static void
check(enum rpcrt_code code, const struct rpcrt_call *call)
{
    if (code != RPCRT_OK) {
        const char *why =
            call != NULL ? rpcrt_call_message(call) : rpcrt_last_error();

        (void)fprintf(stderr, "%s\n", why);
        _exit(strstr(why, "points to freed memory") != NULL ? 3 : 2);
    }
}

/* -- the server ------------------------------------------------------------ */

static enum rpcrt_code
get(void *self, struct rpcrt_ctx *ctx, const item *request, item *reply)
{
    static const char *kept;

    (void)self;
    if (makes("kept-request") && strcmp(request->order, "late") == 0) {
        use(kept);
    } else if (kept == NULL) {
        kept = request->text;
    }
    if (makes("overrun")) {
        use((char *)rpcrt_ctx_alloc(ctx, strlen(text)) + strlen(text));
    }
    if (strcmp(request->order, "park") == 0) {
        parked = ctx;
        (void)sem_post(&has_parked);
        return RPCRT_LATER;
    }
    reply->text = text;
    reply->data = rpcrt_bytes(text, strlen(text));
    return RPCRT_OK;
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    const char *first = NULL;
    const item *message;
    enum rpcrt_code code;

    (void)self;
    while ((code = lent_chat_receive(ctx, &message)) == RPCRT_OK &&
           message != NULL &&
           (code = lent_chat_reply(ctx, message)) == RPCRT_OK) {
        first = first != NULL ? first : message->text;
        if (makes("handlers-message")) {
            use(first);
        }
    }
    return code;
}

static void
on_log(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg, (void)level;
    if (strstr(line, "answered twice") != NULL) {
        _exit(3);
    }
}

/* -- the client ------------------------------------------------------------ */

static void
misuse_replies(struct rpcrt_call *call)
{
    const item *first, *reply;
    ProtobufCBinaryData data;

    check(lent_get(call, ITEM(.text = text), &first), call);
    data = first->data;
    for (int i = 0; i < 20; i++) { /* the server frees a call after its reply */
        check(lent_get(call, ITEM(.text = ""), &reply), call);
    }
    if (makes("old-reply")) {
        use((const char *)data.data);
    }
    check(lent_get(call,
                   ITEM(.order = "late",
                        .data = makes("old-reply-sent") ? data : reply->data),
                   &reply),
          call);
}

static void
misuse_messages(struct rpcrt_call *call)
{
    const item *first, *reply;
    ProtobufCBinaryData data;

    lent_chat_open(call);
    if (!lent_chat_send(call,
                        ITEM(.text = text, .data = rpcrt_bytes("a", 1))) ||
        !lent_chat_next(call, &first)) {
        _exit(2);
    }
    data = first->data;
    if (!lent_chat_send(call, ITEM(.text = text)) ||
        !lent_chat_next(call, &reply)) {
        _exit(2);
    }
    if (makes("old-message")) {
        use((const char *)data.data);
    }
    if (makes("old-message-sent")) {
        (void)!lent_chat_send(call, ITEM(.data = data));
    }
    check(lent_chat_finish(call), call);
}

static void
misuse_builder(void)
{
    struct rpcrt_builder *b = rpcrt_builder_new();
    const char *built = rpcrt_builder_format(b, "%s", text);

    rpcrt_builder_reset(b);
    (void)rpcrt_builder_format(b, "%s", text);
    if (makes("reset-builder")) {
        use(built);
    }
    rpcrt_builder_free(b);
}

/* Finish a call again while a later one is running. */
static void
finish_twice(struct rpcrt_call *call)
{
    struct rpcrt_ctx *first = NULL;
    const item *reply;

    for (int i = 0; i < 4; i++) {
        lent_get_start(call, ITEM(.order = "park"), NULL, NULL);
        (void)sem_wait(&has_parked);
        if (i > 0 && parked == first) {
            _exit(0); /* a second finish would end this call */
        }
        first = i == 0 ? parked : first;
        rpcrt_ctx_finish(i == 3 ? first : parked, RPCRT_OK);
        check(lent_get_take(call, &reply), call);
    }
}

int
main(int argc, char **argv)
{
    static const struct lent_service service = {.get = get, .chat = chat};
    size_t size = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    text = calloc(1, size + 1);
    if (size == 0 || text == NULL || sem_init(&has_parked, 0, 0) != 0) {
        return 2;
    }
    mistake = argv[1];
    memset(text, 'a', size);
    check(rpcrt_server_new(&(struct rpcrt_server_options){.log = on_log},
                           &server),
          NULL);
    check(lent_serve(server, &service, NULL), NULL);
    check(rpcrt_server_listen(server, "inproc://stale", NULL), NULL);
    check(rpcrt_channel_new("inproc://stale", NULL, &channel), NULL);
    check(rpcrt_call_new(channel, 200000, &call), NULL);
    misuse_builder();
    misuse_messages(call);
    misuse_replies(call);
    if (makes("second-finish")) {
        finish_twice(call);
    }
    _exit(0);
}
