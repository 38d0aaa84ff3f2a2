/*
 * A counter under load: see traffic.h. Each Txn replaces the latest known value
 * with one that no other Txn writes, under two keys. So a value names its Txn,
 * and the values that clients learn of must form one chain.
 */
#include "contract/kv/traffic.h"
#include "lib/cli.h"

#include <string.h>

#define CLIENTS_EACH 2u /* at each server */

/* One Txn. */
struct step {
    struct step *older;
    const struct step *from; /* the value that it replaces */
    unsigned count;
    const char *value; /* the count, a dot, and the Txn's number */
    const Kv__V1__TxnRequest *txn;
    bool happened; /* it has succeeded, or its value was read */
    bool refused;  /* its reply says that the compare has failed */
};

struct client {
    struct member *at;
    struct rpcrt_call *call;  /* NULL if none is in flight */
    struct step *step;        /* NULL for a read */
    const struct step *known; /* the latest step when the call started */
};

struct traffic {
    struct faults *c;
    struct client *clients;
    size_t n_clients;
    struct step *steps;
    unsigned n_steps;
    const struct step *latest; /* that has happened */
};

/* -- the chain ------------------------------------------------------------- */

static struct step *
step_new(struct traffic *traffic)
{
    const struct step *from = traffic->latest;
    struct step *step = rule_alloc(sizeof(*step));

    step->older = traffic->steps;
    step->from = from;
    step->count = from == NULL ? 0 : from->count + 1;
    step->value = rule_text("%u.%u", step->count, traffic->n_steps++);
    step->txn =
        failing_txn_of(traffic->c, "count", step->count, step->value, "copy");
    traffic->steps = step;
    return step;
}

static struct step *
step_find(struct traffic *traffic, const char *value)
{
    struct step *step = value == NULL ? NULL : traffic->steps;

    while (step != NULL && strcmp(step->value, value) != 0) {
        step = step->older;
    }
    return step;
}

static void
expect_once(const struct step *step)
{
    expect_that(!step->happened || !step->refused,
                rule_text("\"succeeded\" for the Txn that wrote %s, since that "
                          "value was read",
                          step->value),
                "a failed compare. Was the Txn executed a second time, or did "
                "it get the reply to another call?");
}

static void
step_happen(struct traffic *traffic, struct step *step, const struct member *at)
{
    const struct step *rival = traffic->latest;

    if (step->happened) {
        return;
    }
    step->happened = true;
    expect_once(step);
    while (rival->count > step->count) {
        rival = rival->from;
    }
    expect_that(rival->count < step->count,
                rule_text("only %s after %s, as clients have been told",
                          rival->value, step->from->value),
                "%s too, at %s. Can two servers decide without hearing of each "
                "other, or does one answer before a majority has agreed?",
                step->value, at->name);
    traffic->latest = step;
}

/* Ask the other servers why `at` has shown something older than `known`. */
static const char *
cause_of(struct traffic *traffic, const struct member *at,
         const struct step *known)
{
    struct faults *c = traffic->c;
    size_t i;

    for (i = 0; i < c->n; i++) {
        const Kv__V1__RangeReply *page =
            &c->all[i] == at ? NULL : failing_peek(c, &c->all[i]);
        const struct step *step =
            page == NULL ? NULL
                         : step_find(traffic, failing_value(c, page, "count"));

        if (step != NULL && step->count >= known->count) {
            return rule_text("but %s has %s. Does each read hear from a "
                             "majority, and show only what a majority has?",
                             c->all[i].name, step->value);
        }
    }
    return "and no other server shows it: the change is lost. Did a client "
           "hear of it before a majority had it on disk? Could a server "
           "without it become leader?";
}

static void
expect_read(struct traffic *traffic, const struct member *at,
            const Kv__V1__RangeReply *page, const struct step *known)
{
    const char *value = failing_value(traffic->c, page, "count");
    const char *copy = failing_value(traffic->c, page, "copy");
    struct step *step = step_find(traffic, value);

    expect_that(step != NULL && step->count >= known->count,
                rule_text("count=%s or later, as a client was told before this "
                          "read began",
                          known->value),
                "%s at %s, %s", value == NULL ? "no such key" : value, at->name,
                cause_of(traffic, at, known));
    expect_that(step_find(traffic, copy) == step,
                "the same value in both keys, which each Txn writes together",
                "count=%s and copy=%s at %s", value,
                copy == NULL ? "nothing" : copy, at->name);
    step_happen(traffic, step, at);
}

/* -- clients --------------------------------------------------------------- */

static void
client_start(struct traffic *traffic, size_t i)
{
    struct client *client = &traffic->clients[i];

    client->call = failing_spare(client->at, i / traffic->c->n);
    client->known = traffic->latest;
    client->step = rule_random_below(2) == 0 ? step_new(traffic) : NULL;
    if (client->step != NULL) {
        kv_txn_start(client->call, client->step->txn, NULL, NULL);
    } else {
        kv_range_start(client->call, failing_range_of(traffic->c), NULL, NULL);
    }
}

/* Check the client's reply, if it arrives by the time `until_ms`. */
static void
client_finish(struct traffic *traffic, struct client *client, uint64_t until_ms)
{
    struct rpcrt_call *call = client->call;
    struct step *step = client->step;
    const Kv__V1__RangeReply *page;
    const Kv__V1__TxnReply *reply;

    if (call == NULL || !failing_await(call, until_ms)) {
        return;
    }
    client->call = NULL;
    if (step == NULL) {
        if (TAKE(kv_range, call, failing_range_of(traffic->c), &page)) {
            expect_read(traffic, client->at, page, client->known);
        }
    } else if (TAKE(kv_txn, call, step->txn, &reply)) {
        step->refused = !reply->succeeded;
        expect_once(step);
        if (reply->succeeded) {
            step_happen(traffic, step, client->at);
        }
    }
}

static void
expect_at(struct traffic *traffic, const struct member *at)
{
    expect_read(traffic, at, failing_read(traffic->c, at), traffic->latest);
}

struct traffic *
traffic_begin(struct faults *c)
{
    struct traffic *traffic = rule_alloc(sizeof(*traffic));
    const Kv__V1__TxnReply *reply;
    struct step *first;
    size_t i;

    traffic->c = c;
    traffic->n_clients = CLIENTS_EACH * c->n;
    traffic->clients = rule_alloc(traffic->n_clients * sizeof(struct client));
    for (i = 0; i < traffic->n_clients; i++) {
        traffic->clients[i].at = failing_member(c, i);
    }
    first = step_new(traffic);
    first->happened = true;
    traffic->latest = first;
    PERSIST(c, c->all, kv_txn, first->txn, &reply);
    if (!reply->succeeded) {
        harmless(expect_at(traffic, c->all));
    }
    return traffic;
}

void
traffic_run(struct traffic *traffic, unsigned n_calls)
{
    uint64_t until_ms;
    size_t i;

    expect_at(traffic, failing_survivor(traffic->c));
    /* Stop in time, since every client may be waiting for a paused server. */
    until_ms = cli_now_ms() + rule_server()->timeout_ms / 5;
    while (n_calls > 0 && cli_now_ms() < until_ms) {
        for (i = 0; i < traffic->n_clients && n_calls > 0; i++) {
            struct client *client = &traffic->clients[i];

            client_finish(traffic, client, 0);
            if (client->call == NULL && client->at->state == MEMBER_UP) {
                client_start(traffic, i);
                n_calls--;
            }
        }
        cli_sleep_ms(1);
    }
}

void
traffic_end(struct traffic *traffic)
{
    uint64_t until_ms = cli_now_ms() + rule_server()->timeout_ms / 5;
    size_t i;

    for (i = 0; i < traffic->n_clients; i++) {
        client_finish(traffic, &traffic->clients[i], until_ms);
    }
    for (i = 0; i < traffic->c->n; i++) {
        expect_at(traffic, &traffic->c->all[i]);
    }
}
