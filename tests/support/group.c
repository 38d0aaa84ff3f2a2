/*
 * Processes, links and operators of a group: see group.h.
 */
#include "support/group.h"

#include "common/ids.h"
#include "kv/v1/kv.client.h"
#include "kv/v1/replication.client.h"
#include "rpcproxy/proxy.h"
#include "support/dial.h"
#include "support/evidence.h"
#include "support/preload/trouble.h"

#include <criterion/criterion.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define AWAIT_MS 60000
#define ASK_MS 2000u
/* Of kvctl: members that are away are waited for so long. */
#define OPERATOR_TIMEOUT "2s"
#define ADDRESSES_SIZE 128u

/* -- places ---------------------------------------------------------------- */

/* Where a member or an operator runs. */
static void
place_path(const struct group *group, unsigned place, const char *file,
           char *ret_path, size_t size)
{
    (void)snprintf(ret_path, size, "%s/%s%u/%s", group->folder,
                   place < GROUP_MEMBERS_MAX ? "member" : "operator",
                   place % GROUP_MEMBERS_MAX, file);
}

static bool
place_used(const struct group *group, unsigned place)
{
    return place >= GROUP_MEMBERS_MAX ? group->acknowledge != NULL
                                      : place < group->n_members;
}

void
group_path(const struct group *group, unsigned member, const char *file,
           char *ret_path, size_t size)
{
    char data[64];

    (void)snprintf(data, sizeof(data), "data/%s", file);
    place_path(group, member, data, ret_path, size);
}

unsigned
group_times_logged(const struct group *group, unsigned member, const char *text)
{
    char path[1024];

    place_path(group, member, "log", path, sizeof(path));
    return daemon_lines_count(path, text);
}

void
group_log_await(const struct group *group, unsigned member, const char *text)
{
    while (group_times_logged(group, member, text) == 0) {
        (void)poll(NULL, 0, 20);
    }
}

/* Let a place reach a member. */
static void
link_make(struct group *group, unsigned from, unsigned to)
{
    char listen[DAEMON_ADDRESS_SIZE] = "ipc://";
    char file[32];
    struct proxy_options options = {.listen = listen,
                                    .target = group->members[to].peer_address};
    struct proxy_error error;

    (void)snprintf(file, sizeof(file), "m%u.socket", to);
    place_path(group, from, file, listen + strlen(listen),
               sizeof(listen) - strlen(listen));
    cr_assert_eq(proxy_start(&options, &error, &group->links[from][to]),
                 RPCRT_OK, "%s", error.text);
}

/* The absolute address of a socket of a member. */
static void
address_write(const struct group *group, unsigned member, const char *socket,
              char ret_address[DAEMON_ADDRESS_SIZE])
{
    size_t size = strlen("ipc://");

    (void)snprintf(ret_address, DAEMON_ADDRESS_SIZE, "ipc://");
    place_path(group, member, socket, ret_address + size,
               DAEMON_ADDRESS_SIZE - size);
}

void
group_init(struct group *group, unsigned n_members, const char *acknowledge)
{
    unsigned from;
    unsigned to;

    *group = (struct group){.n_members = n_members, .acknowledge = acknowledge};
    daemon_folder_make(group->folder);
    for (to = 0; to < n_members; to++) {
        address_write(group, to, "own.socket",
                      group->members[to].client_address);
        address_write(group, to,
                      acknowledge == NULL ? "peer.socket" : "own.socket",
                      group->members[to].peer_address);
    }
    for (from = 0; from < GROUP_PLACES; from++) {
        char path[128];

        place_path(group, from, "", path, sizeof(path));
        cr_assert(!place_used(group, from) || mkdir(path, 0700) == 0);
        for (to = 0; to < n_members && place_used(group, from); to++) {
            if (from != to) {
                link_make(group, from, to);
            }
        }
    }
}

void
group_open(struct group *group, unsigned n_members, const char *acknowledge)
{
    unsigned i;

    group_init(group, n_members, acknowledge);
    for (i = 0; i < n_members; i++) {
        group_start(group, i);
    }
    group_await(group, 0);
}

void
group_expect_in_time(const char *what, int64_t took_ms, int64_t limit_ms)
{
    char message[200];

    if (took_ms >= limit_ms) {
        (void)snprintf(message, sizeof(message),
                       "%s took %" PRId64 " ms; the limit is %" PRId64 " ms",
                       what, took_ms, limit_ms);
        evidence_report_late(message);
    }
}

/* Read the latest state. Unlike a health check, that needs a Raft node that works. */
static void
expect_read(const struct group *group, unsigned member)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply = NULL;

    request.key = (ProtobufCBinaryData){1, (uint8_t[]){'k'}};
    DIAL(call, group->members[member].client_address, NULL, AWAIT_MS);
    cr_assert_eq(kv_range(call, &request, &reply), RPCRT_OK,
                 "member %u answers no read: %s", member,
                 rpcrt_call_message(call));
}

void
group_close(struct group *group)
{
    unsigned from;
    unsigned to;

    for (to = 0; to < group->n_members && evidence_is_late(); to++) {
        if (group->members[to].alive) {
            expect_read(group, to);
        }
    }
    for (to = 0; to < group->n_members; to++) {
        if (group->members[to].alive) {
            group_end(group, to, SIGTERM);
        }
    }
    evidence_confirm_health();
    for (from = 0; from < GROUP_PLACES; from++) {
        for (to = 0; to < GROUP_MEMBERS_MAX; to++) {
            proxy_stop(group->links[from][to]);
        }
    }
    daemon_folder_remove(group->folder);
}

/* -- members --------------------------------------------------------------- */

/* The addresses of all but one, as arguments behind a flag each, or as one
 * argument with commas. */
struct others {
    char items[GROUP_MEMBERS_MAX][32];
    char list[ADDRESSES_SIZE];
};

static void
others_fill(const struct group *group, unsigned member, struct others *others)
{
    unsigned i;

    others->list[0] = '\0';
    for (i = 0; i < group->n_members; i++) {
        size_t size = strlen(others->list);

        (void)snprintf(others->items[i], sizeof(others->items[i]),
                       "ipc://m%u.socket", i);
        if (i != member) {
            (void)snprintf(others->list + size, sizeof(others->list) - size,
                           "%s%s", size == 0 ? "" : ",", others->items[i]);
        }
    }
}

/* What a member is to the others, as arguments; returns how many there are. */
static size_t
role_write(const struct group *group, unsigned member,
           const struct others *others, const char **arguments)
{
    size_t n = 0;
    unsigned i;

    if (group->acknowledge == NULL) {
        arguments[n++] = "--engine";
        arguments[n++] = "raft";
        arguments[n++] = "--peer-listen";
        arguments[n++] = "ipc://peer.socket";
        return n;
    }
    arguments[n++] = "--role";
    arguments[n++] = member == 0 ? "primary" : "replica";
    arguments[n++] = member == 0 ? "--ack" : "--of";
    arguments[n++] = member == 0 ? group->acknowledge : others->list;
    for (i = 1; i < group->n_members && member == 0; i++) {
        arguments[n++] = "--replica";
        arguments[n++] = others->items[i];
    }
    return n;
}

void
group_start(struct group *group, unsigned member)
{
    struct group_member *self = &group->members[member];
    const char *arguments[32] = {"--data",           "data",
                                 "--no-auth",        "--listen",
                                 "ipc://own.socket", "--advertise"};
    char folder[128];
    char log[128];
    struct others others;
    struct daemon_options options = {
        .log = log, .folder = folder, .file_size_max = self->file_size_max};
    size_t n = 6;
    unsigned i;

    place_path(group, member, "", folder, sizeof(folder));
    place_path(group, member, "log", log, sizeof(log));
    others_fill(group, member, &others);
    arguments[n++] = others.items[member];
    n += role_write(group, member, &others, &arguments[n]);
    for (i = 0; i < GROUP_FLAGS_MAX && self->flags[i] != NULL; i++) {
        arguments[n++] = self->flags[i];
    }
    self->alive = daemon_start(&self->daemon, "KVD", arguments, &options);
    cr_assert(self->alive, "member %u did not start: see %s", member, log);
}

void
group_end(struct group *group, unsigned member, int signal_number)
{
    struct group_member *self = &group->members[member];
    int status = daemon_end(&self->daemon, signal_number);

    self->alive = false;
    cr_assert(signal_number != SIGTERM ||
                  (WIFEXITED(status) && WEXITSTATUS(status) == 0),
              "member %u ended with status %d", member, status);
    cr_expect(signal_number != SIGKILL || !evidence_is_late(),
              "killing member %u after a missed time limit could hide a hang",
              member);
}

void
group_pause(const struct group *group, unsigned member)
{
    daemon_pause(&group->members[member].daemon);
}

void
group_resume(const struct group *group, unsigned member)
{
    cr_assert_eq(kill(group->members[member].daemon.pid, SIGCONT), 0);
}

static void
state_fill(const Kv__V1__Member *member, struct group_state *state)
{
    size_t i;

    *state = (struct group_state){.primary = member->role ==
                                             KV__V1__MEMBER__ROLE__PRIMARY,
                                  .promised_epoch = member->promised_epoch,
                                  .epoch = member->position->epoch,
                                  .revision = member->position->revision,
                                  .n_orphans = (unsigned)member->n_orphans};
    state->age_ms = member->stale == NULL ? 0 : member->stale->age_ms;
    (void)snprintf(state->trouble, sizeof(state->trouble), "%s",
                   member->trouble);
    for (i = 0; i < member->n_followers; i++) {
        state->n_followers += member->followers[i]->connected ? 1 : 0;
    }
}

/* A connection for one call. */
static struct rpcrt_call *
call_open(const struct group *group, unsigned member,
          struct rpcrt_channel **ret_channel)
{
    struct rpcrt_call *call = NULL;

    cr_assert_eq(rpcrt_channel_new(group->members[member].client_address, NULL,
                                   ret_channel),
                 RPCRT_OK, "%s", rpcrt_last_error());
    cr_assert_eq(rpcrt_call_new(*ret_channel, ASK_MS, &call), RPCRT_OK);
    return call;
}

static void
call_close(struct rpcrt_call *call, struct rpcrt_channel *channel)
{
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
}

bool
group_state(const struct group *group, unsigned member,
            struct group_state *ret_state)
{
    Kv__V1__GetMemberRequest request = KV__V1__GET_MEMBER_REQUEST__INIT;
    const Kv__V1__Member *reply = NULL;
    struct rpcrt_channel *channel = NULL;
    struct rpcrt_call *call = call_open(group, member, &channel);
    bool ok = kv_replication_get_member(call, &request, &reply) == RPCRT_OK;

    if (ok) {
        state_fill(reply, ret_state);
    }
    call_close(call, channel);
    return ok;
}

bool
group_seal(const struct group *group, unsigned member, uint64_t epoch)
{
    Kv__V1__SealRequest request = KV__V1__SEAL_REQUEST__INIT;
    const Kv__V1__Member *reply = NULL;
    struct rpcrt_channel *channel = NULL;
    struct rpcrt_call *call = call_open(group, member, &channel);
    bool ok;

    request.epoch = epoch;
    ok = kv_replication_seal(call, &request, &reply) == RPCRT_OK;
    call_close(call, channel);
    return ok;
}

/* Whether a member has all that the primary had, when it was asked before. */
static bool
is_level(const struct group *group, unsigned member,
         const struct group_state *primary)
{
    struct group_state state;

    return group_state(group, member, &state) && !state.primary &&
           state.trouble[0] == '\0' && state.epoch == primary->epoch &&
           state.revision >= primary->revision;
}

static bool
all_level(const struct group *group, unsigned primary)
{
    struct group_state state = {.primary = false};
    unsigned n_others = 0;
    bool level = group_state(group, primary, &state) && state.primary;
    unsigned i;

    for (i = 0; i < group->n_members && level; i++) {
        if (i != primary && group->members[i].alive) {
            level = is_level(group, i, &state);
            n_others++;
        }
    }
    return level && state.n_followers == n_others;
}

void
group_await(const struct group *group, unsigned primary)
{
    int64_t until_ms = common_monotonic_ms() + AWAIT_MS;

    while (!all_level(group, primary)) {
        cr_assert_lt(common_monotonic_ms(), until_ms,
                     "the group does not come together behind member %u",
                     primary);
        (void)poll(NULL, 0, 10);
    }
}

/* -- links ----------------------------------------------------------------- */

static void
faults_read(Proxy__V1__WayFaults *faults, const char *text)
{
    struct proxy_error error;

    cr_assert(text == NULL ||
                  proxy_faults_read(faults, text, &error) == RPCRT_OK,
              "%s", text);
}

void
group_link(struct group *group, unsigned from, unsigned to, const char *up,
           const char *down)
{
    struct proxy_plan plan = {.half_open = false};
    struct proxy_error error;

    faults_read(&plan.faults[PROXY_UP], up);
    faults_read(&plan.faults[PROXY_DOWN], down);
    cr_assert_eq(proxy_set_plan(group->links[from][to], &plan, &error),
                 RPCRT_OK, "%s", error.text);
}

/* The same for all links of a member. */
static void
links_set(struct group *group, unsigned member, const char *faults)
{
    unsigned i;

    for (i = 0; i < GROUP_PLACES; i++) {
        if (i != member && place_used(group, i)) {
            group_link(group, i, member, faults, faults);
        }
        if (i != member && i < group->n_members) {
            group_link(group, member, i, faults, faults);
        }
    }
}

void
group_isolate(struct group *group, unsigned member)
{
    links_set(group, member, "blackhole=1");
}

void
group_rejoin(struct group *group, unsigned member)
{
    links_set(group, member, NULL);
}

/* -- disks and clocks ------------------------------------------------------ */

void
faults_prepare(void)
{
    const char *library = getenv("DISK_LIBRARY");
    char path[PATH_MAX];

    cr_assert(library != NULL && realpath(library, path) != NULL,
              "DISK_LIBRARY names no library");
    cr_assert_eq(setenv("LD_PRELOAD", path, 1), 0);
    cr_assert_eq(setenv("ASAN_OPTIONS", "verify_asan_link_order=0", 1), 0);
    cr_assert_eq(setenv(TROUBLE, "1", 1), 0);
}

void
faults_trouble(const struct group *group, unsigned member, const char *name,
               bool begins)
{
    char file[32];
    char path[256];

    (void)snprintf(file, sizeof(file), "../%s", name);
    group_path(group, member, file, path, sizeof(path));
    if (begins) {
        daemon_file_write(path, "");
    } else {
        (void)remove(path);
    }
}

/* -- operators ------------------------------------------------------------- */

bool
group_promote(const struct group *group, struct group_promotion *promotion)
{
    char folder[128];
    char address[32];
    const char *arguments[10] = {"--address", address, "--timeout",
                                 OPERATOR_TIMEOUT, "promote"};
    struct daemon_result result;
    size_t n = 5;

    place_path(group, GROUP_OPERATOR(promotion->operator_number), "", folder,
               sizeof(folder));
    (void)snprintf(address, sizeof(address), "ipc://m%u.socket",
                   promotion->member);
    if (promotion->acknowledge != NULL) {
        arguments[n++] = "--ack";
        arguments[n++] = promotion->acknowledge;
    }
    if (promotion->accept_loss) {
        arguments[n++] = "--accept-loss";
    }
    daemon_run_in(folder, "KVCTL", arguments, NULL, &result);
    promotion->done = result.exit_code == 0;
    (void)snprintf(promotion->why, sizeof(promotion->why), "%.*s",
                   (int)strcspn(result.err, "\n"), result.err);
    cr_assert(!promotion->done ||
                  sscanf(result.out,
                         "ipc://m%u.socket is the primary of epoch %" SCNu64
                         ", from revision %" SCNu64 " on",
                         &promotion->winner, &promotion->epoch,
                         &promotion->revision) == 3,
              "kvctl says %s", result.out);
    cr_assert(promotion->done || promotion->why[0] != '\0');
    return promotion->done;
}

void
group_switch(const struct group *group, unsigned member)
{
    struct group_promotion promotion = {.member = member};

    cr_assert(group_promote(group, &promotion), "%s", promotion.why);
    cr_assert_eq(promotion.winner, member);
    group_await(group, member);
}
