/*
 * The memory of a call: what it hands out, when it says no, what it keeps.
 */
#include "core/arena.h"
#include "core/alloc.h"
#include "support/faulty_alloc.h"
#include "support/scope.h"

#include <criterion/criterion.h>
#include <stdalign.h>
#include <stdint.h>
#include <string.h>

#if defined(__SANITIZE_ADDRESS__)
#define HAS_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define HAS_ASAN 1
#endif
#endif
#ifdef HAS_ASAN
#include <sanitizer/asan_interface.h>
#endif

#define MIB ((size_t)1 << 20)

static void
start(struct rpcrt__arena *arena, size_t size_max)
{
    faulty_alloc_install();
    rpcrt__arena_init(arena, size_max);
}

static void
finish(struct rpcrt__arena *arena)
{
    rpcrt__arena_fini(arena);
    cr_assert_eq(faulty_alloc_live(), 0);
    faulty_alloc_remove();
}

/* At the end of the block all its memory must be back. */
#define ARENA(...) OPEN_AS(rpcrt__arena, start, finish, __VA_ARGS__)

Test(arena, takes_nothing_from_the_heap_before_it_is_used)
{
    ARENA(arena, MIB);
    cr_assert_eq(faulty_alloc_count(), 0);
}

Test(arena, aligns_for_anything)
{
    size_t size;

    ARENA(arena, MIB);
    for (size = 0; size < 100; size++) {
        uintptr_t address = (uintptr_t)rpcrt__arena_alloc(&arena, size);

        cr_assert_neq(address, 0);
        cr_assert_eq(address % alignof(max_align_t), 0);
    }
}

Test(arena, hands_out_memory_that_does_not_overlap)
{
    unsigned char *blocks[500];
    size_t i;
    size_t j;

    ARENA(arena, MIB);
    for (i = 0; i < 500; i++) {
        blocks[i] = rpcrt__arena_alloc(&arena, i);
        cr_assert_not_null(blocks[i]);
        memset(blocks[i], (int)(i & 0xff), i);
    }
    for (i = 0; i < 500; i++) {
        for (j = 0; j < i; j++) {
            cr_assert_eq(blocks[i][j], i & 0xff);
        }
    }
}

Test(arena, empty_allocations_are_different_pointers)
{
    ARENA(arena, MIB);
    cr_assert_neq(rpcrt__arena_alloc(&arena, 0), rpcrt__arena_alloc(&arena, 0));
}

Test(arena, grows_past_first_block)
{
    size_t i;

    ARENA(arena, MIB);
    for (i = 0; i < 100; i++) {
        cr_assert_not_null(rpcrt__arena_alloc(&arena, 1000));
    }
    cr_assert_geq(faulty_alloc_count(), 2);
    cr_assert_leq(faulty_alloc_count(), 8, "blocks must grow");
    cr_assert_eq(arena.size, faulty_alloc_live_bytes());
}

Test(arena, large_allocation_leaves_the_rest_of_the_block)
{
    ARENA(arena, MIB);
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 16));
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 100000));
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 16));
    cr_assert_eq(faulty_alloc_count(), 2);
}

Test(arena, ends_exactly_at_its_limit)
{
    size_t limits[] = {100, 4096, 5000, 70000, 300001};
    size_t i;

    for (i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        size_t given = 0;

        ARENA(arena, limits[i]);
        while (rpcrt__arena_alloc(&arena, 16) != NULL) {
            given += 16;
        }
        cr_assert(arena.exhausted);
        cr_assert_leq(arena.size, limits[i]);
        cr_assert_eq(arena.size, faulty_alloc_live_bytes());
        /* All of it was used, but for headers and what is below 16. */
        cr_assert_geq(given + 16 + 64 * faulty_alloc_count(), limits[i]);
    }
}

Test(arena, one_allocation_can_have_all_but_a_header)
{
    size_t size = MIB;

    ARENA(arena, MIB);
    cr_assert_null(rpcrt__arena_alloc(&arena, size));
    cr_assert(arena.exhausted);
    cr_assert_not_null(rpcrt__arena_alloc(&arena, size - 64));
}

Test(arena, refuses_sizes_that_overflow)
{
    size_t back;

    ARENA(arena, MIB);
    for (back = 0; back < 80; back++) {
        arena.exhausted = false;
        cr_assert_null(rpcrt__arena_alloc(&arena, SIZE_MAX - back));
        cr_assert(arena.exhausted);
    }
    cr_assert_null(rpcrt__arena_copy(&arena, "", SIZE_MAX));
    cr_assert_eq(faulty_alloc_count(), 0);
}

Test(arena, refuses_sizes_that_overflow_without_a_limit)
{
    size_t back;

    ARENA(arena, SIZE_MAX);
    for (back = 0; back < 80; back++) {
        cr_assert_null(rpcrt__arena_alloc(&arena, SIZE_MAX - back));
    }
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 1));
}

Test(arena, without_memory_it_is_not_exhausted)
{
    ARENA(arena, MIB);
    faulty_alloc_fail_from(0);
    cr_assert_null(rpcrt__arena_alloc(&arena, 16));
    cr_assert_not(arena.exhausted);
    cr_assert_eq(arena.size, 0);
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 16));
}

Test(arena, reset_keeps_one_block_and_steady_state_needs_no_heap)
{
    size_t i;

    ARENA(arena, MIB);
    for (i = 0; i < 10; i++) {
        cr_assert_not_null(rpcrt__arena_alloc(&arena, 1000));
    }
    rpcrt__arena_reset(&arena);
    cr_assert_eq(faulty_alloc_live(), 1);
    cr_assert_eq(arena.size, faulty_alloc_live_bytes());
    faulty_alloc_fail_from(0);
    for (i = 0; i < 1000; i++) {
        cr_assert_not_null(rpcrt__arena_alloc(&arena, 1000));
        rpcrt__arena_reset(&arena);
    }
    cr_assert_eq(faulty_alloc_count(), 0);
}

Test(arena, reset_does_not_keep_a_large_block)
{
    ARENA(arena, MIB);
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 500000));
    rpcrt__arena_reset(&arena);
    cr_assert_eq(faulty_alloc_live(), 0);
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 10));
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 500000));
    rpcrt__arena_reset(&arena);
    cr_assert_eq(faulty_alloc_live(), 1);
    cr_assert_leq(faulty_alloc_live_bytes(), 4096);
}

Test(arena, reset_forgets_that_it_was_exhausted)
{
    ARENA(arena, 10000);
    cr_assert_null(rpcrt__arena_alloc(&arena, 10000));
    cr_assert(arena.exhausted);
    rpcrt__arena_reset(&arena);
    cr_assert_not(arena.exhausted);
}

Test(arena, copy_has_a_zero_byte_behind)
{
    char *copy;

    ARENA(arena, MIB);
    memset(rpcrt__arena_alloc(&arena, 200), 0xff, 200);
    rpcrt__arena_reset(&arena);
    copy = rpcrt__arena_copy(&arena, "a\0c", 3);
    cr_assert_arr_eq(copy, "a\0c", 4);
    copy = rpcrt__arena_copy(&arena, NULL, 0);
    cr_assert_str_empty(copy);
}

Test(arena, serves_protobuf_c)
{
    ARENA(arena, MIB);
    ProtobufCAllocator *allocator = &arena.allocator;
    void *block;

    block = allocator->alloc(allocator->allocator_data, 16);
    cr_assert_not_null(block);
    allocator->free(allocator->allocator_data, block);
    memset(block, 1, 16);
    cr_assert_neq(allocator->alloc(allocator->allocator_data, 16), block);
    cr_assert_eq(faulty_alloc_count(), 1);
}

/* From the mark on new blocks come before the one being filled, and behind. */
Test(arena, rewinding_forgets_what_was_allocated_since)
{
    size_t sizes[] = {0, 100, 5000, 100000};
    struct rpcrt__arena_mark mark;
    size_t live;
    char *next;

    ARENA(arena, MIB);
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        if (sizes[i] > 0) {
            cr_assert_not_null(rpcrt__arena_alloc(&arena, sizes[i]));
        }
        mark = rpcrt__arena_mark(&arena);
        live = faulty_alloc_live_bytes();
        next = rpcrt__arena_alloc(&arena, 16);
        for (size_t n = 1; n < 200000; n *= 3) {
            cr_assert_not_null(rpcrt__arena_alloc(&arena, n));
        }
        cr_assert_null(rpcrt__arena_alloc(&arena, MIB));
        rpcrt__arena_rewind(&arena, &mark);
        cr_assert_eq(faulty_alloc_live_bytes(), live);
        cr_assert_eq(arena.size, live);
        cr_assert_not(arena.exhausted);
        if (live > 0) {
            cr_assert_eq(rpcrt__arena_alloc(&arena, 16), next);
        }
    }
}

static void
add_size(void *sum, const void *start, size_t size)
{
    (void)start;
    *(size_t *)sum += size;
}

Test(arena, has_used_all_of_an_adopted_block_and_part_of_its_own)
{
    void *adopted;
    size_t own = 0;
    size_t all = 0;

    ARENA(arena, MIB);
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 16));
    rpcrt__arena_each_used(&arena, add_size, &own);
    cr_expect(own >= 16 && own <= 128, "%zu", own);
    adopted = rpcrt__alloc_large(1000 + RPCRT__ARENA_HEADER_MAX);
    cr_assert_not_null(adopted);
    rpcrt__arena_adopt(&arena, adopted, 1000 + RPCRT__ARENA_HEADER_MAX);
    rpcrt__arena_each_used(&arena, add_size, &all);
    cr_expect_eq(all, own + 1000);
}

Test(arena, fini_leaves_an_empty_one)
{
    ARENA(arena, MIB);
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 10));
    rpcrt__arena_fini(&arena);
    cr_assert_eq(arena.size, 0);
}

#ifdef HAS_ASAN
Test(arena, poisons_what_is_not_handed_out)
{
    char *block;

    ARENA(arena, MIB);
    block = rpcrt__arena_alloc(&arena, 20);
    cr_assert_not(__asan_address_is_poisoned(block + 19));
    cr_assert(__asan_address_is_poisoned(block + 20));
    rpcrt__arena_reset(&arena);
    cr_assert(__asan_address_is_poisoned(block));
}
#endif
