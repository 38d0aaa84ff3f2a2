/*
 * Internal header for the hub of a local store (hub.c and topics.c).
 */
#ifndef KV_WATCH_INNER_H
#define KV_WATCH_INNER_H

#include "kv/store/runs.h"
#include "kv/watch/hub.h"

#include <stdatomic.h>

/* A change that was copied from the log. */
struct watch_change {
    struct watch_change *next;
    struct kvs_entry entry; /* `entry.next` links the list that a watcher
                               gets */
    uint8_t bytes[];        /* the key, then the value */
};

/* -- topics.c -------------------------------------------------------------- */

/* A watched key range with all its watchers, which is a node in the tree of
 * topics. */
struct watch_topic {
    struct watch_topic *left;
    struct watch_topic *right;
    uint32_t rank;
    struct kvs_slice max_end; /* the highest `span.end` in this subtree */
    struct kvs_span span;
    struct kvs_list watchers;
    bool held; /* don't free the topic, even without watchers */
    /* The topic's first and last change in the part that is being sent. */
    struct watch_change *from;
    struct watch_change *to;
    struct watch_topic *next_touched;
    uint8_t bytes[]; /* storage for the bounds of `span` */
};

/* Add a watcher to the topic for its span, creating the topic if necessary.
 * Returns false if out of memory. */
bool watch_topic_join(struct watch_topic **topics, struct kvs_watcher *watcher);

/* Remove and free a topic, unless it has watchers or is `held`. */
void watch_topic_drop(struct watch_topic **topics, struct watch_topic *topic);

/* watch_topics_each() calls `fn` for every topic whose span contains `key`. */
typedef void watch_topic_fn(void *arg, struct watch_topic *topic);
void watch_topics_each(struct watch_topic *tree, struct kvs_slice key,
                       watch_topic_fn *fn, void *arg);

/* -- the hub --------------------------------------------------------------- */

struct watch_hub {
    struct kvs_hub base;
    struct kvs_engine *engine;
    uint64_t backlog_max;
    bool has_runs;
    _Atomic uint64_t *pin; /* keeps the revisions after `header` readable */
    atomic_bool armed;     /* the next change must wake the thread */

    /* private to the hub's thread */
    struct kvs_list behind;
    struct kvs_list full; /* full watchers, in the order in which they filled
                             up */
    struct watch_topic *topics;
    struct kvs_header header; /* current watchers have all changes up to this
                                 state */
    uint64_t passed;      /* total bytes of changes read for current watchers */
    struct kvs_runs runs; /* the store's list of runs, as last read */
};

static inline struct watch_hub *
watch_hub_of(const struct kvs_watcher *watcher)
{
    return (struct watch_hub *)(void *)watcher->hub;
}

#endif
