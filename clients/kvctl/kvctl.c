/*
 * kvctl: the command-line client of the key-value server. Each command has its
 * own file, which ends with the definition of command_NAME.
 */
#include "kvctl/kvctl.h"
#include "text/phrases.h"

static const struct cli_command *const commands[] = {
    &command_put,      &command_get,     &command_range,   &command_watch,
    &command_del,      &command_txn,     &command_store,   &command_load,
    &command_lease,    &command_lock,    &command_status,  &command_doctor,
    &command_snapshot, &command_check,   &command_compact, &command_members,
    &command_promote,  &command_cluster, &command_quota,   &command_stored,
    &command_token};

/* Clearer errors for commands that need another kind of server. */
static const struct cli_error_rewrite error_rewrites[] = {
    {RPCRT__SAYS_NO_METHOD "/kv.v1.Cluster/",
     "this server is not in a cluster: use 'kvctl members' for replicas, or "
     "'kvctl status'"},
    {RPCRT__SAYS_NO_METHOD "/kv.v1.Replication/",
     "this server is neither a primary nor a replica: 'kvctl cluster status' "
     "shows members of a cluster, 'kvctl status' any server"}};

int
main(int argc, char **argv)
{
    struct cli cli = {
        .program = "kvctl",
        .summary = "read, write and administer a key-value store",
        .examples = "  export KVCTL_ADDRESS=ipc://kv.socket\n"
                    "  kvctl put colour blue\n"
                    "  kvctl range --prefix col\n"
                    "  kvctl doctor",
        .commands = commands,
        .n_commands = sizeof(commands) / sizeof(commands[0]),
        .error_rewrites = error_rewrites,
        .n_error_rewrites = sizeof(error_rewrites) / sizeof(error_rewrites[0]),
        .token_help =
            "Read the namespace's token from the first line of FILE."};

    return cli_main(&cli, argc, argv);
}
