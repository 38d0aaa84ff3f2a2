/*
 * kvctl compact: discard a store's history.
 */
#include "kv/v1/maintenance.client.h"
#include "kvctl/kvctl.h"

static int
run(struct cli *cli)
{
    Kv__V1__CompactRequest request = KV__V1__COMPACT_REQUEST__INIT;
    const Kv__V1__CompactReply *reply;
    int exit_code = 0;

    if (cli->argc > 0) {
        if (!kvctl_number_read(cli->argv[0], &request.revision) ||
            request.revision == 0) {
            return cli_usage(cli, "'%s' is no revision", cli->argv[0]);
        }
    }
    if (!kvctl_connect_any(cli, &exit_code)) {
        return exit_code;
    }
    reply = kvctl_invoke(cli, KVCTL_MAINTENANCE(COMPACT), &request.base,
                         &exit_code);
    if (reply == NULL) {
        return exit_code;
    }
    if (reply->oldest_revision < reply->wanted_revision) {
        (void)cli_fail(
            cli,
            "warning: stopped short of revision %llu, because a "
            "snapshot, a replica or a paged read still needs the "
            "history. Try again in 10 s, or when the snapshot has ended",
            (unsigned long long)reply->wanted_revision);
    }
    return kvctl_print(cli, reply, "oldest revision %llu",
                       (unsigned long long)reply->oldest_revision);
}

static const char help[] =
    "REVISION (by default the latest) becomes the oldest revision that you can "
    "read.\n"
    "Watches can start from the next one. It warns if a reader holds some of "
    "the\n"
    "history back. The store reuses the space, but its file doesn't shrink.\n"
    "Requires an operator's token.";

const struct cli_command command_compact =
    CLI_COMMAND("compact", "[REVISION]", "discard the history before REVISION",
                .help = help, .run = run);
