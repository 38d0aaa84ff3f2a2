/*
 * rpcctl ls: list a server's services and their methods.
 */
#include "lib/output.h"
#include "rpcctl/rpcctl.h"
#include "text/suggest.h"

#include <stdlib.h>
#include <string.h>

static bool long_list;

/* Add a table cell with a message type as a .proto spells it, such as "stream
 * pkg.Message". */
static void
type_add(bool stream, const ProtobufCMessageDescriptor *type)
{
    char text[600];

    (void)snprintf(text, sizeof text, "%s%s", stream ? "stream " : "",
                   type->name);
    output_table_text(text);
}

static void
methods_add(const struct rpcrt_service *service)
{
    size_t i;

    for (i = 0; i < service->n_methods; i++) {
        const struct rpcrt_method *method = &service->methods[i];

        output_table_text(method->path + 1);
        type_add((method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0,
                 method->request);
        type_add((method->flags & RPCRT_METHOD_SERVER_STREAMING) != 0,
                 method->reply);
    }
}

static void
json_method(const struct rpcrt_method *method)
{
    output_json_begin();
    output_json_text("method", method->path + 1);
    output_json_text("request", method->request->name);
    output_json_text("reply", method->reply->name);
    output_json_bool("client_streaming",
                     (method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0);
    output_json_bool("server_streaming",
                     (method->flags & RPCRT_METHOD_SERVER_STREAMING) != 0);
    output_json_end_line();
}

static void
name_print(const struct cli *cli, const char *name)
{
    if (cli->json) {
        output_json_begin();
        output_json_text("service", name);
        output_json_end_line();
    } else {
        (void)puts(name);
    }
}

/* Print a service's name, or its methods if `methods` is set. */
static void
service_print(const struct cli *cli, const struct rpcrt_service *service,
              bool methods)
{
    size_t i;

    if (!methods) {
        name_print(cli, service->name);
    } else if (!cli->json && long_list) {
        methods_add(service);
    } else {
        for (i = 0; i < service->n_methods; i++) {
            if (cli->json) {
                json_method(&service->methods[i]);
            } else {
                (void)puts(service->methods[i].path + 1);
            }
        }
    }
}

static int
service_unknown(const struct cli *cli, const struct rpcrt_types *types,
                const struct rpcctl_names *served, const char *name)
{
    struct rpcrt__suggestion suggestion = {.typed = name, .size = strlen(name)};
    const struct rpcrt_service *service;

    for (size_t i = 0; (service = rpcrt_types_service_at(types, i)) != NULL;
         i++) {
        if (!rpcctl_is_served(served, service->name)) {
            continue;
        }
        if (rpcctl_ends_with(service->name, name)) {
            suggestion.typed = service->name; /* the typed name lacks only the
                                                 package */
            suggestion.size = strlen(service->name);
        }
        rpcrt__suggestion_offer(&suggestion, service->name);
    }
    return cli_usage(cli, "no service '%s'%s", name,
                     rpcrt__suggestion_hint(&suggestion, ""));
}

static int
compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* List the services that the server's reflection names. No descriptor is
 * fetched, so an invalid descriptor can't make the listing fail. Returns the
 * exit code. */
static int
list_served(struct cli *cli)
{
    struct rpcctl_names served = {NULL, 0};
    int exit_code = CLI_EXIT_FAILED;

    rpcctl_hooks_init(cli);
    if (!rpcctl_connect(cli, &exit_code) ||
        !rpcctl_reflect(cli, NULL, NULL, &served, &exit_code)) {
        return exit_code;
    }
    if (served.n_items > 0) {
        qsort(served.items, served.n_items, sizeof *served.items,
              compare_names);
    }
    for (size_t i = 0; i < served.n_items; i++) {
        if (i == 0 || strcmp(served.items[i], served.items[i - 1]) != 0) {
            name_print(cli, served.items[i]);
        }
    }
    rpcctl_names_free(&served);
    return 0;
}

static int
run(struct cli *cli)
{
    const char *wanted =
        cli->argc > 0 ? rpcctl_without_dot(cli->argv[0]) : NULL;
    const struct rpcrt_service *service;
    struct rpcctl_names served = {NULL, 0};
    struct rpcrt_types *types = NULL;
    int exit_code = 0;
    size_t n = 0;
    size_t i;

    if (wanted == NULL && !long_list && rpcctl_common.descriptors == NULL) {
        return list_served(cli);
    }
    if (!rpcctl_types_load(cli, wanted, &types, &served, &exit_code)) {
        return exit_code;
    }
    exit_code = 0;
    output_table_begin("METHOD REQUEST REPLY");
    for (i = 0; (service = rpcrt_types_service_at(types, i)) != NULL; i++) {
        if (rpcctl_is_served(&served, service->name) &&
            (wanted == NULL || strcmp(service->name, wanted) == 0)) {
            service_print(cli, service, wanted != NULL || long_list);
            n++;
        }
    }
    if (n == 0 && rpcctl_skipped_print(cli, NULL) > 0) {
        exit_code = cli_fail(cli, "no service can be listed");
    } else if (wanted != NULL && n == 0) {
        exit_code = service_unknown(cli, types, &served, wanted);
    }
    if (n > 0 && (wanted != NULL || long_list)) {
        (void)rpcctl_skipped_print(cli, wanted);
    }
    if (long_list && !cli->json && n > 0) {
        exit_code = cli_table_end(cli, exit_code);
    }
    rpcctl_names_free(&served);
    rpcctl_types_free(types);
    return exit_code;
}

static const struct rpcrt__flag flags[] = {
    {"l", NULL, "List methods with their request and reply types.",
     RPCRT__FLAG_SWITCH, .target = &long_list}};

static const char help[] = "Without SERVICE, lists all services. If the output "
                           "is not a terminal, the\n"
                           "columns of -l are separated by tabs.\n\n"
                           "  rpcctl tcp://127.0.0.1:7001 ls\n"
                           "  rpcctl tcp://127.0.0.1:7001 ls -l kv.v1.Kv";

const struct cli_command command_ls =
    CLI_COMMAND("ls", "[SERVICE]", "list services or methods", .help = help,
                CLI_FLAGS(flags), .reads = true, .run = run);
