/*
 * Members that speak TLS: both ends of a link show a certificate.
 */
#include "kv/cluster/members.h"
#include "kv/v1/cluster.client.h"
#include "support/dial.h"
#include "support/port.h"
#include "support/probe.h"
#include "support/reader.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

static struct rpcrt_tls
tls_of(const char *name)
{
    char file[64];
    struct rpcrt_tls tls = {.ca_file = bed_cert("ca.pem")};

    (void)snprintf(file, sizeof(file), "%s.pem", name);
    tls.cert_file = bed_cert(file);
    (void)snprintf(file, sizeof(file), "%s.key", name);
    tls.key_file = bed_cert(file);
    return tls;
}

/* Start a member with a certificate, on a free port, without links. */
static void
secure_start(struct group *group, unsigned member, const char *name)
{
    struct rpcrt_tls tls = tls_of(name);
    struct group_member *self = &group->members[member];
    char data[128];
    const char *const arguments[] = {"--engine",
                                     "raft",
                                     "--data",
                                     data,
                                     "--no-auth",
                                     "--listen",
                                     self->client_address,
                                     "--peer-listen",
                                     port_keep("tls+tcp://127.0.0.1:0"),
                                     "--peer-tls-ca",
                                     tls.ca_file,
                                     "--peer-tls-cert",
                                     tls.cert_file,
                                     "--peer-tls-key",
                                     tls.key_file,
                                     NULL};

    group_path(group, member, "", data, sizeof(data));
    self->alive = daemon_start(&self->daemon, "KVD", arguments, NULL);
    cr_assert(self->alive);
}

/* Ask the peer listener of a member who is there, as another member would. */
static enum rpcrt_code
peer_ask(const char *address, const char *name)
{
    const Kv__V1__GetPeerRequest request = KV__V1__GET_PEER_REQUEST__INIT;
    const Kv__V1__ClusterMember *reply = NULL;
    struct rpcrt_tls tls = tls_of(name);
    const struct rpcrt_channel_options options = {.tls = &tls};

    DIAL(call, address, &options, 10000);
    return kv_peers_get_peer(call, &request, &reply);
}

Test(tls, lets_members_agree_and_nobody_else_in, .timeout = 120)
{
    static const char *const wrong[] = {"test/expired-member",
                                        "test/other-member"};
    struct daemon_result result;
    struct member_state state;
    struct reader reader;
    unsigned i;

    IDLE_GROUP(group, 4, NULL);
    for (i = 0; i < 3; i++) {
        secure_start(&group, i, "member");
    }
    members_do(&group, 0, "found", NULL);
    members_do(&group, 0, "add", group.members[1].client_address);
    members_do(&group, 0, "add", group.members[2].client_address);
    reader_open(&reader, &group, 1);
    reader_fill(&reader, "secret", 10);
    reader_close(&reader);
    members_await(&group);
    cr_assert(member_state(&group, 0, &state));
    cr_assert_eq(strncmp(state.address, "tls+tcp://", 10), 0);
    cr_assert_eq(peer_ask(state.address, "member"), RPCRT_OK);
    for (i = 0; i < 2; i++) {
        cr_assert_eq(peer_ask(state.address, wrong[i]), RPCRT_UNAVAILABLE,
                     "%s came in", wrong[i]);
        secure_start(&group, 3, wrong[i]);
        members_run(&group, 0, "add", group.members[3].client_address, &result);
        cr_assert_neq(result.exit_code, 0, "%s was added", wrong[i]);
        group_end(&group, 3, SIGKILL);
    }
}
