/*
 * kvctl doctor: says that all is well where it is, and else what is wrong and
 * what to do. Servers that are hard to break have a stand-in, which only tells
 * how it is.
 */
#include "clients/front.h"
#include "kv/v1/cluster.server.h"
#include "kv/v1/maintenance.server.h"
#include "kv/v1/replication.server.h"
#include "tests/support/damage.h"
#include "tests/support/port.h"
#include "tests/support/stack.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

/* -- servers --------------------------------------------------------------- */

Test(doctor, finds_a_healthy_server_well, .timeout = 60)
{
    const char *const flags[] = {"--engine", "memory", NULL};

    BARE_FRONT(front);
    cr_assert(front_store(&front, flags));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "doctor"));
    EXPECT_OUT(&front, "All is well.\n");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "doctor", "--json"));
    EXPECT_OUT(&front, "{\"well\":true,\"findings\":[]}\n");
}

Test(doctor, knows_a_full_store, .timeout = 60)
{
    const char *const flags[] = {"--engine", "memory", "--map-size", "4M",
                                 NULL};
    static char text[900001];
    char key[2] = "a";
    char at[FRONT_PATH_SIZE];

    BARE_FRONT(front);
    cr_assert(front_store(&front, flags));
    memset(text, 'x', sizeof(text) - 1);
    front_write(&front, "value", text);
    (void)front_at(&front, "value", at);
    while (KVCTL(&front, "put", key, at) == 0) {
        cr_assert_lt(key[0]++, 'z');
    }
    EXPECT_EXIT(&front, 1, KVCTL(&front, "doctor"));
    EXPECT_IN(front.result.out, "The store is full");
    EXPECT_IN(front.result.out, "--map-size 4.2 MB");
    EXPECT_EXIT(&front, 1, KVCTL(&front, "doctor", "--json"));
    EXPECT_IN(front.result.out,
              "{\"well\":false,\"findings\":[{\"what\":\"full\",\"text\":\"The "
              "store is full");
}

Test(doctor, knows_a_store_that_has_stopped, .timeout = 60)
{
    const struct stack_options options = {.engine = "lmdb", .transport = "ipc"};
    struct stack *stack = stack_start(&options);
    struct front front;
    char token[FRONT_PATH_SIZE];

    front_folder(&front);
    front_write(&front, "token", "keeper");
    (void)setenv("KVCTL_ADDRESS", stack_address(stack, STACK_KV), 1);
    (void)setenv("KVCTL_TOKEN_FILE", front_path(&front, "token", token), 1);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "doctor"));
    damage_disk();
    EXPECT_EXIT(&front, 64 + RPCRT_INTERNAL, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 1, KVCTL(&front, "doctor"));
    cr_expect_eq(strncmp(front.result.out, "The store has stopped", 21), 0,
                 "%s", front.result.out);
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "snapshot", front_path(&front, "saved", token)));
    front_close(&front);
    stack_stop(stack);
}

Test(doctor, knows_when_nobody_answers, .timeout = 60)
{
    const char *nobody = port_refusing();

    BARE_FRONT(front);
    EXPECT_EXIT(&front, 1, KVCTL(&front, "doctor", "--address", nobody));
    EXPECT_IN(front.result.out, "The server does not answer: ");
    EXPECT_IN(front.result.out, nobody);
}

Test(doctor, asks_every_address, .timeout = 60)
{
    const char *const flags[] = {"--engine", "memory", NULL};
    char list[2 * DAEMON_ADDRESS_SIZE];

    BARE_FRONT(front);
    BARE_FRONT(other);
    cr_assert(front_store(&front, flags));
    cr_assert(front_store(&other, flags));
    (void)snprintf(list, sizeof(list), "%s,%s", front.kvd.address,
                   other.kvd.address);
    EXPECT_EXIT(&front, 1, KVCTL(&front, "doctor", "--address", list));
    EXPECT_IN(front.result.out, "This server has another store");
    EXPECT_IN(front.result.out, front.kvd.address);
    EXPECT_IN(front.result.out, other.kvd.address);

    /* Clients can work while one server of the list is down. */
    cr_assert_eq(daemon_end(&front.kvd, SIGTERM), 0);
    front.kvd.pid = 0;
    EXPECT_EXIT(&front, 0, KVCTL(&front, "doctor", "--address", list));
    EXPECT_IN(front.result.out, "Note: ");
    EXPECT_IN(front.result.out, "running? See");
    EXPECT_IN(front.result.out, front.kvd.address);
}

/* -- a stand-in ------------------------------------------------------------ */

/* What it tells: a server that is well, until a test changes it. */
struct patient {
    Kv__V1__InspectReply reply;
    Kv__V1__StatusReply store;
    Kv__V1__Header header;
    Kv__V1__Member member;
    Kv__V1__Staleness stale;
    Kv__V1__Follower follower;
    Kv__V1__Follower *followers[1];
    Kv__V1__CacheState cache;
    Kv__V1__CertificateState certificate;
    Kv__V1__CertificateState *certificates[1];
    /* Of a cluster of two, which the server leads; its id is 0 if there is none. */
    Kv__V1__ClusterState cluster;
    Kv__V1__ClusterMember members[2];
    Kv__V1__ClusterMemberState states[2];
    Kv__V1__ClusterMemberState *pointers[2];
    struct front front;
};

static enum rpcrt_code
patient_inspect(void *self, struct rpcrt_ctx *ctx,
                const Kv__V1__InspectRequest *request,
                Kv__V1__InspectReply *reply)
{
    const struct patient *patient = self;

    (void)ctx;
    (void)request;
    *reply = patient->reply;
    return RPCRT_OK;
}

static enum rpcrt_code
patient_get_cluster(void *self, struct rpcrt_ctx *ctx,
                    const Kv__V1__GetClusterRequest *request,
                    Kv__V1__ClusterState *reply)
{
    const struct patient *patient = self;

    (void)ctx;
    (void)request;
    *reply = patient->cluster;
    return RPCRT_OK;
}

static enum rpcrt_code
patient_get_member(void *self, struct rpcrt_ctx *ctx,
                   const Kv__V1__GetMemberRequest *request,
                   Kv__V1__Member *reply)
{
    const struct patient *patient = self;

    (void)ctx;
    (void)request;
    *reply = patient->member;
    return RPCRT_OK;
}

/* Let it lead a cluster. */
static void
patient_lead(struct patient *patient)
{
    size_t i;

    kv__v1__cluster_state__init(&patient->cluster);
    for (i = 0; i < 2; i++) {
        kv__v1__cluster_member__init(&patient->members[i]);
        kv__v1__cluster_member_state__init(&patient->states[i]);
        patient->members[i].id = i + 1;
        patient->members[i].address = i == 0 ? "tcp://here:1" : "tcp://there:1";
        patient->members[i].voter = true;
        patient->states[i].member = &patient->members[i];
        patient->pointers[i] = &patient->states[i];
    }
    patient->cluster.id = 1;
    patient->cluster.leader = 1;
    patient->cluster.role = KV__V1__CLUSTER_ROLE__LEADER;
    patient->cluster.members = patient->pointers;
    patient->cluster.n_members = 2;
}

/* Make the messages, of a server that is well. */
static void
patient_wake(struct patient *patient)
{
    kv__v1__inspect_reply__init(&patient->reply);
    kv__v1__status_reply__init(&patient->store);
    kv__v1__header__init(&patient->header);
    kv__v1__member__init(&patient->member);
    kv__v1__staleness__init(&patient->stale);
    kv__v1__follower__init(&patient->follower);
    kv__v1__cache_state__init(&patient->cache);
    kv__v1__certificate_state__init(&patient->certificate);
    kv__v1__cluster_state__init(&patient->cluster);
    patient->certificate.file = "server.pem";
    patient->certificate.left_s = 3 * 86400;
    patient->certificates[0] = &patient->certificate;
    patient->reply.certificates = patient->certificates;
    patient->reply.n_certificates = 1;
    patient->reply.store = &patient->store;
    patient->store.header = &patient->header;
    patient->store.engine = "lmdb";
    patient->header.revision = 100000;
    patient->store.oldest_revision = 90000;
    patient->store.history = 10000;
    patient->store.size = 50000000;
    patient->store.size_max = 100000000;
    patient->reply.disk_free = 1000000000;
    patient->reply.commits = 1000;
    patient->reply.sync_p50_us = 1500;
    patient->reply.sync_p99_us = 9000;
    patient->followers[0] = &patient->follower;
}

static void
patient_open(struct patient *patient)
{
    patient_wake(patient);
    front_folder(&patient->front);
}

static void
patient_close(struct patient *patient)
{
    front_close(&patient->front);
}

#define PATIENT(...) OPEN(patient, __VA_ARGS__)

/* Ask it by a command. The server lasts as long as that, so that its threads never
 * see a change half made. */
static int
patient_ask(struct patient *patient, const char *command, const char *flag)
{
    static const struct kv_maintenance_service service = {.inspect =
                                                              patient_inspect};
    static const struct kv_cluster_service cluster = {.get_cluster =
                                                          patient_get_cluster};
    static const struct kv_replication_service replication = {
        .get_member = patient_get_member};
    struct rpcrt_server *server = NULL;
    char address[FRONT_PATH_SIZE];
    int exit_code;

    (void)snprintf(address, sizeof(address), "ipc://%s/socket",
                   patient->front.folder);
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    cr_assert_eq(kv_maintenance_serve(server, &service, patient), RPCRT_OK);
    if (patient->cluster.id != 0) {
        cr_assert_eq(kv_cluster_serve(server, &cluster, patient), RPCRT_OK);
    }
    if (patient->member.position != NULL) {
        cr_assert_eq(kv_replication_serve(server, &replication, patient),
                     RPCRT_OK);
    }
    cr_assert_eq(rpcrt_server_listen(server, address, NULL), RPCRT_OK);
    exit_code = KVCTL(&patient->front, "--address", address, command, flag);
    rpcrt_server_free(server);
    return exit_code;
}

static int
patient_show(struct patient *patient)
{
    return patient_ask(patient, "doctor", "--json");
}

/* The doctor has one finding, with these words; and the patient is well again.
 */
#define EXPECT_FINDING(patient, what_, words)                                  \
    do {                                                                       \
        EXPECT_EXIT(&(patient)->front, 1, patient_show(patient));              \
        EXPECT_IN((patient)->front.result.out,                                 \
                  "\"findings\":[{\"what\":\"" what_ "\",");                   \
        EXPECT_IN((patient)->front.result.out, words);                         \
        EXPECT_NOT_IN((patient)->front.result.out, "},{");                     \
        patient_wake(patient);                                                 \
    } while (0)

Test(doctor, knows_what_stores_and_disks_suffer_from, .timeout = 60)
{
    PATIENT(patient);
    EXPECT_EXIT(&patient.front, 0, patient_show(&patient));
    patient.store.size = 90000000;
    EXPECT_FINDING(&patient, "nearly-full", "90.0 MB of 100 MB");
    patient.store.size = 90000000;
    EXPECT_FINDING(&patient, "nearly-full", "'kvctl compact 100000'");
    patient.reply.disk_free = 5000000;
    EXPECT_FINDING(&patient, "disk-nearly-full", "only 5.0 MB left");
    patient.reply.disk_free = 0;
    EXPECT_FINDING(&patient, "disk-nearly-full", "only 0 bytes left");
    patient.reply.disk_free = 0;
    patient.store.engine = "memory";
    EXPECT_EXIT(&patient.front, 0, patient_show(&patient));
    patient_wake(&patient);
    patient.reply.disk_free = 0;
    patient.reply.cache = &patient.cache;
    patient.cache.origin = "tcp://there:1";
    EXPECT_EXIT(&patient.front, 0, patient_show(&patient));
    patient_wake(&patient);
    patient.store.oldest_revision = 0;
    EXPECT_FINDING(&patient, "history-held", "keeps 100000 revisions");
    patient.reply.sync_p50_us = 19999;
    patient.reply.sync_p99_us = 120000;
    EXPECT_EXIT(&patient.front, 3,
                patient_show(&patient)); /* slow, and works */
    EXPECT_IN(patient.front.result.out, "about 50 changes a second");
}

/* What matters most is said, however many findings there are. */
Test(doctor, names_a_full_store_before_any_number_of_certificates,
     .timeout = 60)
{
    Kv__V1__CertificateState *certificates[40];
    size_t i;

    PATIENT(patient);
    patient.store.full = true;
    patient.certificate.due = true;
    for (i = 0; i < 40; i++) {
        certificates[i] = &patient.certificate;
    }
    patient.reply.certificates = certificates;
    patient.reply.n_certificates = 40;
    EXPECT_EXIT(&patient.front, 1, patient_ask(&patient, "doctor", NULL));
    EXPECT_IN(patient.front.result.out, "The store is full");
}

/* What to do is to make room on the disk, not in the store. */
Test(doctor, knows_why_a_store_is_full, .timeout = 60)
{
    PATIENT(patient);
    patient.store.full = true;
    EXPECT_FINDING(&patient, "full", "more than --map-size 100 MB");
    patient.store.full = true;
    patient.reply.disk_free = 0;
    EXPECT_FINDING(&patient, "full", "its disk has only 0 bytes left");
}

Test(doctor, knows_which_certificate_ends, .timeout = 60)
{
    PATIENT(patient);
    patient.certificate.due = true;
    EXPECT_FINDING(&patient, "certificate-ends", "server.pem ends in 3 days");
    patient.certificate.due = true;
    patient.certificate.left_s = -7200;
    EXPECT_FINDING(&patient, "certificate-ended", "has ended 2 hours ago");
}

/* All works: the next start is what fails. */
Test(doctor, knows_what_a_restart_would_cost, .timeout = 60)
{
    PATIENT(patient);
    patient.reply.gone = true;
    EXPECT_FINDING(&patient, "store-gone", "kvctl snapshot FILE");
    patient.reply.gone = false;
    patient.reply.not_reloaded = "key file server.key: is not the key";
    EXPECT_FINDING(&patient, "not-reloaded", "server.key");
}

/* Whoever looks at one member need not look at the others. */
Test(doctor, knows_whose_certificate_ends_in_a_cluster, .timeout = 60)
{
    PATIENT(patient);
    patient_lead(&patient);
    EXPECT_EXIT(&patient.front, 0, patient_show(&patient));
    patient.states[1].certificate_due = true;
    patient.states[1].certificate_left_s = 3 * 86400;
    EXPECT_FINDING(&patient, "certificate-ends",
                   "tcp://there:1 ends in 3 days");
    patient_lead(&patient);
    patient.states[1].certificate_due = true;
    patient.states[1].certificate_left_s = -7200;
    EXPECT_FINDING(&patient, "certificate-ended", "ended 2 hours ago");
    /* Its own is told by its file. */
    patient_lead(&patient);
    patient.states[0].certificate_due = true;
    EXPECT_EXIT(&patient.front, 0, patient_show(&patient));
}

/* Its disk, room and history are those of the cluster. */
Test(doctor, knows_what_a_store_in_etcd_suffers_from, .timeout = 60)
{
    PATIENT(patient);
    patient.store.engine = "etcd";
    patient.reply.disk_free = 0;
    EXPECT_EXIT(&patient.front, 0, patient_show(&patient));
    patient.store.full = true;
    EXPECT_FINDING(&patient, "full", "etcdctl defrag");
    patient.store.engine = "etcd";
    patient.store.size = 90000000;
    EXPECT_FINDING(&patient, "nearly-full", "--quota-backend-bytes");
}

Test(doctor, knows_what_replicas_suffer_from, .timeout = 60)
{
    PATIENT(patient);
    patient.reply.member = &patient.member;
    EXPECT_EXIT(&patient.front, 0, patient_show(&patient));
    patient.member.role = KV__V1__MEMBER__ROLE__REPLICA;
    patient.member.primary = "tcp://there:1";
    patient.member.trouble = "connection refused";
    EXPECT_FINDING(&patient, "no-primary", "(tcp://there:1): connection ref");
    patient.reply.member = &patient.member;
    patient.member.role = KV__V1__MEMBER__ROLE__REPLICA;
    patient.member.stale = &patient.stale;
    patient.stale.behind = 20000;
    EXPECT_FINDING(&patient, "behind", "20000 revisions");
    patient.reply.member = &patient.member;
    patient.member.role = KV__V1__MEMBER__ROLE__PRIMARY;
    patient.member.acknowledge = KV__V1__ACKNOWLEDGE__ALL;
    patient.member.followers = patient.followers;
    patient.member.n_followers = 1;
    patient.follower.address = "tcp://there:2";
    patient.follower.counts = true;
    EXPECT_FINDING(&patient, "replicas-missing", "No change is acknowledged");
    patient.reply.member = &patient.member;
    patient.member.role = KV__V1__MEMBER__ROLE__PRIMARY;
    patient.member.followers = patient.followers;
    patient.member.n_followers = 1;
    patient.follower.address = "tcp://there:2";
    patient.follower.counts = true;
    EXPECT_FINDING(&patient, "replica-away", "lost if this server is");
}

/* It would stop again; and may have the only copy of what the others lack. */
Test(doctor, restarts_no_member_that_others_have_forgotten, .timeout = 60)
{
    static const char *const reasons[] = {
        "the others have forgotten what is committed here",
        "a leader replaces entry 13, which is committed here"};
    unsigned i;

    PATIENT(patient);
    const char *out = patient.front.result.out;

    patient.store.engine = "raft";
    patient.store.stopped = "Input/output error";
    EXPECT_EXIT(&patient.front, 1, patient_show(&patient));
    EXPECT_IN(out, "start it again");
    for (i = 0; i < 2; i++) {
        patient.store.stopped = reasons[i];
        EXPECT_EXIT(&patient.front, 1, patient_show(&patient));
        cr_expect_null(strstr(out, "start it again"), "%s", out);
        EXPECT_IN(out, "kvctl snapshot --stale FILE");
        cr_expect_lt(strstr(out, "kvctl snapshot --stale FILE"),
                     strstr(out, "cluster remove"));
    }
}

Test(doctor, names_what_matters_most_first, .timeout = 60)
{
    const char *orphans[] = {"orphans-7"};

    PATIENT(patient);
    const char *out = patient.front.result.out;

    patient.store.stopped = "Input/output error";
    patient.reply.member = &patient.member;
    patient.member.orphans = orphans;
    patient.member.n_orphans = 1;
    patient.reply.cache = &patient.cache;
    patient.cache.origin = "tcp://there:1";
    patient.cache.age_ms = UINT32_MAX;
    patient.cache.misses = 1;
    patient.reply.sync_p99_us = 500000;
    EXPECT_EXIT(&patient.front, 1, patient_show(&patient));
    EXPECT_IN(out, "stopped, it takes no changes: Input/output error.");
    cr_assert_lt(strstr(out, "has stopped"), strstr(out, "orphans-7"));
    cr_assert_lt(strstr(out, "orphans-7"), strstr(out, "The cache has lost"));
    cr_assert_lt(strstr(out, "The cache has lost"), strstr(out, "is slow"));
}

/* -- other commands that look after servers -------------------------------- */

Test(members, tell_that_an_age_is_unknown, .timeout = 60)
{
    Kv__V1__Header position = KV__V1__HEADER__INIT;

    PATIENT(patient);
    patient.member.position = &position;
    patient.member.role = KV__V1__MEMBER__ROLE__REPLICA;
    patient.member.stale = &patient.stale;
    patient.stale.age_ms = UINT32_MAX;
    patient.stale.behind = 7;
    EXPECT_EXIT(&patient.front, 0, patient_ask(&patient, "members", NULL));
    EXPECT_IN(patient.front.result.out, "of unknown age, 7 revisions behind");
}

/* Each kind of group has a command of its own: who took the wrong one is told. */
Test(members, name_the_command_for_a_cluster, .timeout = 60)
{
    PATIENT(patient);
    EXPECT_EXIT(&patient.front, 64 + RPCRT_UNIMPLEMENTED,
                patient_ask(&patient, "members", NULL));
    EXPECT_IN(patient.front.result.err, "'kvctl cluster status'");
    EXPECT_EXIT(&patient.front, 64 + RPCRT_UNIMPLEMENTED,
                patient_ask(&patient, "cluster", "status"));
    EXPECT_IN(patient.front.result.err, "'kvctl members'");
}
