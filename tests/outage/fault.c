/*
 * Wraps the memory engine, and with the linker's --wrap the allocators and the
 * file operations: see fault.h.
 */
#include "tests/outage/fault.h"

#include "common/cache.h"
#include "common/monitor.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <rpcrt/actor.h>
#include <rpcrt/alloc.h>
#include <rpcrt/ctx.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PLACES_MAX 512u

static _Atomic enum fault armed;
static atomic_int n_left = -1; /* steps before the fault; -1: it has struck, or
                                  is disarmed */
static _Atomic(struct kvs_request *) held;
static bool held_is_write;
static bool is_released;
static _Thread_local bool is_spared;
static _Thread_local bool has_armed;
static atomic_bool wants_new_place;

/* Count a step at which `fault` can strike, and return true if it does. */
static bool
strikes(enum fault fault)
{
    int n = atomic_load(&n_left);

    while (n >= 0 && atomic_load(&armed) == fault) {
        if (atomic_compare_exchange_weak(&n_left, &n, n - 1)) {
            return n == 0;
        }
    }
    return false;
}

/* -- the store ------------------------------------------------------------- */

/* Return true if a service sent the request, other than for the rescuer's
 * periodic scan. That scan would take the place of one of the call's steps. */
static bool
is_step(const struct kvs_request *request)
{
    return request->caller != NULL &&
           strcmp(rpcrt_ctx_call_id(request->caller), "rescuer") != 0;
}

static bool
fail(struct kvs_request *request, enum rpcrt_code code)
{
    (void)common_error_set(&request->error, code, "planted");
    return true;
}

static bool
hold(struct kvs_request *request, bool is_write)
{
    held_is_write = is_write;
    atomic_store(&held, request);
    return false;
}

static bool
faulty_read(struct kvs_engine *engine, struct kvs_read *read)
{
    if (is_step(&read->request)) {
        if (strikes(FAULT_ERROR)) {
            return fail(&read->request, RPCRT_DATA_LOSS);
        }
        if (strikes(FAULT_CONFLICT)) {
            return hold(&read->request, false);
        }
    }
    return kvs_memory_engine.read(engine, read);
}

static bool
faulty_write(struct kvs_engine *engine, struct kvs_write *write)
{
    if (!is_step(&write->request)) {
        return kvs_memory_engine.write(engine, write);
    }
    if (strikes(FAULT_ERROR)) {
        return fail(&write->request, RPCRT_DATA_LOSS);
    }
    if (strikes(FAULT_FULL)) {
        return fail(&write->request, RPCRT_RESOURCE_EXHAUSTED);
    }
    if (strikes(FAULT_CONFLICT)) {
        return hold(&write->request, true);
    }
    (void)kvs_memory_engine.write(engine, write);
    if (strikes(FAULT_ABANDONED)) {
        return hold(&write->request, true);
    }
    return !strikes(FAULT_LOST) || fail(&write->request, RPCRT_UNAVAILABLE);
}

static struct kvs_engine_ops faulty_ops;
static struct kvs_engine *latest; /* the engine of the held request */

static enum rpcrt_code
faulty_open(const struct kvs_engine_options *options,
            struct common_error *ret_error, struct kvs_engine **ret_engine)
{
    enum rpcrt_code code = kvs_memory_engine.open(options, ret_error, &latest);

    if (code == RPCRT_OK) {
        latest->ops = &faulty_ops;
        *ret_engine = latest;
    }
    return code;
}

const struct kvs_engine_ops *
fault_engine(void)
{
    faulty_ops = kvs_memory_engine;
    faulty_ops.open = faulty_open;
    faulty_ops.read = faulty_read;
    faulty_ops.write = faulty_write;
    /* Remove the fast paths, so that each request is a read or a write. */
    faulty_ops.get = NULL;
    faulty_ops.put = NULL;
    return &faulty_ops;
}

bool
fault_is_holding(void)
{
    return atomic_load(&held) != NULL;
}

void
fault_release(void)
{
    struct kvs_request *request = atomic_exchange(&held, NULL);

    if (atomic_load(&armed) == FAULT_ABANDONED) {
        (void)fail(request, RPCRT_UNAVAILABLE);
    } else if (held_is_write) {
        (void)kvs_memory_engine.write(latest, (struct kvs_write *)request);
    } else {
        (void)kvs_memory_engine.read(latest, (struct kvs_read *)request);
    }
    is_released = true;
    request->done(request->arg);
}

/* -- memory ---------------------------------------------------------------- */

#define WRAP(type, name, parameters)                                           \
    type __real_##name parameters;                                             \
    type __wrap_##name parameters;                                             \
    type __wrap_##name parameters

static bool
lacks_memory(void)
{
    return !is_spared && !wants_new_place && strikes(FAULT_MEMORY);
}

/* Fail an allocation at `place`, unless one has failed there before. */
static bool
place_lacks_memory(const void *place)
{
    static const void *_Atomic failed[PLACES_MAX];
    size_t i = 0;

    while (i < PLACES_MAX && failed[i] != NULL && failed[i] != place) {
        i++;
    }
    if (i == PLACES_MAX || failed[i] == place || !strikes(FAULT_MEMORY)) {
        return false;
    }
    failed[i] = place;
    return true;
}

/* Spare the calls of the store's server: for a service, their failure is one
 * more failed request. */
static bool
ctx_lacks_memory(const struct rpcrt_ctx *ctx)
{
    return strncmp(rpcrt_ctx_method(ctx), "/kv.", 4) != 0 && lacks_memory();
}

WRAP(void *, malloc, (size_t size))
{
    return lacks_memory() ? NULL : __real_malloc(size);
}

WRAP(void *, calloc, (size_t n, size_t size))
{
    return lacks_memory() ? NULL : __real_calloc(n, size);
}

WRAP(void *, realloc, (void *block, size_t size))
{
    return lacks_memory() ? NULL : __real_realloc(block, size);
}

WRAP(char *, strdup, (const char *text))
{
    return lacks_memory() ? NULL : __real_strdup(text);
}

WRAP(void *, rpcrt_ctx_alloc, (struct rpcrt_ctx * ctx, size_t size))
{
    return ctx_lacks_memory(ctx) ? NULL : __real_rpcrt_ctx_alloc(ctx, size);
}

WRAP(void *, rpcrt_ctx_copy,
     (struct rpcrt_ctx * ctx, const void *data, size_t size))
{
    return ctx_lacks_memory(ctx) ? NULL
                                 : __real_rpcrt_ctx_copy(ctx, data, size);
}

/* Ask for too much instead of returning NULL, so that the turn fails too. */
WRAP(void *, rpcrt_actor_alloc, (struct rpcrt_actor * actor, size_t size))
{
    bool fails = wants_new_place
                     ? place_lacks_memory(__builtin_return_address(0))
                     : lacks_memory();

    return __real_rpcrt_actor_alloc(actor, fails ? SIZE_MAX / 2 : size);
}

WRAP(void *, nni_alloc, (size_t size))
{
    return size == 0 ? NULL : __real_malloc(size);
}

WRAP(void *, nni_zalloc, (size_t size))
{
    return size == 0 ? NULL : __real_calloc(1, size);
}

WRAP(void *, rpcrt__block_alloc, (size_t size))
{
    bool was_spared = is_spared;
    void *block;

    is_spared = true;
    block = __real_rpcrt__block_alloc(size);
    is_spared = was_spared;
    return block;
}

static void *
library_alloc(void *arg, size_t size)
{
    (void)arg;
    return __real_malloc(size);
}

static void
library_free(void *arg, void *block)
{
    (void)arg;
    free(block);
}

void
fault_spare_library(void)
{
    static const struct rpcrt_allocator allocator = {library_alloc,
                                                     library_free, NULL};

    rpcrt_set_allocator(&allocator);
}

void
fault_spare_thread(void)
{
    is_spared = true;
}

/* -- files ----------------------------------------------------------------- */

static const char *_Atomic vital_function;

/* A failure is vital unless storage can do without the operation. */
static bool
disk_fails(const char *function, bool is_vital)
{
    if (!strikes(FAULT_DISK)) {
        return false;
    }
    vital_function = is_vital ? function : NULL;
    errno = EIO;
    return true;
}

/* The lock file's process id only serves an error message. */
static bool
is_vital_write(const void *data, size_t size)
{
    return size < 4 || memcmp(data, "pid ", 4) != 0;
}

#define WRAP_FILE(type, name, parameters, arguments, is_vital)                 \
    WRAP(type, name, parameters)                                               \
    {                                                                          \
        return disk_fails(#name, is_vital) ? -1 : __real_##name arguments;     \
    }

typedef int filter_fn(const struct dirent *);
typedef int order_fn(const struct dirent **, const struct dirent **);

WRAP_FILE(int, scandir,
          (const char *path, struct dirent ***ret_names, filter_fn *filter,
           order_fn *order),
          (path, ret_names, filter, order), true)
/* A record may have a second copy. */
WRAP_FILE(ssize_t, pread, (int fd, void *data, size_t size, off_t at),
          (fd, data, size, at), false)
WRAP_FILE(ssize_t, pwrite, (int fd, const void *data, size_t size, off_t at),
          (fd, data, size, at), is_vital_write(data, size))
#ifdef __GLIBC__
/* A 32-bit build calls pwrite() by this name. */
WRAP_FILE(ssize_t, pwrite64,
          (int fd, const void *data, size_t size, int64_t at),
          (fd, data, size, at), is_vital_write(data, size))
#endif
WRAP_FILE(int, fstat, (int fd, struct stat *ret_status), (fd, ret_status),
          false)
WRAP_FILE(int, fsync, (int fd), (fd), true)
WRAP_FILE(int, flock, (int fd, int operation), (fd, operation), true)
WRAP_FILE(int, rename, (const char *from, const char *to), (from, to), true)

WRAP(int, open, (const char *path, int flags, ...))
{
    va_list rest;
    mode_t mode;

    va_start(rest, flags);
    mode = (flags & O_CREAT) != 0 ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    /* lmdb_in_place_create() leaves a failed creation to the next open(). */
    return disk_fails("open", (flags & O_EXCL) == 0)
               ? -1
               : __real_open(path, flags, mode);
}

/* LMDB reads and writes its file itself. A checkpoint's thread has nobody to tell. */
#define WRAP_LMDB(name, parameters, arguments)                                 \
    WRAP(int, name, parameters)                                                \
    {                                                                          \
        return disk_fails(#name, has_armed) ? EIO : __real_##name arguments;   \
    }

WRAP_LMDB(mdb_txn_begin,
          (MDB_env * env, MDB_txn *parent, unsigned flags, MDB_txn **ret_txn),
          (env, parent, flags, ret_txn))
WRAP_LMDB(mdb_get, (MDB_txn * txn, MDB_dbi dbi, MDB_val *key, MDB_val *value),
          (txn, dbi, key, value))
WRAP_LMDB(mdb_put,
          (MDB_txn * txn, MDB_dbi dbi, MDB_val *key, MDB_val *value,
           unsigned flags),
          (txn, dbi, key, value, flags))
WRAP_LMDB(mdb_cursor_open,
          (MDB_txn * txn, MDB_dbi dbi, MDB_cursor **ret_cursor),
          (txn, dbi, ret_cursor))
WRAP_LMDB(mdb_cursor_get,
          (MDB_cursor * cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op),
          (cursor, key, value, op))

WRAP(int, mdb_txn_commit, (MDB_txn * txn))
{
    if (!disk_fails("mdb_txn_commit", has_armed)) {
        return __real_mdb_txn_commit(txn);
    }
    mdb_txn_abort(txn);
    return EIO;
}

const char *
fault_vital_function(void)
{
    return vital_function;
}

/* -- caches ---------------------------------------------------------------- */

static atomic_bool hides_caches;

WRAP(bool, common_cache_get,
     (struct common_cache * cache, const char *key,
      struct common_cached *ret_cached))
{
    return !hides_caches && __real_common_cache_get(cache, key, ret_cached);
}

void
fault_hide_caches(bool hide)
{
    hides_caches = hide;
}

/* -- locks ----------------------------------------------------------------- */

/* An error path easily unlocks once too often, which the C library ignores. */
WRAP(void, common_monitor_unlock, (struct common_monitor * monitor))
{
    if (pthread_mutex_trylock(&monitor->lock) == 0) {
        (void)fputs("a monitor is unlocked that nobody has locked\n", stderr);
        abort();
    }
    __real_common_monitor_unlock(monitor);
}

/* -- arming ---------------------------------------------------------------- */

void
fault_arm(enum fault fault, unsigned n)
{
    is_released = false;
    wants_new_place = false;
    has_armed = true;
    vital_function = NULL;
    atomic_store(&armed, fault);
    atomic_store(&n_left, (int)n);
}

void
fault_arm_new_place(void)
{
    wants_new_place = true;
    atomic_store(&armed, FAULT_MEMORY);
    atomic_store(&n_left, 0);
}

bool
fault_disarm(void)
{
    enum fault fault = atomic_load(&armed);
    bool has_struck = atomic_exchange(&n_left, -1) < 0;

    if (has_struck && !is_released &&
        (fault == FAULT_ABANDONED || fault == FAULT_CONFLICT)) {
        while (!fault_is_holding()) {
            (void)sched_yield();
        }
        fault_release();
    }
    return has_struck;
}

const char *
fault_name(enum fault fault)
{
    static const char *const names[] = {
        [FAULT_ERROR] = "an error of request",
        [FAULT_FULL] = "a full store at write",
        [FAULT_LOST] = "a lost answer to write",
        [FAULT_ABANDONED] = "a client that leaves at write",
        [FAULT_CONFLICT] = "a rival call at request",
        [FAULT_MEMORY] = "a failure of allocation",
        [FAULT_DISK] = "a failure of file operation"};

    return names[fault];
}
