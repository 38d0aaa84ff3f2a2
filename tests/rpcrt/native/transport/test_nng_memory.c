/*
 * Where nng has the bodies of messages.
 */
#include "core/asan.h"
#include "core/timer.h"
#include "native/nng/link.h"

#include <criterion/criterion.h>
#include <string.h>

#define SIZE ((size_t)256 << 10)

#ifndef RPCRT__ASAN
static uint64_t
never(void *unused, uint64_t now_ns)
{
    (void)unused;
    (void)now_ns;
    return RPCRT__NEVER;
}

/* Its pages need not be cleared once more. */
Test(nng_memory, of_a_large_message_is_used_again)
{
    struct rpcrt__timer timer;
    struct rpcrt__msg *msg;
    uint8_t *body;

    cr_assert_eq(rpcrt__timer_init(&timer, never, NULL), RPCRT_OK);
    msg = rpcrt__msg_new(SIZE);
    body = rpcrt__msg_body(msg);
    memset(body, 7, SIZE);
    rpcrt__msg_free(msg);
    msg = rpcrt__msg_new(SIZE);
    cr_assert_eq(rpcrt__msg_body(msg), body);
    cr_expect_eq(body[SIZE - 1], 7, "it was zeroed");
    rpcrt__msg_free(msg);
    rpcrt__timer_fini(&timer);
}
#endif
