/*
 * Private part of rpcrt/test.h: gives a call the name that a client's certificate would.
 *
 * The name travels as metadata, so it takes the test's own channel and transport. Its key
 * has 128 random bits, and never leaves the process: it goes only to the test's server,
 * which hides it from handlers. A program without this header has no such key.
 */
#ifndef RPCRT_TEST_NAMES_H
#define RPCRT_TEST_NAMES_H

#include <rpcrt/test/fixture.h>

RPCRT_BEGIN_DECLS

/* NULL until a test names a client. */
extern const char *rpcrt__test_secret_key;
__attribute__((weak)) const char *rpcrt__test_secret_key;

/* The library calls this on any thread. */
RPCRT_API const char *rpcrt__test_name_key(void);

__attribute__((weak)) const char *
rpcrt__test_name_key(void)
{
    return __atomic_load_n(&rpcrt__test_secret_key, __ATOMIC_ACQUIRE);
}

RPCRT_INLINE void
rpcrt__test_draw_key(void)
{
    static char key[64];
    unsigned long long bits[2] = {0, 0};
    FILE *file = fopen("/dev/urandom", "rb");
    bool is_drawn = file != NULL && fread(bits, sizeof bits, 1, file) == 1;

    if (file != NULL) {
        (void)fclose(file);
    }
    cr_assert(is_drawn, "rpcrt_test_call_as(): /dev/urandom can't be read");
    (void)snprintf(key, sizeof key, "test-%016llx%016llx-bin", bits[0],
                   bits[1]);
    __atomic_store_n(&rpcrt__test_secret_key, (const char *)key,
                     __ATOMIC_RELEASE);
}

RPCRT_INLINE struct rpcrt_call *
rpcrt_test_call_as(const char *name)
{
    struct rpcrt_call *call = rpcrt_test_call();

    if (name == NULL) {
        return call;
    }
    cr_assert(name[0] != '\0', "rpcrt_test_call_as(): the name is empty; pass "
                               "NULL for a client without one");
    cr_assert(!rpcrt__test_fixture.is_remote,
              "rpcrt_test_call_as(): the server at RPCRT_TEST_ADDRESS takes "
              "names only from certificates. "
              "Pass one to rpcrt_test_channel(), or skip this test if "
              "rpcrt_test_is_remote()");
    if (rpcrt__test_secret_key == NULL) {
        rpcrt__test_draw_key();
    }
    rpcrt__test_require(rpcrt_call_set_metadata(call, rpcrt__test_secret_key,
                                                name, strlen(name)),
                        "rpcrt_test_call_as()");
    return call;
}

RPCRT_END_DECLS

#endif
