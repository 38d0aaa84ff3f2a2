/*
 * kvctl's connection and calls. Given several servers, kvctl chooses one by
 * probing them with health checks and, for most commands, a read.
 */
#include "kvctl/kvctl.h"
#include "text/scheme.h"

#include <rpcrt/health.h>
#include <stdio.h>
#include <string.h>

#define PROBE_TIMEOUT_MS 2000u

unsigned
kvctl_list_count(const char *list)
{
    unsigned n = 1;

    while (list != NULL && (list = strchr(list, ',')) != NULL) {
        list++;
        n++;
    }
    return n;
}

/* A server without a scheme has the scheme of the server before it. */
bool
kvctl_list_rotate(const char *list, char ret_list[KVCTL_LIST_SIZE])
{
    size_t first = strcspn(list, ",");
    const char *rest = list + first + 1 + strspn(list + first + 1, " ");
    size_t scheme =
        rpcrt__scheme_size(rest) == 0 ? rpcrt__scheme_size(list) : 0;

    return snprintf(ret_list, KVCTL_LIST_SIZE, "%.*s%s,%.*s", (int)scheme, list,
                    rest, (int)first, list) < (int)KVCTL_LIST_SIZE;
}

/* Return true if the server reports NOT_SERVING for the health service
 * `name`. */
static bool
is_not_serving(const struct cli *cli, const char *name)
{
    enum rpcrt_health_status status = RPCRT_HEALTH_UNKNOWN;
    struct rpcrt_call *call = NULL;
    bool out = false;

    if (rpcrt_call_new(cli->channel, PROBE_TIMEOUT_MS, &call) == RPCRT_OK) {
        out = rpcrt_health_check(call, name, &status) == RPCRT_OK &&
              status == RPCRT_HEALTH_NOT_SERVING;
    }
    rpcrt_call_free(call);
    return out;
}

/* Return true if the server rejects a read of `state` as UNAVAILABLE. A replica
 * may be ready, yet unable to read the latest state or accept writes. The probe
 * reads an arbitrary key, which changes nothing. */
static bool
is_behind(const struct cli *cli, const struct kvctl_state *state)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply = NULL;
    bool behind;

    request.key = (ProtobufCBinaryData){1, (uint8_t[]){'-'}};
    request.keys_only = true;
    kvctl_state_apply(state, &request);
    rpcrt_call_set_timeout(cli->call, PROBE_TIMEOUT_MS);
    behind = kv_range(cli->call, &request, &reply) == RPCRT_UNAVAILABLE &&
             rpcrt_call_origin(cli->call) == RPCRT_ORIGIN_HANDLER;
    rpcrt_call_set_timeout(cli->call, (uint32_t)cli->timeout_ms);
    return behind;
}

enum rank { UNUSABLE, USABLE, FIT };

/* Probe the first server. Its fitness counts only for the latest state, because
 * a replica is never fit. */
static enum rank
server_rank(const struct cli *cli, const struct kvctl_state *state)
{
    bool latest =
        state != NULL && state->revision == 0 && state->max_age_ms == 0;

    if (is_not_serving(cli, "readiness") ||
        (state != NULL && is_behind(cli, state))) {
        return UNUSABLE;
    }
    return latest && is_not_serving(cli, "fitness") ? USABLE : FIT;
}

/* Choose the first fit server, or else the first usable one. If there is none,
 * the list ends up in its original order, and the first server's error is what
 * the user sees. */
bool
kvctl_connect_state(struct cli *cli, const struct kvctl_state *state,
                    int *ret_exit)
{
    static char lists[2][KVCTL_LIST_SIZE];
    unsigned n = kvctl_list_count(cli->address);
    enum rank best = UNUSABLE;
    unsigned last = n == 1 ? 0 : n; /* the rotation at which to stop */
    unsigned i;

    for (i = 0; cli_connect(cli, ret_exit); i++) {
        char *list = lists[i % 2];
        enum rank rank = i < n && n > 1 ? server_rank(cli, state) : UNUSABLE;

        if (rank > best) {
            best = rank;
            last = rank == FIT ? i : n + i;
        }
        if (i == last || !kvctl_list_rotate(cli->address, list)) {
            return true;
        }
        cli_disconnect(cli);
        cli->address = list;
    }
    return false;
}

bool
kvctl_connect(struct cli *cli, int *ret_exit)
{
    static const struct kvctl_state latest;

    return kvctl_connect_state(cli, &latest, ret_exit);
}

bool
kvctl_connect_any(struct cli *cli, int *ret_exit)
{
    return kvctl_connect_state(cli, NULL, ret_exit);
}

bool
kvctl_connect_next(const struct cli *cli, char list[KVCTL_LIST_SIZE],
                   struct cli *ret_next)
{
    char before[KVCTL_LIST_SIZE];
    int exit_code;

    (void)snprintf(before, sizeof(before), "%s",
                   list[0] == '\0' ? cli->address : list);
    if (strchr(before, ',') == NULL || !kvctl_list_rotate(before, list)) {
        (void)snprintf(list, KVCTL_LIST_SIZE, "%s", before);
    }
    *ret_next = cli_for(cli, list);
    return cli_connect(ret_next, &exit_code);
}

int
kvctl_no_header(const struct cli *cli)
{
    return cli_fail(cli, "%s: the server sent no header", cli->address);
}

int
kvctl_call_failed(const struct cli *cli)
{
    return rpcrt_call_code(cli->call) == RPCRT_OK ? kvctl_no_header(cli)
                                                  : cli_call_failed(cli);
}

const void *
kvctl_invoke(struct cli *cli, const struct rpcrt_method *method,
             const ProtobufCMessage *request, int *ret_exit)
{
    const ProtobufCMessage *reply = NULL;
    const void *const *header;

    if (cli->call == NULL && !kvctl_connect(cli, ret_exit)) {
        return NULL;
    }
    if (rpcrt_call_unary(cli->call, method, request, &reply) == RPCRT_OK) {
        header = (const void *)((const uint8_t *)reply +
                                method->reply->fields[0].offset);
        if (*header != NULL) {
            *ret_exit = 0;
            return reply;
        }
    }
    *ret_exit = kvctl_call_failed(cli);
    return NULL;
}
