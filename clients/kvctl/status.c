/*
 * kvctl status: print the reply to Inspect, or to Status if the token isn't an
 * operator's or the server lacks Inspect.
 */
#include "kv/v1/maintenance.client.h"
#include "kvctl/kvctl.h"

#include <rpcrt/json.h>
#include <stdio.h>
#include <stdlib.h>

/* -- JSON ------------------------------------------------------------------ */

/* Print a message as the member `name`, in protobuf's JSON mapping. A NULL
 * message is omitted. */
static void
json_message(const char *name, const ProtobufCMessage *message)
{
    const struct rpcrt_json_options options = {.proto_names = true};
    char *text = NULL;

    if (message != NULL &&
        rpcrt_json_print(message, &kv_v1_maintenance_proto, &options, &text,
                         NULL, NULL) == RPCRT_OK) {
        output_json_name(name);
        (void)fputs(text, stdout);
        free(text);
    }
}

static void
json_more(const Kv__V1__InspectReply *reply)
{
    output_json_number("up_ms", reply->up_ms);
    output_json_number("commits", reply->commits);
    output_json_number("sync_p50_us", reply->sync_p50_us);
    output_json_number("sync_p99_us", reply->sync_p99_us);
    output_json_number("sync_max_us", reply->sync_max_us);
    output_json_number("disk_free", reply->disk_free);
    output_json_number("file_size", reply->file_size);
    output_json_number("leases", reply->leases);
    output_json_number("watchers", reply->watchers);
    json_message("member", (const ProtobufCMessage *)reply->member);
    json_message("cache", (const ProtobufCMessage *)reply->cache);
}

/* -- table output ---------------------------------------------------------- */

static void
table_store(const Kv__V1__StatusReply *reply)
{
    output_row_text("engine", reply->engine);
    output_row_text("version", reply->version);
    output_row_text("build", reply->build);
    output_row_text("store id", reply->header->store_id);
    output_row_number("epoch", reply->header->epoch);
    output_row_number("revision", reply->header->revision);
    output_row_number("oldest revision", reply->oldest_revision);
    output_row_number("history", reply->history);
    output_row_number("bytes", reply->size);
    output_row_number("bytes at most", reply->size_max);
    output_row_text("full", reply->full ? "yes" : "no");
    output_row_text("stopped",
                    reply->stopped[0] == '\0' ? "no" : reply->stopped);
}

static void
table_member(const Kv__V1__Member *member)
{
    size_t i;

    output_row_text("role", kv__v1__member__role__name(member->role));
    output_row_text("primary", member->primary);
    output_row_text("trouble",
                    member->trouble[0] == '\0' ? "no" : member->trouble);
    for (i = 0; i < member->n_followers; i++) {
        const Kv__V1__Follower *follower = member->followers[i];

        output_row_text(follower->connected ? "follower" : "follower, away",
                        follower->address);
        output_row_number("  its revision", follower->revision);
    }
}

static void
table_more(const Kv__V1__InspectReply *reply)
{
    output_row_number("seconds up", reply->up_ms / 1000);
    output_row_number("commits", reply->commits);
    output_row_number("median commit, us", reply->sync_p50_us);
    output_row_number("slowest 1 %, us", reply->sync_p99_us);
    output_row_number("slowest, us", reply->sync_max_us);
    output_row_number("file bytes", reply->file_size);
    output_row_number("disk bytes free", reply->disk_free);
    output_row_number("leases", reply->leases);
    output_row_number("watchers", reply->watchers);
    if (reply->member != NULL) {
        table_member(reply->member);
    }
    if (reply->cache != NULL) {
        output_row_number("cache bytes", reply->cache->size);
        output_row_number("cache hits", reply->cache->hits);
        output_row_number("cache misses", reply->cache->misses);
    }
}

/* -- the command ----------------------------------------------------------- */

/* Print the store's status, and the details in `more` unless that is NULL.
 * Returns the exit code. */
static int
print(const struct cli *cli, const Kv__V1__StatusReply *store,
      const Kv__V1__InspectReply *more)
{
    if (cli->json) {
        output_json_begin();
        kvctl_json_members(store);
        if (more != NULL) {
            json_more(more);
        }
        output_json_end_line();
        return 0;
    }
    output_table_begin("WHAT IS");
    output_row_text("address", cli->address);
    table_store(store);
    if (more != NULL) {
        table_more(more);
    }
    return cli_table_end(cli, 0);
}

static int
run(struct cli *cli)
{
    Kv__V1__InspectRequest inspect = KV__V1__INSPECT_REQUEST__INIT;
    Kv__V1__StatusRequest status = KV__V1__STATUS_REQUEST__INIT;
    const Kv__V1__InspectReply *more = NULL;
    const Kv__V1__StatusReply *reply;
    enum rpcrt_code code;
    int exit_code = 0;

    if (!cli_connect(cli, &exit_code)) {
        return exit_code;
    }
    code = kv_maintenance_inspect(cli->call, &inspect, &more);
    if (code == RPCRT_OK && more->store != NULL &&
        more->store->header != NULL) {
        return print(cli, more->store, more);
    }
    if (code != RPCRT_PERMISSION_DENIED && code != RPCRT_UNIMPLEMENTED) {
        return kvctl_call_failed(cli);
    }
    reply = kvctl_invoke(cli, KVCTL_METHOD(STATUS), &status.base, &exit_code);
    return reply == NULL ? exit_code : print(cli, reply, NULL);
}

static const char help[] = "An operator's token is told more.";

const struct cli_command command_status =
    CLI_COMMAND("status", "", "show the status of the store", .help = help,
                .reads = true, .run = run);
