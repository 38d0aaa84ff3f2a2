/*
 * Start a store, a payment service or a shop in the test's process, each behind
 * a server of its own. stack.h puts all three together, and daemon_fixture.h
 * starts them as processes. Any failure fails the test.
 */
#ifndef TESTS_SUPPORT_SERVICE_FIXTURE_H
#define TESTS_SUPPORT_SERVICE_FIXTURE_H

#include "kv/api/kv.h"
#include "payment/service.h"
#include "petstore/payment_link.h"
#include "petstore/service.h"
#include "support/tokens.h"

/* -- files ----------------------------------------------------------------- */

/* Return the path of a file in `folder`, or write the file and return its path.
 * The eight latest paths are valid. */
const char *fixture_path(const char *folder, const char *name);
const char *fixture_file(const char *folder, const char *name,
                         const char *text);

/* -- the clock of all payment services and shops in this process ----------- */

/* Let `ms` pass at once. */
void fixture_clock_advance(int64_t ms);

/* Let as much time pass as makes the wall clock show `now_ms`. */
void fixture_clock_set(int64_t now_ms);

/* Make the wall clock wrong by `ms`, but not the monotonic clock. */
void fixture_clock_skew(int64_t ms);

int64_t fixture_now_ms(void);

/* -- servers --------------------------------------------------------------- */

/* NULL or all zero: default options, and a new inproc:// address. */
struct server_setup {
    struct rpcrt_server_options options;
    char address[RPCRT_ADDRESS_SIZE]; /* http:// enables HTTP */
    const struct rpcrt_tls *tls;
};

/* Create a server, and listen once its services are registered. */
struct rpcrt_server *fixture_server_new(const struct server_setup *setup);
void fixture_server_listen(struct rpcrt_server *server,
                           const struct server_setup *setup);

/* Open a channel to a server without TLS. */
struct rpcrt_channel *fixture_channel(const struct rpcrt_server *server);

/* -- a store --------------------------------------------------------------- */

struct kv_fixture {
    struct kvs_service service;
    struct rpcrt_server *server;
};

/* Write `lines` to a file in `folder`, and load it as the store's tokens. The
 * caller frees them. */
struct common_tokens *kv_fixture_tokens(const char *folder,
                                        const struct token_entry *lines);

/* Serve `kv->service`, which the caller has zeroed or filled in. If it has no
 * engine, open one in memory that keeps `history` revisions. */
void kv_fixture_start(struct kv_fixture *kv, uint64_t history,
                      const struct server_setup *setup);

/* Free the server, and close the engine. */
void kv_fixture_stop(struct kv_fixture *kv);

/* Open a service's client of the store. */
struct common_store *
kv_fixture_client(const struct common_store_options *options);

/* -- a payment service ----------------------------------------------------- */

/* The text of a secrets file. */
#define FIXTURE_SECRETS                                                        \
    "one 000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n"

struct payment_fixture {
    struct pay_service service;
    struct pay_secrets *secrets;
    struct rpcrt_server *server;
};

/* Serve `payment->service`, where the caller may have set `hold_for_ms` and a
 * clock. `folder` has the files "secrets" and "tokens". */
void payment_fixture_start(struct payment_fixture *payment, const char *folder,
                           const struct common_store_options *kv,
                           bool with_actors, const struct server_setup *setup);

/* Stop it, and zero the struct. Does nothing if it isn't running. */
void payment_fixture_stop(struct payment_fixture *payment);

/* -- a shop ---------------------------------------------------------------- */

/* Fill in `shop` without starting it, so that the caller can change options. It
 * sells for EUR, hashes passwords cheaply, and doesn't check for clock skew. */
void shop_fixture_open(struct shop_service *shop,
                       const struct common_store_options *kv,
                       const struct shop_payment_options *payment);

/* Serve it. The caller frees the server before shop_fixture_close(). */
struct rpcrt_server *shop_fixture_serve(struct shop_service *shop,
                                        const struct server_setup *setup);

void shop_fixture_close(struct shop_service *shop);

#endif
