/*
 * Processes of a system in one: see system.h.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "common/ids.h"
#include "support/port.h"

#include <kv/v1/kv.client.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

uint32_t node_limit;

static void
log_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg, (void)level;
    (void)fprintf(stderr, "actors: %s\n", line);
}

/* The program knows some callers by a header. */
static enum rpcrt_code
name_caller(void *arg, struct rpcrt_ctx *ctx)
{
    const char *user = rpcrt_ctx_metadata(ctx, "x-user", NULL);

    (void)arg;
    return user == NULL ? RPCRT_OK : rpcrt_ctx_set_caller(ctx, user);
}

static const struct rpcrt_server_interceptor namer = {.begin = name_caller};

enum rpcrt_code
host_accounts(struct rpcrt_actors *actors, const struct plan *plan)
{
    struct rpcrt_actor_options options = {.durable = false};

    if (plan->options != NULL) {
        options = *plan->options;
    }
    options.in_memory = !options.durable;
    return account_host(actors, &accounts, &options, NULL);
}

/* What went wrong; NULL: nothing. */
static const char *
start(struct node *node, const char *store, const char *address,
      const struct plan *plan)
{
    struct rpcrt_actors_options system = {
        .name = plan->name,
        .log = plan->log != NULL || plan->has_no_log ? plan->log : log_line,
        .tls = plan->tls,
        .store_token = "owner",
        .unsent_max = node_limit,
        .lease_ms = plan->lease_ms == 0 ? 1000 : plan->lease_ms};

    memset(node, 0, sizeof *node);
    if (rpcrt_server_new(NULL, &system.server) != RPCRT_OK ||
        rpcrt_server_add_interceptor(system.server, &namer) != RPCRT_OK ||
        rpcrt_server_add_interceptor(system.server, &plan->interceptor) !=
            RPCRT_OK ||
        (store != NULL &&
         rpcrt_channel_new(store, NULL, &system.store) != RPCRT_OK) ||
        rpcrt_actors_new(&system, &node->actors) != RPCRT_OK ||
        plan->host(node->actors, plan) != RPCRT_OK ||
        rpcrt_server_listen(system.server, address, NULL) != RPCRT_OK ||
        rpcrt_actors_start(node->actors, address) != RPCRT_OK ||
        rpcrt_channel_new(address, NULL, &node->channel) != RPCRT_OK) {
        return rpcrt_last_error();
    }
    node->server = system.server;
    node->store = system.store;
    return NULL;
}

void
node_start_with(struct node *node, const char *store, const struct plan *plan)
{
    char id[COMMON_ID_SIZE], address[64];
    const char *wrong;

    common_id_make(id);
    (void)snprintf(address, sizeof address, "inproc://%s", id);
    wrong = start(node, store, address, plan);
    cr_assert_null(wrong, "%s", wrong);
}

void
node_start_at(struct node *node, const char *store,
              const struct rpcrt_actor_options *options, uint32_t lease_ms)
{
    const struct plan plan = {.name = "test",
                              .host = host_accounts,
                              .options = options,
                              .lease_ms = lease_ms};

    node_start_with(node, store, &plan);
}

void
node_start(struct node *node, struct stack *stack,
           const struct rpcrt_actor_options *options, uint32_t lease_ms)
{
    node_start_at(node, stack == NULL ? NULL : stack_address(stack, STACK_KV),
                  options, lease_ms);
}

void
node_start_secure(struct node *node, struct stack *stack,
                  const struct rpcrt_tls *tls, uint32_t lease_ms)
{
    static const struct rpcrt_actor_options durable = {.durable = true};
    static const struct plan plan = {.options = &durable};
    struct rpcrt_actors_options system = {.name = "secure",
                                          .tls = tls,
                                          .lease_ms = lease_ms,
                                          .store_token = "owner"};
    char id[COMMON_ID_SIZE], inside[64];

    cr_assert_eq(rpcrt_server_new(NULL, &system.server), RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_interceptor(system.server, &namer), RPCRT_OK);
    cr_assert_eq(
        rpcrt_channel_new(stack_address(stack, STACK_KV), NULL, &system.store),
        RPCRT_OK);
    cr_assert_eq(rpcrt_actors_new(&system, &node->actors), RPCRT_OK);
    cr_assert_eq(host_accounts(node->actors, &plan), RPCRT_OK);
    common_id_make(id);
    (void)snprintf(inside, sizeof inside, "inproc://%s", id);
    cr_assert_eq(rpcrt_server_listen(system.server, inside, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(system.server,
                                     port_keep("tls+tcp://127.0.0.1:0"), tls),
                 RPCRT_OK, "%s", rpcrt_last_error());
    cr_assert_eq(rpcrt_actors_start(node->actors,
                                    rpcrt_server_address(system.server, 1)),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_channel_new(inside, NULL, &node->channel), RPCRT_OK);
    node->server = system.server;
    node->store = system.store;
}

void
node_stop(struct node *node)
{
    rpcrt_channel_free(node->channel);
    (void)rpcrt_server_drain(node->server, 5000);
    rpcrt_server_free(node->server);
    rpcrt_actors_free(node->actors);
    rpcrt_channel_free(node->store);
}

struct stack *
memory_store_start(const char *transport)
{
    return stack_start(
        &(struct stack_options){.engine = "memory", .transport = transport});
}

void
memory_store_stop(struct stack **stack)
{
    stack_stop(*stack);
}

static struct rpcrt_call *
call_with(struct rpcrt_channel *channel, uint32_t timeout_ms, const char *name,
          const char *value)
{
    struct rpcrt_call *call = bed_call(channel, timeout_ms);

    cr_assert_eq(rpcrt_call_set_metadata_text(call, name, value), RPCRT_OK);
    return call;
}

struct rpcrt_call *
actor_call(struct rpcrt_channel *channel, const char *key, uint32_t timeout_ms)
{
    return call_with(channel, timeout_ms, RPCRT_ACTOR_KEY, key);
}

struct rpcrt_call *
owner_call(struct rpcrt_channel *store, uint32_t timeout_ms)
{
    return call_with(store, timeout_ms, "authorization", "Bearer owner");
}

size_t
node_keys(const struct node *node, const char *first, const char *end)
{
    Kv__V1__RangeRequest range = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;

    OWNER_CALL(call, node->store, 20000);
    range.key =
        (ProtobufCBinaryData){strlen(first), (uint8_t *)(uintptr_t)first};
    range.end = (ProtobufCBinaryData){strlen(end), (uint8_t *)(uintptr_t)end};
    cr_assert_eq(kv_range(call, &range, &reply), RPCRT_OK);
    return reply->n_entries;
}

static enum rpcrt_code
call_end(struct rpcrt_call *call, enum rpcrt_code code)
{
    if (code != RPCRT_OK) {
        (void)fprintf(stderr, "call: %s: %s\n", rpcrt_code_name(code),
                      rpcrt_call_message(call));
    }
    rpcrt_call_free(call);
    return code;
}

enum rpcrt_code
account_do_pay(struct rpcrt_channel *channel, const char *key, int64_t amount,
               int64_t *ret_balance)
{
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct rpcrt_call *call = actor_call(channel, key, 20000);
    enum rpcrt_code code;

    request.amount = amount;
    code = account_pay(call, &request, &reply);
    if (code == RPCRT_OK && ret_balance != NULL) {
        *ret_balance = reply->balance;
    }
    return call_end(call, code);
}

enum rpcrt_code
account_do_pay_for(struct rpcrt_channel *channel, const char *key,
                   const char *receipt)
{
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;

    request.amount = 5;
    request.receipt = receipt;
    ACTOR_CALL(call, channel, key, 20000);
    return account_pay(call, &request, &reply);
}

enum rpcrt_code
account_do_move(struct rpcrt_channel *channel, const char *from, const char *to,
                int64_t amount)
{
    Test__Actors__MoveRequest request = TEST__ACTORS__MOVE_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct rpcrt_call *call = actor_call(channel, from, 20000);

    request.to = to;
    request.amount = amount;
    return call_end(call, account_move(call, &request, &reply));
}

enum rpcrt_code
account_do_send(struct rpcrt_channel *channel, const char *from,
                const Test__Actors__SendRequest *request)
{
    const Test__Actors__AccountState *reply;
    struct rpcrt_call *call = actor_call(channel, from, 20000);

    return call_end(call, account_send(call, request, &reply));
}

enum rpcrt_code
account_do_hold(struct rpcrt_channel *channel, const char *key, uint32_t ms)
{
    Test__Actors__HoldRequest request = TEST__ACTORS__HOLD_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct rpcrt_call *call = actor_call(channel, key, 20000);

    request.ms = ms;
    return call_end(call, account_hold(call, &request, &reply));
}

const char *
account_notes(struct rpcrt_channel *channel, const char *key, size_t n)
{
    static char text[4096];
    Test__Actors__GetRequest request = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    ACTOR_CALL(call, channel, key, 20000);
    size_t i, tries = 0, size = 0;
    enum rpcrt_code code;

    do {
        code = account_get(call, &request, &reply);
        cr_assert(code == RPCRT_OK || code == RPCRT_RESOURCE_EXHAUSTED ||
                      code == RPCRT_UNAVAILABLE,
                  "%s", rpcrt_call_message(call));
    } while ((code != RPCRT_OK || reply->n_notes < n) && tries++ < 1000 &&
             usleep(10000) == 0);
    text[0] = '\0';
    for (i = 0;
         code == RPCRT_OK && i < reply->n_notes && size < sizeof text - 100;
         i++) {
        size += (size_t)snprintf(text + size, sizeof text - size, "%s%s",
                                 i == 0 ? "" : ",", reply->notes[i]);
    }
    return text;
}

/* Also while actors move. */
int64_t
account_balance(struct rpcrt_channel *channel, const char *key)
{
    Test__Actors__GetRequest request = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    ACTOR_CALL(call, channel, key, 20000);
    int tries = 0;

    while (account_get(call, &request, &reply) != RPCRT_OK) {
        cr_assert(rpcrt_call_code(call) == RPCRT_UNAVAILABLE && tries++ < 500,
                  "%s", rpcrt_call_message(call));
        (void)usleep(20000);
    }
    return reply->balance;
}

bool
account_surely(struct rpcrt_channel *const *channels, size_t n_channels,
               const char *key, const char *to, int64_t amount)
{
    Test__Actors__PayRequest pay = TEST__ACTORS__PAY_REQUEST__INIT;
    Test__Actors__MoveRequest move = TEST__ACTORS__MOVE_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    char once[COMMON_ID_SIZE];
    enum rpcrt_code code = RPCRT_UNAVAILABLE;
    size_t i;

    common_id_make(once);
    pay.amount = move.amount = amount;
    move.to = to;
    for (i = 0;
         i < 1000 && code != RPCRT_OK && code != RPCRT_FAILED_PRECONDITION;
         i++) {
        struct rpcrt_call *call =
            actor_call(channels[i % n_channels], key, 1000);

        cr_assert_eq(
            rpcrt_call_set_metadata_text(call, "idempotency-key", once),
            RPCRT_OK);
        code = to == NULL ? account_pay(call, &pay, &reply)
                          : account_move(call, &move, &reply);
        rpcrt_call_free(call);
        if (code != RPCRT_OK) {
            (void)usleep(20000);
        }
    }
    return code == RPCRT_OK;
}

/* -- processes of their own ------------------------------------------------ */

static _Noreturn void
child_main(const struct child *child, int from, int to, const struct plan *plan)
{
    char store[128];
    const char *wrong;
    struct node node;
    ssize_t size = read(from, store, sizeof store - 1);

    if (size <= 0) {
        _exit(1);
    }
    store[size] = '\0';
    wrong = start(&node, store, child->address, plan);
    if (wrong != NULL) {
        log_line(NULL, RPCRT_LOG_ERROR, wrong);
        _exit(1);
    }
    (void)!write(to, "!", 1);
    (void)!read(from, store, 1); /* until the test ends */
    _exit(0);
}

void
child_fork(struct child *child, const struct plan *plan)
{
    char id[COMMON_ID_SIZE];
    int to[2], from[2];

    memset(child, 0, sizeof *child);
    common_id_make(id);
    (void)snprintf(child->address, sizeof child->address, "ipc:///tmp/%s", id);
    cr_assert_eq(pipe(to), 0);
    cr_assert_eq(pipe(from), 0);
    child->pid = fork();
    cr_assert_neq(child->pid, -1);
    if (child->pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* a test may fail */
        (void)close(to[1]);
        child_main(child, to[0], from[1], plan);
    }
    (void)close(to[0]);
    (void)close(from[1]);
    child->to = to[1];
    child->from = from[0];
}

void
child_tell(const struct child *child, const char *store)
{
    cr_assert_eq(write(child->to, store, strlen(store)),
                 (ssize_t)strlen(store));
}

void
child_start(struct child *child, const char *store)
{
    char byte;

    child_tell(child, store);
    cr_assert_eq(read(child->from, &byte, 1), 1, "the process has not started");
    cr_assert_eq(rpcrt_channel_new(child->address, NULL, &child->channel),
                 RPCRT_OK);
}

bool
child_has_died(const struct child *child)
{
    siginfo_t info = {0};

    return waitid(P_PID, (id_t)child->pid, &info,
                  WEXITED | WNOHANG | WNOWAIT) != 0 ||
           info.si_pid != 0;
}

int
child_wait(struct child *child)
{
    int status = 0;

    (void)waitpid(child->pid, &status, 0);
    child->pid = 0;
    (void)close(child->to);
    (void)close(child->from);
    (void)unlink(child->address + strlen("ipc://"));
    return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

void
child_kill(struct child *child)
{
    if (child->pid > 0) {
        (void)kill(child->pid, SIGKILL);
        (void)child_wait(child);
    }
}
