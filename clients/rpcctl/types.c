/*
 * Loads the types that rpcctl works with, from a file of descriptors or from
 * the server (reflect.c), and finds methods by name.
 */
#include "rpcctl/rpcctl.h"
#include "text/suggest.h"

#include <stdlib.h>
#include <string.h>

#define DESCRIPTORS_SIZE_MAX (32u << 20)
#define NAME_SIZE 512u
#define SKIPPED_MAX 1024u
#define SKIPPED_SHOWN 10u

/* -- definitions that were left out ---------------------------------------- */

/* The reasons why definitions were left out. They are stored rather than
 * printed at once, because most don't concern the method that is called. */
static struct {
    char reasons[SKIPPED_MAX][RPCRT_TEXT_SIZE];
    size_t n_reasons;
} skipped;

static void
skipped_add(void *arg, const char *reason)
{
    (void)arg;
    if (skipped.n_reasons < SKIPPED_MAX) {
        (void)snprintf(skipped.reasons[skipped.n_reasons++], RPCRT_TEXT_SIZE,
                       "left out: %s", reason);
    }
}

size_t
rpcctl_skipped_print(const struct cli *cli, const char *symbol)
{
    size_t n = 0;

    for (size_t i = 0; i < skipped.n_reasons; i++) {
        if (symbol != NULL && strstr(skipped.reasons[i], symbol) == NULL) {
            continue;
        }
        if (n < SKIPPED_SHOWN || rpcctl_common.verbose) {
            rpcctl_warn(cli, skipped.reasons[i]);
        } else if (n == SKIPPED_SHOWN) {
            rpcctl_warn(cli, "more was left out; -v lists it");
        }
        n++;
    }
    return n;
}

/* -- loading --------------------------------------------------------------- */

/* Add all files of the FileDescriptorSet in the file `name` to `types`. Returns
 * false after printing the error. */
static bool
file_load(struct cli *cli, const char *name, struct rpcrt_types *types)
{
    struct cli_bytes bytes = {NULL, 0};
    bool done;

    if (!cli_file(cli, name, DESCRIPTORS_SIZE_MAX, &bytes)) {
        return false;
    }
    done = rpcrt_types_add_set(types, bytes.data, bytes.size) == RPCRT_OK;
    if (!done) {
        size_t length = strlen(name);

        (void)cli_fail(cli, "%s: %s%s", name, rpcrt_last_error(),
                       length > 6 && strcmp(name + length - 6, ".proto") == 0
                           ? "; create one from a .proto with protoc "
                             "--include_imports --descriptor_set_out=FILE"
                           : "");
    }
    free(bytes.data);
    return done;
}

bool
rpcctl_types_load(struct cli *cli, const char *symbol,
                  struct rpcrt_types **ret_types,
                  struct rpcctl_names *ret_served, int *ret_exit)
{
    struct rpcrt_types *types = NULL;
    const char *file = rpcctl_common.descriptors;

    *ret_exit = CLI_EXIT_FAILED;
    if (rpcrt_types_new(&types) != RPCRT_OK) {
        (void)cli_fail(cli, "%s", rpcrt_last_error());
        return false;
    }
    skipped.n_reasons = 0;
    rpcrt_types_skip_invalid(types, skipped_add, NULL);
    rpcrt_types_use_string_bytes(types);
    rpcctl_hooks_init(cli);
    if (file != NULL
            ? !file_load(cli, file, types)
            : !rpcctl_connect(cli, ret_exit) ||
                  !rpcctl_reflect(cli, symbol, types, ret_served, ret_exit)) {
        rpcrt_types_free(types);
        return false;
    }
    if (rpcrt_types_link(types) != RPCRT_OK) {
        *ret_exit = cli_fail(cli, "%s: %s", file != NULL ? file : cli->address,
                             rpcrt_last_error());
        if (ret_served != NULL) {
            rpcctl_names_free(ret_served);
        }
        rpcrt_types_free(types);
        return false;
    }
    rpcctl_hooks_use(types);
    *ret_types = types;
    return true;
}

/* -- methods --------------------------------------------------------------- */

const char *
rpcctl_without_dot(const char *name)
{
    return name[0] == '.' && name[1] != '\0' ? name + 1 : name;
}

bool
rpcctl_ends_with(const char *full, const char *name)
{
    size_t length = strlen(full);
    size_t size = strlen(name);

    return size < length && strchr("/.", full[length - size - 1]) != NULL &&
           strcmp(full + length - size, name) == 0;
}

/* Count the methods whose path ends with `name`, and store the last match in
 * `found`. `of_grpc` selects either the grpc.* services or all the others. */
static size_t
methods_match(const char *name, bool of_grpc, struct rpcctl_method *found)
{
    const struct rpcrt_service *service;
    size_t n = 0;
    size_t i;
    size_t j;

    for (i = 0; (service = rpcrt_types_service_at(found->types, i)) != NULL;
         i++) {
        if ((strncmp(service->name, "grpc.", 5) == 0) != of_grpc) {
            continue;
        }
        for (j = 0; j < service->n_methods; j++) {
            if (rpcctl_ends_with(service->methods[j].path, name)) {
                n++;
                found->method = &service->methods[j];
                found->file = service->file;
            }
        }
    }
    return n;
}

/* Offer each method as a suggestion, both by its bare name and with each longer
 * part of its service and package. */
static void
methods_offer(const struct rpcrt_types *types,
              struct rpcrt__suggestion *suggestion)
{
    const struct rpcrt_service *service;

    for (size_t i = 0; (service = rpcrt_types_service_at(types, i)) != NULL;
         i++) {
        for (size_t j = 0; j < service->n_methods; j++) {
            for (const char *at = service->methods[j].path; at != NULL;
                 at = strpbrk(at + 1, "/.")) {
                rpcrt__suggestion_offer(suggestion, at + 1);
            }
        }
    }
}

static bool
method_find(const struct cli *cli, const char *name,
            struct rpcctl_method *found)
{
    size_t n = methods_match(name, false, found);

    if (n == 0) {
        n = methods_match(name, true, found);
    }
    if (n == 0) {
        struct rpcrt__suggestion suggestion = {.typed = name,
                                               .size = strlen(name)};

        methods_offer(found->types, &suggestion);
        (void)cli_fail(cli, "no method '%s'%s; %s ls -l lists them", name,
                       rpcrt__suggestion_hint(&suggestion, ""), cli->program);
    } else if (n > 1) {
        (void)cli_fail(cli, "%zu methods are named '%s'; say which: %s", n,
                       name, found->method->path + 1);
    }
    return n == 1;
}

/* Normalise a typed method name to the form "kv.v1.Kv/Put", and copy its
 * service part, which may be empty. Returns false, after printing the error, if
 * the name is too long. */
static bool
name_read(const struct cli *cli, const char *text, char name[NAME_SIZE],
          char service[NAME_SIZE])
{
    char *slash;

    text = *text == '/' ? text + 1 : rpcctl_without_dot(text);
    if (strlen(text) >= NAME_SIZE) {
        (void)cli_fail(cli, "'%s' is not a method name", text);
        return false;
    }
    memcpy(name, text, strlen(text) + 1);
    slash = strchr(name, '/');
    if (slash == NULL) {
        slash = strrchr(name, '.');
    }
    service[0] = '\0';
    if (slash != NULL) {
        *slash = '/';
        memcpy(service, name, (size_t)(slash - name));
        service[slash - name] = '\0';
    }
    return true;
}

bool
rpcctl_method_load(struct cli *cli, const char *name,
                   struct rpcctl_method *ret_method, int *ret_exit)
{
    char full[NAME_SIZE];
    char service[NAME_SIZE];

    *ret_exit = CLI_EXIT_USAGE;
    if (!name_read(cli, name, full, service) ||
        !rpcctl_types_load(cli, strchr(service, '.') != NULL ? service : NULL,
                           &ret_method->types, NULL, ret_exit)) {
        return false;
    }
    if (!method_find(cli, full, ret_method)) {
        /* The method may be among the definitions that were left out. */
        *ret_exit = rpcctl_skipped_print(cli, NULL) > 0 ? CLI_EXIT_FAILED
                                                        : CLI_EXIT_USAGE;
        rpcctl_types_free(ret_method->types);
        return false;
    }
    ret_method->hooks = &rpcctl_hooks.strict;
    return true;
}
