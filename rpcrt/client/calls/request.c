/*
 * Builds what a call sends: the metadata, including the inherited trace context
 * and call id, followed by the packed request.
 */
#include "client/calls/call.h"

#include "core/alloc.h"
#include "core/share.h"
#include "core/fork.h"
#include "core/trace.h"
#include "wire/protobuf/pack_arena.h"
#include "wire/protobuf/packable.h"
#include <string.h>

static const char id_key[] = "call-id";
static const char parent_key[] = "traceparent";
static const char state_key[] = "tracestate";

/* -- traces ---------------------------------------------------------------- */

enum rpcrt_code
rpcrt_call_set_trace(struct rpcrt_call *call, const struct rpcrt_trace *trace)
{
    char *state = NULL;

    if (trace != NULL && trace->state != NULL) {
        state = rpcrt__strdup(trace->state);
        if (state == NULL) {
            return RPCRT_RESOURCE_EXHAUSTED;
        }
        (void)rpcrt__tracestate_truncate(state, strlen(state));
    }
    rpcrt__free(call->settings.trace_state);
    call->settings.trace_state = state;
    call->settings.traced = trace != NULL;
    if (trace != NULL) {
        call->settings.trace = *trace;
        call->settings.trace.state = state;
    }
    return RPCRT_OK;
}

/* Get the trace that a call is part of. `parent` is locked, or NULL. */
static bool
trace_of(const struct rpcrt_call *call, struct rpcrt__parent *parent,
         struct rpcrt_trace *ret_trace)
{
    if (call->settings.traced) {
        *ret_trace = call->settings.trace;
        return true;
    }
    return parent != NULL && rpcrt_ctx_trace(rpcrt__ctx_of(parent), ret_trace);
}

/* Return the call's own copy of its parent's tracestate, or NULL if out of memory.
 * The parent may reply before the tracer has used it. */
static const char *
keep_state(struct rpcrt_call *call, const char *state)
{
    if (call->settings.trace_state == NULL ||
        strcmp(call->settings.trace_state, state) != 0) {
        rpcrt__free(call->settings.trace_state);
        call->settings.trace_state = rpcrt__strdup(state);
    }
    return call->settings.trace_state;
}

bool
rpcrt_call_trace(const struct rpcrt_call *call, struct rpcrt_trace *ret_trace)
{
    struct rpcrt__parent *parent =
        rpcrt__forked ? NULL : rpcrt__tie_lock(&call->tie);
    bool found = trace_of(call, parent, ret_trace);

    if (found && !call->settings.traced && ret_trace->state != NULL) {
        ret_trace->state =
            keep_state((struct rpcrt_call *)(uintptr_t)call, ret_trace->state);
    }
    rpcrt__tie_unlock(parent);
    return found;
}

void
rpcrt_call_set_span(struct rpcrt_call *call, const struct rpcrt_trace *trace)
{
    call->span = *trace;
    call->use.has_span = true;
}

bool
rpcrt_call_span(const struct rpcrt_call *call, struct rpcrt_trace *ret_trace)
{
    if (call->use.has_span) {
        *ret_trace = call->span;
    }
    return call->use.has_span;
}

/* Get the trace context to send: the call's own span, or else the trace that it
 * is part of. Returns false if there is none. */
static bool
find_trace(struct rpcrt_call *call, struct rpcrt__parent *parent,
           struct rpcrt_trace *ret_trace)
{
    if (!call->use.has_span) {
        return trace_of(call, parent, ret_trace);
    }
    *ret_trace = call->span;
    call->span.state = NULL; /* the string may be freed at any time from now
                                on */
    return true;
}

/* -- metadata that the runtime adds ---------------------------------------- */

static enum rpcrt_code
set_text(struct rpcrt_call *call, const char *key, const char *value)
{
    return rpcrt__metadata_set(
        &call->settings.metadata, key, value, strlen(value),
        call->channel->options.metadata_size_max, &call->result);
}

static enum rpcrt_code
add_trace(struct rpcrt_call *call, struct rpcrt__parent *parent)
{
    char text[RPCRT_TRACEPARENT_SIZE];
    struct rpcrt_trace trace;
    enum rpcrt_code code;

    if (call->settings.trace_carried) {
        rpcrt__metadata_remove(&call->settings.metadata, parent_key);
        rpcrt__metadata_remove(&call->settings.metadata, state_key);
        call->settings.trace_carried = false;
    }
    /* Add nothing if there is no trace, as in most calls. Keep a "traceparent"
     * that the program set, unless the call has its own span. */
    if (!find_trace(call, parent, &trace) ||
        (!call->use.has_span &&
         rpcrt__metadata_get(&call->settings.metadata, parent_key, NULL) !=
             NULL)) {
        return RPCRT_OK;
    }
    rpcrt_trace_format(&trace, text);
    code = set_text(call, parent_key, text);
    if (code == RPCRT_OK && trace.state != NULL) {
        code = set_text(call, state_key, trace.state);
    }
    call->settings.trace_carried = true;
    return code;
}

/* Set "call-id" to the parent's call id, unless the program set one. Returns
 * the call's result code. */
static enum rpcrt_code
add_call_id(struct rpcrt_call *call, struct rpcrt__parent *parent)
{
    if (call->settings.call_id_inherited) {
        rpcrt__metadata_remove(&call->settings.metadata, id_key);
        call->settings.call_id_inherited = false;
    }
    if (parent == NULL ||
        rpcrt__metadata_get(&call->settings.metadata, id_key, NULL) != NULL) {
        return RPCRT_OK;
    }
    call->settings.call_id_inherited =
        set_text(call, id_key, parent->call_id(parent)) == RPCRT_OK;
    return call->result.code;
}

/* Add the call id and the trace. Returns false if that has failed the call. */
static bool
add_context(struct rpcrt_call *call)
{
    struct rpcrt__parent *parent = rpcrt__tie_lock(&call->tie);
    bool added = add_call_id(call, parent) == RPCRT_OK &&
                 add_trace(call, parent) == RPCRT_OK;

    rpcrt__tie_unlock(parent);
    return added;
}

/* -- the request message --------------------------------------------------- */

void
rpcrt__call_note(struct rpcrt_call *call, const char *text)
{
    if (call->use.note == NULL) {
        call->use.note =
            rpcrt__arena_copy(call->request_arena, text, strlen(text));
    }
}

static void
take_note(void *arg, const ProtobufCFieldDescriptor *field, const char *text)
{
    (void)field;
    rpcrt__call_note(arg, text);
}

/* Allocate `call->use.out` and pack the request on the slow path, after the
 * one-pass packer has given up. Leaves space for the metadata in front.
 * `request` may be NULL. An error is also stored as the call's result. */
static enum rpcrt_code
pack_slowly(struct rpcrt_call *call, const ProtobufCMessage *request,
            size_t *ret_size)
{
    size_t metadata_size = call->settings.metadata.encoded_size;
    struct rpcrt__error why = {.code = RPCRT_OK};

    if (request == NULL) {
        call->use.out = rpcrt__arena_alloc(call->request_arena, metadata_size);
    } else if (rpcrt__plain_check(call->method->request, request, "request",
                                  &rpcrt__no_dead_stack, take_note, call,
                                  &why) == RPCRT_OK) {
        call->use.out = rpcrt__pack_measured(request, metadata_size,
                                             call->request_arena, ret_size);
    }
    if (call->use.out != NULL) {
        return RPCRT_OK;
    }
    if (why.code == RPCRT_OK) {
        (void)rpcrt__arena_error(call->request_arena, *ret_size, &why);
    }
    return rpcrt__error_set(&call->result, why.code, "%s: %s",
                            call->method->path, why.text);
}

enum rpcrt_code
rpcrt__call_serialize(struct rpcrt_call *call, const ProtobufCMessage *request)
{
    size_t metadata_size;
    size_t size = 0;

    if ((rpcrt__is_tied(&call->tie) || call->settings.call_id_inherited ||
         call->settings.traced || call->use.has_span ||
         call->settings.trace_carried) &&
        !add_context(call)) {
        return call->result.code;
    }
    metadata_size = call->settings.metadata.encoded_size;
    call->use.out =
        rpcrt__asan_rejects(request)
            ? NULL
            : rpcrt__pack(call->method->request, request, &rpcrt__no_dead_stack,
                          metadata_size, call->request_arena, &size);
    if (call->use.out == NULL &&
        pack_slowly(call, request, &size) != RPCRT_OK) {
        return call->result.code;
    }
    if (metadata_size > 0) {
        rpcrt__metadata_encode(&call->settings.metadata, call->use.out);
    }
    if (size >= RPCRT__SHARE_MIN) {
        rpcrt__arena_share(call->request_arena, call->use.out);
    }
    call->use.out_share = call->request_arena->share;
    call->use.out_size = (uint32_t)(metadata_size + size);
    call->use.out_metadata_size = (uint32_t)metadata_size;
    call->use.n_out_metadata =
        rpcrt__metadata_n_encoded(&call->settings.metadata);
    return RPCRT_OK;
}
