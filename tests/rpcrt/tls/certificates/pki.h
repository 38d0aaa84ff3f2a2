/*
 * The certificates and revocation lists of a row, made with libcrypto, and
 * their files in a temporary folder.
 */
#ifndef TESTS_CERTIFICATES_PKI_H
#define TESTS_CERTIFICATES_PKI_H

#include "rpcrt/tls/certificates/table.h"
#include "support/scope.h"
#include <openssl/x509.h>

#define CERTS_MAX 16
#define PKI_PATH_SIZE 64

/* A certificate with dates=brief expires after half of this time. */
#define PKI_LATER_S 240

struct cert {
    char name[24];
    X509 *x509;
    EVP_PKEY *key;
};

struct pki {
    const struct row *row;
    struct cert certs[CERTS_MAX];
    size_t n_certs;
    struct cert *sent[CERTS_MAX]; /* the peer's chain, in the row's order */
    size_t n_sent;
    bool trusts_a_root; /* ca_file has a self-signed certificate */
    bool has_lists;

    char folder[32];
    char ca_file[PKI_PATH_SIZE];
    char crl_file[PKI_PATH_SIZE];
    char cert_file[PKI_PATH_SIZE]; /* of the end that judges */
    char key_file[PKI_PATH_SIZE];
    char config_file[PKI_PATH_SIZE];     /* its openssl.cnf */
    char chain_file[PKI_PATH_SIZE];      /* the peer's chain, for the oracle */
    char oracle_crl_file[PKI_PATH_SIZE]; /* has a list for every CA */
};

void pki_open(struct pki *pki, const struct row *row);
void pki_close(struct pki *pki);
#define PKI(...) OPEN(pki, __VA_ARGS__)

/* Return a certificate of the row. It is made on first use. */
struct cert *pki_cert(struct pki *pki, const char *name);

/* Write the row's revocation lists, with their entries or without any. */
void pki_write_lists(struct pki *pki, bool with_entries);

#endif
