/*
 * Promotions one after the other, each under a fault of the group's members or
 * links, while clients read and write. REPLICATION_PROMOTIONS tells how many
 * (10), REPLICATION_SEED which faults.
 */
#include "support/stores.h"
#include "support/writers.h"
#include "support/clients.h"
#include "support/linear.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#define MEMBERS 3u
#define WRITERS 3u
#define STALE_MS 5000u

struct run {
    struct group group;
    struct writers *writers;
    struct clients *clients;
    struct history history;
    atomic_uint primary; /* that clients ask */
    struct group_promotion promotion;
};

static unsigned
chance(unsigned n)
{
    return (unsigned)random() % n;
}

/* -- faults ---------------------------------------------------------------- */

enum fault { FAULT_NONE, FAULT_KILL, FAULT_PAUSE, FAULT_CUT, FAULT_SLOW };
#define FAULTS 5u

static void
fault_begin(struct run *run, enum fault fault, unsigned member)
{
    unsigned i;

    switch (fault) {
    case FAULT_NONE:
        break;
    case FAULT_KILL:
        group_end(&run->group, member, SIGKILL);
        break;
    case FAULT_PAUSE:
        group_pause(&run->group, member);
        break;
    case FAULT_CUT:
        group_isolate(&run->group, member);
        break;
    case FAULT_SLOW:
        for (i = 0; i < MEMBERS; i++) {
            if (i != member) {
                group_link(&run->group, i, member, "latency-ms=20,jitter-ms=20",
                           "bytes-per-s=100000,close-after-bytes=50000");
            }
        }
        break;
    }
}

static void
fault_end(struct run *run, enum fault fault, unsigned member)
{
    switch (fault) {
    case FAULT_NONE:
        break;
    case FAULT_KILL:
        group_start(&run->group, member);
        break;
    case FAULT_PAUSE:
        group_resume(&run->group, member);
        break;
    case FAULT_CUT:
    case FAULT_SLOW:
        group_rejoin(&run->group, member);
        break;
    }
}

/* -- clients --------------------------------------------------------------- */

/* Every second client reads anywhere, and takes an old state. All think a
 * moment first, so that histories do not get too long to be judged. */
static unsigned
server_choose(void *arg, unsigned client, bool reads)
{
    static atomic_uint turn;
    struct run *run = arg;

    (void)poll(NULL, 0, 5);
    return reads && client % 2 == 1
               ? MEMBERS + atomic_fetch_add(&turn, 1) % MEMBERS
               : atomic_load(&run->primary);
}

static void
run_open(struct run *run, const char *acknowledge)
{
    struct clients_options options = {.n_clients = 4,
                                      .n_keys = 8,
                                      .n_ops = UINT32_MAX,
                                      .run_ms = UINT32_MAX,
                                      .timeout_ms = 1000,
                                      .choose = server_choose,
                                      .arg = run};
    unsigned i;

    group_init(&run->group, MEMBERS, acknowledge);
    for (i = 0; i < MEMBERS; i++) {
        const char *address = run->group.members[i].client_address;

        run->group.members[i].flags[0] = "--confirm-ms";
        run->group.members[i].flags[1] = "1000";
        group_start(&run->group, i);
        options.servers[i] = (struct clients_server){address, 0};
        options.servers[MEMBERS + i] =
            (struct clients_server){address, STALE_MS};
    }
    atomic_init(&run->primary, 0);
    group_await(&run->group, 0);
    history_init(&run->history);
    run->clients = clients_start(&options, &run->history);
    run->writers = writers_start(&run->group, WRITERS, WRITERS_ANYWHERE);
}

/* -- rounds ---------------------------------------------------------------- */

/* Promote by chance, until it is done. */
static void
promote(struct run *run)
{
    unsigned i;

    run->promotion.done = false;
    for (i = 0; i < 20 && !run->promotion.done; i++) {
        run->promotion.operator_number = chance(GROUP_OPERATORS);
        run->promotion.member = chance(MEMBERS);
        if (!group_promote(&run->group, &run->promotion)) {
            cr_log_info("%s\n", run->promotion.why);
        }
    }
    cr_assert(run->promotion.done, "%s", run->promotion.why);
    atomic_store(&run->primary, run->promotion.winner);
}

static void
round_do(struct run *run)
{
    enum fault fault = (enum fault)chance(FAULTS);
    unsigned member = chance(MEMBERS);

    writers_await(run->writers, 5);
    cr_log_info("fault %d of member %u\n", (int)fault, member);
    fault_begin(run, fault, member);
    promote(run);
    if (chance(2) == 0) {
        writers_await(run->writers, 5);
    }
    fault_end(run, fault, member);
    /* One at a time: who was away has to be back before the next one goes. */
    group_await(&run->group, run->promotion.winner);
}

static unsigned
number_of(const char *variable, unsigned otherwise)
{
    const char *text = getenv(variable);

    return text == NULL ? otherwise : (unsigned)strtoul(text, NULL, 10);
}

static void
run_close(struct run *run)
{
    struct writers_count count;

    clients_stop(run->clients);
    clients_end(run->clients);
    writers_stop(run->writers);
    group_await(&run->group, run->promotion.winner);
    stores_expect_equal(&run->group);
    count = writers_count(run->writers, &run->group, 0);
    cr_log_info("%u writes, %u without an answer; %zu operations\n",
                count.acknowledged, count.unknown, run->history.n_ops);
    cr_assert_eq(count.lost, 0, "%u of %u lost", count.lost,
                 count.acknowledged);
    expect_right(&run->history, linear_check_prefix(&run->history));
    expect_right(&run->history, linear_check(&run->history, LINEAR_MEMORY_MAX));
    history_fini(&run->history);
    writers_free(run->writers);
    group_close(&run->group);
}

/* The same seed chooses the same faults. */
static void
run_all(const char *acknowledge, unsigned seed)
{
    static struct run run;
    unsigned n = number_of("REPLICATION_PROMOTIONS", 10);
    unsigned i;

    srandom(
        number_of("REPLICATION_SEED", seed + number_of("TEST_SEED", 1) - 1));
    run_open(&run, acknowledge);
    for (i = 0; i < n; i++) {
        round_do(&run);
    }
    run_close(&run);
}

Test(random, promotions_keep_what_all_have, .timeout = 3600)
{
    run_all("all", 1);
}

Test(random, promotions_keep_what_one_replica_has, .timeout = 3600)
{
    run_all("semi-sync", 2);
}
