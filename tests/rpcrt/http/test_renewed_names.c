/*
 * Which certificates a channel takes for renewals of its own.
 */
#include "tls/x509/leaf.h"

#include <criterion/criterion.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

struct names {
    const char *common;
    const char *alternative; /* as in x509v3_config(5) */
    int string_type;         /* of the common name; 0: UTF-8 */
};

/* Make a certificate with a key of its own. Free its DER with OPENSSL_free(). */
static struct rpcrt__leaf
make_leaf(struct names names)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    X509_NAME *subject = X509_NAME_new();
    struct rpcrt__leaf leaf = {};
    X509 *cert = X509_new();
    int size;

    cr_assert(X509_NAME_add_entry_by_txt(subject, "O", MBSTRING_ASC,
                                         (const uint8_t *)"shop", -1, -1, 0));
    if (names.common != NULL) {
        bool is_bmp = names.string_type == V_ASN1_BMPSTRING;

        cr_assert(X509_NAME_add_entry_by_txt(
            subject, "CN", is_bmp ? V_ASN1_BMPSTRING : V_ASN1_UTF8STRING,
            (const uint8_t *)names.common, is_bmp ? 2 : -1, -1, 0));
    }
    if (names.alternative != NULL) {
        X509_EXTENSION *extension =
            X509V3_EXT_nconf(NULL, NULL, "subjectAltName", names.alternative);

        cr_assert(extension != NULL && X509_add_ext(cert, extension, -1));
        X509_EXTENSION_free(extension);
    }
    cr_assert(X509_set_version(cert, X509_VERSION_3) &&
              X509_set_subject_name(cert, subject) &&
              X509_set_pubkey(cert, key) &&
              X509_gmtime_adj(X509_getm_notBefore(cert), 0) != NULL &&
              X509_gmtime_adj(X509_getm_notAfter(cert), 0) != NULL &&
              X509_sign(cert, key, NULL) > 0);
    size = i2d_X509(cert, &leaf.der);
    cr_assert_gt(size, 0);
    leaf.size = (size_t)size;
    X509_free(cert);
    X509_NAME_free(subject);
    EVP_PKEY_free(key);
    return leaf;
}

/* Check both directions: what a renewal may gain, it may also lose. */
static void
expect_pair(int line, bool is_another, struct names one, struct names other)
{
    struct rpcrt__leaf a = make_leaf(one), b = make_leaf(other);

    cr_expect_eq(rpcrt__leaf_names_another(&a, &b), is_another, "line %d",
                 line);
    cr_expect_eq(rpcrt__leaf_names_another(&b, &a), is_another, "line %d",
                 line);
    OPENSSL_free(a.der);
    OPENSSL_free(b.der);
}

#define NAMES(common_name, others)                                             \
    (struct names)                                                             \
    {                                                                          \
        .common = (common_name), .alternative = (others)                       \
    }
#define SAME(a, b) expect_pair(__LINE__, false, a, b)
#define ANOTHER(a, b) expect_pair(__LINE__, true, a, b)
#define ANN "URI:spiffe://shop/ann"
#define BOB "URI:spiffe://shop/bob"

Test(renewed_names, tell_another_client)
{
    ANOTHER(NAMES(NULL, ANN), NAMES(NULL, BOB));
    ANOTHER(NAMES("ann", NULL), NAMES("bob", NULL));
    ANOTHER(NAMES("ann", NULL), NAMES("anna", NULL));
    ANOTHER(NAMES("ann", NULL), NAMES("Ann", NULL));
    ANOTHER(NAMES(NULL, "DNS:ann.shop"), NAMES(NULL, "DNS:bob.shop"));
    ANOTHER(NAMES(NULL, "email:ann@shop"), NAMES(NULL, "email:bob@shop"));
    ANOTHER(NAMES("ann", NULL), NAMES(NULL, BOB));
}

Test(renewed_names, count_in_their_order)
{
    ANOTHER(NAMES("worker", ANN), NAMES("worker", BOB));
    ANOTHER(NAMES("ann", "DNS:localhost"), NAMES("bob", "DNS:localhost"));
    ANOTHER(NAMES(NULL, "DNS:ann.shop,IP:127.0.0.1"),
            NAMES(NULL, "DNS:bob.shop,IP:127.0.0.1"));
    SAME(NAMES("pod-1", ANN), NAMES("pod-2", ANN));
    SAME(NAMES("ann", "DNS:pod-1"), NAMES("ann", "DNS:pod-2"));
}

Test(renewed_names, may_come_and_go)
{
    SAME(NAMES("ann", NULL), NAMES("ann", ANN));
    SAME(NAMES(NULL, ANN), NAMES("ann.shop", ANN ",DNS:ann.shop"));
    SAME(NAMES("ann.shop", "DNS:ann.shop"), NAMES(NULL, "DNS:ann.shop"));
    SAME(NAMES("ann.shop", NULL), NAMES(NULL, "DNS:ann.shop"));
    SAME(NAMES(NULL, "DNS:ann.shop"),
         NAMES(NULL, "DNS:a,DNS:b,DNS:c,DNS:d,DNS:e,DNS:f,DNS:g,DNS:h,DNS:i,"
                     "DNS:ann.shop"));
    SAME(NAMES(NULL, NULL), NAMES(NULL, ANN));
    SAME(NAMES(NULL, NULL), NAMES(NULL, NULL));
}

Test(renewed_names, may_be_spelled_another_way)
{
    const struct names bmp = {.common = "\0\xe9",
                              .string_type = V_ASN1_BMPSTRING};

    SAME(NAMES(NULL, "DNS:Ann.Shop"), NAMES(NULL, "DNS:ann.shop"));
    SAME(NAMES("\xc3\xa9", NULL), bmp);
}
