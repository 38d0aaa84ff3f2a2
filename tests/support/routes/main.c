/*
 * The server of tests/rpcrt/http/routes. It serves the services of a descriptor set, and
 * returns what each handler received in the headers x-method and x-seen-bin.
 *
 *   routes-server SET [off | lax | snake | secret] [METHOD ROUTE BODY]...
 *
 * "off" leaves the option `routes` off, "lax" sets the two other options, "snake" sets
 * `routes_proto_names`, and "secret"
 * puts SECRET into the URLs. A METHOD such as "Put" gets ROUTE in place of its own
 * routes. Request headers direct a handler: x-reply-bin is its reply, x-count the length
 * of a stream, x-fail its status code, and x-details-bin the error's details. Cookies
 * come back in x-cookie, and the metadata that x-echo names in x-echo.
 * Warnings go to stderr. x-status is the HTTP status
 * that a handler chooses. With x-apply, it applies the request's mask to its reply.
 * A stream sleeps for x-sleep-ms before its replies, and for x-linger-ms after them; a drain
 * ends that. x-flush sends its headers first. KEEPALIVE_MS in the environment sets that option.
 * PLAIN_MAPS describes the maps of the first method's request as protoc-gen-c alone does.
 */
#include <rpcrt/details.h>
#include <rpcrt/dynamic.h>
#include <rpcrt/http.h>
#include <rpcrt/pack.h>
#include <rpcrt/rpcrt.h>
#include <rpcrt/types.h>
#include <rpcrt/well_known.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define METHODS_MAX 32u
#define SECRET "0123456789abcdef"

static void *
arena_alloc(void *ctx, size_t size)
{
    return rpcrt_ctx_alloc(ctx, size);
}

static void
arena_free(void *ctx, void *memory)
{
    (void)ctx, (void)memory;
}

static long
number(struct rpcrt_ctx *ctx, const char *key)
{
    const char *text = rpcrt_ctx_metadata(ctx, key, NULL);

    return text != NULL ? strtol(text, NULL, 10) : 0;
}

static const struct rpcrt_method *
find_method(const struct rpcrt_service *service, const char *name)
{
    for (size_t i = 0; i < service->n_methods; i++) {
        if (strcmp(strrchr(service->methods[i].path, '/') + 1, name) == 0) {
            return &service->methods[i];
        }
    }
    abort();
}

static enum rpcrt_code
fail_as_asked(struct rpcrt_ctx *ctx)
{
    size_t size = 0;
    const char *details = rpcrt_ctx_metadata(ctx, "x-details-bin", &size);
    enum rpcrt_code code =
        rpcrt_ctx_refuse(ctx, (enum rpcrt_code)number(ctx, "x-fail"),
                         "test.example", "AS_ASKED", "as asked");

    if (details != NULL &&
        rpcrt_ctx_set_details(ctx, details, size) != RPCRT_OK) {
        return rpcrt_ctx_no_memory(ctx);
    }
    return code;
}

static const void *
get_message(const ProtobufCMessage *message, const char *name)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor,
                                                        name);

    return *(const void *const *)(const void *)((const char *)message +
                                                field->offset);
}

/* Update the reply from the request's field that x-apply names, or for "*" from the request. */
static enum rpcrt_code
apply_as_asked(struct rpcrt_ctx *ctx, const ProtobufCMessage *request,
               ProtobufCMessage *reply)
{
    const char *name = rpcrt_ctx_metadata(ctx, "x-apply", NULL);
    enum rpcrt_code code =
        name == NULL
            ? RPCRT_OK
            : rpcrt_mask_apply(
                  rpcrt_ctx_builder(ctx), get_message(request, "update_mask"),
                  *name == '*' ? request : get_message(request, name), reply);

    return code == RPCRT_OK
               ? code
               : rpcrt_ctx_fail(ctx, code, "%s", rpcrt_last_error());
}

static enum rpcrt_code
sleep_as_asked(struct rpcrt_ctx *ctx, const char *key)
{
    int left_ms = (int)number(ctx, key);

    if (left_ms == 0) {
        return RPCRT_OK;
    }
    rpcrt_ctx_end_at_drain(ctx);
    return rpcrt_ctx_wait_ms(ctx, NULL, NULL, &left_ms);
}

static enum rpcrt_code
stream_as_asked(struct rpcrt_ctx *ctx, const ProtobufCMessage *reply)
{
    enum rpcrt_code code =
        number(ctx, "x-flush") != 0 ? rpcrt_ctx_send_headers(ctx) : RPCRT_OK;

    code = code == RPCRT_OK ? sleep_as_asked(ctx, "x-sleep-ms") : code;
    for (long n = number(ctx, "x-count"); code == RPCRT_OK && n > 0; n--) {
        code = rpcrt_ctx_reply(ctx, reply);
    }
    return code == RPCRT_OK ? sleep_as_asked(ctx, "x-linger-ms") : code;
}

static enum rpcrt_code
mirror(const void *table, void *self, struct rpcrt_ctx *ctx,
       const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    const struct rpcrt_method *method =
        find_method(table, strrchr(rpcrt_ctx_method(ctx), '/') + 1);
    ProtobufCAllocator arena = {arena_alloc, arena_free, ctx};
    size_t size = protobuf_c_message_get_packed_size(request), reply_size = 0;
    uint8_t *seen = rpcrt_ctx_alloc(ctx, size + 1);
    const char *wanted = rpcrt_ctx_metadata(ctx, "x-reply-bin", &reply_size);
    const char *cookie = rpcrt_ctx_metadata(ctx, "cookie", NULL);
    const char *key = rpcrt_ctx_metadata(ctx, "x-echo", NULL);
    const char *echo = key != NULL ? rpcrt_ctx_metadata(ctx, key, NULL) : NULL;
    ProtobufCMessage *given = protobuf_c_message_unpack(
        method->reply, &arena, wanted != NULL ? reply_size : 0,
        (const uint8_t *)(wanted != NULL ? wanted : ""));
    enum rpcrt_code code;

    (void)self;
    if (seen == NULL || given == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    protobuf_c_message_pack(request, seen);
    code = rpcrt_ctx_set_header(ctx, "x-method", method->path,
                                strlen(method->path));
    if (code == RPCRT_OK && size < 4000) {
        code = rpcrt_ctx_set_header(ctx, "x-seen-bin", seen, size);
    }
    if (code == RPCRT_OK && cookie != NULL) {
        code = rpcrt_ctx_set_header(ctx, "x-cookie", cookie, strlen(cookie));
    }
    if (code == RPCRT_OK && echo != NULL) {
        code = rpcrt_ctx_set_header(ctx, "x-echo", echo, strlen(echo));
    }
    if (code == RPCRT_OK && number(ctx, "x-status") != 0) {
        code =
            rpcrt_ctx_set_http_status(ctx, (unsigned)number(ctx, "x-status"));
    }
    if (reply != NULL) {
        memcpy(reply, given, method->reply->sizeof_message);
        code = code == RPCRT_OK ? apply_as_asked(ctx, request, reply) : code;
    }
    code = code == RPCRT_OK ? stream_as_asked(ctx, given) : code;
    return number(ctx, "x-fail") != 0 ? fail_as_asked(ctx) : code;
}

static void
print_warning(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    if (level <= RPCRT_LOG_WARNING) {
        (void)fprintf(stderr, "%s\n", line);
    }
}

static void
page(void *arg, struct rpcrt_http_request *request)
{
    (void)arg;
    rpcrt_http_answer(request, 200, "text/plain", "a page", 6);
}

static bool
add_http(struct rpcrt_server *server, const struct rpcrt_service *service,
         char **words)
{
    const char *origins[] = {"https://app.example", getenv("ORIGIN")};
    bool off = *words != NULL && strcmp(*words, "off") == 0;
    bool lax = *words != NULL && strcmp(*words, "lax") == 0;
    bool snake = *words != NULL && strcmp(*words, "snake") == 0;
    bool secret = *words != NULL && strcmp(*words, "secret") == 0;
    const struct rpcrt_http_options options = {.origins = origins,
                                               .n_origins =
                                                   origins[1] != NULL ? 2 : 1,
                                               .pass_cookies = true,
                                               .routes = !off,
                                               .routes_emit_defaults = lax,
                                               .routes_proto_names = snake,
                                               .routes_ignore_unknown = lax};
    bool added =
        rpcrt_http_enable(server, &options) == RPCRT_OK &&
        (!secret || rpcrt_http_set_secret(server, SECRET) == RPCRT_OK) &&
        rpcrt_http_add_page(server, "/metrics", RPCRT_HTTP_LOCAL, page, NULL) ==
            RPCRT_OK &&
        rpcrt_http_add_page(server, "/ready", RPCRT_HTTP_ADMIN, page, NULL) ==
            RPCRT_OK &&
        rpcrt_http_add_page(server, "/site/", RPCRT_HTTP_PUBLIC, page, NULL) ==
            RPCRT_OK;

    for (words += off || lax || snake || secret; added && *words != NULL;
         words += 3) {
        const struct rpcrt_method *method = find_method(service, words[0]);

        added = rpcrt_http_omit_routes(server, method) == RPCRT_OK &&
                rpcrt_http_add_route(server, method, words[1], words[2],
                                     NULL) == RPCRT_OK;
    }
    return added;
}

static void
drop_map_flags(const ProtobufCMessageDescriptor *type)
{
    ProtobufCFieldDescriptor *fields = (void *)(uintptr_t)type->fields;

    for (unsigned i = 0; i < type->n_fields; i++) {
        fields[i].flags &= ~RPCRT_FIELD_MAP;
    }
}

int
main(int argc, char **argv)
{
    static rpcrt_glue_fn *glue[METHODS_MAX];
    const char *keepalive = getenv("KEEPALIVE_MS");
    const struct rpcrt_server_options options = {
        .log = print_warning,
        .keepalive_ms =
            keepalive != NULL ? (uint32_t)strtoul(keepalive, NULL, 10) : 0};
    static char set[1 << 20];
    FILE *file = argc >= 2 ? fopen(argv[1], "rb") : NULL;
    size_t size = file != NULL ? fread(set, 1, sizeof set, file) : 0;
    const struct rpcrt_service *service = NULL;
    struct rpcrt_server *server = NULL;
    struct rpcrt_types *types = NULL;
    int status = 1;

    for (size_t i = 0; i < METHODS_MAX; i++) {
        glue[i] = mirror;
    }
    if (file != NULL && fclose(file) == 0 &&
        rpcrt_types_new(&types) == RPCRT_OK &&
        rpcrt_types_add_set(types, set, size) == RPCRT_OK &&
        rpcrt_types_link(types) == RPCRT_OK) {
        service = rpcrt_types_service_at(types, 0);
    }
    if (service != NULL && getenv("PLAIN_MAPS") != NULL) {
        drop_map_flags(service->methods[0].request);
    }
    if (service != NULL && rpcrt_server_new(&options, &server) == RPCRT_OK &&
        rpcrt_server_add(server, service, glue, service, NULL) == RPCRT_OK &&
        add_http(server, service, argv + 2) &&
        rpcrt_server_listen(server, "http://127.0.0.1:0", NULL) == RPCRT_OK) {
        puts(rpcrt_server_address(server, 0));
        (void)fflush(stdout);
        status = rpcrt_server_run(server);
    } else {
        puts(rpcrt_last_error());
        rpcrt_server_free(server);
    }
    rpcrt_types_free(types);
    return status;
}
