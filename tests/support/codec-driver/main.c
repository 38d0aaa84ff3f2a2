/*
 * codec-driver: run messages through every public path of the codec, for tests/rpcrt/wire/random-codec.
 *
 *   codec-driver LIBRARY   generated code, whose symbol `schema` points to a struct rpcrt_file
 *
 * A request on stdin is the line "binary TYPE SIZE" or "json TYPE SIZE", and then SIZE bytes. Each
 * result on stdout is the line "PATH CODE SIZE", and then the output or the error's message. An
 * empty line follows a request's last result.
 */
#include "google/protobuf/empty.pb-c.h"
#include "wire/protobuf/plan_memory.h"

#include <dlfcn.h>
#include <pthread.h>
#include <rpcrt/dynamic.h>
#include <rpcrt/json.h>
#include <rpcrt/pack.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TYPES_MAX 1024u
#define N_RACERS 4u
/* Protobuf reserves this number, so no field has it. */
#define NO_FIELD 19000u

static const struct rpcrt_file *schema;
static struct rpcrt_call *call;
/* One echo method for each of the schema's types. */
static struct rpcrt_method methods[TYPES_MAX], raw_methods[TYPES_MAX];

static void
require(bool condition, const char *what)
{
    if (!condition) {
        (void)fprintf(stderr, "codec-driver: %s: %s\n", what,
                      rpcrt_last_error());
        _Exit(1);
    }
}

/* Allocate no spare byte, so that ASan sees any access past the end. */
static void *
allocate(size_t size)
{
    void *memory = malloc(size);

    require(memory != NULL, "malloc");
    return memory;
}

/* -- results --------------------------------------------------------------- */

static void
put(const char *path, enum rpcrt_code code, const void *bytes, size_t size)
{
    flockfile(stdout);
    require(printf("%s %d %zu\n", path, (int)code, size) > 0 &&
                fwrite(bytes, 1, size, stdout) == size,
            "writing a result");
    funlockfile(stdout);
}

static void
put_error(const char *path, enum rpcrt_code code, const char *text)
{
    put(path, code, text, strlen(text));
}

static void
put_packed(const char *path, const ProtobufCMessage *message)
{
    size_t size = rpcrt_packed_size(message);
    uint8_t *bytes = allocate(size);

    require(rpcrt_pack(message, bytes) == size, "the packed size is wrong");
    put(path, RPCRT_OK, bytes, size);
    free(bytes);
}

static void
put_json(const char *path, const ProtobufCMessage *message,
         const struct rpcrt_file *file,
         const struct rpcrt_json_options *options)
{
    struct rpcrt_json_error error;
    char *text;
    size_t size;
    enum rpcrt_code code =
        rpcrt_json_print(message, file, options, &text, &size, &error);

    if (code != RPCRT_OK) {
        put_error(path, code, error.text);
        return;
    }
    put(path, code, text, size);
    free(text);
}

static void
put_echo(const char *path, const struct rpcrt_method *method,
         const ProtobufCMessage *message)
{
    const ProtobufCMessage *reply;
    enum rpcrt_code code = rpcrt_call_unary(call, method, message, &reply);

    if (code != RPCRT_OK) {
        put_error(path, code, rpcrt_call_message(call));
        return;
    }
    put_packed(path, reply);
}

/* Return the message, or write the error as the result of `path` and return NULL. */
static ProtobufCMessage *
unpack(const char *path, const struct rpcrt_method *method,
       ProtobufCBinaryData input)
{
    ProtobufCMessage *message;
    enum rpcrt_code code = rpcrt_unpack_message(method->request, input.data,
                                                input.len, NULL, &message);

    if (code != RPCRT_OK) {
        put_error(path, code, rpcrt_last_error());
        return NULL;
    }
    return message;
}

/* -- a type's first use ---------------------------------------------------- */

struct race {
    const struct rpcrt_method *method;
    ProtobufCBinaryData input;
    pthread_barrier_t start;
};

static void *
run_racer(void *arg)
{
    struct race *race = arg;
    ProtobufCMessage *message;

    (void)pthread_barrier_wait(&race->start);
    message = unpack("pack", race->method, race->input);
    if (message != NULL) {
        put_packed("pack", message);
        put_json("print", message, schema, NULL);
        protobuf_c_message_free_unpacked(message, NULL);
    }
    return NULL;
}

/* Use a type from several threads at once, because its first use builds its plan. */
static void
run_race(const struct rpcrt_method *method, ProtobufCBinaryData input)
{
    struct race race = {.method = method, .input = input};
    pthread_t threads[N_RACERS];

    require(pthread_barrier_init(&race.start, NULL, N_RACERS) == 0, "barrier");
    for (size_t i = 0; i < N_RACERS; i++) {
        require(pthread_create(&threads[i], NULL, run_racer, &race) == 0,
                "pthread_create");
    }
    for (size_t i = 0; i < N_RACERS; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    (void)pthread_barrier_destroy(&race.start);
}

/* -- values that a program can assign, but no decoder produces ------------- */

static void
edit_value(const ProtobufCFieldDescriptor *field, void *member, unsigned *seed)
{
    static uint8_t empty[1];
    const void *const strings[] = {NULL, empty, field->default_value};
    const protobuf_c_boolean booleans[] = {0, 1 << 8, 1 << 24};
    int choice = rand_r(seed) % 3;

    if (field->type == PROTOBUF_C_TYPE_STRING) {
        *(const void **)member = strings[choice];
    } else if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        *(void **)member = NULL;
    } else if (field->type == PROTOBUF_C_TYPE_BYTES) {
        *(ProtobufCBinaryData *)member =
            (ProtobufCBinaryData){0, choice == 0 ? NULL : empty};
    } else if (field->type == PROTOBUF_C_TYPE_BOOL) {
        *(protobuf_c_boolean *)member = booleans[choice];
    }
}

static void
edit_field(const ProtobufCFieldDescriptor *field, char *message, unsigned *seed)
{
    uint32_t *presence = (void *)(message + field->quantifier_offset);
    bool by_value = (field->flags & RPCRT_FIELD_SET_BY_VALUE) != 0;
    bool in_oneof =
        (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 && !by_value;
    int choice = rand_r(seed) % 8;

    if (field->label == PROTOBUF_C_LABEL_REPEATED ||
        (in_oneof && *presence != field->id) || choice > 4) {
        return;
    }
    if (choice == 0 && field->quantifier_offset != 0) {
        *presence =
            in_oneof || (by_value && rand_r(seed) % 2 == 0) ? NO_FIELD : 0;
    } else if (choice == 1 && field->quantifier_offset != 0 && !in_oneof) {
        *presence = by_value ? field->id : 1 << 8;
    } else {
        edit_value(field, message + field->offset, seed);
    }
}

/* Require the same bytes for a message alone and in a list, for which the writer has other paths. */
static void
check_in_list(const ProtobufCMessage *message)
{
    struct list {
        ProtobufCMessage base;
        size_t n_values;
        const ProtobufCMessage **values;
    };
    uint64_t plan[(RPCRT__PLAN_TYPE_SLOTS + 1) * RPCRT__PLAN_SLOT_WORDS] = {0};
    const ProtobufCFieldDescriptor field = {
        .id = 1,
        .label = PROTOBUF_C_LABEL_REPEATED,
        .type = PROTOBUF_C_TYPE_MESSAGE,
        .quantifier_offset = offsetof(struct list, n_values),
        .offset = offsetof(struct list, values),
        .descriptor = message->descriptor};
    ProtobufCMessageDescriptor type = {
        .magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC,
        .n_fields = 1,
        .fields = &field,
        .reserved2 = (char *)&type + RPCRT__PLAN_MARK,
        .reserved3 = plan};
    const struct list list = {PROTOBUF_C_MESSAGE_INIT(&type), 1, &message};
    size_t size = rpcrt_packed_size(message);
    size_t list_size = rpcrt_packed_size(&list.base);
    uint8_t *bytes = allocate(size + list_size);

    require(rpcrt_pack(message, bytes) == size &&
                rpcrt_pack(&list.base, bytes + size) == list_size &&
                memcmp(bytes, bytes + list_size, size) == 0,
            "a list changes its element");
    free(bytes);
}

/* Encode an edited message twice: with its descriptor, and with a copy, which has no plan. */
static void
run_edited(const struct rpcrt_method *method, const ProtobufCMessage *message,
           unsigned seed)
{
    const ProtobufCMessageDescriptor type = *message->descriptor;
    ProtobufCMessage *edited = allocate(type.sizeof_message);

    memcpy(edited, message, type.sizeof_message);
    for (unsigned i = 0; i < type.n_fields; i++) {
        edit_field(&type.fields[i], (char *)edited, &seed);
    }
    put_echo("edited-call", method, edited);
    put_packed("edited-pack", edited);
    put_json("edited-print", edited, NULL, NULL);
    check_in_list(edited);
    edited->descriptor = &type;
    put_packed("edited-pack", edited);
    put_json("edited-print", edited, NULL, NULL);
    free(edited);
}

/* -- requests -------------------------------------------------------------- */

static void
run_binary(size_t type, ProtobufCBinaryData input)
{
    static const struct rpcrt_json_options verbose = {
        .emit_defaults = true, .proto_names = true, .pretty = true};
    static bool used[TYPES_MAX];
    ProtobufCMessage *message, *copy;

    if (!used[type]) {
        run_race(&methods[type], input);
        used[type] = true;
    }
    /* Send the input as unknown fields, so that the server's decoder gets it in its original order. */
    message = unpack("raw-call", &raw_methods[type], input);
    if (message != NULL) {
        put_echo("raw-call", &raw_methods[type], message);
        protobuf_c_message_free_unpacked(message, NULL);
    }
    message = unpack("pack", &methods[type], input);
    if (message == NULL) {
        return;
    }
    put_packed("pack", message);
    put_json("print", message, schema, NULL);
    put_json("print-verbose", message, schema, &verbose);
    put_echo("call", &methods[type], message);
    run_edited(&methods[type], message, (unsigned)input.len);
    copy = rpcrt_copy_message(message);
    require(copy != NULL, "rpcrt_copy_message");
    protobuf_c_message_free_unpacked(message, NULL);
    put_packed("copy", copy);
    protobuf_c_message_free_unpacked(copy, NULL);
}

static void
run_json(size_t type, ProtobufCBinaryData input)
{
    struct rpcrt_json_error error;
    ProtobufCMessage *message;
    enum rpcrt_code code =
        rpcrt_json_parse((const char *)input.data, input.len,
                         methods[type].request, schema, NULL, &message, &error);

    if (code != RPCRT_OK) {
        put_error("parse", code, error.text);
        return;
    }
    put_packed("parse", message);
    protobuf_c_message_free_unpacked(message, NULL);
}

static void
run_request(const char *line)
{
    char format[8], name[128];
    ProtobufCBinaryData input;
    size_t type = 0;

    require(sscanf(line, "%7s %127s %zu", format, name, &input.len) == 3, line);
    while (strcmp(schema->messages[type]->name, name) != 0) {
        require(++type < schema->n_messages, name);
    }
    input.data = allocate(input.len);
    require(fread(input.data, 1, input.len, stdin) == input.len, "reading");
    (strcmp(format, "json") == 0 ? run_json : run_binary)(type, input);
    require(putchar('\n') != EOF && fflush(stdout) == 0, "writing");
    free(input.data);
}

/* -- start ----------------------------------------------------------------- */

static enum rpcrt_code
echo(const void *table, void *self, struct rpcrt_ctx *ctx,
     const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table;
    (void)self;
    (void)ctx;
    memcpy(reply, request, request->descriptor->sizeof_message);
    return RPCRT_OK;
}

static enum rpcrt_code
add_echoes(struct rpcrt_server *server)
{
    static char paths[TYPES_MAX][40];
    static rpcrt_glue_fn *glue[TYPES_MAX];
    static struct rpcrt_service service;

    require(schema->n_messages <= TYPES_MAX, "too many types");
    for (size_t i = 0; i < schema->n_messages; i++) {
        (void)snprintf(paths[i], sizeof paths[i], "/codec.Echo/Type%zu", i);
        methods[i] = (struct rpcrt_method){.path = paths[i],
                                           .request = schema->messages[i],
                                           .reply = schema->messages[i],
                                           .flags = RPCRT_METHOD_NONBLOCKING};
        raw_methods[i] = methods[i];
        raw_methods[i].request = &google__protobuf__empty__descriptor;
        raw_methods[i].reply = &google__protobuf__empty__descriptor;
        glue[i] = echo;
    }
    service = (struct rpcrt_service){"codec.Echo", methods, schema->n_messages,
                                     schema};
    return rpcrt_server_add(server, &service, glue, glue, NULL);
}

static const struct rpcrt_file *
load_schema(const char *path)
{
    void *library = dlopen(path, RTLD_NOW);
    const struct rpcrt_file *const *file;

    require(library != NULL, dlerror());
    file = dlsym(library, "schema");
    require(file != NULL, dlerror());
    return *file;
}

int
main(int argc, char **argv)
{
    struct rpcrt_server *server = NULL;
    struct rpcrt_channel *channel = NULL;
    char line[256];

    require(argc == 2, "usage: codec-driver LIBRARY");
    schema = load_schema(argv[1]);
    require(
        rpcrt_server_new(NULL, &server) == RPCRT_OK &&
            add_echoes(server) == RPCRT_OK &&
            rpcrt_server_listen(server, "inproc://echo", NULL) == RPCRT_OK &&
            rpcrt_channel_new("inproc://echo", NULL, &channel) == RPCRT_OK &&
            rpcrt_call_new(channel, RPCRT_NO_DEADLINE, &call) == RPCRT_OK,
        "starting the server");
    while (fgets(line, sizeof line, stdin) != NULL) {
        run_request(line);
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    return 0;
}
