/*
 * Changes that reach a member while it stands still, and that nobody waits for any more when
 * it goes on.
 */
#include "kv/cluster/members.h"
#include "support/reader.h"

#include <criterion/criterion.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <string.h>

#define MEMBERS 3u
#define PATIENCE_MS 300u

/* Connect to a member over native links, or over HTTP by a protocol of this name. */
static void
client_open(struct reader *client, const struct group *group, unsigned member,
            const char *protocol)
{
    char path[256];
    char line[1024];
    char address[128] = "";
    FILE *log;

    if (protocol == NULL) {
        reader_open(client, group, member);
        return;
    }
    group_path(group, member, "../log", path, sizeof(path));
    log = fopen(path, "r");
    cr_assert_not_null(log, "%s", path);
    while (address[0] == '\0' && fgets(line, sizeof(line), log) != NULL) {
        const char *port = strstr(line, "http://127.0.0.1:");

        if (port != NULL) {
            (void)snprintf(address, sizeof(address), "%s%.*s", protocol,
                           (int)strcspn(port + 4, "\" \n"), port + 4);
        }
    }
    (void)fclose(log);
    cr_assert_eq(rpcrt_channel_new(address, NULL, &client->channel), RPCRT_OK,
                 "%s: %s", address, rpcrt_last_error());
    cr_assert_eq(rpcrt_call_new(client->channel, 20000, &client->call),
                 RPCRT_OK);
}

static void
expect_put(struct reader *client, const char *key, const char *value)
{
    cr_assert_eq(reader_put(client, key, value), RPCRT_OK, "%s",
                 rpcrt_call_message(client->call));
}

/* A client sends a change to a paused member, and gives up. Another client writes a newer value
 * through the next member. `offset` picks the paused member: 0 is the leader. */
static void
give_up(struct group *group, unsigned offset, const char *protocol)
{
    unsigned paused = (members_leader(group, 0) + offset) % MEMBERS;
    const Kv__V1__RangeReply *reply = NULL;
    struct reader client;
    struct reader hasty;

    client_open(&client, group, paused, protocol);
    READER(other, group, (paused + 1) % MEMBERS);
    expect_put(&client, "key", "first");
    hasty.channel = client.channel;
    cr_assert_eq(rpcrt_call_new(hasty.channel, PATIENCE_MS, &hasty.call),
                 RPCRT_OK);
    group_pause(group, paused);
    cr_assert_eq(reader_put(&hasty, "key", "old"), RPCRT_DEADLINE_EXCEEDED);
    expect_put(&other, "key", "new");
    group_resume(group, paused);
    expect_put(&client, "another key", "behind the old one");
    cr_assert_eq(reader_get(&other, "key", 0, &reply), RPCRT_OK);
    cr_expect_eq(memcmp(reply->entries[0]->value.data, "new", 3), 0,
                 "%s: the old value is back",
                 protocol == NULL ? "native" : protocol);
    rpcrt_call_free(hasty.call);
    reader_close(&client);
    members_await(group);
}

/* What a client has given up does not come back over a newer change. */
Test(given_up, changes_do_not_come_back_when_a_leader_wakes_up, .timeout = 120)
{
    static const char *const flags[] = {"--listen", "http://127.0.0.1:0", NULL};

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    CLUSTER(group, MEMBERS, flags);
    give_up(&group, 0, NULL);
    give_up(&group, 0, "connect");
    give_up(&group, 0, "grpc");
}

/* The pause is too short for an election, so Raft alone doesn't notice it. */
Test(given_up, changes_do_not_come_back_after_a_short_pause, .timeout = 120)
{
    static const char *const flags[] = {"--listen", "http://127.0.0.1:0",
                                        "--election-ms", "2000", NULL};

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    CLUSTER(group, MEMBERS, flags);
    give_up(&group, 1, NULL);
    give_up(&group, 1, "connect");
    give_up(&group, 1, "grpc");
}
