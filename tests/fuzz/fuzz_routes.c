/*
 * REST routes: the option and its templates, and requests as the port passes them on.
 * A request is lines of items, an empty line, and the body. fuzz_http.c tries URLs.
 * Each input is also tried as the body of a PATCH, and as the header "accept".
 */
#include "core/arena.h"
#include "http/library.h"
#include "http/rest/codec.h"
#include "http/rest/accept_header.h"
#include "http/shelf.rpc.h"
#include "http/update.rpc.h"
#include "wire/schema/http_rule.h"
#include "wire/schema/transcoder.h"

#include <rpcrt/well_known.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
check_rule(struct rpcrt__rule *rule)
{
    if (rpcrt__rule_parse(rule) != NULL) {
        return;
    }
    for (unsigned i = 0; i < rule->n_variables; i++) {
        if (rule->variables[i].from >= rule->variables[i].to ||
            rule->variables[i].to > rule->n_segments) {
            abort();
        }
    }
}

/* Turn each line "Kname=value" into an item of kind K. Returns the request's size. */
static size_t
write_request(char *out, const uint8_t *at, const uint8_t *end)
{
    bool has_body = at < end && *at != 0 && strchr("jxrf", *at) != NULL;
    size_t n = has_body ? 0 : 3;

    memcpy(out, "j\0", 3);
    while (at < end && *at != '\n') {
        out[n] = (char)(*at == 'p' || n == 0 ? *at : 'q');
        n++;
        for (const char *stop = "=\n"; *stop != '\0'; stop++) {
            for (at += at < end; at < end && *at != (uint8_t)*stop; at++) {
                out[n++] = (char)(*at != 0 ? *at : 1);
            }
            out[n++] = '\0';
        }
        at += at < end;
    }
    out[n++] = '\0';
    at += at < end;
    memcpy(out + n, at, (size_t)(end - at));
    return n + (size_t)(end - at);
}

static void
check_request(const uint8_t *data, size_t size,
              const ProtobufCMessageDescriptor *type,
              const struct rpcrt_file *file)
{
    char *text = malloc(size + 16);
    struct rpcrt__arena arena;
    struct rpcrt_json_options options = {.ignore_unknown = size % 2 == 1,
                                         .allocator = &arena.allocator};
    struct rpcrt_json_error error;
    ProtobufCMessage *message;

    if (text == NULL) {
        return;
    }
    rpcrt__arena_init(&arena, 1 << 16);
    if (rpcrt__json_parse_with(
            http_transcoder.parse, text, write_request(text, data, data + size),
            type, file, &options, &message, NULL, &error) != RPCRT_OK &&
        error.text[0] == '\0') {
        abort();
    }
    rpcrt__arena_fini(&arena);
    free(text);
}

/* Apply a request's mask to an empty message. With `is_derived`, that must
 * reproduce the resource, unless a key is a number such as "1e3". */
static void
check_mask(const Update__Request *request, bool is_derived)
{
    Sample__Json__All to = SAMPLE__JSON__ALL__INIT;
    struct rpcrt_builder *b = rpcrt_builder_new();
    enum rpcrt_code code = rpcrt_mask_apply(b, request->update_mask,
                                            &request->all->base, &to.base);

    if (is_derived &&
        (code == RPCRT_OK
             ? !rpcrt_equal(&request->all->base, &to.base)
             : strstr(rpcrt_last_error(), "has no field \"") != NULL)) {
        abort();
    }
    rpcrt_builder_free(b);
}

static void
check_patch(const uint8_t *data, size_t size)
{
    static const char items[] = "j*\0\0mupdate_mask\0all\0";
    char *text = malloc(sizeof items + size);
    struct rpcrt__arena arena;
    struct rpcrt_json_options options = {.ignore_unknown = size % 2 == 1,
                                         .allocator = &arena.allocator};
    struct rpcrt_json_error error;
    ProtobufCMessage *message, *sent;

    if (text == NULL) {
        return;
    }
    memcpy(text, items, sizeof items);
    memcpy(text + sizeof items, data, size);
    rpcrt__arena_init(&arena, 1 << 16);
    if (rpcrt__json_parse_with(http_transcoder.parse, text, sizeof items + size,
                               &update__request__descriptor, &http_update_proto,
                               &options, &message, NULL, &error) == RPCRT_OK &&
        ((Update__Request *)message)->all != NULL) {
        options.ignore_unknown = false;
        check_mask((Update__Request *)message,
                   rpcrt_json_parse((const char *)data, size,
                                    message->descriptor, &http_update_proto,
                                    &options, &sent, &error) == RPCRT_OK &&
                       ((Update__Request *)sent)->update_mask == NULL);
    }
    rpcrt__arena_fini(&arena);
    free(text);
}

/* Check that a merge patch gives an error with a message, or a mask of the
 * resource's fields. */
static void
check_merge_patch(const uint8_t *data, size_t size)
{
    static const char items[] = "eall\0\0mupdate_mask\0all\0";
    static const char wrapper[] = "{\"all\":";
    char *text = malloc(sizeof items + size);
    struct rpcrt__arena arena;
    struct rpcrt_json_options options = {.ignore_unknown = size % 2 == 1,
                                         .allocator = &arena.allocator};
    struct rpcrt_json_error error;
    ProtobufCMessage *message;

    if (text == NULL) {
        return;
    }
    /* Unwrap the inputs of check_patch(), so that both use one corpus. */
    if (size >= sizeof wrapper &&
        memcmp(data, wrapper, sizeof wrapper - 1) == 0) {
        data += sizeof wrapper - 1;
        size -= sizeof wrapper;
    }
    memcpy(text, items, sizeof items);
    memcpy(text + sizeof items, data, size);
    rpcrt__arena_init(&arena, 1 << 16);
    if (rpcrt__json_parse_with(http_transcoder.parse, text, sizeof items + size,
                               &update__request__descriptor, &http_update_proto,
                               &options, &message, NULL, &error) != RPCRT_OK
            ? error.text[0] == '\0'
            : rpcrt_mask_check(((Update__Request *)message)->update_mask,
                               &sample__json__all__descriptor) != RPCRT_OK &&
                  strstr(rpcrt_last_error(), "has no field \"") != NULL) {
        abort();
    }
    rpcrt__arena_fini(&arena);
    free(text);
}

/* Check that a PATCH whose mask isn't derived is reported if it has none. */
static void
check_warning(const uint8_t *data, size_t size, char kind)
{
    static const char items[] = "j*\0\0mupdate_mask\0\0";
    char *text = malloc(sizeof items + size);
    struct rpcrt__arena arena;
    struct rpcrt_json_options options = {.allocator = &arena.allocator};
    struct rpcrt_json_error error;
    ProtobufCMessage *message;
    struct rpcrt__json_notes notes;

    if (text == NULL) {
        return;
    }
    memcpy(text, items, sizeof items);
    memcpy(text + sizeof items, data, size);
    *text = kind;
    rpcrt__arena_init(&arena, 1 << 16);
    if (rpcrt__json_parse_with(http_transcoder.parse, text, sizeof items + size,
                               &update__request__descriptor, &http_update_proto,
                               &options, &message, &notes,
                               &error) == RPCRT_OK &&
        ((Update__Request *)message)->update_mask == NULL && !notes.is_lossy) {
        abort();
    }
    rpcrt__arena_fini(&arena);
    free(text);
}

static void
check_accept(const uint8_t *data, size_t size)
{
    struct http_fields request = {.n = 0};

    if (http_fields_add(&request, "accept", 6, data, size)) {
        (void)http_accept_prefers(&request, "text/event-stream",
                                  "application/json", false);
    }
    http_fields_free(&request);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct rpcrt__server_host host = {.json = &rpcrt__json_steps};
    struct rpcrt__rules rules =
        rpcrt__rules_of((struct rpcrt__fields){data, data + size});
    struct rpcrt__rule rule = {.method = {"GET", 3},
                               .path = {(const char *)data, size}};

    do {
        check_rule(&rule);
    } while (rpcrt__rules_next(&rules, &rule));
    http_server_host = &host;
    check_request(data, size, &shelf__v1__put_request__descriptor,
                  shelf_rpc.file);
    check_request(data, size, &update__request__descriptor, &http_update_proto);
    check_patch(data, size);
    check_merge_patch(data, size);
    check_warning(data, size, HTTP_ITEM_JSON);
    check_warning(data, size, HTTP_ITEM_PROTOBUF);
    check_accept(data, size);
    return 0;
}
