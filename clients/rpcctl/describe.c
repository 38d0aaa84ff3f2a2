/*
 * rpcctl describe: print the .proto text of a service, method, message or enum,
 * or of all known files.
 */
#include "rpcctl/rpcctl.h"
#include "rpcctl/proto.h"

#include <string.h>

static bool brief;

/* Print one symbol of a file, or the whole file if `symbol` is NULL. Returns
 * false after printing the error. */
static bool
describe(const struct cli *cli, const struct rpcrt_file *file,
         const char *symbol)
{
    Google__Protobuf__FileDescriptorProto *descriptor =
        rpcctl_proto_unpack(file);
    struct rpcctl_proto proto;
    bool done = descriptor != NULL;

    if (!done) {
        (void)cli_fail(cli, "%s: a descriptor that is malformed", file->name);
        return false;
    }
    rpcctl_proto_init(&proto, stdout, descriptor);
    if (symbol == NULL) {
        rpcctl_proto_file(&proto);
    } else {
        done = rpcctl_proto_symbol(&proto, rpcctl_proto_type(&proto, symbol));
    }
    if (!done) {
        (void)cli_fail(cli, "%s: it has no '%s'", file->name, symbol);
    }
    google__protobuf__file_descriptor_proto__free_unpacked(descriptor, NULL);
    return done;
}

static int
describe_all(const struct cli *cli, const struct rpcrt_types *types)
{
    const struct rpcrt_file *file;
    size_t i;

    for (i = 0; (file = rpcrt_types_file_at(types, i)) != NULL; i++) {
        if (i > 0) {
            (void)putchar('\n');
        }
        if (!describe(cli, file, NULL)) {
            return CLI_EXIT_FAILED;
        }
    }
    return 0;
}

/* Print the types that `messages` use, unless --brief is given. Returns false
 * after printing the error. */
static bool
describe_used(const struct cli *cli, const struct rpcrt_types *types,
              const ProtobufCMessageDescriptor *const *messages, size_t n)
{
    return brief || rpcctl_used_print(cli, types, messages, n);
}

/* Print a method with its request and reply types. Returns the exit code. */
static int
describe_method(struct cli *cli, const char *name)
{
    struct rpcctl_method target = {.types = NULL};
    const ProtobufCMessageDescriptor *messages[2];
    int exit_code = 0;
    bool done;
    size_t n;

    if (!rpcctl_method_load(cli, name, &target, &exit_code)) {
        return exit_code;
    }
    messages[0] = target.method->request;
    messages[1] = target.method->reply;
    n = messages[0] != messages[1] ? 2 : 1;
    done = describe(cli, target.file, target.method->path + 1);
    for (size_t i = 0; i < n && done; i++) {
        (void)putchar('\n');
        done =
            describe(cli, rpcrt_types_file_of(target.types, messages[i]->name),
                     messages[i]->name);
    }
    done = done && describe_used(cli, target.types, messages, n);
    rpcctl_types_free(target.types);
    return done ? 0 : CLI_EXIT_FAILED;
}

/* Print a service, an enum, or a message with the types that it uses. */
static bool
describe_type(const struct cli *cli, const struct rpcrt_types *types,
              const char *name)
{
    const ProtobufCMessageDescriptor *message =
        rpcrt_types_message(types, name);

    return describe(cli, rpcrt_types_file_of(types, name), name) &&
           (message == NULL || describe_used(cli, types, &message, 1));
}

/* Count the enum types among a message's fields whose names end with a dot and
 * `name`, and set `*found` to the last. A type equal to `*found` is skipped.
 * The type tables list enums only as the types of fields. */
static size_t
enum_find(const ProtobufCMessageDescriptor *message, const char *name,
          const char **found)
{
    size_t n = 0;
    unsigned i;

    for (i = 0; i < message->n_fields; i++) {
        const ProtobufCEnumDescriptor *type =
            message->fields[i].type == PROTOBUF_C_TYPE_ENUM
                ? message->fields[i].descriptor
                : NULL;

        if (type != NULL && rpcctl_ends_with(type->name, name) &&
            strcmp(type->name, *found) != 0) {
            *found = type->name;
            n++;
        }
    }
    return n;
}

/* Return the full name of the only message, enum or service whose name ends
 * with a dot and `name`. Returns `name` if there is none, or more than one. An
 * enum counts only if a field uses it. */
static const char *
full_name(const struct rpcrt_types *types, const char *name)
{
    const struct rpcrt_service *service;
    const struct rpcrt_file *file;
    const char *found = name;
    size_t n = 0;
    size_t i;
    size_t j;

    for (i = 0; (file = rpcrt_types_file_at(types, i)) != NULL; i++) {
        for (j = 0; j < file->n_messages; j++) {
            if (rpcctl_ends_with(file->messages[j]->name, name)) {
                found = file->messages[j]->name;
                n++;
            }
            n += enum_find(file->messages[j], name, &found);
        }
    }
    for (i = 0; (service = rpcrt_types_service_at(types, i)) != NULL; i++) {
        if (rpcctl_ends_with(service->name, name)) {
            found = service->name;
            n++;
        }
    }
    return n == 1 ? found : name;
}

static int
run(struct cli *cli)
{
    const char *symbol =
        cli->argc > 0 ? rpcctl_without_dot(cli->argv[0]) : NULL;
    const struct rpcrt_file *file = NULL;
    struct rpcrt_types *types = NULL;
    int exit_code = 0;

    if (symbol != NULL && strchr(symbol, '/') != NULL) {
        return describe_method(cli, symbol);
    }
    if (!rpcctl_types_load(cli, symbol, &types, NULL, &exit_code)) {
        return exit_code;
    }
    if (symbol == NULL) {
        exit_code = describe_all(cli, types);
        (void)rpcctl_skipped_print(cli, NULL);
    } else {
        const char *name = rpcrt_types_file_of(types, symbol) != NULL
                               ? symbol
                               : full_name(types, symbol);

        file = rpcrt_types_file_of(types, name);
        if (file != NULL) {
            exit_code = describe_type(cli, types, name) ? 0 : CLI_EXIT_FAILED;
            (void)rpcctl_skipped_print(cli, name);
        }
    }
    rpcctl_types_free(types);
    return symbol == NULL || file != NULL ? exit_code
                                          : describe_method(cli, symbol);
}

static const struct rpcrt__flag flags[] = {
    {"brief", NULL, "Leave out the messages and enums that fields use.",
     RPCRT__FLAG_SWITCH, .target = &brief}};

static const char help[] =
    "SYMBOL is a service, method, message or enum. Without it, prints "
    "everything.\n"
    "A method or message is followed by the messages and enums that it uses.\n"
    "Comments and REST routes are included if the descriptors have them.\n\n"
    "  rpcctl tcp://127.0.0.1:7001 describe kv.v1.PutRequest\n"
    "  rpcctl --descriptors kv.set describe kv.v1.Kv/Put";

const struct cli_command command_describe =
    CLI_COMMAND("describe", "[SYMBOL]", "print a symbol's .proto definition",
                .help = help, CLI_FLAGS(flags), .reads = true, .run = run);
