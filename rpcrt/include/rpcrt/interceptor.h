/*
 * Interceptors (middleware): code that runs around every call, of any kind. A
 * server's interceptors wrap the handler, and a channel's wrap each outgoing
 * call. They form a chain: they begin in the order in which you added them, and
 * end in reverse order.
 *
 *   static enum rpcrt_code
 *   only_at_night(void *arg, struct rpcrt_ctx *ctx)
 *   {
 *       return is_night()
 *                  ? RPCRT_OK
 *                  : rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "too early");
 *   }
 *
 *   struct rpcrt_server_interceptor night = {.begin = only_at_night};
 *   code = rpcrt_server_add_interceptor(server, &night);
 *
 * logging.h, auth.h, metrics.h and trace.h have ready-made interceptors.
 *
 * On a server, those for logs, metrics and traces report each call once, with the
 * status that its client saw. That includes calls that time out, are shed or cut,
 * or are refused for their size or method. Unknown methods share the name
 * "other". Only a call that an earlier interceptor rejects is left out.
 *
 *   - A timeout is reported when it happens, even if the handler hangs. A client
 *     that leaves in the last quarter of its timeout, or its last 500 ms if that
 *     is shorter, counts as timed out: gRPC's cancellation carries no reason.
 *   - A reply of up to 64 KiB counts as delivered when it is ready. A larger one
 *     is reported when it has been sent.
 *   - A lost connection gives CANCELLED, or UNAVAILABLE if the server closed it.
 *
 * If you call their functions from an interceptor of your own, they see only what
 * that sees.
 */
#ifndef RPCRT_INTERCEPTOR_H
#define RPCRT_INTERCEPTOR_H

#include <rpcrt/call.h>
#include <rpcrt/ctx.h>
#include <rpcrt/limits.h>
#include <rpcrt/server.h>

RPCRT_BEGIN_DECLS

/* -- servers --------------------------------------------------------------- */

struct rpcrt__observer;

/** A server interceptor. Either function may be NULL. Both may run on any
 * thread, and on several at once. Members that you don't set must be zero. */
struct rpcrt_server_interceptor {
    /**
     * Called before the handler, on its thread. It must not block if the
     * handler must not. Any code but OK rejects the call as "not executed", and
     * the rest of the chain and the handler never see it. Set the message with
     * rpcrt_ctx_fail(). The origin is reported as the handler.
     */
    enum rpcrt_code (*begin)(void *arg, struct rpcrt_ctx *ctx);
    /**
     * Called when the reply is ready, on the thread that replied, but only if
     * begin returned OK or is NULL. The record has the handler's result, even if
     * the client has left, and is invalid afterwards. It is too late to change
     * the status or the trailers: see rpcrt_server_on_status().
     *
     * Interceptors at the front of the chain that have no begin also see the
     * end of calls that never reach a begin: calls that overload control shed,
     * or that were cancelled in the queue.
     */
    void (*end)(void *arg, struct rpcrt_ctx *ctx,
                const struct rpcrt_call_record *record);
    void *arg;
    /* Private: marks the interceptors for logs, metrics and traces. A copy whose
     * begin or end you replace counts as your own. */
    const struct rpcrt__observer *observer;
};

/**
 * Add an interceptor to a server.
 *
 * interceptor  copied
 * Returns      OK; FAILED_PRECONDITION once the server is listening;
 *              RESOURCE_EXHAUSTED above RPCRT_INTERCEPTORS_MAX.
 */
RPCRT_API enum rpcrt_code rpcrt_server_add_interceptor(
    struct rpcrt_server *server,
    const struct rpcrt_server_interceptor *interceptor);

/**
 * A status hook: runs after the handler, on the thread that replied, and before
 * the status is sent. It may add trailers, and replace the status with
 * rpcrt_ctx_fail(). Logs keep the message of an error that it hides.
 *
 * message  the error's, or ""; valid until the hook returns
 * Returns  code, or the result of rpcrt_ctx_fail(). A call that has failed can't
 *          become OK.
 */
typedef enum rpcrt_code rpcrt_status_fn(void *arg, struct rpcrt_ctx *ctx,
                                        enum rpcrt_code code,
                                        const char *message);

/**
 * Add a status hook to a server. It takes a place in the chain, like an
 * interceptor without begin, so add it first to see the errors of all others.
 * Hooks run in reverse order, and before any end. A repeat with an idempotency
 * key gets the status that they gave the first call.
 *
 * Returns  the same as rpcrt_server_add_interceptor().
 */
RPCRT_API enum rpcrt_code rpcrt_server_on_status(struct rpcrt_server *server,
                                                 rpcrt_status_fn *fn,
                                                 void *arg);

struct rpcrt_file;

/**
 * A server's message hook: sees each request before the handler does, and each reply
 * before it is sent. On a stream, it runs in x_receive() and x_reply(). It must not
 * block if the handler must not.
 *
 * message  valid until the hook returns
 * file     the table of the service's .proto, for rpcrt_print()
 * Returns  OK, or the result of rpcrt_ctx_fail(), which drops the message and fails
 *          the call. Unless the client streams, a refused request is "not executed".
 * Threads  any, and several at once. If several threads use one stream, only one may
 *          call rpcrt_ctx_fail(), so refuse only requests there.
 */
typedef enum rpcrt_code rpcrt_server_message_fn(void *arg,
                                                struct rpcrt_ctx *ctx,
                                                const ProtobufCMessage *message,
                                                const struct rpcrt_file *file,
                                                bool is_reply);

/**
 * Add a message hook to a server. It takes a place in the chain, and runs after every
 * begin. Hooks get requests in order, and replies in reverse order. They see nothing of
 * a call that gets the stored reply of its idempotency key. Of messages between actors, they
 * see only the envelopes from other processes, whose bodies rpcrt_print() hides.
 *
 * Returns  the same as rpcrt_server_add_interceptor().
 */
RPCRT_API enum rpcrt_code rpcrt_server_on_message(struct rpcrt_server *server,
                                                  rpcrt_server_message_fn *fn,
                                                  void *arg);

/**
 * Get per-call storage for an interceptor. Use it to pass data from begin to
 * end, or to a handler. The same key gives the same memory until the reply is
 * sent.
 *
 * key      a unique address, such as that of a static variable
 * size     zeroed bytes to allocate if the key has none yet; 0: only look it up
 * Returns  the memory; NULL if there is none.
 * Threads  one at a time.
 */
RPCRT_API void *rpcrt_ctx_slot(struct rpcrt_ctx *ctx, const void *key,
                               size_t size);

/* -- clients --------------------------------------------------------------- */

/** A client interceptor. Either function may be NULL. Both may run on any
 * thread, and on several at once. */
struct rpcrt_client_interceptor {
    /**
     * Called when a call starts, on the thread that starts it. It may set
     * metadata and the timeout, which stay on the call object. It may also end
     * the call with rpcrt_call_refuse(). `method` lives as long as the program.
     *
     * The timeout starts when the last begin has returned, and so does the call's
     * duration. Retries don't run begin again, and carry the same metadata.
     */
    enum rpcrt_code (*begin)(void *arg, struct rpcrt_call *call,
                             const char *method);
    /**
     * Called when the call has finished, before its completion callback and on
     * the same thread, but only if begin returned OK or is NULL. It may read
     * the result, but must not block or use the call in any other way.
     */
    void (*end)(void *arg, struct rpcrt_call *call, const char *method);
    void *arg;
};

/**
 * Add an interceptor to a channel. Do this before the first call.
 *
 * interceptor  copied
 * Returns      OK; FAILED_PRECONDITION if calls are running or the channel is
 *              connected; RESOURCE_EXHAUSTED above RPCRT_INTERCEPTORS_MAX.
 */
RPCRT_API enum rpcrt_code rpcrt_channel_add_interceptor(
    struct rpcrt_channel *channel,
    const struct rpcrt_client_interceptor *interceptor);

/**
 * A channel's message hook: sees each request once, however often it is retried, and
 * each reply before the program does. On a stream, it runs in x_send() and x_next(). It
 * must not block or use the call, and can't refuse a message.
 *
 * message  valid until the hook returns. Give rpcrt_print() the table of this method's
 *          .proto: another file's table doesn't hide its sensitive fields.
 * Threads  any, and several at once.
 */
typedef void rpcrt_client_message_fn(void *arg, struct rpcrt_call *call,
                                     const char *method,
                                     const ProtobufCMessage *message,
                                     bool is_reply);

/**
 * Add a message hook to a channel. It takes a place in the chain, as on a server.
 *
 * Returns  the same as rpcrt_channel_add_interceptor().
 */
RPCRT_API enum rpcrt_code
rpcrt_channel_on_message(struct rpcrt_channel *channel,
                         rpcrt_client_message_fn *fn, void *arg);

/** Reject a call in an interceptor's begin, with a message. Returns code. The
 * call fails even if begin then returns RPCRT_OK. */
RPCRT_API enum rpcrt_code rpcrt_call_refuse(struct rpcrt_call *call,
                                            enum rpcrt_code code,
                                            const char *format, ...)
    RPCRT_PRINTF(3, 4);

/** Get per-call storage for a client interceptor. It works like
 * rpcrt_ctx_slot(), and lasts until the call object is reused. */
RPCRT_API void *rpcrt_call_slot(struct rpcrt_call *call, const void *key,
                                size_t size);

RPCRT_END_DECLS

#endif
