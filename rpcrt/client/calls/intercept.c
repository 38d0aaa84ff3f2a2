/*
 * Runs a channel's interceptors around each use of a call. The program must add
 * them before the first call, so their list is read without the lock.
 */
#include "client/calls/call.h"
#include "client/balancing/endpoint.h"
#include "client/warn.h"
#include "core/lock.h"
#include "core/test_hook.h"
#include "core/thread.h"

/* Return true if the channel has begun to connect, or has a running call.
 * [locked] */
static bool
channel_used(const struct rpcrt_channel *channel)
{
    RPCRT__HOLDS(&channel->lock);
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        if (channel->endpoints[i]->started) {
            return true;
        }
    }
    return !rpcrt__list_empty(&channel->calls);
}

static enum rpcrt_code
add(struct rpcrt_channel *channel,
    const struct rpcrt_client_interceptor *interceptor,
    rpcrt_client_message_fn *on_message)
{
    struct rpcrt__client_chain *chain = &channel->chain;
    enum rpcrt_code code = rpcrt__fork_check();

    if (code != RPCRT_OK) {
        return code;
    }
    pthread_mutex_lock(&channel->lock);
    if (channel_used(channel)) {
        code = rpcrt__fail(RPCRT_FAILED_PRECONDITION,
                           "%s: add interceptors before the first call",
                           channel->address);
    } else if (chain->n_items == RPCRT_INTERCEPTORS_MAX) {
        code = rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED,
                           "%s: more than %u interceptors", channel->address,
                           RPCRT_INTERCEPTORS_MAX);
    } else {
        chain->has_message_hooks |= on_message != NULL;
        chain->on_message[chain->n_items] = on_message;
        chain->items[chain->n_items++] = *interceptor;
    }
    pthread_mutex_unlock(&channel->lock);
    return code;
}

enum rpcrt_code
rpcrt_channel_add_interceptor(
    struct rpcrt_channel *channel,
    const struct rpcrt_client_interceptor *interceptor)
{
    return add(channel, interceptor, NULL);
}

enum rpcrt_code
rpcrt_channel_on_message(struct rpcrt_channel *channel,
                         rpcrt_client_message_fn *fn, void *arg)
{
    return add(channel, &(struct rpcrt_client_interceptor){.arg = arg}, fn);
}

enum rpcrt_code
rpcrt_channel_set_json_hooks(struct rpcrt_channel *channel,
                             const struct rpcrt_json_hooks *hooks)
{
    enum rpcrt_code code = rpcrt__fork_check();

    if (code != RPCRT_OK) {
        return code;
    }
    pthread_mutex_lock(&channel->lock);
    if (channel_used(channel)) {
        code = rpcrt__fail(RPCRT_FAILED_PRECONDITION,
                           "%s: set JSON hooks before the first call",
                           channel->address);
    } else {
        channel->json_hooks = hooks;
    }
    pthread_mutex_unlock(&channel->lock);
    return code;
}

enum rpcrt_code
rpcrt_call_refuse(struct rpcrt_call *call, enum rpcrt_code code,
                  const char *format, ...)
{
    va_list args;

    va_start(args, format);
    rpcrt__error_format(&call->result, format, args);
    va_end(args);
    call->use.refusal = (uint8_t)code;
    return code;
}

void *
rpcrt_call_slot(struct rpcrt_call *call, const void *key, size_t size)
{
    return rpcrt__slots_get(&call->use.slots, call->request_arena, key, size);
}

void
rpcrt__call_begin_chain(struct rpcrt_call *call)
{
    const struct rpcrt__client_chain *chain = &call->channel->chain;

    while (call->use.n_intercepted < chain->n_items) {
        const struct rpcrt_client_interceptor *item =
            &chain->items[call->use.n_intercepted];

        call->use.refusal = RPCRT_OK;
        call->result.code =
            item->begin == NULL
                ? RPCRT_OK
                : item->begin(item->arg, call, call->method->path);
        if (call->result.code == RPCRT_OK) {
            call->result.code = (enum rpcrt_code)call->use.refusal;
        }
        if ((unsigned)call->result.code > RPCRT_UNAUTHENTICATED) {
            (void)rpcrt__error_set(
                &call->result, RPCRT_INTERNAL,
                "%s: an interceptor returned %d, which is not a status code",
                call->method->path, (int)call->result.code);
        } else if (call->result.code != RPCRT_OK &&
                   call->use.refusal == RPCRT_OK) {
            call->result.text[0] = '\0'; /* it is the previous use's */
        }
        if (call->result.code != RPCRT_OK) {
            return;
        }
        call->use.n_intercepted++;
    }
}

void
rpcrt__call_show_message(struct rpcrt_call *call,
                         const ProtobufCMessage *message, bool is_reply)
{
    const struct rpcrt__client_chain *chain = &call->channel->chain;

    if (!is_reply && rpcrt__has_test_hook()) {
        rpcrt__test_on_message(call->method->path, message, true);
    }
    for (unsigned i = 0; i < chain->n_items; i++) {
        unsigned at = is_reply ? chain->n_items - 1 - i : i;

        if (chain->on_message[at] != NULL) {
            chain->on_message[at](chain->items[at].arg, call,
                                  call->method->path, message, is_reply);
        }
    }
}

void
rpcrt__call_end_chain(struct rpcrt_call *call)
{
    while (call->use.n_intercepted > 0) {
        const struct rpcrt_client_interceptor *item =
            &call->channel->chain.items[--call->use.n_intercepted];

        if (item->end != NULL) {
            item->end(item->arg, call, call->method->path);
        }
    }
}
