/*
 * kvctl lease: grant, renew, show and revoke leases by hand.
 */
#include "kvctl/keeper.h"
#include "kvctl/lease_calls.h"

#include <stdio.h>
#include <string.h>

static bool once;

static int
grant(struct cli *cli, uint64_t ttl_ms)
{
    const Kv__V1__LeaseGrantReply *reply;
    uint64_t sent_ms;
    int exit_code = kvctl_lease_grant(cli, (uint32_t)ttl_ms, &sent_ms, &reply);

    return exit_code != 0
               ? exit_code
               : kvctl_print(cli, reply, "%llu", (unsigned long long)reply->id);
}

static int
revoke(struct cli *cli, uint64_t id)
{
    const Kv__V1__LeaseRevokeReply *reply;
    int exit_code = kvctl_lease_revoke(cli, id, &reply);

    if (exit_code != 0) {
        return exit_code;
    }
    if (reply == NULL) {
        (void)cli_fail(cli,
                       "warning: lease %llu has ended, but the number of "
                       "deleted keys is unknown",
                       (unsigned long long)id);
        return 0;
    }
    return kvctl_print(cli, reply, "deleted %llu",
                       (unsigned long long)reply->deleted);
}

static int
get(struct cli *cli, uint64_t id)
{
    const Kv__V1__LeaseGetReply *reply;
    int exit_code = kvctl_lease_get(cli, id, &reply);

    if (exit_code != 0) {
        return exit_code;
    }
    if (cli->json) {
        kvctl_json(reply);
        return 0;
    }
    output_table_begin("WHAT IS");
    output_row_number("ms", reply->ttl_ms);
    output_row_number("ms left", reply->left_ms);
    output_row_number("keys", reply->keys);
    return cli_table_end(cli, 0);
}

static int
report_ended(const struct cli *cli, uint64_t id)
{
    (void)cli_fail(cli, "%s: lease %llu has ended", cli->address,
                   (unsigned long long)id);
    return CLI_EXIT_STATUS + RPCRT_NOT_FOUND;
}

/* Keep a lease alive until it ends or can't be renewed in time. Returns the
 * exit code. */
static int
keep_on(struct cli *cli, uint64_t id, uint32_t ttl_ms, uint64_t requested_ms)
{
    struct kvctl_keeper keeper;
    int exit_code;

    if (!kvctl_keeper_init(&keeper, cli, id, ttl_ms, requested_ms)) {
        return CLI_EXIT_FAILED;
    }
    while (cli_now_ms() < keeper.end_ms) {
        uint64_t next_ms = kvctl_keeper_step(&keeper);
        uint64_t now_ms = cli_now_ms();

        cli_sleep_ms(next_ms > now_ms ? next_ms - now_ms : 0);
    }
    if (keeper.ttl_ms == 0) {
        exit_code = report_ended(cli, id);
    } else {
        (void)cli_fail(cli, "%s: did not answer for the time of lease %llu",
                       cli->address, (unsigned long long)id);
        exit_code = CLI_EXIT_STATUS + RPCRT_UNAVAILABLE;
    }
    kvctl_keeper_fini(&keeper);
    return exit_code;
}

static int
keep(struct cli *cli, uint64_t id)
{
    Kv__V1__LeaseKeepAliveReply kept = KV__V1__LEASE_KEEP_ALIVE_REPLY__INIT;
    uint64_t requested_ms;
    int exit_code = kvctl_lease_renew(cli, id, &requested_ms, &kept.ttl_ms);

    if (exit_code != 0) {
        return exit_code;
    }
    if (kept.ttl_ms == 0) {
        return report_ended(cli, id);
    }
    return once ? kvctl_print(cli, &kept, "ttl_ms %lu",
                              (unsigned long)kept.ttl_ms)
                : keep_on(cli, id, kept.ttl_ms, requested_ms);
}

static int
run(struct cli *cli)
{
    static const struct {
        const char *name;
        enum rpcrt__flag_kind kind; /* how to parse the argument: as a duration
                                       or as an id */
        int (*run)(struct cli *cli, uint64_t number);
    } verbs[] = {{"grant", RPCRT__FLAG_TIME, grant},
                 {"keep", RPCRT__FLAG_NUMBER, keep},
                 {"revoke", RPCRT__FLAG_NUMBER, revoke},
                 {"get", RPCRT__FLAG_NUMBER, get}};
    uint64_t number = 0;
    int exit_code = 0;
    size_t i;

    for (i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (strcmp(cli->argv[0], verbs[i].name) != 0) {
            continue;
        }
        if (!rpcrt__flag_number(cli->argv[1], verbs[i].kind, &number) ||
            (verbs[i].kind == RPCRT__FLAG_TIME && number > CLI_TIME_MAX_MS)) {
            return cli_usage(cli, "%s: can't read '%s'; see --help",
                             cli->argv[0], cli->argv[1]);
        }
        return kvctl_connect(cli, &exit_code) ? verbs[i].run(cli, number)
                                              : exit_code;
    }
    return cli_usage(cli, "grant, keep, revoke or get, not '%s'", cli->argv[0]);
}

static const struct rpcrt__flag flags[] = {
    {"once", NULL, "Renew the lease once and print the time left.",
     RPCRT__FLAG_SWITCH, .target = &once}};

static const char help[] =
    "VERB:  grant TTL   create a lease that lasts TTL "
    "(100ms to a day); print its ID\n"
    "       keep ID     keep it alive until you "
    "interrupt kvctl or the lease ends\n"
    "       revoke ID   end it now and delete its keys\n"
    "       get ID      print the time left\n"
    "Attach a key to a lease with 'put --lease ID'. The "
    "key is deleted when the\n"
    "lease ends. While the leader changes, each verb retries until "
    "--timeout.\n\n"
    "Under a new leader or primary, each lease starts again with its full\n"
    "time. If a retry of revoke finds the lease ended, it succeeds with a\n"
    "warning instead of the number of keys.";

const struct cli_command command_lease =
    CLI_COMMAND("lease", "VERB TTL|ID", "grant, keep, revoke or get a lease",
                .help = help, CLI_FLAGS(flags), .run = run);
