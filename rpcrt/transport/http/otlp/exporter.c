/*
 * The exporter of rpcrt/otlp.h. Calls append encoded spans to one buffer while
 * the thread sends the other; the lock is never held during I/O.
 */
#define RPCRT_NO_INLINE
#include <rpcrt/otlp.h>

#include "core/alloc.h"
#include "core/clock.h"
#include "core/sized.h"
#include "core/thread.h"
#include "transport/http/otlp/exporter.h"
#include "transport/http/library.h"
#include <inttypes.h>
#include <rpcrt/transport.h>
#include <stdio.h>
#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

#define QUEUE_SIZE_MAX (16u << 20)
#define BACKOFF_MS 200u
#define BACKOFF_MS_MAX 5000u
#define REPORT_EVERY_MS 60000u

struct batch {
    uint8_t *bytes;
    size_t size;
    uint64_t n_spans;
};

struct rpcrt_otlp {
    struct rpcrt_otlp_options options;
    struct otlp_url url;
    struct otlp_resource resource;
    pthread_t thread;
    pid_t pid;
    int alarm; /* a timerfd, which ends every wait for the collector */

    pthread_mutex_t lock; /* guards the next six */
    pthread_cond_t changed;
    struct batch queue;
    uint64_t due_ns;   /* when the queue is sent */
    uint64_t alarm_ns; /* what the alarm is set to */
    uint64_t end_ns;   /* RPCRT__NEVER until rpcrt_otlp_free() */
    struct rpcrt_otlp_stats stats;

    /* The thread's. */
    struct batch batch;
    uint64_t n_reported;     /* dropped spans that the log has */
    uint64_t report_ns;      /* the next report is not before this */
    struct rpcrt__error why; /* spans were last dropped; OK: a full queue */
};

/* -- time; all with the lock held ------------------------------------------ */

static struct timespec
timespec_of(uint64_t ns)
{
    return (struct timespec){.tv_sec = (time_t)(ns / (1000 * RPCRT__MS)),
                             .tv_nsec = (long)(ns % (1000 * RPCRT__MS))};
}

static uint64_t
from_now(uint64_t ms)
{
    return rpcrt__now_ns() + ms * RPCRT__MS;
}

static void
alarm_set(struct rpcrt_otlp *otlp, uint64_t at_ns)
{
    struct itimerspec when = {.it_value = {0, 0}};

    otlp->alarm_ns = rpcrt__earlier(at_ns, otlp->end_ns);
    when.it_value = timespec_of(otlp->alarm_ns);
    (void)timerfd_settime(otlp->alarm, TFD_TIMER_ABSTIME, &when, NULL);
}

/* May return early. */
static void
wait_until(struct rpcrt_otlp *otlp, uint64_t at_ns)
{
    struct timespec at = timespec_of(at_ns);

    if (at_ns == RPCRT__NEVER) {
        (void)pthread_cond_wait(&otlp->changed, &otlp->lock);
    } else {
        (void)pthread_cond_timedwait(&otlp->changed, &otlp->lock, &at);
    }
}

static bool
is_ending(const struct rpcrt_otlp *otlp)
{
    return otlp->end_ns != RPCRT__NEVER;
}

/* -- the thread, which holds the lock except while it posts or logs -------- */

/* Wait before a retry, a random part of the backoff more or less. False: the
 * batch's time is up, or the exporter ends. */
static bool
back_off(struct rpcrt_otlp *otlp, uint32_t backoff_ms, uint32_t retry_after_ms)
{
    uint64_t ms = backoff_ms / 2 + rpcrt__random() % backoff_ms;
    uint64_t at_ns = from_now(ms > retry_after_ms ? ms : retry_after_ms);

    while (!is_ending(otlp) &&
           rpcrt__now_ns() < rpcrt__earlier(at_ns, otlp->alarm_ns)) {
        wait_until(otlp, rpcrt__earlier(at_ns, otlp->alarm_ns));
    }
    return !is_ending(otlp) && rpcrt__now_ns() < otlp->alarm_ns;
}

static void
batch_count(struct rpcrt_otlp *otlp, const struct otlp_outcome *outcome)
{
    uint64_t n = otlp->batch.n_spans;
    uint64_t n_dropped = n;

    if (outcome->result != OTLP_ACCEPTED) {
        otlp->why = outcome->why;
    } else if (outcome->n_rejected > 0) {
        n_dropped = outcome->n_rejected < n ? outcome->n_rejected : n;
        (void)rpcrt__error_set(&otlp->why, RPCRT_INVALID_ARGUMENT,
                               "rejected by the collector");
    } else {
        n_dropped = 0;
    }
    otlp->stats.pending -= n;
    otlp->stats.sent += n - n_dropped;
    otlp->stats.dropped += n_dropped;
}

static void
batch_send(struct rpcrt_otlp *otlp)
{
    struct batch empty = {.bytes = otlp->batch.bytes};
    uint32_t backoff_ms = BACKOFF_MS / 2;
    struct otlp_outcome outcome = {
        .result = OTLP_REFUSED,
        .why = {RPCRT_DEADLINE_EXCEEDED, "no time left at shutdown"}};

    otlp->batch = otlp->queue;
    otlp->queue = empty;
    otlp->due_ns = RPCRT__NEVER;
    if (otlp->end_ns <= rpcrt__now_ns()) {
        batch_count(otlp, &outcome);
        return;
    }
    alarm_set(otlp, from_now(otlp->options.timeout_ms));
    do {
        pthread_mutex_unlock(&otlp->lock);
        otlp_post(&otlp->url, &otlp->resource, otlp->batch.bytes,
                  otlp->batch.size, otlp->alarm, &outcome);
        pthread_mutex_lock(&otlp->lock);
        backoff_ms =
            backoff_ms < BACKOFF_MS_MAX / 2 ? 2 * backoff_ms : BACKOFF_MS_MAX;
    } while (outcome.result == OTLP_TRY_AGAIN &&
             back_off(otlp, backoff_ms, outcome.retry_after_ms));
    batch_count(otlp, &outcome);
}

/* When dropped spans are to be logged. */
static uint64_t
report_due_ns(const struct rpcrt_otlp *otlp)
{
    return otlp->options.log != NULL && otlp->stats.dropped > otlp->n_reported
               ? otlp->report_ns
               : RPCRT__NEVER;
}

static void
report(struct rpcrt_otlp *otlp)
{
    uint64_t n = otlp->stats.dropped - otlp->n_reported;
    char line[OTLP_NAME_SIZE + RPCRT_TEXT_SIZE + 64];

    (void)snprintf(
        line, sizeof line, "otlp: dropped %" PRIu64 " span%s for %s: %s", n,
        n == 1 ? "" : "s", otlp->url.authority,
        otlp->why.code != RPCRT_OK ? otlp->why.text : "the queue was full");
    otlp->n_reported += n;
    otlp->report_ns = from_now(REPORT_EVERY_MS);
    otlp->why.code = RPCRT_OK;
    pthread_mutex_unlock(&otlp->lock);
    otlp->options.log(otlp->options.log_arg, RPCRT_LOG_WARNING, line);
    pthread_mutex_lock(&otlp->lock);
}

static void *
run(void *arg)
{
    struct rpcrt_otlp *otlp = arg;

    rpcrt__thread_name("rpcrt:otlp");
    pthread_mutex_lock(&otlp->lock);
    while (!is_ending(otlp) || otlp->queue.n_spans > 0) {
        uint64_t now_ns = rpcrt__now_ns();

        if (report_due_ns(otlp) <= now_ns) {
            report(otlp);
        } else if (is_ending(otlp) || otlp->due_ns <= now_ns) {
            batch_send(otlp);
        } else {
            wait_until(otlp, rpcrt__earlier(otlp->due_ns, report_due_ns(otlp)));
        }
    }
    if (report_due_ns(otlp) != RPCRT__NEVER) {
        report(otlp);
    }
    pthread_mutex_unlock(&otlp->lock);
    return NULL;
}

/* -- for programs ---------------------------------------------------------- */

/* The thread is woken twice a batch at most: by the first span, and when the
 * queue is half full. */
void
rpcrt_otlp_span(void *arg, const struct rpcrt_span *span)
{
    struct rpcrt_otlp *otlp = arg;
    struct batch *queue = &otlp->queue;
    uint8_t bytes[OTLP_ENCODED_SIZE];
    size_t size = otlp_encode_span(span, bytes);
    uint64_t due_ns;

    pthread_mutex_lock(&otlp->lock);
    due_ns = otlp->due_ns;
    if (size > otlp->options.queue_size - queue->size) {
        otlp->stats.dropped++;
        due_ns = 0;
    } else {
        memcpy(queue->bytes + queue->size, bytes, size);
        queue->size += size;
        queue->n_spans++;
        otlp->stats.pending++;
        if (queue->size >= otlp->options.queue_size / 2) {
            due_ns = 0;
        } else if (queue->n_spans == 1) {
            due_ns = from_now(otlp->options.delay_ms);
        }
    }
    if (due_ns != otlp->due_ns) {
        otlp->due_ns = due_ns;
        (void)pthread_cond_signal(&otlp->changed);
    }
    pthread_mutex_unlock(&otlp->lock);
}

void
rpcrt_otlp_get_stats_sized(struct rpcrt_otlp *otlp,
                           struct rpcrt_otlp_stats *ret_stats,
                           size_t stats_size)
{
    pthread_mutex_lock(&otlp->lock);
    rpcrt__sized_copy(ret_stats, stats_size, &otlp->stats, sizeof otlp->stats);
    pthread_mutex_unlock(&otlp->lock);
}

void
rpcrt_otlp_get_stats(struct rpcrt_otlp *otlp,
                     struct rpcrt_otlp_stats *ret_stats)
{
    rpcrt_otlp_get_stats_sized(
        otlp, ret_stats, RPCRT__SIZE_UP_TO(struct rpcrt_otlp_stats, pending));
}

static void
release(struct rpcrt_otlp *otlp)
{
    if (otlp->alarm >= 0) {
        (void)close(otlp->alarm);
    }
    (void)pthread_cond_destroy(&otlp->changed);
    (void)pthread_mutex_destroy(&otlp->lock);
    rpcrt__free(otlp->queue.bytes);
    rpcrt__free(otlp->batch.bytes);
    rpcrt__free(otlp);
}

void
rpcrt_otlp_free(struct rpcrt_otlp *otlp)
{
    /* A child of fork() has no thread to end. */
    if (otlp == NULL || otlp->pid != getpid()) {
        return;
    }
    pthread_mutex_lock(&otlp->lock);
    otlp->end_ns = from_now(otlp->options.drain_timeout_ms);
    alarm_set(otlp, otlp->alarm_ns);
    (void)pthread_cond_signal(&otlp->changed);
    pthread_mutex_unlock(&otlp->lock);
    (void)pthread_join(otlp->thread, NULL);
    release(otlp);
}

/* NULL without memory, a descriptor or a thread. */
static struct rpcrt_otlp *
start(const struct otlp_url *url, const struct rpcrt_otlp_options *options)
{
    struct rpcrt_otlp *otlp = rpcrt__calloc(1, sizeof *otlp);
    char host[OTLP_NAME_SIZE] = "";
    pthread_condattr_t attr;

    if (otlp == NULL) {
        return NULL;
    }
    otlp->options = *options;
    otlp->url = *url;
    (void)gethostname(host, sizeof host - 1);
    otlp_name_copy(host, otlp->resource.host);
    otlp_name_copy(options->service, otlp->resource.service);
    otlp->options.service = otlp->resource.service;
    otlp->pid = getpid();
    otlp->due_ns = otlp->alarm_ns = otlp->end_ns = RPCRT__NEVER;
    (void)pthread_mutex_init(&otlp->lock, NULL);
    (void)pthread_condattr_init(&attr);
    (void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&otlp->changed, &attr);
    (void)pthread_condattr_destroy(&attr);
    otlp->alarm = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    otlp->queue.bytes = rpcrt__alloc(options->queue_size);
    otlp->batch.bytes = rpcrt__alloc(options->queue_size);
    if (otlp->alarm < 0 || otlp->queue.bytes == NULL ||
        otlp->batch.bytes == NULL ||
        !rpcrt__thread_start(&otlp->thread, run, otlp, false)) {
        release(otlp);
        return NULL;
    }
    return otlp;
}

static void
fill_defaults(struct rpcrt_otlp_options *options)
{
#define DEFAULT(member, value)                                                 \
    options->member = options->member == 0 ? (value) : options->member
    DEFAULT(service, "unknown_service");
    DEFAULT(queue_size, RPCRT_OTLP_QUEUE_SIZE);
    DEFAULT(delay_ms, RPCRT_OTLP_DELAY_MS);
    DEFAULT(timeout_ms, RPCRT_OTLP_TIMEOUT_MS);
    DEFAULT(drain_timeout_ms, RPCRT_OTLP_DRAIN_TIMEOUT_MS);
#undef DEFAULT
}

enum rpcrt_code
rpcrt_otlp_new_sized(const char *url, const struct rpcrt_otlp_options *options,
                     size_t options_size, struct rpcrt_otlp **ret_otlp)
{
    struct rpcrt_otlp_options whole;
    struct rpcrt__error error;
    struct rpcrt_otlp *otlp;
    struct otlp_url parsed;

    http_host = rpcrt_transport_host(RPCRT__HOST_VERSION);
    if (http_host == NULL) {
        return RPCRT_FAILED_PRECONDITION;
    }
    rpcrt__sized_copy(&whole, sizeof whole, options, options_size);
    fill_defaults(&whole);
    if (otlp_url_parse(url, &error, &parsed) != RPCRT_OK) {
        return http_host->last_error_set(&error);
    }
    if (whole.queue_size < OTLP_ENCODED_SIZE ||
        whole.queue_size > QUEUE_SIZE_MAX) {
        (void)rpcrt__error_set(&error, RPCRT_INVALID_ARGUMENT,
                               "otlp: queue_size must be 1 KiB to 16 MiB");
        return http_host->last_error_set(&error);
    }
    otlp = start(&parsed, &whole);
    if (otlp == NULL) {
        (void)rpcrt__error_set(&error, RPCRT_RESOURCE_EXHAUSTED,
                               "otlp: no memory, descriptor or thread");
        return http_host->last_error_set(&error);
    }
    *ret_otlp = otlp;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_otlp_new(const char *url, const struct rpcrt_otlp_options *options,
               struct rpcrt_otlp **ret_otlp)
{
    return rpcrt_otlp_new_sized(
        url, options, RPCRT__SIZE_UP_TO(struct rpcrt_otlp_options, log_arg),
        ret_otlp);
}
