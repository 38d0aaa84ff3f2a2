/*
 * Loads the TLS files of a server's listeners, and reloads them on request or when they
 * have changed.
 */
#include "server/server.h"

#include "core/lock.h"
#include "core/random.h"
#include "core/thread.h"
#include "server/sessions/session.h"
#include "tls/x509/renewal.h"
#include "tls/x509/settings.h"
#include <string.h>
#include <time.h>

#define DAY_S 86400

/* Check and copy a listener's settings. */
static enum rpcrt_code
settings_copy(const struct rpcrt_tls *tls, struct rpcrt__error *ret_error,
              struct rpcrt_tls *ret_copy)
{
    enum rpcrt_code code = rpcrt__tls_settings_copy(tls, ret_error, ret_copy);

    rpcrt__tls_settings_label(ret_copy);
    return code;
}

/* Check for optional CAs of which none can be read. OpenSSL's engine loads those, because
 * clients without a certificate can still connect. Unless `is_strict`, only warn. */
static enum rpcrt_code
check_optional_cas(const struct rpcrt__port *port, const struct rpcrt_tls *tls,
                   bool is_strict, struct rpcrt__error *ret_error)
{
    struct rpcrt_tls required = *tls;
    void *identity = NULL;
    enum rpcrt_code code;

    if (!tls->client_cert_optional || tls->ca_file == NULL) {
        return RPCRT_OK;
    }
    required.client_cert_optional = false;
    required.crl_file = required.crl_pem = NULL;
    code = port->transport->identity_new(&required, ret_error, &identity);
    if (code == RPCRT_OK) {
        port->transport->identity_free(identity);
    } else if (code == RPCRT_FAILED_PRECONDITION && !is_strict) {
        RPCRT__SERVER_WARN_HERE(
            port->server,
            "%s; every client with a certificate will be rejected",
            ret_error->text);
        code = RPCRT_OK;
    }
    return code;
}

static void
note_demand(struct rpcrt__listener *listener)
{
    atomic_store(&listener->demands_certificate,
                 listener->tls.ca_file != NULL &&
                     !listener->tls.client_cert_optional);
}

enum rpcrt_code
rpcrt__listener_load_tls(struct rpcrt__listener *listener,
                         const struct rpcrt_tls *tls,
                         struct rpcrt__error *ret_error)
{
    if (settings_copy(tls, ret_error, &listener->tls) != RPCRT_OK) {
        return ret_error->code;
    }
    rpcrt__tls_watch_init(&listener->watch, &listener->tls);
    note_demand(listener);
    /* Wait here, or each handshake would hold up a thread. */
    if (rpcrt__random_wait("TLS", ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    if (listener->port->transport->identity_new(
            &listener->tls, ret_error, &listener->identity) != RPCRT_OK) {
        return ret_error->code;
    }
    if (check_optional_cas(listener->port, &listener->tls, false, ret_error) !=
        RPCRT_OK) {
        return ret_error->code;
    }
    return rpcrt__tls_sources_init(&listener->tls, ret_error,
                                   &listener->sources);
}

/* Warn if the list has expired and a warning is due: on this thread if `is_here`. */
static void
warn_of_crl(struct rpcrt_server *server, struct rpcrt__crl_watch *crl,
            bool is_here)
{
    int64_t now_s = (int64_t)time(NULL);

    if (crl->file != NULL && now_s >= crl->warns_s) {
        crl->warns_s = now_s + DAY_S;
        rpcrt__server_log_on(
            server, is_here, RPCRT_LOG_WARNING,
            "CRL file %s expired %lld hours ago: it still applies, but may "
            "lack recent revocations",
            crl->file, (long long)((now_s - crl->ends_s) / 3600));
    }
}

void
rpcrt__server_check_crl(struct rpcrt_server *server)
{
    RPCRT__HOLDS(&server->lock);
    warn_of_crl(server, &server->crl, false);
}

void
rpcrt__server_watch_crls(struct rpcrt_server *server, bool is_here)
{
    struct rpcrt__crl_watch first = {.ends_s = INT64_MAX};

    for (const struct rpcrt__listener *listener = server->listeners;
         listener != NULL; listener = listener->next) {
        int64_t ends_s = listener->tls.crl_file == NULL
                             ? INT64_MAX
                             : listener->port->transport->identity_crl_ends_s(
                                   listener->identity);

        if (ends_s < first.ends_s) {
            first = (struct rpcrt__crl_watch){listener->tls.crl_file, ends_s,
                                              ends_s};
        }
    }
    warn_of_crl(server, &first, is_here);
    pthread_mutex_lock(&server->lock);
    server->crl = first;
    pthread_mutex_unlock(&server->lock);
}

/* The options of one reload of the listeners' certificates. */
struct reload {
    bool installs; /* false: only check the files */
    /* New settings for the listener at `address`, or for all if that is NULL. The
     * other listeners are skipped. NULL: all read their files again. */
    const struct rpcrt_tls *tls;
    const char *address;
    bool is_unasked; /* the files have changed, so they must be good to use */
};

static bool
is_reloaded(const struct rpcrt__listener *listener, const struct reload *reload)
{
    return listener->identity != NULL &&
           (reload->address == NULL ||
            strcmp(reload->address, listener->address) == 0);
}

/* Give a listener new settings, and return its old ones in their place. */
static void
settings_swap(struct rpcrt__listener *listener, struct rpcrt_tls *settings)
{
    struct rpcrt_server *server = listener->port->server;
    const struct rpcrt_tls old = listener->tls;

    pthread_mutex_lock(&server->lock);
    server->crl.file = NULL; /* It may point into the old ones. */
    pthread_mutex_unlock(&server->lock);
    listener->tls = *settings;
    *settings = old;
    note_demand(listener);
}

static struct rpcrt_tls
to_read(const struct rpcrt__listener *listener, const struct reload *reload)
{
    return reload->is_unasked
               ? rpcrt__tls_last_read(&listener->sources, &listener->tls)
               : rpcrt__tls_to_reload(&listener->sources, &listener->tls);
}

/* Load a listener's next identity. `*ret_fresh` may be set on failure too. */
static enum rpcrt_code
read_one(const struct rpcrt__listener *listener, const struct reload *reload,
         const struct rpcrt_tls *tls, struct rpcrt__error *ret_error,
         void **ret_fresh)
{
    const struct rpcrt__server_transport *transport = listener->port->transport;
    enum rpcrt_code code = transport->identity_reread(listener->identity, tls,
                                                      ret_error, ret_fresh);

    return code == RPCRT_OK
               ? check_optional_cas(listener->port, tls,
                                    reload->tls != NULL || reload->is_unasked,
                                    ret_error)
               : code;
}

/* Reload `listener` and all later listeners. The new identities are installed
 * only if all of them have loaded; otherwise they are freed. */
static enum rpcrt_code
read_from(struct rpcrt__listener *listener, const struct reload *reload,
          struct rpcrt__error *ret_error)
{
    const struct rpcrt__server_transport *transport;
    struct rpcrt_tls settings = {.ca_file = NULL};
    struct rpcrt__tls_sources sources = {0};
    struct rpcrt__tls_watch watch;
    struct rpcrt_tls tls;
    void *fresh = NULL;
    enum rpcrt_code code;

    while (listener != NULL && !is_reloaded(listener, reload)) {
        listener = listener->next;
    }
    if (listener == NULL) {
        return RPCRT_OK;
    }
    if (reload->tls != NULL &&
        settings_copy(reload->tls, ret_error, &settings) != RPCRT_OK) {
        return ret_error->code;
    }
    tls = reload->tls != NULL ? settings : to_read(listener, reload);
    if (tls.ca_file == NULL && listener->tls.ca_file != NULL) {
        rpcrt__tls_settings_fini(&settings);
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%s: " RPCRT__TLS_CA_DROPPED,
                                listener->address);
    }
    transport = listener->port->transport;
    rpcrt__tls_watch_init(&watch, &tls);
    code = read_one(listener, reload, &tls, ret_error, &fresh);
    if (code == RPCRT_OK) {
        code = rpcrt__tls_sources_init(&tls, ret_error, &sources);
    }
    if (code == RPCRT_OK) {
        code = read_from(listener->next, reload, ret_error);
    }
    if (code == RPCRT_OK && reload->installs) {
        transport->identity_renew(listener->identity, fresh);
        rpcrt__tls_watch_reloaded(&listener->watch, &watch, &tls);
        rpcrt__tls_sources_fini(&listener->sources);
        listener->sources = sources;
    } else if (fresh != NULL) {
        transport->identity_free(fresh);
        rpcrt__tls_sources_fini(&sources);
    }
    if (code == RPCRT_OK && reload->tls != NULL) {
        settings_swap(listener, &settings);
    }
    rpcrt__tls_settings_fini(&settings);
    return code;
}

static enum rpcrt_code
reread_tls(struct rpcrt_server *server, const struct reload *reload)
{
    struct rpcrt__error error;
    enum rpcrt_code code;

    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    pthread_mutex_lock(&server->reloading);
    code = read_from(server->listeners, reload, &error);
    if (code == RPCRT_OK && reload->installs) {
        /* Use the log's thread, because the caller may hold the log's lock. */
        rpcrt__server_watch_crls(server, false);
    }
    pthread_mutex_unlock(&server->reloading);
    if (code != RPCRT_OK) {
        return rpcrt__last_error_set(&error);
    }
    if (reload->installs) {
        rpcrt__sessions_check_revoked(server);
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_server_reload_tls(struct rpcrt_server *server)
{
    return reread_tls(server, &(struct reload){.installs = true});
}

enum rpcrt_code
rpcrt_server_check_tls(struct rpcrt_server *server)
{
    return reread_tls(server, &(struct reload){.installs = false});
}

enum rpcrt_code
rpcrt_server_replace_tls(struct rpcrt_server *server, const char *address,
                         const struct rpcrt_tls *tls)
{
    const struct rpcrt_tls none = {0};
    const struct reload reload = {
        .installs = true, .tls = tls != NULL ? tls : &none, .address = address};
    const struct rpcrt__listener *listener = server->listeners;

    while (listener != NULL && !is_reloaded(listener, &reload)) {
        listener = listener->next;
    }
    return listener != NULL
               ? reread_tls(server, &reload)
               : rpcrt__fail(
                     RPCRT_INVALID_ARGUMENT,
                     "replace TLS: the server doesn't listen with TLS%s%s",
                     address != NULL ? " at " : "",
                     address != NULL ? address : "");
}

/* Reload one listener's changed files. `last` has the previous listener's failure, which
 * isn't logged twice. Returns true if the listener uses the new files. [reloading] */
static bool
follow_files(struct rpcrt__listener *listener, const struct rpcrt_tls *tls,
             struct rpcrt__error *last)
{
    const struct reload reload = {
        .installs = true, .address = listener->address, .is_unasked = true};
    struct rpcrt_server *server = listener->port->server;
    struct rpcrt__error error;

    if (rpcrt__tls_check_renewal(&listener->sources, &error) == RPCRT_OK &&
        read_from(listener, &reload, &error) == RPCRT_OK) {
        rpcrt__server_log(server, RPCRT_LOG_INFO,
                          "%s uses its changed TLS files", listener->address);
        return true;
    }
    if (rpcrt__tls_watch_failed(&listener->watch, tls) &&
        strcmp(error.text, last->text) != 0) {
        RPCRT__SERVER_WARN(server, "%s " RPCRT__TLS_FILES_KEPT,
                           listener->address, error.text);
        *last = error;
    }
    return false;
}

void
rpcrt__server_follow_files(struct rpcrt_server *server)
{
    struct rpcrt__error last;
    bool has_reloaded = false;

    if (pthread_mutex_trylock(&server->reloading) != 0) {
        return;
    }
    last.text[0] = '\0';
    for (struct rpcrt__listener *listener = server->listeners; listener != NULL;
         listener = listener->next) {
        const struct rpcrt_tls tls =
            rpcrt__tls_last_read(&listener->sources, &listener->tls);

        if (listener->identity != NULL &&
            rpcrt__tls_watch_is_due(&listener->watch, &tls)) {
            has_reloaded |= follow_files(listener, &tls, &last);
        }
    }
    if (has_reloaded) {
        rpcrt__server_watch_crls(server, false);
    }
    pthread_mutex_unlock(&server->reloading);
    if (has_reloaded) {
        rpcrt__sessions_check_revoked(server);
    }
}
