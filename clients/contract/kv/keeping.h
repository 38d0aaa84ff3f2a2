/*
 * The fixture and helpers for the rules of kv.proto, lease.proto and
 * maintenance.proto. A rule's keys begin with a random prefix, and the rule
 * tries to delete them when it ends. Values saved with Store are not deleted.
 */
#ifndef CLIENTS_CONTRACT_KEEPING_H
#define CLIENTS_CONTRACT_KEEPING_H

#include "contract/rule.h"
#include "kv/v1/kv.client.h"

/* The identities that a rule can call as. */
enum keeping_who {
    OWNER,
    OTHER,         /* a client of another namespace */
    READER,        /* a read-only client of OWNER's namespace */
    OPERATOR,      /* an operator, who may call Maintenance */
    UNKNOWN_TOKEN, /* a client with an invalid token */
    NOBODY         /* a client without a token */
};

struct keeping {
    /* the call that the helpers use; initially as OWNER, the client with the
     * token of --token-file */
    struct rpcrt_call *call;
    char prefix[20];
    uint32_t max_age_ms; /* how stale the helpers' reads may be */
};

/* Define a kv rule: CONTRACT(name) { ... uses c and c->call ... }. The rule
 * also needs a line in rules.def. */
#define CONTRACT(name) RULE_OF(keeping, name)

struct keeping *keeping_begin(void);

/* Create a call as `who`, on a new channel. Skips the rule if a required token
 * wasn't supplied. Only OWNER works without any token, for servers that need
 * none. */
struct rpcrt_call *keeping_call(struct keeping *c, enum keeping_who who);

/* Return true if the store's engine is etcd, which has different limits. */
bool keeping_is_etcd(struct keeping *c);

/* These wrappers record each call for the report: see rule.h. To call without
 * recording, as other threads must, write (kv_put)(...). */
#define kv_store(...) RULE_RECORD(kv_store, __VA_ARGS__)
#define kv_load(...) RULE_RECORD(kv_load, __VA_ARGS__)
#define kv_put(...) RULE_RECORD(kv_put, __VA_ARGS__)
#define kv_range(...) RULE_RECORD(kv_range, __VA_ARGS__)
#define kv_delete_range(...) RULE_RECORD(kv_delete_range, __VA_ARGS__)
#define kv_txn(...) RULE_RECORD(kv_txn, __VA_ARGS__)
#define kv_status(...) RULE_RECORD(kv_status, __VA_ARGS__)
#define kv_watch_open(call, request)                                           \
    RULE_SEND("Watch", kv_watch_open, call, request)
#define kv_watch_next(call, reply) RULE_NEXT(kv_watch_next, call, reply)
#define kv_watch_finish(call) rule_record_end(call, kv_watch_finish(call))

/* Expect `revision` to be `before` + `n`, or at least that if other clients may
 * change the store too. */
void keeping_expect_next(uint64_t revision, uint64_t before, unsigned n);

/* -- helpers --------------------------------------------------------------- */

ProtobufCBinaryData keeping_bytes(const char *text);

/* Return the rule's prefix followed by `name`. The key is valid until the rule
 * ends. */
ProtobufCBinaryData keeping_key(struct keeping *c, const char *name);

/* Return the exclusive end of the range that holds all of the rule's keys. */
ProtobufCBinaryData keeping_end(struct keeping *c);

/* Return a single zero byte, the range end that means "no upper bound". */
ProtobufCBinaryData keeping_open_end(void);

/* Put `value` under the rule's key `name`, and return the new revision. */
uint64_t keeping_put(struct keeping *c, const char *name, const char *value);

/* The maximum number of keys for keeping_put_all(), which writes one value
 * under all its keys in one Txn and returns the revision. */
#define KEEPING_AT_ONCE 128u
uint64_t keeping_put_all(struct keeping *c, const ProtobufCBinaryData *keys,
                         size_t n_keys, ProtobufCBinaryData value,
                         uint64_t lease);

/* Return a Txn that writes `value` to the first `n_keys` of the rule's keys "a",
 * "b" and so on. It is valid until the rule ends. */
Kv__V1__TxnRequest *keeping_txn_of(struct keeping *c, unsigned n_keys,
                                   const char *value);

/* Write `n_keys` keys named "00000", "00001" and so on, each with `value_size`
 * zero bytes. Values of up to 10000 bytes are written in batches. */
void keeping_fill(struct keeping *c, unsigned n_keys, size_t value_size,
                  uint64_t lease);

/* Delete the keys in [name, end), or only `name` if `end` is NULL. Returns the
 * number of keys deleted. */
uint64_t keeping_delete(struct keeping *c, const char *name, const char *end);

/* Format `page` as "a=1 b=2", without the keys' prefix, and with " +" at the
 * end if more pages follow. The string is valid until the rule ends. */
const char *keeping_text(struct keeping *c, const Kv__V1__RangeReply *page);

/* Read the rule's keys at `revision` (0: the latest), and return the first
 * page, formatted by keeping_text(). */
const char *keeping_state(struct keeping *c, uint64_t revision);

/* Return the value of the rule's key `name`, or "-" if the key doesn't
 * exist. */
const char *keeping_value(struct keeping *c, const char *name);

#endif
