/*
 * Sends awkward requests to the example server at RPCRT_TEST_ADDRESS, for awkward.sh.
 * It tries each service in the descriptor set at $TYPES that the server has.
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

static void
set_from_environment(struct rpcrt_call *call, const char *key,
                     const char *variable)
{
    const char *value = getenv(variable);

    if (value != NULL) {
        RPCRT_ASSERT_OK(NULL, rpcrt_call_set_metadata_text(call, key, value));
    }
}

/* Return whether the server implements a method. A stream may stay silent. */
static bool
has_method(struct rpcrt_call *call, const struct rpcrt_method *method)
{
    bool sends = (method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0;
    ProtobufCMessage *empty;
    enum rpcrt_code code;

    RPCRT_ASSERT_OK(NULL,
                    rpcrt_unpack_message(method->request, "", 0, NULL, &empty));
    if (rpcrt__test_is_unary(method)) {
        code = rpcrt_call_unary(call, method, empty, NULL);
    } else {
        rpcrt_call_open(call, method, sends ? NULL : empty);
        rpcrt_call_close_send(call);
        (void)!rpcrt_call_wait_next(call, 5000);
        rpcrt_call_cancel(call);
        code = rpcrt_call_finish(call, NULL);
    }
    protobuf_c_message_free_unpacked(empty, NULL);
    return code != RPCRT_UNIMPLEMENTED;
}

/* Return whether the server implements one of a service's unary methods, or of its streams. */
static bool
has_any(struct rpcrt_call *call, const struct rpcrt_service *service,
        bool is_unary)
{
    for (size_t i = 0; i < service->n_methods; i++) {
        if (rpcrt__test_is_unary(&service->methods[i]) == is_unary &&
            has_method(call, &service->methods[i])) {
            return true;
        }
    }
    return false;
}

Test(example, survives_awkward_requests)
{
    struct rpcrt_types *types = load_types();
    const struct rpcrt_channel_options options = {.pass_cookies = true};
    struct rpcrt_call *call;
    const struct rpcrt_service *service;
    size_t n_tried = 0;

    cr_assert(rpcrt_test_is_remote());
    (void)rpcrt_test_channel(&options);
    call = rpcrt_test_call();
    set_from_environment(call, "authorization", "AUTHORIZATION");
    set_from_environment(call, "cookie", "COOKIE");
    /* The theatre needs a key. */
    RPCRT_ASSERT_OK(NULL, rpcrt_call_set_metadata_text(call, "actor-key", "7"));
    for (size_t i = 0; (service = rpcrt_types_service_at(types, i)) != NULL;
         i++) {
        if (has_any(call, service, true)) {
            RPCRT_ASSERT_SURVIVES(call, service);
            n_tried++;
        } else if (has_any(call, service, false)) {
            RPCRT_ASSERT_SURVIVES_ALL(call, "", service);
            n_tried++;
        }
    }
    cr_assert_gt(n_tried, 0, "the server has none of the services");
    rpcrt_test_end();
    rpcrt_types_free(types);
}
