/* A test with its own defaults for the sanitizers, which hide a leak that it knows of. */
#include "calc.h"
#include <criterion/new/assert.h>

const char *__lsan_default_suppressions(void);
const char *__lsan_default_suppressions(void) { return "leak:known_leak\n"; }
const char *__ubsan_default_options(void);
const char *__ubsan_default_options(void) { return "print_stacktrace=1"; }

static void *volatile block;

static void known_leak(void) { for (int i = 0; i < 50; i++) block = malloc(9); }

Test(known, leak) { action = known_leak; cr_assert(all(eq(i64, add(serve(), 1, 2), 3))); }
