#include "kvctl/lease_calls.h"

#include <signal.h>

#define PAUSE_MS 100u
/* The least time for an attempt, so that the last one still gets the server's
 * error. A follower takes two seconds to give up on a renewal. */
#define ATTEMPT_MS_MIN 3000u

/* -- retrying -------------------------------------------------------------- */

struct attempts {
    uint64_t began_ms;
    bool retried;
};

/* Move to the next of several servers, because this one may be a replica by now,
 * or cut off from its cluster. */
static void
server_switch(struct cli *cli)
{
    static char list[KVCTL_LIST_SIZE];
    struct cli next;

    if (kvctl_list_count(cli->address) > 1 &&
        kvctl_connect_next(cli, list, &next)) {
        cli_disconnect(cli);
        *cli = next;
    }
}

/* Return true if a blocked signal asks us to stop: `kvctl lock` blocks them. */
static bool
is_interrupted(void)
{
    sigset_t pending;

    return sigpending(&pending) == 0 &&
           (sigismember(&pending, SIGINT) || sigismember(&pending, SIGTERM) ||
            sigismember(&pending, SIGHUP) || sigismember(&pending, SIGQUIT));
}

/* Prepare `cli->call` for another attempt. Returns false if its result is
 * final. */
static bool
retry(struct cli *cli, struct attempts *attempts)
{
    uint64_t pause_ms = cli_failure_pause_ms(cli->call, PAUSE_MS);
    uint64_t spent_ms = cli_now_ms() + pause_ms - attempts->began_ms;

    if (rpcrt_call_code(cli->call) != RPCRT_UNAVAILABLE || is_interrupted() ||
        (!attempts->retried && !rpcrt_call_may_have_run(cli->call)) ||
        (cli->timeout_ms != 0 && spent_ms >= cli->timeout_ms)) {
        rpcrt_call_set_timeout(cli->call, (uint32_t)cli->timeout_ms);
        return false;
    }
    attempts->retried = true;
    cli_sleep_ms(pause_ms);
    server_switch(cli);
    if (cli->timeout_ms > ATTEMPT_MS_MIN) {
        uint32_t left_ms = (uint32_t)(cli->timeout_ms - spent_ms);

        rpcrt_call_set_timeout(
            cli->call, left_ms > ATTEMPT_MS_MIN ? left_ms : ATTEMPT_MS_MIN);
    }
    return true;
}

/* -- calls ----------------------------------------------------------------- */

int
kvctl_lease_grant(struct cli *cli, uint32_t ttl_ms, uint64_t *ret_sent_ms,
                  const Kv__V1__LeaseGrantReply **ret_reply)
{
    Kv__V1__LeaseGrantRequest request = KV__V1__LEASE_GRANT_REQUEST__INIT;
    struct attempts attempts = {.began_ms = cli_now_ms()};
    enum rpcrt_code code;

    request.ttl_ms = ttl_ms;
    do {
        *ret_sent_ms = cli_now_ms();
        code = kv_lease_grant(cli->call, &request, ret_reply);
    } while (retry(cli, &attempts));
    return code == RPCRT_OK && (*ret_reply)->header != NULL
               ? 0
               : kvctl_call_failed(cli);
}

int
kvctl_lease_get(struct cli *cli, uint64_t id,
                const Kv__V1__LeaseGetReply **ret_reply)
{
    Kv__V1__LeaseGetRequest request = KV__V1__LEASE_GET_REQUEST__INIT;
    struct attempts attempts = {.began_ms = cli_now_ms()};
    enum rpcrt_code code;

    request.id = id;
    do {
        code = kv_lease_get(cli->call, &request, ret_reply);
    } while (retry(cli, &attempts));
    return code == RPCRT_OK && (*ret_reply)->header != NULL
               ? 0
               : kvctl_call_failed(cli);
}

int
kvctl_lease_renew(struct cli *cli, uint64_t id, uint64_t *ret_sent_ms,
                  uint32_t *ret_ttl_ms)
{
    Kv__V1__LeaseKeepAliveRequest request =
        KV__V1__LEASE_KEEP_ALIVE_REQUEST__INIT;
    struct attempts attempts = {.began_ms = cli_now_ms()};
    enum rpcrt_code code;

    request.id = id;
    do {
        const Kv__V1__LeaseKeepAliveReply *reply = NULL;

        *ret_sent_ms = cli_now_ms();
        *ret_ttl_ms = 0;
        kv_lease_keep_alive_open(cli->call);
        if (kv_lease_keep_alive_send(cli->call, &request) &&
            kv_lease_keep_alive_next(cli->call, &reply)) {
            *ret_ttl_ms = reply->ttl_ms;
        }
        code = kv_lease_keep_alive_finish(cli->call);
    } while (retry(cli, &attempts));
    return code == RPCRT_OK ? 0 : cli_call_failed(cli);
}

int
kvctl_lease_revoke(struct cli *cli, uint64_t id,
                   const Kv__V1__LeaseRevokeReply **ret_reply)
{
    Kv__V1__LeaseRevokeRequest request = KV__V1__LEASE_REVOKE_REQUEST__INIT;
    struct attempts attempts = {.began_ms = cli_now_ms()};
    enum rpcrt_code code;

    request.id = id;
    do {
        code = kv_lease_revoke(cli->call, &request, ret_reply);
    } while (retry(cli, &attempts));
    if (code == RPCRT_NOT_FOUND && attempts.retried) {
        *ret_reply = NULL;
        return 0;
    }
    return code == RPCRT_OK && (*ret_reply)->header != NULL
               ? 0
               : kvctl_call_failed(cli);
}
