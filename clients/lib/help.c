#include "lib/help.h"

#include <stdio.h>
#include <string.h>

const char *
cli_env_prefix(const struct cli *cli)
{
    return cli->variables != NULL ? cli->variables : cli->program;
}

bool
cli_has_variable(const struct cli *cli, const struct rpcrt__flag *flag)
{
    if (flag->kind == RPCRT__FLAG_TEXT) {
        return flag->name[1] != '\0';
    }
    return cli->only != NULL || flag->target == &cli->insecure_plaintext;
}

#define TEXT_COLUMN 23 /* the column where a flag's description begins */

static void
print_flags(const struct cli *cli, const struct rpcrt__flag *flags,
            size_t n_flags, bool variables)
{
    char name[RPCRT__FLAG_VARIABLE_SIZE];
    size_t i;

    for (i = 0; i < n_flags; i++) {
        int column = printf("  %s%s%s%s", flags[i].name[1] == '\0' ? "-" : "--",
                            flags[i].name, flags[i].value == NULL ? "" : " ",
                            flags[i].value == NULL ? "" : flags[i].value);

        if (column > TEXT_COLUMN - 2) {
            (void)putchar('\n');
            column = 0;
        }
        (void)printf("%*s%s", TEXT_COLUMN - column, "", flags[i].help);
        if (variables && cli_has_variable(cli, &flags[i])) {
            rpcrt__flag_variable(cli_env_prefix(cli), &flags[i], name);
            (void)printf("\n%*s(%s)", TEXT_COLUMN, "", name);
        }
        (void)putchar('\n');
    }
}

static void
print_command(const struct cli *cli)
{
    const struct cli_command *command = cli->command;

    (void)printf("%s %s %s\n\n%s\n", cli->program, command->name,
                 command->arguments, command->summary);
    if (command->help != NULL) {
        (void)printf("\n%s\n", command->help);
    }
    if (command->n_flags > 0) {
        (void)printf("\n");
        print_flags(cli, command->flags, command->n_flags, false);
    }
    (void)printf("\nFlags of all commands: %s --help\n", cli->program);
}

static void
print_title(const struct cli *cli)
{
    (void)printf("%s: %s\n\n", cli->program, cli->summary);
    if (cli->examples != NULL) {
        (void)printf("Examples:\n%s\n\n", cli->examples);
    }
}

/* Print the help for a program that has no commands. */
static void
print_only(const struct cli *cli, const struct cli_flags *common)
{
    print_title(cli);
    (void)printf("Usage: %s [FLAG]...%s\n\n"
                 "Flags (environment variables in parentheses):\n",
                 cli->program, cli->only->arguments);
    print_flags(cli, cli->only->flags, cli->only->n_flags, true);
    print_flags(cli, common->items, common->n, false);
    if (cli->only->help != NULL) {
        (void)printf("\n%s\n", cli->only->help);
    }
    (void)printf("\n"
                 "Exit code: 0 on success, 2 for a usage error, 1 for any "
                 "other error.\n");
}

void
cli_help_print(const struct cli *cli, const struct cli_flags *common)
{
    int width = 7;
    size_t i;

    if (cli->only != NULL) {
        print_only(cli, common);
        return;
    }
    if (cli->command != NULL) {
        print_command(cli);
        return;
    }
    for (i = 0; i < cli->n_commands; i++) {
        int length = (int)strlen(cli->commands[i]->name);

        width = length > width ? length : width;
    }
    print_title(cli);
    (void)printf("Usage: %s %s[FLAG]... COMMAND [FLAG]... "
                 "[ARGUMENT]...\n\nCommands:\n",
                 cli->program, cli->address_first ? "[ADDRESS] " : "");
    for (i = 0; i < cli->n_commands; i++) {
        const struct cli_command *command = cli->commands[i];

        (void)printf("  %-*s %-27s %s\n", width, command->name,
                     command->arguments, command->summary);
    }
    (void)printf("\n"
                 "Flags (environment variables in parentheses):\n");
    print_flags(cli, common->items, common->n, true);
    (void)printf("\n"
                 "Exit code: 0 on success, 64 + the status code if a call "
                 "failed, 2 for a usage\n"
                 "error, 1 for any other error.\n");
}
