/*
 * The native transport: carries messages over nng's REQ/REP, and exposes none of
 * nng's types. client/link.h and server/link.h have the rules for its callbacks.
 *
 * A client link is one connection: a REQ socket with `slots` contexts. A server
 * link is one REP socket with any number of listeners, which opens contexts as
 * needed.
 */
#ifndef RPCRT_NATIVE_NNG_LINK_H
#define RPCRT_NATIVE_NNG_LINK_H

#include "client/link.h"
#include "server/link.h"
#include "native/wire/gaps.h"

/* -- messages -------------------------------------------------------------- */

struct rpcrt__msg;

/* Allocate a message with an uninitialised body of `size` bytes. Returns NULL
 * if out of memory. */
struct rpcrt__msg *rpcrt__msg_new(size_t size);
void rpcrt__msg_free(struct rpcrt__msg *msg); /* NULL does nothing */
uint8_t *rpcrt__msg_body(struct rpcrt__msg *msg);
size_t rpcrt__msg_size(const struct rpcrt__msg *msg);
/* Shorten a message's body to `size` bytes. */
void rpcrt__msg_trim(struct rpcrt__msg *msg, size_t size);

/* Allocate a message whose body may have gaps. `*ret_gaps` is NULL if the
 * transport can't send gaps. Otherwise call rpcrt__msg_fill_gaps() right after
 * passing the message to a link. That copies the payloads that are still unsent,
 * so a message that waits for a stalled peer keeps no other memory alive. */
struct rpcrt__msg *rpcrt__msg_new_gapped(size_t size,
                                         struct rpcrt__gaps **ret_gaps);
void rpcrt__msg_fill_gaps(struct rpcrt__msg *msg);

/* -- addresses ------------------------------------------------------------- */

/* Check an address, without I/O. `tls` means that certificates were given:
 * tls+tcp:// and tls+fd:// need them, and other schemes reject them. Returns
 * OK, or INVALID_ARGUMENT with a message. */
enum rpcrt_code rpcrt__address_check(const char *address, bool tls,
                                     bool listening,
                                     struct rpcrt__error *ret_error);

/* -- client ---------------------------------------------------------------- */

struct rpcrt__client_link;

struct rpcrt__client_link_events {
    /* Receive the reply to the request on `slot`, which is now free. The callee
     * owns `msg`. */
    void (*on_reply)(void *arg, unsigned slot, struct rpcrt__msg *msg);
    /* Report that the connection is lost. Called once, and only after a
     * successful dial. A reply in transit may be delivered concurrently, or
     * later. */
    void (*on_down)(void *arg, const struct rpcrt__error *why);
};

struct rpcrt__client_link_options {
    const char *address;
    struct rpcrt__tls_identity *tls; /* NULL for plaintext; must outlive the
                                        link */
    const char *server_name;         /* for TLS; NULL: the address's host */
    struct rpcrt__dial_options dial;
    unsigned slots;
    size_t message_size_max;
};

/* Create a client link, without any I/O. The caller owns it. */
enum rpcrt_code
rpcrt__client_link_new(const struct rpcrt__client_link_options *options,
                       const struct rpcrt__client_link_events *events,
                       void *arg, struct rpcrt__error *ret_error,
                       struct rpcrt__client_link **ret_link);

/* Connect a link, at most once. This blocks, so never call it from a callback.
 * On failure, returns UNAVAILABLE, or RESOURCE_EXHAUSTED if a resource such as
 * file descriptors runs out. The message is like "connect tcp://h:1: connection
 * refused", and for TLS gives the reason ("the server's certificate has
 * expired"). With TLS 1.3 a dial can succeed before the server has judged the
 * client's certificate; on_down() then reports a rejection. */
enum rpcrt_code rpcrt__client_link_dial(void *arg,
                                        struct rpcrt__error *ret_error);

/* Send `msg` on a free slot, taking ownership of it. Never blocks. If the
 * message can't be sent, the link goes down. `polls` means that this thread will
 * poll next, for the link's only running call. */
void rpcrt__client_link_send(void *arg, unsigned slot, struct rpcrt__msg *msg,
                             bool polls);

/* Do the link's I/O on the calling thread, or interrupt a thread that is doing
 * so. See `poll` in struct rpcrt__client_transport. */
bool rpcrt__client_link_poll(void *arg);
void rpcrt__client_link_wake(void *arg);

/* Close the connection, after which on_down() is called, or abort a dial on
 * another thread. Any thread may call this, even in a callback. */
void rpcrt__client_link_disconnect(void *arg);

/* Return the bytes received from the peer plus the bytes that it has
 * acknowledged, including those of incomplete messages. Only differences are
 * meaningful. Returns 0 if the link isn't connected, or the transport doesn't
 * count. Must not run concurrently with freeing the link. */
uint64_t rpcrt__client_link_moved(void *arg);

/* Return true if the identity's current revocation lists revoke the server's
 * chain. Call it after a successful dial, and not concurrently with freeing the
 * link. */
bool rpcrt__client_link_is_revoked(void *arg);

/* Close and free a link. On return, no callback is running or will run. Must
 * not be called from a callback, under a lock that a callback takes, or
 * concurrently with any link function but disconnect. Does nothing for NULL. */
void rpcrt__client_link_free(void *arg);

/* -- server ---------------------------------------------------------------- */

struct rpcrt__server_link;

/* How a server link's REP socket receives requests, and who gets them. */
struct rpcrt__rep_options {
    unsigned receiving_min; /* contexts kept ready to receive, as far as
                               `slots_max` allows */
    unsigned slots_max;     /* the limit on contexts */
    size_t message_size_max;
    /* The queue for TLS handshakes, which must outlive the link. If NULL, nng's
     * transport runs each handshake as its client arrives. */
    struct rpcrt__handshakes *handshakes;
    /* Receive a request. The callee owns `msg`, and holds `slot` until it calls
     * reply() or forget(). */
    void (*on_request)(void *arg, unsigned slot, uint64_t peer,
                       struct rpcrt__msg *msg);
    /* Report that the message passed to reply() was sent, or can't be, so the
     * slot can receive again. This may run inside reply(), so it must not take
     * a lock. */
    void (*on_sent)(void *sender, unsigned slot);
};

/* Create a server link, which copies both structs. events->on_out_of_fds may be
 * NULL. */
enum rpcrt_code
rpcrt__server_link_new(const struct rpcrt__rep_options *options,
                       const struct rpcrt__server_link_events *events,
                       void *arg, struct rpcrt__error *ret_error,
                       struct rpcrt__server_link **ret_link);

/* Add a listener to a link. May block for a name lookup. Fails with
 * INVALID_ARGUMENT for a bad address, RESOURCE_EXHAUSTED, or UNAVAILABLE with a
 * message such as "listen tcp://127.0.0.1:80: permission denied". */
enum rpcrt_code rpcrt__server_link_listen(
    void *arg, const struct rpcrt__listen_options *options,
    struct rpcrt__error *ret_error, struct rpcrt__listening *ret_listening);

/* Close a TCP listener's socket, so that another listener can take the port.
 * Any thread may call this, but not from a callback of the native link. */
void rpcrt__server_link_unlisten(void *arg, void *handle);

/* Leave the fd:// sockets to the next server. The other listeners stay, because
 * a native client moves on when it is told that the server drains. */
void rpcrt__server_link_stop_accepting(void *arg);

/* Serve a connected, non-blocking socket at an adopt:// listener, which takes
 * ownership of it, and shuts it down at the end. Returns false, with errno set, if
 * the caller still owns it. Any thread may call this. */
bool rpcrt__server_link_adopt(void *arg, void *handle, int fd);

/* Send `msg` as the reply to the request on `slot`, taking ownership of it.
 * Never blocks. on_sent() is always called, exactly once, with `sender`. */
void rpcrt__server_link_reply(struct rpcrt__server_link *link, unsigned slot,
                              struct rpcrt__msg *msg, void *sender);

/* Call this in on_request(), to learn whether another request follows at once.
 * If so, returns how many the link has read from the peer so far; otherwise 0.
 * Compare it with your own count, because another thread may have delivered the
 * next request first. */
uint64_t rpcrt__msg_n_read(struct rpcrt__msg *msg);

/* Drop the request on `slot` without a reply, because its peer has disconnected
 * or is being disconnected. */
void rpcrt__server_link_forget(struct rpcrt__server_link *link, unsigned slot);

/* Close a peer's connection, after which on_peer_gone() is called. Any thread
 * may call this, even in a callback. */
void rpcrt__server_link_disconnect(struct rpcrt__server_link *link,
                                   uint32_t peer);

/* Return a running count of the bytes transferred with a peer, as
 * rpcrt__client_link_moved() does. */
uint64_t rpcrt__server_link_moved(struct rpcrt__server_link *link,
                                  uint32_t peer);

/* Close and free a server link, under the same rules as
 * rpcrt__client_link_free(). Open connections are closed, and on_peer_gone()
 * may or may not be called for them. */
void rpcrt__server_link_free(void *arg);

#endif
