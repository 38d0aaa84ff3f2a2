/*
 * kvctl check: make a server verify all of its stored data.
 */
#include "kv/v1/maintenance.client.h"
#include "kvctl/kvctl.h"
#include "lib/progress.h"

#include <stdio.h>

static void
print_found(const struct cli *cli, const Kv__V1__CheckReply *reply)
{
    size_t i;

    if (cli->json) {
        output_json_begin();
        output_json_number("versions", reply->versions);
        output_json_number("bytes", reply->bytes);
        output_json_list_begin("damages");
        for (i = 0; i < reply->n_damages; i++) {
            output_json_string(reply->damages[i]);
        }
        output_json_list_end();
        output_json_end_line();
        return;
    }
    for (i = 0; i < reply->n_damages; i++) {
        output_line(reply->damages[i]);
    }
    if (reply->n_damages == 0) {
        (void)printf("%llu versions of keys, all as they were written\n",
                     (unsigned long long)reply->versions);
    }
}

static int
run(struct cli *cli)
{
    Kv__V1__CheckRequest request = KV__V1__CHECK_REQUEST__INIT;
    const Kv__V1__CheckReply *reply = NULL;
    struct progress progress;
    uint64_t versions = 0;
    bool intact = false;
    int exit_code = 0;

    if (!kvctl_connect_any(cli, &exit_code)) {
        return exit_code;
    }
    /* A large store can take arbitrarily long, so the call has no timeout. */
    rpcrt_call_set_timeout(cli->call, 0);
    kv_maintenance_check_open(cli->call, &request);
    progress_begin(&progress, cli->program, PROGRESS_UNKNOWN);
    while (kv_maintenance_check_next(cli->call, &reply)) {
        progress_add(&progress, (size_t)(reply->versions - versions));
        versions = reply->versions;
        if (reply->last) {
            progress_clear(&progress);
            print_found(cli, reply);
            intact = reply->n_damages == 0;
        }
    }
    if (kv_maintenance_check_finish(cli->call) != RPCRT_OK) {
        progress_clear(&progress);
        return cli_call_failed(cli);
    }
    return intact ? 0 : CLI_EXIT_FAILED;
}

static const char help[] =
    "Reads all data and verifies its checksums while the server keeps running. "
    "The\n"
    "exit code is 1 if any data is damaged. Requires an operator's token.";

const struct cli_command command_check =
    CLI_COMMAND("check", "", "verify the store and its history", .help = help,
                .reads = true, .run = run);
