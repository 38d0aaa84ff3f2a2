/*
 * A lack of memory delays durable messages, but never rejects, drops or reorders them.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "actor/mailbox.h"
#include "actors/account.server.h"
#include "support/faulty_alloc.h"

#include <errno.h>
#include <rpcrt/alloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BANK "inproc://actors/short-bank"
/* Long enough that no shard moves on a busy machine. */
#define LEASE_MS 600000u

static struct stack *stack;
static struct node node;
static struct rpcrt_server
    *bank; /* an external server that gets all payments */
static struct rpcrt_channel *to_bank;
static _Atomic enum rpcrt_code bank_code;
static atomic_int n_replies; /* attempts to handle a reply */
static atomic_bool bank_has_both;
static atomic_int own_failures; /* payments whose own allocation will fail */
static atomic_size_t failing_size;

/* -- the system ------------------------------------------------------------ */

static enum rpcrt_code
bank_pay(void *self, struct rpcrt_ctx *ctx,
         const Test__Actors__PayRequest *request,
         Test__Actors__AccountState *reply)
{
    (void)self, (void)ctx, (void)reply;
    bank_has_both = request->amount == 2;
    return bank_code;
}

static enum rpcrt_code
pay(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
    const Test__Actors__PayRequest *request, Test__Actors__AccountState *reply)
{
    Test__Actors__PayRequest brief = *request;

    if (atomic_fetch_sub(&own_failures, 1) > 0) {
        errno = ENOMEM;
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    if (request->amount == ACCOUNT_POISON) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    brief.secret = "";
    return accounts.pay(actor, state, &brief, reply);
}

static enum rpcrt_code
paid(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
     const Test__Actors__AccountState *reply)
{
    n_replies++;
    return accounts.on_account_pay(actor, state, reply);
}

static enum rpcrt_code
host(struct rpcrt_actors *actors, const struct plan *plan)
{
    static struct account_actor functions;

    functions = accounts;
    functions.pay = pay;
    functions.on_account_pay = paid;
    cr_assert(to_bank == NULL ||
              rpcrt_actors_connect(actors, "test.actors.Account", to_bank) ==
                  RPCRT_OK);
    return account_host(actors, &functions, plan->options, NULL);
}

static void
bank_start(enum rpcrt_code code)
{
    static const struct account_service handlers = {.pay = bank_pay};

    bank_code = code;
    cr_assert_eq(rpcrt_server_new(NULL, &bank), RPCRT_OK);
    cr_assert_eq(account_serve(bank, &handlers, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(bank, BANK, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_channel_new(BANK, NULL, &to_bank), RPCRT_OK);
}

static void
start(uint32_t tries_max, uint32_t lease_ms)
{
    const struct rpcrt_actor_options options = {.durable = true,
                                                .tries_max = tries_max};
    const struct plan plan = {.name = "test",
                              .host = host,
                              .options = &options,
                              .lease_ms = lease_ms};

    if (stack == NULL) {
        stack = memory_store_start("inproc");
    }
    node_start_with(&node, stack_address(stack, STACK_KV), &plan);
}

static void
stop(void)
{
    node_stop(&node);
    rpcrt_channel_free(to_bank);
    rpcrt_server_free(bank);
    stack_stop(stack);
}

TestSuite(shortage, .init = faulty_alloc_install, .fini = stop, .timeout = 300);

/* -- each allocation in turn ----------------------------------------------- */

/* Have `from` send two payments, while allocation `n` fails. Returns false if
 * they needed fewer allocations. */
static bool
send_failing_at(uint64_t n, const char *from,
                const Test__Actors__SendRequest *request)
{
    const Test__Actors__AccountState *reply;
    bool failed;

    ACTOR_CALL(call, node.channel, from, 60000);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "idempotency-key", "k"),
                 RPCRT_OK);
    n_replies = 0;
    bank_has_both = false;
    faulty_alloc_fail_at(n);
    for (int tries = 0; account_send(call, request, &reply) != RPCRT_OK;
         tries++) {
        cr_assert_lt(tries, 100, "%s: %s", from, rpcrt_call_message(call));
        (void)usleep(10000);
    }
    while (!faulty_alloc_failed() &&
           !(request->ask ? n_replies >= 2 : bank_has_both)) {
        (void)usleep(1000);
    }
    failed = faulty_alloc_failed();
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    for (int tries = 0; node_keys(&node, "test/message/", "test/message0") > 0;
         tries++) {
        cr_assert_lt(tries, 3000, "a message of %s is never delivered", from);
        (void)usleep(10000);
    }
    return failed;
}

/* Fail each allocation in turn, and check the accounts. With `tries_max` 1, any
 * attempt that counts would put its message aside. */
static void
sweep(bool ask, uint32_t timeout_ms,
      void (*check)(const char *from, const char *to))
{
    static char ballast[10000]; /* makes decoding allocate */
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    char from[20], to[20];
    bool failed = true;

    start(1, LEASE_MS);
    request.secret = memset(ballast, 'x', sizeof ballast - 1);
    request.to = to;
    request.count = 2;
    request.ask = ask;
    request.timeout_ms = timeout_ms;
    for (unsigned n = 0; failed; n++) {
        (void)snprintf(from, sizeof from, "ada%u", n);
        (void)snprintf(to, sizeof to, "ben%u", n);
        failed = send_failing_at(n, from, &request);
        cr_assert_eq(node_keys(&node, "test/aside/", "test/aside0"),
                     ask ? 0 : 2 * (n + 1), "%s", from);
        if (check != NULL) {
            check(from, to);
        }
    }
}

static void
check_paid(const char *from, const char *to)
{
    char both[50];

    (void)snprintf(both, sizeof both, "%s 1,%s 2", from, from);
    cr_assert_str_eq(account_notes(node.channel, from, 2), "paid,paid");
    cr_assert_str_eq(account_notes(node.channel, to, 0),
                     bank == NULL ? both : "");
}

static void
check_timed_out(const char *from, const char *to)
{
    const char *notes = account_notes(node.channel, from, 2);

    (void)to;
    cr_assert(strstr(notes, "DEADLINE_EXCEEDED") == notes &&
                  strstr(notes, ",DEADLINE_EXCEEDED") != NULL,
              "%s: %s", from, notes);
}

Test(shortage, keeps_messages_between_actors_and_their_order)
{
    sweep(true, 0, check_paid);
}

Test(shortage, keeps_the_replies_of_an_external_server)
{
    bank_start(RPCRT_OK);
    sweep(true, 0, check_paid);
}

Test(shortage, keeps_timeouts)
{
    bank_start(RPCRT_UNAVAILABLE);
    sweep(true, 5, check_timed_out);
}

Test(shortage, keeps_dead_letters)
{
    bank_start(RPCRT_NOT_FOUND);
    sweep(false, 0, NULL);
}

/* -- chosen allocations ---------------------------------------------------- */

static void
ask_ben(int64_t amount)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;

    request.to = "ben";
    request.count = 1;
    request.amount = amount;
    request.ask = true;
    cr_assert_eq(account_do_send(node.channel, "ada", &request), RPCRT_OK);
}

/* Without ENOMEM, RESOURCE_EXHAUSTED is a failure like any other. */
Test(shortage, in_the_programs_own_allocation_costs_no_attempt)
{
    start(1, LEASE_MS);
    own_failures = 3;
    ask_ben(1);
    ask_ben(ACCOUNT_POISON);
    cr_expect_str_eq(account_notes(node.channel, "ada", 2), "paid,INTERNAL");
}

static void *
alloc_unless_failing(void *arg, size_t size)
{
    size_t expected = size;

    (void)arg;
    return atomic_compare_exchange_strong(&failing_size, &expected, 0)
               ? NULL
               : malloc(size);
}

static void
free_block(void *arg, void *block)
{
    (void)arg;
    free(block);
}

/* Leave an ask to the next process, whose first allocation of `size` bytes fails. */
static void
take_over_without(size_t size)
{
    rpcrt_set_allocator(
        &(struct rpcrt_allocator){alloc_unless_failing, free_block, NULL});
    bank_start(RPCRT_UNAVAILABLE);
    start(0, LEASE_MS);
    ask_ben(1);
    node_stop(&node);
    bank_code = RPCRT_OK;
    failing_size = size;
    start(0, 0);
    while (failing_size != 0) {
        (void)usleep(1000);
    }
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "paid");
}

Test(shortage, keeps_the_messages_of_a_shard_that_is_taken_over)
{
    take_over_without(sizeof(struct rpcrt__message));
}

Test(shortage, keeps_a_reply_to_an_actor_that_is_not_in_memory)
{
    take_over_without(sizeof(struct rpcrt__live));
}
