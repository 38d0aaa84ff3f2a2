#include "core/random.h"

#include "core/clock.h"
#include "core/hash.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

/* Call getrandom(), which gives up to 256 bytes whole or not at all. Returns 0
 * or an errno. */
static int
ask_kernel(void *ret_bytes, size_t size, unsigned flags)
{
    while (getrandom(ret_bytes, size, flags) < 0) {
        if (errno != EINTR) {
            return errno;
        }
    }
    return 0;
}

/* Hash what tells this moment, process and boot from others. A count separates
 * the draws within one tick of a coarse clock. Each add-on library has its own
 * count, so the address goes in too. */
static uint64_t
improvise(void)
{
    static atomic_uint n_drawn;
    /* At exec(), the kernel hands over 16 bytes, as good as it has them. */
    const void *given = (const void *)getauxval(AT_RANDOM);
    struct rpcrt__hash_key key = {{0, 0}};
    struct timespec wall = {0};
    uint64_t words[6];

    if (given != NULL) {
        memcpy(key.words, given, sizeof key.words);
    }
    (void)clock_gettime(CLOCK_REALTIME, &wall);
    words[0] = atomic_fetch_add(&n_drawn, 1);
    words[1] = (uintptr_t)&n_drawn;
    words[2] = (uint64_t)getpid();
    words[3] = rpcrt__now_ns();
    words[4] = (uint64_t)wall.tv_sec;
    words[5] = (uint64_t)wall.tv_nsec;
    return rpcrt__hash(&key, words, sizeof words);
}

uint64_t
rpcrt__random(void)
{
    uint64_t bits = 0;

    return ask_kernel(&bits, sizeof bits, GRND_NONBLOCK) == 0 ? bits
                                                              : improvise();
}

int
rpcrt__random_fill(void *ret_bytes, size_t size)
{
    return ask_kernel(ret_bytes, size, GRND_NONBLOCK);
}

enum rpcrt_code
rpcrt__random_error(struct rpcrt__error *ret_error, int number,
                    const char *what)
{
    char scratch[RPCRT__ERRNO_SIZE];

    if (number == EAGAIN) {
        return rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE,
                                "%s needs random numbers, but " RPCRT__UNSEEDED,
                                what);
    }
    if (number == ENOSYS) {
        return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "%s needs random numbers, but the kernel lacks "
                                "the system call getrandom() (Linux 3.17)",
                                what);
    }
    return rpcrt__error_set(
        ret_error, RPCRT_FAILED_PRECONDITION,
        "%s needs random numbers, but getrandom() fails: %s", what,
        rpcrt__errno_text(number, scratch));
}

static enum rpcrt_code
probe(const char *what, unsigned flags, struct rpcrt__error *ret_error)
{
    uint8_t byte;
    int number = ask_kernel(&byte, sizeof byte, flags);

    return number == 0 ? RPCRT_OK
                       : rpcrt__random_error(ret_error, number, what);
}

enum rpcrt_code
rpcrt__random_check(const char *what, struct rpcrt__error *ret_error)
{
    return probe(what, GRND_NONBLOCK, ret_error);
}

enum rpcrt_code
rpcrt__random_wait(const char *what, struct rpcrt__error *ret_error)
{
    return probe(what, 0, ret_error);
}
