/*
 * rpcrt__bulk_copy() copies exactly what memcpy() would, on both of its paths.
 */
#include "core/bulk.h"

#include <criterion/criterion.h>

#define STEP ((size_t)RPCRT__BULK_STEP)
#define ROOM (4 * STEP)

static _Alignas(4096) uint8_t from[ROOM];
static _Alignas(4096) uint8_t to[ROOM];
static uint8_t expected[ROOM];

Test(bulk, copies_any_size_at_any_distance)
{
    static const size_t sizes[] = {0, STEP, STEP + 1, 2 * STEP, 3 * STEP + 7};

    for (size_t i = 0; i < ROOM; i++) {
        from[i] = (uint8_t)(i % 251 + 1);
    }
    for (size_t offset = 0; offset <= 33; offset++) {
        for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
            memset(to, 0, ROOM);
            memset(expected, 0, ROOM);
            memcpy(expected + offset, from, sizes[i]);
            rpcrt__bulk_copy(to + offset, from, sizes[i]);
            cr_assert_eq(memcmp(to, expected, ROOM), 0, "%zu bytes to +%zu",
                         sizes[i], offset);
            memset(to, 0, ROOM);
            rpcrt__copy_in_steps(to + offset, from, sizes[i]);
            cr_assert_eq(memcmp(to, expected, ROOM), 0, "%zu bytes in steps",
                         sizes[i]);
        }
    }
}
