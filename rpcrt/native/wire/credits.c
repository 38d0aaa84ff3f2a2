#include "native/wire/credits.h"

#include "core/alloc.h"
#include <string.h>

/* -- reorder buffer -------------------------------------------------------- */

void
rpcrt__reorder_init(struct rpcrt__reorder *reorder, unsigned window)
{
    memset(reorder, 0, sizeof *reorder);
    reorder->window = window;
}

/* Return the number of entries in the ring that is in use. */
static unsigned
ring_size(const struct rpcrt__reorder *reorder)
{
    return reorder->wide != NULL || reorder->window < RPCRT_DEFAULT_CONTEXTS
               ? reorder->window
               : RPCRT_DEFAULT_CONTEXTS;
}

static struct rpcrt__arrival *
entry_of(struct rpcrt__reorder *reorder, uint64_t seq)
{
    struct rpcrt__arrival *ring =
        reorder->wide != NULL ? reorder->wide : reorder->waiting;

    return &ring[seq % ring_size(reorder)];
}

/* Move the messages to a ring that covers the whole window. Returns false if
 * out of memory. */
static bool
widen(struct rpcrt__reorder *reorder)
{
    struct rpcrt__arrival *wide =
        rpcrt__calloc(RPCRT_CONTEXTS_MAX, sizeof *wide);

    for (unsigned i = 0; wide != NULL && i < RPCRT_DEFAULT_CONTEXTS; i++) {
        uint64_t seq = reorder->next_seq + i;
        struct rpcrt__arrival *entry = entry_of(reorder, seq);

        wide[seq % reorder->window] = *entry;
        entry->msg = NULL;
    }
    reorder->wide = wide;
    return wide != NULL;
}

/* Remove the message in the ring entry for `seq`. Returns false if that entry
 * is empty. */
static bool
remove_entry(struct rpcrt__reorder *reorder, uint64_t seq,
             struct rpcrt__arrival *ret_arrival)
{
    struct rpcrt__arrival *entry = entry_of(reorder, seq);

    if (entry->msg == NULL) {
        return false;
    }
    *ret_arrival = *entry;
    entry->msg = NULL;
    if (--reorder->n_waiting == 0 && reorder->wide != NULL) {
        rpcrt__free(reorder->wide);
        reorder->wide = NULL;
    }
    return true;
}

bool
rpcrt__reorder_put(struct rpcrt__reorder *reorder, uint64_t seq,
                   struct rpcrt__arrival arrival)
{
    struct rpcrt__arrival *entry;

    if (seq < reorder->next_seq || seq - reorder->next_seq >= reorder->window ||
        (seq - reorder->next_seq >= ring_size(reorder) && !widen(reorder))) {
        return false;
    }
    entry = entry_of(reorder, seq);
    if (entry->msg != NULL) {
        return false;
    }
    *entry = arrival;
    reorder->n_waiting++;
    return true;
}

bool
rpcrt__reorder_take(struct rpcrt__reorder *reorder,
                    struct rpcrt__arrival *ret_arrival)
{
    if (!remove_entry(reorder, reorder->next_seq, ret_arrival)) {
        return false;
    }
    reorder->next_seq++;
    return true;
}

bool
rpcrt__reorder_drop(struct rpcrt__reorder *reorder,
                    struct rpcrt__arrival *ret_arrival)
{
    for (unsigned i = 0; reorder->n_waiting > 0 && i < reorder->window; i++) {
        if (remove_entry(reorder, i, ret_arrival)) {
            return true;
        }
    }
    return false;
}

/* -- client ---------------------------------------------------------------- */

void
rpcrt__client_credits_init(struct rpcrt__client_credits *credits,
                           unsigned contexts)
{
    memset(credits, 0, sizeof *credits);
    rpcrt__client_credits_reset(credits, contexts);
}

void
rpcrt__client_credits_reset(struct rpcrt__client_credits *credits,
                            unsigned contexts)
{
    unsigned keep = contexts / (rpcrt__rtt_is_high(&credits->rtt) ? 2 : 4);

    credits->contexts = contexts;
    credits->keep = (uint16_t)(keep > 0 ? keep : 1);
    credits->more = false;
    credits->n_free = 0;
    for (unsigned slot = contexts; slot > 0; slot--) {
        credits->free_slots[credits->n_free++] = (uint16_t)(slot - 1);
    }
}

bool
rpcrt__client_credits_can_send(const struct rpcrt__client_credits *credits)
{
    return credits->n_free > 0;
}

bool
rpcrt__client_credits_must_send(const struct rpcrt__client_credits *credits,
                                size_t n_expected)
{
    unsigned n_out = credits->contexts - credits->n_free;

    return n_out == 0 ||
           (n_out < credits->keep &&
            (credits->more ||
             (rpcrt__rtt_is_high(&credits->rtt) && n_out <= n_expected)));
}

bool
rpcrt__client_credits_reply_is_due(const struct rpcrt__client_credits *credits)
{
    return credits->contexts - credits->n_free > credits->sent_keep;
}

unsigned
rpcrt__client_credits_send(struct rpcrt__client_credits *credits,
                           uint64_t *ret_seq)
{
    credits->sent_keep = credits->keep;
    *ret_seq = credits->next_seq++;
    return credits->free_slots[--credits->n_free];
}

void
rpcrt__client_credits_reply(struct rpcrt__client_credits *credits,
                            unsigned slot, bool more)
{
    credits->free_slots[credits->n_free++] = (uint16_t)slot;
    credits->more = more;
    if (!rpcrt__rtt_is_high(&credits->rtt) &&
        (more ? credits->keep < credits->contexts - 1
              : credits->n_free == credits->contexts &&
                    credits->keep < credits->contexts / 4)) {
        credits->keep++;
    }
}

void
rpcrt__client_credits_starved(struct rpcrt__client_credits *credits)
{
    if (credits->keep > 1 && !rpcrt__rtt_is_high(&credits->rtt)) {
        credits->keep--;
    }
}

/* -- server ---------------------------------------------------------------- */

void
rpcrt__server_credits_init(struct rpcrt__server_credits *credits,
                           unsigned contexts)
{
    memset(credits, 0, sizeof *credits);
    credits->contexts = contexts;
    credits->keep = 1;
}

bool
rpcrt__server_credits_request(struct rpcrt__server_credits *credits,
                              unsigned slot, uint16_t keep)
{
    unsigned size = sizeof credits->held / sizeof credits->held[0];

    if (keep < 1 || keep >= credits->contexts ||
        credits->n_held >= credits->contexts) {
        return false;
    }
    credits->held[(credits->oldest + credits->n_held) % size] = slot;
    credits->n_held++;
    credits->keep = keep;
    return true;
}

bool
rpcrt__server_credits_must_send(const struct rpcrt__server_credits *credits,
                                bool outbox, bool calls_open)
{
    unsigned keep = calls_open ? credits->keep : 1;

    return credits->n_held > (outbox ? 0 : keep);
}

unsigned
rpcrt__server_credits_send(struct rpcrt__server_credits *credits,
                           uint64_t *ret_seq)
{
    unsigned size = sizeof credits->held / sizeof credits->held[0];
    unsigned slot = credits->held[credits->oldest];

    credits->oldest = (credits->oldest + 1) % size;
    credits->n_held--;
    *ret_seq = credits->next_seq++;
    return slot;
}
