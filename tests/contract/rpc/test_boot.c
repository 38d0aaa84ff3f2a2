/*
 * Calls early in a boot, before the kernel's random generator is seeded, and on
 * kernels that lack a system call.
 */
#include "flaky.h"

#include "support/daemon.h"
#include "support/kernel.h"

#include <limits.h>
#include <rpcrt/actor.h>
#include <rpcrt/http.h>
#include <rpcrt/retry.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define UNSEEDED "the kernel's random generator isn't seeded yet"
#define NO_GETRANDOM "the kernel lacks the system call getrandom()"
/* The distribution's nng draws its own random numbers, and waits for the seed. */
#define IS_STOCK (getenv("BED_STOCK_NNG") != NULL)

#define expect_text(text, part)                                                \
    cr_assert_not_null(strstr(text, part), "%s", text)

TestSuite(boot, .timeout = 60);

static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

struct device {
    struct flaky flaky;
    struct rpcrt_method plain;
    struct rpcrt_method once;
    struct rpcrt_tls server_tls;
    struct rpcrt_tls client_tls;
    struct rpcrt_server *server;
    char address[RPCRT_ADDRESS_SIZE];
};

static void
enable_http(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
}

/* Listen with one scheme, for channels with another. */
static void
device_open(struct device *device, const char *listens, const char *dials)
{
    bool secure =
        strcmp(listens, "tls+tcp") == 0 || strcmp(dials, "grpcs") == 0;
    char address[32];

    memset(device, 0, sizeof *device);
    if (secure) {
        bed_tls(&device->server_tls, &device->client_tls);
    }
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    bed_before_listening = enable_http;
    flaky_init(&device->flaky);
    device->plain = flaky_method(FLAKY_PLAIN, NULL);
    device->once = flaky_method(FLAKY_ONCE, NULL);
    (void)snprintf(address, sizeof address, "%s://127.0.0.1:0", listens);
    device->server = flaky_serve(&device->flaky, address,
                                 secure ? &device->server_tls : NULL, NULL);
    (void)snprintf(device->address, sizeof device->address, "%s%s", dials,
                   strstr(rpcrt_server_address(device->server, 0), "://"));
}

static void
device_close(struct device *device)
{
    rpcrt_server_free(device->server);
}

#define DEVICE(...) OPEN(device, __VA_ARGS__)

static void
boot_natively(void)
{
    if (IS_STOCK) {
        cr_skip_test("the distribution's nng waits for the seed");
    }
    kernel_boot();
}

static void
expect_result(struct rpcrt_call *call, enum rpcrt_code code)
{
    cr_assert_eq(rpcrt_call_wait(call, RPCRT_FOREVER), RPCRT_OK);
    expect_code(call, code, rpcrt_call_code(call));
}

/* Call with a short deadline, which must pass for lack of the seed. */
static void
expect_timeout(struct rpcrt_channel *channel, const struct rpcrt_method *method)
{
    uint64_t count;

    CALL_OF(call, bed_call(channel, 20));
    expect_code(call, RPCRT_DEADLINE_EXCEEDED,
                flaky_call(call, method, &count));
    expect_text(rpcrt_call_message(call), UNSEEDED);
    cr_assert_not(rpcrt_call_may_have_run(call));
}

/* -- without TLS ----------------------------------------------------------- */

static void
serve_and_call(const char *listens, const char *dials)
{
    uint64_t count;

    DEVICE(device, listens, dials);
    CHANNEL(channel, device.address, NULL);
    CALL(call, channel);
    expect_ok(call, flaky_call(call, &device.plain, &count));
    cr_assert_eq(kernel_n_blocked, 0);
}

Test(boot, native_calls_need_no_seed)
{
    boot_natively();
    serve_and_call("tcp", "tcp");
}

Test(boot, grpc_calls_need_no_seed)
{
    kernel_boot();
    serve_and_call("http", "grpc");
}

Test(boot, trace_ids_differ_before_the_seed)
{
    struct rpcrt_trace traces[100];

    kernel_boot();
    for (size_t i = 0; i < 100; i++) {
        rpcrt_trace_begin(NULL, &traces[i]);
        for (size_t j = 0; j < i; j++) {
            cr_assert_arr_neq(traces[i].span_id, traces[j].span_id,
                              sizeof traces[i].span_id);
        }
    }
}

Test(boot, an_idempotency_key_waits_for_the_seed_until_the_deadline)
{
    uint64_t count;

    boot_natively();
    DEVICE(device, "tcp", "tcp");
    CHANNEL(channel, device.address, NULL);
    CALL(patient, channel);
    CALL(other, channel);
    rpcrt_call_start(patient, &device.once, &request.base, NULL, NULL);
    bed_await(&kernel_n_blocked, 1); /* this makes Linux gather entropy */
    expect_timeout(channel, &device.once);
    rpcrt_call_start(other, &device.once, &request.base, NULL, NULL);
    rpcrt_call_cancel(other);
    expect_result(other, RPCRT_CANCELLED);
    expect_ok(other, flaky_call(other, &device.plain, &count));
    cr_assert_eq(count, 1);
    kernel_seed();
    expect_result(patient, RPCRT_OK);
    cr_assert_eq(device.flaky.n_executed, 2);
    cr_assert_eq(strlen(device.flaky.key), 32);
    cr_assert_eq(kernel_n_blocked, 1);
}

/* TSan doesn't support fork() among threads. */
#if !defined(__SANITIZE_THREAD__)
static enum rpcrt_code
create_channel_in_child(void)
{
    struct rpcrt_channel *channel;
    pid_t child = fork();
    int status;

    if (child == 0) {
        _exit((int)rpcrt_channel_new("inproc://nobody", NULL, &channel));
    }
    cr_assert_eq(waitpid(child, &status, 0), child);
    cr_assert(WIFEXITED(status));
    return (enum rpcrt_code)WEXITSTATUS(status);
}

/* Otherwise parent and child would both send the call, with different keys. */
Test(boot, a_child_does_not_inherit_a_call_that_waits_for_its_key)
{
    const struct rpcrt_method once = flaky_method(FLAKY_ONCE, NULL);
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    kernel_boot();
    channel = bed_channel("inproc://nobody", NULL);
    call = bed_call(channel, BED_TIMEOUT_MS);
    rpcrt_call_start(call, &once, &request.base, NULL, NULL);
    bed_await(&kernel_n_blocked, 1);
    cr_assert_eq(create_channel_in_child(), RPCRT_FAILED_PRECONDITION);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    cr_assert_eq(create_channel_in_child(), RPCRT_OK);
}
#endif

/* Return which execution answers a call with that key. */
static uint64_t
execution_for(struct rpcrt_call *call, struct device *device, const char *key)
{
    uint64_t count = 0;

    expect_ok(call,
              rpcrt_call_set_metadata_text(call, RPCRT_IDEMPOTENCY_KEY, key));
    expect_ok(call, flaky_call(call, &device->once, &count));
    return count;
}

Test(boot, a_server_remembers_keys_from_before_the_seed)
{
    boot_natively();
    DEVICE(device, "tcp", "tcp");
    CHANNEL(channel, device.address, NULL);
    CALL(call, channel);
    cr_assert_eq(execution_for(call, &device, "early"), 1);
    cr_assert_eq(execution_for(call, &device, "early"), 1);
    kernel_seed();
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(execution_for(call, &device, "late"), 2);
        cr_assert_eq(execution_for(call, &device, "early"), 1);
    }
}

static void *
seed_when_blocked(void *unused)
{
    bed_await(&kernel_n_blocked, 1);
    kernel_seed();
    return unused;
}

Test(boot, actors_start_after_the_seed)
{
    struct rpcrt_server *server;
    struct rpcrt_actors *actors;
    pthread_t thread;

    kernel_boot();
    server = bed_server(NULL);
    cr_assert_eq(
        rpcrt_actors_new(
            &(struct rpcrt_actors_options){.name = "early", .server = server},
            &actors),
        RPCRT_OK);
    cr_assert_eq(pthread_create(&thread, NULL, seed_when_blocked, NULL), 0);
    cr_assert_eq(rpcrt_actors_start(actors, NULL), RPCRT_OK);
    cr_assert_eq(kernel_n_blocked, 1);
    (void)pthread_join(thread, NULL);
    rpcrt_server_free(server);
    rpcrt_actors_free(actors);
}

/* -- with TLS -------------------------------------------------------------- */

#define EACH_TLS(name)                                                         \
    static void name##_body(const char *listens, const char *dials);           \
    Test(boot, name##_with_mbedtls)                                            \
    {                                                                          \
        name##_body("tls+tcp", "tls+tcp");                                     \
    }                                                                          \
    Test(boot, name##_with_openssl)                                            \
    {                                                                          \
        bed_use_openssl(true);                                                 \
        name##_body("tls+tcp", "tls+tcp");                                     \
    }                                                                          \
    Test(boot, name##_with_grpcs)                                              \
    {                                                                          \
        name##_body("https", "grpcs");                                         \
    }                                                                          \
    static void name##_body(const char *listens, const char *dials)

/* The server starts first, so only the client is early in its boot. */
EACH_TLS(a_tls_call_waits_for_the_seed_until_its_deadline)
{
    DEVICE(device, listens, dials);
    struct rpcrt_channel_options options = {.tls = &device.client_tls};
    struct rpcrt_channel *closed;

    kernel_boot();
    CHANNEL(channel, device.address, &options);
    CALL(patient, channel);
    rpcrt_call_start(patient, &device.plain, &request.base, NULL, NULL);
    bed_await(&kernel_n_blocked, 1);
    expect_timeout(channel, &device.plain);
    closed = bed_channel(device.address, &options);
    CALL(abandoned, closed);
    rpcrt_call_start(abandoned, &device.plain, &request.base, NULL, NULL);
    rpcrt_channel_free(closed);
    expect_result(abandoned, RPCRT_CANCELLED);
    cr_assert_eq(kernel_n_blocked, 1);
    kernel_seed();
    expect_result(patient, RPCRT_OK);
    cr_assert_eq(device.flaky.n_executed, 1);
    cr_assert_eq(rpcrt_channel_reload_tls(channel), RPCRT_OK);
}

Test(boot, a_call_reports_a_tls_file_that_was_read_after_the_seed)
{
    const struct rpcrt_tls tls = {.ca_file = "/nonexistent/ca.pem"};
    uint64_t count;

    DEVICE(device, "https", "grpcs");
    kernel_boot();
    CHANNEL(channel, device.address,
            &(struct rpcrt_channel_options){.tls = &tls});
    CALL(call, channel);
    cr_assert_eq(rpcrt_channel_check_tls(channel), RPCRT_UNAVAILABLE);
    kernel_seed();
    expect_code(call, RPCRT_UNAVAILABLE,
                flaky_call(call, &device.plain, &count));
    expect_text(rpcrt_call_message(call), tls.ca_file);
}

static void
link_file(const char *name, const char *path)
{
    char whole[PATH_MAX];

    cr_assert_not_null(realpath(bed_cert(name), whole));
    (void)unlink(path);
    cr_assert_eq(symlink(whole, path), 0);
}

Test(boot, a_channel_takes_no_other_clients_certificate_after_the_seed)
{
    char cert[80], key[80];
    uint64_t count;

    DEVICE(device, "https", "grpcs");
    DAEMON_FOLDER(folder);
    (void)snprintf(cert, sizeof cert, "%s/own.pem", folder);
    (void)snprintf(key, sizeof key, "%s/own.key", folder);
    device.client_tls.cert_file = cert;
    device.client_tls.key_file = key;
    link_file("client.pem", cert);
    link_file("client.key", key);
    kernel_boot();
    CHANNEL(channel, device.address,
            &(struct rpcrt_channel_options){.tls = &device.client_tls});
    CALL(call, channel);
    link_file("member.pem", cert);
    link_file("member.key", key);
    kernel_seed();
    expect_code(call, RPCRT_UNAVAILABLE,
                flaky_call(call, &device.plain, &count));
    expect_text(rpcrt_call_message(call), "names another client");
}

Test(boot, a_tls_server_listens_after_the_seed)
{
    pthread_t thread;

    (void)bed_cert("ca.pem");
    boot_natively();
    cr_assert_eq(pthread_create(&thread, NULL, seed_when_blocked, NULL), 0);
    DEVICE(device, "tls+tcp", "tls+tcp");
    cr_assert_eq(kernel_n_blocked, 1);
    (void)pthread_join(thread, NULL);
}

/* -- missing system calls -------------------------------------------------- */

EACH_TLS(tls_names_a_missing_getrandom)
{
    DEVICE(device, listens, dials);
    struct rpcrt_channel_options options = {.tls = &device.client_tls};
    struct rpcrt_channel *channel = NULL;
    char address[32];
    uint64_t count;

    kernel_remove(SYS_getrandom);
    (void)snprintf(address, sizeof address, "%s://127.0.0.1:0", listens);
    cr_assert_eq(
        rpcrt_server_listen(device.server, address, &device.server_tls),
        RPCRT_FAILED_PRECONDITION);
    expect_text(rpcrt_last_error(), NO_GETRANDOM);
    if (rpcrt_channel_new(device.address, &options, &channel) != RPCRT_OK) {
        expect_text(rpcrt_last_error(), NO_GETRANDOM);
    } else {
        CALL(call, channel);
        expect_code(call, RPCRT_UNAVAILABLE,
                    flaky_call(call, &device.plain, &count));
        expect_text(rpcrt_call_message(call), NO_GETRANDOM);
    }
    rpcrt_channel_free(channel);
}

Test(boot, an_idempotency_key_names_a_missing_getrandom)
{
    uint64_t count;

    if (IS_STOCK) {
        cr_skip_test("the distribution's nng aborts without getrandom()");
    }
    kernel_remove(SYS_getrandom);
    DEVICE(device, "tcp", "tcp");
    CHANNEL(channel, device.address, NULL);
    CALL(call, channel);
    expect_code(call, RPCRT_FAILED_PRECONDITION,
                flaky_call(call, &device.once, &count));
    expect_text(rpcrt_call_message(call), NO_GETRANDOM);
    cr_assert_not(rpcrt_call_may_have_run(call));
    expect_ok(call, flaky_call(call, &device.plain, &count));
}

static void
expect_missing(const char *address, const char *name)
{
    SERVER(server, NULL);
    enable_http(server);
    cr_assert_neq(rpcrt_server_listen(server, address, NULL), RPCRT_OK);
    expect_text(rpcrt_last_error(), name);
}

Test(boot, listening_names_a_missing_epoll)
{
    kernel_remove(SYS_epoll_create1);
    expect_missing("http://127.0.0.1:0", "epoll_create1()");
    if (!IS_STOCK) {
        expect_missing("tcp://127.0.0.1:0", "epoll_create1()");
    }
}

Test(boot, listening_names_a_missing_eventfd)
{
    kernel_remove(SYS_eventfd2);
    expect_missing("http://127.0.0.1:0", "eventfd2()");
    if (!IS_STOCK) {
        expect_missing("tcp://127.0.0.1:0", "eventfd2()");
    }
}

Test(boot, listening_names_a_missing_timerfd)
{
    kernel_remove(SYS_timerfd_create);
    if (!IS_STOCK) {
        expect_missing("tcp://127.0.0.1:0", "timerfd_create()");
    }
}
