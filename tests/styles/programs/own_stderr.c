/* Tests that capture a client's log inside stdio, while descriptor 2 stays as it is. */
#define _GNU_SOURCE
#include "calc.h"

static char text[BUFSIZ];

static void
check_fallback(void)
{
    Calc__Pair pair = CALC__PAIR__INIT;

    if (calc_times(serve(), &pair, NULL) == RPCRT_UNIMPLEMENTED) fputs("old server", stderr);
    fflush(stderr);
    cr_assert_str_eq(text, "old server");
}

Test(log, in_a_stream) { stderr = fmemopen(text, sizeof text, "w"); check_fallback(); }
Test(log, in_a_buffer) { setbuf(stderr, text); check_fallback(); }
