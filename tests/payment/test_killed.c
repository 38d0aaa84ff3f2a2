/*
 * Two paymentd with actors, killed one after the other while customers pay: whoever asks
 * until he is answered has paid once, and the books add up.
 */
#include "payment/v1/payment.client.h"
#include "tests/payment/till.h"
#include "tests/support/daemon.h"
#include "tests/support/port.h"
#include "tests/support/tokens.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SERVERS 2u
#define CUSTOMERS 8u
#define PURCHASES 40u
#define BALANCE 100000

struct customer {
    pthread_t thread;
    struct rpcrt_channel *channels[SERVERS];
    struct rpcrt_call *calls[SERVERS];
    unsigned number;
    int64_t paid;
    char wrong[256]; /* what was refused; empty: nothing */
};

static struct {
    char folder[64];
    char files[4][96]; /* tokens, secrets, sockets of the servers */
    struct daemon kv;
    struct daemon servers[SERVERS];
    atomic_uint n_done;
    struct customer customers[CUSTOMERS];
} street;

static void
server_start(unsigned i)
{
    const char *const arguments[] = {"--kv",
                                     street.kv.address,
                                     "--tokens",
                                     street.files[0],
                                     "--secrets",
                                     street.files[1],
                                     "--listen",
                                     street.files[2 + i],
                                     "--insecure-plaintext",
                                     "--model",
                                     "actors",
                                     "--peer-listen",
                                     port_keep("tcp://127.0.0.1:0"),
                                     "--peer-lease-ms",
                                     "600",
                                     NULL};

    cr_assert(daemon_start(&street.servers[i], "PAYMENTD", arguments, NULL));
}

static void
street_open(void)
{
    static const char *const arguments[] = {"--engine",          "memory",
                                            "--no-auth",         "--listen",
                                            "tcp://127.0.0.1:0", NULL};
    static const char *const names[][2] = {
        {"", "/tokens"}, {"", "/secrets"}, {"ipc://", "/0"}, {"ipc://", "/1"}};
    char text[512] = "";
    unsigned i;

    daemon_folder_make(street.folder);
    for (i = 0; i < 4; i++) {
        (void)snprintf(street.files[i], sizeof(street.files[i]), "%s%s%s",
                       names[i][0], street.folder, names[i][1]);
    }
    token_line("operator somebody", "operator", "", text, sizeof(text));
    token_line("merchant red", "red", "", text, sizeof(text));
    daemon_file_write(street.files[0], text);
    daemon_file_write(street.files[1], "one 000102030405060708090a0b0c0d0e0f"
                                       "101112131415161718191a1b1c1d1e1f\n");
    cr_assert(daemon_start(&street.kv, "KVD", arguments, NULL));
    for (i = 0; i < SERVERS; i++) {
        server_start(i);
    }
}

static struct rpcrt_call *
call_new(struct rpcrt_channel *channel, const char *token)
{
    struct rpcrt_call *call = NULL;
    char bearer[32];

    (void)snprintf(bearer, sizeof(bearer), "Bearer %s", token);
    cr_assert_eq(rpcrt_call_new(channel, 5000, &call), RPCRT_OK);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization", bearer),
                 RPCRT_OK);
    return call;
}

/* Whether an answer is one for good; if not, asks the other server. */
static bool
is_final(enum rpcrt_code code, unsigned *server)
{
    if (code == RPCRT_OK || code == RPCRT_FAILED_PRECONDITION ||
        code == RPCRT_INVALID_ARGUMENT || code == RPCRT_ALREADY_EXISTS ||
        code == RPCRT_NOT_FOUND || code == RPCRT_DATA_LOSS) {
        return true;
    }
    *server = (*server + 1) % SERVERS;
    (void)usleep(5000);
    return false;
}

enum wish { AUTHORIZE, CAPTURE, VOID, REFUND };

/* Ask until there is an answer for good; false: a refusal. */
static bool
ask(struct customer *self, unsigned i, enum wish wish, char id[TILL_ID_SIZE])
{
    const char *number = self->number % 2 == 0 ? TILL_NUMBER : TILL_POOR_NUMBER;
    unsigned server = i % SERVERS;
    struct rpcrt_call *call;
    enum rpcrt_code code;
    char key[32];

    (void)snprintf(key, sizeof(key), "%d %u.%u", (int)wish, self->number, i);
    do {
        call = self->calls[server];
        code = wish == AUTHORIZE ? till_authorize(call, key, number, 10, id)
               : wish == CAPTURE ? till_capture(call, key, id, 0)
               : wish == VOID    ? till_void(call, key, id)
                                 : till_refund(call, key, id, 4);
    } while (!is_final(code, &server));
    if (code != RPCRT_OK) {
        (void)snprintf(self->wrong, sizeof(self->wrong), "%s: %s", key,
                       rpcrt_call_message(call));
    }
    return code == RPCRT_OK;
}

/* Half of the customers share a card. Every fourth purchase is given up, and of every
 * third that was made a part comes back. */
static bool
purchase(struct customer *self, unsigned i)
{
    char id[TILL_ID_SIZE] = "";

    if (!ask(self, i, AUTHORIZE, id)) {
        return false;
    }
    if (i % 4 == 3) {
        return ask(self, i, VOID, id);
    }
    self->paid += i % 3 == 0 ? 10 - 4 : 10;
    return ask(self, i, CAPTURE, id) &&
           (i % 3 != 0 || ask(self, i, REFUND, id));
}

static void *
shop(void *arg)
{
    struct customer *self = arg;
    unsigned i;

    for (i = 0; i < PURCHASES; i++) {
        if (self->wrong[0] == '\0') {
            (void)purchase(self, i);
        }
        (void)atomic_fetch_add(&street.n_done, 1);
    }
    return NULL;
}

static void
customers_open(void)
{
    unsigned i, j;

    for (i = 0; i < CUSTOMERS; i++) {
        struct customer *customer = &street.customers[i];

        customer->number = i;
        for (j = 0; j < SERVERS; j++) {
            cr_assert_eq(rpcrt_channel_new(street.servers[j].address, NULL,
                                           &customer->channels[j]),
                         RPCRT_OK);
            customer->calls[j] = call_new(customer->channels[j], "red");
        }
    }
}

/* Add up the books, by kind of account; all together are zero at any time. */
static void
books_sum(struct rpcrt_call *call, int64_t ret_sums[4], int64_t *ret_held)
{
    Payment__V1__ListAccountsRequest request =
        PAYMENT__V1__LIST_ACCOUNTS_REQUEST__INIT;
    const Payment__V1__ListAccountsReply *reply;
    int64_t all = 0;
    size_t i;

    request.page_size = 500;
    cr_assert_eq(payment_list_accounts(call, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
    cr_assert_str_empty(reply->next_page_token);
    memset(ret_sums, 0, 4 * sizeof(*ret_sums));
    *ret_held = 0;
    for (i = 0; i < reply->n_accounts; i++) {
        const Payment__V1__Account *account = reply->accounts[i];

        ret_sums[account->kind] += account->posted->minor;
        all += account->posted->minor;
        *ret_held += account->held->minor;
    }
    cr_assert_eq(all, 0);
}

/* What a killed server had under way arrives when another one takes over. */
static void
books_check(int64_t paid)
{
    int64_t sums[4];
    int64_t held;
    unsigned tries = 0;

    CALL_OF(call, call_new(street.customers[0].channels[0], "operator"));
    do {
        books_sum(call, sums, &held);
    } while (sums[PAYMENT__V1__ACCOUNT__KIND__MERCHANT] != paid &&
             tries++ < 500 && usleep(10000) == 0);
    cr_expect_eq(sums[PAYMENT__V1__ACCOUNT__KIND__MERCHANT], paid);
    cr_expect_eq(sums[PAYMENT__V1__ACCOUNT__KIND__CARD], 2 * BALANCE - paid);
    cr_expect_eq(held, 0);
}

static void
street_close(void)
{
    unsigned i, j;

    for (i = 0; i < CUSTOMERS; i++) {
        for (j = 0; j < SERVERS; j++) {
            rpcrt_call_free(street.customers[i].calls[j]);
            rpcrt_channel_free(street.customers[i].channels[j]);
        }
    }
    for (i = 0; i < SERVERS; i++) {
        cr_expect_eq(daemon_end(&street.servers[i], SIGTERM), 0);
    }
    cr_expect_eq(daemon_end(&street.kv, SIGTERM), 0);
    daemon_folder_remove(street.folder);
}

Test(killed, servers_take_money_once, .timeout = 120)
{
    struct rpcrt_call *call;
    int64_t paid = 0;
    unsigned i;

    street_open();
    customers_open();
    call = call_new(street.customers[0].channels[0], "operator");
    till_expect(call, till_issue(call, "1", TILL_NUMBER, BALANCE), RPCRT_OK,
                "");
    till_expect(call, till_issue(call, "2", TILL_POOR_NUMBER, BALANCE),
                RPCRT_OK, "");
    rpcrt_call_free(call);
    for (i = 0; i < CUSTOMERS; i++) {
        cr_assert_eq(pthread_create(&street.customers[i].thread, NULL, shop,
                                    &street.customers[i]),
                     0);
    }
    for (i = 0; i < SERVERS; i++) {
        while (atomic_load(&street.n_done) <
               (i + 1) * CUSTOMERS * PURCHASES / 3) {
            (void)usleep(1000);
        }
        (void)daemon_end(&street.servers[i], SIGKILL);
        server_start(i);
    }
    for (i = 0; i < CUSTOMERS; i++) {
        cr_assert_eq(pthread_join(street.customers[i].thread, NULL), 0);
        cr_assert_str_empty(street.customers[i].wrong);
        paid += street.customers[i].paid;
    }
    books_check(paid);
    street_close();
}
