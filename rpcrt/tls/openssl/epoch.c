/*
 * Protects session tickets as OpenSSL itself does, with AES-256-CBC and HMAC-SHA256, but under
 * the keys of an epoch.
 */
#include "tls/openssl/epoch.h"

#include "tls/openssl/openssl.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <string.h>

/* The results of OpenSSL's callback for ticket keys. */
enum { FAILED = -1, UNKNOWN_KEY, USE, USE_AND_RENEW };

/* The ex_data index of an SSL's struct http_epoch. */
static atomic_int epoch_index = -1;

static void
free_epoch(void *parent, void *epoch, CRYPTO_EX_DATA *all, int index,
           long number, void *arg)
{
    (void)parent, (void)all, (void)index, (void)number, (void)arg;
    OPENSSL_clear_free(epoch, sizeof(struct http_epoch));
}

static int
set_ticket_keys(SSL *ssl, unsigned char *name, unsigned char *iv,
                EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int encrypts)
{
    const struct http_epoch *epoch = SSL_get_ex_data(ssl, epoch_index);
    const EVP_CIPHER *aes = EVP_aes_256_cbc();
    char digest[] = "SHA256";
    const OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_end()};

    if (encrypts == 1) {
        memcpy(name, epoch->name, sizeof epoch->name);
    } else if (memcmp(name, epoch->name, sizeof epoch->name) != 0) {
        return UNKNOWN_KEY;
    }
    if ((encrypts == 1 && RAND_bytes(iv, EVP_CIPHER_get_iv_length(aes)) != 1) ||
        EVP_CipherInit_ex(cipher, aes, NULL, epoch->cipher_key, iv, encrypts) !=
            1 ||
        EVP_MAC_init(mac, epoch->mac_key, sizeof epoch->mac_key, parameters) !=
            1) {
        return FAILED;
    }
    /* A TLS 1.3 client uses each ticket once. */
    return encrypts != 1 && SSL_version(ssl) >= TLS1_3_VERSION ? USE_AND_RENEW
                                                               : USE;
}

bool
http_epoch_init(struct http_epoch *epoch, SSL_CTX *context)
{
    (void)SSL_CTX_set_tlsext_ticket_key_evp_cb(context, set_ticket_keys);
    return http_openssl_reserve_index(&epoch_index, CRYPTO_EX_INDEX_SSL,
                                      free_epoch) &&
           RAND_priv_bytes((unsigned char *)epoch, (int)sizeof *epoch) == 1;
}

bool
http_epoch_join(const struct http_epoch *epoch, SSL *ssl)
{
    struct http_epoch *copy = OPENSSL_memdup(epoch, sizeof *epoch);

    if (copy == NULL || SSL_set_ex_data(ssl, epoch_index, copy) != 1) {
        OPENSSL_clear_free(copy, sizeof *copy);
        return false;
    }
    /* OpenSSL's cache resumes only sessions with the connection's id. */
    return SSL_set_session_id_context(ssl, epoch->name, sizeof epoch->name) ==
           1;
}
