#include "server/calls/codec.h"

#include "core/asan.h"
#include "core/member.h"
#include "wire/json/resolver.h"
#include "wire/json/scalar.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/packable.h"
#include "wire/schema/transcoder.h"
#include <inttypes.h>
#include <rpcrt/json.h>
#include <stdatomic.h>
#include <string.h>

/* The most message types that find_secrets() examines for one request type. */
#define TYPES_MAX 64u

/* Add `type` to `types`, unless it is listed already. Returns false if the
 * array is full. */
static bool
add_type(const ProtobufCMessageDescriptor *types[TYPES_MAX], size_t *n,
         const ProtobufCMessageDescriptor *type)
{
    size_t i = 0;

    while (i < *n && types[i] != type) {
        i++;
    }
    if (i == *n && i < TYPES_MAX) {
        types[(*n)++] = type;
    }
    return i < TYPES_MAX;
}

/* Return true if the method's request type, or a type nested in it, has a
 * sensitive or debug_redact field. Also returns true if it contains an Any, or
 * more than TYPES_MAX types. */
static bool
find_secrets(struct rpcrt__json_resolver *resolver,
             const struct rpcrt__served *served)
{
    const ProtobufCMessageDescriptor *types[TYPES_MAX];
    size_t n = 1;

    types[0] = served->method->request;
    for (size_t at = 0; at < n; at++) {
        const struct rpcrt__json_type *table =
            rpcrt__json_type_get(resolver, types[at]);

        if (rpcrt__member_is_sensitive(served->file, types[at],
                                       RPCRT__ANY_FIELD) ||
            (types[at]->name != NULL &&
             strcmp(types[at]->name, "google.protobuf.Any") == 0)) {
            return true;
        }
        for (unsigned i = 0; i < types[at]->n_fields; i++) {
            const ProtobufCFieldDescriptor *field = &types[at]->fields[i];

            if ((table != NULL && table->fields[i].debug_redact) ||
                (field->type == PROTOBUF_C_TYPE_MESSAGE &&
                 field->descriptor != NULL &&
                 !add_type(types, &n, field->descriptor))) {
                return true;
            }
        }
    }
    return false;
}

enum secrecy { SECRECY_UNKNOWN, NO_SECRETS, HAS_SECRETS };

/* Return true if the method's request may contain secrets. The result is cached
 * for each method. If out of memory, returns true without caching. */
static bool
has_secrets(struct rpcrt__served *served)
{
    struct rpcrt__json_resolver resolver;
    unsigned secrecy = atomic_load(&served->secrecy);

    if (secrecy == SECRECY_UNKNOWN) {
        rpcrt__json_resolver_init(&resolver, served->file, NULL,
                                  rpcrt__json_allocator(NULL));
        secrecy = find_secrets(&resolver, served) ? HAS_SECRETS : NO_SECRETS;
        secrecy = resolver.imports.failed ? SECRECY_UNKNOWN : secrecy;
        rpcrt__json_resolver_fini(&resolver);
        atomic_store(&served->secrecy, secrecy);
    }
    return secrecy != NO_SECRETS;
}

/* Set a log text that gives only the position of a JSON error. The client's
 * message quotes the faulty name, which after a stray quote could be part of a
 * password. */
static void
hide_name(struct rpcrt_ctx *ctx, const struct rpcrt_json_error *why)
{
    const char *text = rpcrt_ctx_format(ctx,
                                        "line %" PRIu32 ", column %" PRIu32
                                        ": %s: not shown, as it may be secret",
                                        why->line, why->column,
                                        ctx->served->method->request->name);

    ctx->failure.log_text =
        text != NULL ? text : "not shown, as it may be secret";
}

static enum rpcrt_code
read_json(struct rpcrt_ctx *ctx, const uint8_t *bytes, size_t size,
          ProtobufCAllocator *allocator, ProtobufCMessage **ret_message,
          struct rpcrt__error *ret_error)
{
    const struct rpcrt_json_options options = {
        .ignore_unknown = (ctx->input.json & RPCRT__JSON_STRICT) == 0,
        .keep_unknown_enums =
            (ctx->input.json & (RPCRT__JSON_STRICT | RPCRT__JSON_ROUTE)) == 0,
        .allocator = allocator,
        .quoted_objects = (ctx->input.json & RPCRT__JSON_FOR_MODEL) != 0,
        .replace_zeros = ctx->server->options.replace_zeros,
        .hooks = &ctx->server->registry.hooks};
    struct rpcrt_json_error why;
    enum rpcrt_code code;
    struct rpcrt__json_notes notes;

    if (size == 0) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "no JSON was sent; an empty message is {}");
    }
    code = rpcrt__json_parse_with(
        (ctx->input.json & RPCRT__JSON_ROUTE) != 0
            ? ctx->input.transcoder->parse
            : rpcrt__json_parse_message,
        (const char *)bytes, size, ctx->served->method->request,
        ctx->served->file, &options, ret_message, &notes, &why);
    if (code == RPCRT_OK) {
        if (notes.is_lossy) {
            atomic_store(&ctx->is_lossy, true);
        }
        return RPCRT_OK;
    }
    if (why.line > 0 && has_secrets(ctx->served)) {
        hide_name(ctx, &why);
    }
    /* NOT_FOUND means that the server's tables lack a type, which isn't the
     * client's fault. */
    (void)rpcrt__error_set(ret_error,
                           code == RPCRT_NOT_FOUND ? RPCRT_INTERNAL : code,
                           "%s", why.text);
    ret_error->cause = notes.cause;
    return ret_error->code;
}

/* Read a rejected message again if the server replaces U+0000. Otherwise log the first
 * such rejection, because many clients drop the request without a word. */
static enum rpcrt_code
handle_zeros(struct rpcrt_ctx *ctx, const uint8_t *bytes, size_t size,
             struct rpcrt__arena *arena, ProtobufCMessage **ret_message,
             struct rpcrt__error *error)
{
    struct rpcrt_server *server = ctx->server;
    const struct rpcrt_method *method = ctx->served->method;
    bool is_json = ctx->input.json != 0;

    if (server->options.replace_zeros) {
        return is_json
                   ? error->code
                   : rpcrt__unpack_rejected(method->request, bytes, size, arena,
                                            true, ret_message, error);
    }
    if (error->cause == RPCRT__CAUSE_ZERO &&
        (atomic_fetch_or(&server->logged, RPCRT__LOGGED_ZERO) &
         RPCRT__LOGGED_ZERO) == 0) {
        RPCRT__SERVER_WARN(
            server,
            "%s: rejected a request with U+0000 in a string: to "
            "take it with U+FFFD instead, set the server's option "
            "replace_zeros (logged once)",
            method->path);
    }
    return error->code;
}

static inline enum rpcrt_code
read_message(struct rpcrt_ctx *ctx, const uint8_t *bytes, size_t size,
             bool consumes, struct rpcrt__arena *arena,
             ProtobufCMessage **ret_message, struct rpcrt__error *ret_error)
{
    ProtobufCMessage *message = NULL;
    enum rpcrt_code code;

    code =
        ctx->input.json != 0
            ? read_json(ctx, bytes, size, &arena->allocator, &message,
                        ret_error)
            : rpcrt__unpack_incoming(ctx->served->method->request, bytes, size,
                                     consumes, arena, &message, ret_error);
    if (code == RPCRT_INVALID_ARGUMENT) {
        code = handle_zeros(ctx, bytes, size, arena, &message, ret_error);
    }
    if (message == NULL && (code == RPCRT_OK || arena->exhausted)) {
        return rpcrt__arena_error(arena, size, ret_error);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    *ret_message = message;
    return RPCRT_OK;
}

/* Read a message into at most memory_bytes_max, because it can need many times its
 * size. A stream counts its own arena. */
static enum rpcrt_code
read_within_budget(struct rpcrt_ctx *ctx, const uint8_t *bytes, size_t size,
                   bool consumes, struct rpcrt__arena *arena,
                   ProtobufCMessage **ret_message,
                   struct rpcrt__error *ret_error)
{
    size_t budget = ctx->server->options.memory_bytes_max;
    size_t size_max = arena->size_max;
    /* The decoder copies a message that is above half of the arena's limit. */
    size_t limit = size > budget / 2 ? 2 * size : budget;
    ProtobufCMessage *message = NULL;
    enum rpcrt_code code;

    arena->size_max = limit < size_max ? limit : size_max;
    /* A stream's arena doesn't count bytes that stay in the received message. So copy
     * a message that is above the budget, for the check below to reject it. */
    code = read_message(ctx, bytes, size, consumes && size <= budget, arena,
                        &message, ret_error);
    arena->size_max = size_max;
    if (arena == &ctx->arena) {
        rpcrt__budget_count_arena(ctx);
    }
    if (arena->size > budget ||
        (code != RPCRT_OK && arena->exhausted && limit < size_max)) {
        return rpcrt__budget_too_large(ctx, size, ret_error);
    }
    if (code == RPCRT_OK) {
        *ret_message = message;
    }
    return code;
}

enum rpcrt_code
rpcrt__codec_read(struct rpcrt_ctx *ctx, const uint8_t *bytes, size_t size,
                  bool consumes, struct rpcrt__arena *arena,
                  ProtobufCMessage **ret_message,
                  struct rpcrt__error *ret_error)
{
    return rpcrt__has_budget(ctx->server)
               ? read_within_budget(ctx, bytes, size, consumes, arena,
                                    ret_message, ret_error)
               : read_message(ctx, bytes, size, consumes, arena, ret_message,
                              ret_error);
}

/* Return true the first time that this process warns about `field`. After 64
 * different fields, new ones return false too. */
static bool
is_first_warning(const ProtobufCFieldDescriptor *field)
{
    static _Atomic(const ProtobufCFieldDescriptor *) named[64];

    for (size_t i = 0; i < sizeof named / sizeof named[0]; i++) {
        const ProtobufCFieldDescriptor *known = NULL;

        if (atomic_compare_exchange_strong(&named[i], &known, field)) {
            return true;
        }
        if (known == field) {
            return false;
        }
    }
    return false;
}

static void
warn(void *arg, const ProtobufCFieldDescriptor *field, const char *text)
{
    const struct rpcrt_ctx *ctx = arg;

    if (is_first_warning(field)) {
        RPCRT__SERVER_WARN(ctx->server, "%s: %s", ctx->served->method->path,
                           text);
    }
}

enum rpcrt_code
rpcrt__codec_check(struct rpcrt_ctx *ctx, const ProtobufCMessage *reply,
                   const struct rpcrt__dead_stack *dead_stack,
                   struct rpcrt__error *ret_error)
{
    const struct rpcrt_method *method = ctx->served->method;
    struct rpcrt__error why;

    if (rpcrt__plain_check(method->reply, reply, "reply", dead_stack, warn, ctx,
                           &why) == RPCRT_OK) {
        return RPCRT_OK;
    }
    return rpcrt__error_set(ret_error, RPCRT_INTERNAL, "%s: %s", method->path,
                            why.text);
}

enum rpcrt_code
rpcrt__codec_write_json(const struct rpcrt_ctx *ctx,
                        const ProtobufCMessage *message,
                        ProtobufCAllocator *allocator, uint8_t **ret_bytes,
                        size_t *ret_size, struct rpcrt__error *ret_error)
{
    bool for_model = (ctx->input.json & RPCRT__JSON_FOR_MODEL) != 0;
    const struct rpcrt_json_hooks hooks =
        rpcrt__registry_reply_hooks(&ctx->server->registry);
    const struct rpcrt_json_options options = {
        .emit_defaults =
            for_model || (ctx->input.json & RPCRT__JSON_DEFAULTS) != 0,
        .enum_numbers = (ctx->input.json & RPCRT__JSON_NUMBERS) != 0,
        .proto_names =
            for_model || (ctx->input.json & RPCRT__JSON_PROTO_NAMES) != 0,
        .redact = for_model,
        .sensitive_only = true,
        .allocator = allocator,
        .hooks = &hooks};
    struct rpcrt_json_error why;
    char *text;
    const ProtobufCFieldDescriptor *field =
        (ctx->input.json & RPCRT__JSON_ROUTE) != 0 ? ctx->input.reply_field
                                                   : NULL;
    enum rpcrt_code code;

    if ((ctx->input.json & (RPCRT__JSON_BINARY | RPCRT__JSON_RAW)) != 0) {
        return ctx->input.transcoder->write(message, field, ctx->input.json,
                                            allocator, ret_bytes, ret_size,
                                            ret_error);
    }
    code = rpcrt__json_print_part(message, ctx->served->file, &options, &text,
                                  ret_size, &why, field);
    if (code != RPCRT_OK) {
        return rpcrt__error_set(
            ret_error, code == RPCRT_RESOURCE_EXHAUSTED ? code : RPCRT_INTERNAL,
            "%s: %s", ctx->served->method->path, why.text);
    }
    *ret_bytes = (uint8_t *)text;
    return RPCRT_OK;
}
