#include "kv/raft/core/terms.h"

#include <stdlib.h>
#include <string.h>

/* Return the position in `runs` of the run that contains `index`. */
static size_t
run_of(const struct kvs_terms *terms, uint64_t index)
{
    size_t i = terms->n_runs - 1; /* Most lookups are near the end of the
                                     log. */

    while (i > 0 && terms->runs[i].first > index) {
        i--;
    }
    return i;
}

uint64_t
kvs_terms_at(const struct kvs_terms *terms, uint64_t index)
{
    return terms->runs[run_of(terms, index)].term;
}

bool
kvs_terms_reserve(struct kvs_terms *terms, size_t n)
{
    if (terms->n_runs_max - terms->n_runs < n) {
        size_t n_max = 2 * terms->n_runs + n + 8;
        void *runs = realloc(terms->runs, n_max * sizeof(*terms->runs));

        if (runs == NULL) {
            return false;
        }
        terms->runs = runs;
        terms->n_runs_max = n_max;
    }
    return true;
}

static bool
run_add(struct kvs_terms *terms, uint64_t first, uint64_t term)
{
    if (!kvs_terms_reserve(terms, 1)) {
        return false;
    }
    terms->runs[terms->n_runs++] = (struct kvs_terms_run){first, term};
    return true;
}

bool
kvs_terms_push(struct kvs_terms *terms, uint64_t term)
{
    if (terms->runs[terms->n_runs - 1].term != term &&
        !run_add(terms, terms->last + 1, term)) {
        return false;
    }
    terms->last++;
    return true;
}

bool
kvs_terms_reset(struct kvs_terms *terms, uint64_t index, uint64_t term)
{
    terms->first = index;
    terms->last = index;
    terms->n_runs = 0;
    return run_add(terms, index, term);
}

void
kvs_terms_cut_after(struct kvs_terms *terms, uint64_t index)
{
    terms->n_runs = run_of(terms, index) + 1;
    terms->last = index;
}

void
kvs_terms_cut_before(struct kvs_terms *terms, uint64_t index)
{
    size_t n = run_of(terms, index);

    terms->n_runs -= n;
    memmove(terms->runs, terms->runs + n, terms->n_runs * sizeof(*terms->runs));
    terms->first = index;
}

void
kvs_terms_fini(struct kvs_terms *terms)
{
    free(terms->runs);
}
