/*
 * rpcctl: a command-line client for any server. Each command has its own file,
 * which ends with the definition of command_NAME.
 */
#include "rpcctl/rpcctl.h"

#include <stdlib.h>
#include <string.h>

static const struct cli_command *const commands[] = {
    &command_ls,   &command_describe, &command_template,
    &command_call, &command_ui,       &command_health,
    &command_load, &command_trace,    &command_completion};

static const struct rpcrt__flag all_flags[] = {
    {"descriptors", "FILE",
     "Read types from FILE instead of using server reflection.\n"
     "                       Create it with protoc --include_imports\n"
     "                       --include_source_info --descriptor_set_out=FILE "
     "...",
     RPCRT__FLAG_TEXT, .target = &rpcctl_common.descriptors},
    {"H", "'KEY: VALUE'",
     "Send metadata as typed; can be repeated for other keys.",
     RPCRT__FLAG_LIST, .target = &rpcctl_common.headers},
    {"metadata", "'KEY: VALUE'",
     "Like -H, but a repeated KEY sends all its values, and\n"
     "                       VALUE is base64 if KEY ends in -bin.",
     RPCRT__FLAG_LIST, .target = &rpcctl_common.metadata},
    {"deadline", "TIME",
     "Like --timeout, but for streams too: without it they have\n"
     "                       no limit.",
     RPCRT__FLAG_TIME, &rpcctl_common.deadline_ms, 1, CLI_TIME_MAX_MS},
    {"reply-size-max", "BYTES", "Accept replies up to this size (4M).",
     RPCRT__FLAG_BYTES, .target = &rpcctl_common.reply_size_max},
    {"v", NULL, "Print metadata, sizes and times to standard error.",
     RPCRT__FLAG_SWITCH, .target = &rpcctl_common.verbose}};

int
main(int argc, char **argv)
{
    struct cli cli = {
        .program = "rpcctl",
        .summary = "call any RPC server from the command line",
        .examples = "  rpcctl http://127.0.0.1:8080 ls -l\n"
                    "  rpcctl http://127.0.0.1:8080 describe ListPets\n"
                    "  rpcctl http://127.0.0.1:8080 call ListPets species=cat",
        .commands = commands,
        .n_commands = sizeof(commands) / sizeof(commands[0]),
        .flags = all_flags,
        .n_flags = sizeof(all_flags) / sizeof(all_flags[0]),
        .address_first = true,
        .token_help =
            "Send the first line of FILE as \"authorization: Bearer\"."};
    /* cli_main() reorders argv, and a hint needs it as it was typed. */
    char **typed = calloc((size_t)argc + 1, sizeof *typed);
    int exit_code;

    if (typed != NULL) {
        memcpy(typed, argv, (size_t)argc * sizeof *typed);
    }
    rpcctl_interrupt_begin();
    exit_code = cli_main(&cli, argc, argv);
    if (exit_code == CLI_EXIT_USAGE && typed != NULL) {
        rpcctl_grpcurl_hint(&cli, argc, typed);
    }
    free(typed);
    return exit_code;
}
