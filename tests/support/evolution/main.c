/*
 * evolution-relay: a server that passes every message on to another server, for
 * tests/evolution. It works from descriptors, so one program serves any schema.
 *
 *   evolution-relay generated LIBRARY   generated code, compiled as a shared library
 *   evolution-relay dynamic FILE        a FileDescriptorSet
 *
 * It prints its native and its HTTP address, and runs until SIGTERM. The metadata "route"
 * has three words for each remaining hop: LOG, "copy" or "lend", and the next ADDRESS.
 * The relay appends the known fields of each message that it reads to the file LOG.
 */
#include <dlfcn.h>
#include <rpcrt/dynamic.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <rpcrt/types.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define METHODS_MAX 64u
#define DESCRIPTORS_SIZE_MAX (1u << 20)

/* One call that is being passed on. */
struct hop {
    struct rpcrt_ctx *ctx;
    const struct rpcrt_method *method;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    FILE *log;
    bool copy; /* pass on a copy of each message, not the original */
};

static void
require(bool condition, const char *what)
{
    if (!condition) {
        (void)fprintf(stderr, "evolution-relay: %s: %s\n", what,
                      rpcrt_last_error());
        _Exit(1);
    }
}

/* -- the log --------------------------------------------------------------- */

/* Memory that lives while one message is logged. The call's own memory would count against the
 * limit that the test is about. */
struct block {
    struct block *next;
    max_align_t bytes[];
};

static void *
duplicate(struct block **blocks, const void *bytes, size_t size)
{
    struct block *block = malloc(sizeof *block + size);

    require(block != NULL, "malloc");
    block->next = *blocks;
    *blocks = block;
    return memcpy(block->bytes, bytes, size);
}

/* Return a copy of a message's structs that has no unknown fields at any depth. */
static ProtobufCMessage *
known_part(struct block **blocks, const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    ProtobufCMessage *copy = duplicate(blocks, message, type->sizeof_message);

    copy->n_unknown_fields = 0;
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        void *member = (char *)copy + field->offset;
        const void *quantifier = (char *)copy + field->quantifier_offset;
        ProtobufCMessage **inner = member;
        size_t n = 1;

        if (field->type != PROTOBUF_C_TYPE_MESSAGE ||
            ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
             *(const uint32_t *)quantifier != field->id) ||
            *inner == NULL) {
            continue;
        }
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            n = *(const size_t *)quantifier;
            inner = duplicate(blocks, *(void **)member, n * sizeof(void *));
            *(void **)member = inner;
        }
        for (size_t j = 0; j < n; j++) {
            inner[j] = known_part(blocks, inner[j]);
        }
    }
    return copy;
}

/* Log what a handler would find in the structs, after its size on a line. protobuf-c's encoder
 * writes it, so that a fault in rpcrt's encoder can't hide one in its decoder. */
static void
log_message(const struct hop *hop, const ProtobufCMessage *message)
{
    struct block *blocks = NULL;
    const ProtobufCMessage *known = known_part(&blocks, message);
    uint8_t *bytes = malloc(protobuf_c_message_get_packed_size(known) + 1);
    size_t size;

    require(bytes != NULL, "malloc");
    size = protobuf_c_message_pack(known, bytes);
    require(fprintf(hop->log, "%zu\n", size) > 0 &&
                fwrite(bytes, 1, size, hop->log) == size &&
                fflush(hop->log) == 0,
            "writing the log");
    free(bytes);
    while (blocks != NULL) {
        struct block *next = blocks->next;

        free(blocks);
        blocks = next;
    }
}

/* -- calls ----------------------------------------------------------------- */

static enum rpcrt_code
fail_as_next_hop(const struct hop *hop, enum rpcrt_code code)
{
    return rpcrt_ctx_fail(hop->ctx, code, "%s", rpcrt_call_message(hop->call));
}

/* Log a request and send it on. ret_reply is NULL for a stream. */
static enum rpcrt_code
send_request(const struct hop *hop, const ProtobufCMessage *request,
             const ProtobufCMessage **ret_reply)
{
    ProtobufCMessage *copy = NULL;
    enum rpcrt_code code = RPCRT_OK;

    log_message(hop, request);
    if (hop->copy) {
        copy = rpcrt_copy_message(request);
        if (copy == NULL) {
            return rpcrt_ctx_fail(hop->ctx, RPCRT_INTERNAL,
                                  "rpcrt_copy_message: %s", rpcrt_last_error());
        }
        if (!rpcrt_equal(copy, request)) {
            protobuf_c_message_free_unpacked(copy, NULL);
            return rpcrt_ctx_fail(hop->ctx, RPCRT_INTERNAL,
                                  "rpcrt_equal: the copy differs");
        }
        request = copy;
    }
    if (ret_reply != NULL) {
        code = rpcrt_call_unary(hop->call, hop->method, request, ret_reply);
    } else if (!rpcrt_call_send(hop->call, request)) {
        code = rpcrt_call_finish(hop->call, NULL);
    }
    protobuf_c_message_free_unpacked(copy, NULL);
    return code == RPCRT_OK ? code : fail_as_next_hop(hop, code);
}

static enum rpcrt_code
relay_unary(const struct hop *hop, const ProtobufCMessage *request,
            ProtobufCMessage *reply)
{
    const ProtobufCMessage *received = NULL;
    enum rpcrt_code code = send_request(hop, request, &received);

    if (code != RPCRT_OK || received == NULL) {
        return code;
    }
    log_message(hop, received);
    /* Always copy: the call is freed before the reply is sent. */
    received = rpcrt_ctx_copy_message(hop->ctx, received);
    if (received == NULL) {
        return rpcrt_ctx_no_memory(hop->ctx);
    }
    memcpy(reply, received, hop->method->reply->sizeof_message);
    return RPCRT_OK;
}

/* Pass on a stream in which each request gets one reply. */
static enum rpcrt_code
relay_stream(const struct hop *hop)
{
    const ProtobufCMessage *message;
    enum rpcrt_code code;

    rpcrt_call_open(hop->call, hop->method, NULL);
    while ((code = rpcrt_ctx_receive(hop->ctx, &message)) == RPCRT_OK &&
           message != NULL) {
        code = send_request(hop, message, NULL);
        if (code != RPCRT_OK || !rpcrt_call_next(hop->call, &message)) {
            break;
        }
        log_message(hop, message);
        if (hop->copy) {
            message = rpcrt_ctx_reply_copy(hop->ctx, message);
        }
        code = message != NULL ? rpcrt_ctx_reply(hop->ctx, message)
                               : rpcrt_ctx_no_memory(hop->ctx);
        if (code != RPCRT_OK) {
            break;
        }
    }
    if (code != RPCRT_OK) {
        return code;
    }
    code = rpcrt_call_finish(hop->call, NULL);
    return code == RPCRT_OK ? code : fail_as_next_hop(hop, code);
}

/* Handle any method. The table is the service. */
static enum rpcrt_code
relay(const void *table, void *self, struct rpcrt_ctx *ctx,
      const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    const struct rpcrt_service *service = table;
    const char *route = rpcrt_ctx_metadata(ctx, "route", NULL);
    struct hop hop = {.ctx = ctx, .method = service->methods};
    char log[256], how[8], address[256];
    int used = 0;
    enum rpcrt_code code;

    (void)self;
    while (strcmp(hop.method->path, rpcrt_ctx_method(ctx)) != 0) {
        hop.method++;
    }
    require(route != NULL && sscanf(route, "%255s %7s %255s %n", log, how,
                                    address, &used) == 3,
            "reading the route");
    hop.copy = strcmp(how, "copy") == 0;
    hop.log = fopen(log, "w");
    require(hop.log != NULL, log);
    require(rpcrt_channel_new(address, NULL, &hop.channel) == RPCRT_OK &&
                rpcrt_call_new(hop.channel, RPCRT_NO_DEADLINE, &hop.call) ==
                    RPCRT_OK &&
                rpcrt_call_set_metadata_text(hop.call, "route", route + used) ==
                    RPCRT_OK,
            address);
    rpcrt_call_set_parent(hop.call, ctx);
    code = request != NULL ? relay_unary(&hop, request, reply)
                           : relay_stream(&hop);
    rpcrt_call_free(hop.call);
    rpcrt_channel_free(hop.channel);
    require(fclose(hop.log) == 0, log);
    return code;
}

/* -- start ----------------------------------------------------------------- */

static const struct rpcrt_service *
load_generated(const char *path)
{
    void *library = dlopen(path, RTLD_NOW);
    const struct rpcrt_service *const *service;

    require(library != NULL, dlerror());
    service = dlsym(library, "service");
    require(service != NULL, dlerror());
    return *service;
}

static const struct rpcrt_service *
load_dynamic(const char *path, struct rpcrt_types *types)
{
    static uint8_t bytes[DESCRIPTORS_SIZE_MAX];
    FILE *file = fopen(path, "rb");
    size_t size;

    require(file != NULL, path);
    size = fread(bytes, 1, sizeof bytes, file);
    require(fclose(file) == 0 &&
                rpcrt_types_add_set(types, bytes, size) == RPCRT_OK &&
                rpcrt_types_link(types) == RPCRT_OK,
            path);
    return rpcrt_types_service_at(types, 0);
}

int
main(int argc, char **argv)
{
    rpcrt_glue_fn *glue[METHODS_MAX];
    const struct rpcrt_service *service;
    struct rpcrt_server *server = NULL;
    struct rpcrt_types *types = NULL;
    int status;

    require(argc == 3, "usage: generated LIBRARY, or dynamic FILE");
    require(rpcrt_types_new(&types) == RPCRT_OK, "types");
    service = strcmp(argv[1], "generated") == 0 ? load_generated(argv[2])
                                                : load_dynamic(argv[2], types);
    require(service->n_methods <= METHODS_MAX, "too many methods");
    for (size_t i = 0; i < METHODS_MAX; i++) {
        glue[i] = relay;
    }
    require(rpcrt_http_enable_clients() == RPCRT_OK &&
                rpcrt_server_new(NULL, &server) == RPCRT_OK &&
                rpcrt_server_add(server, service, glue, service, NULL) ==
                    RPCRT_OK &&
                rpcrt_http_enable(server, NULL) == RPCRT_OK &&
                rpcrt_server_listen(server, "tcp://127.0.0.1:0", NULL) ==
                    RPCRT_OK &&
                rpcrt_server_listen(server, "http://127.0.0.1:0", NULL) ==
                    RPCRT_OK,
            "starting the server");
    require(printf("%s %s\n", rpcrt_server_address(server, 0),
                   rpcrt_server_address(server, 1)) > 0 &&
                fflush(stdout) == 0,
            "printing the addresses");
    status = rpcrt_server_run(server);
    rpcrt_server_free(server);
    rpcrt_types_free(types);
    return status;
}
