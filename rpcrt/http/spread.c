#include "http/conn.h"

#define PERIOD_NS (100 * RPCRT__MS)
/* How long an added loop outlasts its load. A burst that comes back sooner
 * needn't be spread again, which takes a period for each doubling. */
#define LINGER_NS (3000 * RPCRT__MS)
/* Loads in percent. A loop is saturated from SATURATED on. Below IDLE, it has room
 * for half the work of such a loop. No move is meant to bring it above ROOMY. */
#define SATURATED 75u
#define ROOMY 60u
#define IDLE 30u

/* -- measuring ------------------------------------------------------------- */

static void
begin_period(struct http_load *load, uint64_t now_ns)
{
    load->period++;
    load->start_ns = now_ns;
    load->busy_ns = 0;
    load->has_run = false;
}

static void
publish(struct http_load *load, unsigned percent, uint64_t now_ns)
{
    atomic_store(&load->percent, percent);
    atomic_store(&load->updated_ns, now_ns);
}

void
http_load_reset(struct http_load *load)
{
    uint64_t now_ns = rpcrt__now_ns();

    begin_period(load, now_ns);
    load->needed_ns = now_ns;
    publish(load, 0, now_ns);
}

/* Return another loop's load. If its figure is old, the loop is asleep or stuck in
 * a callback. */
static unsigned
percent_of(const struct http_loop *loop, uint64_t now_ns)
{
    uint64_t taken_ns = atomic_load(&loop->load.taken_ns);

    if (taken_ns != 0 && taken_ns + PERIOD_NS < now_ns) {
        return 100;
    }
    return taken_ns != 0 ||
                   atomic_load(&loop->load.updated_ns) + 2 * PERIOD_NS > now_ns
               ? atomic_load(&loop->load.percent)
               : 0;
}

/* Count the load that a loop is about to get, so that others don't choose it too
 * before it has measured that. [group] */
static void
announce(struct http_loop *to, unsigned percent, uint64_t now_ns)
{
    publish(&to->load, percent_of(to, now_ns) + percent, now_ns);
}

/* -- a saturated loop ------------------------------------------------------ */

/* Return the loop that should take some of a saturated one's work, which may be a
 * new one, or NULL if all are busy. [group] */
static struct http_loop *
find_helper(const struct http_loop *loop, uint64_t now_ns)
{
    struct http_loops *loops = loop->group;
    struct http_loop *best = NULL;
    struct http_loop *added;
    unsigned least = ROOMY;

    for (unsigned i = 0; i < loops->n; i++) {
        struct http_loop *other = loops->each[i];
        unsigned percent = percent_of(other, now_ns);

        if (other != loop && other->is_open && percent < least) {
            best = other;
            least = percent;
        }
    }
    added = least < IDLE ? NULL : http_loops_grow(loops);
    return added != NULL ? added : best;
}

/* Count the connections that ran in this period, and those of them that are
 * pinned. */
static unsigned
count_active(struct http_loop *loop, unsigned *ret_n_pinned)
{
    unsigned n = 0;

    *ret_n_pinned = 0;
    RPCRT__EACH(struct http_conn, conn, node, &loop->conns)
    {
        if (conn->period == loop->load.period) {
            n++;
            *ret_n_pinned += conn->is_pinned;
        }
    }
    return n;
}

/* Even out a saturated loop's load with another's, assuming that its `n_active`
 * connections cost the same. If they don't, later periods correct that. The oldest
 * connections go, so that one which has just arrived isn't passed on again. [group] */
static void
share(struct http_loop *loop, unsigned percent, unsigned n_active,
      uint64_t now_ns)
{
    struct http_loop *to = find_helper(loop, now_ns);
    unsigned other = to != NULL ? percent_of(to, now_ns) : percent;
    unsigned n_left =
        other < percent
            ? (n_active * (percent - other) + percent - 1) / (2 * percent)
            : 0;

    if (n_left > 0) {
        announce(to, percent * n_left / n_active, now_ns);
    }
    RPCRT__EACH(struct http_conn, conn, node, &loop->conns)
    {
        if (n_left > 0 && conn->period == loop->load.period &&
            !conn->is_pinned) {
            n_left--;
            http_loop_move(conn, to);
        }
    }
}

static void
relieve(struct http_loop *loop, unsigned percent, uint64_t now_ns)
{
    struct http_loops *loops = loop->group;
    unsigned n_pinned;
    unsigned n_active = count_active(loop, &n_pinned);

    if (n_active > 1 && n_active > n_pinned) {
        pthread_mutex_lock(&loops->lock);
        if (!loops->stopping) {
            share(loop, percent, n_active, now_ns);
        }
        pthread_mutex_unlock(&loops->lock);
    }
}

/* -- an added loop --------------------------------------------------------- */

/* Return the first earlier loop that has room for this one's load, or NULL. Even a
 * busy loop has room for connections that do nothing. */
static struct http_loop *
find_heir(const struct http_loop *loop, unsigned percent, uint64_t now_ns)
{
    for (unsigned i = 0; i < loop->number; i++) {
        struct http_loop *other = loop->group->each[i];

        if (other->is_open && (!loop->load.has_run ||
                               percent_of(other, now_ns) + percent <= ROOMY)) {
            return other;
        }
    }
    return NULL;
}

/* End an added loop if it hasn't been needed for long enough. Returns true if it
 * has ended. */
static bool
retire(struct http_loop *loop, unsigned percent, uint64_t now_ns)
{
    struct http_loops *loops = loop->group;
    struct http_loop *heir;
    bool ends;

    pthread_mutex_lock(&loops->lock);
    heir = loops->stopping ? NULL : find_heir(loop, percent, now_ns);
    if (heir == NULL) {
        loop->load.needed_ns = now_ns;
    }
    ends = heir != NULL && now_ns - loop->load.needed_ns >= LINGER_NS;
    if (ends) {
        announce(heir, percent, now_ns);
        http_loop_end(loop, heir);
    }
    pthread_mutex_unlock(&loops->lock);
    return ends;
}

/* -- the end of a period --------------------------------------------------- */

bool
http_spread(struct http_loop *loop, uint64_t now_ns)
{
    struct http_load *load = &loop->load;
    uint64_t length_ns = now_ns - load->start_ns;
    unsigned percent;

    if (length_ns < PERIOD_NS || loop->group->n_max == 1) {
        return true;
    }
    percent = (unsigned)(load->busy_ns * 100 / length_ns);
    if (percent >= SATURATED) {
        load->needed_ns = now_ns;
        publish(load, percent, now_ns);
        relieve(loop, percent, now_ns);
    } else if (atomic_load(&load->updated_ns) > load->start_ns) {
        load->needed_ns = now_ns; /* it has only just got more work */
    } else {
        publish(load, percent, now_ns);
        if (loop->number >= loop->group->n_kept &&
            retire(loop, percent, now_ns)) {
            return false;
        }
    }
    begin_period(load, now_ns);
    return true;
}
