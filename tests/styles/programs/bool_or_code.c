/* Assertions take codes and bools in any form, but with WRONG, not one for the other. */
#include "calc.h"

Test(assertions, take_their_own_type)
{
    const enum rpcrt_code codes[] = {RPCRT_OK, RPCRT_NOT_FOUND};
    struct rpcrt_call *call = serve();
    Calc__Pair pair = CALC__PAIR__INIT;
    const Calc__Number *number;
    enum rpcrt_code code;
    int n = 0;
    bool got;

    RPCRT_ASSERT_OK(NULL, codes[n++]);
    RPCRT_ASSERT_CODE(NULL, RPCRT_NOT_FOUND, codes[n++]);
    cr_assert_eq(n, 2);
    RPCRT_ASSERT_OK(call, code = calc_plus(call, &pair, &number));
    RPCRT_EXPECT_CODE(call, code, RPCRT_OK);
#ifndef __cplusplus
    const uint8_t in_one_byte = RPCRT_OK;
    RPCRT_ASSERT_OK(NULL, in_one_byte);
#endif
    pair.a = 2;
    calc_count_open(call, &pair);
    RPCRT_ASSERT_NEXT(call, got = calc_count_next(call, &number));
    RPCRT_ASSERT_NEXT(call, got && calc_count_next(call, &number));
    RPCRT_ASSERT_END(call, RPCRT_OK);
#ifdef WRONG
    RPCRT_ASSERT_OK(call, calc_count_next(call, &number));
    RPCRT_ASSERT_CODE(call, calc_sum_send(call, number), RPCRT_CANCELLED);
    RPCRT_EXPECT_CODE(call, got, RPCRT_OK);
    RPCRT_ASSERT_CODE(call, code, got);
    RPCRT_ASSERT_END(call, got);
    RPCRT_ASSERT_NEXT(call, calc_count_finish(call));
#endif
}
