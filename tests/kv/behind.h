/*
 * What stands behind a cache under test: an engine that answers when it is told
 * to, and a hub that tells what it is told to tell. So each race has the end
 * that a test wants to see.
 */
#ifndef TESTS_KV_BEHIND_H
#define TESTS_KV_BEHIND_H

#include "common/monitor.h"
#include "kv/cache/cache.h"
#include "kv/store/model.h"
#include "support/scope.h"

#define BEHIND_READS_MAX 256u
#define BEHIND_STORE "0123456789abcdef0123456789abcdef"

struct behind {
    struct kvs_engine base;
    struct kvs_hub hub;
    struct kvs_engine *cache; /* before it */
    const char *space;        /* of all requests; "red" at first */
    uint64_t run_id;          /* of all updates; 1 at first */
    bool is_resumed;          /* of all updates */

    struct common_monitor monitor; /* guards what follows */
    uint64_t revision; /* the latest, as it answers questions for that */
    struct kvs_read *reads[BEHIND_READS_MAX]; /* that wait */
    unsigned n_reads;

    /* The test's: what behind_await() has seen. */
    struct kvs_watcher *watchers[KVS_CACHE_SPACES_MAX];
    unsigned n_watchers;
    unsigned n_watches; /* that ever began */
};

/* A cache with these options before it; origin and size may be missing. */
void behind_open(struct behind *behind,
                 const struct kvs_cache_options *options);
void behind_close(struct behind *behind);
#define BEHIND(...) OPEN(behind, __VA_ARGS__)

/* How many reads wait. */
unsigned behind_reads(struct behind *behind);

/* Answer the read that waits longest: this is what the key has at a revision;
 * NULL: nothing. age_ms 0: it is the latest state. */
void behind_answer(struct behind *behind, const char *value, uint64_t revision,
                   uint32_t age_ms);

/* Wait until the cache has begun so many watches. */
void behind_await(struct behind *behind, unsigned n_watches);

/* The last watcher that has begun; fails the test if there is none. */
struct kvs_watcher *behind_watcher(struct behind *behind);

/* Tell it a change; key NULL: that there was none. */
enum rpcrt_code behind_tell(struct behind *behind, const char *key,
                            const char *value, uint64_t revision);

/* End its watch. */
void behind_break(struct behind *behind, enum rpcrt_code code);

/* A read of one key through the cache. */
struct asked {
    struct kvs_read read;
    struct kvs_pool pool;
    bool done;
};

/* Ask for a key. */
void asked_begin(struct asked *asked, struct behind *behind, const char *key,
                 uint32_t max_age_ms);

/* The value, "-" if there is none, "?" if there is no answer yet, or the name
 * of the code. Ends the read if it is answered. */
const char *asked_text(struct asked *asked);

/* Both at once, for what needs no answer from behind. */
const char *behind_get(struct behind *behind, const char *key,
                       uint32_t max_age_ms);

/* Acknowledge a write of a key through the cache, as this revision. */
void behind_put(struct behind *behind, const char *key, uint64_t revision);

/* The same for one that was made before, without an answer: it does not succeed
 * again. */
void behind_put_again(struct behind *behind, const char *key,
                      uint64_t revision);

#endif
