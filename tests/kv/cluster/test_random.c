/*
 * Faults one after the other, chosen by chance, while clients write, read, move
 * money and watch through all members. CLUSTER_FAULTS tells how many (25) in
 * each test, CLUSTER_SEED which: the same seed chooses the same ones.
 */
#include "kv/cluster/bank.h"
#include "kv/cluster/faults.h"
#include "kv/cluster/members.h"
#include "kv/cluster/watcher.h"
#include "support/clients.h"
#include "support/linear.h"
#include "support/stores.h"
#include "support/writers.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#define FAULTS 25u
/* Of a cluster: a history with too many calls without an answer can't be judged
 * any more. Then another one begins. */
#define FAULTS_MAX 50u
#define WRITERS 2u
#define TELLERS 2u

struct run {
    struct group group;
    struct writers *writers;
    struct bank *bank;
    struct watcher *watcher;
    struct clients *clients;
    struct history history;
};

static unsigned
chance(unsigned n)
{
    return (unsigned)random() % n;
}

/* -- clients --------------------------------------------------------------- */

/* Any member. All think a moment first, so that histories do not get too long
 * to be judged. */
static unsigned
server_choose(void *arg, unsigned client, bool reads)
{
    static atomic_uint turn;
    const struct run *run = arg;

    (void)client;
    (void)reads;
    (void)poll(NULL, 0, 5);
    return atomic_fetch_add(&turn, 1) % run->group.n_members;
}

static void
run_open(struct run *run, unsigned n_members)
{
    /* Who is away for a while has to get the whole store. */
    static const char *const flags[] = {"--log-entries", "500", "--history",
                                        "1000000", NULL};
    struct clients_options options = {.n_clients = 4,
                                      .n_keys = 8,
                                      .n_ops = UINT32_MAX,
                                      .run_ms = UINT32_MAX,
                                      .timeout_ms = 1000,
                                      .choose = server_choose,
                                      .arg = run};
    unsigned i;

    faults_prepare();
    members_open(&run->group, n_members, flags);
    for (i = 0; i < n_members; i++) {
        options.servers[i].address = run->group.members[i].client_address;
    }
    history_init(&run->history);
    run->clients = clients_start(&options, &run->history);
    run->writers = writers_start(&run->group, WRITERS, WRITERS_ANYWHERE);
    run->bank = bank_start(&run->group, TELLERS);
    run->watcher = watcher_start(&run->group);
}

static void
run_close(struct run *run)
{
    struct writers_count count;
    uint64_t n_changes;
    unsigned n_transfers;

    clients_stop(run->clients);
    clients_end(run->clients);
    writers_stop(run->writers);
    bank_stop(run->bank);
    members_await(&run->group);
    n_changes = watcher_end(run->watcher, &run->group);
    stores_expect_equal(&run->group);
    count = writers_count(run->writers, &run->group, 0);
    n_transfers = bank_check(run->bank, &run->group, 0);
    cr_log_info("%u writes, %u without an answer; %u transfers; %zu "
                "operations; %u changes watched\n",
                count.acknowledged, count.unknown, n_transfers,
                run->history.n_ops, (unsigned)n_changes);
    cr_assert_eq(count.lost, 0, "%u of %u lost", count.lost,
                 count.acknowledged);
    expect_right(&run->history, linear_check_prefix(&run->history));
    expect_right(&run->history, linear_check(&run->history, LINEAR_MEMORY_MAX));
    history_fini(&run->history);
    writers_free(run->writers);
    bank_free(run->bank);
    group_close(&run->group);
}

/* -- rounds ---------------------------------------------------------------- */

/* As many members at once as a cluster can do without, each with a fault of its
 * own: writes go on. */
static void
round_do(struct run *run, unsigned n_faults, unsigned n_hit)
{
    unsigned first = chance(run->group.n_members);
    const struct fault *hit[GROUP_MEMBERS_MAX];
    unsigned i;

    for (i = 0; i < n_hit; i++) {
        unsigned member = (first + i) % run->group.n_members;

        hit[i] = &faults[chance(n_faults)];
        cr_log_info("member %u %s\n", member, hit[i]->name);
        hit[i]->begin(&run->group, member);
    }
    writers_await(run->writers, 10);
    for (i = 0; i < n_hit; i++) {
        hit[i]->end(&run->group, (first + i) % run->group.n_members);
    }
    /* Now and then the next fault comes before all is well. */
    if (chance(3) != 0) {
        members_await(&run->group);
    }
    writers_await(run->writers, 10);
}

static unsigned
number_of(const char *variable, unsigned otherwise)
{
    const char *text = getenv(variable);

    return text == NULL ? otherwise : (unsigned)strtoul(text, NULL, 10);
}

static void
run_all(unsigned n_members, unsigned seed)
{
    static struct run run;
    unsigned n_hit = (n_members - 1) / 2;
    unsigned left = number_of("CLUSTER_FAULTS", FAULTS);
    unsigned n_faults = 0;

    while (faults[n_faults].name != NULL) {
        n_faults++;
    }
    seed = number_of("CLUSTER_SEED", seed + number_of("TEST_SEED", 1) - 1);
    while (left > 0) {
        unsigned n = left < FAULTS_MAX ? left : FAULTS_MAX;

        cr_log_info("%u members, seed %u\n", n_members, seed);
        srandom(seed++);
        run_open(&run, n_members);
        for (left -= n; n > 0; n -= n < n_hit ? n : n_hit) {
            round_do(&run, n_faults, n < n_hit ? n : n_hit);
        }
        run_close(&run);
    }
}

Test(random, faults_of_three_members_lose_nothing, .timeout = 3600)
{
    run_all(3, 1);
}

Test(random, faults_of_five_members_lose_nothing, .timeout = 3600)
{
    run_all(5, 1001);
}
