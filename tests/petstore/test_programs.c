/*
 * petstored as a process: its flags, what it refuses to start with, and its
 * end.
 */
#include "common/ids.h"
#include "petstore/v1/petstore.client.h"
#include "tests/support/daemon.h"
#include "tests/support/port.h"
#include "tests/support/probe.h"

#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <time.h>

struct bench {
    struct daemon kv;
    struct daemon_result result;
    char folder[64];
    char staff[80];
};

static void
bench_open(struct bench *bench)
{
    static const char *const arguments[] = {"--engine",          "memory",
                                            "--no-auth",         "--listen",
                                            "tcp://127.0.0.1:0", NULL};

    daemon_folder_make(bench->folder);
    (void)snprintf(bench->staff, sizeof(bench->staff), "%s/staff",
                   bench->folder);
    daemon_file_write(bench->staff, "keeper password of the keeper\n");
    cr_assert(daemon_start(&bench->kv, "KVD", arguments, NULL));
}

static void
bench_close(struct bench *bench)
{
    cr_assert_eq(daemon_end(&bench->kv, SIGTERM), 0);
    daemon_folder_remove(bench->folder);
}

#define BENCH(...) OPEN(bench, __VA_ARGS__)

#define ARGUMENTS(bench, ...)                                                  \
    {"--listen",      port_keep("tcp://127.0.0.1:0"),                          \
     "--kv",          (bench)->kv.address,                                     \
     "--payment",     port_refusing(),                                         \
     "--hash-memory", "8K",                                                    \
     __VA_ARGS__,     NULL}

/* Run it with words; it must end by itself. */
#define RUN(bench, ...)                                                        \
    run(bench, (const char *[])ARGUMENTS(bench, __VA_ARGS__))

static int
run(struct bench *bench, const char *const *words)
{
    daemon_run("PETSTORED", words, NULL, &bench->result);
    return bench->result.exit_code;
}

#define EXPECT_IN(text, part)                                                  \
    cr_assert_not_null(strstr(text, part), "'%s' is not in '%s'", part, text)

Test(petstored, explains_itself, .timeout = 60)
{
    static const char *const flags[] = {"--kv ADDRESS", "PETSTORED_PAYMENT",
                                        "--currency",   "--staff",
                                        "--hash-jobs",  "--drain-ms"};
    const char *const help[] = {"--help", NULL};
    const char *const version[] = {"--version", NULL};
    const char *const nothing[] = {NULL};
    struct bench bench;
    size_t i;

    cr_assert_eq(run(&bench, help), 0);
    for (i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        EXPECT_IN(bench.result.out, flags[i]);
    }
    cr_assert_eq(run(&bench, version), 0);
    EXPECT_IN(bench.result.out, "petstored ");
    cr_assert_eq(run(&bench, nothing), 2);
    EXPECT_IN(bench.result.err, "--listen");
}

Test(petstored, names_what_it_can_not_start_with, .timeout = 60)
{
    const char *const alone[] = {"--listen", "tcp://127.0.0.1:0", NULL};
    struct daemon shop;

    BENCH(bench);
    cr_assert_eq(run(&bench, alone), 2);
    EXPECT_IN(bench.result.err, "--kv ADDRESS");
    cr_assert_eq(RUN(&bench, "--currency", "euro"), 1);
    EXPECT_IN(bench.result.err, "currency");
    cr_assert_eq(RUN(&bench, "--staff", "/nowhere/staff"), 1);
    EXPECT_IN(bench.result.err, "/nowhere/staff");
    cr_assert_eq(RUN(&bench, "--kv-token-file", "/nowhere/token"), 1);
    EXPECT_IN(bench.result.err, "/nowhere/token");
    cr_assert_eq(RUN(&bench, "--hash-memory", "1"), 2);
    EXPECT_IN(bench.result.err, "--hash-memory");

    cr_assert(daemon_start(
        &shop, "PETSTORED",
        (const char *[])ARGUMENTS(&bench, "--currency", "JPY"), NULL));
    cr_assert_eq(daemon_end(&shop, SIGTERM), 0);
    cr_assert_eq(RUN(&bench, "--currency", "EUR"), 1);
    EXPECT_IN(bench.result.err, "JPY");
}

/* Start a shop, and expect connections to the payment service although nobody buys. */
static void
expect_early_connections(const char *model, size_t n)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    struct pollfd listener = {
        .fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), .events = POLLIN};
    char address[DAEMON_ADDRESS_SIZE];
    struct daemon shop;
    int fds[2];

    BENCH(bench);
    (void)snprintf(name.sun_path, sizeof(name.sun_path), "%s/pay",
                   bench.folder);
    (void)snprintf(address, sizeof(address), "ipc://%s", name.sun_path);
    cr_assert_eq(bind(listener.fd, (struct sockaddr *)&name, sizeof(name)), 0);
    cr_assert_eq(listen(listener.fd, 8), 0);
    cr_assert(daemon_start(
        &shop, "PETSTORED",
        (const char *[]){"--listen", "tcp://127.0.0.1:0", "--kv",
                         bench.kv.address, "--payment", address,
                         "--hash-memory", "8K", "--model", model, NULL},
        NULL));
    for (size_t i = 0; i < n; i++) {
        cr_assert_eq(poll(&listener, 1, 20000), 1, "%s: only %zu connections",
                     model, i);
        fds[i] = accept(listener.fd, NULL, NULL);
        cr_assert_geq(fds[i], 0);
    }
    cr_assert_eq(daemon_end(&shop, SIGTERM), 0);
    for (size_t i = 0; i < n; i++) {
        (void)close(fds[i]);
    }
    (void)close(listener.fd);
}

/* A slow handshake would otherwise use up the time of the first purchase. */
Test(petstored, connects_to_the_payment_service_at_its_start, .timeout = 60)
{
    expect_early_connections("calls", 1);
    expect_early_connections("actors",
                             2); /* the actors have their own channel */
}

static char *
login(struct rpcrt_channel *channel)
{
    Petstore__V1__LoginRequest request = PETSTORE__V1__LOGIN_REQUEST__INIT;
    const Petstore__V1__LoginReply *reply;
    char bearer[128];

    CALL(call, channel);
    request.user = "keeper";
    request.password = "password of the keeper";
    expect_ok(call, petstore_login(call, &request, &reply));
    cr_assert(reply->staff);
    (void)snprintf(bearer, sizeof(bearer), "Bearer %s", reply->token);
    return strdup(bearer);
}

/* Read the log until it has `text`. */
static void
await_logged(const char *path, const char *text, char *ret_log, size_t size)
{
    do {
        FILE *file = fopen(path, "r");

        cr_assert_not_null(file);
        ret_log[fread(ret_log, 1, size - 1, file)] = '\0';
        (void)fclose(file);
    } while (strstr(ret_log, text) == NULL && poll(NULL, 0, 10) <= 0);
}

/* A # beside a blank looks like a comment, but may be part of a password that
 * is in use. */
Test(petstored, warns_of_a_comment_after_a_password, .timeout = 60)
{
    Petstore__V1__LoginRequest request = PETSTORE__V1__LOGIN_REQUEST__INIT;
    const Petstore__V1__LoginReply *reply;
    struct rpcrt_channel *channel;
    struct daemon shop;
    char path[80];
    char log[8192];
    const struct daemon_options options = {.log = path};

    BENCH(bench);
    (void)snprintf(path, sizeof(path), "%s/log", bench.folder);
    daemon_file_write(bench.staff,
                      "# staff\nann #hush#hush#\nsam hush-hush\t#boss\n");
    cr_assert(daemon_start(
        &shop, "PETSTORED",
        (const char *[])ARGUMENTS(&bench, "--staff", bench.staff), &options));
    daemon_file_write(bench.staff, "\n\n\nsam hush-hush# boss\n");
    cr_assert_eq(kill(shop.pid, SIGHUP), 0);
    await_logged(path, "SIGHUP: read anew", log, sizeof(log));
    cr_expect_not_null(strstr(log, "/staff:3: what looks like a comment"), "%s",
                       log);
    cr_expect_not_null(strstr(log, "/staff:4: what looks like a comment"), "%s",
                       log);
    cr_expect(strstr(log, "/staff:2") == NULL && strstr(log, "hush") == NULL &&
                  strstr(log, "boss") == NULL,
              "%s", log);
    cr_assert_eq(rpcrt_channel_new(shop.address, NULL, &channel), RPCRT_OK);
    {
        CALL(call, channel);
        request.user = "sam";
        request.password = "hush-hush# boss";
        expect_ok(call, petstore_login(call, &request, &reply));
    }
    rpcrt_channel_free(channel);
    cr_assert_eq(daemon_end(&shop, SIGTERM), 0);
}

/* A session of one process is good in the other, before and after SIGKILL: they
 * keep nothing. */
Test(petstored, keeps_nothing_of_its_own, .timeout = 60)
{
    Petstore__V1__GetCartRequest request = PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;
    struct daemon shops[2];
    struct rpcrt_channel *channels[2];
    struct rpcrt_call *call;
    char *bearer;
    size_t i;

    BENCH(bench);
    for (i = 0; i < 2; i++) {
        cr_assert(daemon_start(
            &shops[i], "PETSTORED",
            (const char *[])ARGUMENTS(&bench, "--staff", bench.staff), NULL));
        cr_assert_eq(rpcrt_channel_new(shops[i].address, NULL, &channels[i]),
                     RPCRT_OK);
    }
    bearer = login(channels[0]);
    cr_assert_not_null(bearer);
    (void)daemon_end(&shops[0], SIGKILL);
    call = bed_call(channels[1], BED_TIMEOUT_MS);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization", bearer),
                 RPCRT_OK);
    expect_ok(call, petstore_get_cart(call, &request, &reply));
    rpcrt_call_free(call);
    cr_assert_eq(daemon_end(&shops[1], SIGTERM), 0);
    rpcrt_channel_free(channels[0]);
    rpcrt_channel_free(channels[1]);
    free(bearer);
}

/* Start two shops, and a call of the keeper that knows both. */
static struct rpcrt_call *
pair_call(struct bench *bench, struct daemon *shops,
          struct rpcrt_channel **ret_channel)
{
    static const char retries[] =
        "{\"methodConfig\": [{\"name\": [{\"service\": "
        "\"petstore.v1.Petstore\"}], \"retryPolicy\": {\"maxAttempts\": 3, "
        "\"initialBackoff\": \"0.01s\", \"maxBackoff\": \"1s\", "
        "\"backoffMultiplier\": 2, "
        "\"retryableStatusCodes\": [\"UNAVAILABLE\"]}}]}";
    const struct rpcrt_channel_options options = {.service_config = retries};
    char addresses[2 * DAEMON_ADDRESS_SIZE];
    struct rpcrt_call *call;
    char *bearer;
    size_t i;

    for (i = 0; i < 2; i++) {
        cr_assert(daemon_start(
            &shops[i], "PETSTORED",
            (const char *[])ARGUMENTS(bench, "--staff", bench->staff), NULL));
    }
    (void)snprintf(addresses, sizeof(addresses), "%s,%s", shops[0].address,
                   shops[1].address);
    cr_assert_eq(rpcrt_channel_new(addresses, &options, ret_channel), RPCRT_OK);
    bearer = login(*ret_channel);
    cr_assert_not_null(bearer);
    call = bed_call(*ret_channel, BED_TIMEOUT_MS);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization", bearer),
                 RPCRT_OK);
    free(bearer);
    return call;
}

/* What changes something may be done by another shop after the first has died
 * with it, as petstore.proto says that it may be repeated. */
Test(petstored, leaves_a_change_to_another_when_it_dies, .timeout = 60)
{
    Petstore__V1__AddPetRequest add = PETSTORE__V1__ADD_PET_REQUEST__INIT;
    Petstore__V1__AddToCartRequest put =
        PETSTORE__V1__ADD_TO_CART_REQUEST__INIT;
    const struct timespec moment = {.tv_nsec = 50000000};
    Petstore__V1__Money price = PETSTORE__V1__MONEY__INIT;
    Petstore__V1__Pet pet = PETSTORE__V1__PET__INIT;
    const Petstore__V1__AddToCartReply *in_cart;
    const Petstore__V1__AddPetReply *added;
    struct rpcrt_channel *channel;
    struct daemon shops[2];
    struct rpcrt_call *call;
    atomic_uint n_done = 0;

    BENCH(bench);
    call = pair_call(&bench, shops, &channel);
    price.minor = 100;
    price.currency = "EUR";
    pet.id = "rex";
    pet.species = "dog";
    pet.name = "Rex";
    pet.price = &price;
    add.pet = &pet;
    expect_ok(call, petstore_add_pet(call, &add, &added));
    daemon_pause(&shops[0]);
    put.pet_id = "rex";
    petstore_add_to_cart_start(call, &put, bed_done, &n_done);
    (void)nanosleep(&moment, NULL);
    (void)daemon_end(&shops[0], SIGKILL);
    bed_await(&n_done, 1);
    expect_ok(call, petstore_add_to_cart_take(call, &in_cart));
    cr_assert_eq(in_cart->cart->n_pets, 1);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    cr_assert_eq(daemon_end(&shops[1], SIGTERM), 0);
}

/* Ask until it says so. */
static void
await_readiness(const struct daemon *shop, const char *status,
                struct daemon_result *result)
{
    const char *const words[] = {shop->address, "health", "readiness", NULL};
    int64_t until_ms = common_monotonic_ms() + BED_TIMEOUT_MS;

    do {
        cr_assert_lt(common_monotonic_ms(), until_ms, "still %s%s", result->out,
                     result->err);
        daemon_run("RPCCTL", words, NULL, result);
    } while (strncmp(result->out, status, strlen(status)) != 0);
}

Test(petstored, is_not_ready_while_its_store_is_away, .timeout = 60)
{
    struct daemon shop;

    BENCH(bench);
    cr_assert(daemon_start(
        &shop, "PETSTORED",
        (const char *[])ARGUMENTS(&bench, "--rescue-after-ms", "100"), NULL));
    await_readiness(&shop, "SERVING", &bench.result);
    daemon_pause(&bench.kv);
    await_readiness(&shop, "NOT_SERVING", &bench.result);
    cr_assert_eq(kill(bench.kv.pid, SIGCONT), 0);
    await_readiness(&shop, "SERVING", &bench.result);
    cr_assert_eq(daemon_end(&shop, SIGTERM), 0);
}

/* A whole file, of a log say. */
static const char *
file_text(const char *path)
{
    static char text[65536];
    FILE *file = fopen(path, "r");
    size_t size;

    cr_assert_not_null(file);
    size = fread(text, 1, sizeof(text) - 1, file);
    text[size] = '\0';
    (void)fclose(file);
    return text;
}

/* A caller's trace goes through the shop to the store, whose log tells of it as
 * a part of the shop's call. */
Test(petstored, continues_a_trace_to_its_store, .timeout = 60)
{
    static const char traceparent[] =
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    static const char kv_span[] = "span=\"/kv.v1.Kv/Range\" side=client "
                                  "trace=00-4bf92f3577b34da6a3ce929d0e0e4736-";
    Petstore__V1__GetPetRequest request = PETSTORE__V1__GET_PET_REQUEST__INIT;
    const Petstore__V1__GetPetReply *reply;
    struct rpcrt_channel *channel;
    struct daemon_options options;
    struct rpcrt_call *call;
    struct daemon shop;
    char path[80];

    BENCH(bench);
    (void)snprintf(path, sizeof(path), "%s/log", bench.folder);
    options = (struct daemon_options){.log = path};
    cr_assert(daemon_start(
        &shop, "PETSTORED",
        (const char *[])ARGUMENTS(&bench, "--trace-one-in", "1000000"),
        &options));
    cr_assert_eq(rpcrt_channel_new(shop.address, NULL, &channel), RPCRT_OK);
    call = bed_call(channel, BED_TIMEOUT_MS);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "traceparent", traceparent),
                 RPCRT_OK);
    request.pet_id = "no-such-pet";
    expect_code(call, RPCRT_NOT_FOUND,
                petstore_get_pet(call, &request, &reply));
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    cr_assert_eq(daemon_end(&shop, SIGTERM), 0);
    EXPECT_IN(file_text(path), kv_span);
    EXPECT_IN(file_text(path), "span=\"/petstore.v1.Petstore/GetPet\" "
                               "side=server "
                               "trace=00-4bf92f3577b34da6a3ce929d0e0e4736-");
    EXPECT_IN(file_text(path), " parent=00f067aa0ba902b7 start_us=");
}

/* -- too many calls -------------------------------------------------------- */

/* Under a sanitizer programs are several times as slow: what must be done in time is less
 * there. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SLOW 4u
#else
#define SLOW 1u
#endif
#define LOAD_CALLS_MAX 4000u
#define LOAD_PER_ROUND 20u
#define LOAD_TIMEOUT_MS 2000u

struct load {
    struct rpcrt_channel *channel;
    struct rpcrt_call *calls[LOAD_CALLS_MAX];
    unsigned n_calls;
    atomic_uint n_done;
};

/* Ask for pets at a steady rate, whether earlier calls were answered or not;
 * with 0 ms for a round all at once. */
static void
load_run(struct load *load, const struct daemon *shop, unsigned n_calls,
         long round_ms)
{
    Petstore__V1__GetPetRequest request = PETSTORE__V1__GET_PET_REQUEST__INIT;
    const struct timespec pause = {.tv_nsec = round_ms * 1000000};
    unsigned i;

    cr_assert_eq(rpcrt_channel_new(shop->address, NULL, &load->channel),
                 RPCRT_OK);
    request.pet_id = "no-such-pet";
    load->n_calls = n_calls;
    for (i = 0; i < n_calls; i++) {
        load->calls[i] = bed_call(load->channel, LOAD_TIMEOUT_MS);
        petstore_get_pet_start(load->calls[i], &request, bed_done,
                               &load->n_done);
        if (round_ms > 0 && i % LOAD_PER_ROUND == 0) {
            (void)nanosleep(&pause, NULL);
        }
    }
    bed_await(&load->n_done, n_calls);
}

/* How many ended like this. */
static unsigned
load_count(const struct load *load, enum rpcrt_code code)
{
    unsigned n = 0;
    unsigned i;

    for (i = 0; i < load->n_calls; i++) {
        n += rpcrt_call_code(load->calls[i]) == code ? 1 : 0;
    }
    return n;
}

static void
load_free(const struct load *load)
{
    unsigned i;

    for (i = 0; i < load->n_calls; i++) {
        rpcrt_call_free(load->calls[i]);
    }
    rpcrt_channel_free(load->channel);
}

/* A store that takes 0.4 s for each answer lets the shop do 320 calls a second;
 * up to 1,000 come. After the first seconds it does in time what it takes on,
 * and tells the others so. Without overload control (--queue-ms 0) a tenth of
 * the calls ended in time, and all others waited in vain. */
Test(petstored, does_in_time_what_it_takes_on, .timeout = 60)
{
    static struct load load;
    struct daemon proxy;
    struct daemon shop;
    unsigned n_done;
    unsigned n_late;

    BENCH(bench);
    cr_assert(daemon_start(&proxy, "RPCPROXY",
                           (const char *[]){"--listen", "tcp://127.0.0.1:0",
                                            "--target", bench.kv.address,
                                            "--both", "latency-ms=200", NULL},
                           NULL));
    cr_assert(daemon_start(&shop, "PETSTORED",
                           (const char *[]){"--listen", "tcp://127.0.0.1:0",
                                            "--kv", proxy.address, "--payment",
                                            port_refusing(), "--hash-memory",
                                            "8K", NULL},
                           NULL));
    load_run(&load, &shop, LOAD_CALLS_MAX, 20);
    n_done = load_count(&load, RPCRT_NOT_FOUND);
    n_late = load_count(&load, RPCRT_DEADLINE_EXCEEDED);
    cr_expect_gt(n_done, 300 / SLOW, "%u done", n_done);
    cr_expect(SLOW > 1 || n_late < n_done / 2, "%u done, %u late", n_done,
              n_late);
    load_free(&load);
    (void)daemon_end(&shop, SIGTERM);
    (void)daemon_end(&proxy, SIGTERM);
}

/* Five times as many as it does at once. */
Test(petstored, refuses_nothing_of_a_burst, .timeout = 60)
{
    static struct load load;
    struct daemon shop;

    BENCH(bench);
    cr_assert(daemon_start(
        &shop, "PETSTORED",
        (const char *[])ARGUMENTS(&bench, "--hash-passes", "1"), NULL));
    load_run(&load, &shop, 640 / SLOW, 0);
    cr_expect_eq(load_count(&load, RPCRT_NOT_FOUND), 640 / SLOW);
    load_free(&load);
    cr_assert_eq(daemon_end(&shop, SIGTERM), 0);
}

Test(petstored, leaves_no_core, .timeout = 60)
{
    struct daemon shop;

    BENCH(bench);
    daemon_allow_cores();
    cr_assert(daemon_start(
        &shop, "PETSTORED",
        (const char *[])ARGUMENTS(&bench, "--hash-passes", "1"), NULL));
    daemon_expect_no_core(&shop);
}

/* It waits for its store; nothing must be waited for to end that. */
Test(petstored, ends_while_it_starts, .timeout = 60)
{
    const char *const words[] = {
        "-c",
        "\"$PETSTORED\" --listen tcp://127.0.0.1:0 --kv \"$0\" "
        "--payment \"$0\" --hash-memory 8K & "
        "until grep -q 'SigCgt:.*[4-7c-f]...$' /proc/$!/status; do :; done; "
        "kill -TERM $!; wait $!",
        port_refusing(), NULL};
    struct bench bench;
    int64_t began = common_monotonic_ms();

    cr_assert_eq(setenv("SHELL_PROGRAM", "/bin/sh", 1), 0);
    daemon_run("SHELL_PROGRAM", words, NULL, &bench.result);
    cr_assert_eq(bench.result.exit_code, 0, "%s", bench.result.err);
    cr_assert_lt(common_monotonic_ms() - began, 8000);
}

Test(petstored, says_what_it_waits_for, .timeout = 60)
{
    static const char script[] =
        "\"$PETSTORED\" --listen \"ipc://$0/shop\" --kv \"ipc://$0/kv\" "
        "--payment \"ipc://$0/pay\" --hash-memory 8K 2>\"$0/log\" & "
        "n=0; until grep -qs 'waiting for' \"$0/log\"; do "
        "kill -0 $! && [ $((n += 1)) -lt 600 ] || break; sleep 0.05; done; "
        "kill -TERM $!; wait $!; cat \"$0/log\"";
    struct bench bench;

    daemon_folder_make(bench.folder);
    cr_assert_eq(setenv("SHELL_PROGRAM", "/bin/sh", 1), 0);
    daemon_run("SHELL_PROGRAM",
               (const char *const[]){"-c", script, bench.folder, NULL}, NULL,
               &bench.result);
    EXPECT_IN(bench.result.out, "waiting for the key-value store at ipc://");
    daemon_folder_remove(bench.folder);
}
