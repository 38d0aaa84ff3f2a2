#define _GNU_SOURCE /* for environ */

#include "common/flags.h"
#include "text/suggest.h"

#include <string.h>
#include <unistd.h>

static enum rpcrt_code
argument_read(const struct common_program *program, int argc, char **argv,
              int *i, struct common_error *ret_error)
{
    const char *argument = argv[*i];
    const struct rpcrt__flag *flag =
        strncmp(argument, "--", 2) == 0
            ? rpcrt__flag_find(program->flags, program->n_flags, argument + 2)
            : NULL;
    char problem[RPCRT__FLAG_PROBLEM_SIZE];

    if (flag == NULL) {
        /* Don't quote the value after "=" in the error: it may be a secret. */
        size_t size = strcspn(argument, "=");
        size_t dashes = strspn(argument, "-");
        struct rpcrt__suggestion near = {.typed = argument + dashes,
                                         .size = size - dashes};

        for (size_t n = 0; n < program->n_flags; n++) {
            rpcrt__suggestion_offer(&near, program->flags[n].name);
        }
        return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "unknown argument '%.*s'%s; see --help",
                                size < 64 ? (int)size : 64, argument,
                                rpcrt__suggestion_hint(&near, "--"));
    }
    return rpcrt__flag_take(flag, argc, argv, i, problem)
               ? RPCRT_OK
               : common_error_set(ret_error, RPCRT_INVALID_ARGUMENT, "%s",
                                  problem);
}

enum rpcrt_code
common_flags_read(const struct common_program *program, int argc, char **argv,
                  struct common_error *ret_error,
                  enum common_flags_action *ret_action)
{
    char problem[RPCRT__FLAG_PROBLEM_SIZE];
    size_t n;
    int i;

    *ret_action = COMMON_RUN;
    for (i = 1; i < argc; i++) {
        bool help = strcmp(argv[i], "--help") == 0;

        if (help || strcmp(argv[i], "--version") == 0) {
            *ret_action = help ? COMMON_HELP : COMMON_VERSION;
            return RPCRT_OK;
        }
    }
    for (n = 0; n < program->n_flags; n++) {
        if (!rpcrt__flag_inherit(&program->flags[n], program->name, problem)) {
            return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT, "%s",
                                    problem);
        }
    }
    for (i = 1; i < argc; i++) {
        if (argument_read(program, argc, argv, &i, ret_error) != RPCRT_OK) {
            return ret_error->code;
        }
    }
    return RPCRT_OK;
}

/* Return true if `name` looks like a variable that Kubernetes sets for a
 * service, such as KVD_PORT, KVD_PORT_7001_TCP_ADDR or
 * KVD_MAIN_SERVICE_HOST. */
static bool
is_kubernetes_variable(const char *name)
{
    const char *port = name;

    while ((port = strstr(port, "_PORT")) != NULL) {
        port += strlen("_PORT");
        if (port[0] == '\0' ||
            (port[0] == '_' && port[1] >= '0' && port[1] <= '9')) {
            return true;
        }
    }
    return strstr(name, "_SERVICE_") != NULL;
}

static bool
is_flag(const struct common_program *program, const char *name)
{
    char variable[RPCRT__FLAG_VARIABLE_SIZE];
    size_t i = 0;

    while (i < program->n_flags) {
        rpcrt__flag_variable(program->name, &program->flags[i++], variable);
        if (strcmp(variable, name) == 0) {
            return true;
        }
    }
    return false;
}

const char *
common_flags_misspelt(const struct common_program *program, size_t *at,
                      char ret_name[RPCRT__FLAG_VARIABLE_SIZE])
{
    static const struct rpcrt__flag none = {.name = ""};
    char prefix[RPCRT__FLAG_VARIABLE_SIZE];

    rpcrt__flag_variable(program->name, &none, prefix);
    while (environ[*at] != NULL) {
        const char *variable = environ[(*at)++];
        size_t size = strcspn(variable, "=");
        /* Kubernetes adds a suffix to a service's name of up to 63 bytes. */
        char name[2 * RPCRT__FLAG_VARIABLE_SIZE];

        (void)snprintf(name, sizeof(name), "%.*s", (int)size, variable);
        if (strncmp(name, prefix, strlen(prefix)) == 0 &&
            strlen(variable) > size + 1 && !is_flag(program, name) &&
            !is_kubernetes_variable(name)) {
            (void)snprintf(ret_name, RPCRT__FLAG_VARIABLE_SIZE, "%.*s",
                           (int)size, variable);
            return ret_name;
        }
    }
    return NULL;
}

void
common_flags_help(const struct common_program *program, FILE *out)
{
    size_t i;

    (void)fprintf(out, "%s: %s\n\n", program->name, program->summary);
    if (program->example != NULL) {
        (void)fprintf(out, "Examples:\n%s\n\n", program->example);
    }
    (void)fprintf(out, "Usage: %s [FLAG]...\n\n", program->name);
    for (i = 0; i < program->n_flags; i++) {
        const struct rpcrt__flag *flag = &program->flags[i];
        char name[RPCRT__FLAG_VARIABLE_SIZE];
        const char *line;

        rpcrt__flag_variable(program->name, flag, name);
        (void)fprintf(out, "  --%s%s%s  (%s)\n", flag->name,
                      flag->value == NULL ? "" : " ",
                      flag->value == NULL ? "" : flag->value, name);
        for (line = flag->help; *line != '\0'; line += *line == '\n') {
            size_t length = strcspn(line, "\n");

            (void)fprintf(out, "        %.*s\n", (int)length, line);
            line += length;
        }
    }
    (void)fputs("  --help\n"
                "  --version\n\n"
                "Each flag can also be set with the environment variable in "
                "parentheses.\n\n"
                "Exit code: 0 if all calls finished after SIGTERM or SIGINT, 2 "
                "for a usage\n"
                "error, 1 for any other error.\n",
                out);
}
