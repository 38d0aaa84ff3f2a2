/* A test that replaces functions of the C library: by its own, or with -DWRAP by the linker's --wrap. */
#include "calc.h"
#include <stdatomic.h>
#include <threads.h>

#ifdef WRAP
#define STUB(type, name, parameters) type __wrap_##name parameters; type __wrap_##name parameters
#else
#define STUB(type, name, parameters) type name parameters; type name parameters
#endif

static atomic_int n_stubbed;

STUB(int, usleep, (unsigned us)) { (void)us; n_stubbed++; return 0; }
STUB(long, times, (void *buffer)) { (void)buffer; return 360000L * ++n_stubbed; }
#ifdef WRAP
STUB(int, getpid, (void)) { n_stubbed++; return 1; }
STUB(int, setenv, (void)) { abort(); }
STUB(FILE *, popen, (void)) { n_stubbed++; return NULL; }
STUB(int, pclose, (void)) { n_stubbed++; return -1; }
STUB(long, readlink, (void)) { n_stubbed++; return -1; }
STUB(void *, dlopen, (void)) { n_stubbed++; return NULL; }
#endif

static atomic_bool has_begun;

static void dawdle(void) { has_begun = true; (void)thrd_sleep(&(struct timespec){.tv_nsec = 300000000}, NULL); }
static void count_stubbed(void) { rpcrt_test_end(); cr_assert_eq(n_stubbed, 0); }

TestSuite(stubs, .fini = count_stubbed);

Test(stubs, survives) { RPCRT_ASSERT_SURVIVES_ALL(serve(), "", &calc_rpc); }

Test(stubs, slow_fake)
{
    static Calc__Pair pair = CALC__PAIR__INIT;

    action = dawdle;
    calc_plus_start(serve(), &pair, NULL, NULL);
    while (!has_begun) thrd_yield();
}
