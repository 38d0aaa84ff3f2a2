#include "rpcrt/stalls/rig.h"

#include "core/thread.h"
#include "support/threads.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

const Probe__V1__EchoRequest rig_request = PROBE__V1__ECHO_REQUEST__INIT;

/* -- blocking -------------------------------------------------------------- */

atomic_uint rig_n_blocked;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static bool is_released;

void
rig_block(void)
{
    pthread_mutex_lock(&lock);
    rig_n_blocked++;
    while (!is_released) {
        pthread_cond_wait(&changed, &lock);
    }
    pthread_mutex_unlock(&lock);
}

void
rig_release(void)
{
    pthread_mutex_lock(&lock);
    is_released = true;
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&lock);
}

void
rig_block_call(struct rpcrt_call *call, void *unused)
{
    (void)call;
    (void)unused;
    rig_block();
}

/* -- servers --------------------------------------------------------------- */

struct held {
    struct rig_server *rig;
    struct rpcrt_ctx *ctx;
};

static void
finish_held(void *arg)
{
    struct held held = *(struct held *)arg;

    if (held.rig->on_cancel != NULL) {
        held.rig->on_cancel();
    }
    rpcrt_ctx_finish(held.ctx, RPCRT_CANCELLED);
    held.rig->n_cancelled++;
}

static enum rpcrt_code
hang(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
     Probe__V1__EchoReply *reply)
{
    struct held *held = rpcrt_ctx_alloc(ctx, sizeof *held);
    struct rig_server *rig = self;

    (void)request;
    (void)reply;
    if (held == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    *held = (struct held){rig, ctx};
    rpcrt_ctx_on_cancel(ctx, finish_held, held);
    rig->n_held++;
    return RPCRT_LATER;
}

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
     Probe__V1__EchoReply *reply)
{
    const struct rig_server *rig = self;

    (void)ctx;
    (void)request;
    (void)reply;
    if (rig->on_echo != NULL) {
        rig->on_echo();
    }
    return RPCRT_OK;
}

void
rig_server_open(struct rig_server *rig,
                const struct rpcrt_server_options *options)
{
    static const struct probe_service service = {.hang = hang, .echo = echo};

    *rig = (struct rig_server){.server = bed_server(options)};
    cr_assert_eq(probe_serve(rig->server, &service, rig), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(rig->server, "tcp://127.0.0.1:0", NULL),
                 RPCRT_OK, "%s", rpcrt_last_error());
    rig->address = rpcrt_server_address(rig->server, 0);
}

void
rig_server_close(struct rig_server *rig)
{
    rpcrt_server_free(rig->server);
    rig->server = NULL;
}

const char *
rig_silent_address(void)
{
    static char text[40];
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int fd;

    if (text[0] == '\0') {
        fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        cr_assert(fd >= 0 && bind(fd, (struct sockaddr *)&address, size) == 0 &&
                  listen(fd, 100) == 0 &&
                  getsockname(fd, (struct sockaddr *)&address, &size) == 0);
        (void)snprintf(text, sizeof text, "tcp://127.0.0.1:%u",
                       ntohs(address.sin_port));
    }
    return text;
}

void
rig_expect_deadline(void)
{
    CHANNEL(channel, rig_silent_address(), NULL);
    CALL_OF(call, bed_call(channel, 20));
    probe_hang_start(call, &rig_request, NULL, NULL);
    cr_assert_eq(rpcrt_call_wait(call, BED_TIMEOUT_MS), RPCRT_OK,
                 "the deadline doesn't fire");
    cr_assert_eq(rpcrt_call_code(call), RPCRT_DEADLINE_EXCEEDED);
}

void
rig_await_sessions(struct rpcrt_server *server, unsigned n)
{
    struct rpcrt_server_stats stats;

    for (unsigned ms = 0;; ms++) {
        rpcrt_server_get_stats(server, &stats);
        if (stats.sessions == n) {
            return;
        }
        cr_assert_lt(ms, BED_TIMEOUT_MS, "%u connections instead of %u",
                     (unsigned)stats.sessions, n);
        bed_sleep_ms(1);
    }
}

/* -- threads --------------------------------------------------------------- */

atomic_bool rig_has_no_threads;
atomic_uint rig_n_threads_refused;

void
rig_await_threads(const char *name, unsigned n)
{
    for (unsigned ms = 0; threads_named(name) > n; ms += 10) {
        cr_assert_lt(ms, BED_TIMEOUT_MS, "%u threads named %s stay",
                     threads_named(name), name);
        bed_sleep_ms(10);
    }
}

bool __real_rpcrt__thread_start(pthread_t *ret_thread, void *(*run)(void *arg),
                                void *arg, enum rpcrt__thread_kind kind);
bool __wrap_rpcrt__thread_start(pthread_t *ret_thread, void *(*run)(void *arg),
                                void *arg, enum rpcrt__thread_kind kind);
unsigned __wrap_rpcrt__count_cores(void);

bool
__wrap_rpcrt__thread_start(pthread_t *ret_thread, void *(*run)(void *arg),
                           void *arg, enum rpcrt__thread_kind kind)
{
    if (rig_has_no_threads) {
        rig_n_threads_refused++;
        return false;
    }
    return __real_rpcrt__thread_start(ret_thread, run, arg, kind);
}

unsigned
__wrap_rpcrt__count_cores(void)
{
    return 2;
}

/* -- stderr ---------------------------------------------------------------- */

int
rig_fill_stderr(void)
{
    static const char blanks[4096] = {0};
    int ends[2];

    cr_assert_eq(pipe(ends), 0);
    cr_assert_eq(fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
    while (write(ends[1], blanks, sizeof blanks) > 0) {
    }
    cr_assert_eq(fcntl(ends[1], F_SETFL, 0), 0);
    cr_assert_eq(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    (void)close(ends[1]);
    return ends[0];
}

void
rig_await_text(int fd, const char *text)
{
    char got[2048] = "";
    size_t n = 0;
    char c;

    while (strstr(got, text) == NULL) {
        cr_assert(n < sizeof got - 1 && read(fd, &c, 1) == 1, "%s", got);
        if (c != '\0') {
            got[n++] = c;
        }
    }
}
