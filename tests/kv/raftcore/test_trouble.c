/*
 * Members in trouble of all kinds, by chance: what is lost, cut off, or stops
 * in the midst of a write; configurations that change, and leaders that hand
 * over. What has to be true is checked by crew.c after each event; here, that
 * all comes to peace when the trouble is over.
 *
 * CORE_SEEDS=FIRST-LAST runs others than the usual seeds.
 */
#include "tests/kv/raftcore/crew.h"

#include <stdio.h>
#include <stdlib.h>

#define TROUBLE_MS 20000u

/* Any member that runs and may lead; 0: none just now. */
static uint64_t
somebody(struct crew *crew)
{
    uint64_t id = 1 + crew_chance(crew, (unsigned)crew->n);

    return crew->members[id].core != NULL ? id : 0;
}

/* One more learner, a learner that has caught up votes, or one less. Who was
 * removed never comes back. */
static void
change_configuration(struct crew *crew, uint64_t leader, bool *used)
{
    const struct kvs_core *core = crew->members[leader].core;
    const struct kvs_configuration *configuration =
        crew->members[leader].told.configuration;
    uint64_t who = 1 + crew_chance(crew, (unsigned)crew->n);
    const struct kvs_peer *peer = kvs_configuration_find(configuration, who);

    if (peer == NULL) {
        if (!used[who] &&
            crew_change(crew, leader, who, CREW_LEARNER) == RPCRT_OK) {
            used[who] = true;
        }
    } else if (!peer->voter) {
        if (core->ops->match(core, who) == crew->members[leader].told.last) {
            (void)crew_change(crew, leader, who, CREW_VOTER);
        }
    } else if (kvs_configuration_voters(configuration) > 3 &&
               crew_chance(crew, 4) == 0) {
        (void)crew_change(crew, leader, who, CREW_GONE);
    }
}

static void
trouble(struct crew *crew, bool *used)
{
    uint64_t id = somebody(crew);
    unsigned kind = crew_chance(crew, 1000);

    if (kind < 4) {
        crew_crash(crew, 1 + crew_chance(crew, (unsigned)crew->n));
    } else if (kind < 16) {
        id = 1 + crew_chance(crew, (unsigned)crew->n);
        if (crew->members[id].core == NULL) {
            crew_start(crew, id);
        }
    } else if (kind < 18) {
        crew_cut(crew, 1 + crew_chance(crew, (unsigned)crew->n), true);
    } else if (kind < 20) {
        crew->cut[1 + crew_chance(crew, (unsigned)crew->n)]
                 [1 + crew_chance(crew, (unsigned)crew->n)] = true;
    } else if (kind < 26) {
        crew_cut(crew, 1 + crew_chance(crew, (unsigned)crew->n), false);
    } else if (id == 0 || crew->members[id].told.role != KVS_CORE_LEADER) {
        return;
    } else if (kind < 40) {
        change_configuration(crew, id, used);
    } else if (kind < 42) {
        (void)crew_tell(crew, id,
                        (struct kvs_core_event){
                            .type = KVS_CORE_TRANSFER,
                            .peer = 1 + crew_chance(crew, (unsigned)crew->n)});
    } else if (kind < 300 &&
               crew->members[id].told.last < CREW_LOG_MAX - 2000) {
        (void)crew_submit(crew, id, 1 + crew_chance(crew, 8));
    }
}

static void
run_seed(unsigned seed)
{
    size_t n_voters = 1 + 2 * (seed % 3);
    bool used[CREW_MAX + 1] = {false};
    unsigned ms;
    size_t i;

    CREW_OF(crew, crew_new(seed, n_voters + seed / 3 % 4, n_voters));
    crew->pre_votes = seed % 2 == 0 && crew_knows_pre_votes();
    crew->loss = crew_chance(crew, 3) * 30;
    crew->net_ms = 1 + crew_chance(crew, 30);
    crew->disk_ms = 1 + crew_chance(crew, seed % 5 == 0 ? 1000 : 30);
    crew->compact_every = crew_chance(crew, 3) * 30;
    for (i = 1; i <= n_voters; i++) {
        used[i] = true;
    }
    crew_start_all(crew);
    for (ms = 0; ms < TROUBLE_MS; ms++) {
        crew_run(crew, 1);
        trouble(crew, used);
    }
    crew->loss = 0;
    for (i = 1; i <= crew->n; i++) {
        crew_cut(crew, i, false);
    }
    crew_start_all(crew);
    crew_await_peace(crew);
}

Test(trouble, leaves_all_logs_the_same, .timeout = 600)
{
    const char *seeds = getenv("CORE_SEEDS");
    unsigned seed = 1;
    unsigned last = 60;

    if (seeds != NULL) {
        cr_assert_eq(sscanf(seeds, "%u-%u", &seed, &last), 2);
    }
    for (; seed <= last; seed++) {
        if (seeds != NULL) {
            (void)fprintf(stderr, "seed %u\n", seed);
        }
        run_seed(seed);
    }
}
