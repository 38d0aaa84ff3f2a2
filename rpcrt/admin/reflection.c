/*
 * gRPC's reflection: a stream of questions and answers, in two versions that
 * differ in the name of their package alone. The answers are the descriptors in
 * the generated code of the services.
 */
#include "admin/files.h"
#include "grpc/reflection/v1/reflection.pb-c.h"
#include "grpc/reflection/v1/reflection.server.h"
#include "grpc/reflection/v1alpha/reflection.rpc.h"
#include "wire/descriptor.h"

#include <rpcrt/reflection.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* One answer, with the memory that it needs until it is sent. */
struct answer {
    Grpc__Reflection__V1__ServerReflectionResponse message;

    /* members of the message's oneof */
    Grpc__Reflection__V1__FileDescriptorResponse files;
    Grpc__Reflection__V1__ExtensionNumberResponse numbers;
    Grpc__Reflection__V1__ListServiceResponse services;
    Grpc__Reflection__V1__ErrorResponse error;
    Grpc__Reflection__V1__ServiceResponse *items; /* of services */
    char text[320];
    size_t numbers_room;
};

/* -- answers --------------------------------------------------------------- */

#define ASKED(what)                                                            \
    GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST_##what
#define ANSWERED(what)                                                         \
    GRPC__REFLECTION__V1__SERVER_REFLECTION_RESPONSE__MESSAGE_RESPONSE_##what

/* Names of more bytes are not repeated in the text of an error. */
#define NAME_SHOWN 255u
#define NUMBERS_MIN 16u

static bool
answer_error(struct answer *answer, enum rpcrt_code code, const char *what,
             const char *name)
{
    /* A name is never cut: half a character would be no text. */
    (void)snprintf(answer->text, sizeof answer->text, "%s '%s'", what,
                   strlen(name) <= NAME_SHOWN ? name : "...");
    answer->error.error_code = (int32_t)code;
    answer->error.error_message = answer->text;
    answer->message.message_response_case = ANSWERED(ERROR_RESPONSE);
    answer->message.error_response = &answer->error;
    return true;
}

/* -- files ----------------------------------------------------------------- */

/* Answer with a file and everything that it imports. */
static bool
answer_file(struct answer *answer, const struct rpcrt__files *served,
            const struct rpcrt_file *file)
{
    Grpc__Reflection__V1__FileDescriptorResponse *reply = &answer->files;
    struct rpcrt__files files = {NULL, 0, 0};
    bool ok = rpcrt__files_with_imports(&files, served, file);
    size_t i;

    if (ok) {
        reply->file_descriptor_proto =
            calloc(files.n_items, sizeof reply->file_descriptor_proto[0]);
        ok = reply->file_descriptor_proto != NULL;
    }
    for (i = 0; ok && i < files.n_items; i++) {
        /* protobuf-c has no const for bytes; they are only read. */
        reply->file_descriptor_proto[i] = (ProtobufCBinaryData){
            .len = files.items[i]->descriptor_size,
            .data = (uint8_t *)(uintptr_t)files.items[i]->descriptor};
        reply->n_file_descriptor_proto++;
    }
    rpcrt__files_fini(&files);
    answer->message.message_response_case = ANSWERED(FILE_DESCRIPTOR_RESPONSE);
    answer->message.file_descriptor_response = reply;
    return ok;
}

static bool
answer_name(struct answer *answer, const struct rpcrt__files *files,
            const char *name)
{
    size_t i;

    for (i = 0; i < files->n_items; i++) {
        if (strcmp(files->items[i]->name, name) == 0) {
            return answer_file(answer, files, files->items[i]);
        }
    }
    return answer_error(answer, RPCRT_NOT_FOUND, "no file", name);
}

/* NULL if no file declares it. */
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

static bool
answer_symbol(struct answer *answer, const struct rpcrt__files *files,
              const char *symbol)
{
    const struct rpcrt_file *file = find_symbol(files, symbol);

    return file != NULL
               ? answer_file(answer, files, file)
               : answer_error(answer, RPCRT_NOT_FOUND, "no symbol", symbol);
}

/* -- extensions ------------------------------------------------------------ */

static bool
is_other_number(void *arg, int32_t number)
{
    return number != *(const int32_t *)arg;
}

static bool
answer_extension(struct answer *answer, const struct rpcrt__files *files,
                 const Grpc__Reflection__V1__ExtensionRequest *asked)
{
    int32_t number = asked->extension_number;
    size_t i;

    for (i = 0; i < files->n_items; i++) {
        if (!rpcrt__file_each_extension(files->items[i], asked->containing_type,
                                        is_other_number, &number)) {
            return answer_file(answer, files, files->items[i]);
        }
    }
    return answer_error(answer, RPCRT_NOT_FOUND, "no such extension of",
                        asked->containing_type);
}

static bool
add_number(void *arg, int32_t number)
{
    struct answer *answer = arg;
    Grpc__Reflection__V1__ExtensionNumberResponse *reply = &answer->numbers;

    if (reply->n_extension_number == answer->numbers_room) {
        size_t room =
            answer->numbers_room == 0 ? NUMBERS_MIN : answer->numbers_room * 2;
        int32_t *larger =
            realloc(reply->extension_number, room * sizeof larger[0]);

        if (larger == NULL) {
            return false;
        }
        reply->extension_number = larger;
        answer->numbers_room = room;
    }
    reply->extension_number[reply->n_extension_number++] = number;
    return true;
}

static bool
answer_numbers(struct answer *answer, const struct rpcrt__files *files,
               char *type)
{
    size_t i;

    if (find_symbol(files, type) == NULL) {
        return answer_error(answer, RPCRT_NOT_FOUND, "no type", type);
    }
    for (i = 0; i < files->n_items; i++) {
        if (!rpcrt__file_each_extension(files->items[i], type, add_number,
                                        answer)) {
            return false;
        }
    }
    answer->numbers.base_type_name = type;
    answer->message.message_response_case =
        ANSWERED(ALL_EXTENSION_NUMBERS_RESPONSE);
    answer->message.all_extension_numbers_response = &answer->numbers;
    return true;
}

/* -- services -------------------------------------------------------------- */

static bool
answer_services(struct answer *answer, const struct rpcrt_server *server)
{
    Grpc__Reflection__V1__ListServiceResponse *reply = &answer->services;
    Grpc__Reflection__V1__ServiceResponse *items;
    const struct rpcrt_service *service;
    size_t n = 0;

    do { /* at least reflection is served */
        n++;
    } while (rpcrt_server_service(server, n) != NULL);
    items = answer->items = calloc(n, sizeof items[0]);
    reply->service = calloc(n, sizeof reply->service[0]);
    if (items == NULL || reply->service == NULL) {
        return false;
    }
    while ((service = rpcrt_server_service(server, reply->n_service)) != NULL) {
        grpc__reflection__v1__service_response__init(&items[reply->n_service]);
        items[reply->n_service].name = (char *)(uintptr_t)service->name;
        reply->service[reply->n_service] = &items[reply->n_service];
        reply->n_service++;
    }
    answer->message.message_response_case = ANSWERED(LIST_SERVICES_RESPONSE);
    answer->message.list_services_response = reply;
    return true;
}

/* -- any ------------------------------------------------------------------- */

/*
 * Answer a request.
 *
 * files    all that the server has
 * request  part of the answer
 * Returns  false without memory. The answer is to be freed in any case.
 */
static bool
reflected_make(struct answer *answer, const struct rpcrt_server *server,
               const struct rpcrt__files *files,
               const Grpc__Reflection__V1__ServerReflectionRequest *request)
{
    memset(answer, 0, sizeof *answer);
    grpc__reflection__v1__server_reflection_response__init(&answer->message);
    grpc__reflection__v1__file_descriptor_response__init(&answer->files);
    grpc__reflection__v1__extension_number_response__init(&answer->numbers);
    grpc__reflection__v1__list_service_response__init(&answer->services);
    grpc__reflection__v1__error_response__init(&answer->error);
    answer->message.valid_host = request->host;
    answer->message.original_request =
        (Grpc__Reflection__V1__ServerReflectionRequest *)(uintptr_t)request;
    switch ((int)request->message_request_case) {
    case ASKED(FILE_BY_FILENAME):
        return answer_name(answer, files, request->file_by_filename);
    case ASKED(FILE_CONTAINING_SYMBOL):
        return answer_symbol(answer, files, request->file_containing_symbol);
    case ASKED(FILE_CONTAINING_EXTENSION):
        return answer_extension(answer, files,
                                request->file_containing_extension);
    case ASKED(ALL_EXTENSION_NUMBERS_OF_TYPE):
        return answer_numbers(answer, files,
                              request->all_extension_numbers_of_type);
    case ASKED(LIST_SERVICES):
        return answer_services(answer, server);
    default:
        return answer_error(answer, RPCRT_INVALID_ARGUMENT,
                            "a question is missing; host", request->host);
    }
}

static void
reflected_fini(struct answer *answer)
{
    free(answer->files.file_descriptor_proto);
    free(answer->numbers.extension_number);
    free(answer->items);
    free(answer->services.service);
}

/* -- the service ----------------------------------------------------------- */

static enum rpcrt_code
answer_one(const struct rpcrt_server *server, const struct rpcrt__files *files,
           struct rpcrt_ctx *ctx,
           const Grpc__Reflection__V1__ServerReflectionRequest *request)
{
    struct answer answer;
    enum rpcrt_code code;

    if (reflected_make(&answer, server, files, request)) {
        code =
            grpc_reflection_v1_server_reflection_server_reflection_info_reply(
                ctx, &answer.message);
    } else {
        code = rpcrt_ctx_no_memory(ctx);
    }
    reflected_fini(&answer);
    return code;
}

/* The handler of both versions. */
static enum rpcrt_code
answer_all(void *self, struct rpcrt_ctx *ctx)
{
    const struct rpcrt_server *server = self;
    const Grpc__Reflection__V1__ServerReflectionRequest *request;
    struct rpcrt__files files = {NULL, 0, 0};
    enum rpcrt_code code = RPCRT_OK;

    if (!rpcrt__files_served(&files, server)) {
        code = rpcrt_ctx_no_memory(ctx);
    }
    while (code == RPCRT_OK) {
        code =
            grpc_reflection_v1_server_reflection_server_reflection_info_receive(
                ctx, &request);
        if (code != RPCRT_OK || request == NULL) {
            break;
        }
        code = answer_one(server, &files, ctx, request);
    }
    rpcrt__files_free_served(&files);
    return code;
}

static const struct grpc_reflection_v1_server_reflection_service handlers = {
    .server_reflection_info = answer_all};

/* -- v1alpha: its file, with the messages of v1 ---------------------------- */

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
    return answer_all(self, ctx);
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
