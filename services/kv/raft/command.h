/*
 * A command is the data of a log entry: a header, and the writes that one
 * member proposed together. The writes have full keys (see model.h) and include
 * every random value and clock reading, so all members apply them identically.
 * No I/O.
 */
#ifndef KV_RAFT_COMMAND_H
#define KV_RAFT_COMMAND_H

#include "kv/store/model.h"

#define KVS_COMMAND_HEAD_SIZE 29u
#define KVS_COMMAND_WRITES_MAX 1024u

struct kvs_command_head {
    uint64_t session;  /* session id; 0: the command opens a session */
    uint64_t sequence; /* the command's number in its session, or a nonce if it
                          opens a session */
    uint64_t term; /* the command takes effect only in an entry of this term; 0:
                      any term */
    uint32_t n_writes;
    bool quotas; /* the store has namespace quotas, or this command sets one */
};

void kvs_command_head_encode(const struct kvs_command_head *head,
                             uint8_t ret_bytes[KVS_COMMAND_HEAD_SIZE]);

/* Decode a command's header, and advance `bytes` past it. Returns false if the
 * header is truncated, has an unknown format or counts too many writes. */
RPCRT_MUST_CHECK bool
kvs_command_head_decode(struct kvs_slice *bytes,
                        struct kvs_command_head *ret_head);

/* Return the encoded size of a write, in bytes. The write must be a compaction,
 * or a transaction that has passed the checks of engine.h and has full keys. */
size_t kvs_command_write_size(const struct kvs_write *write);

/* Encode a write into `ret_bytes`. Returns a pointer past the last byte
 * written. */
uint8_t *kvs_command_write_encode(const struct kvs_write *write,
                                  uint8_t *ret_bytes);

/*
 * Decode one write, and advance `bytes` past it. The write's slices point into
 * `bytes`. Its arrays are allocated from `memory`, which also becomes the
 * write's allocator.
 *
 *  Returns  OK; DATA_LOSS if the bytes are malformed, or the write exceeds the
 *           limits of model.h; RESOURCE_EXHAUSTED if out of memory.
 */
enum rpcrt_code kvs_command_write_decode(struct kvs_slice *bytes,
                                         const struct kvs_memory *memory,
                                         struct common_error *ret_error,
                                         struct kvs_write *ret_write);

/* Decode `n_writes` consecutive writes into an array allocated from `memory`.
 * Returns the errors of kvs_command_write_decode(). */
enum rpcrt_code kvs_command_writes_decode(struct kvs_slice bytes,
                                          size_t n_writes,
                                          const struct kvs_memory *memory,
                                          struct common_error *ret_error,
                                          struct kvs_write **ret_writes);

#endif
