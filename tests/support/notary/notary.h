/*
 * The service of notary.proto. Its handlers write to a record in shared memory, so a test knows
 * what has run even if the server dies or no call gets through.
 */
#ifndef TESTS_SUPPORT_NOTARY_H
#define TESTS_SUPPORT_NOTARY_H

#include <rpcrt/rpcrt.h>
#include <semaphore.h>
#include <stdatomic.h>

#define NOTARY_TASKS_MAX 1000000u
#define NOTARY_PIECE_MAX 3000000u /* in JSON, just below 4 MiB */

struct notary_record {
    atomic_uint n_runs[NOTARY_TASKS_MAX]; /* by the task's id */
    atomic_uint n_held; /* handlers that have reached `gate` */
    atomic_int holder;  /* the process of the last of them */
    atomic_uint n_lost; /* handlers that have noticed the loss of their call */
    atomic_uint n_draining;  /* servers that have begun to shut down */
    atomic_ullong n_sent;    /* pieces of all downloads */
    sem_t gate;              /* one sem_post() ends every HOLD */
    sem_t side_gate;         /* likewise for STAND_BY */
    atomic_int watched;      /* a process */
    atomic_uint n_watched;   /* unary calls that it has run */
    uint32_t drain_delay_ms; /* for servers that start */
    sem_t drain_gate; /* with a delay, each drain also waits for a sem_post() */
};

/* Map the record in `folder`, and create it if it is missing. Return NULL on failure. */
struct notary_record *notary_map(const char *folder);

/* Return piece number `i` of a stream. Pieces differ, so that a wrong order shows. */
ProtobufCBinaryData notary_piece(uint32_t i, size_t size);
bool notary_is_piece(ProtobufCBinaryData data, uint32_t i, size_t size);

/* Start a server with the default limits. `tls` may be NULL. Return NULL on failure. */
struct rpcrt_server *notary_listen(struct notary_record *record,
                                   const char *address,
                                   const struct rpcrt_tls *tls);

#endif
