/*
 * Watches. A watcher gets all changes in a key range, in order and in whole
 * revisions. A store has one hub with one thread, however many watchers there
 * are. The hub reads new changes from the log once, for all watchers that are
 * up to date. Watchers that are behind take turns to have a part read, so they
 * delay no others. Nothing is buffered for a watcher that is full, because the
 * changes are in the log.
 *
 *   thread.c  the thread of any hub; starting and ending watches
 *   hub.c     the hub of a local store
 *   topics.c  the watched ranges, each with its watchers
 *
 * The hub doesn't depend on RPCs, so a cache in this process can watch too.
 * remote.h has a hub with the same interface for another server.
 *
 * A watcher's states in the hub of a local store:
 *
 *   NEW      -> CURRENT, or BEHIND if it starts in the past
 *   BEHIND   -> CURRENT when it has caught up
 *   CURRENT  -> FULL when `take` returns LATER; so does BEHIND
 *   FULL     -> CURRENT or BEHIND after kvs_watch_ready()
 *
 * The caller owns a watcher, but the hub uses it from kvs_watch_begin() until
 * it calls `end`, which can happen in any state.
 */
#ifndef KV_WATCH_HUB_H
#define KV_WATCH_HUB_H

#include "common/monitor.h"
#include "kv/store/engine.h"
#include "kv/store/list.h"

#define KVS_WATCH_BACKLOG_DEFAULT (UINT64_C(64) << 20)
/* The shortest interval for progress updates that a watcher can request. */
#define KVS_WATCH_PROGRESS_MS_MIN 10u

struct kvs_hub;
struct kvs_watcher;
struct watch_topic;

/* The functions of a hub implementation. Except for `free`, they run on the
 * hub's thread, with no lock held. */
struct kvs_hub_ops {
    /* Handle a watcher that has just started or become ready, and hasn't
     * left. */
    void (*process)(struct kvs_watcher *watcher);
    /* Free the hub's state for a watch that is ending. */
    void (*forget)(struct kvs_watcher *watcher);
    /* Do a round of work, after the pending watchers were processed. Returns
     * true if more work remains. May be NULL. */
    bool (*round)(struct kvs_hub *hub);
    /* Free the hub, whose thread is no longer running. */
    void (*free)(struct kvs_hub *hub);
};

/* The base struct of every hub, whatever the source of its changes. Other
 * threads hand a watcher to the hub's thread through the list `pending`. */
struct kvs_hub {
    const struct kvs_hub_ops *ops;
    pthread_t thread;

    struct common_monitor monitor; /* guards the fields up to `closing` */
    struct kvs_list pending;       /* watchers that have started, become ready
                                      or left */
    _Atomic size_t n_watchers;
    bool woken;
    const char
        *reject_reason; /* Why watches are rejected at present; NULL if they are
                          accepted. */
    bool ended;         /* `reject_reason` is permanent */
    bool closing;

    /* private to the hub's thread */
    struct kvs_list all; /* all admitted watchers */
    int64_t due_ms;      /* when the next progress update is due */
};

struct kvs_watch_update {
    /* With this update, the watcher has all changes up to `header.revision`. */
    struct kvs_header header;
    /* The changes in order, with full keys; NULL for a progress update. */
    const struct kvs_entry *changes;
    uint64_t run_id; /* run of `header.revision` (runs.h); 0: unknown */
    bool
        is_resumed; /* the first update since the hub reopened a remote watch */
};

/* A watcher's callbacks. Both run on the hub's thread, and must not block. */
struct kvs_watcher_ops {
    /* Accept an update, which is valid only during the call. Return OK; LATER
     * if the watcher is full until kvs_watch_ready(); or an error that ends the
     * watch. */
    enum rpcrt_code (*take)(struct kvs_watcher *watcher,
                            const struct kvs_watch_update *update);
    /* Called when the watch has ended. The hub no longer uses the watcher. */
    void (*end)(struct kvs_watcher *watcher, const struct common_error *why);
};

enum kvs_watcher_state {
    KVS_WATCHER_NEW,
    KVS_WATCHER_CURRENT, /* up to date: gets the changes that are read for
                            all */
    KVS_WATCHER_BEHIND,  /* waits for its turn to read the log */
    KVS_WATCHER_FULL     /* can't accept updates at present */
};

/* One watch. The caller owns it, and must keep it valid until `end` is
 * called. */
struct kvs_watcher {
    /* input; zero all other fields */
    struct kvs_hub *hub;
    const struct kvs_watcher_ops *ops;
    struct kvs_span span; /* Full keys. For a single key, `end` is that key plus
                             a zero byte. */
    uint64_t revision;    /* the first revision wanted; 0: from now on */
    const char *store_id; /* store in which `revision` - 1 was seen; NULL:
                             any */
    uint64_t epoch;       /* epoch in which `revision` - 1 was seen; 0: any */
    uint64_t run_id;      /* run (runs.h) that wrote `revision` - 1; 0: any */
    uint32_t progress_ms; /* longest time between updates; 0: no periodic
                             updates */

    /* private to the hub, guarded by its `monitor` */
    struct kvs_list_node pending; /* in the hub's list of pending watchers */
    bool started;
    bool left;
    /* private to the hub's thread */
    struct kvs_list_node all;
    struct kvs_list_node topic_node; /* in the list of its topic's watchers */
    struct kvs_list_node state_node; /* in the hub's list `behind` or `full` */
    struct watch_topic *topic;
    enum kvs_watcher_state state;
    uint64_t after;   /* the watcher has all its changes up to this revision */
    uint64_t full_at; /* the hub's `passed` when the watcher became full */
    int64_t sent_ms;
    bool sent;    /* the watcher has accepted an update */
    void *stream; /* used by a hub that watches another server */
};

/*
 * Start the hub of a local store, before other threads use the engine.
 *
 *  backlog_max  bytes of changes by which a full watcher may fall behind
 *  has_runs     false if the store can use a revision twice without a new run
 *               (runs.h); updates then have the run id 0
 *  Returns      OK or RESOURCE_EXHAUSTED.
 *  Owner        the caller, which closes the hub after the last write and
 *               before the engine.
 */
enum rpcrt_code kvs_hub_open(struct kvs_engine *engine, uint64_t backlog_max,
                             bool has_runs, struct common_error *ret_error,
                             struct kvs_hub **ret_hub);

/* End all watches, wait for the hub's thread, and free the hub. Accepts
 * NULL. */
void kvs_hub_close(struct kvs_hub *hub);

/* End all current and future watches with UNAVAILABLE, so that clients try
 * another server. */
void kvs_hub_drain(void *hub);

/* End all current and future watches with UNAVAILABLE and the message `why`,
 * until this is called with NULL. `why` must last as long as the hub. */
void kvs_hub_reject(struct kvs_hub *hub, const char *why);

/* Return the number of watchers. */
size_t kvs_hub_watchers(const struct kvs_hub *hub);

/* Start a watch; the first update follows promptly. Failures are reported to
 * `end`: OUT_OF_RANGE if the revision was discarded, is in the future or is
 * from another history; RESOURCE_EXHAUSTED if the watcher is full and falls too
 * far behind, or if out of memory; UNAVAILABLE; or an error from `take` or from
 * reading the store. */
void kvs_watch_begin(struct kvs_watcher *watcher);

/* Signal that a full watcher can accept updates again. Any thread may call
 * this, even before kvs_watch_begin(), but not after the watch has ended. */
void kvs_watch_ready(void *watcher);

/* Cancel a watch: `end` is called soon, with CANCELLED. Any thread may call
 * this, even before kvs_watch_begin(), but not after the watch has ended. */
void kvs_watch_leave(void *watcher);

/* -- for hub implementations ----------------------------------------------- */

/* Initialise a hub's base struct, without starting its thread. Returns false if
 * out of memory. */
RPCRT_MUST_CHECK bool kvs_hub_init(struct kvs_hub *hub,
                                   const struct kvs_hub_ops *ops);

/* Start the thread of a fully initialised hub. On failure, frees the hub and
 * returns RESOURCE_EXHAUSTED. */
enum rpcrt_code kvs_hub_start(struct kvs_hub *hub,
                              struct common_error *ret_error);

/* Wake the hub's thread, so that it checks for work. */
void kvs_hub_wake(struct kvs_hub *hub);

/* End a watch, and call its `end` with `why`. Call this only on the hub's
 * thread. */
void kvs_watch_end(struct kvs_watcher *watcher, const struct common_error *why);

#endif
