/*
 * The certificate chains of a link's open TLS connections, which the channel
 * checks again after it reloads the CRLs.
 */
#include "http/client/http_link.h"

bool
http_link_add_chain(struct http_link *link, struct http_chain *chain,
                    const struct http_secure *secure)
{
    struct rpcrt__serials serials;

    if (secure == NULL) {
        return true;
    }
    serials = http_secure_serials(secure);
    if (!rpcrt__serials_copy(&serials, &chain->serials)) {
        return false;
    }
    pthread_mutex_lock(&link->lock);
    rpcrt__list_append(&link->chains, &chain->node);
    pthread_mutex_unlock(&link->lock);
    return true;
}

void
http_link_remove_chain(struct http_link *link, struct http_chain *chain)
{
    pthread_mutex_lock(&link->lock);
    if (chain->node.next != NULL) {
        rpcrt__list_remove(&chain->node);
    }
    pthread_mutex_unlock(&link->lock);
    rpcrt__serials_free(&chain->serials);
}

bool
http_link_is_revoked(void *arg)
{
    struct http_link *link = arg;
    bool revoked = false;

    pthread_mutex_lock(&link->lock);
    RPCRT__EACH(struct http_chain, chain, node, &link->chains)
    {
        revoked = revoked || http_tls_revokes(link->identity, &chain->serials);
    }
    pthread_mutex_unlock(&link->lock);
    return revoked;
}
