/*
 * An engine that forwards requests to another kvd, or a group of them. Requests
 * are sent with an operator's token, and name the local caller's namespace if
 * they apply to one.
 *
 * Reads and writes are asynchronous. kvs_remote_fail() translates their errors.
 * The engine can be watched like a local store.
 *
 *   remote.c  the engine
 *   watch.c   watches
 */
#ifndef KV_REMOTE_REMOTE_H
#define KV_REMOTE_REMOTE_H

#include "common/link.h"
#include "common/peer.h"
#include "kv/v1/kv.client.h"
#include "kv/watch/hub.h"

struct kvs_remote;

/*
 * Create a remote engine, which connects on first use. `link` has the address,
 * token and certificates, and isn't needed afterwards. The caller closes the
 * engine that kvs_remote_engine() returns.
 *
 * Returns OK, RESOURCE_EXHAUSTED, or an error from common_peer_open().
 */
enum rpcrt_code kvs_remote_open(const struct common_link *link,
                                struct common_error *ret_error,
                                struct kvs_remote **ret_remote);

struct kvs_engine *kvs_remote_engine(struct kvs_remote *remote);

/* Create a hub that serves watches from the remote server, as kvs_hub_open()
 * does for a local store. `remote` must outlive the hub. */
enum rpcrt_code kvs_remote_hub_open(struct kvs_remote *remote,
                                    struct common_error *ret_error,
                                    struct kvs_hub **ret_hub);

/* -- other calls ----------------------------------------------------------- */

/* Correct the `error` of a forwarded write with kvs_reply_lost(), if it is a
 * RESOURCE_EXHAUSTED that arose after the other server may have applied it.
 * Also take over that server's `is_unchanged`. */
void kvs_remote_correct(const struct rpcrt_call *call,
                        struct common_error *error);

/* Create a call to the remote server in the namespace `space`. The caller frees
 * it. Returns OK, or RESOURCE_EXHAUSTED if out of memory. */
enum rpcrt_code kvs_remote_call(const struct kvs_remote *remote,
                                struct kvs_slice space, uint32_t timeout_ms,
                                struct rpcrt_call **ret_call);

/* Return the connection to the remote server, to instrument its channel before
 * the first call, or to get the credentials for long-lived streams. */
const struct common_peer *kvs_remote_peer(const struct kvs_remote *remote);

/* Probe the remote server. Returns false if it says that it isn't ready, can't
 * be reached, or doesn't reply within 2 s. */
bool kvs_remote_is_ready(const struct kvs_remote *remote);

/* Translate a failed call to another server into an error for the local caller,
 * and return its code. Authentication and permission errors become UNAVAILABLE.
 * The message names the server only if `show_address` is set: see
 * kvs_may_see_addresses(). */
enum rpcrt_code kvs_remote_fail(const struct rpcrt_call *call,
                                bool show_address,
                                struct common_error *ret_error);

/* -- internal to this folder ----------------------------------------------- */

/* Convert a span of full keys to a request's `key` and `end`, by removing the
 * namespace. */
void kvs_remote_span(const struct kvs_span *span, size_t space_size,
                     ProtobufCBinaryData *ret_key,
                     ProtobufCBinaryData *ret_end);

/* Convert a reply's header. Returns OK, or INTERNAL if the reply has no valid
 * header. */
enum rpcrt_code kvs_remote_header(const Kv__V1__Header *message,
                                  struct common_error *ret_error,
                                  struct kvs_header *ret_header);

#endif
