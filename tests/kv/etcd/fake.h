/*
 * A server that answers as etcd does, or not: one that plays what a test has
 * written down for it. And an engine before it.
 */
#ifndef TESTS_ETCD_FAKE_H
#define TESTS_ETCD_FAKE_H

#include "kv/etcd/etcd.h"
#include "kv/etcd/rpc.server.h"
#include "kv/store/model.h"

#include <criterion/criterion.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>

#define FAKE_PREFIX "t/"
#define FAKE_CLUSTER 7u
#define FAKE_STREAMS_MAX 4u

/* What is sent on one stream of changes. */
struct fake_stream {
    const char *const *messages; /* "5a 5b": keys of the space "red" that were
                                    written, each behind its revision of one
                                    digit; "+" behind: it goes on in the next
                                    one; "<9": compacted up to 9; "5?": an
                                    event without its key; NULL ends */
    bool breaks;                 /* behind them; else it stays open */
};

struct fake {
    struct fake_stream streams[FAKE_STREAMS_MAX];
    atomic_uint cluster_id;
    atomic_int revision;  /* the latest, but for what is sent on streams */
    atomic_int compacted; /* so many pages lose their history when a part of
                             them was read */
    atomic_int lost;      /* so many calls end UNAVAILABLE when they are done */
    atomic_int stale;     /* this many replies have an old revision */
    atomic_bool deposed;  /* the Lease service knows no lease */
    atomic_bool silent;   /* Range and Txn wait while this is set */
    atomic_bool full;     /* puts are refused; to delete makes a revision */
    atomic_uint ttl_ms;   /* not 0: each key is a lease, */
    atomic_bool keeps;    /* which is kept alive; else nobody hears of it */
    atomic_uint calls;    /* that came, without the one that finds the store */
    atomic_llong asked;   /* the revision of the last Range */
    atomic_uint n_streams;
    /* If set, Range and Txn fail with this text and code. */
    const char *_Atomic error;
    _Atomic enum rpcrt_code code;
    atomic_uint n_puts;       /* that were sent to be applied */
    const char *other_member; /* an address that the engine gets too, or NULL */
    atomic_ullong starts[FAKE_STREAMS_MAX]; /* the revisions asked for */

    struct rpcrt_server *server;
    char address[64];
    struct kvs_engine *engine;
    struct kvs_pool pool;
};

void fake_start(struct fake *fake);
void fake_stop(struct fake *fake);

/* Put a key, or read one; how it ended. The text stands in ret_error. */
enum rpcrt_code fake_put(struct fake *fake, struct common_error *ret_error);
enum rpcrt_code fake_get(struct fake *fake, struct common_error *ret_error);

#endif
