/*
 * Keeps requests from waiting for the node's lock. Its holder may be waiting
 * for the disk, as when it installs a snapshot or reads an old entry, and a
 * write arrives on an I/O thread that other clients and the probes need. So a
 * request that doesn't get the lock soon is left for the holder.
 */
#include "kv/raft/node_inner.h"

#define LOCK_WAIT_MS 10u
#define STUCK "this member hangs, so ask another"

bool
kvs_node_try_lock(struct kvs_node *node)
{
    /* A write must not overtake those in the inbox. */
    return !atomic_load(&node->inbox.used) &&
           common_monitor_try_lock(&node->monitor, LOCK_WAIT_MS);
}

/* Release the inbox's lock, and report a new request unless it was rejected. */
static bool
post_end(struct kvs_node *node, struct kvs_request *request)
{
    bool rejected = node->inbox.stuck;

    if (rejected) {
        (void)kvs_fail(&request->error, RPCRT_UNAVAILABLE, STUCK,
                       KVS_UNCHANGED);
    }
    atomic_store(&node->inbox.used, true);
    (void)pthread_mutex_unlock(&node->inbox.lock);
    kvs_node_notify(node);
    return rejected;
}

bool
kvs_node_post_write(struct kvs_node *node, struct kvs_write *write)
{
    (void)pthread_mutex_lock(&node->inbox.lock);
    if (!node->inbox.stuck) {
        write->next = node->inbox.writes;
        node->inbox.writes = write;
    }
    return post_end(node, &write->request);
}

bool
kvs_node_post_read(struct kvs_node *node, struct kvs_read *read)
{
    (void)pthread_mutex_lock(&node->inbox.lock);
    if (!node->inbox.stuck) {
        read->next = node->inbox.reads;
        node->inbox.reads = read;
    }
    return post_end(node, &read->request);
}

/* Move the first write of `from` to the front of `to`. */
static void
write_move(struct kvs_write **from, struct kvs_write **to)
{
    struct kvs_write *write = *from;

    *from = write->next;
    write->next = *to;
    *to = write;
}

void
kvs_node_inbox_take(struct kvs_node *node)
{
    struct kvs_inbox *inbox = &node->inbox;
    struct kvs_write *writes = NULL;
    struct kvs_read *reads;

    if (!atomic_load(&inbox->used)) {
        return;
    }
    (void)pthread_mutex_lock(&inbox->lock);
    while (inbox->writes != NULL) {
        write_move(&inbox->writes, &writes);
    }
    reads = inbox->reads;
    inbox->reads = NULL;
    atomic_store(&inbox->used, false);
    (void)pthread_mutex_unlock(&inbox->lock);
    while (writes != NULL) {
        struct kvs_write *write = writes;

        writes = write->next;
        if (!kvs_node_accept_write(node, write)) {
            kvs_node_queue_reply(node, write);
        }
    }
    while (reads != NULL) {
        struct kvs_read *read = reads;

        reads = read->next;
        if (!kvs_node_accept_read(node, read)) {
            read->next = node->done_reads;
            node->done_reads = read;
        }
    }
}

/* Return true if a request in the inbox must fail, and set its error. */
static bool
must_fail(struct kvs_request *request, bool stuck)
{
    if (stuck) {
        (void)kvs_fail(&request->error, RPCRT_UNAVAILABLE, STUCK,
                       KVS_UNCHANGED);
    }
    return stuck || kvs_request_is_cancelled(request, KVS_UNCHANGED);
}

void
kvs_node_inbox_clean(struct kvs_node *node, bool stuck)
{
    struct kvs_inbox *inbox = &node->inbox;
    struct kvs_write *failed_writes = NULL;
    struct kvs_read *failed_reads = NULL;
    struct kvs_write **write = &inbox->writes;
    struct kvs_read **read = &inbox->reads;

    (void)pthread_mutex_lock(&inbox->lock);
    inbox->stuck = stuck;
    while (*write != NULL) {
        if (must_fail(&(*write)->request, stuck)) {
            write_move(write, &failed_writes);
        } else {
            write = &(*write)->next;
        }
    }
    while (*read != NULL) {
        if (must_fail(&(*read)->request, stuck)) {
            kvs_read_move(read, &failed_reads);
        } else {
            read = &(*read)->next;
        }
    }
    (void)pthread_mutex_unlock(&inbox->lock);
    kvs_node_reply(node, failed_writes, failed_reads);
}
