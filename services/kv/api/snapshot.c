/*
 * The handler of Snapshot, which streams the whole store for a backup. It
 * occupies a thread, but holds the engine only while it reads one part.
 *
 * A server that has lost contact with the others still sends its store, because
 * that may be the newest copy left, but marks it as possibly stale.
 */
#include "common/ids.h"
#include "kv/api/kv.h"
#include "kv/v1/maintenance.server.h"
#include "text/truncate.h"

#include <poll.h>
#include <stdio.h>

/* The age at which a store without a leader or primary counts as out of date.
 * Also the longest wait for a stalled disk. */
#define OUTDATED_MS 60000
/* The age at which a replica counts as behind. A healthy replica hears from its
 * primary many times within this period. */
#define BEHIND_MS 4000
/* How long a replica that has just started is given to find its primary. */
#define STARTUP_WAIT_MS 10000
/* The duration of a single write after which the disk may be hanging. */
#define STALL_MS 1000
#define POLL_MS 20

/* Why a snapshot may be stale, and whether it counts as out of date. */
struct staleness {
    char why[COMMON_ERROR_SIZE]; /* why changes may be missing; empty: no
                                    warning */
    bool outdated;
};

/* Record that the store may be stale because of `why`. `age_ms` is the time
 * since it was last known to be up to date, or KVS_AGE_UNKNOWN. */
static void
staleness_set(struct staleness *staleness, int64_t age_ms, const char *why)
{
    staleness->outdated = age_ms >= OUTDATED_MS;
    if (age_ms == KVS_AGE_UNKNOWN) {
        (void)snprintf(staleness->why, sizeof(staleness->why), "%s", why);
    } else {
        (void)rpcrt__text_fit(
            staleness->why, sizeof(staleness->why),
            snprintf(staleness->why, sizeof(staleness->why),
                     "it was last known to be up to date %lld s ago: %s",
                     (long long)(age_ms / 1000), why));
    }
}

/* Fill in `staleness` for a cluster member. A member that can confirm that it
 * has the latest state is not stale. */
static void
cluster_check(struct kvs_node *node, struct staleness *staleness)
{
    struct common_error error;
    struct kvs_node_state state;

    if (kvs_engine_confirm(kvs_node_engine(node), NULL, kvs_slice_text(""),
                           &error) == RPCRT_OK) {
        return;
    }
    kvs_node_get_state(node, &state);
    if (state.role == KV__V1__CLUSTER_ROLE__OUT) {
        staleness_set(staleness, KVS_AGE_UNKNOWN,
                      state.stopped[0] == '\0'
                          ? "this member was removed from its cluster"
                          : error.text);
    } else if (state.role != KV__V1__CLUSTER_ROLE__NEW) {
        staleness_set(staleness,
                      state.current_ms == 0 ? KVS_AGE_UNKNOWN
                                            : state.now_ms - state.current_ms,
                      error.text);
    }
}

/* Fill in `staleness` for a replica. A replica that is connected to its primary
 * may be behind, but is out of date only if its age is still unknown. */
static void
replica_check(struct kvs_member *member, const struct rpcrt_ctx *ctx,
              struct staleness *staleness)
{
    int64_t until_ms = common_monotonic_ms() + STARTUP_WAIT_MS;
    char follow_error[COMMON_ERROR_SIZE];
    char why[COMMON_ERROR_SIZE];
    uint32_t age_ms = kvs_member_age(member, follow_error);

    while (age_ms == KVS_AGE_UNKNOWN && common_monotonic_ms() < until_ms &&
           !rpcrt_ctx_cancelled(ctx)) {
        (void)poll(NULL, 0, POLL_MS);
        age_ms = kvs_member_age(member, follow_error);
    }
    if (age_ms != 0 && follow_error[0] != '\0') {
        (void)rpcrt__text_fit(why, sizeof(why),
                              snprintf(why, sizeof(why),
                                       "this replica follows no primary: %s",
                                       follow_error));
        staleness_set(staleness, age_ms, why);
    } else if (age_ms >= BEHIND_MS) {
        staleness_set(staleness, age_ms,
                      "this replica has not caught up with its primary");
        staleness->outdated = age_ms == KVS_AGE_UNKNOWN;
    }
}

/* Wait while a write is stalled, and fail `ctx` if that lasts too
 * long. A snapshot queues behind the current write, so on a hung disk it would
 * never finish, and the missing backup would go unreported. It passes a write
 * that waits for disk space. */
static enum rpcrt_code
disk_await(struct kvs_engine *engine, struct rpcrt_ctx *ctx)
{
    struct common_error error;
    struct kvs_status status;

    while (kvs_engine_status_for(engine, ctx, &error, &status) == RPCRT_OK) {
        if (status.still_ms < STALL_MS || kvs_engine_lacks_space(engine)) {
            return RPCRT_OK;
        }
        if (status.still_ms >= OUTDATED_MS || rpcrt_ctx_cancelled(ctx)) {
            return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE,
                                  "%s: the store has waited %u s for one write",
                                  kvs_engine_lacks_memory(engine)
                                      ? "out of memory"
                                      : "the disk hangs",
                                  status.still_ms / 1000);
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    return kvs_message_error(ctx, &error);
}

enum rpcrt_code
kvs_snapshot_serve(void *self, struct rpcrt_ctx *ctx,
                   const Kv__V1__SnapshotRequest *request)
{
    const struct kvs_service *service = self;
    struct staleness staleness = {.outdated = false};
    struct kvs_snapshot parts;
    struct common_error error;
    enum rpcrt_code code = disk_await(service->engine, ctx);

    (void)request;
    if (code != RPCRT_OK) {
        return code;
    }
    if (service->cluster != NULL) {
        cluster_check(service->cluster->node, &staleness);
    } else if (service->member != NULL) {
        replica_check(service->member, ctx, &staleness);
    }
    code = kvs_snapshot_init(&parts, service->engine, &error);
    code = code == RPCRT_OK ? code : kvs_message_error(ctx, &error);
    while (code == RPCRT_OK && !parts.part.last) {
        code = kvs_snapshot_next(&parts, &error);
        parts.part.outdated = staleness.outdated ? staleness.why : "";
        parts.part.behind = staleness.outdated ? "" : staleness.why;
        code = code == RPCRT_OK
                   ? kv_maintenance_snapshot_reply(ctx, &parts.part)
                   : kvs_message_error(ctx, &error);
        staleness.why[0] = '\0'; /* only the first part carries the warning */
    }
    kvs_snapshot_fini(&parts);
    return code;
}
