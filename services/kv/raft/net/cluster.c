#include "kv/raft/net/cluster.h"
#include "common/certificates.h"
#include "common/ids.h"

#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define ELECTION_MS 500u
#define HEARTBEAT_MS 100u
#define GIVE_UP_MS 10000u
#define LOG_ENTRIES 10000u
/* The worker's longest sleep, so that a long heartbeat interval doesn't look
 * like a hang. */
#define SLEEP_MS_MAX 1000

void
kvs_cluster_log(const struct kvs_cluster *cluster, enum rpcrt_log_level level,
                const char *format, ...)
{
    char line[RPCRT_TEXT_SIZE + KVS_ADDRESS_SIZE + 96];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    cluster->options.log(cluster->options.arg, level, line);
}

/* -- kvs_node_world callbacks ---------------------------------------------- */

static int64_t
world_now_us(void *arg)
{
    (void)arg;
    return kvs_now_us(CLOCK_BOOTTIME);
}

static uint32_t
world_random(void *arg)
{
    (void)arg;
    return randombytes_random();
}

static void
world_fetch(void *arg, uint64_t peer, uint64_t number)
{
    struct kvs_cluster *cluster = arg;

    common_monitor_lock(&cluster->work);
    cluster->fetch_peer = peer;
    cluster->fetch_number = number;
    common_monitor_signal(&cluster->work);
    common_monitor_unlock(&cluster->work);
}

static void
world_wake(void *arg)
{
    struct kvs_cluster *cluster = arg;

    common_monitor_lock(&cluster->work);
    if (!cluster->woken) {
        cluster->woken = true;
        common_monitor_signal(&cluster->work);
    }
    common_monitor_unlock(&cluster->work);
}

static void
world_log(void *arg, enum rpcrt_log_level level, const char *line)
{
    const struct kvs_cluster *cluster = arg;

    cluster->options.log(cluster->options.arg, level, line);
}

/* -- threads --------------------------------------------------------------- */

static void
health_report(const struct kvs_cluster *cluster, enum kvs_node_health health,
              enum kvs_node_fitness fitness)
{
    if (cluster->options.on_health != NULL) {
        cluster->options.on_health(cluster->options.arg, health, fitness);
    }
}

/* Give the learners that have caught up their vote. The AddMember call can't be
 * relied on for that, because it ends when the leader changes. */
static void
learners_promote(struct kvs_cluster *cluster,
                 const struct kvs_configuration *configuration)
{
    struct common_error error;
    bool done;

    for (size_t i = 0; i < configuration->n; i++) {
        const struct kvs_peer *member = &configuration->members[i];

        if (!member->voter &&
            kvs_node_add_member(cluster->node, member->id, NULL, &error,
                                &done) != RPCRT_OK) {
            return; /* The worker's next run tries again. */
        }
    }
}

static void *
worker_main(void *arg)
{
    struct kvs_cluster *cluster = arg;
    enum kvs_node_health reported = KVS_NODE_NEW;
    enum kvs_node_fitness fitness = KVS_NODE_UNFIT;
    struct kvs_node_state state;
    bool ending = false;

    while (!ending) {
        int64_t wait_ms = kvs_node_work(cluster->node) - common_monotonic_ms();
        enum kvs_node_health health = kvs_node_health(cluster->node);
        uint64_t leader_term = kvs_node_leads(cluster->node);

        kvs_node_drop_abandoned(cluster->node);
        kvs_node_get_state(cluster->node, &state);
        if (leader_term != 0) {
            learners_promote(cluster, &state.configuration);
        }
        if (health != reported || state.fitness != fitness) {
            reported = health;
            fitness = state.fitness;
            health_report(cluster, health, fitness);
        }
        if (kvs_node_probe_reads(cluster->node)) {
            atomic_store(&cluster->progress, true);
        }
        wait_ms = wait_ms < SLEEP_MS_MAX ? wait_ms : SLEEP_MS_MAX;

        common_monitor_lock(&cluster->work);
        cluster->state = state;
        cluster->still_ms = 0;
        if (cluster->leader_term != leader_term) {
            cluster->leader_term = leader_term;
            common_monitor_signal(&cluster->work);
        }
        if (!cluster->woken && !cluster->ending && wait_ms > 0) {
            (void)common_monitor_wait(&cluster->work, (uint32_t)wait_ms);
        }
        cluster->woken = false;
        ending = cluster->ending;
        common_monitor_unlock(&cluster->work);
    }
    return NULL;
}

/* Stop the lease timers of term `lease_term`, and start them for `leader_term`;
 * 0 skips either step. A member that is re-elected must stop the old term's
 * timers first. */
static void
lease_timers_switch(struct kvs_cluster *cluster, uint64_t lease_term,
                    uint64_t leader_term)
{
    if (lease_term != 0) {
        kvs_node_set_lease_term(cluster->node, 0);
        cluster->options.on_serving(cluster->options.arg, false);
    }
    if (leader_term != 0) {
        kvs_node_set_lease_term(cluster->node, leader_term);
        cluster->options.on_serving(cluster->options.arg, true);
    }
}

/* Run the long tasks that would delay the worker's heartbeats: loading all
 * leases on becoming leader, fetching a snapshot, and reporting moves. The
 * first two never compete, because a member that needs a snapshot can't be the
 * leader. */
static void *
helper_main(void *arg)
{
    struct kvs_cluster *cluster = arg;
    uint64_t lease_term = 0; /* term for which the lease timers run; 0: none */
    int64_t moves_checked_ms = 0;
    bool ending = false;

    while (!ending) {
        uint64_t leader_term;
        uint64_t peer;
        uint64_t number;

        common_monitor_lock(&cluster->work);
        if (cluster->leader_term == lease_term && cluster->fetch_number == 0 &&
            !cluster->ending) {
            (void)common_monitor_wait(&cluster->work, 1000);
        }
        ending = cluster->ending;
        leader_term = ending ? 0 : cluster->leader_term;
        peer = cluster->fetch_peer;
        number = ending ? 0 : cluster->fetch_number;
        cluster->fetch_number = 0;
        common_monitor_unlock(&cluster->work);
        if (leader_term != lease_term) {
            lease_timers_switch(cluster, lease_term, leader_term);
            lease_term = leader_term;
        }
        if (number != 0) {
            kvs_copy_fetch(cluster, peer, number);
        }
        if (!ending &&
            common_monotonic_ms() - moves_checked_ms > KVS_MOVE_CHECK_MS) {
            moves_checked_ms = common_monotonic_ms();
            kvs_cluster_follow_moves(cluster);
        }
    }
    return NULL;
}

/* -- opening and closing --------------------------------------------------- */

static uint32_t
or_default(uint64_t value, uint32_t otherwise)
{
    return value == 0 ? otherwise : (uint32_t)value;
}

static enum rpcrt_code
node_open(struct kvs_cluster *cluster, struct common_error *ret_error)
{
    const struct kvs_cluster_options *options = &cluster->options;
    const struct kvs_node_world world = {.now_us = world_now_us,
                                         .random = world_random,
                                         .send = kvs_cluster_send,
                                         .address = kvs_cluster_address,
                                         .fetch = world_fetch,
                                         .wake = world_wake,
                                         .log = world_log,
                                         .arg = cluster};
    struct kvs_node_options node = {
        .core = kvs_core_find(options->core),
        .store = options->store,
        .address = cluster->address,
        .election_ms = (uint32_t)options->election_ms,
        .heartbeat_ms = or_default(options->heartbeat_ms, HEARTBEAT_MS),
        .give_up_ms = or_default(options->give_up_ms, GIVE_UP_MS),
        .log_entries =
            options->log_entries == 0 ? LOG_ENTRIES : options->log_entries};

    if (node.core == NULL) {
        return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "this kvd has no such core");
    }
    if (kvs_log_open(options->directory, options->log_size_max, ret_error,
                     &node.log) != RPCRT_OK) {
        return ret_error->code;
    }
    if (kvs_node_open(&node, &world, ret_error, &cluster->node) != RPCRT_OK) {
        return ret_error->code;
    }
    kvs_node_get_state(cluster->node, &cluster->state);
    cluster->id = cluster->state.id;
    return RPCRT_OK;
}

/* Create the server for other members. */
static enum rpcrt_code
server_make(struct kvs_cluster *cluster, struct common_error *ret_error)
{
    const struct rpcrt_server_options options = {
        .log = cluster->options.log, .log_arg = cluster->options.arg};

    return rpcrt_server_new(&options, &cluster->server) == RPCRT_OK &&
                   kvs_auth_install(&cluster->auth, cluster->options.tokens,
                                    cluster->server) == RPCRT_OK &&
                   kvs_peers_serve(cluster) == RPCRT_OK
               ? RPCRT_OK
               : common_error_no_memory(ret_error);
}

enum rpcrt_code
kvs_cluster_open(const struct kvs_cluster_options *options,
                 struct common_error *ret_error,
                 struct kvs_cluster **ret_cluster)
{
    struct kvs_cluster *cluster = calloc(1, sizeof(*cluster));
    size_t i;

    if (cluster == NULL || !common_monitor_init(&cluster->work)) {
        free(cluster);
        return common_error_no_memory(ret_error);
    }
    cluster->options = *options;
    randombytes_buf(&cluster->start, sizeof(cluster->start));
    cluster->start |= 1; /* 0 means that no start number is known. */
    cluster->options.election_ms =
        or_default(options->election_ms, ELECTION_MS);

    (void)pthread_mutex_init(&cluster->links_lock, NULL);
    for (i = 0; i < KVS_LINKS_MAX; i++) {
        (void)pthread_mutex_init(&cluster->links[i].lock, NULL);
    }
    if (server_make(cluster, ret_error) != RPCRT_OK ||
        node_open(cluster, ret_error) != RPCRT_OK) {
        kvs_cluster_free(cluster);
        return ret_error->code;
    }
    *ret_cluster = cluster;
    return RPCRT_OK;
}

/* Return true if the host of `address` is the wildcard 0.0.0.0 or [::]. Other
 * members would reach only themselves at such an address. */
static bool
is_wildcard(const char *address)
{
    return strstr(address, "://0.0.0.0:") != NULL ||
           strstr(address, "://[::]:") != NULL;
}

static enum rpcrt_code
certificates_check(void *arg, struct common_error *ret_error)
{
    const struct kvs_cluster *cluster = arg;

    return common_error_last(ret_error,
                             rpcrt_server_check_tls(cluster->server));
}

static enum rpcrt_code
certificates_use(void *arg, struct common_error *ret_error)
{
    const struct kvs_cluster *cluster = arg;

    return common_error_last(ret_error,
                             rpcrt_server_reload_tls(cluster->server));
}

static enum rpcrt_code
server_listen(struct kvs_cluster *cluster, struct common_error *ret_error)
{
    const struct kvs_cluster_options *options = &cluster->options;
    const char *address =
        options->advertise != NULL ? options->advertise : options->listen;
    bool secure = strncmp(options->listen, "tls+", 4) == 0;

    if (is_wildcard(address)) {
        return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "other members can't reach this one at %s: say "
                                "with --advertise where they can",
                                address);
    }
    if (rpcrt_server_listen(cluster->server, options->listen,
                            secure ? &options->tls : NULL) != RPCRT_OK) {
        return common_error_set(ret_error, RPCRT_UNAVAILABLE, "%s",
                                rpcrt_last_error());
    }
    if (secure) {
        cluster->certificates =
            (struct common_reloadable){.kind = COMMON_RELOADABLE_LISTENER,
                                       .check = certificates_check,
                                       .check_tls = certificates_check,
                                       .use = certificates_use,
                                       .arg = cluster};
        common_certificates_track(&options->tls);
        common_reloadable_add(&cluster->certificates);
    }
    (void)snprintf(cluster->address, sizeof(cluster->address), "%s",
                   options->advertise != NULL
                       ? options->advertise
                       : rpcrt_server_address(cluster->server, 0));
    return RPCRT_OK;
}

static void
threads_end(struct kvs_cluster *cluster)
{
    common_monitor_lock(&cluster->work);
    cluster->ending = true;
    if (cluster->fetching != NULL) {
        rpcrt_call_cancel(cluster->fetching);
    }
    common_monitor_signal(&cluster->work);
    common_monitor_unlock(&cluster->work);
    while (cluster->n_threads > 0) {
        (void)pthread_join(cluster->threads[--cluster->n_threads], NULL);
    }
}

enum rpcrt_code
kvs_cluster_start(struct kvs_cluster *cluster, struct common_error *ret_error)
{
    static void *(*const mains[KVS_CLUSTER_THREADS])(void *) = {worker_main,
                                                                helper_main};
    struct common_peer self;
    size_t i;

    /* Opening a channel to this member itself detects unusable TLS or token
     * files at startup. */
    if (server_listen(cluster, ret_error) != RPCRT_OK ||
        kvs_cluster_peer(cluster, cluster->address, ret_error, &self) !=
            RPCRT_OK) {
        return ret_error->code;
    }
    common_peer_close(&self);
    /* The health must be set before kvd reports that it is listening. */
    health_report(cluster, KVS_NODE_NEW, KVS_NODE_UNFIT);
    for (i = 0; i < KVS_CLUSTER_THREADS; i++) {
        if (pthread_create(&cluster->threads[i], NULL, mains[i], cluster) !=
            0) {
            threads_end(cluster);
            return common_error_no_memory(ret_error);
        }
        cluster->n_threads++;
    }
    return RPCRT_OK;
}

bool
kvs_cluster_take_progress(struct kvs_cluster *cluster)
{
    return atomic_exchange(&cluster->progress, false);
}

void
kvs_cluster_last_state(struct kvs_cluster *cluster,
                       struct kvs_node_state *ret_state)
{
    common_monitor_lock(&cluster->work);
    *ret_state = cluster->state;
    common_monitor_unlock(&cluster->work);
}

bool
kvs_cluster_watch(struct kvs_cluster *cluster, unsigned tick_ms)
{
    bool hangs;
    bool alone;

    /* Count ticks, so that a pause of the process is no hang. */
    common_monitor_lock(&cluster->work);
    hangs = cluster->still_ms >= KVS_STALLED_MS;
    cluster->still_ms += hangs ? 0 : tick_ms;
    alone = cluster->state.configuration.n < 2;
    common_monitor_unlock(&cluster->work);
    kvs_node_inbox_clean(cluster->node, hangs && !alone);
    return hangs;
}

void
kvs_cluster_drain(void *arg)
{
    struct kvs_cluster *cluster = arg;
    struct common_error error;

    atomic_store(&cluster->draining, true);
    if (kvs_node_leads(cluster->node) != 0 &&
        kvs_node_transfer(cluster->node, 0, &error) == RPCRT_OK) {
        kvs_cluster_log(cluster, RPCRT_LOG_INFO, "hands over its lead");
    }
}

void
kvs_cluster_end(struct kvs_cluster *cluster)
{
    if (cluster != NULL && cluster->n_threads > 0) {
        atomic_store(&cluster->draining, true);
        /* Do this first, because the threads may be waiting for the store. */
        kvs_engine_drain(cluster->options.store);
        threads_end(cluster);
        kvs_node_end(cluster->node); /* This fails all waiting requests. */
        common_reloadable_remove(&cluster->certificates);
        /* This server stops now because its handlers share state with the
         * server for clients, including the leases. */
        rpcrt_server_free(cluster->server);
        cluster->server = NULL;
    }
}

void
kvs_cluster_free(struct kvs_cluster *cluster)
{
    size_t i;

    if (cluster == NULL) {
        return;
    }
    kvs_cluster_end(cluster);
    common_reloadable_remove(&cluster->certificates);
    rpcrt_server_free(cluster->server);
    /* The streams' threads use the node, so they must stop first. */
    for (i = 0; i < KVS_LINKS_MAX; i++) {
        if (cluster->links[i].stream != NULL) {
            kvs_stream_end(cluster->links[i].stream);
        }
    }
    kvs_node_close(cluster->node);
    for (i = 0; i < KVS_LINKS_MAX; i++) {
        kvs_stream_free(cluster->links[i].stream);
        (void)pthread_mutex_destroy(&cluster->links[i].lock);
    }
    (void)pthread_mutex_destroy(&cluster->links_lock);
    common_monitor_fini(&cluster->work);
    free(cluster);
}
