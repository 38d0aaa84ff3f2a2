/*
 * In proto3, an `optional` string is unset only if it is NULL.
 */
#include "support/json.rpc.h"

#include <criterion/criterion.h>

/* The empty string of another message's field is protobuf-c's shared one. */
Test(unset_strings, are_set_by_any_empty_string)
{
    const Sample__Json__NotAMapEntry other = SAMPLE__JSON__NOT_AMAP_ENTRY__INIT;
    Sample__Json__Presence message = SAMPLE__JSON__PRESENCE__INIT;

    message.text = other.key;
    cr_expect(sample__json__presence__has_text(&message));
    cr_expect_eq(sample__json__presence__get_packed_size(&message), 2);
}
