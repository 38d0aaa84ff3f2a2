/*
 * Translates etcd's errors. Only UNAVAILABLE, DEADLINE_EXCEEDED, CANCELLED and
 * INTERNAL leave a write's outcome open (kv.proto), so any other code needs proof.
 * etcd's own codes prove nothing: its errors differ only in their messages.
 */
#include "kv/etcd/inner.h"

#define NO_SPACE "database space exceeded"
#define NO_USER "user name is empty"

struct meaning {
    const char *text;     /* a part of the message */
    enum rpcrt_code code; /* for kvd's client */
    enum kvs_effect effect;
};

/* The errors of the services KV and Lease, from etcd 3.4 to 3.7. */
static const struct meaning meanings[] = {
    /* The member checks these before it proposes a request. */
    {"received message larger than max", RPCRT_RESOURCE_EXHAUSTED,
     KVS_UNCHANGED},
    {"request is too large", RPCRT_RESOURCE_EXHAUSTED, KVS_UNCHANGED},
    {"too many operations", RPCRT_RESOURCE_EXHAUSTED, KVS_UNCHANGED},
    {"etcdserver: too many requests", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"etcdserver: no leader", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"etcdserver: not capable", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"not supported for learner", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"raft proposal dropped", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"key is not provided", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"value is provided", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"lease is provided", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"duplicate key given", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"invalid sort option", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"invalid client api version", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"invalid auth token", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    /* All members check these before they apply it. */
    {NO_USER, RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"user name not found", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"etcdserver: permission denied", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"revision of auth store is old", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"etcdserver: key not found", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"lease already exists", RPCRT_UNAVAILABLE, KVS_UNCHANGED},
    {"requested lease not found", RPCRT_NOT_FOUND, KVS_UNCHANGED},
    {"too large lease TTL", RPCRT_OUT_OF_RANGE, KVS_UNCHANGED},
    {"corrupt cluster", RPCRT_DATA_LOSS, KVS_UNCHANGED},
    /* Only a list without writes can cause these: see etcd_reads_early(). */
    {"revision has been compacted", RPCRT_OUT_OF_RANGE, KVS_UNCHANGED},
    {"is a future revision", RPCRT_OUT_OF_RANGE, KVS_UNCHANGED},
    /* etcd applies the writes that cross its quota, and still reports this. */
    {NO_SPACE, RPCRT_UNAVAILABLE, KVS_UNKNOWN},
    /* The request may be in the log. */
    {"request timed out", RPCRT_UNAVAILABLE, KVS_UNKNOWN},
    {"leader changed", RPCRT_UNAVAILABLE, KVS_UNKNOWN},
    {"not leader", RPCRT_UNAVAILABLE, KVS_UNKNOWN},
    {"server stopped", RPCRT_UNAVAILABLE, KVS_UNKNOWN},
    {"context deadline exceeded", RPCRT_DEADLINE_EXCEEDED, KVS_UNKNOWN},
    {"request canceled", RPCRT_CANCELLED, KVS_UNKNOWN},
};

static bool
says(const struct rpcrt_call *call, const char *text)
{
    return strstr(rpcrt_call_message(call), text) != NULL;
}

static enum rpcrt_code
unlisted_code(enum rpcrt_code code, bool may_have_written)
{
    switch (code) {
    case RPCRT_UNAVAILABLE:
    case RPCRT_DEADLINE_EXCEEDED:
    case RPCRT_CANCELLED:
        return code;
    case RPCRT_INVALID_ARGUMENT: /* kvd's fault, not its client's */
    case RPCRT_UNAUTHENTICATED:
    case RPCRT_PERMISSION_DENIED:
    case RPCRT_FAILED_PRECONDITION:
        return RPCRT_UNAVAILABLE;
    default:
        return may_have_written || code == RPCRT_UNKNOWN ? RPCRT_INTERNAL
                                                         : code;
    }
}

static struct meaning
meaning_of(const struct rpcrt_call *call, bool changes)
{
    bool may_have_written = changes && rpcrt_call_may_have_run(call);

    if (!changes && says(call, NO_SPACE)) {
        return (struct meaning){.code = RPCRT_RESOURCE_EXHAUSTED};
    }
    for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++) {
        if (says(call, meanings[i].text)) {
            return meanings[i];
        }
    }
    return (struct meaning){
        .code = unlisted_code(rpcrt_call_code(call), may_have_written),
        .effect = may_have_written ? KVS_UNKNOWN : KVS_UNCHANGED};
}

enum rpcrt_code
etcd_fail(const struct rpcrt_call *call, bool changes,
          struct common_error *ret_error)
{
    const struct meaning meaning = meaning_of(call, changes);
    const char *peer = rpcrt_call_peer(call);
    bool is_named = says(call, peer);
    struct common_error why;

    (void)common_error_set(
        changes ? &why : ret_error, meaning.code, "%.100s%s%s%s",
        is_named ? "" : peer, is_named ? "" : ": ", rpcrt_call_message(call),
        says(call, NO_USER) ? " (name a user with --etcd-tls-cert)" : "");
    return changes ? kvs_fail(ret_error, why.code, why.text, meaning.effect)
                   : meaning.code;
}

void
etcd_note_fullness(struct kvs_etcd *etcd, const struct rpcrt_call *call)
{
    if (says(call, NO_SPACE)) {
        atomic_store(&etcd->seems_full, true);
    }
}

bool
etcd_was_too_large(const struct rpcrt_call *call)
{
    return rpcrt_call_code(call) == RPCRT_RESOURCE_EXHAUSTED &&
           rpcrt_call_origin(call) == RPCRT_ORIGIN_LOCAL;
}
