/*
 * The term of each log entry, run-length encoded. Terms never decrease along a
 * log and a leader writes many entries, so memory grows with the number of
 * leaders and not with the number of entries.
 */
#ifndef KV_RAFT_CORE_TERMS_H
#define KV_RAFT_CORE_TERMS_H

#include "rpcrt/api.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct kvs_terms {
    /* The range of indexes whose terms are known, inclusive. Index 0 is a
     * placeholder before the first entry, and has term 0. */
    uint64_t first;
    uint64_t last;
    /* Runs of consecutive entries with the same term. */
    struct kvs_terms_run {
        uint64_t first;
        uint64_t term;
    } *runs;
    size_t n_runs;
    size_t n_runs_max;
};

/* Return the term of the entry at `index`, which must be between `first` and
 * `last`. */
uint64_t kvs_terms_at(const struct kvs_terms *terms, uint64_t index);

/* Make sure that `n` more entries can be appended, whatever their terms.
 * Returns false if out of memory. */
RPCRT_MUST_CHECK bool kvs_terms_reserve(struct kvs_terms *terms, size_t n);

/* Append an entry with this term. Returns false if out of memory. */
RPCRT_MUST_CHECK bool kvs_terms_push(struct kvs_terms *terms, uint64_t term);

/* Replace the contents with the single entry `index`, which has `term`. Returns
 * false if out of memory. */
RPCRT_MUST_CHECK bool kvs_terms_reset(struct kvs_terms *terms, uint64_t index,
                                      uint64_t term);

/* Drop all entries after `index`, or all entries before it. The entry at
 * `index` stays. */
void kvs_terms_cut_after(struct kvs_terms *terms, uint64_t index);
void kvs_terms_cut_before(struct kvs_terms *terms, uint64_t index);

void kvs_terms_fini(struct kvs_terms *terms);

#endif
