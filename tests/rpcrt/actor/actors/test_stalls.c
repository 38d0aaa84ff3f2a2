/*
 * Messages between processes pass the program's interceptors. If they can't be
 * delivered, the sender says why.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "actor/system.h"
#include "core/clock.h"
#include "support/probe.h"

#include <fcntl.h>
#include <rpcrt/auth.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ACCOUNT "test.actors.Account"
#define NODE_SERVICE "/rpcrt.actor.v1.Node/"
/* Outlast the pauses of a busy machine. After a lease has expired, the sender and the
 * receiver may be in one process, and then nothing stalls. */
#define LEASE_MS 9000u

static const struct rpcrt_actor_options durable = {.durable = true};

static char first_line[2048];
static atomic_uint n_lines;
static atomic_uint n_released; /* the log blocks while this is 0 */
static _Atomic(struct rpcrt_actors *) log_frees;
static atomic_int verdict; /* of the interceptor, on deliveries */
static atomic_uint n_deliveries;

static void
keep_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    if (level != RPCRT_LOG_ERROR || strstr(line, "can't deliver") == NULL) {
        return;
    }
    if (n_lines == 0) {
        (void)snprintf(first_line, sizeof first_line, "%s", line);
    }
    rpcrt_actors_free(log_frees);
    n_lines++;
    bed_await(&n_released, 1);
}

static enum rpcrt_code
judge(void *arg, struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = (enum rpcrt_code)verdict;

    (void)arg;
    if (strstr(rpcrt_ctx_method(ctx), NODE_SERVICE) == NULL) {
        return RPCRT_OK;
    }
    n_deliveries++;
    return code == RPCRT_OK ? code : rpcrt_ctx_fail(ctx, code, "not you");
}

static const struct plan judged = {.name = "test",
                                   .host = host_accounts,
                                   .options = &durable,
                                   .lease_ms = LEASE_MS,
                                   .interceptor = {.begin = judge},
                                   .log = keep_line};

/* Wait until `node` has half of the accounts, and name one of those, or of the others. */
static const char *
find_account(const struct node *node, bool is_here, char ret_key[16])
{
    const struct rpcrt__shard *shards = node->actors->shards;
    unsigned n_here = 0, n_owned = 0, i = 0;
    bool has[RPCRT__SHARDS];

    while (n_owned != RPCRT__SHARDS || n_here != RPCRT__SHARDS / 2) {
        bed_sleep_ms(5);
        n_here = n_owned = 0;
        pthread_mutex_lock(&node->actors->lock);
        for (unsigned j = 0; j < RPCRT__SHARDS; j++) {
            has[j] = shards[j].fence != 0;
            n_here += has[j];
            n_owned += shards[j].owner[0] != '\0';
        }
        pthread_mutex_unlock(&node->actors->lock);
    }
    do {
        (void)snprintf(ret_key, 16, "a%u", i++);
    } while (has[rpcrt__shard_of(ACCOUNT, ret_key)] != is_here);
    return ret_key;
}

/* Have `node` log a failure that lasts for 5 s. Its lease keeps its length. */
static void
shorten_patience(const struct node *node)
{
    pthread_mutex_lock(&node->actors->lock);
    node->actors->options.lease_ms = 1000;
    pthread_mutex_unlock(&node->actors->lock);
}

static char here[16];
static char away[16];

/* Have an account of `node` send 1 to one of the other process. */
static void
send_away(const struct node *node)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;

    request.to = find_account(node, false, away);
    request.count = 1;
    cr_assert_eq(account_do_send(node->channel, find_account(node, true, here),
                                 &request),
                 RPCRT_OK);
}

static void
await_deliveries(unsigned n)
{
    while (n_deliveries < n) {
        bed_sleep_ms(5);
    }
}

static void
await_arrival(const struct node *node)
{
    while (account_balance(node->channel, away) == 0) {
        bed_sleep_ms(10);
    }
}

static void
expect_in_line(const char *text)
{
    cr_expect_not_null(strstr(first_line, text), "%s", first_line);
}

/* -- tokens ---------------------------------------------------------------- */

static enum rpcrt_code
check_token(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_identity)
{
    (void)arg, (void)ctx, (void)size;
    *ret_identity = "Ada";
    return strcmp(token, "sesame") == 0 ? RPCRT_OK : RPCRT_UNAUTHENTICATED;
}

/* Start a node and a process of its own, both behind tokens, and send a message. */
static void
start_behind_tokens(struct node *node, struct child *child,
                    struct stack **ret_stack)
{
    static struct rpcrt_auth auth = {.fn = check_token};
    const struct rpcrt_client_interceptor token = rpcrt_auth_client("sesame");
    struct plan plan = judged;

    n_released = 1;
    plan.interceptor = rpcrt_auth_server(&auth);
    child_fork(child, &plan);
    *ret_stack = memory_store_start("ipc");
    child_start(child, stack_address(*ret_stack, STACK_KV));
    rpcrt_channel_free(child->channel);
    node_start_with(node, stack_address(*ret_stack, STACK_KV), &plan);
    cr_assert_eq(rpcrt_channel_add_interceptor(node->channel, &token),
                 RPCRT_OK);
    send_away(node);
}

/* The client's own call is forwarded with its token. */
Test(stalls, none_behind_tokens, .timeout = 60)
{
    struct stack *stack;
    struct child child;
    struct node node;

    start_behind_tokens(&node, &child, &stack);
    await_arrival(&node);
    node_stop(&node);
    child_kill(&child);
    stack_stop(stack);
    cr_expect_eq(n_lines, 0u, "%s", first_line);
}

/* -- the log --------------------------------------------------------------- */

/* The log also tries to free the system, which must refuse. */
Test(stalls, are_logged_once_and_a_blocked_log_stops_nothing, .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");
    struct node node;

    verdict = RPCRT_PERMISSION_DENIED;
    node_start_with(&node, stack_address(stack, STACK_KV), &judged);
    NODE_WITH(other, stack_address(stack, STACK_KV), &judged);
    log_frees = node.actors;
    send_away(&node);
    bed_await(&n_lines, 1);
    expect_in_line("PERMISSION_DENIED: not you");
    await_deliveries(n_deliveries + 1);
    cr_expect_eq(account_do_pay(node.channel, here, 1, NULL), RPCRT_OK);
    n_released = 1;
    await_deliveries(n_deliveries + 2);
    verdict = RPCRT_OK;
    await_arrival(&node);
    node_stop(&node);
    cr_expect_eq(n_lines, 1u);
}

/* Replace stderr with a pipe, and return its other end. */
static int
pipe_stderr(bool is_full)
{
    static const char zeros[4096];
    int ends[2];

    cr_assert_eq(pipe(ends), 0);
    cr_assert_eq(fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
    while (is_full && write(ends[1], zeros, sizeof zeros) > 0) {
    }
    cr_assert_eq(fcntl(ends[1], F_SETFL, 0), 0);
    cr_assert_eq(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    (void)close(ends[1]);
    return ends[0];
}

/* Read up to the end of the first line about a delivery, into `first_line`. */
static void
read_line(int fd)
{
    size_t n = 0;
    char c;

    do {
        cr_assert(n < sizeof first_line - 1 && read(fd, &c, 1) == 1);
        first_line[n] = c;
        first_line[n + 1] = '\0';
        n = c == '\0' || c == '\n' ? 0 : n + 1;
    } while (c != '\n' || strstr(first_line, "can't deliver") == NULL);
}

/* Be refused, without a log, while stderr is full. Returns the pipe's other end. */
static int
stall_with_full_stderr(struct node nodes[2], struct stack *stack)
{
    struct plan plan = judged;
    int fd = pipe_stderr(true);

    plan.log = NULL;
    plan.has_no_log = true;
    verdict = RPCRT_UNAUTHENTICATED;
    for (int i = 0; i < 2; i++) {
        node_start_with(&nodes[i], stack_address(stack, STACK_KV), &plan);
    }
    send_away(&nodes[0]);
    await_deliveries(3);
    cr_expect_eq(account_do_pay(nodes[0].channel, here, 1, NULL), RPCRT_OK);
    return fd;
}

Test(stalls, go_to_stderr_without_a_log_once_it_has_room, .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");
    struct node nodes[2];

    read_line(stall_with_full_stderr(nodes, stack));
    expect_in_line(NODE_SERVICE);
    node_stop(&nodes[0]);
    node_stop(&nodes[1]);
}

Test(stalls, let_a_process_end_while_stderr_is_full, .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");
    struct node nodes[2];
    int fd = stall_with_full_stderr(nodes, stack);

    node_stop(&nodes[0]);
    node_stop(&nodes[1]);
    cr_assert_eq(dup2(STDOUT_FILENO, STDERR_FILENO), STDERR_FILENO);
    (void)close(fd);
}

/* -- other causes ---------------------------------------------------------- */

Test(stalls, from_a_bad_certificate_are_logged_when_they_last, .timeout = 60)
{
    char ca[256], cert[256], key[256];
    const struct rpcrt_tls tls = {
        .ca_file = ca, .cert_file = cert, .key_file = key};
    MEMORY_STORE(stack, "inproc");
    struct node nodes[2];
    int fd = pipe_stderr(false);

    (void)snprintf(ca, sizeof ca, "%s", bed_cert("ca.pem"));
    (void)snprintf(cert, sizeof cert, "%s",
                   bed_cert("test/expired-member.pem"));
    (void)snprintf(key, sizeof key, "%s", bed_cert("test/expired-member.key"));
    node_start_secure(&nodes[0], stack, &tls, LEASE_MS);
    node_start_secure(&nodes[1], stack, &tls, LEASE_MS);
    shorten_patience(&nodes[0]);
    send_away(&nodes[0]);
    read_line(fd);
    expect_in_line("expired");
    expect_in_line("the certificates of both");
    node_stop(&nodes[0]);
    node_stop(&nodes[1]);
}

static enum rpcrt_code
reject_asks(void *arg, struct rpcrt_ctx *ctx, const ProtobufCMessage *message,
            const struct rpcrt_file *file, bool is_reply)
{
    (void)arg, (void)file, (void)is_reply;
    return message->descriptor == &rpcrt__actor__v1__message__descriptor &&
                   ((const rpcrt__envelope *)message)->kind == KIND(ASK)
               ? rpcrt_ctx_fail(ctx, RPCRT_FAILED_PRECONDITION, "no asks")
               : RPCRT_OK;
}

static enum rpcrt_code
host_without_asks(struct rpcrt_actors *actors, const struct plan *plan)
{
    cr_assert_eq(
        rpcrt_server_on_message(actors->options.server, reject_asks, NULL),
        RPCRT_OK);
    return host_accounts(actors, plan);
}

Test(stalls, of_one_message_are_logged_while_others_arrive, .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    struct plan plan = judged;
    char key[16];
    unsigned i = 0;

    n_released = 1;
    plan.host = host_without_asks;
    NODE_WITH(node, stack_address(stack, STACK_KV), &plan);
    NODE_WITH(other, stack_address(stack, STACK_KV), &plan);
    shorten_patience(&node);
    request.to = find_account(&node, false, away);
    request.count = 1;
    request.ask = true;
    (void)find_account(&node, true, here);
    cr_assert_eq(account_do_send(node.channel, here, &request), RPCRT_OK);
    do { /* another sender in the same shard */
        (void)snprintf(key, sizeof key, "b%u", i++);
    } while (rpcrt__shard_of(ACCOUNT, key) != rpcrt__shard_of(ACCOUNT, here));
    request.ask = false;
    while (n_lines == 0) {
        cr_assert_eq(account_do_send(node.channel, key, &request), RPCRT_OK);
        bed_sleep_ms(200);
    }
    expect_in_line("FAILED_PRECONDITION: no asks");
}

/* Without ca_file, a process refuses to dial the others. */
Test(stalls, without_a_channel_are_logged_once, .timeout = 60)
{
    static const struct rpcrt_tls tls;
    MEMORY_STORE(stack, "inproc");
    Test__Actors__GetRequest request = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct plan plan = judged;
    struct node node;

    n_released = 1;
    plan.tls = &tls;
    node_start_with(&node, stack_address(stack, STACK_KV), &plan);
    NODE_WITH(other, stack_address(stack, STACK_KV), &judged);
    send_away(&node);
    bed_await(&n_lines, 1);
    expect_in_line("need ca_file");
    for (int i = 0; i < 5; i++) {
        ACTOR_CALL(call, node.channel, away, 20000);
        cr_expect_eq(account_get(call, &request, &reply), RPCRT_UNAVAILABLE);
    }
    node_stop(&node);
    cr_expect_eq(n_lines, 1u);
}

Test(stalls, at_a_process_without_the_secret_name_the_remedy, .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");

    n_released = 1;
    NODE_WITH(node, stack_address(stack, STACK_KV), &judged);
    NODE_WITH(other, stack_address(stack, STACK_KV), &judged);
    (void)find_account(&node, false, away);
    shorten_patience(&node);
    atomic_store(&other.actors->secret, "");
    send_away(&node);
    while (n_lines == 0) {
        bed_sleep_ms(10);
    }
    expect_in_line("the same store and system name");
}

/* A process that is starting denies access until it has read the secret. One that stops
 * is unavailable until the others have its actors. */
Test(stalls, of_a_restart_are_not_logged, .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");
    struct node nodes[2];
    uint64_t began_ns;

    n_released = 1;
    for (int i = 0; i < 2; i++) {
        node_start_with(&nodes[i], stack_address(stack, STACK_KV), &judged);
    }
    (void)find_account(&nodes[0], false, away);
    atomic_store(&nodes[1].actors->secret, "");
    began_ns = rpcrt__now_ns();
    send_away(&nodes[0]);
    await_deliveries(2);
    node_stop(&nodes[1]);
    await_arrival(&nodes[0]);
    node_stop(&nodes[0]);
    /* On a busy machine, the restart may take long enough to be logged. */
    cr_expect(n_lines == 0 ||
                  rpcrt__now_ns() - began_ns >= RPCRT__MS * 2 * LEASE_MS,
              "%s", first_line);
}
