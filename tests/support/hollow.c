/*
 * Empty replies to everything: see hollow.h.
 */
#define _GNU_SOURCE /* memmem() */
#include "support/hollow.h"

#include <criterion/criterion.h>
#include <string.h>

#define METHODS_MAX 256u

/* Give a message one of each message that it can have, but for those of a oneof, of
 * which it has the first. */
static void
fill(struct rpcrt_ctx *ctx, ProtobufCMessage *message, unsigned depth)
{
    unsigned i;

    for (i = 0; depth > 0 && i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        char *at = (char *)message + field->offset;
        uint32_t *kind = (void *)((char *)message + field->quantifier_offset);
        bool in_oneof = (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
        ProtobufCMessage **inner;

        if (field->type != PROTOBUF_C_TYPE_MESSAGE ||
            (in_oneof && *kind != 0)) {
            continue;
        }
        inner = rpcrt_ctx_alloc(ctx, sizeof *inner);
        *inner = rpcrt_ctx_new_message(ctx, field->descriptor);
        fill(ctx, *inner, depth - 1);
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            memcpy(at, &inner, sizeof inner);
            *(size_t *)(void *)kind = 1;
        } else {
            memcpy(at, inner, sizeof *inner);
            *kind = in_oneof ? field->id : *kind;
        }
    }
}

/* Have another server answer, with the same token. */
static enum rpcrt_code
pass_on(struct rpcrt_ctx *ctx, struct rpcrt_channel *behind,
        const struct rpcrt_method *method, const ProtobufCMessage *request,
        ProtobufCMessage *reply)
{
    const char *token = rpcrt_ctx_metadata(ctx, "authorization", NULL);
    const ProtobufCMessage *theirs;
    struct rpcrt_call *call;
    enum rpcrt_code code;

    cr_assert_eq(rpcrt_call_new(behind, 5000, &call), RPCRT_OK);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization", token),
                 RPCRT_OK);
    code = rpcrt_call_unary(call, method, request, &theirs);
    if (code == RPCRT_OK) {
        memcpy(reply, rpcrt_ctx_copy_message(ctx, theirs),
               method->reply->sizeof_message);
    } else {
        (void)rpcrt_ctx_fail(ctx, code, "%s", rpcrt_call_message(call));
    }
    rpcrt_call_free(call);
    return code;
}

/* Whether a request is one of those that get no answer. */
static bool
is_hollow(struct hollow *hollow, struct rpcrt_ctx *ctx,
          const ProtobufCMessage *request)
{
    size_t size = protobuf_c_message_get_packed_size(request);
    uint8_t *bytes = rpcrt_ctx_alloc(ctx, size + 1);

    (void)protobuf_c_message_pack(request, bytes);
    return (hollow->about == NULL || memmem(bytes, size, hollow->about,
                                            strlen(hollow->about)) != NULL) &&
           hollow->n_hollow-- > 0;
}

static enum rpcrt_code
answer(const void *table, void *self, struct rpcrt_ctx *ctx,
       const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    struct hollow *hollow = self;
    const struct rpcrt_method *method = hollow->service->methods;
    bool streams = reply == NULL;

    (void)table;
    while (strcmp(method->path, rpcrt_ctx_method(ctx)) != 0) {
        method++;
    }
    if (!streams && hollow->behind != NULL) {
        if (!is_hollow(hollow, ctx, request)) {
            return pass_on(ctx, hollow->behind, method, request, reply);
        }
        if (hollow->done) {
            (void)pass_on(ctx, hollow->behind, method, request,
                          rpcrt_ctx_new_message(ctx, method->reply));
        }
    }
    if (hollow->code != RPCRT_OK) {
        return rpcrt_ctx_fail(ctx, hollow->code, "nobody is here");
    }
    if (streams) {
        reply = rpcrt_ctx_new_message(ctx, method->reply);
    }
    fill(ctx, reply, hollow->depth);
    return streams ? rpcrt_ctx_reply(ctx, reply) : RPCRT_OK;
}

void
hollow_serve(struct rpcrt_server *server, struct hollow *hollow)
{
    static rpcrt_glue_fn *glue[METHODS_MAX];
    size_t i;

    for (i = 0; i < METHODS_MAX; i++) {
        glue[i] = answer;
    }
    cr_assert_leq(hollow->service->n_methods, METHODS_MAX);
    cr_assert_eq(
        rpcrt_server_add(server, hollow->service, glue, hollow, hollow),
        RPCRT_OK);
}
