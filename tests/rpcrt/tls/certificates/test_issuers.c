/*
 * Cases that no row of cases.txt can describe: a lack of memory, a maze of CAs,
 * and a hash function that OpenSSL lacks.
 */
#include "tls/openssl/openssl.h"
#include "tls/x509/ancestors.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <openssl/x509v3.h>

#define N_CERTS 40u

/* Fake certificates. Each has signed all that come before it, which gives 2^38
 * paths. The first is the peer's, and the last is a root that allows no name. */
static char certs[N_CERTS];
static bool is_out_of_memory;

static void *
in_chain(void *arg, unsigned depth)
{
    (void)arg;
    return &certs[depth];
}

static void *
in_file(void *arg, unsigned index, void *previous)
{
    (void)arg, (void)previous;
    return index + 1 < N_CERTS ? &certs[index + 1] : NULL;
}

static bool
names_issuer(void *cert, void *ca)
{
    return (char *)cert < (char *)ca;
}

static bool
has_signed(void *ca, void *cert)
{
    (void)ca, (void)cert;
    errno = is_out_of_memory ? ENOMEM : 0;
    return !is_out_of_memory;
}

static bool
is_valid(void *arg, void *ca)
{
    (void)arg, (void)ca;
    return true;
}

static bool
allows(void *arg, void *ca, void *cert)
{
    (void)arg, (void)cert;
    return ca != &certs[N_CERTS - 1];
}

static const struct rpcrt__ancestor_ops ops = {
    in_chain, in_file, names_issuer, has_signed, is_valid, allows};

Test(issuers, the_search_for_a_path_is_bounded, .timeout = 30)
{
    struct rpcrt__violation violation;

    cr_assert_eq(rpcrt__ancestors_check(&ops, NULL, 2, &violation),
                 RPCRT_PERMISSION_DENIED);
    cr_expect_eq(violation.ca, &certs[N_CERTS - 1]);
}

Test(issuers, a_lack_of_memory_skips_no_constraints)
{
    struct rpcrt__violation violation;

    is_out_of_memory = true;
    cr_expect_eq(rpcrt__ancestors_check(&ops, NULL, 2, &violation),
                 RPCRT_RESOURCE_EXHAUSTED);
}

/* A peer could send hundreds of issuers of one name. */
Test(issuers, the_signatures_that_choose_one_are_counted)
{
    struct http_issuer_checks checks = {.n_trusted = 1, .n_sent = 1};
    STACK_OF(X509) *sent = sk_X509_new_null();
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    X509 *roots[2];

    for (size_t i = 0; i < 2; i++) {
        EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");

        roots[i] = X509_new();
        cr_assert(X509_set_pubkey(roots[i], key) == 1 &&
                  X509_gmtime_adj(X509_getm_notBefore(roots[i]), 0) != NULL &&
                  X509_gmtime_adj(X509_getm_notAfter(roots[i]), 0) != NULL &&
                  X509_sign(roots[i], key, NULL) > 0);
        EVP_PKEY_free(key);
    }
    cr_assert(sk_X509_push(sent, roots[0]) > 0 &&
              X509_STORE_CTX_set_app_data(check, &checks));
    X509_STORE_CTX_set0_untrusted(check, sent);
    for (size_t i = 0; i < 2; i++) { /* a sent CA, and then a trusted one */
        cr_expect_not(http_openssl_is_issuer(check, roots[1 - i], roots[i]));
        cr_expect(http_openssl_is_issuer(check, roots[1 - i], roots[i]));
        cr_expect(checks.n_sent == 0 && checks.n_trusted == 1 - i);
    }
    sk_X509_free(sent);
    X509_STORE_CTX_free(check);
    X509_free(roots[0]);
    X509_free(roots[1]);
}

/* Make a certificate whose own key has the id `own`, and its issuer's `issuer`. */
static X509 *
with_key_ids(uint8_t own, uint8_t issuer)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    ASN1_OCTET_STRING *id = ASN1_OCTET_STRING_new();
    X509 *cert = X509_new();

    cr_assert(ASN1_OCTET_STRING_set(id, &own, 1) &&
              X509_add1_ext_i2d(cert, NID_subject_key_identifier, id, 0, 0) ==
                  1 &&
              ASN1_OCTET_STRING_set(id, &issuer, 1) &&
              X509_add1_ext_i2d(cert, NID_authority_key_identifier,
                                &(AUTHORITY_KEYID){.keyid = id}, 0, 0) == 1);
    cr_assert(X509_set_version(cert, X509_VERSION_3) == 1 &&
              X509_set_pubkey(cert, key) == 1 &&
              X509_gmtime_adj(X509_getm_notBefore(cert), 0) != NULL &&
              X509_gmtime_adj(X509_getm_notAfter(cert), 0) != NULL &&
              X509_sign(cert, key, NULL) > 0);
    ASN1_OCTET_STRING_free(id);
    EVP_PKEY_free(key);
    return cert;
}

/* A CA keeps its name when it gets a new key. Ids need none of the counted signatures. */
Test(issuers, of_one_name_are_told_apart_by_their_key_ids)
{
    struct http_issuer_checks checks = {.n_trusted = 1};
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    X509 *old_ca = with_key_ids(1, 1), *new_ca = with_key_ids(2, 2);
    X509 *cert = with_key_ids(3, 2);

    cr_assert(X509_STORE_CTX_set_app_data(check, &checks));
    cr_expect_not(http_openssl_is_issuer(check, cert, old_ca));
    cr_expect(http_openssl_is_issuer(check, cert, new_ca));
    cr_expect_eq(checks.n_trusted, 1);
    X509_STORE_CTX_free(check);
    X509_free(cert);
    X509_free(new_ca);
    X509_free(old_ca);
}

/* By default OpenSSL can't sign with MD4 either, so relabel a signature. */
Test(issuers, a_version_1_root_may_have_an_unknown_hash)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)1024);
    X509 *root = X509_new();
    const X509_ALGOR *algorithm;

    cr_assert(X509_set_pubkey(root, key) == 1 &&
              X509_gmtime_adj(X509_getm_notBefore(root), 0) != NULL &&
              X509_gmtime_adj(X509_getm_notAfter(root), 0) != NULL &&
              X509_sign(root, key, EVP_sha256()) > 0);
    X509_get0_signature(NULL, &algorithm, root);
    cr_assert(X509_ALGOR_set0((X509_ALGOR *)(uintptr_t)algorithm,
                              OBJ_nid2obj(NID_md4WithRSAEncryption),
                              V_ASN1_NULL, NULL));
    cr_assert_not(http_openssl_has_signed(root, root));
    cr_expect(http_openssl_is_ca(root));
    X509_free(root);
    EVP_PKEY_free(key);
}
