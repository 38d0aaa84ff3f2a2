/*
 * Make the certificates and revocation lists that a row describes.
 */
#include "rpcrt/tls/certificates/pki.h"

#include <criterion/criterion.h>
#include <openssl/conf.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DAY_S 86400L

/* Fail the test with OpenSSL's reason, unless a call has succeeded. */
#define must(succeeded) ((succeeded) ? (void)0 : fail_with_reason(#succeeded))

/* Loop over the words of a list such as "root,middle". */
#define FOR_EACH(word, list, separator)                                        \
    for (char copy_[256] = "", *rest_ = strncat(copy_, list, 255), *word;      \
         (word = strsep(&rest_, separator)) != NULL;)

static void
fail_with_reason(const char *call)
{
    ERR_print_errors_fp(stderr);
    cr_assert_fail("%s", call);
}

/* Return a setting of a certificate, or else its default; NULL for "-". */
static const char *
get(const struct pki *pki, const char *name, const char *key)
{
    const char *value = row_get(pki->row, name, key);

    if (value == NULL && strcmp(name, "list") != 0) {
        value = row_get(pki->row, "*", key);
    }
    return value != NULL && strcmp(value, "-") != 0 ? value : NULL;
}

static long
get_number(const struct pki *pki, const char *name, const char *key)
{
    const char *value = get(pki, name, key);

    return value != NULL ? strtol(value, NULL, 0) : 0;
}

/* -- fields ---------------------------------------------------------------- */

static EVP_PKEY *
make_rsa_key(int bits)
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    EVP_PKEY *key = NULL;

    /* Three primes are found sooner than two. The public key looks alike. */
    must(EVP_PKEY_keygen_init(context) == 1 &&
         EVP_PKEY_CTX_set_rsa_keygen_bits(context, bits) == 1 &&
         EVP_PKEY_CTX_set_rsa_keygen_primes(context, 3) == 1 &&
         EVP_PKEY_keygen(context, &key) == 1);
    EVP_PKEY_CTX_free(context);
    return key;
}

static EVP_PKEY *
make_key(const char *kind)
{
    if (strncmp(kind, "RSA-", 4) == 0) {
        return make_rsa_key((int)strtol(kind + 4, NULL, 10));
    }
    if (strncmp(kind, "ED", 2) == 0) {
        return EVP_PKEY_Q_keygen(NULL, NULL, kind);
    }
    return EVP_PKEY_Q_keygen(NULL, NULL, "EC", kind);
}

/* Set a subject such as "O=Team/CN=the-%", with `name` in place of the %. */
static void
set_subject(X509 *x509, const char *pattern, const char *name)
{
    X509_NAME *subject = X509_NAME_new();

    FOR_EACH(part, pattern != NULL ? pattern : "", "/")
    {
        const char *field = strsep(&part, "=");
        char value[128];

        if (part != NULL) {
            (void)snprintf(value, sizeof value, "%.*s%s",
                           (int)strcspn(part, "%"), part,
                           strchr(part, '%') != NULL ? name : "");
            must(X509_NAME_add_entry_by_txt(subject, field, MBSTRING_ASC,
                                            (unsigned char *)value, -1, -1, 0));
        }
    }
    must(X509_set_subject_name(x509, subject));
    X509_NAME_free(subject);
}

static void
set_dates(const char *kind, ASN1_TIME *from, ASN1_TIME *to)
{
    static const struct {
        const char *kind;
        long from_s;
        long to_s;
    } periods[] = {{"valid", -DAY_S, DAY_S},
                   {"past", -2 * DAY_S, -DAY_S},
                   {"future", DAY_S, 2 * DAY_S},
                   {"brief", -DAY_S, PKI_LATER_S / 2}};

    for (size_t i = 0; i < sizeof periods / sizeof periods[0]; i++) {
        if (strcmp(kind, periods[i].kind) == 0) {
            must(X509_gmtime_adj(from, periods[i].from_s) != NULL &&
                 X509_gmtime_adj(to, periods[i].to_s) != NULL);
            return;
        }
    }
    cr_assert_fail("dates=%s: unknown", kind);
}

/* -- extensions ------------------------------------------------------------ */

/* Return whether a key names an extension: by its name, or by its OID. */
static bool
is_extension(const char *key)
{
    static const char own[] = " copies dates forged hash issuer key keyOf "
                              "names padding revokes serial subject version ";
    char word[64];

    (void)snprintf(word, sizeof word, " %s ", key);
    return strstr(own, word) == NULL;
}

/* Make an extension from a value in the syntax of x509v3_config(5). */
static X509_EXTENSION *
make_extension(X509V3_CTX *context, const char *key, const char *value)
{
    /* A dirName refers to a section of a configuration file. */
    static const char sections[] = "[Team]\nO=Team\n[Bank]\nO=Bank\n";
    BIO *text = BIO_new_mem_buf(sections, -1);
    CONF *conf = NCONF_new(NULL);
    X509_EXTENSION *extension;

    must(NCONF_load_bio(conf, text, NULL) == 1);
    X509V3_set_nconf(context, conf);
    extension = X509V3_EXT_nconf(conf, context, key, value);
    must(extension != NULL);
    NCONF_free(conf);
    BIO_free(text);
    return extension;
}

/* Put `n_names` host names in front of the alternative names in `value`. */
static X509_EXTENSION *
make_many_names(X509V3_CTX *context, long n_names, const char *value)
{
    size_t size = 48 * (size_t)n_names + strlen(value) + 1;
    char *text = malloc(size);
    X509_EXTENSION *extension;
    size_t n = 0;

    must(text != NULL);
    for (long i = 0; i < n_names; i++) {
        n += (size_t)snprintf(text + n, size - n,
                              "DNS:service-%04ld.namespace.team.example,", i);
    }
    (void)snprintf(text + n, size - n, "%s", value);
    extension = make_extension(context, "subjectAltName", text);
    free(text);
    return extension;
}

static void
add_extensions(const struct pki *pki, struct cert *cert, X509 *issuer)
{
    X509V3_CTX context;

    X509V3_set_ctx(&context, issuer, cert->x509, NULL, NULL, 0);
    for (size_t i = 0; i < pki->row->n_settings; i++) {
        const struct setting *setting = &pki->row->settings[i];
        X509_EXTENSION *extension;

        /* Compare addresses, to skip settings that a later one overrides. */
        if (setting->value != get(pki, cert->name, setting->key) ||
            !is_extension(setting->key) ||
            (issuer == cert->x509 &&
             strcmp(setting->key, "authorityKeyIdentifier") == 0)) {
            continue;
        }
        extension =
            strcmp(setting->key, "subjectAltName") == 0
                ? make_many_names(&context,
                                  get_number(pki, cert->name, "names"),
                                  setting->value)
                : make_extension(&context, setting->key, setting->value);
        must(X509_add_ext(cert->x509, extension, -1));
        X509_EXTENSION_free(extension);
    }
}

/* -- certificates ---------------------------------------------------------- */

/* Begin a signature with the hash and padding that `name` asks for. */
static EVP_MD_CTX *
begin_signature(const struct pki *pki, const char *name, EVP_PKEY *key)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options;

    must(EVP_DigestSignInit_ex(context, &options, get(pki, name, "hash"), NULL,
                               NULL, key, NULL) == 1);
    if (get(pki, name, "padding") != NULL) {
        must(EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0 &&
             EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) >
                 0);
    }
    return context;
}

static EVP_PKEY *
signing_key(struct pki *pki, const char *name, const struct cert *issuer)
{
    return get(pki, name, "forged") != NULL ? pki_cert(pki, "forger")->key
                                            : issuer->key;
}

static void
sign(struct pki *pki, struct cert *cert, const struct cert *issuer)
{
    EVP_MD_CTX *signature =
        begin_signature(pki, cert->name, signing_key(pki, cert->name, issuer));

    must(X509_set_issuer_name(cert->x509, X509_get_subject_name(issuer->x509)));
    must(X509_sign_ctx(cert->x509, signature) > 0);
    EVP_MD_CTX_free(signature);
}

static void
make_cert(struct pki *pki, struct cert *cert)
{
    const char *name = cert->name;
    const char *issuer_name = get(pki, name, "issuer");
    const char *key_owner = get(pki, name, "keyOf");
    long serial = get_number(pki, name, "serial");
    long version = get_number(pki, name, "version");
    X509 *x509 = cert->x509 = X509_new();
    const struct cert *issuer;

    cert->key = key_owner != NULL ? EVP_PKEY_dup(pki_cert(pki, key_owner)->key)
                                  : make_key(get(pki, name, "key"));
    must(cert->key != NULL && X509_set_pubkey(x509, cert->key));
    must(X509_set_version(x509, version - 1));
    must(ASN1_INTEGER_set(X509_get_serialNumber(x509),
                          serial != 0 ? serial : 100 + (cert - pki->certs)));
    set_subject(x509, get(pki, name, "subject"), name);
    set_dates(get(pki, name, "dates"), X509_getm_notBefore(x509),
              X509_getm_notAfter(x509));
    issuer = issuer_name != NULL ? pki_cert(pki, issuer_name) : cert;
    if (version == 3) {
        add_extensions(pki, cert, issuer->x509);
    }
    sign(pki, cert, issuer);
}

struct cert *
pki_cert(struct pki *pki, const char *name)
{
    struct cert *cert;

    for (size_t i = 0; i < pki->n_certs; i++) {
        if (strcmp(pki->certs[i].name, name) == 0) {
            return &pki->certs[i];
        }
    }
    must(pki->n_certs < CERTS_MAX);
    cert = &pki->certs[pki->n_certs++];
    (void)snprintf(cert->name, sizeof cert->name, "%s", name);
    make_cert(pki, cert);
    return cert;
}

/* -- revocation lists ------------------------------------------------------ */

static void
add_entry(X509_CRL *list, X509 *revoked, ASN1_TIME *when)
{
    X509_REVOKED *entry = X509_REVOKED_new();

    must(X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(revoked)) &&
         X509_REVOKED_set_revocationDate(entry, when) &&
         X509_CRL_add0_revoked(list, entry));
}

static void
add_list_extensions(const struct pki *pki, X509_CRL *list, X509 *issuer)
{
    X509V3_CTX context;

    X509V3_set_ctx(&context, issuer, NULL, NULL, list, 0);
    for (size_t i = 0; i < pki->row->n_settings; i++) {
        const struct setting *setting = &pki->row->settings[i];

        if (strcmp(setting->owner, "list") == 0 && is_extension(setting->key)) {
            X509_EXTENSION *extension =
                make_extension(&context, setting->key, setting->value);

            must(X509_CRL_add_ext(list, extension, -1));
            X509_EXTENSION_free(extension);
        }
    }
}

/* Make a CA's list. `revoked` names certificates, or is "nothing". */
static X509_CRL *
make_list(struct pki *pki, const struct cert *issuer, const char *revoked)
{
    X509_CRL *list = X509_CRL_new();
    ASN1_TIME *from = ASN1_TIME_new();
    ASN1_TIME *to = ASN1_TIME_new();
    EVP_MD_CTX *signature =
        begin_signature(pki, "list", signing_key(pki, "list", issuer));

    set_dates(get(pki, "list", "dates"), from, to);
    must(X509_CRL_set_version(list, X509_CRL_VERSION_2) &&
         X509_CRL_set_issuer_name(list, X509_get_subject_name(issuer->x509)) &&
         X509_CRL_set1_lastUpdate(list, from) &&
         X509_CRL_set1_nextUpdate(list, to));
    FOR_EACH(name, revoked, ",")
    {
        if (strcmp(name, "nothing") != 0) {
            add_entry(list, pki_cert(pki, name)->x509, from);
        }
    }
    add_list_extensions(pki, list, issuer->x509);
    must(X509_CRL_sign_ctx(list, signature) > 0);
    EVP_MD_CTX_free(signature);
    ASN1_TIME_free(from);
    ASN1_TIME_free(to);
    return list;
}

void
pki_write_lists(struct pki *pki, bool with_entries)
{
    BIO *own = BIO_new_file(pki->crl_file, "w");
    BIO *oracle = BIO_new_file(pki->oracle_crl_file, "w");

    for (size_t i = 0; i < pki->n_certs; i++) {
        const struct cert *cert = &pki->certs[i];
        const char *revoked = get(pki, cert->name, "revokes");
        X509_CRL *list = make_list(
            pki, cert, revoked != NULL && with_entries ? revoked : "nothing");

        must(revoked == NULL || PEM_write_bio_X509_CRL(own, list));
        must(
            (revoked == NULL && row_is(pki->row, "oracle-lists", "as-given")) ||
            PEM_write_bio_X509_CRL(oracle, list));
        X509_CRL_free(list);
    }
    BIO_free(own);
    BIO_free(oracle);
}

/* -- files ----------------------------------------------------------------- */

/* Write a root many times, each with another name. */
static void
write_copies(struct pki *pki, struct cert *cert, long n_copies, BIO *file)
{
    for (long i = 0; i < n_copies; i++) {
        char number[24];

        (void)snprintf(number, sizeof number, "%04ld", i);
        set_subject(cert->x509, get(pki, cert->name, "subject"), number);
        sign(pki, cert, cert);
        must(PEM_write_bio_X509(file, cert->x509));
    }
}

static void
write_ca_file(struct pki *pki)
{
    BIO *file = BIO_new_file(pki->ca_file, "w");

    FOR_EACH(name, row_get(pki->row, "", "trust"), ",")
    {
        struct cert *cert = pki_cert(pki, name);

        pki->trusts_a_root |= get(pki, name, "issuer") == NULL;
        must(PEM_write_bio_X509(file, cert->x509));
        write_copies(pki, cert, get_number(pki, name, "copies") - 1, file);
    }
    BIO_free(file);
}

static void
write_chain_file(struct pki *pki)
{
    BIO *file = BIO_new_file(pki->chain_file, "w");

    FOR_EACH(name, row_get(pki->row, "", "send"), ",")
    {
        must(pki->n_sent < CERTS_MAX);
        pki->sent[pki->n_sent] = pki_cert(pki, name);
        must(PEM_write_bio_X509(file, pki->sent[pki->n_sent++]->x509));
    }
    BIO_free(file);
}

static void
write_own_files(struct pki *pki)
{
    const struct cert *own = pki_cert(pki, "judge");
    BIO *cert = BIO_new_file(pki->cert_file, "w");
    BIO *key = BIO_new_file(pki->key_file, "w");

    must(PEM_write_bio_X509(cert, own->x509) &&
         PEM_write_bio_PrivateKey(key, own->key, NULL, NULL, 0, NULL, NULL) &&
         chmod(pki->key_file, 0600) == 0);
    BIO_free(cert);
    BIO_free(key);
}

/* Give the process an openssl.cnf with this MinProtocol. OpenSSL reads the file
 * only once, so call this before any of its functions. */
static void
use_config(const struct pki *pki, const char *minimum)
{
    FILE *file = fopen(pki->config_file, "w");

    cr_assert_not_null(file);
    (void)fprintf(file,
                  "openssl_conf = init\n[init]\nssl_conf = ssl\n"
                  "[ssl]\nsystem_default = tls\n[tls]\nMinProtocol = %s\n"
                  "CipherString = DEFAULT:@SECLEVEL=0\n",
                  minimum);
    must(fclose(file) == 0 && setenv("OPENSSL_CONF", pki->config_file, 1) == 0);
}

static void
set_path(const struct pki *pki, char path[PKI_PATH_SIZE], const char *name)
{
    (void)snprintf(path, PKI_PATH_SIZE, "%s/%s", pki->folder, name);
}

void
pki_open(struct pki *pki, const struct row *row)
{
    *pki = (struct pki){.row = row, .folder = "/tmp/rpcrt-pki-XXXXXX"};
    must(mkdtemp(pki->folder) != NULL);
    set_path(pki, pki->ca_file, "ca.pem");
    set_path(pki, pki->crl_file, "crl.pem");
    set_path(pki, pki->cert_file, "own.pem");
    set_path(pki, pki->key_file, "key.pem");
    set_path(pki, pki->chain_file, "chain.pem");
    set_path(pki, pki->oracle_crl_file, "oracle-crl.pem");
    set_path(pki, pki->config_file, "openssl.cnf");
    if (row_get(row, "", "minimum") != NULL) {
        use_config(pki, row_get(row, "", "minimum"));
    }
    write_ca_file(pki);
    write_chain_file(pki);
    for (size_t i = 0; i < pki->n_certs; i++) {
        pki->has_lists |= get(pki, pki->certs[i].name, "revokes") != NULL;
    }
    if (pki->has_lists) {
        pki_write_lists(pki, true);
    }
    write_own_files(pki);
}

void
pki_close(struct pki *pki)
{
    const char *const paths[] = {
        pki->ca_file,    pki->crl_file,        pki->cert_file,  pki->key_file,
        pki->chain_file, pki->oracle_crl_file, pki->config_file};

    for (size_t i = 0; i < pki->n_certs; i++) {
        X509_free(pki->certs[i].x509);
        EVP_PKEY_free(pki->certs[i].key);
    }
    if (getenv("KEEP") != NULL) {
        cr_log_warn("the files are in %s", pki->folder);
        return;
    }
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        (void)unlink(paths[i]);
    }
    (void)rmdir(pki->folder);
}
