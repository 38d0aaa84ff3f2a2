/*
 * Processes and the files that they need: see world.h.
 */
#include "tests/petstore/purchase/world.h"

#include "common/ids.h"
#include "kv/v1/cluster.client.h"
#include "payment/v1/payment.client.h"
#include "support/daemon_fixture.h"
#include "support/dial.h"
#include "support/model.h"
#include "support/port.h"
#include "support/probe.h"
#include "support/service_fixture.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define PATH_SIZE 192u

static const char *const names[WORLD_PARTS] = {
    "kvd-2", "kvd-1", "kvd", "paymentd", "petstored-0", "petstored-1"};

/* -- files ----------------------------------------------------------------- */

static const char *
path_in(const struct world *world, const char *name, char path[PATH_SIZE])
{
    (void)snprintf(path, PATH_SIZE, "%s/%s", world->folder, name);
    return path;
}

static void
file_write(const struct world *world, const char *name, const char *text)
{
    char path[PATH_SIZE];

    daemon_file_write(path_in(world, name, path), text);
    cr_assert_eq(chmod(path, 0600), 0);
}

static void
files_write(const struct world *world)
{
    static const char *const folders[] = {"in", "log"};
    char path[PATH_SIZE];
    char text[512] = "";

    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        cr_assert_eq(mkdir(path_in(world, folders[i], path), 0700), 0);
    }
    token_line("payment", "kv of payment", "", text, sizeof(text));
    token_line("shop", "kv of shop", "", text, sizeof(text));
    token_line("keeper", "kv of keeper", "operator", text, sizeof(text));
    file_write(world, "in/kv-tokens", text);
    file_write(world, "in/kv-payment", "kv of payment\n");
    file_write(world, "in/kv-petstore", "kv of shop\n");
    file_write(world, "in/kv-keeper", "kv of keeper\n");
    text[0] = '\0';
    token_line("operator bank", "the operator", "", text, sizeof(text));
    token_line("merchant shop", "the merchant", "", text, sizeof(text));
    file_write(world, "in/tokens", text);
    file_write(world, "in/merchant", "the merchant\n");
    file_write(world, "in/secrets", FIXTURE_SECRETS);
    file_write(world, "in/staff", "boss " WORLD_STAFF_PASSWORD "\n");
}

/* -- starting -------------------------------------------------------------- */

static bool
is_cluster(const struct world *world)
{
    return strcmp(world->options.engine, "raft") == 0;
}

static void
kvd_start(struct world *world, enum world_part part, struct daemon_fixture *kv)
{
    const char *folder = world->folder;

    daemon_fixture_flag(kv, "--listen", "ipc://%s/%s.socket", folder,
                        names[part]);
    daemon_fixture_flag(kv, "--engine", "%s", world->options.engine);
    daemon_fixture_flag(kv, "--data", "%s/data-%s", folder, names[part]);
    if (is_cluster(world)) {
        daemon_fixture_flag(kv, "--peer-listen", "ipc://%s/%s.peers", folder,
                            names[part]);
        daemon_fixture_flag(kv, "--peer-token-file", "%s/in/kv-keeper", folder);
    }
    daemon_fixture_kv(kv, &world->parts[part]);
}

static void
paymentd_start(struct world *world, struct daemon_fixture *payment)
{
    const char *before = world->parts[WORLD_PAYMENTD].address;
    char first[64] = "tls+tcp://127.0.0.1:0";

    if (before[0] == '\0') {
        /* Hold the port until the test ends: paymentd restarts on it. */
        (void)port_hold(first, sizeof(first));
    }
    daemon_fixture_flag(payment, "--listen", "%s",
                        before[0] == '\0' ? first : before);
    daemon_fixture_flag(payment, "--tls-ca", "%s", bed_cert("ca.pem"));
    daemon_fixture_flag(payment, "--tls-cert", "%s", bed_cert("server.pem"));
    daemon_fixture_flag(payment, "--tls-key", "%s", bed_cert("server.key"));
    if (model_is_actors()) {
        daemon_fixture_flag(payment, "--model", "actors");
        daemon_fixture_flag(payment, "--peer-listen", "%s",
                            port_keep("tcp://127.0.0.1:0"));
        /* A cluster may need longer than that to find a leader. */
        daemon_fixture_flag(payment, "--peer-lease-ms", "%d",
                            is_cluster(world) ? 4000 : 1000);
    }
    daemon_fixture_payment(payment, &world->parts[WORLD_PAYMENTD]);
}

static void
petstored_start(struct world *world, enum world_part part,
                struct daemon_fixture *shop)
{
    const struct world_options *options = &world->options;
    const char *model = options->model == NULL ? "calls" : options->model;

    daemon_fixture_flag(shop, "--listen", "ipc://%s/%s.socket", world->folder,
                        names[part]);
    daemon_fixture_flag(shop, "--payment-tls-ca", "%s", bed_cert("ca.pem"));
    daemon_fixture_flag(shop, "--payment-tls-cert", "%s",
                        bed_cert("client.pem"));
    daemon_fixture_flag(shop, "--payment-tls-key", "%s",
                        bed_cert("client.key"));
    daemon_fixture_flag(shop, "--rescue-after-ms", "%u",
                        options->rescue_after_ms);
    daemon_fixture_flag(shop, "--pay-within-ms", "%u", options->pay_within_ms);
    daemon_fixture_flag(shop, "--model", "%s", model);
    if (strcmp(model, "actors") == 0) {
        daemon_fixture_flag(shop, "--peer-listen", "%s",
                            port_keep("tcp://127.0.0.1:0"));
    }
    daemon_fixture_shop(shop, &world->parts[part]);
}

void
world_start(struct world *world, enum world_part part)
{
    char inputs[PATH_SIZE];
    char log[PATH_SIZE];
    struct daemon_fixture fixture = {.folder = path_in(world, "in", inputs),
                                     .kv = world->kv,
                                     .payment =
                                         world->parts[WORLD_PAYMENTD].address,
                                     .log = log};

    (void)snprintf(log, sizeof(log), "%s/log/%s.log", world->folder,
                   names[part]);
    daemon_fixture_flag(&fixture, "--log-level", "debug");
    if (world->options.log_calls) {
        daemon_fixture_switch(&fixture, "--log-calls");
    }
    if (part <= WORLD_KVD) {
        kvd_start(world, part, &fixture);
    } else if (part == WORLD_PAYMENTD) {
        paymentd_start(world, &fixture);
    } else {
        petstored_start(world, part, &fixture);
    }
    world->alive[part] = true;
}

void
world_end(struct world *world, enum world_part part, int signal_number)
{
    int status = daemon_end(&world->parts[part], signal_number);

    world->alive[part] = false;
    cr_assert(signal_number == SIGKILL || status == 0, "%s ended with %d",
              names[part], status);
}

/* -- the store ------------------------------------------------------------- */

/* Start it, and make it one cluster if it has several members. */
static void
kv_start(struct world *world)
{
    char keeper[PATH_SIZE];
    const char *address = world->parts[WORLD_KVD].address;
    const char *arguments[] = {"--address", address, "--token-file", keeper,
                               "cluster",   "found", NULL,           NULL};
    struct daemon_result result;

    (void)path_in(world, "in/kv-keeper", keeper);
    for (unsigned part = world->first; part <= WORLD_KVD; part++) {
        size_t n = strlen(world->kv);

        world_start(world, part);
        (void)snprintf(world->kv + n, sizeof(world->kv) - n, "%s%s",
                       n == 0 ? "" : ",", world->parts[part].address);
    }
    for (unsigned part = WORLD_KVD + 1; is_cluster(world) && part-- > 0;) {
        daemon_run("KVCTL", arguments, NULL, &result);
        cr_assert_eq(result.exit_code, 0, "%s", result.err);
        arguments[5] = "add";
        arguments[6] = part > 0 ? world->parts[part - 1].address : NULL;
    }
}

/* Whether a part says that it leads. */
static bool
part_leads(const struct world *world, enum world_part part)
{
    Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;
    const Kv__V1__ClusterState *state = NULL;

    request.alone = true;
    DIAL(call, world->parts[part].address, NULL, BED_TIMEOUT_MS);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization",
                                              "Bearer kv of keeper"),
                 RPCRT_OK);
    return kv_cluster_get_cluster(call, &request, &state) == RPCRT_OK &&
           state->role == KV__V1__CLUSTER_ROLE__LEADER;
}

enum world_part
world_leader(const struct world *world)
{
    const struct timespec moment = {0, 20000000};

    for (unsigned tries = 0; tries < 1000; tries++) {
        for (unsigned part = 0; part <= WORLD_KVD; part++) {
            if (world->alive[part] && part_leads(world, part)) {
                return part;
            }
        }
        (void)nanosleep(&moment, NULL);
    }
    cr_assert_fail("nobody leads the cluster");
    return WORLD_KVD;
}

static struct common_store *
store_open(const struct world *world, const char *token)
{
    char path[PATH_SIZE];

    return kv_fixture_client(&(struct common_store_options){
        .address = world->kv, .token_file = path_in(world, token, path)});
}

void
world_open(struct world *world, const struct world_options *options)
{
    unsigned part;

    *world = (struct world){.options = *options, .first = WORLD_KVD};
    if (is_cluster(world)) {
        world->first = 0;
    }
    daemon_folder_make(world->folder);
    files_write(world);
    kv_start(world);
    for (part = WORLD_PAYMENTD; part < WORLD_PARTS; part++) {
        world_start(world, part);
    }
    world->payments = store_open(world, "in/kv-payment");
    world->shops = store_open(world, "in/kv-petstore");
}

void
world_close(struct world *world)
{
    unsigned part = WORLD_PARTS;

    common_store_close(world->payments);
    common_store_close(world->shops);
    while (part-- > 0) {
        if (world->alive[part]) {
            world_end(world, part, SIGTERM);
        }
    }
    daemon_folder_remove(world->folder);
}

/* -- cards ----------------------------------------------------------------- */

void
world_issue(struct world *world, const struct test_card *card, int64_t balance)
{
    const struct rpcrt_tls tls = {.ca_file = bed_cert("ca.pem"),
                                  .cert_file = bed_cert("client.pem"),
                                  .key_file = bed_cert("client.key")};
    const struct rpcrt_channel_options options = {.tls = &tls};
    Payment__V1__Card printed = PAYMENT__V1__CARD__INIT;
    Payment__V1__Money money = PAYMENT__V1__MONEY__INIT;
    Payment__V1__IssueCardRequest request =
        PAYMENT__V1__ISSUE_CARD_REQUEST__INIT;
    const Payment__V1__IssueCardReply *reply = NULL;
    char key[COMMON_ID_SIZE];

    DIAL(call, world->parts[WORLD_PAYMENTD].address, &options, BED_TIMEOUT_MS);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization",
                                              "Bearer the operator"),
                 RPCRT_OK);
    printed.number = card->number;
    printed.expiry_month = card->month;
    printed.expiry_year = card->year;
    money.minor = balance;
    money.currency = "EUR";
    common_id_make(key);
    request.idempotency_key = key;
    request.card = &printed;
    request.balance = &money;
    expect_ok(call, payment_issue_card(call, &request, &reply));
}
