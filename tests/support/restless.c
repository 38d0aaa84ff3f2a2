/*
 * With RESTLESS in the environment, HTTP loops ignore their load. They pass on
 * every active connection twice a millisecond, and start and end all the time. So
 * any test also looks for the races of a move. A program gets this by linking with
 * WRAP_RESTLESS of rules.mk.
 */
#include "core/random.h"
#include "http/conn.h"

#include <stdlib.h>

#define CORES 4u
#define PERIOD_NS (RPCRT__MS / 2)
/* An added loop ends after one in this many periods. */
#define END_ONE_IN 8u

unsigned real_cores(void) __asm__("__real_rpcrt__count_cores");
unsigned fake_cores(void) __asm__("__wrap_rpcrt__count_cores");
bool real_spread(struct http_loop *loop,
                 uint64_t now_ns) __asm__("__real_http_spread");
bool fake_spread(struct http_loop *loop,
                 uint64_t now_ns) __asm__("__wrap_http_spread");

static bool is_restless;

__attribute__((constructor)) static void
read_environment(void)
{
    is_restless = getenv("RESTLESS") != NULL;
}

unsigned
fake_cores(void)
{
    return is_restless ? CORES : real_cores();
}

/* Return any other loop, which may be a new one, or NULL. [group] */
static struct http_loop *
pick_other(const struct http_loop *loop)
{
    struct http_loops *loops = loop->group;
    unsigned step = 1 + (unsigned)(rpcrt__random() % (loops->n_max - 1));
    unsigned i = (loop->number + step) % loops->n_max;

    return i < loops->n && loops->each[i]->is_open ? loops->each[i]
                                                   : http_loops_grow(loops);
}

/* Returns false if the loop has ended. [group] */
static bool
stir(struct http_loop *loop)
{
    struct http_loop *to;

    if (loop->number >= loop->group->n_kept &&
        rpcrt__random() % END_ONE_IN == 0) {
        http_loop_end(loop, loop->group->each[0]);
        return false;
    }
    RPCRT__EACH(struct http_conn, conn, node, &loop->conns)
    {
        if (conn->period == loop->load.period && !conn->is_pinned &&
            (to = pick_other(loop)) != NULL) {
            http_loop_move(conn, to);
        }
    }
    return true;
}

bool
fake_spread(struct http_loop *loop, uint64_t now_ns)
{
    struct http_loops *loops = loop->group;
    bool goes_on;

    if (!is_restless) {
        return real_spread(loop, now_ns);
    }
    if (loops->n_max == 1 || now_ns < loop->load.start_ns + PERIOD_NS) {
        return true;
    }
    pthread_mutex_lock(&loops->lock);
    goes_on = loops->stopping || stir(loop);
    pthread_mutex_unlock(&loops->lock);
    if (goes_on) {
        loop->load.period++;
        loop->load.start_ns = now_ns;
    }
    return goes_on;
}
