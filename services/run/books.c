/*
 * Polls the payment service for the accounts that the control panel shows.
 */
#include "run/launcher.h"

#include "common/peer.h"
#include "common/ticker.h"
#include "payment/v1/payment.client.h"

#include <rpcrt/trace.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POLL_MS 100u
#define CALL_TIMEOUT_MS 2000u
#define PAGE 500u
#define PAGES 100u

struct rund_bookkeeper {
    struct rund *rund;
    struct common_link link;
    struct common_peer peer; /* opened once paymentd's address is known */
    struct rund_books next;
    struct common_ticker *ticker;
};

/* Start tracking a new order. Saves the current balances, so that a panel
 * opened later can show what the order changed. */
static void
order_begin(struct rund_books *books, const char *order)
{
    size_t i;

    (void)snprintf(books->order, sizeof(books->order), "%s", order);
    for (i = 0; i < books->n_accounts; i++) {
        books->accounts[i].posted_before = books->accounts[i].posted;
    }
    books->version += books->version > 0;
}

/* Return true if a step starts a payment or a refund. Other steps also happen
 * to earlier orders: a purchase cancels the customer's declined order. */
static bool
is_beginning(const struct rund_step *step)
{
    return strcmp(step->state, "AUTHORIZING") == 0 ||
           strcmp(step->state, "REFUNDING") == 0;
}

bool
rund_books_follow(const struct rund_books *books, const struct rund_step *step)
{
    return is_beginning(step) || strcmp(step->order, books->order) == 0;
}

void
rund_books_on_event(struct rund *rund, const struct rund_event *event)
{
    static const char package[] = "/payment.v1.";
    const char *method = event->call.method;

    if (event->is_step && strcmp(event->step.order, rund->books.order) != 0) {
        order_begin(&rund->books, event->step.order);
    }
    if (!event->is_step && event->call.served &&
        strncmp(method, package, sizeof(package) - 1) == 0 &&
        strstr(method, "/List") == NULL) {
        rund->books.due = true;
    }
}

/* -- summing accounts ------------------------------------------------------ */

/* Return the row for `wanted`, or NULL if there is none. Each card has its own
 * row, since two cards can end in the same digits. A merchant's accounts share
 * a row. */
static struct rund_account *
account_find(struct rund_books *books, const struct rund_account *wanted)
{
    bool is_card = strcmp(wanted->kind, "CARD") == 0;
    size_t i;

    for (i = 0; i < books->n_accounts; i++) {
        struct rund_account *account = &books->accounts[i];

        if (strcmp(account->kind, wanted->kind) == 0 &&
            strcmp(account->owner, wanted->owner) == 0 &&
            (!is_card || strcmp(account->id, wanted->id) == 0)) {
            return account;
        }
    }
    return NULL;
}

static void
account_add(struct rund_books *books, const Payment__V1__Account *from)
{
    struct rund_account row = {.posted = 0};
    struct rund_account *account;

    (void)snprintf(row.id, sizeof(row.id), "%s", from->id);
    (void)snprintf(row.kind, sizeof(row.kind), "%s",
                   payment__v1__account__kind__name(from->kind));
    (void)snprintf(row.owner, sizeof(row.owner), "%s", from->owner);
    account = account_find(books, &row);
    if (account == NULL && books->n_accounts < RUND_ACCOUNTS_MAX) {
        account = &books->accounts[books->n_accounts++];
        *account = row;
    }
    if (from->posted == NULL) {
        return;
    }
    books->sum += from->posted->minor;
    (void)snprintf(books->currency, sizeof(books->currency), "%s",
                   from->posted->currency);
    if (account != NULL) {
        account->posted += from->posted->minor;
        account->held += from->held == NULL ? 0 : from->held->minor;
    }
}

/* -- polling --------------------------------------------------------------- */

/* Open the channel to the payment service, once that process has printed its
 * address. Returns true if the channel is open. */
static bool
peer_find(struct rund_bookkeeper *keeper)
{
    char address[RUND_ADDRESS_SIZE] = "";
    const struct rund_process *process;
    struct common_error error;

    if (keeper->peer.channel != NULL) {
        return true;
    }
    common_monitor_lock(&keeper->rund->monitor);
    process = rund_process_find(keeper->rund, "paymentd");
    if (process != NULL) {
        memcpy(address, process->address, sizeof(address));
    }
    common_monitor_unlock(&keeper->rund->monitor);
    return address[0] != '\0' &&
           common_peer_open(address, &keeper->link.tls, keeper->link.token_file,
                            NULL, &error, &keeper->peer) == RPCRT_OK;
}

/* Read the page of accounts at `token` into `keeper->next`, and replace `token`
 * with that of the next page. Returns false on failure. */
static bool
page_read(struct rund_bookkeeper *keeper, char token[512])
{
    Payment__V1__ListAccountsRequest request =
        PAYMENT__V1__LIST_ACCOUNTS_REQUEST__INIT;
    const Payment__V1__ListAccountsReply *reply = NULL;
    struct rpcrt_call *call = NULL;
    struct rpcrt_trace trace;
    bool ok;
    size_t i;

    request.page_size = PAGE;
    request.page_token = token;
    /* Use a trace that isn't sampled, because this call belongs to no
     * purchase. */
    rpcrt_trace_begin(NULL, &trace);
    ok = common_peer_call(&keeper->peer, CALL_TIMEOUT_MS, &call) == RPCRT_OK &&
         rpcrt_call_set_trace(call, &trace) == RPCRT_OK &&
         payment_list_accounts(call, &request, &reply) == RPCRT_OK;
    for (i = 0; ok && i < reply->n_accounts; i++) {
        account_add(&keeper->next, reply->accounts[i]);
    }
    ok = ok && strlen(reply->next_page_token) < 512;
    if (ok) {
        (void)snprintf(token, 512, "%s", reply->next_page_token);
    }
    rpcrt_call_free(call);
    return ok;
}

static bool
books_read(struct rund_bookkeeper *keeper)
{
    char token[512] = "";
    unsigned i;

    keeper->next = (struct rund_books){.sum = 0};
    for (i = 0; i < PAGES; i++) {
        if (!page_read(keeper, token)) {
            return false;
        }
        if (token[0] == '\0') {
            return true;
        }
    }
    return false;
}

/* Copy the balances from before the latest order into the new books. */
static void
order_carry(struct rund_books *books, struct rund_books *next)
{
    size_t i;

    memcpy(next->order, books->order, sizeof(next->order));
    for (i = 0; i < next->n_accounts; i++) {
        struct rund_account *account = &next->accounts[i];
        const struct rund_account *old = account_find(books, account);

        if (books->order[0] == '\0') {
            account->posted_before = account->posted;
        } else if (old != NULL) {
            account->posted_before = old->posted_before;
        }
    }
}

/* Publish the accounts just read or, if `ok` is false, mark the books as stale
 * and due. The books also stay due if money moved during the read. The caller
 * holds rund's monitor. */
static void
books_publish(struct rund_bookkeeper *keeper, bool ok)
{
    struct rund_books *books = &keeper->rund->books;

    if (ok) {
        order_carry(books, &keeper->next);
        keeper->next.due = books->due;
        keeper->next.version = books->version;
        *books = keeper->next;
    } else {
        books->due = true;
        if (books->old) {
            return;
        }
        books->old = true;
    }
    books->version++;
    common_monitor_signal(&keeper->rund->monitor);
}

static bool
tick(void *arg)
{
    struct rund_bookkeeper *keeper = arg;
    struct common_monitor *monitor = &keeper->rund->monitor;
    bool due;
    bool ok;

    if (!peer_find(keeper)) {
        return false;
    }
    common_monitor_lock(monitor);
    due = keeper->rund->books.due || keeper->rund->books.version == 0;
    keeper->rund->books.due = false;
    common_monitor_unlock(monitor);
    if (!due) {
        return false;
    }
    ok = books_read(keeper);
    common_monitor_lock(monitor);
    books_publish(keeper, ok);
    common_monitor_unlock(monitor);
    return false;
}

enum rpcrt_code
rund_bookkeeper_open(struct rund *rund, const struct common_link *link,
                     struct common_error *error,
                     struct rund_bookkeeper **ret_keeper)
{
    struct rund_bookkeeper *keeper = calloc(1, sizeof(*keeper));
    enum rpcrt_code code;

    if (keeper == NULL) {
        return common_error_no_memory(error);
    }
    keeper->rund = rund;
    keeper->link = *link;
    code = common_ticker_start(POLL_MS, tick, keeper, error, &keeper->ticker);
    if (code != RPCRT_OK) {
        free(keeper);
        return code;
    }
    *ret_keeper = keeper;
    return RPCRT_OK;
}

void
rund_bookkeeper_close(struct rund_bookkeeper *keeper)
{
    if (keeper != NULL) {
        common_ticker_stop(keeper->ticker);
        common_peer_close(&keeper->peer);
        free(keeper);
    }
}
