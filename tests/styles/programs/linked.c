/* Tests whose verdicts depend on the hooks and wrappers of rpcrt/test.h, for each way to link them. */
#include "calc.h"
#include <criterion/new/assert.h>

static void *volatile block;

static void leave(void) { exit(0); }
static void skip(void) { cr_skip("not today"); }
static void fail(void) { cr_fail("in .fini"); }
static void leak(void) { for (int i = 0; i < 50; i++) block = malloc(9); }

Test(right, exits_in_fini, .fini = leave) { add(serve(), 1, 1); }
Test(right, skips_in_fini, .fini = skip) { add(serve(), 1, 1); }
Test(right, array) { int have[2] = {(int)add(serve(), 1, 1), 3}, want[2] = {2, 3}; cr_assert(eq(int[2], have, want)); }
Test(right, any) { int64_t n = add(serve(), 1, 2); cr_assert(any(eq(i64, n, 2), eq(i64, n, 3))); }

Test(wrong, late, .fini = fail) { add(serve(), 1, 1); }
Test(wrong, leak) { struct rpcrt_call *call = serve(); action = leak; cr_assert(all(eq(i64, add(call, 1, 2), 3))); }
