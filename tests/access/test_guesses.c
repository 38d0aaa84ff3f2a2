/*
 * Wrong passwords slow down a guesser at petstored, however many arrive at
 * once, and don't keep the owner out.
 */
#include "common/ids.h"
#include "petstore/login_limits.h"
#include "petstore/v1/petstore.client.h"
#include "tests/support/daemon_fixture.h"
#include "tests/support/probe.h"
#include "tests/support/service_fixture.h"

#include <rpcrt/http.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#define PASSWORD "correct horse"
/* The clients, as the trusted proxy names them in a header. */
#define GUESSER "192.0.2.1"
#define OWNER "192.0.2.2"
#define FIRST_PAUSE_MS 500u
#define AT_ONCE 12u

static struct {
    char folder[64];
    struct daemon store;
    struct daemon shop;
    struct rpcrt_channel *channel;
} self;

/* Hash slowly enough for guesses to overlap. */
static void
shop_start(void)
{
    char log[96], payment[96];
    const struct daemon_options options = {.log = log};
    const char *const arguments[] = {
        "--listen",
        "http://127.0.0.1:0",
        "--trusted-proxy",
        "127.0.0.1",
        "--kv",
        self.store.address,
        "--payment",
        payment,
        "--payment-token-file",
        fixture_file(self.folder, "merchant", "none"),
        "--hash-memory",
        "16M",
        "--hash-passes",
        "2",
        NULL};

    (void)snprintf(log, sizeof log, "%s/log", self.folder);
    (void)snprintf(payment, sizeof payment, "ipc://%s/payment", self.folder);
    cr_assert(daemon_start(&self.shop, "PETSTORED", arguments, &options));
}

static void
start(void)
{
    char address[DAEMON_ADDRESS_SIZE + 8];
    const char *const arguments[] = {"--listen", address,     "--engine",
                                     "memory",   "--no-auth", NULL};
    struct daemon_options options = {.log = NULL};

    daemon_folder_make(self.folder);
    options.log = fixture_path(self.folder, "kv-log");
    (void)snprintf(address, sizeof address, "ipc://%s/kv", self.folder);
    cr_assert(daemon_start(&self.store, "KVD", arguments, &options));
    shop_start();
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    (void)snprintf(address, sizeof address, "grpc%s",
                   self.shop.address + strlen("http"));
    self.channel = bed_channel(address, NULL);
}

static void
end(void)
{
    rpcrt_channel_free(self.channel);
    (void)daemon_end(&self.shop, SIGTERM);
    (void)daemon_end(&self.store, SIGTERM);
    daemon_folder_remove(self.folder);
}

TestSuite(guesses, .init = start, .fini = end, .timeout = 120);

static struct rpcrt_call *
login_start(const char *client, const char *password, uint32_t timeout_ms)
{
    Petstore__V1__LoginRequest request = PETSTORE__V1__LOGIN_REQUEST__INIT;
    struct rpcrt_call *call = bed_call(self.channel, timeout_ms);

    request.user = "anna";
    request.password = password;
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "x-forwarded-for", client),
                 RPCRT_OK);
    petstore_login_start(call, &request, NULL, NULL);
    return call;
}

static enum rpcrt_code
finish(struct rpcrt_call *call)
{
    const Petstore__V1__LoginReply *reply;

    return petstore_login_take(call, &reply);
}

static enum rpcrt_code
login(const char *client, const char *password, uint32_t timeout_ms)
{
    CALL_OF(call, login_start(client, password, timeout_ms));
    return finish(call);
}

/* Register anna, and use up the free guesses. Returns a time before the last one. */
static int64_t
guess_freely(void)
{
    Petstore__V1__RegisterRequest request =
        PETSTORE__V1__REGISTER_REQUEST__INIT;
    const Petstore__V1__RegisterReply *reply;
    int64_t last_ms = 0;

    CALL(call, self.channel);
    request.user = "anna";
    request.password = PASSWORD;
    expect_ok(call, petstore_register(call, &request, &reply));
    for (unsigned i = 0; i < SHOP_WRONG_FREE; i++) {
        last_ms = common_monotonic_ms();
        cr_assert_eq(login(GUESSER, "a wrong one", BED_TIMEOUT_MS),
                     RPCRT_UNAUTHENTICATED);
    }
    return last_ms;
}

/* The deadlines are too short for a pause, so the guesses are either checked or
 * rejected. A busy machine may miss them, and then needs another round. */
Test(guesses, at_once_share_no_pause)
{
    unsigned n_checked = 0;
    unsigned n_rejected = 0;
    int64_t since_ms;

    (void)guess_freely();
    bed_sleep_ms(FIRST_PAUSE_MS);
    since_ms = common_monotonic_ms();
    while (n_rejected == 0) {
        CALL_ARRAY(calls, AT_ONCE);
        for (unsigned i = 0; i < AT_ONCE; i++) {
            calls[i] = login_start(GUESSER, "a wrong one", FIRST_PAUSE_MS - 50);
        }
        for (unsigned i = 0; i < AT_ONCE; i++) {
            enum rpcrt_code code = finish(calls[i]);

            cr_assert_neq(code, RPCRT_OK);
            n_checked += code == RPCRT_UNAUTHENTICATED;
            n_rejected +=
                code == RPCRT_RESOURCE_EXHAUSTED &&
                strstr(rpcrt_call_message(calls[i]), "were wrong") != NULL;
        }
        cr_assert_leq(n_checked,
                      1 + (common_monotonic_ms() - since_ms) / FIRST_PAUSE_MS,
                      "%u passwords were checked", n_checked);
    }
}

Test(guesses, let_the_owner_in_after_a_pause)
{
    int64_t last_ms = guess_freely();

    cr_assert_eq(login(GUESSER, PASSWORD, BED_TIMEOUT_MS), RPCRT_OK);
    cr_assert_geq(common_monotonic_ms() - last_ms, FIRST_PAUSE_MS);
}

/* Each deadline is shorter than a whole pause, so a rejection must not restart it. */
Test(guesses, that_are_rejected_prolong_no_pause)
{
    (void)guess_freely();
    while (login(GUESSER, PASSWORD, FIRST_PAUSE_MS / 2) ==
           RPCRT_RESOURCE_EXHAUSTED) {
        bed_sleep_ms(10);
    }
}

/* One more guess makes the guesser's pause twice as long as the owner's deadline. */
Test(guesses, make_no_other_address_wait)
{
    enum rpcrt_code code = RPCRT_DEADLINE_EXCEEDED;

    (void)guess_freely();
    cr_assert_eq(login(GUESSER, "a wrong one", BED_TIMEOUT_MS),
                 RPCRT_UNAUTHENTICATED);
    for (uint32_t ms = FIRST_PAUSE_MS; code == RPCRT_DEADLINE_EXCEEDED;
         ms *= 2) {
        code = login(OWNER, PASSWORD, ms);
    }
    cr_assert_eq(code, RPCRT_OK, "%s", rpcrt_code_name(code));
}
