/*
 * Copies of an identity's private key. mbedTLS holds an RSA key's mutex while it
 * signs, which is a third of a handshake. So handshakes that overlap get different
 * copies, up to one per core. A copy stays until its certificates are freed,
 * because connections keep using its configuration.
 */
#include "tls/mbedtls/internal.h"

#include "core/alloc.h"
#include "core/cgroup.h"

static void
signer_init(struct rpcrt__tls_signer *signer)
{
    *signer = (struct rpcrt__tls_signer){.n_handshakes = 0};
    mbedtls_pk_init(&signer->key);
    mbedtls_ssl_config_init(&signer->config);
}

/* mbedtls_pk_free() wipes the private key. */
static void
signer_fini(struct rpcrt__tls_signer *signer)
{
    rpcrt__tls_lock();
    mbedtls_ssl_config_free(&signer->config);
    mbedtls_pk_free(&signer->key);
    rpcrt__tls_unlock();
}

void
rpcrt__tls_signers_init(struct rpcrt__tls_signers *signers)
{
    *signers = (struct rpcrt__tls_signers){.n = 1, .n_max = 1};
    (void)pthread_mutex_init(&signers->lock, NULL);
    rpcrt__list_init(&signers->all);
    signer_init(&signers->first);
    rpcrt__list_append(&signers->all, &signers->first.node);
}

void
rpcrt__tls_signers_fini(struct rpcrt__tls_signers *signers)
{
    RPCRT__EACH(struct rpcrt__tls_signer, signer, node, &signers->all)
    {
        signer_fini(signer);
        if (signer != &signers->first) {
            rpcrt__free(signer);
        }
    }
    rpcrt__pem_wipe(&signers->pem);
    (void)pthread_mutex_destroy(&signers->lock);
}

void
rpcrt__tls_signers_adopt(struct rpcrt__tls_signers *signers,
                         struct rpcrt__pem *pem)
{
    /* Otherwise all handshakes take turns anyway; see lock.h. */
    if (RPCRT__TLS_THREAD_SAFE &&
        rpcrt__mbedtls_has_mutex(&signers->first.key)) {
        signers->pem = *pem;
        signers->n_max = rpcrt__count_cores();
    } else {
        rpcrt__pem_wipe(pem);
    }
}

/* Parse the key again, so that the copy gets blinding values of its own. Returns
 * NULL if out of memory. */
static struct rpcrt__tls_signer *
copy_new(struct rpcrt__tls_certs *certs)
{
    const struct rpcrt__pem *pem = &certs->signers.pem;
    struct rpcrt__tls_signer *signer = rpcrt__alloc(sizeof *signer);

    if (signer == NULL) {
        return NULL;
    }
    signer_init(signer);
    if (rpcrt__mbedtls_parse_key(&signer->key, pem->text, pem->size) != 0 ||
        rpcrt__tls_config_init(certs, signer) != 0) {
        signer_fini(signer);
        rpcrt__free(signer);
        return NULL;
    }
    return signer;
}

struct rpcrt__tls_signer *
rpcrt__tls_signer_take(struct rpcrt__tls_certs *certs)
{
    struct rpcrt__tls_signers *signers = &certs->signers;
    struct rpcrt__tls_signer *chosen;
    struct rpcrt__tls_signer *copy;

    (void)pthread_mutex_lock(&signers->lock);
    chosen = RPCRT__ELEMENT(signers->all.next, struct rpcrt__tls_signer, node);
    RPCRT__EACH(struct rpcrt__tls_signer, signer, node, &signers->all)
    {
        if (signer->n_handshakes < chosen->n_handshakes) {
            chosen = signer;
        }
    }
    if (chosen->n_handshakes > 0 && signers->n < signers->n_max &&
        (copy = copy_new(certs)) != NULL) {
        chosen = copy;
        signers->n++;
    } else {
        rpcrt__list_remove(&chosen->node);
    }
    rpcrt__list_append(&signers->all, &chosen->node);
    chosen->n_handshakes++;
    (void)pthread_mutex_unlock(&signers->lock);
    return chosen;
}

void
rpcrt__tls_signer_release(struct rpcrt__tls_certs *certs,
                          struct rpcrt__tls_signer *signer)
{
    if (signer != NULL) {
        (void)pthread_mutex_lock(&certs->signers.lock);
        signer->n_handshakes--;
        (void)pthread_mutex_unlock(&certs->signers.lock);
    }
}
