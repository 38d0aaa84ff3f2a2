/* Strict ISO C, where the names of POSIX functions belong to the program. */
#include "calc.h"

static int times, getpid, setenv, popen, pclose, usleep, readlink, dlopen, write;

static void note(void) { times++, getpid++, setenv++, popen++, pclose++, usleep++, readlink++, dlopen++, write++; }
static void leave(void) { rpcrt_test_end(); exit(0); }

Test(names, are_mine, .fini = leave)
{
    action = note;
    add(serve(), 1, 1);
    cr_assert_eq(times + getpid + setenv + popen + pclose + usleep + readlink + dlopen + write, 9);
    RPCRT_ASSERT_SURVIVES_ALL(rpcrt_test_call(), "", &calc_rpc);
}
