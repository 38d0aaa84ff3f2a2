/* As with -static, dlsym() finds nothing of the C library. Debian can't link criterion that way. */
#include "calc.h"
#include <criterion/theories.h>

void *__real_dlsym(void *handle, const char *name);
void *__wrap_dlsym(void *handle, const char *name);

void *__wrap_dlsym(void *handle, const char *name) { return strncmp(name, "cri", 3) == 0 ? __real_dlsym(handle, name) : NULL; }

Test(linked, survives, .timeout = 300) { RPCRT_ASSERT_SURVIVES_ALL(serve(), "", &calc_rpc); }
Test(linked, lacks_a_method) { Calc__Pair pair = CALC__PAIR__INIT; cr_assert_eq(calc_times(serve(), &pair, NULL), RPCRT_UNIMPLEMENTED); }

TheoryDataPoints(linked, theory) = {DataPoints(int, 1, 2)};
Theory((int n), linked, theory, .timeout = 300) { cr_assert_eq(add(serve(), n, 0), n); rpcrt_test_end(); }
