/* A test that catches its product's exit() with a macro, and that may skip. */
#include <rpcrt/test.h>
#include <setjmp.h>

static jmp_buf caught;
static int status;

#define exit(code) do { status = (code); longjmp(caught, 1); } while (0)

static void usage(void) { exit(2); }

Test(usage, exits)
{
    if (rpcrt_test_is_remote()) cr_skip_test("only in this process");
    if (setjmp(caught) == 0) usage();
    cr_assert_eq(status, 2);
}
