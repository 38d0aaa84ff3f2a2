/*
 * Assigns positions in a list that is sorted by time, even if the servers'
 * clocks differ.
 *
 * A new entry's position is the clock's value, raised if necessary above the
 * newest entry's and the last one assigned. The newest entry is normally read
 * once per COMMON_SEQUENCE_TICK_MS, so a busy server rarely pays a round trip
 * for it. Entries that other servers commit after that read can be out of order
 * with the new entry.
 */
#ifndef SERVICES_COMMON_SEQUENCE_H
#define SERVICES_COMMON_SEQUENCE_H

#include "common/store.h"

#include <stdatomic.h>

#define COMMON_SEQUENCE_TICK_MS 100

/* The state for assigning positions. Initialise it to zero. Any thread may use
 * it, and several lists may share it. */
struct common_sequence {
    atomic_llong last;
    /* Each slot has the hash of a list's prefix in the high 32 bits, and the
     * tick when the list was last read in the low 32 bits. */
    atomic_ullong reads[16];
};

/* A list whose keys have their position in hexadecimal digits after the prefix. */
struct common_timeline {
    const char *prefix;
    unsigned n_digits; /* up to 16 */
    uint64_t
        counts_from; /* If not 0, keys contain this value minus the position, so
                        the newest sorts first. */
};

/* Read a page of keys as common_scan() does. `span` is the whole list, with the
 * newest entry first, and positions are times in ms. Old entries are read only
 * if the recent ones don't fill the page, because etcd loads all of a reverse
 * range. */
enum rpcrt_code common_timeline_scan(struct common_work *work,
                                     const struct common_timeline *list,
                                     const struct common_span *span,
                                     int64_t now_ms,
                                     struct common_page *ret_page);

/* Return the position for a new entry. If the store can't be read, the error is
 * set in `work`. */
int64_t common_sequence_next(struct common_sequence *sequence,
                             struct common_work *work,
                             const struct common_timeline *list,
                             int64_t clock_value);

#endif
