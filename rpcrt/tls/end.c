/*
 * The TLS settings of a dialer or a listener: its identity, the server name
 * that it expects, and the callback for failed handshakes.
 */
#include "tls/end.h"

#include "core/alloc.h"

#include <string.h>

const char *const rpcrt__tls_missing = NULL;

void
rpcrt__tls_end_report(struct rpcrt__tls_end *end, const char *peer,
                      enum rpcrt__error_cause cause, const char *reason)
{
    (void)pthread_mutex_lock(&end->lock);
    if (end->report != NULL) {
        end->report(end->arg, peer, cause, reason);
    }
    (void)pthread_mutex_unlock(&end->lock);
}

static enum rpcrt_code
no_memory(struct rpcrt__error *error)
{
    return rpcrt__error_set(error, RPCRT_RESOURCE_EXHAUSTED,
                            "TLS: out of memory");
}

enum rpcrt_code
rpcrt__tls_end_new(const struct rpcrt__tls_end_options *options,
                   struct rpcrt__error *ret_error,
                   struct rpcrt__tls_end **ret_end)
{
    const char *name = options->identity->server_name;
    struct rpcrt__tls_end *end;

    if (name == NULL) {
        name = options->server_name;
    }
    if (options->identity->server != options->server) {
        return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "TLS: the identity is for the other end");
    }
    if (!options->server && name == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "TLS: no name to verify the server by");
    }
    end = rpcrt__calloc(1, sizeof *end);
    if (end == NULL) {
        return no_memory(ret_error);
    }
    (void)pthread_mutex_init(&end->lock, NULL);
    (void)pthread_cond_init(&end->released, NULL);
    end->identity = options->identity;
    end->calls = end->identity->engine != NULL ? &rpcrt__tls_external
                                               : &rpcrt__tls_mbedtls;
    end->server = options->server;
    end->report = options->report;
    end->arg = options->arg;
    if (!options->server) {
        size_t size = strlen(name);

        end->server_name = rpcrt__strdup(name);
        if (end->server_name == NULL) {
            rpcrt__tls_end_free(end);
            return no_memory(ret_error);
        }
        if (size > 1 && name[size - 1] == '.') {
            /* The final dot of an absolute name isn't part of a TLS server name
             * (RFC 6066, 3). */
            end->server_name[size - 1] = '\0';
        }
    }
    *ret_end = end;
    return RPCRT_OK;
}

const struct rpcrt__tls_calls *
rpcrt__tls_calls_of(const struct rpcrt__tls_end *end)
{
    return end->calls;
}

void
rpcrt__tls_end_hold(struct rpcrt__tls_end *end)
{
    (void)pthread_mutex_lock(&end->lock);
    end->n_holders++;
    (void)pthread_mutex_unlock(&end->lock);
}

void
rpcrt__tls_end_release(struct rpcrt__tls_end *end)
{
    (void)pthread_mutex_lock(&end->lock);
    if (--end->n_holders == 0) {
        (void)pthread_cond_signal(&end->released);
    }
    (void)pthread_mutex_unlock(&end->lock);
}

void
rpcrt__tls_end_free(struct rpcrt__tls_end *end)
{
    if (end == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&end->lock);
    end->report = NULL;
    /* nng's reaper thread frees the closed connections soon. */
    while (end->n_holders > 0) {
        (void)pthread_cond_wait(&end->released, &end->lock);
    }
    (void)pthread_mutex_unlock(&end->lock);
    (void)pthread_cond_destroy(&end->released);
    (void)pthread_mutex_destroy(&end->lock);
    rpcrt__free(end->server_name);
    rpcrt__free(end);
}
