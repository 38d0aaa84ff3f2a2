/*
 * SIGHUP replaces a daemon's tokens while calls use them. A token that stays
 * never fails, and one that comes or goes does so with the reload. Under TSan, a
 * race in the daemon fails the test too.
 */
#include "kv/v1/kv.client.h"
#include "payment/v1/payment.client.h"
#include "tests/support/daemon_fixture.h"
#include "tests/support/probe.h"
#include "tests/support/service_fixture.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>

#define RELOADS 20u
#define CALLERS 2u

TestSuite(reloads, .timeout = 120);

struct door {
    const char *file;  /* of the tokens */
    const char *words; /* what each token opens */
    enum rpcrt_code (*knock)(struct rpcrt_call *call);
    struct daemon daemon;
    struct rpcrt_channel *channel;
    atomic_bool stops;
    atomic_uint n_calls;
};

static enum rpcrt_code
store_knock(struct rpcrt_call *call)
{
    const Kv__V1__StatusRequest request = KV__V1__STATUS_REQUEST__INIT;
    const Kv__V1__StatusReply *reply;

    return kv_status(call, &request, &reply);
}

static enum rpcrt_code
bank_knock(struct rpcrt_call *call)
{
    const Payment__V1__ListPaymentsRequest request =
        PAYMENT__V1__LIST_PAYMENTS_REQUEST__INIT;
    const Payment__V1__ListPaymentsReply *reply;

    return payment_list_payments(call, &request, &reply);
}

static enum rpcrt_code
knock(const struct door *door, const char *bearer)
{
    CALL(call, door->channel);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization", bearer),
                 RPCRT_OK);
    return door->knock(call);
}

static void *
caller_run(void *arg)
{
    struct door *door = arg;

    while (!door->stops) {
        enum rpcrt_code code = knock(door, "Bearer stays");

        if (code != RPCRT_OK) {
            cr_expect_fail("a token that stays gets %s", rpcrt_code_name(code));
            door->stops = true;
        }
        door->n_calls++;
    }
    return NULL;
}

/* Replace the file in one step, because a reload may still be reading it. */
static void
tokens_write(const char *folder, const struct door *door, unsigned round)
{
    const struct token_entry lines[] = {
        {door->words, "stays", ""},
        {door->words, round % 2 == 0 ? "even" : "odd", ""},
        {.words = NULL}};

    token_file_write(fixture_path(folder, "next"), lines);
    cr_assert_eq(
        rename(fixture_path(folder, "next"), fixture_path(folder, door->file)),
        0);
}

static void
reload_during_calls(const char *folder, struct door *door)
{
    static const char *const bearers[] = {"Bearer even", "Bearer odd"};
    pthread_t callers[CALLERS];

    door->channel = bed_channel(door->daemon.address, NULL);
    for (unsigned i = 0; i < CALLERS; i++) {
        cr_assert_eq(pthread_create(&callers[i], NULL, caller_run, door), 0);
    }
    for (unsigned round = 1; round <= RELOADS && !door->stops; round++) {
        unsigned before = door->n_calls;

        while (door->n_calls < before + 10 && !door->stops) {
            bed_sleep_ms(1);
        }
        tokens_write(folder, door, round);
        cr_assert_eq(kill(door->daemon.pid, SIGHUP), 0);
        while (knock(door, bearers[round % 2]) == RPCRT_UNAUTHENTICATED) {
            bed_sleep_ms(1);
        }
        cr_expect_eq(knock(door, bearers[round % 2]), RPCRT_OK);
        cr_expect_eq(knock(door, bearers[1 - round % 2]),
                     RPCRT_UNAUTHENTICATED);
    }
    door->stops = true;
    for (unsigned i = 0; i < CALLERS; i++) {
        cr_assert_eq(pthread_join(callers[i], NULL), 0);
    }
    rpcrt_channel_free(door->channel);
    cr_assert_eq(daemon_end(&door->daemon, SIGTERM), 0);
}

static void
store_start(const char *folder, struct door *store)
{
    struct daemon_fixture fixture = {.folder = folder,
                                     .log = fixture_path(folder, "kv-log")};

    *store = (struct door){
        .file = "kv-tokens", .words = "red", .knock = store_knock};
    daemon_fixture_flag(&fixture, "--listen", "ipc://%s/kv", folder);
    daemon_fixture_flag(&fixture, "--engine", "memory");
    tokens_write(folder, store, 0);
    daemon_fixture_kv(&fixture, &store->daemon);
}

Test(reloads, of_the_stores_tokens_disturb_no_call)
{
    struct door store;

    DAEMON_FOLDER(folder);
    store_start(folder, &store);
    reload_during_calls(folder, &store);
}

Test(reloads, of_the_payment_services_tokens_disturb_no_call)
{
    struct door bank = {
        .file = "tokens", .words = "merchant red", .knock = bank_knock};
    struct door store;

    DAEMON_FOLDER(folder);
    struct daemon_fixture fixture = {.folder = folder,
                                     .kv = store.daemon.address};

    store_start(folder, &store);
    (void)fixture_file(folder, "kv-payment", "stays");
    (void)fixture_file(folder, "secrets", FIXTURE_SECRETS);
    tokens_write(folder, &bank, 0);
    fixture.log = fixture_path(folder, "log");
    daemon_fixture_flag(&fixture, "--listen", "ipc://%s/payment", folder);
    daemon_fixture_switch(&fixture, "--insecure-plaintext");
    daemon_fixture_payment(&fixture, &bank.daemon);
    reload_during_calls(folder, &bank);
    (void)daemon_end(&store.daemon, SIGTERM);
}
