/*
 * Flags of daemons: what is taken, what is refused and how the refusal reads.
 */
#include "common/flags.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct values {
    bool quiet;
    const char *name;
    struct rpcrt__flag_list listen;
    uint64_t number;
    uint64_t bytes;
    uint64_t time;
};

/* Read words like a command line; the error's text is kept. */
static enum rpcrt_code
read_flags(struct values *values, const char *line,
           struct common_error *ret_error, enum common_flags_action *ret_go_on)
{
    const struct rpcrt__flag flags[] = {
        {.name = "quiet", .help = "x", .target = &values->quiet},
        {.name = "name",
         .value = "TEXT",
         .help = "x\ny",
         .kind = RPCRT__FLAG_TEXT,
         .target = &values->name},
        {.name = "listen-at",
         .value = "ADDRESS",
         .help = "x",
         .kind = RPCRT__FLAG_LIST,
         .target = &values->listen},
        {.name = "number",
         .value = "N",
         .help = "x",
         .kind = RPCRT__FLAG_NUMBER,
         .target = &values->number,
         .min = 5,
         .max = 100},
        {.name = "bytes",
         .value = "BYTES",
         .help = "x",
         .kind = RPCRT__FLAG_BYTES,
         .target = &values->bytes,
         .max = UINT64_C(1) << 40},
        {.name = "time",
         .value = "TIME",
         .help = "x",
         .kind = RPCRT__FLAG_MS,
         .target = &values->time,
         .max = 86400000}};
    const struct common_program program = {"prog", "does", flags, 6, NULL};
    static char copy[256];
    char *argv[32] = {copy};
    char *rest = NULL;
    int argc = 1;

    (void)snprintf(copy, sizeof(copy), "%s", line);
    for (argv[argc] = strtok_r(copy, " ", &rest); argv[argc] != NULL;
         argv[argc] = strtok_r(NULL, " ", &rest)) {
        argc++;
    }
    *ret_error = (struct common_error){.text = ""};
    return common_flags_read(&program, argc, argv, ret_error, ret_go_on);
}

static enum rpcrt_code
code_of(const char *line, const char *expected)
{
    struct values values = {.quiet = false};
    struct common_error error;
    enum common_flags_action go_on;
    enum rpcrt_code code = read_flags(&values, line, &error, &go_on);

    cr_expect_not_null(strstr(error.text, expected), "'%s' has no '%s'",
                       error.text, expected);
    return code;
}

Test(flags, set_their_targets)
{
    struct values values = {.number = 7};
    struct common_error error;
    enum common_flags_action go_on = COMMON_HELP;

    cr_assert_eq(read_flags(&values,
                            "--quiet --name a --listen-at x --listen-at=y "
                            "--number=100 --bytes 3M",
                            &error, &go_on),
                 RPCRT_OK, "%s", error.text);
    cr_expect_eq(go_on, COMMON_RUN);
    cr_expect(values.quiet);
    cr_expect_str_eq(values.name, "a");
    cr_expect_eq(values.listen.n_items, 2);
    cr_expect_str_eq(values.listen.items[1], "y");
    cr_expect_eq(values.number, 100);
    cr_expect_eq(values.bytes, 3u << 20);
}

Test(flags, leave_targets_alone_that_are_not_given)
{
    struct values values = {.number = 7, .name = "before"};
    struct common_error error;
    enum common_flags_action go_on;

    cr_assert_eq(read_flags(&values, "", &error, &go_on), RPCRT_OK);
    cr_expect_eq(values.number, 7);
    cr_expect_str_eq(values.name, "before");
}

Test(flags, have_twins_in_the_environment)
{
    struct values values = {.quiet = false};
    struct common_error error;
    enum common_flags_action go_on;

    setenv("PROG_QUIET", "1", 1);
    setenv("PROG_NAME", "from outside", 1);
    setenv("PROG_LISTEN_AT", "x, y z", 1);
    setenv("PROG_NUMBER", "9", 1);
    cr_assert_eq(read_flags(&values, "", &error, &go_on), RPCRT_OK);
    cr_expect(values.quiet);
    cr_expect_str_eq(values.name, "from outside");
    cr_expect_eq(values.listen.n_items, 3);
    cr_expect_eq(values.number, 9);
    values.listen.n_items = 0;
    cr_assert_eq(
        read_flags(&values, "--number 10 --listen-at only", &error, &go_on),
        RPCRT_OK);
    cr_expect_eq(values.number, 10);
    cr_expect_eq(values.listen.n_items, 1);
    cr_expect_str_eq(values.listen.items[0], "only");
    setenv("PROG_NUMBER", "many", 1);
    cr_expect_eq(read_flags(&values, "", &error, &go_on),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_not_null(strstr(error.text, "PROG_NUMBER"), "%s", error.text);
}

Test(flags, can_be_empty_only_if_they_are_free_text)
{
    struct values values = {.name = "before", .number = 7};
    struct common_error error;
    enum common_flags_action go_on;

    cr_expect_eq(code_of("--listen-at=", "--listen-at is empty"),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(code_of("--quiet=", "--quiet is empty"),
                 RPCRT_INVALID_ARGUMENT);
    /* An empty variable is an unset one. */
    setenv("PROG_LISTEN_AT", "", 1);
    setenv("PROG_NUMBER", "", 1);
    cr_assert_eq(read_flags(&values, "--name=", &error, &go_on), RPCRT_OK, "%s",
                 error.text);
    cr_expect_str_eq(values.name, "");
    cr_expect_eq(values.listen.n_items, 0);
    cr_expect_eq(values.number, 7);
}

Test(flags, are_refused_by_name)
{
    enum rpcrt_code refused = RPCRT_INVALID_ARGUMENT;

    cr_expect_eq(code_of("--nam x", "'--nam'"), refused);
    cr_expect_eq(code_of("word", "'word'"), refused);
    cr_expect_eq(code_of("-q", "'-q'"), refused);
    cr_expect_eq(code_of("--name", "--name needs a value"), refused);
    cr_expect_eq(code_of("--quiet=no", "not 1, true, 0 or false"), refused);
    cr_expect_eq(code_of("--number 4", "from 5 to 100"), refused);
    cr_expect_eq(code_of("--number 101", "from 5 to 100"), refused);
    cr_expect_eq(code_of("--number 7x", "--number"), refused);
    cr_expect_eq(code_of("--number -7", "--number"), refused);
    cr_expect_eq(code_of("--number 7K", "--number"), refused);
    cr_expect_eq(code_of("--bytes 7X", "--bytes"), refused);
    cr_expect_eq(code_of("--bytes 99999999999999999999", "--bytes"), refused);
    cr_expect_eq(code_of("--bytes 18014398509481985K", "--bytes"), refused);
}

/* The value may be a secret, and a daemon's standard error is its log. */
Test(flags, that_are_unknown_are_refused_without_their_value)
{
    struct values values = {0};
    struct common_error error;
    enum common_flags_action go_on;

    cr_expect_eq(read_flags(&values, "--token=secret", &error, &go_on),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_str_eq(error.text, "unknown argument '--token'; see --help");
}

Test(flags, know_suffixes_of_bytes)
{
    struct values values = {.quiet = false};
    struct common_error error;
    enum common_flags_action go_on;

    cr_assert_eq(read_flags(&values, "--bytes 2GiB", &error, &go_on), RPCRT_OK);
    cr_expect_eq(values.bytes, UINT64_C(2) << 30);
    cr_assert_eq(read_flags(&values, "--bytes 1t", &error, &go_on), RPCRT_OK);
    cr_expect_eq(values.bytes, UINT64_C(1) << 40);
    cr_assert_eq(read_flags(&values, "--bytes 17", &error, &go_on), RPCRT_OK);
    cr_expect_eq(values.bytes, 17);
}

Test(flags, know_units_of_time)
{
    struct values values = {.quiet = false};
    struct common_error error;
    enum common_flags_action go_on;

    cr_assert_eq(read_flags(&values, "--time 1500", &error, &go_on), RPCRT_OK);
    cr_expect_eq(values.time, 1500);
    cr_assert_eq(read_flags(&values, "--time 90s", &error, &go_on), RPCRT_OK);
    cr_expect_eq(values.time, 90000);
    cr_assert_eq(read_flags(&values, "--time 1d", &error, &go_on), RPCRT_OK);
    cr_expect_eq(values.time, 86400000);
    cr_expect_eq(code_of("--time 25h", "a time like"), RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(code_of("--time 5x", "--time"), RPCRT_INVALID_ARGUMENT);
}

Test(flags, leave_help_and_version_to_the_program)
{
    struct values values = {.quiet = false};
    struct common_error error;
    enum common_flags_action go_on = COMMON_RUN;

    cr_assert_eq(read_flags(&values, "--wrong --help", &error, &go_on),
                 RPCRT_OK);
    cr_expect_eq(go_on, COMMON_HELP);
    cr_assert_eq(read_flags(&values, "--version", &error, &go_on), RPCRT_OK);
    cr_expect_eq(go_on, COMMON_VERSION);
}

Test(flags, are_explained_with_their_variables)
{
    const struct rpcrt__flag flags[] = {
        {.name = "quiet", .help = "Say nothing."},
        {.name = "listen-at", .value = "ADDRESS", .help = "There.\nOr there."}};
    const struct common_program program = {"prog", "does", flags, 2, NULL};
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    cr_assert_not_null(out);
    common_flags_help(&program, out);
    (void)fclose(out);
    cr_expect_not_null(strstr(text, "\n  --quiet  (PROG_QUIET)\n"
                                    "        Say nothing.\n"
                                    "  --listen-at ADDRESS  (PROG_LISTEN_AT)\n"
                                    "        There.\n        Or there.\n"),
                       "%s", text);
    free(text);
}

Test(flags, of_the_environment_are_on_or_off_and_nothing_between)
{
    struct values values = {.quiet = true};
    struct common_error error;
    enum common_flags_action go_on;

    setenv("PROG_QUIET", "false", 1);
    cr_assert_eq(read_flags(&values, "", &error, &go_on), RPCRT_OK);
    cr_expect_not(values.quiet);
    setenv("PROG_QUIET", "true", 1);
    cr_assert_eq(read_flags(&values, "", &error, &go_on), RPCRT_OK);
    cr_expect(values.quiet);
    setenv("PROG_QUIET", "no", 1);
    cr_expect_eq(code_of("", "PROG_QUIET: 'no' is not 1, true"),
                 RPCRT_INVALID_ARGUMENT);
}

Test(flags, that_are_misspelt_in_the_environment_are_named)
{
    static const struct rpcrt__flag flags[] = {
        {"history", "N", "", RPCRT__FLAG_NUMBER, .target = NULL},
        {"admin-port", "N", "", RPCRT__FLAG_NUMBER, .target = NULL}};
    /* The last ones are of a service "prog" in Kubernetes, and of one "prog-main". */
    static const char *const others[] = {
        "PROG_HISTORY",           "PROG_ADMIN_PORT",
        "PROGRAM_HISTROY",        "PROG_PORT",
        "PROG_PORT_7001_TCP",     "PROG_PORT_7001_TCP_ADDR",
        "PROG_SERVICE_HOST",      "PROG_SERVICE_PORT_GRPC",
        "PROG_MAIN_SERVICE_HOST", "PROG_MAIN_PORT_53_UDP_PROTO"};
    const struct common_program program = {"prog", "does", flags, 2, NULL};
    char name[RPCRT__FLAG_VARIABLE_SIZE];
    size_t at = 0;
    size_t i;

    for (i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        setenv(others[i], "1", 1);
    }
    cr_expect_null(common_flags_misspelt(&program, &at, name), "%s", name);
    setenv("PROG_HISTROY", "5", 1);
    at = 0;
    cr_assert_not_null(common_flags_misspelt(&program, &at, name));
    cr_expect_str_eq(name, "PROG_HISTROY");
    cr_expect_null(common_flags_misspelt(&program, &at, name));
}
