#include "rpcrt/lifetimes/rig.h"

#include <stdalign.h>
#include <stdio.h>

/* -- buffers --------------------------------------------------------------- */

/* The memory of all copies. Pages that a test doesn't reach cost nothing. */
static alignas(max_align_t) char heap[96 << 20];
static atomic_size_t n_used;

static _Thread_local struct {
    void *data;
    size_t size;
} copies[64];
static _Thread_local size_t n_copies;

void *
brief_bytes(const void *data, size_t size)
{
    /* Leave a zero after each, so that a spoiled string still ends. */
    size_t room = (size / alignof(max_align_t) + 1) * alignof(max_align_t);
    size_t start = atomic_fetch_add(&n_used, room);

    if (start + room > sizeof heap ||
        n_copies == sizeof copies / sizeof copies[0]) {
        abort();
    }
    copies[n_copies].data = heap + start;
    copies[n_copies++].size = size;
    return memcpy(heap + start, data, size);
}

char *
brief(const char *text)
{
    return text != NULL ? brief_bytes(text, strlen(text)) : NULL;
}

struct rpcrt_tls *
brief_tls(const struct rpcrt_tls *tls)
{
    struct rpcrt_tls *copy = brief_bytes(tls, sizeof *tls);

    copy->ca_file = brief(tls->ca_file);
    copy->cert_file = brief(tls->cert_file);
    copy->key_file = brief(tls->key_file);
    copy->key_pem = brief(tls->key_pem);
    copy->server_name = brief(tls->server_name);
    return copy;
}

void
spoil(void)
{
    while (n_copies > 0) {
        n_copies--;
        memset(copies[n_copies].data, '#', copies[n_copies].size);
    }
}

/* -- texts ----------------------------------------------------------------- */

#define TEXT_SIZE_MAX 1000000u

const uint32_t sizes[N_SIZES] = {10,   100,   1000,   2000,
                                 3000, 10000, 100000, TEXT_SIZE_MAX};

static char letters[TEXT_SIZE_MAX + 1];

static void
fill_letters(void)
{
    for (size_t i = 0; i < TEXT_SIZE_MAX; i++) {
        letters[i] = (char)('a' + i % 23);
    }
}

const char *
text_of(size_t size)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, fill_letters);
    return letters + TEXT_SIZE_MAX - size;
}

/* -- the server ------------------------------------------------------------ */

static enum rpcrt_code
get(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
    lent_item *reply)
{
    size_t size = request->size;
    const char *part = text_of(size < 4000 ? size : 4000);
    enum rpcrt_code code;

    (void)self;
    if (strcmp(request->order, "give") == 0) {
        reply->text = text_of(size);
        reply->data = rpcrt_bytes(reply->text, size);
        code = rpcrt_ctx_set_header(ctx, "token", part, strlen(part));
        return code != RPCRT_OK
                   ? code
                   : rpcrt_ctx_set_trailer(ctx, "token", part, strlen(part));
    }
    if (strcmp(request->order, "fail") == 0) {
        (void)rpcrt_ctx_fail(ctx, RPCRT_NOT_FOUND, "%s",
                             text_of(size < 400 ? size : 400));
        code = rpcrt_ctx_add_detail(ctx, &ITEM(.text = part)->base);
        return code != RPCRT_OK ? code : RPCRT_NOT_FOUND;
    }
    if (strcmp(request->order, "flaky") == 0 &&
        rpcrt_ctx_metadata(ctx, RPCRT_PREVIOUS_ATTEMPTS, NULL) == NULL) {
        return RPCRT_UNAVAILABLE;
    }
    reply->text = request->text;
    reply->data = request->data;
    return RPCRT_OK;
}

static enum rpcrt_code
watch(void *self, struct rpcrt_ctx *ctx, const lent_item *request)
{
    lent_item reply = TEST__LENT__ITEM__INIT;
    enum rpcrt_code code = get(self, ctx, request, &reply);

    return code == RPCRT_OK ? lent_watch_reply(ctx, &reply) : code;
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    const lent_item *message;
    enum rpcrt_code code =
        rpcrt_ctx_set_header(ctx, "token", text_of(4000), 4000);

    (void)self;
    if (code != RPCRT_OK || (code = rpcrt_ctx_send_headers(ctx)) != RPCRT_OK) {
        return code;
    }
    while ((code = lent_chat_receive(ctx, &message)) == RPCRT_OK &&
           message != NULL &&
           (code = lent_chat_reply(ctx, message)) == RPCRT_OK) {
    }
    return code;
}

/* Echo the data of the last message. */
static enum rpcrt_code
upload(void *self, struct rpcrt_ctx *ctx, lent_item *reply)
{
    const lent_item *message;
    enum rpcrt_code code;

    (void)self;
    while ((code = lent_upload_receive(ctx, &message)) == RPCRT_OK &&
           message != NULL) {
        reply->data = rpcrt_bytes(
            rpcrt_ctx_copy(ctx, message->data.data, message->data.len),
            message->data.len);
    }
    return code;
}

const struct lent_service rig_service = {
    .get = get, .watch = watch, .chat = chat, .upload = upload};

void
rig_open(struct rig *rig, const char *scheme, const struct rig_plan *plan)
{
    bool is_native = strcmp(scheme, "tcp") == 0;

    rig->server = bed_server(plan->server);
    COPIES(lent_serve(rig->server,
                      plan->service != NULL ? plan->service : &rig_service,
                      plan->self));
    COPIES(rpcrt_http_enable(rig->server, NULL));
    COPIES(rpcrt_http_enable_clients());
    if (plan->before_listening != NULL) {
        plan->before_listening(rig->server);
    }
    COPIES(rpcrt_server_listen(
        rig->server,
        brief(is_native ? "tcp://127.0.0.1:0" : "http://127.0.0.1:0"), NULL));
    (void)snprintf(rig->address, sizeof rig->address, "%s%s", scheme,
                   strchr(rpcrt_server_address(rig->server, 0), ':'));
    COPIES(
        rpcrt_channel_new(brief(rig->address), plan->channel, &rig->channel));
}

void
rig_close(struct rig *rig)
{
    rpcrt_channel_free(rig->channel);
    rpcrt_server_free(rig->server);
}
