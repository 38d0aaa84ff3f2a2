/*
 * rpcctl and the reflection of others: an old server that has v1alpha only, and
 * servers that answer nonsense.
 */
#include "grpc/reflection/v1alpha/reflection.server.h"
#include "clients/rpcctl/desk.h"

#include <rpcrt/gen.h>
#include <stdatomic.h>

#define REQUEST(which)                                                         \
    GRPC__REFLECTION__V1ALPHA__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST_##which
#define RESPONSE(which)                                                        \
    GRPC__REFLECTION__V1ALPHA__SERVER_REFLECTION_RESPONSE__MESSAGE_RESPONSE_##which

/* What a server answers when it is asked for a file; or that it has another
 * service of the same file, or two services in one. */
enum manner { HONEST, MALFORMED, LISTS, ENDS, HAS_ANOTHER, HAS_TWO };

/* The descriptor of a file "f" with `package p; service A {} service B {}`. */
#define TWO_SERVICES "\n\001f\022\001p\062\003\n\001A\062\003\n\001B"

static atomic_int n_files_sent;

static enum rpcrt_code
send_list(struct rpcrt_ctx *ctx, const char *name, const char *second_name)
{
    Grpc__Reflection__V1alpha__ServerReflectionResponse response;
    Grpc__Reflection__V1alpha__ListServiceResponse list;
    Grpc__Reflection__V1alpha__ServiceResponse service, second;
    Grpc__Reflection__V1alpha__ServiceResponse *services[] = {&service,
                                                              &second};

    grpc__reflection__v1alpha__server_reflection_response__init(&response);
    grpc__reflection__v1alpha__list_service_response__init(&list);
    grpc__reflection__v1alpha__service_response__init(&service);
    service.name = rpcrt_ctx_copy(ctx, name, strlen(name));
    second = service;
    second.name = rpcrt_ctx_copy(ctx, second_name, strlen(second_name));
    list.n_service = second_name[0] == '\0' ? 1 : 2;
    list.service = services;
    response.message_response_case = RESPONSE(LIST_SERVICES_RESPONSE);
    response.list_services_response = &list;
    return grpc_reflection_v1alpha_server_reflection_server_reflection_info_reply(
        ctx, &response);
}

static enum rpcrt_code
send_file(struct rpcrt_ctx *ctx, const void *data, size_t size)
{
    Grpc__Reflection__V1alpha__ServerReflectionResponse response;
    Grpc__Reflection__V1alpha__FileDescriptorResponse files;
    ProtobufCBinaryData file = {size, rpcrt_ctx_copy(ctx, data, size)};

    grpc__reflection__v1alpha__server_reflection_response__init(&response);
    grpc__reflection__v1alpha__file_descriptor_response__init(&files);
    files.n_file_descriptor_proto = 1;
    files.file_descriptor_proto = &file;
    response.message_response_case = RESPONSE(FILE_DESCRIPTOR_RESPONSE);
    response.file_descriptor_response = &files;
    return grpc_reflection_v1alpha_server_reflection_server_reflection_info_reply(
        ctx, &response);
}

/* That a file or symbol is not there. */
static enum rpcrt_code
send_error(struct rpcrt_ctx *ctx)
{
    Grpc__Reflection__V1alpha__ServerReflectionResponse response;
    Grpc__Reflection__V1alpha__ErrorResponse error;

    grpc__reflection__v1alpha__server_reflection_response__init(&response);
    grpc__reflection__v1alpha__error_response__init(&error);
    error.error_code = RPCRT_NOT_FOUND;
    response.message_response_case = RESPONSE(ERROR_RESPONSE);
    response.error_response = &error;
    return grpc_reflection_v1alpha_server_reflection_server_reflection_info_reply(
        ctx, &response);
}

/* The file of a symbol alone: what it imports is asked for by name. */
static enum rpcrt_code
answer(enum manner manner, struct rpcrt_ctx *ctx,
       const Grpc__Reflection__V1alpha__ServerReflectionRequest *request)
{
    const struct rpcrt_file *file = &support_probe_proto;

    if (manner == HAS_TWO) {
        if (request->message_request_case == REQUEST(LIST_SERVICES)) {
            return send_list(ctx, "p.B", "p.A");
        }
        atomic_fetch_add(&n_files_sent, 1);
        return send_file(ctx, TWO_SERVICES, sizeof TWO_SERVICES - 1);
    }
    if (request->message_request_case == REQUEST(LIST_SERVICES) ||
        manner == LISTS) {
        return send_list(
            ctx, manner == HAS_ANOTHER ? "probe.v1.Another" : "probe.v1.Probe",
            "");
    }
    if (request->message_request_case != REQUEST(FILE_CONTAINING_SYMBOL) ||
        strncmp(request->file_containing_symbol, "probe.v1", 8) != 0) {
        return send_error(ctx);
    }
    switch (manner) {
    case ENDS:
        return rpcrt_ctx_fail(ctx, RPCRT_ABORTED, "no more");
    case MALFORMED:
        return send_file(ctx, "\x0a\x7f", 2);
    case HONEST:
    case LISTS:
    case HAS_ANOTHER:
    case HAS_TWO:
    default:
        return send_file(ctx, file->descriptor, file->descriptor_size);
    }
}

static enum rpcrt_code
reflect(void *self, struct rpcrt_ctx *ctx)
{
    const Grpc__Reflection__V1alpha__ServerReflectionRequest *request;
    enum rpcrt_code code;

    for (;;) {
        code =
            grpc_reflection_v1alpha_server_reflection_server_reflection_info_receive(
                ctx, &request);
        if (code != RPCRT_OK || request == NULL) {
            return code;
        }
        code =
            answer((enum manner)atomic_load((atomic_int *)self), ctx, request);
        if (code != RPCRT_OK) {
            return code;
        }
    }
}

static enum rpcrt_code
serve_old(struct rpcrt_server *server, void *self)
{
    static const struct grpc_reflection_v1alpha_server_reflection_service
        service = {.server_reflection_info = reflect};

    return grpc_reflection_v1alpha_server_reflection_serve(server, &service,
                                                           self);
}

static void
old_open(struct desk *desk, atomic_int *manner)
{
    memset(desk, 0, sizeof *desk);
    bed_open_with(&desk->bed, "ipc", serve_old, manner);
}

static void
old_close(struct desk *desk)
{
    bed_close(&desk->bed);
}

#define OLD_DESK(...) OPEN_AS(desk, old_open, old_close, __VA_ARGS__)

Test(reflected, an_old_server_is_asked_in_its_own_version, .timeout = 60)
{
    atomic_int manner = HONEST;

    OLD_DESK(desk, &manner);
    EXPECT_EXIT(&desk, 0, RPCCTL_REFLECTED(&desk, "ls"));
    EXPECT_OUT(&desk, "probe.v1.Probe\n");
    EXPECT_EXIT(
        &desk, 0,
        RPCCTL_REFLECTED(&desk, "call", "Echo", "payload=hi", "--json"));
    EXPECT_OUT(&desk, "{\"payload\":\"aGk=\"}\n");
}

/* The statuses with which a proxy fails v1 and v1alpha; OK lets a call pass. */
static atomic_int proxy_codes[2];

static enum rpcrt_code
proxy_begin(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    return (enum rpcrt_code)atomic_load(
        &proxy_codes[strstr(rpcrt_ctx_method(ctx), "v1alpha") != NULL]);
}

static void
proxy_add(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor interceptor = {.begin = proxy_begin};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &interceptor), RPCRT_OK);
}

/* If both versions fail, rpcctl reports the status that explains more. */
Test(reflected, v1alpha_is_tried_if_a_proxy_fails_v1, .timeout = 60)
{
    static const struct {
        int v1, v1alpha, exit_code;
    } cases[] = {
        {RPCRT_UNAVAILABLE, RPCRT_OK, 0},
        {RPCRT_PERMISSION_DENIED, RPCRT_OK, 0},
        {RPCRT_UNKNOWN, RPCRT_OK, 0},
        {RPCRT_DEADLINE_EXCEEDED, RPCRT_OK, 64 + RPCRT_DEADLINE_EXCEEDED},
        {RPCRT_UNAVAILABLE, RPCRT_UNIMPLEMENTED, 64 + RPCRT_UNAVAILABLE},
        {RPCRT_UNIMPLEMENTED, RPCRT_UNAVAILABLE, 64 + RPCRT_UNAVAILABLE},
        {RPCRT_UNAVAILABLE, RPCRT_UNAUTHENTICATED, 64 + RPCRT_UNAUTHENTICATED},
        {RPCRT_UNAUTHENTICATED, RPCRT_UNKNOWN, 64 + RPCRT_UNAUTHENTICATED}};

    bed_before_listening = proxy_add;
    DESK(desk, "ipc");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        atomic_store(&proxy_codes[0], cases[i].v1);
        atomic_store(&proxy_codes[1], cases[i].v1alpha);
        EXPECT_EXIT(&desk, cases[i].exit_code,
                    RPCCTL_REFLECTED(&desk, "template", "Echo"));
    }
}

Test(reflected, a_service_that_is_not_served_is_not_listed, .timeout = 60)
{
    atomic_int manner = HAS_ANOTHER;

    OLD_DESK(desk, &manner);
    EXPECT_EXIT(&desk, 0, RPCCTL_REFLECTED(&desk, "ls"));
    EXPECT_OUT(&desk, "probe.v1.Another\n");
    EXPECT_EXIT(&desk, 2, RPCCTL_REFLECTED(&desk, "ls", "probe.v1.Probe"));
    EXPECT_IN(desk.result.err, "no service 'probe.v1.Probe'");
}

Test(reflected, a_file_is_fetched_once_for_all_its_services, .timeout = 60)
{
    atomic_int manner = HAS_TWO;

    OLD_DESK(desk, &manner);
    EXPECT_EXIT(&desk, 0, RPCCTL_REFLECTED(&desk, "ls", "-l"));
    cr_expect_eq(atomic_load(&n_files_sent), 1);
}

Test(reflected, nonsense_is_told_and_harms_nobody, .timeout = 60)
{
    atomic_int manner = MALFORMED;

    OLD_DESK(desk, &manner);
    EXPECT_EXIT(&desk, 0, RPCCTL_REFLECTED(&desk, "ls"));
    EXPECT_OUT(&desk, "probe.v1.Probe\n");
    EXPECT_EXIT(&desk, 1, RPCCTL_REFLECTED(&desk, "ls", "-l"));
    EXPECT_IN(desk.result.err, "left out: a descriptor that is malformed");
    atomic_store(&manner, ENDS);
    EXPECT_EXIT(&desk, 64 + RPCRT_ABORTED, RPCCTL_REFLECTED(&desk, "ls", "-l"));
    EXPECT_IN(desk.result.err, "ABORTED: no more");
    atomic_store(&manner, LISTS);
    EXPECT_EXIT(&desk, 0, RPCCTL_REFLECTED(&desk, "ls", "-l"));
    EXPECT_OUT(&desk, "");
}
