/*
 * OpenSSL's contexts, with handshakes in memory: other paths around revoked CAs, what a session
 * remembers, and the shared system CAs. The suite `certificates` has the cases for all engines.
 */
#include "tls/openssl/context.h"
#include "tls/openssl/resume.h"
#include "tls/openssl/verify.h"
#include "tls/openssl/verify_text.h"

#include <criterion/criterion.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DAY_S 86400
#define N_CERTS 26

/* -- certificates ---------------------------------------------------------- */

/* A certificate is known by a letter, and a file by a string of them. */
static X509 *certs[N_CERTS];
static EVP_PKEY *keys[N_CERTS];
#define CERT(letter) certs[(letter) - 'a']
#define KEY(letter) keys[(letter) - 'a']

static char folder[] = "/tmp/rpcrt-contexts-XXXXXX";
static void *identities[16];
static size_t n_identities;
static char why[RPCRT_TEXT_SIZE];

struct spec {
    char issuer; /* 0: self-signed */
    char twin;   /* take this certificate's name and key */
    long left_s; /* 0: a day */
    const char *usage;
    bool is_leaf;
};

static void
extend(X509 *cert, int nid, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);

    cr_assert_eq(X509_add_ext(cert, extension, -1), 1);
    X509_EXTENSION_free(extension);
}

static void
make(char letter, struct spec spec)
{
    const int owner = spec.twin != 0 ? spec.twin : letter;
    const int issuer = spec.issuer != 0 ? spec.issuer : letter;
    const unsigned char name[] = {(unsigned char)owner, 0};
    X509_NAME *subject = X509_NAME_new();
    X509 *cert = CERT(letter) = X509_new();

    KEY(letter) =
        spec.twin != 0 ? EVP_PKEY_dup(KEY(owner)) : EVP_EC_gen("P-256");
    (void)X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, name, 1, -1,
                                     0);
    (void)X509_set_subject_name(cert, subject);
    X509_NAME_free(subject);
    (void)X509_set_issuer_name(cert, X509_get_subject_name(CERT(issuer)));
    (void)X509_set_version(cert, X509_VERSION_3);
    (void)ASN1_INTEGER_set(X509_get_serialNumber(cert), letter);
    (void)X509_gmtime_adj(X509_getm_notBefore(cert), -DAY_S);
    (void)X509_gmtime_adj(X509_getm_notAfter(cert),
                          spec.left_s != 0 ? spec.left_s : DAY_S);
    (void)X509_set_pubkey(cert, KEY(letter));
    extend(cert, NID_basic_constraints, spec.is_leaf ? "CA:FALSE" : "CA:TRUE");
    if (spec.usage != NULL) {
        extend(cert, NID_ext_key_usage, spec.usage);
    }
    cr_assert_gt(X509_sign(cert, KEY(issuer), EVP_sha256()), 0);
}

#define MAKE(letter, ...) make(letter, (struct spec){.issuer = __VA_ARGS__})

/* `?` stands for a certificate that is cut short, and `^` for a byte order mark. */
static const char *
write_certs(const char *path, const char *letters)
{
    FILE *file = fopen(path, "we");

    cr_assert_not_null(file);
    for (; *letters != '\0'; letters++) {
        if (*letters == '?') {
            cr_assert_geq(fputs("-----BEGIN CERTIFICATE-----\nMIIB\n", file),
                          0);
        } else if (*letters == '^') {
            cr_assert_geq(fputs("\xef\xbb\xbf", file), 0);
        } else {
            cr_assert_eq(PEM_write_X509(file, CERT(*letters)), 1);
        }
    }
    cr_assert_eq(fclose(file), 0);
    return path;
}

static const char *
write_key(char letter)
{
    BIO *file = BIO_new_file("key", "w");

    cr_assert_eq(
        PEM_write_bio_PrivateKey(file, KEY(letter), NULL, NULL, 0, NULL, NULL),
        1);
    (void)BIO_free(file);
    return "key";
}

/* Write the list of the first letter, which revokes the others. */
static const char *
write_crl(const char *letters)
{
    BIO *file = BIO_new_file("crl", "w");
    X509_CRL *crl = X509_CRL_new();
    ASN1_TIME *now = X509_gmtime_adj(NULL, 0);

    (void)X509_CRL_set_issuer_name(crl, X509_get_subject_name(CERT(*letters)));
    (void)X509_CRL_set1_lastUpdate(crl, now);
    for (const char *at = letters + 1; *at != '\0'; at++) {
        X509_REVOKED *entry = X509_REVOKED_new();

        (void)X509_REVOKED_set_serialNumber(entry,
                                            X509_get_serialNumber(CERT(*at)));
        (void)X509_REVOKED_set_revocationDate(entry, now);
        (void)X509_CRL_add0_revoked(crl, entry);
    }
    cr_assert_gt(X509_CRL_sign(crl, KEY(*letters), EVP_sha256()), 0);
    cr_assert_eq(PEM_write_bio_X509_CRL(file, crl), 1);
    ASN1_TIME_free(now);
    X509_CRL_free(crl);
    (void)BIO_free(file);
    return "crl";
}

/* The root `r` has signed the server `s`, and the CA `p`. Below `p` are the CA `i` and the client
 * `c`. */
static void
set_up(void)
{
    (void)umask(077);
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chdir(folder), 0);
    MAKE('r', 0);
    MAKE('s', 'r', .is_leaf = true);
    MAKE('p', 'r');
    MAKE('i', 'p');
    MAKE('c', 'i', .is_leaf = true);
}

static void
tear_down(void)
{
    static const char *const files[] = {"ca", "cert", "key", "crl", "system"};

    for (size_t i = 0; i < n_identities; i++) {
        http_tls_free(identities[i]);
    }
    for (size_t i = 0; i < N_CERTS; i++) {
        X509_free(certs[i]);
        EVP_PKEY_free(keys[i]);
    }
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        (void)unlink(files[i]);
    }
    (void)rmdir(folder);
}

TestSuite(contexts, .init = set_up, .fini = tear_down, .timeout = 60);

/* -- handshakes ------------------------------------------------------------ */

static void *
identity_of(bool server, struct rpcrt_tls tls, const char *chain)
{
    void **identity = &identities[n_identities++];
    struct rpcrt__error error;

    if (chain != NULL) {
        tls.cert_file = write_certs("cert", chain);
        tls.key_file = write_key(chain[0]);
    }
    cr_assert_eq(
        (server ? http_tls_new : http_tls_client)(&tls, &error, identity),
        RPCRT_OK, "%s", error.text);
    return *identity;
}

static void *
server_of(const char *trusted, const char *list)
{
    const struct rpcrt_tls tls = {.ca_file = write_certs("ca", trusted),
                                  .crl_file = write_crl(list)};

    return identity_of(true, tls, "s");
}

static void *
client_of(const char *chain)
{
    const struct rpcrt_tls tls = {.ca_file = write_certs("ca", "r")};

    return identity_of(false, tls, chain);
}

struct pair {
    SSL *server;
    SSL *client;
    bool connected;
};

static void
pair_close(struct pair *pair)
{
    /* OpenSSL discards the session of a connection that wasn't shut down. */
    SSL_set_shutdown(pair->server, SSL_SENT_SHUTDOWN);
    SSL_set_shutdown(pair->client, SSL_SENT_SHUTDOWN);
    SSL_free(pair->server);
    SSL_free(pair->client);
}

/* Shake hands, resuming the session of `earlier` if that isn't NULL. Sets `why`. */
static struct pair
pair_of(void *server, void *client, const struct pair *earlier)
{
    struct pair pair = {http_tls_open(server), http_tls_open(client), false};
    BIO *ends[2];
    char byte;

    cr_assert_eq(BIO_new_bio_pair(&ends[0], 0, &ends[1], 0), 1);
    SSL_set_bio(pair.server, ends[0], ends[0]);
    SSL_set_bio(pair.client, ends[1], ends[1]);
    SSL_set_accept_state(pair.server);
    SSL_set_connect_state(pair.client);
    if (earlier != NULL) {
        (void)SSL_set_session(pair.client, SSL_get_session(earlier->client));
    }
    for (int turn = 0; turn < 3; turn++) {
        (void)SSL_read(pair.client, &byte, 1);
        (void)SSL_read(pair.server, &byte, 1);
    }
    ERR_clear_error();
    why[0] = '\0';
    (void)(http_verify_why(pair.server, why) ||
           http_verify_why(pair.client, why));
    pair.connected = SSL_is_init_finished(pair.server) == 1 &&
                     SSL_is_init_finished(pair.client) == 1;
    return pair;
}

#define PAIR(name, ...)                                                        \
    __attribute__((cleanup(pair_close))) struct pair name = pair_of(__VA_ARGS__)

static bool
connects(void *server, void *client)
{
    PAIR(pair, server, client, NULL);

    return pair.connected;
}

/* -- revocation ------------------------------------------------------------ */

#define P_IS_REVOKED                                                           \
    "an authority above the client's certificate (p) is revoked"

Test(contexts, a_renewed_ca_is_a_way_around_its_revoked_certificate)
{
    static const struct {
        const char *trusted;
        const char *sent;
    } cases[] = {{"r", "cipq"}, {"r", "ciqp"}, {"rp", "ciq"},
                 {"rpq", "ci"}, {"rqp", "ci"}, {"rpqi", "c"}};

    MAKE('q', 'r', .twin = 'p');
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        cr_expect(connects(server_of(cases[i].trusted, "rp"),
                           client_of(cases[i].sent)),
                  "case %zu: %s", i, why);
    }
    cr_expect_not(connects(server_of("rpqi", "rpq"), client_of("cipq")));
    cr_expect_str_eq(why, P_IS_REVOKED);
}

Test(contexts, an_expired_ca_or_a_namesake_is_no_way_around)
{
    MAKE('q', 'r', .twin = 'p', .left_s = -60);
    cr_expect_not(connects(server_of("rpqi", "rp"), client_of("cipq")));
    cr_expect_str_eq(why, P_IS_REVOKED);

    MAKE('n', 'r');
    (void)X509_set_subject_name(CERT('n'), X509_get_subject_name(CERT('p')));
    cr_assert_gt(X509_sign(CERT('n'), KEY('r'), EVP_sha256()), 0);
    cr_expect_not(connects(server_of("rpni", "rp"), client_of("c")));
    cr_expect_str_eq(why, P_IS_REVOKED);
}

Test(contexts, the_other_path_must_be_valid_for_the_role)
{
    MAKE('q', 'r', .twin = 'p', .usage = "serverAuth");
    cr_expect_not(connects(server_of("rp", "rp"), client_of("ciq")));
    cr_expect_str_eq(why, P_IS_REVOKED);
}

Test(contexts, a_trusted_leaf_does_not_escape_its_revoked_ca)
{
    MAKE('o', 0);
    MAKE('q', 'o', .twin = 'i'); /* from a root that the server doesn't know */
    cr_expect_not(connects(server_of("rpic", "pi"), client_of("cq")));
    cr_expect_str_eq(
        why, "an authority above the client's certificate (i) is revoked");
}

Test(contexts, revocation_goes_upwards_only_through_ca_file)
{
    cr_expect(connects(server_of("ri", "rp"), client_of("cip")), "%s", why);
}

Test(contexts, cas_that_sign_each_other_do_not_vouch_for_each_other)
{
    MAKE('q', 'i', .twin = 'p');
    MAKE('o', 'r');
    cr_expect_not(connects(server_of("rpqi", "rp"), client_of("c")));
    cr_expect_str_eq(why, P_IS_REVOKED);
    cr_expect(connects(server_of("roqi", "ro"), client_of("c")), "%s", why);
}

Test(contexts, a_root_outlives_its_revoked_cross_signature)
{
    MAKE('o', 0);
    MAKE('x', 'o', .twin = 'r');
    cr_expect(connects(server_of("oxr", "ox"), client_of("cip")), "%s", why);
    cr_expect(connects(server_of("oxrpi", "ox"), client_of("c")), "%s", why);
}

/* -- sessions -------------------------------------------------------------- */

Test(contexts, a_resumed_session_remembers_the_whole_chain)
{
    void *server = server_of("rpi", "r");
    void *client = client_of("c");
    struct rpcrt__serials serials;

    MAKE('q', 'r', .twin = 'p');
    PAIR(first, server, client, NULL);
    PAIR(second, server, client, &first);
    PAIR(third, server, client, &second);
    cr_assert(third.connected && SSL_session_reused(third.server) == 1);
    serials = http_resume_serials(third.server);
    cr_expect_not(http_tls_revokes(server, &serials));
    cr_expect_not(http_tls_revokes(server_of("rpi", "rs"), &serials));
    cr_expect(http_tls_revokes(server_of("rpi", "ic"), &serials));
    cr_expect(http_tls_revokes(server_of("rpi", "pi"), &serials));
    cr_expect(http_tls_revokes(server_of("r", "rp"), &serials));

    /* With two CAs above the trusted one, only the new ca_file can tell. */
    PAIR(fourth, server_of("rpqi", "r"), client, NULL);
    serials = http_resume_serials(fourth.server);
    cr_expect_not(http_tls_revokes(server_of("rpqi", "rp"), &serials));
    cr_expect(http_tls_revokes(server_of("rpqi", "rpq"), &serials));
}

Test(contexts, a_cached_session_ends_before_its_chain)
{
    void *server = server_of("r", "r");
    void *client;

    MAKE('q', 'r', .twin = 'p', .left_s = 600);
    client = client_of("ciq");
    (void)SSL_CTX_set_options(http_tls_context(client), SSL_OP_NO_TICKET);
    (void)SSL_CTX_set_max_proto_version(http_tls_context(client),
                                        TLS1_2_VERSION);
    PAIR(first, server, client, NULL);
    PAIR(second, server, client, &first);
    cr_assert(second.connected && SSL_session_reused(second.server) == 1);
    cr_expect_lt(SSL_SESSION_get_timeout(SSL_get_session(second.server)), 600);
    cr_expect_gt(http_resume_serials(second.server).size, 0);
}

/* -- reloads --------------------------------------------------------------- */

/* Read the files of server_of() again. Returns true if the server has kept its context. */
static bool
keeps_its_context(void *server, bool client_cert_optional)
{
    const struct rpcrt_tls tls = {.ca_file = "ca",
                                  .cert_file = "cert",
                                  .key_file = "key",
                                  .crl_file = "crl",
                                  .client_cert_optional = client_cert_optional};
    const SSL_CTX *old = http_tls_context(server);
    struct rpcrt__error error;
    void *fresh;

    cr_assert_eq(http_tls_new(&tls, &error, &fresh), RPCRT_OK, "%s",
                 error.text);
    http_tls_renew(server, fresh);
    return http_tls_context(server) == old;
}

/* A session resumes by a ticket in TLS 1.3 and 1.2, and from the server's cache without one. */
Test(contexts, a_reload_of_unchanged_files_ends_sessions_but_makes_no_copy)
{
    for (int way = 0; way < 3; way++) {
        void *client = client_of("c");
        void *server = server_of("rpi", "r");

        (void)SSL_CTX_set_max_proto_version(http_tls_context(client),
                                            way == 0 ? TLS1_3_VERSION
                                                     : TLS1_2_VERSION);
        (void)SSL_CTX_set_options(http_tls_context(client),
                                  way == 2 ? SSL_OP_NO_TICKET : 0);
        PAIR(first, server, client, NULL);
        PAIR(before, server, client, &first);
        cr_expect(keeps_its_context(server, false));
        PAIR(after, server, client, &before);
        PAIR(later, server, client, &after);
        cr_assert(before.connected && after.connected && later.connected);
        cr_expect_eq(SSL_session_reused(before.server), 1, "way %d", way);
        cr_expect_eq(SSL_session_reused(after.server), 0, "way %d", way);
        cr_expect_eq(SSL_session_reused(later.server), 1, "way %d", way);
    }
}

Test(contexts, a_reload_notices_each_kind_of_change)
{
    void *server = server_of("rp", "r");

    cr_expect_not(keeps_its_context(server, true));
    cr_expect_not(keeps_its_context(server, false));
    (void)write_certs("ca", "ri");
    cr_expect_not(keeps_its_context(server, false), "another CA");
    (void)write_certs("ca", "rpi");
    cr_expect_not(keeps_its_context(server, false), "a further CA");
    (void)write_certs("ca", "ipr");
    cr_expect_not(keeps_its_context(server, false), "another order");
    (void)write_crl("rp");
    cr_expect_not(keeps_its_context(server, false), "another list");
    (void)write_certs("cert", "sr");
    cr_expect_not(keeps_its_context(server, false), "a longer chain");
    MAKE('t', 'r', .twin = 's', .is_leaf = true);
    (void)write_certs("cert", "tr");
    cr_expect_not(keeps_its_context(server, false), "a renewed certificate");
    cr_expect(keeps_its_context(server, false));
}

/* -- the own certificate --------------------------------------------------- */

Test(contexts, ca_file_completes_the_own_chain_but_adds_no_lone_root)
{
    const struct rpcrt_tls tls = {.ca_file = write_certs("ca", "rpi")};
    void *client = identity_of(false, tls, "c");

    PAIR(pair, server_of("rp", "r"), client, NULL);
    cr_assert(pair.connected, "%s", why);
    cr_expect_eq(sk_X509_num(SSL_get_peer_cert_chain(pair.client)), 1);
}

Test(contexts, joined_files_may_each_begin_with_a_byte_order_mark)
{
    cr_expect(connects(server_of("^s^r", "r"), client_of("c^i^p")), "%s", why);
}

Test(contexts, a_rejected_end_says_what_is_wrong_with_its_certificate)
{
    MAKE('w', 'r', .usage = "serverAuth", .is_leaf = true);
    PAIR(pair, server_of("r", "r"), client_of("w"), NULL);
    cr_expect_str_eq(
        why,
        "the client's certificate (w) is not made for a client (key usage)");
    why[0] = '\0';
    http_verify_append_own(pair.server, why);
    http_verify_append_own(pair.client, why);
    cr_expect_str_eq(why, "; the client's certificate (w) is not made for a "
                          "client (key usage)");
}

/* -- the system's CAs ------------------------------------------------------ */

static void *
system_client(const char *crl_file)
{
    cr_assert_eq(setenv("SSL_CERT_FILE", "system", 1), 0);
    return identity_of(
        false, (struct rpcrt_tls){.ca_file = "system", .crl_file = crl_file},
        NULL);
}

static X509_STORE *
store_of(void *identity)
{
    return SSL_CTX_get_cert_store(http_tls_context(identity));
}

Test(contexts, clients_share_the_bundle_until_it_changes)
{
    void *server = identity_of(true, (struct rpcrt_tls){0}, "s");
    void *plain;
    void *strict;

    (void)write_certs("system", "r");
    strict = system_client(write_crl("rs"));
    plain = system_client(NULL);
    cr_expect_eq(store_of(plain), store_of(strict));
    cr_expect_not(connects(server, strict));
    cr_expect(connects(server, plain), "%s", why);

    (void)write_certs("system", "pi");
    cr_expect_not(connects(server, system_client(NULL)));
    cr_expect_str_eq(
        why,
        "the server's certificate (s) is signed by no authority in system");
    cr_expect(connects(server, plain), "%s", why);
}

Test(contexts, a_reload_shares_a_rewritten_bundle)
{
    const struct rpcrt_tls tls = {.ca_file = write_certs("system", "r")};
    void *client = system_client(NULL);
    struct rpcrt__error error;
    void *fresh;

    cr_assert_eq(rename(write_certs("ca", "r"), "system"), 0);
    cr_assert_eq(http_tls_client(&tls, &error, &fresh), RPCRT_OK);
    http_tls_renew(client, fresh);
    cr_expect_eq(store_of(client), store_of(system_client(NULL)));
}

Test(contexts, only_the_bundle_may_have_a_damaged_certificate)
{
    const struct rpcrt_tls tls = {.ca_file = write_certs("ca", "p?r")};
    const char *expected = "CA file ca: certificate 2 can't be read: ";
    struct rpcrt__error error;
    void *identity;

    cr_assert_eq(http_tls_client(&tls, &error, &identity),
                 RPCRT_FAILED_PRECONDITION);
    cr_expect_eq(strncmp(error.text, expected, strlen(expected)), 0, "%s",
                 error.text);
    (void)write_certs("system", "p?r");
    cr_expect(connects(identity_of(true, (struct rpcrt_tls){0}, "s"),
                       system_client(NULL)),
              "%s", why);
    cr_expect_eq(ERR_peek_error(), 0);
}
