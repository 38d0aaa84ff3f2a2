/*
 * glibc takes all thread-local variables from each thread's stack. Sanitizers have
 * many of their own, and change stack sizes.
 */
#include "rpcrt/http/ground.h"

#include <pthread.h>
#include <rpcrt/alloc.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
static void *
rest(void *arg)
{
    return arg;
}

Test(http_stacks, the_programs_threads_may_have_small_ones)
{
    long least = sysconf(_SC_THREAD_STACK_MIN);
    pthread_attr_t attr;
    pthread_t thread;

    cr_assert_eq(pthread_attr_init(&attr), 0);
    cr_assert_eq(pthread_attr_setstacksize(&attr, (size_t)least + (32 << 10)),
                 0);
    cr_assert_eq(pthread_create(&thread, &attr, rest, NULL), 0);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    (void)pthread_attr_destroy(&attr);
}

Test(http_stacks, the_smallest_are_enough_for_http, .timeout = 30)
{
    static const char *const schemes[] = {"grpc", "connect"};

    rpcrt_set_stack_size(1);
    GROUND(ground, NULL);
    for (size_t i = 0; i < 2; i++) {
        GROUND_CHANNEL(channel, &ground, schemes[i], NULL);
        CALL(call, channel);
        bed_echo(call, 200000);
    }
}

Test(http_stacks, an_impossible_size_is_named, .timeout = 30)
{
    struct rpcrt_server *server = NULL;

    rpcrt_set_stack_size(SIZE_MAX);
    cr_expect(rpcrt_server_new(NULL, &server) != RPCRT_OK ||
              rpcrt_server_listen(server, "inproc://stacks", NULL) != RPCRT_OK);
    cr_expect_not_null(strstr(rpcrt_last_error(), "can have a stack of"), "%s",
                       rpcrt_last_error());
    rpcrt_server_free(server);
}
#endif
