/*
 * How a member's log and store share their disk.
 *
 * The store never returns disk space, and drops its history only when it can't
 * grow. So it must reach its limit well before the log runs short. Otherwise
 * writes would stop with the history kept, and deleting keys would free nothing
 * that the log could use.
 */
#ifndef KV_RAFT_LOG_MARGINS_H
#define KV_RAFT_LOG_MARGINS_H

#include <stdint.h>

#define KVS_LOG_SIZE_DEFAULT (UINT64_C(1) << 30)
#define KVS_LOG_MARGIN_MAX (UINT64_C(64) << 20)

/* All sizes are in bytes. */
struct kvs_log_margins {
    /* The log is low on space within this distance of its size limit. */
    uint64_t limit_low;
    /* The store leaves this much of the disk free: four segments or more. */
    uint64_t store_leaves;
    /* A log whose files and free disk space add up to this can always go on, by
     * discarding entries. It is less than `store_leaves`, because an existing
     * store may have left no more than this. */
    uint64_t log_needs;
    /* The log is low on space while the disk has less than this. */
    uint64_t disk_low;
};

/* Return the margins for a log of `size_max` bytes; 0: the default size. */
static inline struct kvs_log_margins
kvs_log_margins(uint64_t size_max)
{
    uint64_t eighth = (size_max == 0 ? KVS_LOG_SIZE_DEFAULT : size_max) / 8;
    uint64_t margin = eighth < KVS_LOG_MARGIN_MAX ? eighth : KVS_LOG_MARGIN_MAX;

    return (struct kvs_log_margins){.limit_low = margin,
                                    .store_leaves = margin,
                                    .log_needs = margin / 2,
                                    .disk_low = margin / 4};
}

#endif
