/*
 * Each sample of a link's rate starts afresh. test_rate.c simulates whole links.
 */
#include "native/wire/rate.h"

#include <criterion/criterion.h>

Test(rate_samples, forget_a_slow_past)
{
    struct rpcrt__rate rate = {0};
    uint64_t now_ns = 0;

    for (unsigned i = 0; i < 64; i++) {
        now_ns += i < 32 ? 1000 * RPCRT__MS : 1000;
        rpcrt__rate_add(&rate, RPCRT_TRANSPORT_MESSAGE_MAX, 2, now_ns);
    }
    cr_expect_eq(rpcrt__rate_size_max(&rate, 2, RPCRT_TRANSPORT_MESSAGE_LARGE),
                 RPCRT_TRANSPORT_MESSAGE_LARGE);
}
