/*
 * Metrics for the store, its disk, and its cluster or replicas. They are
 * limited to the metrics that alerts use, and those that help to diagnose an
 * alert; `kvctl status` shows more.
 *
 * The page is made on an I/O thread, so nothing here may wait for a disk, or
 * take a lock whose holder does.
 *
 * [monitor] means that the caller holds `member->monitor`.
 */
#include "kv/api/kv.h"
#include "kv/api/sampler.h"

/* -- the store and its disk ------------------------------------------------ */

/* Return true unless the store is in another server or etcd, which publish
 * their own metrics. */
static bool
has_own_store(const struct kvs_service *service)
{
    return service->remote == NULL && kvs_etcd_of(service->engine) == NULL;
}

enum rpcrt_code
kvs_metrics_start(struct kvs_service *service, const struct common_log *log,
                  struct common_error *ret_error)
{
    return has_own_store(service) && !service->engine->ops->immediate
               ? kvs_sampler_start(service->engine, log, ret_error,
                                   &service->sampler)
               : RPCRT_OK;
}

/* Get the status of a local store. Returns false if there is none, or if it
 * can't be read. */
static bool
status_get(const struct kvs_service *service, struct kvs_status *ret_status)
{
    struct common_error error;

    if (service->sampler != NULL) {
        return kvs_sampler_get(service->sampler, ret_status);
    }
    return has_own_store(service) &&
           kvs_engine_status(service->engine, &error, ret_status) == RPCRT_OK;
}

static void
add_commits(struct rpcrt_http_metrics *page, const struct kvs_sync *sync)
{
    static const char name[] = "kvd_commit_seconds";

    common_metric_begin(page, name, "summary",
                        "How long the disk took for the last commits.");
    common_metric_value(page, name, "quantile", "0.5",
                        (double)sync->p50_us / 1e6);
    common_metric_value(page, name, "quantile", "0.99",
                        (double)sync->p99_us / 1e6);
    common_counter(page, "kvd_commits_total", "Commits to the disk.",
                   (double)sync->commits);
}

static void
add_store(struct rpcrt_http_metrics *page, const struct kvs_status *status)
{
    common_gauge(page, "kvd_store_revision", "The latest revision.",
                 (double)status->header.revision);
    common_gauge(page, "kvd_store_size_bytes",
                 "Bytes in use, history included.", (double)status->size);
    common_gauge(page, "kvd_store_size_max_bytes",
                 "The most that can be in use.", (double)status->size_max);
    common_gauge(page, "kvd_store_full",
                 "1 while the store refuses whatever would make it grow.",
                 status->full);
    common_gauge(page, "kvd_store_stopped",
                 "1 if the store takes no changes until it is started again.",
                 status->stopped[0] != '\0');
}

/* Add the metrics of a local store and its disk. */
static void
add_own_store(struct rpcrt_http_metrics *page, const struct kvs_status *status)
{
    add_store(page, status);
    if (strcmp(status->engine, "memory") != 0) {
        common_gauge(page, "kvd_disk_free_bytes",
                     "Free bytes on the disk under the store.",
                     (double)status->disk_free);
        common_gauge(page, "kvd_store_gone",
                     "1 if its files were deleted or moved while it runs.",
                     status->gone);
        common_gauge(page, "kvd_store_still_seconds",
                     "How long the store has waited for one write to its disk.",
                     (double)status->still_ms / 1000);
        add_commits(page, &status->sync);
    }
}

static void
add_clients(struct rpcrt_http_metrics *page, const struct kvs_service *service)
{
    common_gauge(page, "kvd_watchers", "Watches that are open.",
                 (double)kvs_hub_watchers(service->hub));
    common_counter(page, "kvd_writes_shed_total",
                   "Writes rejected because the store was overloaded.",
                   (double)atomic_load(&service->overload.n_rejected));
    if (service->leases != NULL) {
        common_gauge(page, "kvd_leases",
                     "Leases whose time this server counts.",
                     (double)kvs_leases_count(service->leases));
    }
}

static void
add_cache(struct rpcrt_http_metrics *page, struct kvs_engine *cached)
{
    Kv__V1__CacheState state = KV__V1__CACHE_STATE__INIT;

    kvs_cache_state(cached, &state);
    common_counter(page, "kvd_cache_hits_total",
                   "Reads that the cache answered.", (double)state.hits);
    common_counter(page, "kvd_cache_misses_total",
                   "Reads that it had to ask the store for.",
                   (double)state.misses);
    common_gauge(page, "kvd_cache_size_bytes", "Bytes in the cache.",
                 (double)state.size);
}

/* -- cluster --------------------------------------------------------------- */

/* Add the metrics that flag members whose data was restored from an old copy,
 * or is in use by two processes. */
static void
add_duplicates(struct rpcrt_http_metrics *page, struct kvs_cluster *cluster,
               const struct kvs_node_state *state)
{
    static const char forgot[] = "kvd_cluster_member_forgot";
    static const char cloned[] = "kvd_cluster_member_cloned";
    const struct kvs_configuration *all = &state->configuration;
    char twin[KVS_ADDRESS_SIZE];
    size_t i;

    common_metric_begin(page, forgot, "gauge",
                        "1 if a member has forgotten within the last hour what "
                        "it had confirmed.");
    for (i = 0; i < all->n; i++) {
        common_metric_value(page, forgot, "member", all->members[i].address,
                            state->peers[i].forgot_ms != 0);
    }
    common_metric_begin(page, cloned, "gauge",
                        "1 while a second program with the data of a member is "
                        "refused.");
    for (i = 0; i < all->n; i++) {
        common_metric_value(
            page, cloned, "member", all->members[i].address,
            kvs_duplicate_find(cluster, all->members[i].id, twin));
    }
}

/* Add the leader's metrics about the other members: silence, lag and stalled
 * replication. */
static void
add_members(struct rpcrt_http_metrics *page, const struct kvs_node_state *state)
{
    static const char silence[] = "kvd_cluster_member_silence_seconds";
    static const char lag[] = "kvd_cluster_member_lag_entries";
    static const char still[] = "kvd_cluster_member_still_seconds";
    const struct kvs_configuration *all = &state->configuration;
    size_t i;

    common_metric_begin(page, silence, "gauge",
                        "How long the leader has not heard of a member.");
    for (i = 0; i < all->n; i++) {
        /* Silence is measured from the election if the leader hasn't heard from
         * the member since then. */
        int64_t heard_ms = state->peers[i].heard_ms > state->leads_ms
                               ? state->peers[i].heard_ms
                               : state->leads_ms;

        if (all->members[i].id != state->id) {
            common_metric_value(page, silence, "member",
                                all->members[i].address,
                                (double)(state->now_ms - heard_ms) / 1000);
        }
    }
    common_metric_begin(page, lag, "gauge",
                        "Committed entries that a member does not have yet.");
    for (i = 0; i < all->n; i++) {
        uint64_t match = state->peers[i].match;

        if (all->members[i].id != state->id) {
            common_metric_value(page, lag, "member", all->members[i].address,
                                match < state->core.commit
                                    ? (double)(state->core.commit - match)
                                    : 0);
        }
    }
    common_metric_begin(page, still, "gauge",
                        "How long a member has got none of the committed "
                        "entries that it lacks.");
    for (i = 0; i < all->n; i++) {
        common_metric_value(page, still, "member", all->members[i].address,
                            (double)state->peers[i].still_ms / 1000);
    }
}

static void
add_cluster(struct rpcrt_http_metrics *page, struct kvs_cluster *cluster)
{
    struct kvs_node_state state;
    bool leads;

    kvs_cluster_last_state(cluster, &state);
    leads = state.role == KV__V1__CLUSTER_ROLE__LEADER;
    common_gauge(page, "kvd_cluster_has_leader",
                 "1 while this member knows who leads.",
                 state.core.leader != 0);
    common_gauge(page, "kvd_cluster_is_leader", "1 while this member leads.",
                 leads);
    common_gauge(page, "kvd_cluster_term", "Grows with each election.",
                 (double)state.core.term);
    common_gauge(page, "kvd_cluster_committed_entry",
                 "The last entry of the log that this member knows to be "
                 "committed.",
                 (double)state.core.commit);
    if (leads) {
        add_members(page, &state);
        add_duplicates(page, cluster, &state);
    }
}

/* -- replicas -------------------------------------------------------------- */

/* Report the other servers named in --of as disconnected replicas. After a
 * promotion without them, the acknowledgement policy doesn't list them.
 * [monitor] */
static void
add_configured_replicas(struct rpcrt_http_metrics *page,
                        const struct kvs_member *member, const char *name)
{
    const char *of = member->options.of == NULL ? "" : member->options.of;
    char address[KVS_ADDRESS_SIZE];

    while (kvs_address_next(&of, address)) {
        if (strcmp(address, member->address) != 0) {
            common_metric_value(page, name, "replica", address, 0);
        }
    }
}

/* Add the primary's metrics about each replica. [monitor] */
static void
add_followers(struct rpcrt_http_metrics *page, const struct kvs_member *member,
              uint64_t revision)
{
    static const char connected[] = "kvd_replica_connected";
    static const char lag[] = "kvd_replica_lag_revisions";
    static const char still[] = "kvd_replica_still_seconds";
    Kv__V1__Follower all[KVS_FOLLOWING_MAX];
    size_t n = kvs_followers_list(member, all);
    size_t i;

    common_metric_begin(page, connected, "gauge",
                        "1 while a replica follows this primary.");
    for (i = 0; i < n; i++) {
        common_metric_value(page, connected, "replica", all[i].address,
                            all[i].connected);
    }
    if (n == 0) {
        add_configured_replicas(page, member, connected);
    }
    common_metric_begin(page, lag, "gauge",
                        "Revisions that a replica does not have yet.");
    for (i = 0; i < n; i++) {
        common_metric_value(page, lag, "replica", all[i].address,
                            revision > all[i].revision
                                ? (double)(revision - all[i].revision)
                                : 0);
    }
    common_metric_begin(page, still, "gauge",
                        "How long a replica has confirmed none of the changes "
                        "that it was sent.");
    for (i = 0; i < n; i++) {
        common_metric_value(page, still, "replica", all[i].address,
                            (double)all[i].still_ms / 1000);
    }
}

static void
add_member(struct rpcrt_http_metrics *page, struct kvs_member *member,
           struct kvs_header header)
{
    bool confirms = kvs_member_confirms(member);
    bool primary;
    bool lost;

    common_monitor_lock(&member->monitor);
    primary = member->epoch != 0;
    lost = member->trouble[0] != '\0';
    common_gauge(page, "kvd_replication_is_primary",
                 "1 while this server is the primary.", primary);
    common_gauge(page, "kvd_replication_takes_changes",
                 "1 while it is, and enough replicas are there to confirm.",
                 primary && confirms);
    if (primary) {
        add_followers(page, member, header.revision);
    }
    common_monitor_unlock(&member->monitor);
    if (!primary) {
        kvs_member_mark(member, &header);
        common_gauge(page, "kvd_replication_has_primary",
                     "1 while this replica follows a primary.", !lost);
        common_gauge(page, "kvd_replication_age_seconds",
                     "How old an answer of this replica can be.",
                     (double)header.age_ms / 1000);
    }
}

void
kvs_metrics_add(void *arg, struct rpcrt_http_metrics *page)
{
    const struct kvs_service *service = arg;
    struct kvs_status status;
    bool has_status = status_get(service, &status);

    if (has_status) {
        add_own_store(page, &status);
    }
    add_clients(page, service);
    if (service->cached != NULL) {
        add_cache(page, service->cached);
    }
    if (service->cluster != NULL) {
        add_cluster(page, service->cluster);
    }
    if (service->member != NULL && has_status) {
        add_member(page, service->member, status.header);
    }
}
