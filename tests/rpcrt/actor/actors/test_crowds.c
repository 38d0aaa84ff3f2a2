/*
 * Many timers are due at once. They run at full speed, but within bounds, and
 * clients don't wait for them.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "actor/commit.h"
#include "actor/quarantine.h"
#include "actor/system.h"
#include "actors/account.server.h"
#include "kv/v1/kv.rpc.h"
#include "kv/v1/lease.rpc.h"
#include "support/hollow.h"
#include "support/suspension.h"

#include <kv/v1/kv.client.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define CROWD 900u
#define HOUR_S 3600
/* Long enough that no shard moves on a busy machine. */
#define LEASE_MS 600000u

/* With one attempt, a message that is wrongly blamed is put aside. */
static const struct rpcrt_actor_options strict = {.durable = true,
                                                  .tries_max = 1};

/* Turns that call wait_for_permit() proceed while `n_entered` is at most
 * `n_permits`. */
static atomic_uint n_entered;
static atomic_uint n_permits;

TestSuite(crowds, .timeout = 200);

static void
wait_for_permit(struct rpcrt_actor *actor)
{
    if (rpcrt_actor_from(actor)[0] != '\0') {
        for (unsigned mine = ++n_entered; mine > n_permits;) {
            (void)usleep(1000);
        }
    }
}

static const char *
name_of(unsigned i)
{
    static char name[20];

    (void)snprintf(name, sizeof name, "account-%u", i);
    return name;
}

static void
arm(const struct node *node, const char *key, uint32_t after_ms, int64_t amount)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;

    request.count = 1;
    request.amount = amount;
    request.after_ms = after_ms;
    cr_assert_eq(account_do_send(node->channel, key, &request), RPCRT_OK);
}

/* Give `n` accounts a timer that pays 1, and stop until they are overdue. */
static void
oversleep(struct stack *stack, unsigned n)
{
    NODE_ON(node, stack, &strict, LEASE_MS);
    for (unsigned i = 0; i < n; i++) {
        arm(&node, name_of(i), HOUR_S * 1000, 1);
    }
    suspend_for_s(2 * HOUR_S);
}

static void
await_delivery(const struct node *node)
{
    while (node_keys(node, "test/message/", "test/message0") > 0) {
        (void)usleep(20000);
    }
}

static size_t
n_marks(const struct node *node)
{
    return node_keys(node, "test/deaths/", "test/deaths0");
}

Test(crowds, run_together_when_overdue_but_not_all_at_once)
{
    MEMORY_STORE(stack, "inproc");

    oversleep(stack, CROWD);
    account_on_pay = wait_for_permit;
    NODE_ON(node, stack, &strict, LEASE_MS);
    while (n_marks(&node) < 256) {
        (void)usleep(10000);
    }
    (void)usleep(200000);
    cr_expect_lt(n_marks(&node), 300);
    n_permits = UINT32_MAX;
    await_delivery(&node);
    cr_expect_eq(n_marks(&node), CROWD);
    for (unsigned i = 0; i < CROWD; i++) {
        cr_assert_eq(account_balance(node.channel, name_of(i)), 1);
    }
}

static void *
permit_all_after_release(void *arg)
{
    const struct node *node = arg;

    while (n_marks(node) >= 256) {
        (void)usleep(1000);
    }
    n_permits = UINT32_MAX;
    return NULL;
}

/* Only the turns that hold the threads have begun. */
Test(crowds, are_not_isolated_after_a_handover)
{
    MEMORY_STORE(stack, "inproc");
    struct node node;
    pthread_t thread;

    oversleep(stack, CROWD);
    account_on_pay = wait_for_permit;
    node_start(&node, stack, &strict, LEASE_MS);
    while (n_marks(&node) < 256) {
        (void)usleep(10000);
    }
    cr_assert_eq(pthread_create(&thread, NULL, permit_all_after_release, &node),
                 0);
    (void)rpcrt_server_drain(node.server, 5000);
    (void)pthread_join(thread, NULL);
    node_stop(&node);
    node_start(&node, stack, &strict, LEASE_MS);
    await_delivery(&node);
    cr_expect_leq(n_marks(&node), CROWD + 8); /* a count is one more key */
    node_stop(&node);
}

static atomic_bool has_moved;

static void *
move_money(void *channel)
{
    /* The last account's timer is ahead of this call in its mailbox. */
    cr_expect_eq(account_do_move(channel, name_of(CROWD - 1), "ben", 1),
                 RPCRT_OK);
    has_moved = true;
    return NULL;
}

static void
hold_timers(struct rpcrt_actor *actor)
{
    if (strcmp(rpcrt_actor_key(actor), "ben") != 0) {
        wait_for_permit(actor);
    }
}

/* The call takes four turns of two actors. All threads are busy with timers, and
 * hundreds more wait for one. */
Test(crowds, let_a_call_and_its_messages_pass)
{
    MEMORY_STORE(stack, "inproc");
    pthread_t thread;

    oversleep(stack, CROWD);
    account_on_pay = hold_timers;
    node_limit = 10;
    NODE_ON(node, stack, &strict, LEASE_MS);
    while (n_marks(&node) < 256) {
        (void)usleep(10000);
    }
    cr_assert_eq(pthread_create(&thread, NULL, move_money, node.channel), 0);
    while (!has_moved && n_permits < 200) {
        n_permits++;
        (void)usleep(100000);
    }
    cr_expect(has_moved);
    n_permits = UINT32_MAX;
    (void)pthread_join(thread, NULL);
}

static atomic_uint n_told;

static void
tell_ben(struct rpcrt_actor *actor)
{
    Test__Actors__PayRequest pay = TEST__ACTORS__PAY_REQUEST__INIT;

    if (strcmp(rpcrt_actor_key(actor), "ben") == 0) {
        wait_for_permit(actor);
    } else {
        pay.amount = 1;
        account_pay_tell(actor, "ben", &pay);
        n_told++;
    }
}

Test(crowds, leave_clients_room_in_a_mailbox)
{
    static const struct rpcrt_actor_options small = {.durable = true,
                                                     .mailbox_max = 8};
    Test__Actors__GetRequest request = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    MEMORY_STORE(stack, "inproc");

    oversleep(stack, 100);
    account_on_pay = tell_ben;
    node_limit = 10;
    NODE_ON(node, stack, &small, LEASE_MS);
    while (n_told < 100 || n_entered == 0) {
        (void)usleep(1000);
    }
    ACTOR_CALL(call, node.channel, "ben", 300);
    expect_code(call, RPCRT_DEADLINE_EXCEEDED,
                account_get(call, &request, &reply));
    n_permits = UINT32_MAX;
    await_delivery(&node);
    cr_expect_eq(account_balance(node.channel, "ben"), 100);
}

Test(crowds, keep_the_order_of_timers_for_one_moment)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;

    NODE_ON(node, NULL, NULL, 0);
    request.count = 6;
    request.after_ms = 20;
    cr_assert_eq(account_do_send(node.channel, "ada", &request), RPCRT_OK);
    cr_expect_str_eq(account_notes(node.channel, "ada", 6),
                     "ada 1,ada 2,ada 3,ada 4,ada 5,ada 6");
}

/* -- an external server ---------------------------------------------------- */

#define CALLS_MAX 1536u

static struct rpcrt_channel *to_bank;
static struct rpcrt_ctx *_Atomic held[CALLS_MAX];
static atomic_uint n_held, n_timers;
static atomic_bool bank_has_tell;

/* Hold the first calls of timers, which pay 1. */
static enum rpcrt_code
bank_pay(void *self, struct rpcrt_ctx *ctx,
         const Test__Actors__PayRequest *request,
         Test__Actors__AccountState *reply)
{
    unsigned i;

    (void)self, (void)reply;
    if (request->amount != 1) {
        bank_has_tell = true;
        return RPCRT_OK;
    }
    i = n_timers++;
    if (i >= CALLS_MAX) {
        return RPCRT_OK;
    }
    held[i] = ctx;
    n_held++;
    return RPCRT_LATER;
}

static enum rpcrt_code
host_with_bank(struct rpcrt_actors *actors, const struct plan *plan)
{
    cr_assert_eq(rpcrt_actors_connect(actors, "test.actors.Account", to_bank),
                 RPCRT_OK);
    return host_accounts(actors, plan);
}

Test(crowds, flood_no_server_and_let_a_clients_message_pass)
{
    static const struct account_service handlers = {.pay = bank_pay};
    static const struct plan plan = {.name = "test",
                                     .host = host_with_bank,
                                     .options = &strict,
                                     .lease_ms = LEASE_MS};
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    struct rpcrt_server *server;
    MEMORY_STORE(stack, "inproc");

    oversleep(stack, CALLS_MAX + 200);
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    SERVER_OF(bank, server);
    cr_assert_eq(account_serve(bank, &handlers, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(bank, "inproc://bank", NULL), RPCRT_OK);
    CHANNEL(channel, "inproc://bank", NULL);
    to_bank = channel;
    NODE_WITH(node, stack_address(stack, STACK_KV), &plan);
    request.to = "ben";
    request.count = 1;
    request.amount = 2;
    cr_assert_eq(account_do_send(node.channel, "ada", &request), RPCRT_OK);
    while (!bank_has_tell || n_held < CALLS_MAX) {
        (void)usleep(1000);
    }
    /* After ten seconds, a held call times out and frees its slot. */
    cr_expect(n_timers == CALLS_MAX || rpcrt_ctx_cancelled(held[0]));
    for (unsigned i = 0; i < CALLS_MAX; i++) {
        rpcrt_ctx_finish(held[i], RPCRT_OK);
    }
    await_delivery(&node);
}

/* -- an actor that is stuck in another process ----------------------------- */

static void
hold_ben(struct rpcrt_actor *actor)
{
    if (strcmp(rpcrt_actor_key(actor), "ben") == 0) {
        wait_for_permit(actor);
    }
}

static bool
shares_a_process(struct rpcrt_actors *actors, const char *one,
                 const char *other)
{
    bool has[2];

    pthread_mutex_lock(&actors->lock);
    has[0] = actors->shards[rpcrt__shard_of(account_rpc.name, one)].fence != 0;
    has[1] =
        actors->shards[rpcrt__shard_of(account_rpc.name, other)].fence != 0;
    pthread_mutex_unlock(&actors->lock);
    return has[0] == has[1];
}

static unsigned
n_shards(struct rpcrt_actors *actors)
{
    unsigned n = 0;

    pthread_mutex_lock(&actors->lock);
    for (unsigned i = 0; i < RPCRT__SHARDS; i++) {
        n += actors->shards[i].fence != 0;
    }
    pthread_mutex_unlock(&actors->lock);
    return n;
}

static void
tell(const struct node *node, const char *from, const char *to)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;

    request.to = to;
    request.count = 1;
    while (account_do_send(node->channel, from, &request) != RPCRT_OK) {
        (void)usleep(10000);
    }
}

Test(crowds, that_wait_for_one_actor_keep_nothing_from_the_others)
{
    static const struct rpcrt_actor_options waiting = {.full =
                                                           RPCRT_ACTOR_WAIT};
    MEMORY_STORE(stack, "inproc");
    char neighbour[20] = "";
    unsigned i = 0;

    account_on_pay = hold_ben;
    NODE_ON(node, stack, &waiting, 6000);
    NODE_ON(second, stack, &waiting, 6000);
    while (n_shards(node.actors) != 32 || n_shards(second.actors) != 32) {
        (void)usleep(10000);
    }
    for (unsigned n_sent = 0; n_sent <= CALLS_MAX + 1; i++) {
        if (shares_a_process(node.actors, name_of(i), "ben")) {
            (void)snprintf(neighbour, sizeof neighbour, "%s", name_of(i));
        } else {
            tell(&node, name_of(i), n_sent++ <= CALLS_MAX ? "ben" : neighbour);
        }
    }
    while (account_balance(node.channel, neighbour) == 0) {
        (void)usleep(10000);
    }
    n_permits = UINT32_MAX;
}

/* -- the lease ------------------------------------------------------------- */

static atomic_uint n_reads, n_renewals_among_reads;

static enum rpcrt_code
read_slowly(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    if (strstr(rpcrt_ctx_method(ctx), "Range") != NULL) {
        n_reads++;
        (void)usleep(20000);
    } else if (strstr(rpcrt_ctx_method(ctx), "KeepAlive") != NULL) {
        n_renewals_among_reads += n_reads > 8 && n_reads < 64;
    }
    return RPCRT_OK;
}

#define FRONT "inproc://front"

/* Start a server at FRONT that passes all calls on to `store`. */
static struct rpcrt_server *
front_new(struct rpcrt_channel *store,
          const struct rpcrt_server_interceptor *interceptor)
{
    static struct hollow hollows[2] = {{.service = &kv_rpc},
                                       {.service = &kv_lease_rpc}};
    struct rpcrt_server *server;

    hollows[0].behind = hollows[1].behind = store;
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    hollow_serve(server, &hollows[0]);
    hollow_serve(server, &hollows[1]);
    cr_assert_eq(rpcrt_server_add_interceptor(server, interceptor), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, FRONT, NULL), RPCRT_OK);
    return server;
}

/* Each of the 64 shards takes a read. */
Test(crowds, that_take_long_to_load_cost_no_lease)
{
    static const struct rpcrt_server_interceptor slow = {.begin = read_slowly};
    MEMORY_STORE(stack, "inproc");

    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    SERVER_OF(front, front_new(store, &slow));
    NODE_AT(node, FRONT, &strict, 2400);
    cr_expect_gt(n_renewals_among_reads, 0);
}

/* -- timers that kill ------------------------------------------------------ */

#define KILLERS 3u
/* Each killer ends one process among others, and one alone. */
#define PROCESSES (2 * KILLERS + 1)

/* Delete a dead process's keys, instead of waiting for its lease. */
static void
bury(struct rpcrt_channel *store)
{
    static char bounds[][2][16] = {{"test/shard/", "test/shard0"},
                                   {"test/node/", "test/node0"}};

    for (size_t i = 0; i < 2; i++) {
        Kv__V1__DeleteRangeRequest request = KV__V1__DELETE_RANGE_REQUEST__INIT;
        const Kv__V1__DeleteRangeReply *reply;

        request.key = (ProtobufCBinaryData){strlen(bounds[i][0]),
                                            (uint8_t *)bounds[i][0]};
        request.end = (ProtobufCBinaryData){strlen(bounds[i][1]),
                                            (uint8_t *)bounds[i][1]};
        OWNER_CALL(call, store, 20000);
        cr_assert_eq(kv_delete_range(call, &request, &reply), RPCRT_OK);
    }
}

/* Return true if a child has delivered all messages, or false if it has died. */
static bool
survives(struct child *child, const struct node *observer)
{
    while (node_keys(observer, "test/message/", "test/message0") > 0) {
        if (child_has_died(child)) {
            cr_assert_eq(child_wait(child), SIGKILL);
            return false;
        }
        (void)usleep(10000);
    }
    return true;
}

Test(crowds, lose_their_killers_and_no_neighbour)
{
    static const struct plan plan = {.name = "test",
                                     .host = host_accounts,
                                     .options = &strict,
                                     .lease_ms = LEASE_MS};
    struct child children[PROCESSES];
    struct node node;
    unsigned i;

    suspend_for_s(2 * HOUR_S); /* for the children, the timers are overdue */
    for (i = 0; i < PROCESSES; i++) {
        child_fork(&children[i], &plan);
    }
    suspend_for_s(-2 * HOUR_S);
    MEMORY_STORE(stack, "ipc");
    node_start(&node, stack, &strict, LEASE_MS);
    for (i = 0; i < CROWD; i++) {
        arm(&node, name_of(i), HOUR_S * 1000, i < KILLERS ? ACCOUNT_DEADLY : 1);
    }
    node_stop(&node);
    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    node.store = store;
    for (i = 0;; i++) {
        cr_assert_lt(i, PROCESSES);
        child_tell(&children[i], stack_address(stack, STACK_KV));
        if (survives(&children[i], &node)) {
            break;
        }
        bury(store);
    }
    cr_expect_eq(node_keys(&node, "test/aside/", "test/aside0"), KILLERS);
    for (i = 0; i < PROCESSES; i++) {
        child_kill(&children[i]);
    }
}

/* -- suspects that kill nothing -------------------------------------------- */

static void
put(struct rpcrt_channel *store, const char *key, const char *value)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;

    request.key = rpcrt__key_bytes(key);
    request.value = rpcrt__key_bytes(value);
    OWNER_CALL(call, store, 20000);
    cr_assert_eq(kv_put(call, &request, &reply), RPCRT_OK);
}

/* Mark every stored message, as a process that then crashed would have. */
static void
blame_all(struct rpcrt_channel *store)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;

    request.key = rpcrt__key_bytes("test/message/");
    request.end = rpcrt__key_bytes("test/message0");
    OWNER_CALL(call, store, 20000);
    cr_assert_eq(kv_range(call, &request, &reply), RPCRT_OK);
    for (size_t i = 0; i < reply->n_entries; i++) {
        ProtobufCBinaryData key = reply->entries[i]->key;
        char name[100], mark[130];

        (void)snprintf(name, sizeof name, "%.*s", (int)key.len, key.data);
        (void)snprintf(mark, sizeof mark, "test/deaths%s/mark",
                       strrchr(name, '/'));
        put(store, mark, "another");
    }
}

Test(crowds, that_wait_for_repair_outlast_restarts)
{
    static const char key[] = "test/actor/test.actors.Account/account-0";
    MEMORY_STORE(stack, "inproc");

    oversleep(stack, 1);
    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    put(store, key, "\xff");
    for (unsigned i = 0; i <= RPCRT__DEATHS_MIN; i++) {
        NODE_ON(earlier, stack, &strict, LEASE_MS);
        /* The timer is ahead of this call in the mailbox. */
        cr_assert_eq(account_do_pay(earlier.channel, name_of(0), 1, NULL),
                     RPCRT_DATA_LOSS);
    }
    put(store, key, "");
    NODE_ON(node, stack, &strict, LEASE_MS);
    await_delivery(&node);
    cr_expect_eq(account_balance(node.channel, name_of(0)), 1);
}

static struct node observer;

static void
await_entries(unsigned n)
{
    while (n_entered < n) {
        (void)usleep(1000);
    }
}

/* Fail twice. Each attempt must be counted, or a later one could crash unseen. */
static void
fail_twice(struct rpcrt_actor *actor)
{
    (void)actor;
    cr_expect_eq(n_marks(&observer), 2);
    account_fails_in = ++n_entered <= 2;
}

Test(crowds, are_counted_in_each_attempt)
{
    static const struct rpcrt_actor_options durable = {.durable = true};
    MEMORY_STORE(stack, "inproc");

    oversleep(stack, 1);
    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    blame_all(observer.store = store);
    account_on_pay = fail_twice;
    NODE_ON(node, stack, &durable, LEASE_MS);
    await_delivery(&node);
    cr_expect_geq(n_entered, 3);
}

static void
fail_always(struct rpcrt_actor *actor)
{
    (void)actor;
    account_fails_in = 1;
    n_entered++;
}

Test(crowds, keep_no_count_of_an_attempt_that_returned)
{
    static const struct rpcrt_actor_options patient = {.durable = true,
                                                       .tries_max = 1000};
    MEMORY_STORE(stack, "inproc");
    struct node node;

    oversleep(stack, 1);
    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    blame_all(observer.store = store);
    account_on_pay = fail_always;
    node_start(&node, stack, &patient, LEASE_MS);
    await_entries(1);
    node_stop(&node);
    cr_expect_eq(n_marks(&observer), 1);
}

static atomic_bool delays_next_change;

/* Hold up one transaction for longer than a function is waited for. */
static enum rpcrt_code
change_slowly(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    if (strstr(rpcrt_ctx_method(ctx), "Txn") != NULL &&
        atomic_exchange(&delays_next_change, false)) {
        bed_sleep_ms(1500);
    }
    return RPCRT_OK;
}

/* Each message that remains has a mark, and only the running one has a count. A
 * consumed one keeps both. */
static void
expect_one_count(struct rpcrt_actor *actor)
{
    (void)actor;
    if (++n_entered == 1) {
        delays_next_change = true;
    } else {
        cr_expect_eq(n_marks(&observer) +
                         node_keys(&observer, "test/message/", "test/message0"),
                     5);
    }
}

static void
try_two_suspects(bool first_fails)
{
    static const struct rpcrt_actor_options durable = {.durable = true};
    static const struct rpcrt_server_interceptor slow = {.begin =
                                                             change_slowly};
    MEMORY_STORE(stack, "inproc");

    oversleep(stack, 2);
    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    blame_all(observer.store = store);
    account_on_pay = expect_one_count;
    account_fails_in = first_fails;
    SERVER_OF(front, front_new(store, &slow));
    NODE_AT(node, FRONT, &durable, LEASE_MS);
    await_delivery(&node);
    cr_expect_geq(n_entered, 2);
}

Test(crowds, stay_alone_during_a_slow_commit)
{
    try_two_suspects(false);
}

Test(crowds, stay_alone_until_their_count_is_deleted)
{
    try_two_suspects(true);
}

/* A call puts its account ahead of those that hold all slots for work. A third of
 * the accounts have no such slot. */
Test(crowds, go_on_when_a_client_leaves_a_suspect)
{
    Test__Actors__GetRequest request = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    MEMORY_STORE(stack, "inproc");

    oversleep(stack, 400);
    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    blame_all(store);
    account_on_pay = wait_for_permit;
    NODE_ON(node, stack, &strict, LEASE_MS);
    await_entries(1);
    for (unsigned i = 0; i < 400; i += 25) {
        ACTOR_CALL(call, node.channel, name_of(i), 30);
        if (account_get(call, &request, &reply) != RPCRT_OK) {
            cr_expect_eq(rpcrt_call_code(call), RPCRT_DEADLINE_EXCEEDED);
        }
    }
    await_entries(3);
    n_permits = UINT32_MAX;
    await_delivery(&node);
}
