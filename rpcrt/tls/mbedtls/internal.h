/*
 * Internals shared by this folder's files: an identity's certificates,
 * and each file's functions. Only these files include mbedTLS. In them,
 * "[locked]" means that the caller holds the lock in lock.h.
 */
#ifndef RPCRT_TLS_MBEDTLS_INTERNAL_H
#define RPCRT_TLS_MBEDTLS_INTERNAL_H

#include "core/list.h"
#include "tls/end.h"
#include "tls/mbedtls/cache.h"
#include "tls/mbedtls/compat.h"
#include "tls/mbedtls/lock.h"
#include "tls/x509/constraints.h"
#include "tls/x509/name_text.h"
#include "tls/x509/pem.h"

#include <mbedtls/pem.h>
#include <mbedtls/ssl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/stat.h>

/* -- files.c --------------------------------------------------------------- */

/* The certificates in a ca_file. */
struct rpcrt__tls_cas {
    mbedtls_x509_crt list;
    bool has_constraints; /* one of them has name constraints */
    bool is_shared; /* the system's CAs; only they use the members below */
    unsigned n_users;
    struct stat file;
};

/* Read a ca_file. If it is the system's and hasn't changed, share the copy that
 * is in use. Returns OK, or FAILED_PRECONDITION or RESOURCE_EXHAUSTED with a
 * message that names the file. */
enum rpcrt_code rpcrt__tls_cas_read(const struct rpcrt_tls *tls,
                                    struct rpcrt__error *ret_error,
                                    struct rpcrt__tls_cas **ret_cas);

/* Release the result of rpcrt__tls_cas_read(). NULL does nothing. */
void rpcrt__tls_cas_release(struct rpcrt__tls_cas *cas);

/* Read a cert_file into an empty chain, and sort it. Fails like rpcrt__tls_cas_read(). */
enum rpcrt_code rpcrt__tls_chain_read(const struct rpcrt_tls *tls,
                                      mbedtls_x509_crt *chain,
                                      struct rpcrt__error *ret_error);

/* Append a certificate to a list, even if it has unknown critical extensions. Returns an mbedTLS
 * error code. [locked] */
int rpcrt__tls_parse_certificate(mbedtls_x509_crt *list, const uint8_t *der,
                                 size_t size);

/* Decode the PEM block at `*block` into `pem`, which owns the result. Set `*block` to the next
 * block that starts with `begin`, or to NULL. Returns an mbedTLS error code. */
int rpcrt__tls_decode_block(char **block, const char *begin, const char *end,
                            mbedtls_pem_context *pem, uint8_t **ret_der,
                            size_t *ret_size);

/* -- signers.c ------------------------------------------------------------- */

struct rpcrt__tls_certs;

/* A configuration, with its own copy of the identity's key if that has one. */
struct rpcrt__tls_signer {
    struct rpcrt__list node;
    unsigned n_handshakes; /* those that may still sign with `key` */
    mbedtls_pk_context key;
    mbedtls_ssl_config config;
};

struct rpcrt__tls_signers {
    struct rpcrt__tls_signer first;
    struct rpcrt__pem pem; /* the key's text; empty if it needs no copies */
    unsigned n_max;
    pthread_mutex_t lock;   /* guards the fields below, and `n_handshakes` */
    struct rpcrt__list all; /* the least recently taken first */
    unsigned n;
};

void rpcrt__tls_signers_init(struct rpcrt__tls_signers *signers);
void rpcrt__tls_signers_fini(struct rpcrt__tls_signers *signers);

/* Take ownership of the text from which the first signer's key was parsed. */
void rpcrt__tls_signers_adopt(struct rpcrt__tls_signers *signers,
                              struct rpcrt__pem *pem);

/* Choose the signer for a handshake, and release it when that is over. Its
 * configuration stays valid as long as `certs`. Releasing NULL does nothing. */
struct rpcrt__tls_signer *
rpcrt__tls_signer_take(struct rpcrt__tls_certs *certs);
void rpcrt__tls_signer_release(struct rpcrt__tls_certs *certs,
                               struct rpcrt__tls_signer *signer);

/* -- identity.c ------------------------------------------------------------ */

/* The contents of an identity's files. Connections on many threads share the
 * struct. After loading, only mbedTLS writes to it (lock.h), except for
 * `refs`, and for `signers` and `sessions`, which have locks. The last reference frees
 * it. */
struct rpcrt__tls_certs {
    atomic_uint refs;
    bool server;
    bool has_ca;
    bool has_cert;
    bool client_cert_optional;
    char *ca_file;                         /* NULL without CAs */
    char *cert_file;                       /* NULL without a certificate */
    struct rpcrt__tls_cas *cas;            /* NULL without CAs */
    mbedtls_x509_crl crl;                  /* empty without crl_file */
    struct rpcrt__tls_revocation *revoked; /* sorted by serial number */
    size_t n_revoked;
    mbedtls_x509_crt cert;
    struct rpcrt__tls_signers signers;
    struct rpcrt__tls_cache sessions;
};

/* Return the identity's current certificates with a new reference.
 * rpcrt__tls_certs_unref() drops it, and accepts NULL. */
struct rpcrt__tls_certs *
rpcrt__tls_certs_of(struct rpcrt__tls_identity *identity);
void rpcrt__tls_certs_unref(struct rpcrt__tls_certs *certs);

/* -- config.c -------------------------------------------------------------- */

/* Set the protocol versions, the algorithms and the check of client certificates in a signer's
 * configuration. Returns an mbedTLS error code. [locked] */
int rpcrt__tls_config_init(struct rpcrt__tls_certs *certs,
                           struct rpcrt__tls_signer *signer);

/* -- crl.c ----------------------------------------------------------------- */

/* Read a file of revocation lists, each of which must be signed by one of
 * certs->cas. Returns OK, or FAILED_PRECONDITION or RESOURCE_EXHAUSTED with a
 * message that names the file. */
enum rpcrt_code rpcrt__tls_crl_read(struct rpcrt__tls_certs *certs,
                                    const char *path, const char *text,
                                    struct rpcrt__error *ret_error);

/* Return true if a certificate is in one of the revocation lists, even an
 * expired one. A trusted CA below a revoked CA counts as well, unless a valid
 * CA has certified it too. `issuer` is a whole DER element, and `serial` is
 * only an element's contents. */
bool rpcrt__tls_crl_lists(const struct rpcrt__tls_certs *certs,
                          const uint8_t *issuer, size_t issuer_size,
                          const uint8_t *serial, size_t serial_size);

/* Return `crt` if it is revoked. If `crt` is a trusted CA below a revoked CA,
 * and no valid CA has certified it too, return the revoked CA. Otherwise return
 * NULL. */
const mbedtls_x509_crt *
rpcrt__tls_find_revoked(const struct rpcrt__tls_certs *certs,
                        const mbedtls_x509_crt *crt);

/* -- serials.c ------------------------------------------------------------- */

/* Append a certificate's issuer and serial number to `serials`. Returns false
 * if out of memory. */
bool rpcrt__tls_serials_add(struct rpcrt__serials *serials,
                            const mbedtls_x509_crt *crt);

/* Return true if the lists in `certs` revoke any certificate of the chain in
 * `serials`, or if `serials` is malformed. */
bool rpcrt__tls_certs_revoke(const struct rpcrt__tls_certs *certs,
                             const struct rpcrt__serials *serials);

/* -- verify.c -------------------------------------------------------------- */

#define RPCRT__TLS_PATH_MAX (MBEDTLS_X509_MAX_INTERMEDIATE_CA + 2u)

/* The checks of a peer's certificate, and their result. */
struct rpcrt__tls_verify {
    bool server;      /* the peer is the server */
    bool by_ip;       /* the peer's certificate must carry `ip` */
    uint8_t ip[16];   /* in network order */
    size_t ip_size;   /* 4 or 16 */
    const char *name; /* the expected name; NULL: any */
    const char *ca_file;
    const struct rpcrt__tls_certs *certs;
    const mbedtls_x509_crt_profile *profile; /* the accepted algorithms */
    struct rpcrt__tls_retry *retry; /* set while retry.c repeats the step;
                                       else NULL */
    /* The path from the peer's certificate upwards, and mbedTLS's flags for each certificate.
     * After a failed handshake the pointers are invalid. */
    mbedtls_x509_crt *path[RPCRT__TLS_PATH_MAX];
    uint32_t flags[RPCRT__TLS_PATH_MAX];
    unsigned n_path;
    char why[RPCRT_TEXT_SIZE];     /* why the certificate was rejected, or "" */
    struct rpcrt__serials serials; /* the chain's serials, which the connection
                                      frees */
    int64_t not_before_s;          /* start of the whole chain's validity, in
                                      seconds since 1970 */
    int64_t not_after_s;           /* end of the chain's validity; 0 until a
                                      certificate is recorded */
};

/* Initialise the verification of a peer. `name` is the host name or IP address
 * that its certificate must carry, or NULL. Set `server` if the peer is the
 * server. */
void rpcrt__tls_verify_init(struct rpcrt__tls_verify *verify, bool server,
                            const char *name, const char *ca_file);

/* Run the checks that mbedTLS lacks on verify->path, and describe all faults in verify->why.
 * `flags` has mbedTLS's flags for the whole path. Returns them, with ours added. [locked] */
uint32_t rpcrt__tls_verify_path(struct rpcrt__tls_verify *verify,
                                uint32_t flags);

/* Return true if a leaf certificate's key usages allow it to be used by a
 * server, or by a client if `server` is false. */
bool rpcrt__tls_is_made_for(const mbedtls_x509_crt *crt, bool server);

/* Copy the first common name of a certificate's subject. Returns false if there
 * is none, or if it is too long or isn't printable ASCII or UTF-8. */
bool rpcrt__tls_common_name(const mbedtls_x509_crt *crt,
                            char ret_name[RPCRT__TLS_NAME_SIZE]);

/* -- verify_text.c --------------------------------------------------------- */

/* A certificate that is being checked. */
struct rpcrt__tls_subject {
    struct rpcrt__tls_verify *verify;
    unsigned depth;
    const mbedtls_x509_crt *crt;
    struct rpcrt__x509 x509;
    uint32_t faults; /* the flags of the faults described so far */
};

/* Record a fault, and begin its description. The first fault names the certificate. */
void rpcrt__tls_add_fault(struct rpcrt__tls_subject *subject, uint32_t flag,
                          const char *description);

/* Describe the faults that mbedTLS has found. */
void rpcrt__tls_describe_flags(struct rpcrt__tls_subject *subject,
                               uint32_t flags);

/* Describe how `name` violates the name constraints of `ca`. */
void rpcrt__tls_describe_violation(struct rpcrt__tls_subject *subject,
                                   const mbedtls_x509_crt *ca,
                                   const struct rpcrt__der *name,
                                   enum rpcrt__verdict verdict);

/* Append " (NAME) can't be read: CAUSE" for a certificate. The name is omitted
 * if `der` has none, or `size` is 0. */
void rpcrt__tls_append_unreadable(char text[RPCRT_TEXT_SIZE],
                                  const uint8_t *der, size_t size, int error);

/* Append " critical extension OID, which is not supported" to `text`. */
void rpcrt__tls_append_critical(char text[RPCRT_TEXT_SIZE],
                                const struct rpcrt__der *id);

/* If verify->why is still empty after a failed handshake, fill it from
 * mbedTLS's `flags`. These include checks that mbedTLS makes after verifying
 * the chain. */
void rpcrt__tls_verify_usage(struct rpcrt__tls_verify *verify, uint32_t flags);

/* Write "has expired on DATE" or "is not yet valid, but from DATE" for a
 * certificate, according to the local clock. Returns false if its dates are
 * valid. */
bool rpcrt__tls_dates_text(const mbedtls_x509_crt *crt,
                           char text[RPCRT_TEXT_SIZE]);

/* -- path.c ---------------------------------------------------------------- */

/* The verify callback for mbedtls_ssl_set_verify(). `arg` is a struct rpcrt__tls_verify. */
int rpcrt__tls_verify_cb(void *arg, mbedtls_x509_crt *crt, int depth,
                         uint32_t *flags);

/* Return true if the issuer name of `crt` equals the subject of `ca`. This
 * doesn't check the signature. */
bool rpcrt__tls_names_issuer(const mbedtls_x509_crt *crt,
                             const mbedtls_x509_crt *ca);

/* Reorder a chain so that each certificate's issuer directly follows it, until
 * an issuer is missing or a limit on signature checks is reached. The first
 * certificate stays first. Returns true if the order has changed. [locked] */
bool rpcrt__tls_sort_chain(mbedtls_x509_crt *crt);

/* -- retry.c --------------------------------------------------------------- */

/* A Certificate message whose "critical" flags are cleared, and a copy of the original. */
struct rpcrt__tls_retry {
    uint8_t *message;
    const uint8_t *original;
    size_t size;
};

/* Call mbedtls_ssl_handshake_step(), and let certificates with critical extensions reach the
 * verify callback. [locked] */
int rpcrt__tls_verify_step(struct rpcrt__tls_verify *verify,
                           mbedtls_ssl_context *ssl);

/* Restore the "critical" flags in the Certificate message and in its parsed
 * chain. Returns false if no retry has cleared them. */
bool rpcrt__tls_restore_chain(struct rpcrt__tls_verify *verify,
                              mbedtls_x509_crt *crt);

/* -- session.c ------------------------------------------------------------- */

/* Narrow the chain's validity period in `verify` to the dates of its
 * certificate `crt`. */
void rpcrt__tls_note_dates(struct rpcrt__tls_verify *verify,
                           const mbedtls_x509_crt *crt);

/* One connection's session. The connection sets the first five members, and frees `offered`. */
struct rpcrt__tls_resumption {
    struct rpcrt__tls_certs *certs;
    unsigned epoch; /* of their cache, when the connection began */
    mbedtls_ssl_context *ssl;
    const struct rpcrt__tls_verify *verify;
    const struct rpcrt__mbedtls_steps *steps;
    struct rpcrt__tls_session *offered; /* the cached session that the client
                                           offers to resume, or NULL */
    struct rpcrt__tls_session
        peer; /* the peer's certificate, name and serials; the parts are
                 borrowed */
    char name[RPCRT__TLS_NAME_SIZE]; /* storage for the name in `peer`, after a
                                        full handshake */
    bool has_key; /* client: `key` is set, so the session can be cached */
    uint8_t key[RPCRT__TLS_KEY_SIZE];
    uint64_t expires_ns; /* client: when a new session expires */
};

/* Have a server issue and accept tickets. */
void rpcrt__tls_resumption_configure(mbedtls_ssl_config *config);

/* Make a client offer its cached session for this server, if it has one.
 * [locked] */
void rpcrt__tls_resumption_offer(struct rpcrt__tls_resumption *resumption,
                                 const char *name, const char *address);

/* Set the connection whose handshake step this thread runs next, for the ticket
 * callbacks. */
void rpcrt__tls_resumption_enter(struct rpcrt__tls_resumption *resumption);

/* Record the peer at the end of a handshake. Returns false if mbedTLS has resumed a session that
 * wasn't checked. */
bool rpcrt__tls_resumption_finish(struct rpcrt__tls_resumption *resumption);

/* Cache a client's session, if it has a ticket. [locked] */
void rpcrt__tls_resumption_keep(struct rpcrt__tls_resumption *resumption);

/* Fill in the peer's verified certificate, its name and its serials, if it has a certificate. */
void rpcrt__tls_resumption_peer(const struct rpcrt__tls_resumption *resumption,
                                struct rpcrt__peer_info *info);

/* -- text.c ---------------------------------------------------------------- */

/* The details of a failed handshake, from which its message is built. */
struct rpcrt__tls_failure {
    int error;       /* an mbedTLS error code */
    bool server;     /* we are the server */
    unsigned alert;  /* the peer's fatal alert, if `error` reports one */
    bool cert_asked; /* client: the server asked for a certificate */
    const mbedtls_x509_crt *own; /* our own certificate, or NULL */
    const char *why;             /* the reason from verifying the peer, or "" */
    const uint8_t *first;        /* the first bytes that the peer sent */
    size_t n_first;
};

/* Write the message for a failed handshake, from the peer's first bytes or
 * alert, `why`, or the error code. Returns the cause. */
enum rpcrt__error_cause
rpcrt__tls_failure_text(const struct rpcrt__tls_failure *failure,
                        char text[RPCRT_TEXT_SIZE]);

#endif
