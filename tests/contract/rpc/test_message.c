/*
 * Messages that are made and copied while a program runs: into the memory of a
 * served call, and to be kept.
 */
#include "support/probe.h"
#include "support/sample.pb-c.h"

#include <string.h>

typedef Sample__V1__Node Node;

static const struct rpcrt_method methods[] = {
    {.path = "/test.Nodes/Wrap",
     .request = &sample__v1__node__descriptor,
     .reply = &sample__v1__node__descriptor},
    {.path = "/test.Nodes/Miscopy",
     .request = &sample__v1__node__descriptor,
     .reply = &sample__v1__node__descriptor}};

static const struct rpcrt_service service = {
    .name = "test.Nodes", .methods = methods, .n_methods = 2};

/* Replies with a new node that has two copies of the request. */
static enum rpcrt_code
wrap(const void *table, void *self, struct rpcrt_ctx *ctx,
     const ProtobufCMessage *request, ProtobufCMessage *message)
{
    Node *reply = (Node *)(void *)message;

    (void)table;
    (void)self;
    reply->left = rpcrt_ctx_new_message(ctx, &sample__v1__node__descriptor);
    if (reply->left == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    reply->left->left = rpcrt_ctx_copy_message(ctx, request);
    reply->left->other = rpcrt_ctx_copy_message(ctx, request);
    if (reply->left->left == NULL || reply->left->other == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    reply->left->which_case = SAMPLE__V1__NODE__WHICH_OTHER;
    return RPCRT_OK;
}

static enum rpcrt_code
miscopy(const void *table, void *self, struct rpcrt_ctx *ctx,
        const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    Node node;

    (void)table;
    (void)self;
    (void)request;
    (void)reply;
    memset(&node, 0, sizeof node);
    cr_assert_null(rpcrt_ctx_copy_message(ctx, &node.base));
    return rpcrt_ctx_no_memory(ctx);
}

static enum rpcrt_code
serve(struct rpcrt_server *server, void *unused)
{
    static rpcrt_glue_fn *const glue[] = {wrap, miscopy};

    (void)unused;
    return rpcrt_server_add(server, &service, glue, NULL, NULL);
}

static const Node *
call_with(struct rpcrt_call *call, const Node *request)
{
    const ProtobufCMessage *reply = NULL;

    expect_ok(call,
              rpcrt_call_unary(call, &methods[0], &request->base, &reply));
    return (const Node *)(const void *)reply;
}

Test(message, is_made_and_copied_for_a_reply_and_kept, .timeout = 30)
{
    Node inner = SAMPLE__V1__NODE__INIT;
    Node *children[] = {&inner, &inner};
    Node request = SAMPLE__V1__NODE__INIT;
    const ProtobufCMessage *message;
    const Node *reply;
    Node *kept;

    BED_WITH(bed, "inproc", serve, NULL);
    CALL(call, bed.channel);
    inner.label = (char *)(uintptr_t)"inner";
    request.label = (char *)(uintptr_t)"outer";
    request.children = children;
    request.n_children = 2;
    reply = call_with(call, &request);
    cr_assert_str_eq(reply->left->left->label, "outer");
    kept = rpcrt_copy_message(&reply->left->other->base);
    cr_assert_not_null(kept, "%s", rpcrt_last_error());
    (void)call_with(call, &inner); /* the reply before is gone */
    cr_assert_str_eq(kept->label, "outer");
    cr_assert_eq(kept->n_children, 2);
    cr_assert_str_eq(kept->children[1]->label, "inner");
    sample__v1__node__free_unpacked(kept, NULL);

    expect_code(call, RPCRT_INTERNAL,
                rpcrt_call_unary(call, &methods[1], &inner.base, &message));
    cr_assert_not_null(strstr(rpcrt_call_message(call), "not begun"), "%s",
                       rpcrt_call_message(call));
}

Test(message, that_cannot_be_copied_is_null_with_a_text)
{
    Node node;

    memset(&node, 0, sizeof node);
    cr_assert_null(rpcrt_copy_message(&node.base));
    cr_assert_not_null(strstr(rpcrt_last_error(), "not begun"), "%s",
                       rpcrt_last_error());
    cr_assert_null(rpcrt_copy_message(NULL));
}
