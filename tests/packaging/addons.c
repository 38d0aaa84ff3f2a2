/*
 * Checks that librpcrt-actor shares librpcrt's last error and allocator.
 * The criterion suites link each object once, so only a program that is
 * linked with the libraries can see a private copy. Exits with 0 if all is well.
 */
#include <rpcrt/actor.h>
#include <rpcrt/rpcrt.h>
#include <rpcrt/transport.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The addresses that the allocator has given to this thread. */
static _Thread_local uintptr_t blocks[1024];
static _Thread_local size_t n_blocks;

static void *
remember(void *arg, size_t size)
{
    void *block = malloc(size);

    (void)arg;
    blocks[n_blocks++ % 1024] = (uintptr_t)block;
    return block;
}

static void
release(void *arg, void *block)
{
    (void)arg;
    for (size_t i = 0; i < 1024; i++) {
        blocks[i] = blocks[i] == (uintptr_t)block ? 0 : blocks[i];
    }
    free(block);
}

static bool
is_remembered(const void *block)
{
    for (size_t i = 0; i < 1024; i++) {
        if (blocks[i] == (uintptr_t)block) {
            return true;
        }
    }
    return false;
}

static void
expect(bool holds, const char *claim)
{
    if (!holds) {
        (void)fprintf(stderr, "FAIL  %s (last error: %s)\n", claim,
                      rpcrt_last_error());
        exit(1);
    }
}

int
main(void)
{
    const struct rpcrt_allocator allocator = {remember, release, NULL};
    struct rpcrt_actors_options options = {.name = NULL};
    struct rpcrt_actors *actors;

    rpcrt_set_allocator(&allocator);
    expect(rpcrt_server_new(NULL, &options.server) == RPCRT_OK,
           "the server starts");
    expect(rpcrt_actors_new(&options, &actors) == RPCRT_INVALID_ARGUMENT &&
               strstr(rpcrt_last_error(), "name") != NULL,
           "rpcrt_last_error() says that the actors need a name");

    expect(rpcrt_transport_host(0) == NULL &&
               strstr(rpcrt_last_error(), "different versions") != NULL,
           "an add-on of another version is rejected with a message");

    options.name = "test";
    expect(rpcrt_actors_new(&options, &actors) == RPCRT_OK, "the actors start");
    expect(is_remembered(actors), "the actors use the program's allocator");
    rpcrt_server_free(options.server);
    rpcrt_actors_free(actors);
    return 0;
}
