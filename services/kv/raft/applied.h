/*
 * A store's position in the log, with the configuration and the sessions at
 * that entry. The store saves it as its mark, in the same transaction as the
 * entry's changes. No I/O.
 *
 * Sessions keep a command from being applied twice: see Ongaro, "Consensus:
 * Bridging Theory and Practice" (2014), section 6.3. Each member that proposes
 * commands has a session. It numbers its commands, and resends each until it
 * has applied it or gives up. Each number is applied once, and only after the
 * previous number.
 */
#ifndef KV_RAFT_APPLIED_H
#define KV_RAFT_APPLIED_H

#include "kv/raft/core/configuration.h"

#define KVS_SESSIONS_MAX 32u

struct kvs_session {
    uint64_t id; /* index of the entry that opened the session */
    uint64_t sequence;
    uint64_t used; /* index of the last entry that used the session */
};

struct kvs_applied {
    uint64_t index;
    uint64_t term;
    uint32_t n_writes; /* number of writes in the entry at `index` */
    struct kvs_configuration configuration;
    size_t n_sessions;
    struct kvs_session sessions[KVS_SESSIONS_MAX];
};

/* Open a session whose id is applied->index. If the table is full, evict the
 * least recently used session. */
void kvs_session_add(struct kvs_applied *applied);

/* If `sequence` is the next number of the open session `id`, record it as
 * applied at applied->index and return true. Otherwise return false: the
 * command must be skipped. */
bool kvs_session_next(struct kvs_applied *applied, uint64_t id,
                      uint64_t sequence);

/* Return the session `id`, or NULL if it isn't open. */
struct kvs_session *kvs_session_find(struct kvs_applied *applied, uint64_t id);

/* Encode `applied` as a store's mark. Returns the size, at most
 * KVS_MARK_SIZE_MAX. */
size_t kvs_applied_encode(const struct kvs_applied *applied,
                          uint8_t ret_bytes[KVS_MARK_SIZE_MAX]);
/* Decode a store's mark. Returns false if the bytes aren't a valid mark. */
RPCRT_MUST_CHECK bool kvs_applied_decode(struct kvs_slice bytes,
                                         struct kvs_applied *ret_applied);
RPCRT_MUST_CHECK bool kvs_applied_of_mark(const struct kvs_mark *mark,
                                          struct kvs_applied *ret_applied);

#endif
