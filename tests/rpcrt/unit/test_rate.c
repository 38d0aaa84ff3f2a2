/*
 * The size of a connection's messages follows the rate of its link.
 */
#include "native/wire/rate.h"

#include <criterion/criterion.h>

#define SMALL RPCRT_TRANSPORT_MESSAGE_MAX
#define LARGE RPCRT_TRANSPORT_MESSAGE_LARGE

static struct rpcrt__rate rate;
static uint64_t now_ns = 1;

/* Send `n` full messages over a link that was idle, and return the largest. The
 * first `contexts` leave at once, and each later one when another has arrived. */
static size_t
send_burst(unsigned n, uint64_t mb_per_s, unsigned contexts, size_t n_calls)
{
    uint64_t arrives_ns[RPCRT_CONTEXTS_MAX] = {0};
    uint64_t last_ns = now_ns;
    size_t largest = 0;

    for (unsigned i = 0; i < n; i++) {
        size_t size = rpcrt__rate_size_max(&rate, n_calls, LARGE);

        now_ns = rpcrt__later(now_ns, arrives_ns[i % contexts]);
        rpcrt__rate_add(&rate, size, contexts, now_ns);
        last_ns += size * 1000 / mb_per_s;
        arrives_ns[i % contexts] = last_ns;
        largest = size > largest ? size : largest;
    }
    now_ns = last_ns;
    return largest;
}

Test(rate, a_fast_link_gets_large_messages)
{
    cr_assert_eq(send_burst(64, 2000, 16, 2), SMALL);
    cr_assert_eq(send_burst(64, 2000, 16, 2), LARGE);
    cr_assert_eq(rpcrt__rate_size_max(&rate, 2, 2 * SMALL), 2 * SMALL);
    cr_assert_eq(rpcrt__rate_size_max(&rate, 2, SMALL - 100), SMALL - 100);
}

Test(rate, buffers_do_not_make_a_gigabit_look_faster)
{
    for (unsigned contexts = 2; contexts <= RPCRT_CONTEXTS_MAX; contexts *= 2) {
        rate = (struct rpcrt__rate){0};
        for (unsigned n = 1; n < 600; n += 23) {
            cr_assert_eq(send_burst(n, 125, contexts, 1), LARGE);
            cr_assert_eq(send_burst(n, 125, contexts, 2), SMALL);
        }
    }
}

Test(rate, a_link_that_slows_down_gets_small_messages_again)
{
    cr_assert_eq(send_burst(100, 2000, 16, 2), LARGE);
    (void)send_burst(128, 25, 16, 2);
    cr_assert_eq(send_burst(100, 25, 16, 2), SMALL);
}
