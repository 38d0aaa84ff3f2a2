/*
 * kvctl doctor: what is wrong with a server, in plain words, or that all is
 * well.
 */
#include "kvctl/findings.h"
#include "kv/v1/cluster.client.h"
#include "kv/v1/maintenance.client.h"
#include "kvctl/kvctl.h"

#include <stdio.h>
#include <unistd.h>

/* Nobody need be woken. */
#define EXIT_SLOW 3

static void
print_json(const struct kvctl_findings *findings)
{
    size_t i;

    output_json_begin();
    output_json_bool("well", findings->n_items == 0);
    output_json_list_begin("findings");
    for (i = 0; i < findings->n_items; i++) {
        output_json_begin();
        output_json_text("what", findings->items[i].what);
        output_json_text("text", findings->items[i].text);
        output_json_end();
    }
    output_json_list_end();
    output_json_end_line();
}

static void
print_lines(const struct kvctl_findings *findings)
{
    size_t i;

    for (i = 0; i < findings->n_items; i++) {
        (void)puts(findings->items[i].text);
    }
    if (findings->n_items == 0) {
        (void)puts("All is well.");
    }
}

/* A call to the server has got no answer. */
static void
silence_judge(const struct cli *cli, struct rpcrt_call *call,
              struct kvctl_findings *findings)
{
    char text[CLI_FAILURE_SIZE];

    cli_failure_text(cli, call, text);
    if (rpcrt_call_origin(call) == RPCRT_ORIGIN_HANDLER) {
        kvctl_findings_add(findings, "store-away",
                           "The server runs, but can't reach the store "
                           "behind it: %.400s. See whether that runs.",
                           text);
    } else {
        kvctl_findings_add(findings, "no-answer",
                           "The server does not answer: %.400s. See "
                           "whether it runs, and what its log says.",
                           text);
    }
}

/* What the leader says, if there is one. */
static bool
leader_ask(struct rpcrt_call *call, const Kv__V1__ClusterState **ret_state)
{
    const Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;

    return kv_cluster_get_cluster(call, &request, ret_state) == RPCRT_OK &&
           kvctl_cluster_is_whole(*ret_state);
}

/* Ask about the cluster that the server is a member of, if it is one: itself,
 * and the leader. False: the reason has been printed. */
static bool
cluster_judge(const struct cli *cli, struct kvctl_findings *findings)
{
    Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;
    const Kv__V1__ClusterState *own = NULL;
    const Kv__V1__ClusterState *state = NULL;
    struct rpcrt_call *calls[2] = {NULL, NULL};
    bool ok = cli_call_new(cli, &calls[0]) && cli_call_new(cli, &calls[1]);
    enum rpcrt_code code;

    request.alone = true;
    code =
        ok ? kv_cluster_get_cluster(calls[0], &request, &own) : RPCRT_CANCELLED;
    if (code == RPCRT_UNAVAILABLE || code == RPCRT_DEADLINE_EXCEEDED) {
        silence_judge(cli, calls[0], findings);
    } else if (code == RPCRT_OK && kvctl_cluster_is_whole(own)) {
        if (!leader_ask(calls[1], &state) ||
            (own->n_members > 0 && kvctl_findings_may_pass(state) &&
             sleep(1) == 0 && !leader_ask(calls[1], &state))) {
            state = own;
        }
        kvctl_findings_cluster(own, state, findings);
    }
    rpcrt_call_free(calls[0]);
    rpcrt_call_free(calls[1]);
    return ok;
}

static int
run(struct cli *cli)
{
    Kv__V1__InspectRequest request = KV__V1__INSPECT_REQUEST__INIT;
    const Kv__V1__InspectReply *reply = NULL;
    struct kvctl_findings findings = {.n_items = 0};
    enum rpcrt_code code;
    int exit_code = 0;

    if (!cli_connect(cli, &exit_code)) {
        return exit_code;
    }
    code = kv_maintenance_inspect(cli->call, &request, &reply);
    if (code == RPCRT_UNAVAILABLE || code == RPCRT_DEADLINE_EXCEEDED) {
        silence_judge(cli, cli->call, &findings);
    } else if (code != RPCRT_OK) {
        return cli_call_failed(cli);
    } else if (reply->store == NULL || reply->store->header == NULL) {
        return kvctl_no_header(cli);
    } else {
        kvctl_findings_make(reply, &findings);
        if (!cluster_judge(cli, &findings)) {
            return CLI_EXIT_FAILED;
        }
    }
    (cli->json ? print_json : print_lines)(&findings);
    return findings.n_items == 0                ? 0
           : kvctl_findings_are_slow(&findings) ? EXIT_SLOW
                                                : CLI_EXIT_FAILED;
}

static const char help[] = "Prints one line per finding, the most important "
                           "first. The exit code is 0 if\n"
                           "all is well, 3 if everything works but is slow, "
                           "and 1 otherwise. Requires an\n"
                           "operator's token.";

const struct cli_command command_doctor =
    CLI_COMMAND("doctor", "", "diagnose problems and suggest fixes",
                .help = help, .reads = true, .run = run);
