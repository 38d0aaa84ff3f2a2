/*
 * The blocking calls to the store that the membership thread makes. They share
 * `member->call`, so each overwrites the reply of the one before.
 */
#include "actor/membership.h"

#include <kv/v1/lease.client.h>
#include <stdio.h>
#include <string.h>

/* -- keys ------------------------------------------------------------------ */

void
rpcrt__membership_begin(struct rpcrt__membership *member)
{
    rpcrt__arena_reset(&member->arena);
    rpcrt__commit_init(&member->commit, member->actors, &member->arena);
}

uint64_t
rpcrt__membership_commit(struct rpcrt__membership *member)
{
    return rpcrt__commit_sync(&member->commit, member->call);
}

enum rpcrt_code
rpcrt__membership_read(struct rpcrt__membership *member, const char *kind,
                       const Kv__V1__RangeRequest *options,
                       char after[RPCRT__STORE_KEY_SIZE],
                       const Kv__V1__RangeReply **ret_reply)
{
    static const Kv__V1__RangeRequest plain = KV__V1__RANGE_REQUEST__INIT;
    Kv__V1__RangeRequest request = options != NULL ? *options : plain;
    char prefix[RPCRT__STORE_KEY_SIZE], end[RPCRT__STORE_KEY_SIZE];
    const Kv__V1__RangeReply *reply;
    enum rpcrt_code code;

    (void)rpcrt__actors_key(member->actors, prefix, "%s", kind);
    memcpy(end, prefix, strlen(prefix) + 1);
    end[strlen(end) - 1]++;
    request.key = rpcrt__key_bytes(after[0] != '\0' ? after : prefix);
    /* The next possible key has a zero byte appended. */
    request.key.len += after[0] != '\0';
    request.end = rpcrt__key_bytes(end);
    code = kv_range(member->call, &request, &reply);
    if (code != RPCRT_OK || reply->header == NULL) {
        return code == RPCRT_OK ? RPCRT_INTERNAL : code;
    }
    after[0] = '\0';
    if (reply->more && reply->n_entries > 0) {
        const ProtobufCBinaryData *last =
            &reply->entries[reply->n_entries - 1]->key;

        /* Leave room for that byte. A key of the greatest size is read twice. */
        (void)snprintf(after, RPCRT__STORE_KEY_SIZE - 1, "%.*s", (int)last->len,
                       (const char *)last->data);
    }
    *ret_reply = reply;
    return RPCRT_OK;
}

/* -- leases ---------------------------------------------------------------- */

enum rpcrt_code
rpcrt__membership_grant(struct rpcrt__membership *member, uint32_t ttl_ms,
                        uint64_t *ret_lease)
{
    Kv__V1__LeaseGrantRequest request = KV__V1__LEASE_GRANT_REQUEST__INIT;
    const Kv__V1__LeaseGrantReply *reply;

    request.ttl_ms = ttl_ms;
    if (kv_lease_grant(member->call, &request, &reply) != RPCRT_OK ||
        reply->header == NULL) {
        return rpcrt__membership_fault(member, "can't get a lease");
    }
    *ret_lease = reply->id;
    return RPCRT_OK;
}

bool
rpcrt__membership_keep_alive(struct rpcrt__membership *member, uint64_t lease,
                             bool *ret_is_alive)
{
    Kv__V1__LeaseKeepAliveRequest request =
        KV__V1__LEASE_KEEP_ALIVE_REQUEST__INIT;
    const Kv__V1__LeaseKeepAliveReply *reply;
    bool has_answer = false;

    request.id = lease;
    kv_lease_keep_alive_open(member->call);
    if (kv_lease_keep_alive_send(member->call, &request)) {
        kv_lease_keep_alive_close_send(member->call);
        has_answer = kv_lease_keep_alive_next(member->call, &reply);
    }
    if (has_answer) {
        *ret_is_alive = reply->ttl_ms != 0;
    }
    if (kv_lease_keep_alive_finish(member->call) != RPCRT_OK) {
        (void)rpcrt__membership_fault(member, "can't renew the lease");
    }
    return has_answer;
}

bool
rpcrt__membership_revoke(struct rpcrt__membership *member, uint64_t lease)
{
    Kv__V1__LeaseRevokeRequest request = KV__V1__LEASE_REVOKE_REQUEST__INIT;
    const Kv__V1__LeaseRevokeReply *reply;
    enum rpcrt_code code;

    request.id = lease;
    code = kv_lease_revoke(member->call, &request, &reply);
    if (code != RPCRT_OK && code != RPCRT_NOT_FOUND) {
        (void)rpcrt__membership_fault(member, "can't revoke the lease");
        return false;
    }
    return true;
}
