/*
 * Details that leave no room for the call's message still get its code.
 */
#include "wire/protobuf/details.h"

#include <criterion/criterion.h>

Test(details_restate, leaves_out_only_a_message_that_does_not_fit)
{
    enum { SIZE = RPCRT_DETAILS_SIZE_MAX - 8, DETAIL_SIZE = SIZE - 3 };
    static const uint8_t text[] = "a message of more than eight bytes";
    static const uint8_t status[SIZE] = {0x1a, 0x80 | (DETAIL_SIZE & 0x7f),
                                         DETAIL_SIZE >> 7};
    static uint8_t bytes[SIZE + RPCRT__DETAILS_HEAD_MAX];

    cr_assert_eq(rpcrt__details_restate(status, SIZE, RPCRT_NOT_FOUND, text,
                                        sizeof text - 1, bytes),
                 2 + SIZE);
    cr_expect_arr_eq(bytes, "\x08\x05\x1a", 3);
}
