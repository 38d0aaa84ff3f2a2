/*
 * gRPC's server reflection: a stream of requests and responses, in two versions
 * that differ only in their package name. The responses carry the descriptors
 * from the services' generated code.
 */
#include "admin/files.h"
#include "grpc/reflection/v1/reflection.pb-c.h"
#include "grpc/reflection/v1/reflection.server.h"
#include "grpc/reflection/v1alpha/reflection.rpc.h"
#include "wire/protobuf/descriptor.h"

#include <rpcrt/build.h>
#include <rpcrt/reflection.h>
#include <string.h>

struct response {
    struct rpcrt_builder *b;
    Grpc__Reflection__V1__ServerReflectionResponse *message;
};

/* -- responses ------------------------------------------------------------- */

#define REQUEST_CASE(what)                                                     \
    GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST_##what

/* The longest name, in bytes, that an error message quotes. */
#define NAME_SHOWN 255u

static void
respond_error(struct response *response, enum rpcrt_code code, const char *what,
              const char *name)
{
    /* Omit a long name, because truncating it could split a character. */
    const char *text =
        rpcrt_builder_format(response->b, "%s '%s'", what,
                             strlen(name) <= NAME_SHOWN ? name : "...");

    RPCRT_SET(response->b, response->message, error_response->error_code,
              (int32_t)code);
    RPCRT_SET_REF(response->b, response->message, error_response->error_message,
                  text);
}

/* -- files ----------------------------------------------------------------- */

/* Respond with a file and everything that it imports. */
static void
respond_file(struct response *response, const struct rpcrt__files *served,
             const struct rpcrt_file *file)
{
    RPCRT_AUTO reply =
        RPCRT_MUTABLE(response->b, response->message, file_descriptor_response);
    struct rpcrt__files files = {NULL, 0, 0};

    if (!rpcrt__files_with_imports(&files, served, file)) {
        rpcrt_builder_fail(response->b, RPCRT_RESOURCE_EXHAUSTED,
                           "no memory to list a file's imports");
    }
    for (size_t i = 0; i < files.n_items; i++) {
        RPCRT_APPEND_REF(response->b, reply, file_descriptor_proto,
                         rpcrt_bytes(files.items[i]->descriptor,
                                     files.items[i]->descriptor_size));
    }
    rpcrt__files_fini(&files);
}

static void
respond_name(struct response *response, const struct rpcrt__files *files,
             const char *name)
{
    for (size_t i = 0; i < files->n_items; i++) {
        if (strcmp(files->items[i]->name, name) == 0) {
            respond_file(response, files, files->items[i]);
            return;
        }
    }
    respond_error(response, RPCRT_NOT_FOUND, "no file", name);
}

/* Return the file that declares `symbol`, or NULL if there is none. */
static const struct rpcrt_file *
find_symbol(const struct rpcrt__files *files, const char *symbol)
{
    struct rpcrt__fields ignored;
    size_t i;

    for (i = 0; i < files->n_items; i++) {
        if (rpcrt__file_find(files->items[i], symbol, false, &ignored)) {
            return files->items[i];
        }
    }
    return NULL;
}

static void
respond_symbol(struct response *response, const struct rpcrt__files *files,
               const char *symbol)
{
    const struct rpcrt_file *file = find_symbol(files, symbol);

    if (file != NULL) {
        respond_file(response, files, file);
    } else {
        respond_error(response, RPCRT_NOT_FOUND, "no symbol", symbol);
    }
}

/* -- extensions ------------------------------------------------------------ */

static bool
is_other_number(void *arg, int32_t number)
{
    return number != *(const int32_t *)arg;
}

static void
respond_extension(struct response *response, const struct rpcrt__files *files,
                  const Grpc__Reflection__V1__ExtensionRequest *request)
{
    int32_t number = request->extension_number;

    for (size_t i = 0; i < files->n_items; i++) {
        if (!rpcrt__file_each_extension(files->items[i],
                                        request->containing_type,
                                        is_other_number, &number)) {
            respond_file(response, files, files->items[i]);
            return;
        }
    }
    respond_error(response, RPCRT_NOT_FOUND, "no such extension of",
                  request->containing_type);
}

static bool
add_number(void *arg, int32_t number)
{
    struct response *response = arg;

    RPCRT_APPEND(response->b, response->message,
                 all_extension_numbers_response->extension_number, number);
    return true;
}

static void
respond_numbers(struct response *response, const struct rpcrt__files *files,
                const char *type)
{
    if (find_symbol(files, type) == NULL) {
        respond_error(response, RPCRT_NOT_FOUND, "no type", type);
        return;
    }
    RPCRT_SET_REF(response->b, response->message,
                  all_extension_numbers_response->base_type_name, type);
    for (size_t i = 0; i < files->n_items; i++) {
        (void)rpcrt__file_each_extension(files->items[i], type, add_number,
                                         response);
    }
}

/* -- services -------------------------------------------------------------- */

static void
respond_services(struct response *response, const struct rpcrt_server *server)
{
    RPCRT_AUTO reply =
        RPCRT_MUTABLE(response->b, response->message, list_services_response);
    const struct rpcrt_service *service;

    for (size_t i = 0; (service = rpcrt_server_service(server, i)) != NULL;
         i++) {
        RPCRT_SET_REF(response->b, RPCRT_ADD(response->b, reply, service), name,
                      service->name);
    }
}

/* -- the service ----------------------------------------------------------- */

/* Build the response to `request`. The response points into `request`. `files`
 * lists all of the server's files. */
static void
build_response(struct response *response, const struct rpcrt_server *server,
               const struct rpcrt__files *files,
               const Grpc__Reflection__V1__ServerReflectionRequest *request)
{
    RPCRT_SET_REF(response->b, response->message, valid_host, request->host);
    RPCRT_SET_REF(response->b, response->message, original_request, request);
    switch ((int)request->message_request_case) {
    case REQUEST_CASE(FILE_BY_FILENAME):
        respond_name(response, files, request->file_by_filename);
        break;
    case REQUEST_CASE(FILE_CONTAINING_SYMBOL):
        respond_symbol(response, files, request->file_containing_symbol);
        break;
    case REQUEST_CASE(FILE_CONTAINING_EXTENSION):
        respond_extension(response, files, request->file_containing_extension);
        break;
    case REQUEST_CASE(ALL_EXTENSION_NUMBERS_OF_TYPE):
        respond_numbers(response, files,
                        request->all_extension_numbers_of_type);
        break;
    case REQUEST_CASE(LIST_SERVICES):
        respond_services(response, server);
        break;
    default:
        respond_error(response, RPCRT_INVALID_ARGUMENT,
                      "a question is missing; host", request->host);
    }
}

static enum rpcrt_code
handle_request(const struct rpcrt_server *server,
               const struct rpcrt__files *files, struct rpcrt_ctx *ctx,
               const Grpc__Reflection__V1__ServerReflectionRequest *request)
{
    /* The builder doesn't use the call's memory, so that arena_size_max doesn't
     * limit the lists. */
    struct rpcrt_builder *b = rpcrt_builder_new();
    struct response response = {
        b, RPCRT_NEW(b, grpc__reflection__v1__server_reflection_response)};
    enum rpcrt_code code;

    build_response(&response, server, files, request);
    code =
        rpcrt_builder_check(b) == RPCRT_OK
            ? grpc_reflection_v1_server_reflection_server_reflection_info_reply(
                  ctx, response.message)
            : rpcrt_ctx_no_memory(ctx);
    rpcrt_builder_free(b);
    return code;
}

typedef enum rpcrt_code next_fn(struct rpcrt_ctx *ctx,
                                const ProtobufCMessage **ret_request);

/* Respond to the requests that `next` returns. Returns the call's result, or
 * RPCRT_LATER if `next` does. */
static enum rpcrt_code
handle_requests(const struct rpcrt_server *server, struct rpcrt_ctx *ctx,
                next_fn *next)
{
    const ProtobufCMessage *request;
    struct rpcrt__files files = {NULL, 0, 0};
    enum rpcrt_code code = RPCRT_OK;

    while (code == RPCRT_OK && (code = next(ctx, &request)) == RPCRT_OK &&
           request != NULL) {
        code = files.n_items > 0 || rpcrt__files_served(&files, server)
                   ? handle_request(server, &files, ctx, (const void *)request)
                   : rpcrt_ctx_no_memory(ctx);
    }
    rpcrt__files_free_served(&files);
    return code;
}

/* Take a request only if its response can be sent without blocking. */
static enum rpcrt_code
take_if_writable(struct rpcrt_ctx *ctx, const ProtobufCMessage **ret_request)
{
    return rpcrt_ctx_writable(ctx) == 0 && rpcrt_ctx_check(ctx) == RPCRT_OK
               ? RPCRT_LATER
               : rpcrt_ctx_take(ctx, ret_request);
}

static void
on_event(struct rpcrt_ctx *ctx, void *server)
{
    enum rpcrt_code code = handle_requests(server, ctx, take_if_writable);

    if (code != RPCRT_LATER) {
        rpcrt_ctx_finish(ctx, code);
    }
}

/* Handle a reflection stream, for both v1 and v1alpha. Tools keep it open while
 * they make calls, so it must hold up neither a drain nor an event loop. On
 * workers it blocks, so that streams_max limits anonymous clients. */
static enum rpcrt_code
handle_stream(void *server, struct rpcrt_ctx *ctx)
{
    int fd;
    /* The server is listening, so this call changes nothing. */
    bool in_event_loop = rpcrt_server_fd(server, &fd) == RPCRT_OK;

    rpcrt_ctx_end_at_drain(ctx);
    return in_event_loop ? rpcrt_ctx_on_event(ctx, on_event, server)
                         : handle_requests(server, ctx, rpcrt_ctx_receive);
}

static const struct grpc_reflection_v1_server_reflection_service handlers = {
    .server_reflection_info = handle_stream};

/* -- v1alpha: its own file, served with v1's message types ----------------- */

static const struct rpcrt_method alpha_method = {
    .path = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
    .request = &grpc__reflection__v1__server_reflection_request__descriptor,
    .reply = &grpc__reflection__v1__server_reflection_response__descriptor,
    .flags = RPCRT_METHOD_CLIENT_STREAMING | RPCRT_METHOD_SERVER_STREAMING};

static const struct rpcrt_service alpha = {
    .name = "grpc.reflection.v1alpha.ServerReflection",
    .methods = &alpha_method,
    .n_methods = 1,
    .file = &grpc_reflection_v1alpha_reflection_proto};

static enum rpcrt_code
alpha_glue(const void *table, void *self, struct rpcrt_ctx *ctx,
           const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table;
    (void)request;
    (void)reply;
    return handle_stream(self, ctx);
}

static rpcrt_glue_fn *const alpha_glues[] = {alpha_glue};

enum rpcrt_code
rpcrt_reflection_serve(struct rpcrt_server *server)
{
    enum rpcrt_code code =
        grpc_reflection_v1_server_reflection_serve(server, &handlers, server);

    return code == RPCRT_OK
               ? rpcrt_server_add(server, &alpha, alpha_glues, NULL, server)
               : code;
}
