/*
 * A connection that begins without memory for its first message.
 */
#include "native/client/connection.h"
#include "native/client/protocol.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#if !defined __SANITIZE_ADDRESS__ && !defined __SANITIZE_THREAD__

struct block {
    struct block *next;
};

/* Take all memory that there is, and have the system give no more. */
static struct block *
take_all(void)
{
    struct rlimit limit;
    struct block *first = NULL;
    struct block *block;

    (void)getrlimit(RLIMIT_AS, &limit);
    limit.rlim_cur = 1;
    (void)setrlimit(RLIMIT_AS, &limit);
    for (size_t size = (size_t)1 << 24; size >= sizeof *block; size /= 2) {
        while ((block = malloc(size)) != NULL) {
            block->next = first;
            first = block;
        }
    }
    return first;
}

static void
give_back(struct block *block)
{
    struct rlimit limit;

    (void)getrlimit(RLIMIT_AS, &limit);
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_AS, &limit);
    while (block != NULL) {
        struct block *next = block->next;

        free(block);
        block = next;
    }
}

static enum rpcrt_code
dial(void *link, struct rpcrt__error *ret_error)
{
    (void)link;
    (void)ret_error;
    return RPCRT_OK;
}

Test(greeting, names_memory_when_there_is_none)
{
    static const struct rpcrt__client_transport transport = {.dial = dial};
    static struct rpcrt_channel channel = {
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .options = {.contexts = 8, .connect_timeout_ms = 1000}};
    static struct rpcrt__endpoint endpoint = {.channel = &channel};
    static struct rpcrt__native_connection connection = {
        .base = {.channel = &channel,
                 .endpoint = &endpoint,
                 .protocol = &rpcrt__native_client_protocol,
                 .transport = &transport}};
    char address[] = "tcp://127.0.0.1:1";
    struct rpcrt__error error;
    struct block *taken;
    enum rpcrt_code code;

    endpoint.address = address;
    rpcrt__list_init(&channel.waiting);
    rpcrt__list_init(&connection.base.sending);
    rpcrt__idmap_init(&connection.base.calls);
    rpcrt__client_credits_init(&connection.credits, 8);
    taken = take_all();
    code = rpcrt__connection_open(&connection.base, &error);
    give_back(taken);
    cr_assert_eq(code, RPCRT_RESOURCE_EXHAUSTED, "%s", error.text);
    cr_assert_not_null(strstr(error.text, "no memory"), "%s", error.text);
}

#endif
