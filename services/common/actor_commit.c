#include "common/actor_commit.h"
#include "common/store_inner.h"

#include <string.h>

enum rpcrt_code
common_change_take(struct common_work *work, Kv__V1__TxnRequest *ret_change)
{
    if (work->n_assumed > 0) {
        return RPCRT_ABORTED;
    }
    (void)common_txn_check(work);
    *ret_change = work->txn.request;
    common_work_reset(work);
    return common_work_code(work);
}

/* Copy `key` into a string in the turn's memory. Returns NULL if the key is
 * empty or contains a zero byte, or if out of memory; passing on a NULL key
 * fails the turn. */
static const char *
key_text(struct rpcrt_actor *actor, const ProtobufCBinaryData *key)
{
    return key->len == 0 || memchr(key->data, '\0', key->len) != NULL
               ? NULL
               : rpcrt_actor_format(actor, "%.*s", (int)key->len,
                                    (const char *)key->data);
}

static void
put(struct rpcrt_actor *actor, const Kv__V1__PutRequest *request)
{
    const ProtobufCBinaryData *value = &request->value;

    /* NULL would delete the key. */
    rpcrt_actor_put(actor, key_text(actor, &request->key),
                    value->len > 0 ? (const void *)value->data : "",
                    value->len);
}

void
common_actor_commit(struct rpcrt_actor *actor, const Kv__V1__TxnRequest *change)
{
    size_t i;

    for (i = 0; i < change->n_compares; i++) {
        const Kv__V1__Compare *compare = change->compares[i];
        bool known =
            compare->target_case == KV__V1__COMPARE__TARGET_MOD_REVISION &&
            compare->result == KV__V1__COMPARE__RESULT__EQUAL;

        rpcrt_actor_expect(actor, known ? key_text(actor, &compare->key) : NULL,
                           compare->mod_revision);
    }
    for (i = 0; i < change->n_then; i++) {
        const Kv__V1__Operation *step = change->then[i];

        if (step->kind_case == KV__V1__OPERATION__KIND_PUT) {
            put(actor, step->put);
        } else {
            bool known =
                step->kind_case == KV__V1__OPERATION__KIND_DELETE_RANGE &&
                step->delete_range->end.len == 0;

            rpcrt_actor_put(
                actor, known ? key_text(actor, &step->delete_range->key) : NULL,
                NULL, 0);
        }
    }
}
