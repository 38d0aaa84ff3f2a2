/*
 * kvctl doctor: check each server in --address, and explain in plain words what
 * is wrong. Findings determine the exit code; notes are advice about a store
 * that works.
 */
#include "kvctl/findings.h"
#include "kv/v1/cluster.client.h"
#include "kv/v1/maintenance.client.h"
#include "kvctl/kvctl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The exit code if everything works but is slow, which isn't urgent. */
#define EXIT_SLOW 3

/* The first primary that replied. */
struct primary {
    uint64_t epoch;                      /* 0 if there is none yet */
    char address[KVCTL_ADDRESS_SIZE];    /* as in --address */
    char advertised[KVCTL_ADDRESS_SIZE]; /* as the server names itself */
};

struct report {
    struct kvctl_findings findings;
    struct kvctl_findings notes;
    struct kvctl_findings unreachable; /* servers that gave no usable reply */
    bool any_replied;  /* at least one server gave a usable reply */
    char store_id[40]; /* the store id of the first server that replied, other
                          than an empty replica */
    char store_address[KVCTL_ADDRESS_SIZE];
    struct primary primary;
    uint64_t leader; /* the id of the leader whose view was checked last; 0 if
                        the last view checked wasn't a leader's */
};

static void
print_json_list(const char *name, const struct kvctl_findings *findings)
{
    size_t i;

    output_json_list_begin(name);
    for (i = 0; i < findings->n_items; i++) {
        output_json_begin();
        output_json_text("what", findings->items[i].kind);
        output_json_text("text", findings->items[i].text);
        if (findings->items[i].address[0] != '\0') {
            output_json_text("address", findings->items[i].address);
        }
        output_json_end();
    }
    output_json_list_end();
}

static void
print_json(const struct report *report)
{
    output_json_begin();
    output_json_bool("well", report->findings.n_items == 0);
    print_json_list("findings", &report->findings);
    if (report->notes.n_items > 0) {
        print_json_list("notes", &report->notes);
    }
    output_json_end_line();
}

static void
print_list(const char *label, const struct kvctl_findings *findings)
{
    size_t i;

    for (i = 0; i < findings->n_items; i++) {
        const struct kvctl_finding *item = &findings->items[i];

        (void)printf("%s%s%s", label, item->address,
                     item->address[0] != '\0' ? ": " : "");
        output_line(item->text);
    }
}

static void
print_lines(const struct report *report)
{
    print_list("", &report->findings);
    print_list("Note: ", &report->notes);
    if (report->findings.n_items == 0) {
        (void)puts("All is well.");
    }
}

/* Add a finding for a call that failed because the server, or the store behind
 * it, is unreachable. */
static void
report_no_reply(const struct cli *cli, struct rpcrt_call *call,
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

/* Get the cluster's state, which is the leader's view if there is a leader.
 * Returns false if the call fails or the state is invalid. */
static bool
leader_query(struct rpcrt_call *call, const Kv__V1__ClusterState **ret_state)
{
    const Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;

    return kv_cluster_get_cluster(call, &request, ret_state) == RPCRT_OK &&
           kvctl_cluster_is_valid(*ret_state);
}

/* If the server is a cluster member, check both its own view of the cluster and
 * the leader's. Returns false, after printing the error, if no call can be
 * created. */
static bool
check_cluster(const struct cli *cli, struct report *report)
{
    struct kvctl_findings *findings = &report->findings;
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
        report_no_reply(cli, calls[0], findings);
    } else if (code == RPCRT_OK && kvctl_cluster_is_valid(own)) {
        if (!leader_query(calls[1], &state) ||
            (own->n_members > 0 && kvctl_cluster_is_settling(state) &&
             sleep(1) == 0 && !leader_query(calls[1], &state))) {
            state = own;
        }
        /* Members of a cluster return the same leader's view, so that view
         * isn't checked twice in a row, unless this member is rejected or was
         * removed. */
        if (state->id != report->leader || state->id != state->leader ||
            own->refused[0] != '\0' || own->role == KV__V1__CLUSTER_ROLE__OUT) {
            kvctl_findings_cluster(own, state, findings);
            kvctl_notes_cluster(state, &report->notes);
            report->leader = state->id == state->leader ? state->id : 0;
        }
    }
    rpcrt_call_free(calls[0]);
    rpcrt_call_free(calls[1]);
    return ok;
}

/* Add a finding if a server's store differs from the first server's. An empty
 * replica isn't compared, because it has its own store id until it first
 * reaches its primary. Returns false if it differs. */
static bool
check_store(const Kv__V1__InspectReply *reply, struct report *report)
{
    const Kv__V1__Header *header = reply->store->header;
    const char *id = header->store_id;

    if (header->revision == 0 && reply->member != NULL &&
        reply->member->role == KV__V1__MEMBER__ROLE__REPLICA) {
        return true;
    }
    if (report->store_id[0] == '\0') {
        (void)snprintf(report->store_id, sizeof(report->store_id), "%s", id);
        memcpy(report->store_address, report->findings.address,
               sizeof(report->store_address));
    } else if (strcmp(report->store_id, id) != 0) {
        kvctl_findings_add(
            &report->findings, "other-store",
            "This server has another store (%.39s) than %s (%s), so clients "
            "see other data after a failover. Remove the wrong server from "
            "the list, or take a snapshot of it and let it join the other.",
            id, report->store_address, report->store_id);
        return false;
    }
    return true;
}

/* Add a finding if `member`, which may be NULL, is a second primary. --address
 * may list one server twice, so only what the servers report is compared. */
static void
check_primary(const Kv__V1__Member *member, struct report *report)
{
    struct primary *first = &report->primary;

    if (member == NULL || member->role != KV__V1__MEMBER__ROLE__PRIMARY) {
        return;
    }
    if (first->epoch == 0) {
        first->epoch = member->promised_epoch;
        memcpy(first->address, report->findings.address,
               sizeof(first->address));
        (void)snprintf(first->advertised, sizeof(first->advertised), "%s",
                       member->address);
    } else if (first->epoch != member->promised_epoch ||
               strcmp(first->advertised, member->address) != 0) {
        kvctl_findings_add(
            &report->findings, "two-primaries",
            "Two servers are primaries, and both may take writes: this one in "
            "epoch %llu, and %s in epoch %llu. %s",
            (unsigned long long)member->promised_epoch, first->address,
            (unsigned long long)first->epoch,
            first->epoch == member->promised_epoch
                ? "One runs on a copy of the other's data: stop it."
                : "Stop the one with the lower epoch, and start it with the "
                  "other's address in --replica, or in --of if it has that "
                  "flag. It then follows, and saves its own changes in a "
                  "file.");
    }
}

/* Check the connected server. Returns 0 or the exit code. */
static int
check_server(struct cli *cli, struct report *report)
{
    Kv__V1__InspectRequest request = KV__V1__INSPECT_REQUEST__INIT;
    const Kv__V1__InspectReply *reply = NULL;
    enum rpcrt_code code = kv_maintenance_inspect(cli->call, &request, &reply);
    char text[CLI_FAILURE_SIZE];

    if (code == RPCRT_UNAVAILABLE || code == RPCRT_DEADLINE_EXCEEDED) {
        report_no_reply(cli, cli->call, &report->unreachable);
        return 0;
    }
    if (code != RPCRT_OK && report->any_replied) {
        cli_failure_text(cli, cli->call, text);
        kvctl_findings_add(&report->unreachable, "no-answer",
                           "The server can't be checked: %.400s.", text);
        return 0;
    }
    if (code != RPCRT_OK || reply->store == NULL ||
        reply->store->header == NULL) {
        return kvctl_call_failed(cli);
    }
    report->any_replied = true;
    if (check_store(reply, report)) {
        check_primary(reply->member, report);
    }
    kvctl_findings_make(reply, &report->findings);
    return check_cluster(cli, report) ? 0 : CLI_EXIT_FAILED;
}

/* Connect to the server at `address` and check it. Returns 0 or the exit
 * code. */
static int
check_address(const struct cli *cli, const char *address, struct report *report)
{
    struct cli server = cli_for(cli, address);
    int exit_code = 0;

    if (cli_connect(&server, &exit_code)) {
        exit_code = check_server(&server, report);
    }
    cli_disconnect(&server);
    return exit_code;
}

/* Check each server in --address. Returns 0 or the exit code. */
static int
check_list(const struct cli *cli, struct report *report)
{
    unsigned n = kvctl_list_count(cli->address);
    char lists[2][KVCTL_LIST_SIZE];
    char address[KVCTL_LIST_SIZE];
    const char *list = cli->address;
    int exit_code = 0;
    unsigned i;

    if (n == 1) {
        return check_address(cli, list, report);
    }
    for (i = 0; i < n && exit_code == 0; i++) {
        if (!kvctl_list_rotate(list, lists[i % 2])) {
            return cli_usage(cli, "--address: the list is too long");
        }
        (void)snprintf(address, sizeof(address), "%.*s",
                       (int)strcspn(list, ","), list);
        (void)snprintf(report->findings.address, KVCTL_ADDRESS_SIZE, "%.255s",
                       address);
        memcpy(report->unreachable.address, report->findings.address,
               KVCTL_ADDRESS_SIZE);
        exit_code = check_address(cli, address, report);
        list = lists[i % 2];
    }
    return exit_code;
}

/* Add the unreachable servers to the report. They are only notes if another
 * server replied, because clients can still work; otherwise they are
 * findings. */
static void
unreachable_merge(struct report *report)
{
    struct kvctl_findings *to =
        report->any_replied ? &report->notes : &report->findings;
    size_t i;

    for (i = 0; i < report->unreachable.n_items; i++) {
        const struct kvctl_finding *item = &report->unreachable.items[i];

        memcpy(to->address, item->address, sizeof(to->address));
        kvctl_findings_add(to, item->kind, "%s", item->text);
    }
}

static int
run(struct cli *cli)
{
    struct report *report = calloc(1, sizeof(*report));
    int exit_code;

    if (report == NULL) {
        return cli_fail(cli, "out of memory");
    }
    exit_code = check_list(cli, report);
    if (exit_code == 0) {
        unreachable_merge(report);
        (cli->json ? print_json : print_lines)(report);
        exit_code = report->findings.n_items == 0 ? 0
                    : kvctl_findings_are_slow(&report->findings)
                        ? EXIT_SLOW
                        : CLI_EXIT_FAILED;
    }
    free(report);
    return exit_code;
}

static const char help[] = "Asks every server in --address, and prints one "
                           "line per finding, the most\n"
                           "important first. The exit code is 0 if all is "
                           "well, 3 if everything works but is\n"
                           "slow, and 1 otherwise. Notes don't change it. "
                           "Requires an operator's token.\n\n"
                           "A second primary is a finding, and so is a server "
                           "with another store than\n"
                           "the first. Notes name a cluster of two, which "
                           "survives no failure, and an\n"
                           "address that is silent while another one answers.";

const struct cli_command command_doctor =
    CLI_COMMAND("doctor", "", "diagnose problems and suggest fixes",
                .help = help, .reads = true, .run = run);
