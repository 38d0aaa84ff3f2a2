/*
 * The members' token is changed, in the order of services/operating.md, while
 * clients write, watch and keep a lease.
 */
#include "kv/cluster/members.h"
#include "contract/kv/watching.h"
#include "kv/v1/lease.client.h"
#include "support/probe.h"
#include "support/tokens.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define N_MEMBERS 3u
#define TTL_MS 10000u

static struct {
    struct group group;
    char tokens[96]; /* of all members */
    char token[96];  /* that they show to each other, and the cache to them */
    struct daemon cache; /* of the first member */
    char logs[N_MEMBERS + 1][96];
    struct rpcrt_channel *channels[N_MEMBERS + 1]; /* to the cache: the last */
    atomic_bool stop;
    atomic_uint n_written;
} self;

static void
tokens_write(bool before, bool after)
{
    char text[512] = "";

    token_line("red", "client's", "", text, sizeof(text));
    if (before) {
        token_line("all", "old", "operator", text, sizeof(text));
    }
    if (after) {
        token_line("all", "new", "operator", text, sizeof(text));
    }
    daemon_file_write(self.tokens, text);
}

static void
member_start(unsigned member)
{
    struct group_member *own = &self.group.members[member];
    const struct daemon_options options = {.log = self.logs[member]};
    char data[128];
    const char *const arguments[] = {"--engine",
                                     "raft",
                                     "--data",
                                     data,
                                     "--tokens",
                                     self.tokens,
                                     "--listen",
                                     own->client_address,
                                     "--peer-listen",
                                     "tcp://127.0.0.1:0",
                                     "--peer-token-file",
                                     self.token,
                                     NULL};

    group_path(&self.group, member, "", data, sizeof(data));
    own->alive = daemon_start(&own->daemon, "KVD", arguments, &options);
    cr_assert(own->alive);
}

static void
cache_start(void)
{
    const char *const arguments[] = {"--listen",
                                     "tcp://127.0.0.1:0",
                                     "--tokens",
                                     self.tokens,
                                     "--cache-of",
                                     self.group.members[0].client_address,
                                     "--cache-token-file",
                                     self.token,
                                     NULL};
    const struct daemon_options options = {.log = self.logs[N_MEMBERS]};

    cr_assert(daemon_start(&self.cache, "KVD", arguments, &options));
}

/* The cluster, its cache, and channels to all. */
static void
start(void)
{
    unsigned i;

    group_init(&self.group, N_MEMBERS, NULL);
    (void)snprintf(self.tokens, sizeof(self.tokens), "%s/tokens",
                   self.group.folder);
    (void)snprintf(self.token, sizeof(self.token), "%s/token",
                   self.group.folder);
    tokens_write(true, false);
    daemon_file_write(self.token, "old\n");
    cr_assert_eq(setenv("KVCTL_TOKEN_FILE", self.token, 1), 0);
    for (i = 0; i <= N_MEMBERS; i++) {
        (void)snprintf(self.logs[i], sizeof(self.logs[i]), "%s/log%u",
                       self.group.folder, i);
    }
    for (i = 0; i < N_MEMBERS; i++) {
        member_start(i);
    }
    members_do(&self.group, 0, "found", NULL);
    members_do(&self.group, 0, "add", self.group.members[1].client_address);
    members_do(&self.group, 0, "add", self.group.members[2].client_address);
    cache_start();
    for (i = 0; i <= N_MEMBERS; i++) {
        cr_assert_eq(rpcrt_channel_new(
                         i == N_MEMBERS ? self.cache.address
                                        : self.group.members[i].client_address,
                         NULL, &self.channels[i]),
                     RPCRT_OK);
    }
}

static struct rpcrt_call *
call_to(unsigned place)
{
    struct rpcrt_call *call = bed_call(self.channels[place], 0);

    cr_assert_eq(
        rpcrt_call_set_metadata_text(call, "authorization", "Bearer client's"),
        RPCRT_OK);
    return call;
}

/* -- clients --------------------------------------------------------------- */

static void *
write_on(void *arg)
{
    struct rpcrt_call *call = arg;
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply = NULL;
    uint8_t key = 'w';

    request.key = (ProtobufCBinaryData){1, &key};
    while (!atomic_load(&self.stop)) {
        /* A leader who has too little time on a busy machine is none for a
         * moment. */
        if (kv_put(call, &request, &reply) == RPCRT_OK) {
            atomic_fetch_add(&self.n_written, 1);
        } else {
            cr_assert_eq(rpcrt_call_code(call), RPCRT_UNAVAILABLE, "%s",
                         rpcrt_call_message(call));
        }
    }
    return NULL;
}

/* Keep a lease by a stream that stays open. */
static void
keep(struct rpcrt_call *stream, uint64_t lease)
{
    Kv__V1__LeaseKeepAliveRequest request =
        KV__V1__LEASE_KEEP_ALIVE_REQUEST__INIT;
    const Kv__V1__LeaseKeepAliveReply *reply = NULL;

    request.id = lease;
    cr_assert(kv_lease_keep_alive_send(stream, &request) &&
                  kv_lease_keep_alive_next(stream, &reply),
              "%s", rpcrt_call_message(stream));
    cr_assert_eq(reply->ttl_ms, TTL_MS, "the lease has ended");
}

static uint64_t
lease_grant(void)
{
    Kv__V1__LeaseGrantRequest request = KV__V1__LEASE_GRANT_REQUEST__INIT;
    const Kv__V1__LeaseGrantReply *reply = NULL;

    CALL_OF(call, call_to(0));
    request.ttl_ms = TTL_MS;
    expect_ok(call, kv_lease_grant(call, &request, &reply));
    return reply->id;
}

/* -- the order ------------------------------------------------------------- */

static void
reload(pid_t pid, const char *log)
{
    char lines[16384];
    const char *found = NULL;

    cr_assert_eq(truncate(log, 0), 0);
    cr_assert_eq(kill(pid, SIGHUP), 0);
    while (found == NULL) {
        FILE *file = fopen(log, "r");
        size_t size;

        cr_assert_not_null(file);
        size = fread(lines, 1, sizeof(lines) - 1, file);
        (void)fclose(file);
        lines[size] = '\0';
        found = strstr(lines, "SIGHUP: read anew");
        bed_sleep_ms(1);
    }
}

/* All servers read their files; meanwhile everybody goes on. */
static void
reload_all(struct rpcrt_call *const *keepers, uint64_t lease)
{
    unsigned i;

    for (i = 0; i <= N_MEMBERS; i++) {
        unsigned before = atomic_load(&self.n_written);

        reload(i == N_MEMBERS ? self.cache.pid
                              : self.group.members[i].daemon.pid,
               self.logs[i]);
        keep(keepers[0], lease);
        keep(keepers[1], lease);
        keep(keepers[2], lease);
        while (atomic_load(&self.n_written) < before + 20) {
            bed_sleep_ms(1);
        }
    }
}

/* Whether a member takes a token. */
static enum rpcrt_code
status(unsigned place, const char *authorization)
{
    const Kv__V1__StatusRequest request = KV__V1__STATUS_REQUEST__INIT;
    const Kv__V1__StatusReply *reply = NULL;

    CALL(call, self.channels[place]);
    cr_assert_eq(
        rpcrt_call_set_metadata_text(call, "authorization", authorization),
        RPCRT_OK);
    return kv_status(call, &request, &reply);
}

Test(tokens, of_members_change_while_clients_go_on, .timeout = 120)
{
    static uint8_t zero;
    struct watching watching = {.end = {1, &zero}};
    struct rpcrt_call *keepers[3];
    struct rpcrt_call *watcher;
    struct rpcrt_call *writer;
    pthread_t thread;
    uint64_t lease;
    unsigned i;

    start();
    lease = lease_grant();
    for (i = 0; i < 3;
         i++) { /* one member leads; the others, and the cache, ask it */
        keepers[i] = call_to(i + 1);
        kv_lease_keep_alive_open(keepers[i]);
        keep(keepers[i], lease);
    }
    watcher = call_to(N_MEMBERS);
    cr_assert_eq(watching_read(&watching, watcher), RPCRT_OK);
    watching_open(&watching, watcher);
    writer = call_to(1);
    cr_assert_eq(pthread_create(&thread, NULL, write_on, writer), 0);

    tokens_write(true, true);
    reload_all(keepers, lease);
    daemon_file_write(self.token, "new\n");
    reload_all(keepers, lease);
    tokens_write(false, true);
    reload_all(keepers, lease);

    atomic_store(&self.stop, true);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    cr_expect(watching_until(&watching, watcher, atomic_load(&self.n_written)),
              "%s: %s", watching.wrong, rpcrt_call_message(watcher));
    cr_expect_eq(status(0, "Bearer old"), RPCRT_UNAUTHENTICATED);
    for (i = 0; i < N_MEMBERS; i++) {
        cr_expect_eq(status(i, "Bearer new"), RPCRT_OK);
    }
    for (i = 0; i < 3; i++) {
        rpcrt_call_free(keepers[i]);
    }
    rpcrt_call_free(watcher);
    rpcrt_call_free(writer);
    watching_reset(&watching);
    for (i = 0; i <= N_MEMBERS; i++) {
        rpcrt_channel_free(self.channels[i]);
    }
    cr_expect_eq(daemon_end(&self.cache, SIGTERM), 0);
    group_close(&self.group);
}
