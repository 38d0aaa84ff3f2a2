/*
 * Rules for calls that reach one server at the same time: each takes effect at
 * one moment.
 */
#include "contract/kv/keeping.h"

/* One round of a race can pass by chance. */
#define ROUNDS 12u
#define CLIENTS 4u
#define KEYS 16u
/* The maximum number of reads while one change is running. */
#define READS_MAX 20u

/* Expect all KEYS keys with one value, or none of them. */
static void
expect_whole(struct keeping *c)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *page;
    bool whole;
    size_t i;

    request.key = keeping_key(c, "");
    request.end = keeping_end(c);
    expect_call(RPCRT_OK, kv_range(c->call, &request, &page));
    whole = page->n_entries == 0 || page->n_entries == KEYS;
    for (i = 0; i < page->n_entries && whole; i++) {
        const ProtobufCBinaryData *value = &page->entries[i]->value;

        whole = value->len == 1 &&
                value->data[0] == page->entries[0]->value.data[0];
    }
    expect_that(whole, rule_text("%u keys with one value, or none", KEYS),
                "%s. Can another call run between two writes of one Txn or "
                "DeleteRange?",
                keeping_text(c, page));
}

CONTRACT(no_client_sees_half_a_transaction)
{
    Kv__V1__DeleteRangeRequest all = KV__V1__DELETE_RANGE_REQUEST__INIT;
    struct rpcrt_call *writer = keeping_call(c, OWNER);
    unsigned round;

    all.key = keeping_key(c, "");
    all.end = keeping_end(c);
    for (round = 0; round < ROUNDS; round++) {
        bool deletes = round % 3 == 2;
        const struct rpcrt_method *method =
            &kv_rpc.methods[deletes ? KV_METHOD_DELETE_RANGE : KV_METHOD_TXN];
        const ProtobufCMessage *request =
            deletes
                ? &all.base
                : &keeping_txn_of(c, KEYS, rule_text("%u", round % 3))->base;
        const ProtobufCMessage *reply;
        unsigned n = 0;

        rule_clear_history();
        rpcrt_call_start(writer, method, request, NULL, NULL);
        rule_record_start(writer, deletes ? "DeleteRange" : "Txn", request);
        do {
            expect_whole(c);
        } while (++n < READS_MAX &&
                 rpcrt_call_wait(writer, RPCRT_NO_WAIT) != RPCRT_OK);
        expect_call(RPCRT_OK, rule_take(writer, method, request, &reply));
    }
}

/* Write the key "a" with all `calls` at once: client i writes i, with a Txn if
 * `mixed` and i is odd. Stores the revision of each write. */
static void
write_at_once(struct keeping *c, struct rpcrt_call *const calls[CLIENTS],
              bool mixed, uint64_t ret_revisions[CLIENTS])
{
    const struct rpcrt_method *methods[CLIENTS];
    const ProtobufCMessage *requests[CLIENTS];
    const ProtobufCMessage *reply;
    unsigned i;

    for (i = 0; i < CLIENTS; i++) {
        const Kv__V1__TxnRequest *txn =
            keeping_txn_of(c, 1, rule_text("%u", i));
        bool is_txn = mixed && i % 2 == 1;

        methods[i] = &kv_rpc.methods[is_txn ? KV_METHOD_TXN : KV_METHOD_PUT];
        requests[i] = is_txn ? &txn->base : &txn->then[0]->put->base;
    }
    for (i = 0; i < CLIENTS; i++) {
        rpcrt_call_start(calls[i], methods[i], requests[i], NULL, NULL);
    }
    for (i = 0; i < CLIENTS; i++) {
        expect_call(RPCRT_OK,
                    rule_take(calls[i], methods[i], requests[i], &reply));
        ret_revisions[i] =
            mixed && i % 2 == 1
                ? ((const Kv__V1__TxnReply *)reply)->header->revision
                : ((const Kv__V1__PutReply *)reply)->header->revision;
    }
}

CONTRACT(writes_at_once_are_all_counted)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    struct rpcrt_call *calls[CLIENTS];
    uint64_t revisions[CLIENTS];
    const Kv__V1__RangeReply *page;
    unsigned round;
    unsigned i;

    request.key = keeping_key(c, "a");
    for (i = 0; i < CLIENTS; i++) {
        calls[i] = keeping_call(c, OWNER);
    }
    for (round = 0; round < ROUNDS; round++) {
        unsigned last = 0;

        rule_clear_history();
        write_at_once(c, calls, round % 2 == 1, revisions);
        for (i = 0; i < CLIENTS; i++) {
            harmless(expect_gt(revisions[i], 0));
        }
        for (i = 1; i < CLIENTS; i++) {
            expect_that(revisions[i] != revisions[last],
                        "a revision of its own for each write", "%llu twice",
                        (unsigned long long)revisions[i]);
            last = revisions[i] > revisions[last] ? i : last;
        }
        expect_call(RPCRT_OK, kv_range(c->call, &request, &page));
        expect_text(keeping_text(c, page), rule_text("a=%u", last));
        expect_field(page->entries[0]->version, (round + 1) * CLIENTS);
    }
}
