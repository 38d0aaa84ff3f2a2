/*
 * The client interceptor that sends a bearer token (rpcrt/auth.h).
 */
#include "client/calls/call.h"

#include "core/alloc.h"
#include <rpcrt/auth.h>
#include <stdio.h>
#include <string.h>

#define SCHEME "Bearer "

/* Set the "authorization" metadata unless the call already has it. Metadata
 * persists between uses, so this happens once per call. */
static enum rpcrt_code
send_token(void *arg, struct rpcrt_call *call, const char *method)
{
    const char *token = arg;
    size_t size = strlen(token) + sizeof SCHEME;
    enum rpcrt_code code = RPCRT_RESOURCE_EXHAUSTED;
    char *value;

    (void)method;
    if (rpcrt__metadata_get(&call->settings.metadata, "authorization", NULL) !=
        NULL) {
        return RPCRT_OK;
    }
    value = rpcrt__alloc(size);
    if (value != NULL) {
        (void)snprintf(value, size, SCHEME "%s", token);
        code = rpcrt_call_set_metadata_text(call, "authorization", value);
        explicit_bzero(value, size);
        rpcrt__free(value);
    }
    return code == RPCRT_OK
               ? code
               : rpcrt_call_refuse(call, code, "the token can't be sent: %s",
                                   value == NULL ? "no memory"
                                                 : rpcrt_last_error());
}

enum rpcrt_code
rpcrt__call_add_token(struct rpcrt_call *call)
{
    const struct rpcrt__client_chain *chain = &call->channel->chain;

    for (unsigned i = 0; i < chain->n_items; i++) {
        if (chain->items[i].begin == send_token) {
            return send_token(chain->items[i].arg, call, call->method->path);
        }
    }
    return RPCRT_OK;
}

struct rpcrt_client_interceptor
rpcrt_auth_client(const char *token)
{
    /* The cast drops const for the interceptor's `arg`, but send_token() only
     * reads the token. */
    return (struct rpcrt_client_interceptor){.begin = token != NULL ? send_token
                                                                    : NULL,
                                             .arg = (void *)(uintptr_t)token};
}
