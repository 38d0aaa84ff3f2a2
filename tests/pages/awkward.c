/*
 * Sends awkward requests to the example server at RPCRT_TEST_ADDRESS, for awkward.sh.
 * It tries each service in the descriptor set at $TYPES: those that the server lacks
 * reply UNIMPLEMENTED.
 */
#include <rpcrt/test.h>

static struct rpcrt_types *
load_types(void)
{
    static char set[1 << 20];
    const char *path = getenv("TYPES");
    FILE *file = path != NULL ? fopen(path, "rb") : NULL;
    struct rpcrt_types *types = NULL;
    size_t size;

    cr_assert_not_null(file, "TYPES names no file");
    size = fread(set, 1, sizeof set, file);
    (void)fclose(file);
    RPCRT_ASSERT_OK(NULL, rpcrt_types_new(&types));
    RPCRT_ASSERT_OK(NULL, rpcrt_types_add_set(types, set, size));
    RPCRT_ASSERT_OK(NULL, rpcrt_types_link(types));
    return types;
}

Test(example, survives_awkward_requests)
{
    struct rpcrt_types *types = load_types();
    struct rpcrt_call *call = rpcrt_test_call();
    const struct rpcrt_service *service;

    cr_assert(rpcrt_test_is_remote());
    /* The job queue needs the tutorial's token, and the theatre needs a key. */
    RPCRT_ASSERT_OK(NULL, rpcrt_call_set_metadata_text(call, "authorization",
                                                       "Bearer secret"));
    RPCRT_ASSERT_OK(NULL, rpcrt_call_set_metadata_text(call, "actor-key", "7"));
    for (size_t i = 0; (service = rpcrt_types_service_at(types, i)) != NULL;
         i++) {
        RPCRT_ASSERT_SURVIVES(call, service);
    }
    rpcrt_test_end();
    rpcrt_types_free(types);
}
