/*
 * Applies name constraints to the expected host, and gives ancestors.c OpenSSL's certificates.
 */
#include "tls/openssl/name_constraints.h"

#include "tls/openssl/openssl.h"
#include "tls/x509/ancestors.h"
#include "tls/x509/constraints.h"

#include <openssl/x509v3.h>
#include <string.h>

/* -- the expected host ----------------------------------------------------- */

static bool
is_in_domain(const char *host, const ASN1_STRING *domain)
{
    const struct rpcrt__der name = {.at = (const uint8_t *)host,
                                    .size = strlen(host)};
    const struct rpcrt__der base = {.at = ASN1_STRING_get0_data(domain),
                                    .size = (size_t)ASN1_STRING_length(domain)};

    return rpcrt__is_in_domain(name, base);
}

/* Return true if a DNS subtree includes `host`. Returns `if_none` if there are
 * no DNS subtrees. */
static bool
is_in_subtrees(const char *host, STACK_OF(GENERAL_SUBTREE) * subtrees,
               bool if_none)
{
    bool result = if_none;

    for (int i = 0; i < sk_GENERAL_SUBTREE_num(subtrees); i++) {
        const GENERAL_NAME *base = sk_GENERAL_SUBTREE_value(subtrees, i)->base;

        if (base->type == GEN_DNS) {
            if (is_in_domain(host, base->d.dNSName)) {
                return true;
            }
            result = false;
        }
    }
    return result;
}

/* Return true if a CA's name constraints allow the host that the client
 * expects, which may be NULL. OpenSSL compares only the certificate's own names,
 * so it misses an excluded host that a wildcard covers, and a common name that
 * has a wildcard or no dot. */
static bool
allows_host(const X509 *ca, const char *host)
{
    int critical; /* -1 if the extension is absent */
    NAME_CONSTRAINTS *limits;
    bool ok;

    if (host == NULL) {
        return true;
    }
    limits = X509_get_ext_d2i(ca, NID_name_constraints, &critical, NULL);
    ok = limits == NULL
             ? critical == -1
             : is_in_subtrees(host, limits->permittedSubtrees, true) &&
                   !is_in_subtrees(host, limits->excludedSubtrees, false);
    NAME_CONSTRAINTS_free(limits);
    return ok;
}

/* -- the CAs above the chain ----------------------------------------------- */

struct peer {
    const struct http_constraints *constraints;
    STACK_OF(X509) * chain;
    const char *host;
};

static void *
in_chain(void *arg, unsigned depth)
{
    const struct peer *peer = arg;

    return sk_X509_value(peer->chain, (int)depth);
}

static void *
in_file(void *arg, unsigned index, void *previous)
{
    const struct peer *peer = arg;
    STACK_OF(X509) *cas = peer->constraints->cas;

    (void)previous;
    return (int)index < sk_X509_num(cas) ? sk_X509_value(cas, (int)index)
                                         : NULL;
}

static bool
names_issuer(void *cert, void *ca)
{
    return X509_NAME_cmp(X509_get_issuer_name(cert),
                         X509_get_subject_name(ca)) == 0;
}

static bool
has_signed(void *ca, void *cert)
{
    return http_openssl_has_signed(ca, cert);
}

static bool
is_valid(void *arg, void *ca)
{
    const struct peer *peer = arg;

    return http_openssl_is_ca(ca) && http_openssl_is_within_dates(ca) &&
           !http_crls_contain(peer->constraints->crls, ca);
}

static bool
has_dns_name(const X509 *cert)
{
    GENERAL_NAMES *names =
        X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    bool found = false;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        found |= sk_GENERAL_NAME_value(names, i)->type == GEN_DNS;
    }
    GENERAL_NAMES_free(names);
    return found;
}

static bool
has_constraints(const X509 *ca)
{
    return X509_get_ext_by_NID(ca, NID_name_constraints, -1) >= 0;
}

/* Apply a CA's constraints as X509_verify_cert() does inside a chain. */
static bool
allows(void *arg, void *ca, void *cert)
{
    const struct peer *peer = arg;
    bool is_leaf = cert == sk_X509_value(peer->chain, 0);
    /* This call also decodes the names that NAME_CONSTRAINTS_check() reads. */
    bool is_self_issued = (X509_get_extension_flags(cert) & EXFLAG_SI) != 0;
    NAME_CONSTRAINTS *limits;
    bool ok;

    if (!has_constraints(ca) || (is_self_issued && !is_leaf)) {
        return true;
    }
    limits = X509_get_ext_d2i(ca, NID_name_constraints, NULL, NULL);
    ok = limits != NULL && NAME_CONSTRAINTS_check(cert, limits) == X509_V_OK;
    if (ok && is_leaf) {
        ok = allows_host(ca, peer->host) &&
             (has_dns_name(cert) ||
              NAME_CONSTRAINTS_check_CN(cert, limits) == X509_V_OK);
    }
    NAME_CONSTRAINTS_free(limits);
    return ok;
}

/* -- both checks ----------------------------------------------------------- */

int
http_constraints_check(const struct http_constraints *constraints,
                       X509_STORE_CTX *check, int anchor_depth, X509 **ret_cert)
{
    static const struct rpcrt__ancestor_ops ops = {
        in_chain, in_file, names_issuer, has_signed, is_valid, allows};
    struct peer peer = {
        constraints, X509_STORE_CTX_get0_chain(check),
        X509_VERIFY_PARAM_get0_host(X509_STORE_CTX_get0_param(check), 0)};
    struct rpcrt__violation violation;

    *ret_cert = NULL;
    for (int i = 1; i < sk_X509_num(peer.chain); i++) {
        if (!allows_host(sk_X509_value(peer.chain, i), peer.host)) {
            return X509_V_ERR_PERMITTED_VIOLATION;
        }
    }
    if (constraints->cas == NULL) {
        return X509_V_OK;
    }
    switch (rpcrt__ancestors_check(&ops, &peer, (unsigned)anchor_depth + 1,
                                   &violation)) {
    case RPCRT_OK:
        return X509_V_OK;
    case RPCRT_PERMISSION_DENIED:
        *ret_cert = violation.cert;
        return X509_V_ERR_PERMITTED_VIOLATION;
    default:
        return X509_V_ERR_OUT_OF_MEM;
    }
}

bool
http_constraints_init(struct http_constraints *constraints, X509_STORE *store,
                      const struct http_crls *crls)
{
    *constraints =
        (struct http_constraints){X509_STORE_get1_all_certs(store), crls};
    if (constraints->cas == NULL) {
        return false;
    }
    for (int i = 0; i < sk_X509_num(constraints->cas); i++) {
        if (has_constraints(sk_X509_value(constraints->cas, i))) {
            return true;
        }
    }
    http_constraints_fini(constraints);
    return true;
}

void
http_constraints_fini(struct http_constraints *constraints)
{
    sk_X509_pop_free(constraints->cas, X509_free);
    constraints->cas = NULL;
}
