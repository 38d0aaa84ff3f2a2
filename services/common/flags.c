#define _GNU_SOURCE /* for environ */

#include "common/flags.h"
#include "text/suggest.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* -- named pipes ----------------------------------------------------------- */

/* realpath() fails for the pipe of a shell's <(...), which has a writer. */
bool
common_is_named_pipe(const char *path)
{
    char real[PATH_MAX];
    struct stat info;

    return path != NULL && stat(path, &info) == 0 && S_ISFIFO(info.st_mode) &&
           realpath(path, real) != NULL;
}

/* Read --check-files before the other flags. Errors are reported with theirs. */
static bool
has_check_files(const struct common_program *program, int argc, char **argv)
{
    bool is_set = false;
    const struct rpcrt__flag flag = {
        .name = "check-files", .kind = RPCRT__FLAG_SWITCH, .target = &is_set};
    char problem[RPCRT__FLAG_PROBLEM_SIZE];
    bool ok = rpcrt__flag_inherit(&flag, program->name, problem);

    for (int i = 1; ok && i < argc; i++) {
        if (strncmp(argv[i], "--", 2) == 0 &&
            rpcrt__flag_find(&flag, 1, argv[i] + 2) != NULL) {
            ok = rpcrt__flag_take(&flag, argc, argv, &i, problem);
        }
    }
    /* After an error nothing starts, so no pipe is worth waiting for. */
    return is_set || !ok;
}

/* If `value` is a named pipe, set the flag to it without reading it, and return
 * true. Only a server's start finds a writer there: see check_files.h. */
static bool
pipe_skip(const struct rpcrt__flag *flag, const char *value)
{
    if (flag->kind != RPCRT__FLAG_TEXT || !common_is_named_pipe(value)) {
        return false;
    }
    *(const char **)flag->target = value;
    return true;
}

/* -- reading flags --------------------------------------------------------- */

static enum rpcrt_code
variable_read(const struct common_program *program,
              const struct rpcrt__flag *flag, bool skips_pipes,
              struct common_error *ret_error)
{
    char problem[RPCRT__FLAG_PROBLEM_SIZE];
    char name[RPCRT__FLAG_VARIABLE_SIZE];

    rpcrt__flag_variable(program->name, flag, name);
    return (skips_pipes && pipe_skip(flag, getenv(name))) ||
                   rpcrt__flag_inherit(flag, program->name, problem)
               ? RPCRT_OK
               : common_error_set(ret_error, RPCRT_INVALID_ARGUMENT, "%s",
                                  problem);
}

static enum rpcrt_code
argument_read(const struct common_program *program, int argc, char **argv,
              int *i, bool skips_pipes, struct common_error *ret_error)
{
    const char *argument = argv[*i];
    const struct rpcrt__flag *flag =
        strncmp(argument, "--", 2) == 0
            ? rpcrt__flag_find(program->flags, program->n_flags, argument + 2)
            : NULL;
    const char *equals = strchr(argument, '=');
    const char *next = *i + 1 < argc ? argv[*i + 1] : NULL;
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
    if (skips_pipes && pipe_skip(flag, equals != NULL ? equals + 1 : next)) {
        *i += equals == NULL ? 1 : 0;
        return RPCRT_OK;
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
    bool skips_pipes = has_check_files(program, argc, argv);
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
        if (variable_read(program, &program->flags[n], skips_pipes,
                          ret_error) != RPCRT_OK) {
            return ret_error->code;
        }
    }
    for (i = 1; i < argc; i++) {
        if (argument_read(program, argc, argv, &i, skips_pipes, ret_error) !=
            RPCRT_OK) {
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
