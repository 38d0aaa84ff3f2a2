/*
 * kvctl cluster: create a Raft cluster, change its members, and show their
 * state.
 */
#include "kv/v1/cluster.client.h"
#include "kvctl/findings.h"
#include "kvctl/join.h"
#include "kvctl/kvctl.h"
#include "text/service_phrases.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WATCH_S 1
/* How long to wait after a leader change for all members to report to the new
 * leader, and the interval between polls. */
#define SETTLE_MS 3000u
#define SETTLE_POLL_MS 50

static bool replace;

/* -- output ---------------------------------------------------------------- */

static const char *
role_of(const Kv__V1__ClusterState *state, const Kv__V1__ClusterMember *member)
{
    return member->id == state->leader ? "leader"
           : member->voter             ? "follower"
                                       : "learner";
}

static void
member_json(const Kv__V1__ClusterState *state,
            const Kv__V1__ClusterMemberState *member)
{
    char id[17];

    (void)snprintf(id, sizeof(id), "%016" PRIx64, member->member->id);
    output_json_begin();
    output_json_text("id", id);
    output_json_text("address", member->member->address);
    output_json_text("role", role_of(state, member->member));
    output_json_number("match", member->match);
    output_json_number("applied", member->applied);
    output_json_number("heard_ms", member->heard_ms);
    output_json_number("sync_p50_us", member->sync_p50_us);
    output_json_number("sync_p99_us", member->sync_p99_us);
    output_json_bool("full", member->full);
    output_json_number("still_ms", member->still_ms);
    output_json_number("regain", member->regain);
    output_json_text("twin", member->twin);
    output_json_end();
}

static int
state_json(const Kv__V1__ClusterState *state)
{
    char id[17];
    size_t i;

    output_json_begin();
    (void)snprintf(id, sizeof(id), "%016" PRIx64, state->leader);
    output_json_text("leader", state->leader == 0 ? "" : id);
    output_json_number("term", state->term);
    output_json_number("first", state->first);
    output_json_number("last", state->last);
    output_json_number("committed", state->committed);
    output_json_bool("changing", state->changing);
    output_json_bool("full", state->full);
    output_json_text("stopped", state->stopped);
    output_json_list_begin("members");
    for (i = 0; i < state->n_members; i++) {
        member_json(state, state->members[i]);
    }
    output_json_list_end();
    output_json_end_line();
    return 0;
}

static void
member_row(const Kv__V1__ClusterState *state,
           const Kv__V1__ClusterMemberState *member)
{
    char text[64];

    (void)snprintf(text, sizeof(text), "%016" PRIx64, member->member->id);
    output_table_text(text);
    output_table_text(member->member->address);
    output_table_text(role_of(state, member->member));
    output_table_number(member->match);
    output_table_number(member->applied);
    if (member->heard_ms == UINT32_MAX) {
        output_table_text("never");
    } else {
        (void)snprintf(text, sizeof(text), "%u ms", member->heard_ms);
        output_table_text(text);
    }
    (void)snprintf(text, sizeof(text), "%.1f/%.1f ms",
                   member->sync_p50_us / 1000.0, member->sync_p99_us / 1000.0);
    output_table_text(text);
    output_table_text(member->full ? "little" : "enough");
}

static int
state_show(const struct cli *cli, const Kv__V1__ClusterState *state)
{
    size_t i;

    if (!kvctl_cluster_is_valid(state)) {
        return cli_fail(cli, "%s: the server sent no state of a cluster",
                        cli->address);
    }
    if (cli->json) {
        return state_json(state);
    }
    if (state->n_members == 0) {
        printf("%016" PRIx64 " belongs to no cluster yet\n", state->id);
        return 0;
    }
    if (state->stopped[0] != '\0') {
        printf("%016" PRIx64 " has stopped: ", state->id);
        output_line(state->stopped);
    }
    if (state->leader == 0) {
        puts("nobody leads");
    }
    output_table_begin("ID ADDRESS ROLE LOG STORE HEARD SYNC ROOM");
    for (i = 0; i < state->n_members; i++) {
        member_row(state, state->members[i]);
    }
    if (!output_table_end()) {
        return cli_fail(cli, "no memory");
    }
    if (isatty(STDOUT_FILENO) == 1) {
        printf("term %" PRIu64 ", committed up to %" PRIu64 "%s%s\n",
               state->term, state->committed,
               state->changing ? "; its members are changing" : "",
               state->full ? "; FULL: writes that need more space fail" : "");
    }
    return 0;
}

/* -- subcommands ----------------------------------------------------------- */

/* A method of the Cluster service, by name. */
#define METHOD(name) (&kv_cluster_rpc.methods[KV_CLUSTER_METHOD_##name])

/* Print why the call failed, and what to do if the member knows no leader: its
 * message then names none. Returns the exit code. */
static int
call_failed(const struct cli *cli)
{
    int exit_code = cli_call_failed(cli);

    if (strcmp(rpcrt_call_message(cli->call), KVS_SAYS_NO_LEADER) == 0) {
        (void)cli_fail(cli,
                       "it knows no leader, and an election needs more than "
                       "half of the voters. Start the others. If too many "
                       "are lost for good, follow " KVCTL_MAJORITY_LOST);
    }
    return exit_code;
}

/* Call a method that replies with the cluster's state, and print that state.
 * Returns the exit code. */
static int
invoke_and_show(struct cli *cli, const struct rpcrt_method *method,
                const ProtobufCMessage *request)
{
    const ProtobufCMessage *state = NULL;

    return rpcrt_call_unary(cli->call, method, request, &state) == RPCRT_OK
               ? state_show(cli, (const Kv__V1__ClusterState *)state)
               : call_failed(cli);
}

static int
found(struct cli *cli, const char *argument)
{
    const Kv__V1__FoundRequest request = KV__V1__FOUND_REQUEST__INIT;

    (void)argument;
    return invoke_and_show(cli, METHOD(FOUND), &request.base);
}

static int
add(struct cli *cli, const char *argument)
{
    if (argument == NULL) {
        return cli_usage(cli, "add ADDRESS: who is to join?");
    }
    return kvctl_join(cli, argument, replace, state_show);
}

/* Parse a member id of 16 hexadecimal digits, as `status` prints it. Returns 0
 * for text such as an address. */
static uint64_t
id_read(const char *text)
{
    char *end = NULL;
    uint64_t id = strtoull(text, &end, 16);

    return strlen(text) == 16 && *end == '\0' ? id : 0;
}

static int
remove_member(struct cli *cli, const char *argument)
{
    Kv__V1__RemoveMemberRequest request = KV__V1__REMOVE_MEMBER_REQUEST__INIT;

    if (argument == NULL) {
        return cli_usage(cli, "remove ID: who is to leave?");
    }
    request.id = id_read(argument);
    request.address = argument;
    return invoke_and_show(cli, METHOD(REMOVE_MEMBER), &request.base);
}

/* Print the cluster's state once a leader has heard from all members, or after
 * SETTLE_MS. Returns the exit code. */
static int
settled_show(struct cli *cli)
{
    const Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;
    uint64_t until_ms = cli_now_ms() + SETTLE_MS;
    const Kv__V1__ClusterState *state = NULL;
    enum rpcrt_code code;

    for (;;) {
        rpcrt_call_free(cli->call);
        cli->call = NULL;
        if (!cli_call_new(cli, &cli->call)) {
            return CLI_EXIT_FAILED;
        }
        code = kv_cluster_get_cluster(cli->call, &request, &state);
        if (cli_now_ms() >= until_ms ||
            (code == RPCRT_OK && (!kvctl_cluster_is_valid(state) ||
                                  !kvctl_cluster_is_settling(state)))) {
            return code == RPCRT_OK ? state_show(cli, state)
                                    : cli_call_failed(cli);
        }
        cli_sleep_ms(SETTLE_POLL_MS);
    }
}

static int
transfer(struct cli *cli, const char *argument)
{
    Kv__V1__TransferLeadershipRequest request =
        KV__V1__TRANSFER_LEADERSHIP_REQUEST__INIT;
    const Kv__V1__ClusterState *state = NULL;

    if (argument != NULL) {
        request.id = id_read(argument);
        request.address = argument;
    }
    return kv_cluster_transfer_leadership(cli->call, &request, &state) ==
                   RPCRT_OK
               ? settled_show(cli)
               : call_failed(cli);
}

static int
status(struct cli *cli, const char *argument)
{
    const Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;

    (void)argument;
    return invoke_and_show(cli, METHOD(GET_CLUSTER), &request.base);
}

/* Print the cluster's status every second, until the program is interrupted. */
static int
watch(struct cli *cli, const char *argument)
{
    for (;;) {
        if (isatty(STDOUT_FILENO) && !cli->json) {
            fputs("\033[H\033[2J", stdout);
        }
        (void)status(cli, argument);
        fflush(stdout);
        (void)sleep(WATCH_S);
        rpcrt_call_free(cli->call);
        cli->call = NULL;
        if (!cli_call_new(cli, &cli->call)) {
            return CLI_EXIT_FAILED;
        }
    }
}

static int
run(struct cli *cli)
{
    static const struct {
        const char *name;
        int (*run)(struct cli *cli, const char *argument);
        bool takes_member;
    } verbs[] = {{"found", found, false},         {"add", add, true},
                 {"remove", remove_member, true}, {"transfer", transfer, true},
                 {"status", status, false},       {"watch", watch, false}};
    int exit_code;
    size_t i;

    for (i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (strcmp(cli->argv[0], verbs[i].name) == 0) {
            if (cli->argc > 1 && !verbs[i].takes_member) {
                (void)cli_fail(cli,
                               "warning: '%s' changes nothing: --address names "
                               "the server",
                               cli->argv[1]);
            }
            return kvctl_connect_any(cli, &exit_code)
                       ? verbs[i].run(cli, cli->argc > 1 ? cli->argv[1] : NULL)
                       : exit_code;
        }
    }
    return cli_usage(cli, "unknown subcommand '%s'; see --help", cli->argv[0]);
}

static const struct rpcrt__flag flags[] = {
    {"replace", NULL, "With add: discard the server's own data.",
     RPCRT__FLAG_SWITCH, .target = &replace}};

static const char help[] =
    "VERB:  found              start a cluster with the server at --address "
    "(once)\n"
    "       add ADDRESS        add the server with this client address. Its "
    "store\n"
    "                          is replaced, which needs --replace unless it "
    "is\n"
    "                          empty. Also updates the address of a "
    "member\n"
    "                          that has moved, if the others can't find it. "
    "Waits\n"
    "                          while the server makes progress, up to a "
    "--timeout\n"
    "                          that you give\n"
    "       remove ID          remove a member, even one that is down\n"
    "       transfer [ID]      make another member the leader\n"
    "       status             show all members, as the leader sees them\n"
    "       watch              show the status repeatedly\n"
    "ID is a member's id or address, as status shows them. The columns are: "
    "id, peer\n"
    "address, role, last entry in the log, last entry in the store, time since "
    "the\n"
    "last contact, time of a log write (median and 99th percentile), and "
    "whether\n"
    "space is low. Requires an operator's token.";

const struct cli_command command_cluster =
    CLI_COMMAND("cluster", "VERB [MEMBER]", "administer a Raft cluster",
                .help = help, CLI_FLAGS(flags), .run = run);
