/*
 * A server link that echoes and a client link, over TLS, and what they were
 * told: for the tests of TLS. Certificates come from services/run/certs.sh.
 */
#ifndef TESTS_TRANSPORT_TLS_PAIR_H
#define TESTS_TRANSPORT_TLS_PAIR_H

#include "rpcrt/native/transport/listen.h"
#include "support/scope.h"
#include "native/nng/link.h"
#include <pthread.h>

#define TLS_PAIR_PATIENCE_MS 20000

/* The path of a file that certs.sh makes; the folder is made if need be. In
 * memory that is used again after 16 calls. */
const char *tls_cert(const char *name);

/* "test/other" means test/other.pem and test/other.key; NULL: none. */
struct rpcrt_tls tls_files(const char *ca, const char *own);

/* Check whether mbedTLS is new enough for TLS 1.3. */
bool tls_has_1_3(void);

struct tls_pair {
    struct rpcrt__tls_identity *server_tls;
    struct rpcrt__server_link *server;
    char address[RPCRT_ADDRESS_SIZE]; /* of the server */

    pthread_mutex_t lock; /* of what was told */
    pthread_cond_t change;
    unsigned n_warnings;
    char warning[RPCRT_TEXT_SIZE]; /* the last */
    enum rpcrt__error_cause cause; /* of that */
    unsigned n_peers;
    char peer_address[RPCRT_ADDRESS_SIZE];
    char peer_name[256]; /* "" for none */
    size_t peer_certificate_size;
    size_t peer_serials_size;
    unsigned n_replies;
    size_t reply_size;
    uint8_t reply_sum; /* of all bytes, to compare */
    unsigned n_down;
    char down[RPCRT_TEXT_SIZE]; /* why, the last time */
};

/* A client of a pair; several may be there at once. */
struct tls_client {
    struct rpcrt__tls_identity *tls;
    struct rpcrt__client_link *link;
    struct rpcrt__error error;
    unsigned n_down; /* of the pair, before the last dial */
};

/* Listen on 127.0.0.1; without certificates if tls is NULL. */
void tls_pair_start(struct tls_pair *pair, const struct rpcrt_tls *tls);
void tls_pair_stop(struct tls_pair *pair);
#define TLS_PAIR(...)                                                          \
    OPEN_AS(tls_pair, tls_pair_start, tls_pair_stop, __VA_ARGS__)

/* Dial, and keep the link if that succeeds. */
enum rpcrt_code tls_client_dial(struct tls_client *client,
                                struct tls_pair *pair, const char *address,
                                const struct rpcrt_tls *tls,
                                const char *server_name);
/* Close the client's link, and dial a new one with the identity that the client has. */
enum rpcrt_code tls_client_redial(struct tls_client *client,
                                  struct tls_pair *pair, const char *address,
                                  const char *server_name);
void tls_client_stop(struct tls_client *client);

/* Like the two functions above, but expect a rejection, whose reason is then in client->error. In
 * TLS 1.3 the server judges a client only after its dial has returned. */
void tls_client_dial_rejected(struct tls_client *client, struct tls_pair *pair,
                              const char *address, const struct rpcrt_tls *tls,
                              const char *server_name);
void tls_client_redial_rejected(struct tls_client *client,
                                struct tls_pair *pair, const char *address,
                                const char *server_name);

/* Wait until the client's link is down, and put the reason into client->error. */
void tls_client_await_down(struct tls_client *client, struct tls_pair *pair);

/* Send a message of a size on a slot, wait for its echo, compare. */
void tls_client_echo(struct tls_client *client, struct tls_pair *pair,
                     unsigned slot, size_t size);

/* Wait until a counter of the pair is so much; false if it takes too long. */
bool tls_pair_await(struct tls_pair *pair, const unsigned *counter,
                    unsigned value);

#endif
