/*
 * The owner of a log, as the tests need one: it can wait until something is written, and
 * knows its entries by their data.
 */
#ifndef TESTS_RAFTLOG_OWNER_H
#define TESTS_RAFTLOG_OWNER_H

#include "kv/raft/log/log.h"
#include "support/scope.h"

#include <pthread.h>

#define OWNER_SIZE_MAX (UINT64_C(16) << 20)

struct owner {
    char folder[64];
    char directory[80]; /* of the log, below the folder */
    struct kvs_raft_log *log;

    pthread_mutex_t lock; /* guards what follows */
    pthread_cond_t changed;
    uint64_t written;
    unsigned n_notified;
    bool held; /* the thread that notifies has to wait */
    struct common_error error;
};

/* Open a log in a new folder; and remove both. */
void owner_init(struct owner *owner);
void owner_fini(struct owner *owner);
#define OWNER(...) OPEN_AS(owner, owner_init, owner_fini, __VA_ARGS__)

/* Open it again, in the same folder; must be closed. Returns the code. */
enum rpcrt_code owner_open(struct owner *owner, uint64_t size_max);
void owner_close(struct owner *owner);
void owner_reopen(struct owner *owner);

/* An entry of so many bytes, which follow from term and index. */
struct kvs_log_entry *owner_entry(uint64_t term, uint64_t index, size_t size);
bool owner_entry_ok(const struct kvs_log_entry *entry);

/* Append n entries of a term; returns the index of the last one. */
uint64_t owner_append(struct owner *owner, uint64_t term, uint64_t index,
                      size_t n, size_t size);

/* Until the log is written up to an entry, or an error; the latter's code. */
enum rpcrt_code owner_wait(struct owner *owner, uint64_t index);

/* Have the thread that notifies wait, from the next time on; let it go. */
void owner_hold(struct owner *owner, bool held);

/* The term of an entry; 0: it can't be read, and `ret_code` says why. */
uint64_t owner_term(struct owner *owner, uint64_t index,
                    enum rpcrt_code *ret_code);

struct kvs_log_saved owner_saved(struct owner *owner);
struct kvs_log_status owner_status(struct owner *owner);

/* Until the log begins there, which it does soon after a cut. */
void owner_wait_first(struct owner *owner, uint64_t first);

#endif
