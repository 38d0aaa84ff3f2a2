/*
 * rpcctl's connection: its calls, and the handling of Ctrl-C.
 */
#include "rpcctl/rpcctl.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#define EXIT_INTERRUPTED 130
/* The most message types that are searched for a sensitive field. */
#define TYPES_MAX 4096u

/* -- calls ----------------------------------------------------------------- */

bool
rpcctl_call_new(struct cli *cli, struct rpcrt_call **ret_call)
{
    struct rpcrt_call *call = NULL;

    if (!cli_call_new(cli, &call)) {
        return false;
    }
    if (!rpcctl_metadata_set(cli, call)) {
        rpcrt_call_free(call);
        return false;
    }
    *ret_call = call;
    return true;
}

bool
rpcctl_connect(struct cli *cli, int *ret_exit)
{
    static bool has_warned;

    if (cli->channel != NULL) {
        return true;
    }
    if (rpcctl_common.deadline_ms > 0) {
        cli->timeout_ms = rpcctl_common.deadline_ms;
    }
    cli->reply_size_max = rpcctl_common.reply_size_max;
    cli->sends_secrets = cli->sends_secrets ||
                         rpcctl_metadata_has("authorization") ||
                         rpcctl_metadata_has("cookie");
    if (!cli_connect(cli, ret_exit)) {
        return false;
    }
    if (rpcrt_channel_set_json_hooks(cli->channel, &rpcctl_hooks.channel) !=
        RPCRT_OK) {
        *ret_exit = cli_fail(cli, "%s", rpcrt_last_error());
        return false;
    }
    if (!rpcctl_metadata_set(cli, cli->call)) {
        *ret_exit = CLI_EXIT_USAGE;
        return false;
    }
    if (!has_warned) {
        rpcctl_metadata_warn(cli);
        has_warned = true;
    }
    return true;
}

static bool
has_sensitive_field(const struct rpcrt_types *types,
                    const ProtobufCMessageDescriptor *message)
{
    const struct rpcrt_file *file = rpcrt_types_file_of(types, message->name);

    for (size_t i = 0; file != nullptr && i < file->n_sensitive; i++) {
        if (file->sensitive[i].message == message) {
            return true;
        }
    }
    return false;
}

/* Return true if the request's type has a sensitive field at any depth, or has too
 * many types to tell. */
static bool
takes_secret(const struct rpcctl_method *target)
{
    const ProtobufCMessageDescriptor *types[TYPES_MAX] = {
        target->method->request};
    size_t n = 1;

    for (size_t at = 0; at < n; at++) {
        if (has_sensitive_field(target->types, types[at])) {
            return true;
        }
        for (unsigned i = 0; i < types[at]->n_fields; i++) {
            const ProtobufCFieldDescriptor *field = &types[at]->fields[i];
            size_t known = 0;

            if (field->type != PROTOBUF_C_TYPE_MESSAGE ||
                field->descriptor == nullptr) {
                continue;
            }
            while (known < n && types[known] != field->descriptor) {
                known++;
            }
            if (known == TYPES_MAX) {
                return true;
            }
            if (known == n) {
                types[n++] = field->descriptor;
            }
        }
    }
    return false;
}

bool
rpcctl_connect_for(struct cli *cli, const struct rpcctl_method *target,
                   int *ret_exit)
{
    /* The channel that fetched the types may lead anywhere in plain text. */
    if (!cli->insecure_plaintext && !cli_has_secrets(cli) &&
        takes_secret(target)) {
        cli->sends_secrets = true;
        cli_disconnect(cli);
    }
    return rpcctl_connect(cli, ret_exit);
}

/* -- Ctrl-C ---------------------------------------------------------------- */

static struct {
    pthread_mutex_t lock;
    struct rpcrt_call *call;
    bool graceful;
    atomic_bool received;
    pthread_cond_t received_cond;
} interrupt = {.lock = PTHREAD_MUTEX_INITIALIZER,
               .received_cond = PTHREAD_COND_INITIALIZER};

/* Handle SIGINT or SIGTERM. The first signal cancels the current call or
 * requests a graceful stop. A second signal, or a first with nothing to stop,
 * exits the program. */
static void
interrupt_handle(void)
{
    bool is_repeated = atomic_exchange(&interrupt.received, true);

    (void)pthread_mutex_lock(&interrupt.lock);
    if (is_repeated || (interrupt.call == NULL && !interrupt.graceful)) {
        _exit(EXIT_INTERRUPTED);
    }
    if (interrupt.call != NULL) {
        rpcrt_call_cancel(interrupt.call);
    }
    (void)pthread_cond_broadcast(&interrupt.received_cond);
    (void)pthread_mutex_unlock(&interrupt.lock);
}

static void *
signals_wait(void *signals)
{
    int number;

    while (sigwait(signals, &number) == 0) {
        interrupt_handle();
    }
    return NULL;
}

void
rpcctl_interrupt_begin(void)
{
    static sigset_t signals;
    pthread_t thread;

    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGINT);
    (void)sigaddset(&signals, SIGTERM);
    (void)pthread_sigmask(SIG_BLOCK, &signals, NULL);
    if (pthread_create(&thread, NULL, signals_wait, &signals) != 0) {
        (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
        return;
    }
    (void)pthread_detach(thread);
}

void
rpcctl_interrupt_cancels(struct rpcrt_call *call)
{
    (void)pthread_mutex_lock(&interrupt.lock);
    interrupt.call = call;
    (void)pthread_mutex_unlock(&interrupt.lock);
}

void
rpcctl_interrupt_set_graceful(void)
{
    (void)pthread_mutex_lock(&interrupt.lock);
    interrupt.graceful = true;
    (void)pthread_mutex_unlock(&interrupt.lock);
}

bool
rpcctl_interrupted(void)
{
    return atomic_load(&interrupt.received);
}

void
rpcctl_interrupt_wait(void)
{
    (void)pthread_mutex_lock(&interrupt.lock);
    while (!atomic_load(&interrupt.received)) {
        (void)pthread_cond_wait(&interrupt.received_cond, &interrupt.lock);
    }
    (void)pthread_mutex_unlock(&interrupt.lock);
}
