/*
 * Watchers of a kvd that is killed again and again, while others write and the
 * history is cut short behind them. They break off and go on at random, and
 * must always know what the store has: see contract/kv/watching.h.
 */
#include "support/daemon.h"
#include "support/dial.h"
#include "contract/kv/watching.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ROUNDS 25u
#define WRITERS 3u
#define WATCHERS 8u
#define KEYS 40u
#define HISTORY 40u
#define HISTORY_TEXT "40"
#define TIMEOUT_MS 10000u

struct ground {
    struct daemon daemon;
    char folder[64];
    atomic_bool ending;
    atomic_ullong last; /* revision that was acknowledged */
    atomic_uint n_written;
    atomic_uint n_taken_up;
    atomic_uint n_read_anew;
};

/* A thread that writes or watches. */
struct worker {
    struct ground *ground;
    pthread_t thread;
    unsigned seed;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    struct watching watching;
    uint64_t seen; /* when it was last told why it can't go on */
    uint8_t bounds[2][8];
};

static unsigned
chance(struct worker *worker, unsigned n)
{
    return (unsigned)rand_r(&worker->seed) % n;
}

static void
pause_ms(long ms)
{
    const struct timespec pause = {.tv_nsec = ms * 1000000};

    (void)nanosleep(&pause, NULL);
}

static ProtobufCBinaryData
key_of(uint8_t bytes[8], unsigned number)
{
    (void)snprintf((char *)bytes, 8, "k%03u", number);
    return (ProtobufCBinaryData){4, bytes};
}

/* -- writing --------------------------------------------------------------- */

/* One to three puts of different keys, or the deletion of some. */
struct change {
    Kv__V1__TxnRequest txn;
    Kv__V1__Operation ops[3];
    Kv__V1__Operation *pointers[3];
    Kv__V1__PutRequest puts[3];
    Kv__V1__DeleteRangeRequest del;
    uint8_t keys[4][8];
    uint8_t value[200];
};

static void
change_make(struct worker *worker, struct change *change)
{
    unsigned first = chance(worker, KEYS);
    unsigned i;

    kv__v1__txn_request__init(&change->txn);
    kv__v1__delete_range_request__init(&change->del);
    change->txn.then = change->pointers;
    change->txn.n_then = 1 + chance(worker, 3);
    for (i = 0; i < 3; i++) {
        kv__v1__operation__init(&change->ops[i]);
        kv__v1__put_request__init(&change->puts[i]);
        change->puts[i].key = key_of(change->keys[i], (first + 7 * i) % KEYS);
        change->puts[i].value = (ProtobufCBinaryData){
            chance(worker, sizeof(change->value)), change->value};
        change->ops[i].kind_case = KV__V1__OPERATION__KIND_PUT;
        change->ops[i].put = &change->puts[i];
        change->pointers[i] = &change->ops[i];
    }
    if (chance(worker, 5) == 0) {
        change->txn.n_then = 1;
        change->del.key = change->puts[0].key;
        change->del.end = key_of(change->keys[3], first + 3);
        change->ops[0].kind_case = KV__V1__OPERATION__KIND_DELETE_RANGE;
        change->ops[0].delete_range = &change->del;
    }
}

static void *
write_all(void *arg)
{
    struct worker *worker = arg;
    struct ground *ground = worker->ground;
    const Kv__V1__TxnReply *reply;
    struct change change;

    memset(change.value, (int)worker->seed, sizeof(change.value));
    while (!atomic_load(&ground->ending)) {
        change_make(worker, &change);
        if (kv_txn(worker->call, &change.txn, &reply) != RPCRT_OK) {
            pause_ms(5);
            continue;
        }
        atomic_fetch_add(&ground->n_written, 1);
        if (reply->header->revision > atomic_load(&ground->last)) {
            atomic_store(&ground->last, reply->header->revision);
        }
    }
    return NULL;
}

/* -- watching -------------------------------------------------------------- */

/* Read the keys, if they are not known; false: it did not succeed. */
static bool
know(struct worker *worker)
{
    struct watching *watching = &worker->watching;

    if (watching->revision > 0) {
        return true;
    }
    if (watching_read(watching, worker->call) != RPCRT_OK) {
        watching->revision = 0;
        pause_ms(5);
        return false;
    }
    if (watching->revision < worker->seen) {
        (void)snprintf(watching->wrong, sizeof(watching->wrong),
                       "revision %llu was told, and is gone",
                       (unsigned long long)worker->seen);
    }
    atomic_fetch_add(&worker->ground->n_read_anew, 1);
    return true;
}

/* Watch for some replies; then break off, or see why it broke. */
static void
watch_some(struct worker *worker)
{
    struct watching *watching = &worker->watching;
    unsigned n = 1 + chance(worker, 200);
    enum rpcrt_code code;

    watching_open(watching, worker->call);
    while (n > 0 && watching_next(watching, worker->call)) {
        n--;
    }
    rpcrt_call_cancel(worker->call);
    code = kv_watch_finish(worker->call);
    atomic_fetch_add(&worker->ground->n_taken_up, 1);
    if (code == RPCRT_OUT_OF_RANGE) {
        /* It was away for longer than the history is. */
        worker->seen = watching->revision;
        watching->revision = 0;
    }
}

/* Be away for longer than the history is. */
static void
rest(const struct ground *ground)
{
    unsigned until = atomic_load(&ground->n_written) + 2 * HISTORY;

    while (atomic_load(&ground->n_written) < until &&
           !atomic_load(&ground->ending)) {
        pause_ms(5);
    }
}

static void *
watch_all(void *arg)
{
    struct worker *worker = arg;
    struct watching *watching = &worker->watching;
    const struct ground *ground = worker->ground;
    bool done = false;

    while (!done && watching->wrong[0] == '\0') {
        if (!know(worker)) {
            continue;
        }
        done = atomic_load(&ground->ending) &&
               watching->revision >= atomic_load(&ground->last);
        if (done || chance(worker, 4) == 0) {
            (void)watching_compare(watching, worker->call);
        }
        if (!done) {
            watch_some(worker);
        }
        if (chance(worker, 20) == 0) {
            rest(ground);
        }
    }
    return NULL;
}

/* -- all together ---------------------------------------------------------- */

static void
kvd_start(struct ground *ground)
{
    char data[96];
    char listen[96];
    const char *const arguments[] = {"--data",     data,   "--no-auth",
                                     "--listen",   listen, "--history",
                                     HISTORY_TEXT, NULL};

    (void)snprintf(data, sizeof(data), "%s/data", ground->folder);
    (void)snprintf(listen, sizeof(listen), "ipc://%s/socket", ground->folder);
    cr_assert(daemon_start(&ground->daemon, "KVD", arguments, NULL));
}

/* So that there is a revision, and one thread alone connects first: nng starts
 * itself then, and not with care for others. */
static void
first_write(const struct ground *ground)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;
    uint8_t key[8];

    request.key = key_of(key, 0);
    DIAL(call, ground->daemon.address, NULL, TIMEOUT_MS);
    cr_assert_eq(kv_put(call, &request, &reply), RPCRT_OK);
}

static void
worker_start(struct ground *ground, struct worker *worker, unsigned number,
             void *(*run)(void *worker))
{
    const struct rpcrt_channel_options options = {.backoff_ms_min = 5,
                                                  .backoff_ms_max = 10};

    worker->ground = ground;
    worker->seed = number;
    cr_assert_eq(
        rpcrt_channel_new(ground->daemon.address, &options, &worker->channel),
        RPCRT_OK);
    cr_assert_eq(rpcrt_call_new(worker->channel, TIMEOUT_MS, &worker->call),
                 RPCRT_OK);
    rpcrt_call_set_wait_for_ready(worker->call, true);
    cr_assert_eq(pthread_create(&worker->thread, NULL, run, worker), 0);
}

static void
worker_end(struct worker *worker)
{
    cr_assert_eq(pthread_join(worker->thread, NULL), 0);
    cr_expect_str_eq(worker->watching.wrong, "");
    watching_reset(&worker->watching);
    rpcrt_call_free(worker->call);
    rpcrt_channel_free(worker->channel);
}

/* Everything, an interval, or one key. */
static void
interest_choose(struct worker *worker, unsigned number)
{
    struct watching *watching = &worker->watching;

    watching->progress_ms = 20;
    watching->gapless = number % 4 == 0;
    if (number % 4 == 0) {
        watching->end = (ProtobufCBinaryData){1, worker->bounds[1]};
        return;
    }
    watching->key = key_of(worker->bounds[0], number);
    if (number % 4 != 1) {
        watching->end = key_of(worker->bounds[1], number + 10);
    }
}

Test(kvd, tells_watchers_everything_though_it_is_killed, .timeout = 300)
{
    static struct ground ground;
    static struct worker writers[WRITERS];
    static struct worker watchers[WATCHERS];
    unsigned i;

    daemon_folder_make(ground.folder);
    kvd_start(&ground);
    first_write(&ground);
    for (i = 0; i < WATCHERS; i++) {
        interest_choose(&watchers[i], i);
        worker_start(&ground, &watchers[i], i + 1, watch_all);
    }
    for (i = 0; i < WRITERS; i++) {
        worker_start(&ground, &writers[i], i + 100, write_all);
    }
    srandom(1);
    for (i = 0; i < ROUNDS; i++) {
        unsigned until = atomic_load(&ground.n_written) + 50;

        while (atomic_load(&ground.n_written) < until) {
            pause_ms(1 + random() % 50);
        }
        (void)daemon_end(&ground.daemon, SIGKILL);
        kvd_start(&ground);
    }
    atomic_store(&ground.ending, true);
    for (i = 0; i < WRITERS; i++) {
        worker_end(&writers[i]);
    }
    for (i = 0; i < WATCHERS; i++) {
        worker_end(&watchers[i]);
    }
    cr_log_info("%u writes, %u watches, %u times from the start",
                atomic_load(&ground.n_written), atomic_load(&ground.n_taken_up),
                atomic_load(&ground.n_read_anew));
    cr_expect_gt(atomic_load(&ground.n_taken_up), 2 * WATCHERS);
    cr_expect_gt(atomic_load(&ground.n_read_anew), WATCHERS);
    cr_assert_eq(daemon_end(&ground.daemon, SIGTERM), 0);
    daemon_folder_remove(ground.folder);
}
