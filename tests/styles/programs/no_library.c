/* A unit test that gets rpcrt/test.h from its project's common header, but links only criterion. */
#include <rpcrt/test.h>

Test(unit, needs_no_rpcrt) { cr_assert_eq(strlen("four"), 4); }
