/*
 * A process that has freed its channels forks, and its children call. The server
 * has a process of its own, because one that has listened can't do that.
 */
#include "support/probe.h"

#include "core/thread.h"
#include "support/port.h"
#include "support/threads.h"
#include "tls/mbedtls/compat.h"
#include <fcntl.h>
#include <rpcrt/http.h>
#include <semaphore.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>

/* TSan starts no threads in a process that was forked off one with threads, as
 * criterion's are. */
#if defined(__SANITIZE_THREAD__)
#define CAN_FORK false
#else
#define CAN_FORK true
#endif

/* The suite stock-nng sets this. */
#define IS_STOCK (getenv("BED_STOCK_NNG") != NULL)

/* How a process's call ended, and a child's exit code. */
enum result { CALLED, UNREACHABLE, TOLD_OF_FORK, FAILED };

static struct rpcrt_tls server_tls;
static struct rpcrt_tls client_tls;
static pid_t server_pid;

static void
set_up(void)
{
    bed_tls(&server_tls, &client_tls);
    cr_assert_eq(setenv("BED_HTTP", "grpc", 1), 0);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

static void
tear_down(void)
{
    if (server_pid > 0) {
        (void)kill(server_pid, SIGKILL);
        (void)waitpid(server_pid, NULL, 0);
    }
}

TestSuite(forking, .init = set_up, .fini = tear_down, .timeout = 120);

/* Start a server at `scheme`, and return its address with `prefix` for a host and
 * a scheme. */
static const char *
serve(const char *scheme, const char *prefix)
{
    static char address[128];
    char wanted[64];
    const char *held;
    int ready[2];
    char byte = 0;

    (void)snprintf(wanted, sizeof wanted, "%s://127.0.0.1:0", scheme);
    held = port_keep(wanted);
    cr_assert_eq(pipe(ready), 0);
    server_pid = fork();
    cr_assert_geq(server_pid, 0);
    if (server_pid == 0) {
        static struct probe probe;

        (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* if the test fails */
        (void)bed_serve(&probe, held,
                        rpcrt_address_uses_tls(held) ? &server_tls : NULL,
                        NULL);
        (void)!write(ready[1], &byte, 1);
        for (;;) {
            (void)pause();
        }
    }
    (void)close(ready[1]);
    cr_assert_eq(read(ready[0], &byte, 1), 1);
    (void)close(ready[0]);
    (void)snprintf(address, sizeof address, "%s:%u", prefix, port_number(held));
    return address;
}

static enum rpcrt_code
open_channel(const char *address, struct rpcrt_channel **ret_channel)
{
    const struct rpcrt_channel_options options = {.tls = &client_tls,
                                                  .tls_if_needed = true};

    return rpcrt_channel_new(address, &options, ret_channel);
}

static enum result
call_on(struct rpcrt_channel *channel)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct rpcrt_call *call;
    enum rpcrt_code code = rpcrt_call_new(channel, BED_TIMEOUT_MS, &call);

    if (code == RPCRT_OK) {
        code = probe_echo(call, &request, &reply);
        rpcrt_call_free(call);
    }
    return code == RPCRT_OK            ? CALLED
           : code == RPCRT_UNAVAILABLE ? UNREACHABLE
                                       : FAILED;
}

/* Create a channel, call and free it. */
static enum result
use(const char *address)
{
    struct rpcrt_channel *channel;
    enum result result;

    if (open_channel(address, &channel) != RPCRT_OK) {
        return strstr(rpcrt_last_error(), "was forked") != NULL ? TOLD_OF_FORK
                                                                : FAILED;
    }
    result = call_on(channel);
    rpcrt_channel_free(channel);
    return result;
}

static pid_t
start_child(enum result (*run)(const char *address), const char *address)
{
    pid_t pid = fork();

    if (pid == 0) {
        (void)alarm(60);
        _exit((int)run(address));
    }
    return pid;
}

static enum result
result_of(pid_t pid)
{
    int status;

    return pid > 0 && waitpid(pid, &status, 0) == pid && WIFEXITED(status)
               ? (enum result)WEXITSTATUS(status)
               : FAILED;
}

/* Call, and then fork at once, as a daemon does twice. */
static enum result
use_and_fork(const char *address)
{
    enum result result = use(address);

    return result == CALLED ? result_of(start_child(use, address)) : result;
}

static void
children_call(const char *address, enum result expected)
{
    for (unsigned i = 0; i < 3; i++) {
        pid_t first, second;

        cr_assert_eq(use(address), CALLED);
        first = start_child(use, address);
        second = start_child(use_and_fork, address);
        cr_assert_eq(result_of(first), expected);
        cr_assert_eq(result_of(second), expected);
    }
}

/* -- after the last channel ------------------------------------------------ */

Test(forking, children_call_a_tcp_address, .disabled = !CAN_FORK)
{
    children_call(serve("tcp", "tcp://127.0.0.1"),
                  IS_STOCK ? TOLD_OF_FORK : CALLED);
    cr_assert(IS_STOCK || threads_named("nng:") == 0);
}

Test(forking, children_call_a_tls_address, .disabled = !CAN_FORK)
{
    children_call(serve("tls+tcp", "tls+tcp://127.0.0.1"),
                  IS_STOCK || rpcrt__mbedtls_repeats_after_fork() ? TOLD_OF_FORK
                                                                  : CALLED);
}

Test(forking, children_call_a_grpc_address, .disabled = !CAN_FORK)
{
    children_call(serve("http", "grpc://localhost"), CALLED);
}

Test(forking, children_call_a_dns_name, .disabled = !CAN_FORK)
{
    const char *address = serve("https", "dns:///grpcs://localhost");

    children_call(address, CALLED);
    /* The resolver's thread outlives a channel that is freed at once. */
    for (unsigned i = 0; i < 10; i++) {
        struct rpcrt_channel *channel;

        cr_assert_eq(open_channel(address, &channel), RPCRT_OK);
        rpcrt_channel_free(channel);
        cr_assert_eq(result_of(start_child(use, address)), CALLED);
    }
}

struct freeing {
    struct rpcrt_channel *channel;
    sem_t done;
};

static void
free_channel(struct rpcrt_call *call, void *arg)
{
    struct freeing *freeing = arg;

    (void)call;
    rpcrt_channel_free(freeing->channel);
    (void)sem_post(&freeing->done);
}

Test(forking, waits_for_a_channel_that_a_callback_freed, .disabled = !CAN_FORK)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const char *address = serve("tcp", "tcp://127.0.0.1");
    struct freeing freeing = {.channel = bed_channel(address, NULL)};

    CALL(call, freeing.channel);
    cr_assert_eq(sem_init(&freeing.done, 0, 0), 0);
    probe_echo_start(call, &request, free_channel, &freeing);
    cr_assert_eq(sem_wait(&freeing.done), 0);
    cr_assert_eq(result_of(start_child(use, address)),
                 IS_STOCK ? TOLD_OF_FORK : CALLED);
}

/* -- at other times -------------------------------------------------------- */

Test(forking, a_channel_in_use_spoils_only_the_children_of_its_time,
     .disabled = !CAN_FORK)
{
    const char *address = serve("http", "grpc://127.0.0.1");
    struct rpcrt_channel *channel = bed_channel(address, NULL);

    cr_assert_eq(call_on(channel), CALLED);
    cr_assert_eq(result_of(start_child(use, address)), TOLD_OF_FORK);
    cr_assert_eq(call_on(channel), CALLED);
    rpcrt_channel_free(channel);
    cr_assert_eq(result_of(start_child(use, address)), CALLED);
}

/* Act like a name lookup that hangs. */
static void *
hang(void *semaphore)
{
    (void)sem_wait(semaphore);
    return NULL;
}

Test(forking, gives_up_on_a_thread_that_hangs, .disabled = !CAN_FORK)
{
    const char *address = serve("http", "grpc://127.0.0.1");
    pthread_t thread;
    sem_t go_on;

    cr_assert_eq(sem_init(&go_on, 0, 0), 0);
    cr_assert(
        rpcrt__thread_start(&thread, hang, &go_on, RPCRT__THREAD_LINGERING));
    cr_assert_eq(result_of(start_child(use, address)), TOLD_OF_FORK);
    cr_assert_eq(sem_post(&go_on), 0);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    cr_assert_eq(result_of(start_child(use, address)), CALLED);
}

Test(forking, a_server_that_has_listened_spoils_all_children)
{
    struct probe probe = {.next = NULL};

    rpcrt_server_free(bed_serve(&probe, "http://127.0.0.1:0", NULL, NULL));
    cr_assert_eq(result_of(start_child(use, "inproc://none")), TOLD_OF_FORK);
}

/* Return UNREACHABLE if fork() leaves alone the files that have taken the numbers
 * of the library's descriptors. */
static enum result
replace_descriptors_and_fork(const char *address)
{
    enum result result = use(address);
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);

    for (int fd = 3; fd < 64; fd++) {
        (void)dup2(null, fd);
    }
    if (result_of(start_child(use, address)) != TOLD_OF_FORK) {
        return FAILED;
    }
    for (int fd = 3; fd < 64; fd++) {
        result = fcntl(fd, F_GETFD) >= 0 ? result : FAILED;
    }
    return result;
}

Test(forking, closes_no_descriptor_that_the_program_has_reused,
     .disabled = !CAN_FORK)
{
    if (IS_STOCK) {
        cr_skip_test("the distribution's nng aborts without its descriptors");
    }
    cr_assert_eq(
        result_of(start_child(replace_descriptors_and_fork, port_refusing())),
        UNREACHABLE);
}

/* -- random numbers -------------------------------------------------------- */

#define N_SHUFFLED 16

/* Let a child use the channel, and read the order of its addresses. */
static void
read_order(struct rpcrt_channel *channel, char ret_order[N_SHUFFLED])
{
    int ends[2];
    pid_t pid;

    cr_assert_eq(pipe(ends), 0);
    pid = fork();
    if (pid == 0) {
        struct rpcrt_endpoint_stats endpoints[N_SHUFFLED];
        struct rpcrt_channel_stats stats;
        enum result result = call_on(channel);
        size_t n =
            rpcrt_channel_get_stats(channel, &stats, endpoints, N_SHUFFLED);

        for (size_t i = 0; i < n; i++) {
            (void)!write(ends[1], strchr(endpoints[i].address, '\0') - 1, 1);
        }
        _exit((int)result);
    }
    cr_assert_eq(result_of(pid), UNREACHABLE);
    cr_assert_eq(read(ends[0], ret_order, N_SHUFFLED), N_SHUFFLED);
    (void)close(ends[0]);
    (void)close(ends[1]);
}

Test(forking, siblings_shuffle_an_inherited_channel_anew, .disabled = !CAN_FORK)
{
    const struct rpcrt_channel_options options = {
        .service_config = "{\"loadBalancingConfig\": [{\"pick_first\": "
                          "{\"shuffleAddressList\": true}}]}",
        .backoff_ms_min = BED_TIMEOUT_MS,
        .backoff_ms_max = BED_TIMEOUT_MS};
    char list[N_SHUFFLED * 32] = "";
    char orders[2][N_SHUFFLED];

    for (int i = 0; i < N_SHUFFLED; i++) {
        (void)snprintf(strchr(list, '\0'), 32, "%sinproc://nobody-%c",
                       i > 0 ? "," : "", 'a' + i);
    }
    CHANNEL(channel, list, &options);
    read_order(channel, orders[0]);
    read_order(channel, orders[1]);
    cr_assert_arr_neq(orders[0], orders[1], N_SHUFFLED);
}

/* The bytes of a ClientHello up to the end of its random number. */
#define HELLO_SIZE 43

/* Let a child dial a socket of ours, and read its ClientHello. */
static void
read_hello(const char *prefix, uint8_t ret_hello[HELLO_SIZE])
{
    struct sockaddr_in own = {.sin_family = AF_INET,
                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t size = sizeof own;
    char address[64];
    pid_t pid;
    int fd;

    cr_assert_eq(bind(listener, (struct sockaddr *)&own, size), 0);
    cr_assert_eq(listen(listener, 1), 0);
    cr_assert_eq(getsockname(listener, (struct sockaddr *)&own, &size), 0);
    (void)snprintf(address, sizeof address, "%s:%u", prefix,
                   ntohs(own.sin_port));
    pid = start_child(use, address);
    fd = accept(listener, NULL, NULL);
    cr_assert_eq(recv(fd, ret_hello, HELLO_SIZE, MSG_WAITALL), HELLO_SIZE);
    (void)kill(pid, SIGKILL);
    (void)result_of(pid);
    (void)close(fd);
    (void)close(listener);
}

static void
siblings_differ(const char *scheme, const char *prefix)
{
    uint8_t hellos[2][HELLO_SIZE];

    cr_assert_eq(use(serve(scheme, prefix)), CALLED);
    read_hello(prefix, hellos[0]);
    read_hello(prefix, hellos[1]);
    /* The first four bytes of the number may be the time. */
    cr_assert_arr_neq(hellos[0] + 15, hellos[1] + 15, HELLO_SIZE - 15);
}

Test(forking, siblings_get_other_random_numbers_from_mbedtls,
     .disabled = !CAN_FORK)
{
    if (IS_STOCK || rpcrt__mbedtls_repeats_after_fork()) {
        cr_skip_test("children can't call");
    }
    siblings_differ("tls+tcp", "tls+tcp://127.0.0.1");
}

Test(forking, siblings_get_other_random_numbers_from_openssl,
     .disabled = !CAN_FORK)
{
    siblings_differ("https", "grpcs://127.0.0.1");
}
