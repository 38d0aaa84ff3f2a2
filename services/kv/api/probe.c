#include "kv/api/probe.h"
#include "common/ids.h"

/* Count one request as waiting, or no longer; `*waits` is the current state. */
static void
waiting_set(struct kvs_unanswered *requests, bool *waits, bool value)
{
    if (value && !*waits) {
        kvs_unanswered_enter(requests);
    } else if (!value && *waits) {
        kvs_unanswered_leave(requests);
    }
    *waits = value;
}

/* -- the probe ------------------------------------------------------------- */

/* Return true if the store answers. */
static bool
store_answers(const struct kvs_prober *prober)
{
    const struct kvs_service *service = prober->service;
    struct kvs_status status;
    struct common_error error;
    bool answers;

    if (service->remote != NULL) {
        return kvs_remote_is_ready(service->remote);
    }
    if (kvs_etcd_of(service->engine) != NULL) {
        answers =
            kvs_engine_status(service->engine, &error, &status) == RPCRT_OK;
        common_daemon_ready(prober->readiness->daemon, answers,
                            COMMON_STORE_UNREACHABLE);
        return answers;
    }
    /* A replica is unfit by its role, and must be fit once it is promoted. */
    if (service->member != NULL && atomic_load(&service->member->epoch) == 0) {
        return true;
    }
    return kvs_engine_confirm(service->engine, NULL, kvs_slice_text("default"),
                              &error) == RPCRT_OK;
}

/* Probe the store. A probe that fails counts as waiting until a later one is
 * answered. Returns true to run again at once, after a late answer. */
static bool
probe_run(void *arg)
{
    struct kvs_prober *prober = arg;
    int64_t began_ms = common_monotonic_ms();

    waiting_set(&prober->probe, &prober->probe_waits, true);
    if (!store_answers(prober)) {
        return false;
    }
    kvs_unanswered_answer(&prober->probe);
    waiting_set(&prober->probe, &prober->probe_waits, false);
    return common_monotonic_ms() - began_ms >= KVS_QUICK_MS;
}

/* -- the verdict ----------------------------------------------------------- */

/* Return true if the probe or the clients' requests are overdue. Time is counted
 * in ticks, so that a pause of the process counts as one. */
static bool
is_overdue(struct kvs_prober *prober, bool queue_waits)
{
    bool probe = kvs_unanswered_tick(&prober->probe, KVS_READINESS_TICK_MS);
    bool overdue;

    waiting_set(&prober->requests, &prober->queue_waits, queue_waits);
    overdue =
        kvs_unanswered_tick(&prober->requests, KVS_READINESS_TICK_MS) || probe;
    if (overdue != prober->overdue) {
        prober->overdue = overdue;
        common_log_text(&prober->readiness->daemon->log,
                        overdue ? RPCRT_LOG_WARNING : RPCRT_LOG_INFO,
                        !overdue ? "this server has no overdue requests now"
                        : probe ? "this server's probe of its store has gone "
                                  "unanswered for five seconds"
                                : "this server's requests have gone unanswered "
                                  "for five seconds");
    }
    return overdue;
}

/* Publish the fitness and the readiness. Always returns false. */
static bool
judge_run(void *arg)
{
    struct kvs_prober *prober = arg;
    const struct kvs_service *service = prober->service;
    struct rpcrt_server_stats stats;
    struct kvs_node_state state;
    bool workers_move;
    bool blocked;

    rpcrt_server_get_stats(prober->server, &stats);
    workers_move = stats.workers_stalled_ms < KVS_READINESS_TICK_MS;
    blocked = is_overdue(prober, !workers_move && stats.calls_queued > 0);
    if (service->member != NULL) {
        common_daemon_ready(prober->readiness->daemon,
                            kvs_member_confirms(service->member),
                            "too few replicas are there to confirm anything");
    } else if (service->cluster != NULL) {
        /* A node that hangs doesn't learn how the others are. */
        kvs_cluster_last_state(service->cluster, &state);
        blocked = kvs_cluster_watch(service->cluster, KVS_READINESS_TICK_MS) ||
                  (blocked && state.others_fit);
        kvs_readiness_tick(prober->readiness,
                           kvs_cluster_take_progress(service->cluster),
                           workers_move);
    }
    atomic_store(&prober->service->is_blocked, blocked);
    kvs_readiness_set_blocked(prober->readiness, blocked);
    return false;
}

/* -- starting and stopping ------------------------------------------------- */

enum rpcrt_code
kvs_prober_start(struct kvs_prober *prober, struct kvs_service *service,
                 struct kvs_readiness *readiness, struct rpcrt_server *server,
                 struct common_error *ret_error)
{
    prober->service = service;
    prober->readiness = readiness;
    prober->server = server;
    if (service->requests == NULL) {
        return RPCRT_OK;
    }
    if (service->cluster == NULL &&
        common_ticker_start(KVS_PROBE_MS, probe_run, prober, ret_error,
                            &prober->probing) != RPCRT_OK) {
        return ret_error->code;
    }
    return common_ticker_start(KVS_READINESS_TICK_MS, judge_run, prober,
                               ret_error, &prober->judging);
}

void
kvs_prober_stop(struct kvs_prober *prober)
{
    common_ticker_stop(prober->judging);
    common_ticker_stop(prober->probing);
}
