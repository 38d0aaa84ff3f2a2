/*
 * Probes the server, and publishes its readiness and fitness. One rule decides
 * the fitness at every level: see store/unanswered.h. It applies to the server's
 * own probe, and to the clients' quick requests.
 *
 *    level                the probe
 *    single server        reads a key
 *    primary              reads a key, which the replicas must confirm
 *    cache                asks its store whether that is ready
 *    etcd                 reads etcd's status
 *    cluster member       reads in the node, which needs the verdict for itself
 *
 * A store in memory never waits, so it has no probe.
 */
#ifndef KV_API_PROBE_H
#define KV_API_PROBE_H

#include "common/ticker.h"
#include "kv/api/kv.h"
#include "kv/api/readiness.h"

/* All zero is a prober that hasn't started. */
struct kvs_prober {
    struct kvs_unanswered requests; /* for kvs_service.requests */
    struct kvs_unanswered probe;
    struct kvs_service *service;
    struct kvs_readiness *readiness;
    struct rpcrt_server *server;
    struct common_ticker *probing; /* may wait for a disk or a peer */
    struct common_ticker *judging; /* never waits for either */
    bool probe_waits;              /* only for `probing` */
    bool queue_waits;              /* only for `judging` */
    bool overdue;                  /* the same; the log has reported it */
};

/* Start probing, once the server listens. Returns OK or RESOURCE_EXHAUSTED. */
enum rpcrt_code kvs_prober_start(struct kvs_prober *prober,
                                 struct kvs_service *service,
                                 struct kvs_readiness *readiness,
                                 struct rpcrt_server *server,
                                 struct common_error *ret_error);

/* Stop probing, before the server is freed. Waits for a running probe. */
void kvs_prober_stop(struct kvs_prober *prober);

#endif
