/*
 * Processes and the files that they need: see world.h.
 */
#include "tests/petstore/purchase/world.h"

#include "common/ids.h"
#include "kv/v1/cluster.client.h"
#include "payment/v1/payment.client.h"
#include "support/dial.h"
#include "support/model.h"
#include "support/port.h"
#include "support/probe.h"
#include "support/tokens.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define PATH_SIZE 192u
#define ARGUMENTS_MAX 48u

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
    file_write(world, "in/kv.tokens", text);
    file_write(world, "in/kv-payment.token", "kv of payment\n");
    file_write(world, "in/kv-shop.token", "kv of shop\n");
    file_write(world, "in/kv-keeper.token", "kv of keeper\n");
    text[0] = '\0';
    token_line("operator bank", "the operator", "", text, sizeof(text));
    token_line("merchant shop", "the merchant", "", text, sizeof(text));
    file_write(world, "in/payment.tokens", text);
    file_write(world, "in/payment-shop.token", "the merchant\n");
    file_write(world, "in/secrets",
               "one 000102030405060708090a0b0c0d0e0f"
               "101112131415161718191a1b1c1d1e1f\n");
    file_write(world, "in/staff", "boss " WORLD_STAFF_PASSWORD "\n");
}

/* -- starting -------------------------------------------------------------- */

/* Arguments, with room for those that are made here. */
struct arguments {
    const char *items[ARGUMENTS_MAX];
    char texts[ARGUMENTS_MAX][PATH_SIZE];
    size_t n;
};

static void
argue(struct arguments *arguments, const char *flag, const char *value)
{
    cr_assert_lt(arguments->n + 2, ARGUMENTS_MAX);
    arguments->items[arguments->n++] = flag;
    if (value != NULL) {
        char *text = arguments->texts[arguments->n];

        (void)snprintf(text, PATH_SIZE, "%s", value);
        arguments->items[arguments->n++] = text;
    }
}

static void
argue_path(struct arguments *arguments, const struct world *world,
           const char *flag, const char *name)
{
    char path[PATH_SIZE];

    argue(arguments, flag, path_in(world, name, path));
}

static void
argue_number(struct arguments *arguments, const char *flag, uint32_t number)
{
    char text[16];

    (void)snprintf(text, sizeof(text), "%u", number);
    argue(arguments, flag, text);
}

static bool
is_cluster(const struct world *world)
{
    return strcmp(world->options.engine, "raft") == 0;
}

/* A socket file with the name of a part. */
static void
argue_socket(struct arguments *arguments, const struct world *world,
             const char *flag, enum world_part part, const char *ending)
{
    char address[PATH_SIZE];

    (void)snprintf(address, sizeof(address), "ipc://%s/%s%s", world->folder,
                   names[part], ending);
    argue(arguments, flag, address);
}

static void
argue_kvd(struct arguments *arguments, const struct world *world,
          enum world_part part)
{
    char data[32];

    (void)snprintf(data, sizeof(data), "data-%s", names[part]);
    argue_socket(arguments, world, "--listen", part, ".socket");
    argue(arguments, "--engine", world->options.engine);
    argue_path(arguments, world, "--data", data);
    argue_path(arguments, world, "--tokens", "in/kv.tokens");
    if (is_cluster(world)) {
        argue_socket(arguments, world, "--peer-listen", part, ".peers");
        argue_path(arguments, world, "--peer-token-file", "in/kv-keeper.token");
    }
}

static void
argue_paymentd(struct arguments *arguments, const struct world *world)
{
    const char *before = world->parts[WORLD_PAYMENTD].address;
    char first[64] = "tls+tcp://127.0.0.1:0";

    if (before[0] == '\0') {
        /* Hold the port until the test ends: paymentd restarts on it. */
        (void)port_hold(first, sizeof(first));
    }
    argue(arguments, "--listen", before[0] == '\0' ? first : before);
    argue(arguments, "--tls-ca", bed_cert("ca.pem"));
    argue(arguments, "--tls-cert", bed_cert("server.pem"));
    argue(arguments, "--tls-key", bed_cert("server.key"));
    argue(arguments, "--kv", world->kv);
    argue_path(arguments, world, "--kv-token-file", "in/kv-payment.token");
    argue_path(arguments, world, "--tokens", "in/payment.tokens");
    argue_path(arguments, world, "--secrets", "in/secrets");
    if (model_is_actors()) {
        argue(arguments, "--model", "actors");
        argue(arguments, "--peer-listen", port_keep("tcp://127.0.0.1:0"));
        /* A cluster may need longer than that to find a leader. */
        argue_number(arguments, "--peer-lease-ms",
                     is_cluster(world) ? 4000 : 1000);
    }
}

static void
argue_petstored(struct arguments *arguments, const struct world *world,
                enum world_part part)
{
    argue_socket(arguments, world, "--listen", part, ".socket");
    argue(arguments, "--kv", world->kv);
    argue_path(arguments, world, "--kv-token-file", "in/kv-shop.token");
    argue(arguments, "--payment", world->parts[WORLD_PAYMENTD].address);
    argue(arguments, "--payment-tls-ca", bed_cert("ca.pem"));
    argue(arguments, "--payment-tls-cert", bed_cert("client.pem"));
    argue(arguments, "--payment-tls-key", bed_cert("client.key"));
    argue_path(arguments, world, "--payment-token-file",
               "in/payment-shop.token");
    argue_path(arguments, world, "--staff", "in/staff");
    argue_number(arguments, "--rescue-after-ms",
                 world->options.rescue_after_ms);
    argue_number(arguments, "--pay-within-ms", world->options.pay_within_ms);
    argue(arguments, "--model",
          world->options.model == NULL ? "calls" : world->options.model);
    if (world->options.model != NULL &&
        strcmp(world->options.model, "actors") == 0) {
        argue(arguments, "--peer-listen", port_keep("tcp://127.0.0.1:0"));
    }
    argue(arguments, "--hash-memory", "8K");
    argue(arguments, "--hash-passes", "1");
}

void
world_start(struct world *world, enum world_part part)
{
    static const char *const variables[WORLD_PARTS] = {
        "KVD", "KVD", "KVD", "PAYMENTD", "PETSTORED", "PETSTORED"};
    struct arguments arguments = {.n = 0};
    char log[PATH_SIZE];
    char name[32];
    const struct daemon_options options = {.log = log};

    (void)snprintf(name, sizeof(name), "log/%s.log", names[part]);
    (void)path_in(world, name, log);
    if (part <= WORLD_KVD) {
        argue_kvd(&arguments, world, part);
    } else if (part == WORLD_PAYMENTD) {
        argue_paymentd(&arguments, world);
    } else {
        argue_petstored(&arguments, world, part);
    }
    argue(&arguments, "--log-level", "debug");
    if (world->options.log_calls) {
        argue(&arguments, "--log-calls", NULL);
    }
    cr_assert(daemon_start(&world->parts[part], variables[part],
                           arguments.items, &options),
              "%s did not start, see %s", names[part], log);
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

    (void)path_in(world, "in/kv-keeper.token", keeper);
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
    const struct common_store_options options = {
        .address = world->kv, .token_file = path_in(world, token, path)};
    struct common_store *store = NULL;
    struct common_error error = {.text = ""};

    cr_assert_eq(common_store_open(&options, &error, &store), RPCRT_OK, "%s",
                 error.text);
    return store;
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
    world->payments = store_open(world, "in/kv-payment.token");
    world->shops = store_open(world, "in/kv-shop.token");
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
