/*
 * Handlers that forward each call to the server named on the command line, with
 * the token, certificates and metadata from the flags. Streams are
 * event-driven, and don't occupy a thread.
 */
#include "rpcctl/ui.h"

#include <stdlib.h>
#include <string.h>

struct rpcctl_forwarded {
    struct rpcctl_forwarded *next;
    const struct rpcrt_service *real;
    struct rpcrt_service service; /* the copy of `real` that the local server
                                     serves */
    rpcrt_glue_fn **glue;
    struct rpcrt_method methods[];
};

/* The state of one forwarded call, allocated from its context. */
struct relay {
    struct cli *cli;
    struct rpcrt_ctx *ctx;
    const struct rpcrt_method *method;
    ProtobufCMessage *reply; /* the handler's reply message; NULL for a
                                server-streaming method */
    const ProtobufCMessageDescriptor *reply_type;
    struct rpcrt_call *call;
    bool sends;       /* requests are still being forwarded from the client's
                         stream */
    bool has_headers; /* the server's response headers have been forwarded */
    /* The first error from copying metadata, or RPCRT_OK. */
    enum rpcrt_code copied;
};

/* -- metadata -------------------------------------------------------------- */

/* Return true if the server's metadata with this key may reach the browser. A
 * server may echo the token, and cookies for 127.0.0.1 are shared by all its
 * ports. */
static bool
is_for_page(const char *key)
{
    return strcmp(key, "authorization") != 0 &&
           strcmp(key, "set-cookie") != 0 &&
           strcmp(key, "clear-site-data") != 0;
}

enum section { REQUEST, HEADERS, TRAILERS };

static const char *
value_get(const struct relay *relay, enum section section, const char *key,
          size_t i, size_t *ret_size)
{
    return section == REQUEST
               ? rpcrt_ctx_metadata_at(relay->ctx, key, i, ret_size)
           : section == HEADERS
               ? rpcrt_call_header_at(relay->call, key, i, ret_size)
               : rpcrt_call_trailer_at(relay->call, key, i, ret_size);
}

/* Pass on value `i` of a key. Value 0 replaces those that the key has. */
static enum rpcrt_code
value_put(const struct relay *relay, enum section section, const char *key,
          size_t i, const char *value, size_t size)
{
    if (section == REQUEST) {
        return i == 0 ? rpcrt_call_set_metadata(relay->call, key, value, size)
                      : rpcrt_call_add_metadata(relay->call, key, value, size);
    }
    if (!is_for_page(key)) {
        return RPCRT_OK;
    }
    if (section == HEADERS) {
        return i == 0 ? rpcrt_ctx_set_header(relay->ctx, key, value, size)
                      : rpcrt_ctx_add_header(relay->ctx, key, value, size);
    }
    return i == 0 ? rpcrt_ctx_set_trailer(relay->ctx, key, value, size)
                  : rpcrt_ctx_add_trailer(relay->ctx, key, value, size);
}

struct copy {
    struct relay *relay;
    enum section section;
};

static void
key_copy_joined(void *arg, const char *key, const char *joined, size_t size)
{
    const struct copy *copy = arg;

    if (copy->relay->copied == RPCRT_OK) {
        copy->relay->copied =
            value_put(copy->relay, copy->section, key, 0, joined, size);
    }
}

static void
key_copy_apart(void *arg, const char *key, const char *joined,
               size_t joined_size)
{
    const struct copy *copy = arg;
    const char *value;
    size_t size;

    for (size_t i = 0;
         (value = value_get(copy->relay, copy->section, key, i, &size)) != NULL;
         i++) {
        if (value_put(copy->relay, copy->section, key, i, value, size) !=
            RPCRT_OK) {
            key_copy_joined(arg, key, joined, joined_size);
            return;
        }
    }
}

/* Pass on all keys with their values joined, which takes the least space. Then
 * separate the values, as far as the limits allow. */
static void
section_copy(struct relay *relay, enum section section)
{
    rpcrt_metadata_fn *const passes[] = {key_copy_joined, key_copy_apart};
    struct copy copy = {relay, section};

    for (size_t i = 0; i < 2; i++) {
        if (section == REQUEST) {
            rpcrt_ctx_each_metadata(relay->ctx, passes[i], &copy);
        } else if (section == HEADERS) {
            rpcrt_call_each_header(relay->call, passes[i], &copy);
        } else {
            rpcrt_call_each_trailer(relay->call, passes[i], &copy);
        }
    }
}

static void
headers_return(struct relay *relay)
{
    if (!relay->has_headers) {
        relay->has_headers = true;
        section_copy(relay, HEADERS);
    }
}

/* -- starting and finishing a call ----------------------------------------- */

/* Create the outgoing call. The browser's metadata and deadline override those
 * from the flags. Returns RPCRT_OK, or the code with which the handler
 * fails. */
static enum rpcrt_code
call_prepare(struct relay *relay)
{
    if (!rpcctl_call_new(relay->cli, &relay->call)) {
        return rpcrt_ctx_fail(relay->ctx, RPCRT_FAILED_PRECONDITION,
                              "rpcctl can't make the call: see its terminal");
    }
    rpcrt_call_set_parent(relay->call, relay->ctx);
    if (rpcrt_ctx_time_left_ms(relay->ctx) >= 0) {
        rpcrt_call_set_timeout(relay->call, RPCRT_NO_DEADLINE);
    } else if ((relay->method->flags & RPCCTL_STREAMING) != 0) {
        rpcrt_call_set_timeout(relay->call,
                               (uint32_t)rpcctl_common.deadline_ms);
    }
    section_copy(relay, REQUEST);
    if (relay->copied != RPCRT_OK) {
        rpcrt_call_free(relay->call);
        return rpcrt_ctx_fail(relay->ctx, relay->copied,
                              "too much metadata, with that of rpcctl's flags");
    }
    return RPCRT_OK;
}

static enum rpcrt_code
failure_return(const struct relay *relay, enum rpcrt_code code)
{
    char text[CLI_FAILURE_SIZE];
    size_t size = 0;
    const void *details = rpcrt_call_details(relay->call, &size);

    if (rpcrt_call_origin(relay->call) == RPCRT_ORIGIN_HANDLER) {
        (void)rpcrt_ctx_fail(relay->ctx, code, "%s",
                             rpcrt_call_message(relay->call));
    } else {
        cli_failure_text(relay->cli, relay->call, text);
        (void)rpcrt_ctx_fail(relay->ctx, code, "%s", text);
    }
    return size == 0 ||
                   rpcrt_ctx_set_details(relay->ctx, details, size) == RPCRT_OK
               ? code
               : rpcrt_ctx_no_memory(relay->ctx);
}

/* Pass on the result of a call that has ended; returns the handler's code. */
static enum rpcrt_code
result_return(struct relay *relay, enum rpcrt_code code,
              const ProtobufCMessage *reply)
{
    const ProtobufCMessage *copy;

    headers_return(relay);
    section_copy(relay, TRAILERS);
    if (code != RPCRT_OK) {
        return failure_return(relay, code);
    }
    if (relay->copied != RPCRT_OK) {
        return rpcrt_ctx_fail(relay->ctx, relay->copied,
                              "the call succeeded, but rpcctl can't pass on "
                              "the server's metadata");
    }
    if (relay->reply == NULL) {
        return RPCRT_OK;
    }
    copy = rpcrt_ctx_copy_message(relay->ctx, reply);
    if (copy == NULL) {
        return rpcrt_ctx_no_memory(relay->ctx);
    }
    memcpy(relay->reply, copy, copy->descriptor->sizeof_message);
    relay->reply->descriptor = relay->reply_type;
    return RPCRT_OK;
}

/* -- streams --------------------------------------------------------------- */

/* requests_pass() and replies_pass() forward messages until that would block.
 * They return RPCRT_LATER while the call continues, and otherwise the code to
 * finish it with. */

static enum rpcrt_code
requests_pass(struct relay *relay)
{
    while (relay->sends && rpcrt_call_writable(relay->call) > 0) {
        const ProtobufCMessage *message = NULL;
        enum rpcrt_code code = rpcrt_ctx_take(relay->ctx, &message);

        if (code != RPCRT_OK) {
            return code;
        }
        if (message == NULL) {
            rpcrt_call_close_send(relay->call);
        }
        relay->sends = message != NULL && rpcrt_call_send(relay->call, message);
    }
    return RPCRT_LATER;
}

static enum rpcrt_code
replies_pass(struct relay *relay)
{
    const ProtobufCMessage *message = NULL;
    enum rpcrt_code code = RPCRT_OK;

    if (!relay->has_headers &&
        rpcrt_call_wait_headers(relay->call, RPCRT_NO_WAIT) == RPCRT_OK) {
        headers_return(relay);
        code = rpcrt_ctx_send_headers(relay->ctx);
    }
    while (code == RPCRT_OK &&
           (relay->reply != NULL || rpcrt_ctx_writable(relay->ctx) > 0) &&
           rpcrt_call_wait_next(relay->call, RPCRT_NO_WAIT) == RPCRT_OK) {
        if (relay->reply != NULL || !rpcrt_call_next(relay->call, &message)) {
            code = rpcrt_call_finish(relay->call,
                                     relay->reply != NULL ? &message : NULL);
            return result_return(relay, code, message);
        }
        headers_return(relay);
        code = rpcrt_ctx_reply(relay->ctx, message);
    }
    return code == RPCRT_OK ? RPCRT_LATER : code;
}

static void
on_event(struct rpcrt_ctx *ctx, void *arg)
{
    struct relay *relay = arg;
    enum rpcrt_code code = rpcrt_ctx_check(ctx);

    if (code == RPCRT_OK) {
        code = requests_pass(relay);
    }
    if (code == RPCRT_LATER) {
        code = replies_pass(relay);
    }
    if (code != RPCRT_LATER) {
        rpcrt_call_free(relay->call); /* this waits for a running
                                         on_call_event() */
        rpcrt_ctx_finish(ctx, code);
    }
}

static void
on_call_event(struct rpcrt_call *call, void *ctx)
{
    (void)call;
    rpcrt_ctx_wake(ctx);
}

/* -- the handler of every method ------------------------------------------- */

static enum rpcrt_code
forward(const void *table, void *cli, struct rpcrt_ctx *ctx,
        const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    const struct rpcctl_forwarded *forwarded = table;
    const struct rpcrt_method *method = forwarded->real->methods;
    const struct rpcrt_method *served = forwarded->methods;
    struct relay *relay = rpcrt_ctx_alloc(ctx, sizeof *relay);
    const ProtobufCMessage *response = NULL;
    enum rpcrt_code code;

    if (relay == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    while (strcmp(method->path, rpcrt_ctx_method(ctx)) != 0) {
        method++;
        served++;
    }
    *relay = (struct relay){.cli = cli,
                            .ctx = ctx,
                            .method = method,
                            .reply = reply,
                            .reply_type = served->reply,
                            .sends = request == NULL};
    code = call_prepare(relay);
    if (code != RPCRT_OK) {
        return code;
    }
    if ((method->flags & RPCCTL_STREAMING) != 0) {
        rpcrt_call_on_event(relay->call, on_call_event, ctx);
        rpcrt_call_open(relay->call, method, request);
        return rpcrt_ctx_on_event(ctx, on_event, relay);
    }
    code = rpcrt_call_unary(relay->call, method, request, &response);
    code = result_return(relay, code, response);
    rpcrt_call_free(relay->call);
    return code;
}

/* -- services -------------------------------------------------------------- */

static void
method_serve(struct rpcctl_forwarded *forwarded, size_t i)
{
    struct rpcrt_method *method = &forwarded->methods[i];

    forwarded->glue[i] = forward;
    /* Only the real server remembers idempotency keys. */
    method->flags &= ~(uint32_t)RPCRT_METHOD_ONCE;
}

bool
rpcctl_forward(struct cli *cli, struct rpcrt_server *server,
               const struct rpcrt_service *service,
               struct rpcctl_forwarded **list)
{
    size_t n = service->n_methods;
    struct rpcctl_forwarded *added =
        calloc(1, sizeof *added + n * sizeof added->methods[0]);

    if (added != NULL) {
        added->next = *list;
        *list = added;
        added->glue = calloc(n + 1, sizeof added->glue[0]);
    }
    if (added == NULL || added->glue == NULL) {
        (void)cli_fail(cli, "out of memory");
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        added->methods[i] = service->methods[i];
        method_serve(added, i);
    }
    added->real = service;
    added->service = *service;
    added->service.methods = added->methods;
    if (rpcrt_server_add(server, &added->service, added->glue, added, cli) !=
        RPCRT_OK) {
        (void)cli_fail(cli, "%s", rpcrt_last_error());
        return false;
    }
    return true;
}

void
rpcctl_forwarded_free(struct rpcctl_forwarded *list)
{
    while (list != NULL) {
        struct rpcctl_forwarded *next = list->next;

        free(list->glue);
        free(list);
        list = next;
    }
}
