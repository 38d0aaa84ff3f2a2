/*
 * Loads and reloads a channel's TLS certificates. Each transport that the
 * channel may use reads the files separately, apart from cert_file.
 */
#include "client/connections/connection.h"

#include "core/thread.h"
#include "tls/x509/pem.h"
#include "tls/x509/renewal.h"
#include "tls/x509/settings.h"
#include "net/warn.h"
#include <stdio.h>
#include <string.h>

static bool
lacks_cas(const struct rpcrt_tls *tls)
{
    return tls->ca_file == NULL && tls->ca_pem == NULL;
}

/* Check and copy a channel's settings. Without CAs, it trusts the system's. */
static enum rpcrt_code
settings_copy(const struct rpcrt_tls *tls, struct rpcrt__error *ret_error,
              struct rpcrt_tls *ret_copy)
{
    struct rpcrt_tls whole = *tls;
    enum rpcrt_code code;

    whole.ca_file = lacks_cas(tls) ? rpcrt__system_ca_file() : tls->ca_file;
    code = rpcrt__tls_settings_copy(&whole, ret_error, ret_copy);
    rpcrt__tls_settings_label(ret_copy);
    return code;
}

/* Settings whose cert_file has been read. The transports get its text, so they use the
 * certificate whose names we know, even if the file changes meanwhile. */
struct reading {
    struct rpcrt_tls tls;
    struct rpcrt__pem pem;
    struct rpcrt__leaf leaf;
};

/* Read cert_file, if there is one. Unless `renews` is NULL, it must not name another client
 * than that certificate. Call reading_fini() even after a failure. */
static enum rpcrt_code
reading_init(const struct rpcrt_tls *tls, const struct rpcrt__leaf *renews,
             struct rpcrt__error *ret_error, struct reading *ret_reading)
{
    *ret_reading = (struct reading){.tls = *tls};
    if (tls->cert_file == NULL || tls->cert_pem != NULL) {
        return RPCRT_OK;
    }
    if (rpcrt__tls_settings_check(tls, false, ret_error) != RPCRT_OK ||
        rpcrt__pem_read(RPCRT__PEM_CERT, tls->cert_file, NULL, ret_error,
                        &ret_reading->pem) != RPCRT_OK) {
        return ret_error->code;
    }
    ret_reading->tls.cert_pem = (const char *)ret_reading->pem.text;
    if (!rpcrt__leaf_decode(ret_reading->tls.cert_pem, &ret_reading->leaf)) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "TLS: out of memory");
    }
    if (renews != NULL &&
        rpcrt__leaf_names_another(renews, &ret_reading->leaf)) {
        return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "certificate file %s: names another client; to "
                                "use it, call rpcrt_channel_reload_tls()",
                                tls->cert_file);
    }
    return RPCRT_OK;
}

static void
reading_fini(struct reading *reading)
{
    rpcrt__pem_wipe(&reading->pem);
    rpcrt__leaf_fini(&reading->leaf);
}

/* Note that the channel uses the certificate of `reading`. */
static void
keep_leaf(struct rpcrt_channel *channel, struct reading *reading)
{
    rpcrt__leaf_fini(&channel->leaf);
    channel->leaf = reading->leaf;
    reading->leaf = (struct rpcrt__leaf){};
}

enum rpcrt_code
rpcrt__channel_load_certificates(struct rpcrt_channel *channel,
                                 const struct rpcrt_tls *tls,
                                 struct rpcrt__error *ret_error)
{
    const struct rpcrt__client_transport *transports[RPCRT__TRANSPORTS] = {
        NULL};
    struct reading reading = {};
    enum rpcrt_code code =
        rpcrt__transports_secure(channel->address, ret_error, transports);

    if (code == RPCRT_OK) {
        code = settings_copy(tls, ret_error, &channel->tls);
        channel->trusts_system = lacks_cas(tls);
        rpcrt__tls_watch_init(&channel->watch, &channel->tls);
        channel->server_name = channel->tls.server_name;
    }
    if (code == RPCRT_OK) {
        code = reading_init(&channel->tls, NULL, ret_error, &reading);
    }
    for (unsigned i = 0;
         code == RPCRT_OK && i < RPCRT__TRANSPORTS && transports[i] != NULL;
         i++) {
        struct rpcrt__identity *identity = &channel->identities[i];

        identity->transport = transports[i];
        code = transports[i]->identity_new(&reading.tls, ret_error,
                                           &identity->identity);
        identity->deferred = code == RPCRT_UNAVAILABLE;
        code = identity->deferred ? RPCRT_OK : code;
    }
    keep_leaf(channel, &reading);
    reading_fini(&reading);
    return code == RPCRT_OK ? rpcrt__tls_sources_init(&channel->tls, ret_error,
                                                      &channel->sources)
                            : code;
}

bool
rpcrt__channel_lacks_identity(const struct rpcrt_channel *channel)
{
    bool lacks = false;

    for (unsigned i = 0; i < RPCRT__TRANSPORTS; i++) {
        lacks = lacks || channel->identities[i].deferred;
    }
    return lacks;
}

/* Create the identities that had to wait for the seed. The caller holds
 * `channel->reloading`. We take the channel's lock too, so that either is enough
 * for reading them. */
static enum rpcrt_code
load_missing(struct rpcrt_channel *channel, const struct rpcrt_tls *tls,
             struct rpcrt__error *ret_error)
{
    enum rpcrt_code code = RPCRT_OK;

    for (unsigned i = 0; code == RPCRT_OK && i < RPCRT__TRANSPORTS; i++) {
        struct rpcrt__identity *identity = &channel->identities[i];
        void *made = NULL;

        if (identity->deferred) {
            code = identity->transport->identity_new(tls, ret_error, &made);
            pthread_mutex_lock(&channel->lock);
            identity->identity = made;
            identity->deferred = code != RPCRT_OK;
            pthread_mutex_unlock(&channel->lock);
        }
    }
    return code;
}

enum rpcrt_code
rpcrt__channel_load_identities(struct rpcrt_channel *channel,
                               struct rpcrt__error *ret_error)
{
    struct reading reading = {};
    enum rpcrt_code code = RPCRT_OK;
    struct rpcrt_tls tls;

    pthread_mutex_lock(&channel->reloading);
    tls = rpcrt__tls_last_read(&channel->sources, &channel->tls);
    if (rpcrt__channel_lacks_identity(channel)) {
        code = reading_init(&tls, &channel->leaf, ret_error, &reading);
    }
    if (code == RPCRT_OK) {
        code = load_missing(channel, &reading.tls, ret_error);
    }
    pthread_mutex_unlock(&channel->reloading);
    reading_fini(&reading);
    return code;
}

bool
rpcrt__channel_has_certificates(const struct rpcrt_channel *channel)
{
    return channel->identities[0].transport != NULL;
}

void *
rpcrt__channel_identity(const struct rpcrt_channel *channel,
                        const char *address)
{
    const struct rpcrt__client_transport *transport;
    struct rpcrt__error error;

    if (!rpcrt__address_is_tls(address) ||
        rpcrt__transport_find(address, &error, &transport) != RPCRT_OK) {
        return NULL;
    }
    for (unsigned i = 0; i < RPCRT__TRANSPORTS; i++) {
        if (channel->identities[i].transport == transport) {
            return channel->identities[i].identity;
        }
    }
    return NULL;
}

void
rpcrt__channel_free_certificates(struct rpcrt_channel *channel)
{
    for (unsigned i = 0; i < RPCRT__TRANSPORTS; i++) {
        const struct rpcrt__identity *identity = &channel->identities[i];

        if (identity->identity != NULL) {
            identity->transport->identity_free(identity->identity);
        }
    }
    rpcrt__tls_settings_fini(&channel->tls);
    rpcrt__tls_sources_fini(&channel->sources);
    rpcrt__leaf_fini(&channel->leaf);
}

/* -- reloading ------------------------------------------------------------- */

static enum rpcrt_code
reread(const struct rpcrt_tls *tls, const struct rpcrt__identity *identity,
       struct rpcrt__error *ret_error, void **ret_fresh)
{
    const struct rpcrt__client_transport *transport = identity->transport;

    return transport->identity_reread != NULL
               ? transport->identity_reread(identity->identity, tls, ret_error,
                                            ret_fresh)
               : transport->identity_new(tls, ret_error, ret_fresh);
}

enum purpose {
    CHECK,  /* only read the files */
    RELOAD, /* use them, as the program asks */
    RENEW   /* use them unasked, unless they name another client */
};

/* Read the TLS files again for every transport. If all succeed, switch to the new
 * certificates, unless this is a check. Returns OK, or the first error, which also
 * becomes rpcrt_last_error(). The caller holds `channel->reloading`. */
static enum rpcrt_code
reread_all(struct rpcrt_channel *channel, const struct rpcrt_tls *tls,
           enum purpose purpose)
{
    void *fresh[RPCRT__TRANSPORTS] = {NULL};
    struct rpcrt__error error;
    struct reading reading;
    enum rpcrt_code code = reading_init(
        tls, purpose == RENEW ? &channel->leaf : NULL, &error, &reading);
    bool use;

    if (code == RPCRT_OK) {
        code = load_missing(channel, &reading.tls, &error);
    }
    for (unsigned i = 0; i < RPCRT__TRANSPORTS && code == RPCRT_OK; i++) {
        const struct rpcrt__identity *identity = &channel->identities[i];

        if (identity->identity != NULL) {
            code = reread(&reading.tls, identity, &error, &fresh[i]);
        }
    }
    use = code == RPCRT_OK && purpose != CHECK;
    for (unsigned i = 0; i < RPCRT__TRANSPORTS; i++) {
        const struct rpcrt__identity *identity = &channel->identities[i];

        if (fresh[i] != NULL && use) {
            identity->transport->identity_renew(identity->identity, fresh[i]);
        } else if (fresh[i] != NULL) {
            identity->transport->identity_free(fresh[i]);
        }
    }
    if (use) {
        keep_leaf(channel, &reading);
    }
    reading_fini(&reading);
    return code == RPCRT_OK ? code : rpcrt__last_error_set(&error);
}

/* Close the connections to servers whose certificates are now revoked.
 * [locked] */
static void
drop_revoked(struct rpcrt_channel *channel)
{
    RPCRT__EACH(struct rpcrt__connection, connection, node,
                &channel->connections)
    {
        rpcrt__connection_check_revoked(connection);
    }
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        struct rpcrt__connection *dialing = channel->endpoints[i]->dialing;

        /* A connection that is still in its handshake checks itself afterwards. */
        if (dialing != NULL && dialing->state != RPCRT__CONNECTION_DIALING) {
            rpcrt__connection_check_revoked(dialing);
        }
    }
}

/* Clear every endpoint's backoff, because the new certificates may fix its
 * failures. [locked] */
static void
dial_soon(struct rpcrt_channel *channel)
{
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        channel->endpoints[i]->n_failures = 0;
        channel->endpoints[i]->retry_ns = 0;
    }
    rpcrt__channel_wake(channel, rpcrt__now_ns());
}

/* Reload the certificates, close revoked connections and clear backoffs. The
 * caller holds `channel->reloading`. */
static enum rpcrt_code
reload(struct rpcrt_channel *channel, const struct rpcrt_tls *tls,
       enum purpose purpose)
{
    struct rpcrt__tls_sources sources;
    struct rpcrt__tls_watch watch;
    struct rpcrt__error error;
    enum rpcrt_code code;

    if (rpcrt__tls_sources_init(tls, &error, &sources) != RPCRT_OK) {
        return rpcrt__last_error_set(&error);
    }
    rpcrt__tls_watch_init(&watch, tls);
    code = reread_all(channel, tls, purpose);
    if (code != RPCRT_OK) {
        rpcrt__tls_sources_fini(&sources);
        return code;
    }
    rpcrt__tls_watch_reloaded(&channel->watch, &watch, tls);
    rpcrt__tls_sources_fini(&channel->sources);
    channel->sources = sources;
    pthread_mutex_lock(&channel->lock);
    if (!channel->closing) {
        drop_revoked(channel);
        dial_soon(channel);
    }
    pthread_mutex_unlock(&channel->lock);
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_channel_reload_tls(struct rpcrt_channel *channel)
{
    struct rpcrt_tls tls;
    enum rpcrt_code code;

    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    pthread_mutex_lock(&channel->reloading);
    tls = rpcrt__tls_to_reload(&channel->sources, &channel->tls);
    code = reload(channel, &tls, RELOAD);
    pthread_mutex_unlock(&channel->reloading);
    return code;
}

enum rpcrt_code
rpcrt_channel_check_tls(struct rpcrt_channel *channel)
{
    struct rpcrt_tls tls;
    enum rpcrt_code code;

    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    pthread_mutex_lock(&channel->reloading);
    tls = rpcrt__tls_to_reload(&channel->sources, &channel->tls);
    code = reread_all(channel, &tls, CHECK);
    pthread_mutex_unlock(&channel->reloading);
    return code;
}

/* Exchange the channel's settings for `settings`, apart from the server's name,
 * which links borrow. The caller holds `channel->reloading`. */
static void
settings_swap(struct rpcrt_channel *channel, struct rpcrt_tls *settings)
{
    struct rpcrt_tls old;

    pthread_mutex_lock(&channel->lock);
    old = channel->tls;
    channel->tls = *settings;
    channel->tls.server_name = old.server_name;
    old.server_name = settings->server_name;
    pthread_mutex_unlock(&channel->lock);
    *settings = old;
}

/* The caller holds `channel->reloading`. */
static enum rpcrt_code
replace(struct rpcrt_channel *channel, const struct rpcrt_tls *tls)
{
    const char *name = channel->tls.server_name;
    struct rpcrt_tls settings;
    struct rpcrt__error error;
    enum rpcrt_code code;

    if (!rpcrt__channel_has_certificates(channel)) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           "channel %s: has no TLS settings to replace",
                           channel->address);
    }
    if (tls->server_name != NULL &&
        (name == NULL || strcmp(name, tls->server_name) != 0)) {
        return rpcrt__fail(
            RPCRT_INVALID_ARGUMENT,
            "channel %s: another server_name needs a new channel",
            channel->address);
    }
    if (lacks_cas(tls) && !channel->trusts_system) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           "channel %s: " RPCRT__TLS_CA_DROPPED,
                           channel->address);
    }
    if (settings_copy(tls, &error, &settings) != RPCRT_OK) {
        return rpcrt__last_error_set(&error);
    }
    settings_swap(channel, &settings);
    code = reload(channel, &channel->tls, RELOAD);
    if (code == RPCRT_OK) {
        channel->trusts_system = lacks_cas(tls);
    } else {
        settings_swap(channel, &settings);
    }
    rpcrt__tls_settings_fini(&settings);
    return code;
}

enum rpcrt_code
rpcrt_channel_replace_tls(struct rpcrt_channel *channel,
                          const struct rpcrt_tls *tls)
{
    enum rpcrt_code code;

    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    pthread_mutex_lock(&channel->reloading);
    code = replace(channel, tls != NULL ? tls : &(struct rpcrt_tls){0});
    pthread_mutex_unlock(&channel->reloading);
    return code;
}

/* Use the changed files if they are good, or else say why not. The caller holds
 * `channel->reloading`. */
static void
follow_files(struct rpcrt_channel *channel, const struct rpcrt_tls *tls)
{
    char line[2 * RPCRT_TEXT_SIZE];
    struct rpcrt__error error;

    if (rpcrt__tls_check_renewal(&channel->sources, &error) != RPCRT_OK) {
        (void)rpcrt__last_error_set(&error);
    } else if (reload(channel, tls, RENEW) == RPCRT_OK) {
        return;
    }
    if (rpcrt__tls_watch_failed(&channel->watch, tls)) {
        (void)snprintf(line, sizeof line,
                       "channel %.200s " RPCRT__TLS_FILES_KEPT,
                       channel->address, rpcrt_last_error());
        rpcrt__warn(line);
    }
}

/* Other endpoints wait on `reloading` until the reload is done, because they
 * may fail with the old files. */
void
rpcrt__channel_follow_files(struct rpcrt_channel *channel)
{
    struct rpcrt_tls tls;

    pthread_mutex_lock(&channel->reloading);
    tls = rpcrt__tls_last_read(&channel->sources, &channel->tls);
    if (rpcrt__tls_watch_is_due(&channel->watch, &tls)) {
        follow_files(channel, &tls);
    }
    pthread_mutex_unlock(&channel->reloading);
}
