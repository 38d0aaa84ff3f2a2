/*
 * Rules for a cache that all clients of a store go through. The cache reaches
 * the store through the relay, where the rules hold back a request or a reply.
 * That decides each race, but no verdict depends on it: a reply is wrong only if
 * it differs from the store's, or from what was acknowledged.
 */
#include "contract/kv/changes.h"
#include "contract/relay.h"

#include <string.h>

/* How often a read is repeated before it counts as not cached. */
#define REPEATS 10u
#define SHAPES 11u

static struct caching {
    struct keeping *keys;
    struct rpcrt_call *store;
    /* calls through the cache */
    struct rpcrt_call *writer;
    struct rpcrt_call *reader;
    struct rpcrt_call *second;
} caching;

/* -- beginning and ending -------------------------------------------------- */

static struct rpcrt_call *
call_at(const char *address, const char *label)
{
    struct rpcrt_call *call =
        rule_call(rule_channel(address), rule_secret_if_any(RULE_TOKEN));

    rule_call_set_label(call, label);
    return call;
}

static void
cache_connect(struct caching *c)
{
    c->writer = call_at(NULL, "at the cache");
    c->reader = call_at(NULL, "at the cache");
    c->second = call_at(NULL, "at the cache");
    changes_await_writes(c->writer, c->keys);
}

static void
clean(void)
{
    Kv__V1__DeleteRangeRequest request = KV__V1__DELETE_RANGE_REQUEST__INIT;
    const Kv__V1__DeleteRangeReply *reply;

    relay_drop(RELAY_REQUEST);
    relay_release(RELAY_REPLY);
    request.key = keeping_key(caching.keys, "");
    request.end = keeping_end(caching.keys);
    (void)kv_delete_range(call_at(NULL, "at the cache"), &request, &reply);
}

static struct caching *
caching_begin(void)
{
    struct caching *c = &caching;

    /* A rule that has timed out may have left something held. */
    relay_drop(RELAY_REQUEST);
    relay_release(RELAY_REPLY);
    *c = (struct caching){
        .keys = keeping_begin(),
        .store = call_at(rule_server()->store_address, "at the store")};
    rule_finally(clean);
    cache_connect(c);
    return c;
}

/* Return a change whose folder is prepared, and begin a new story for the
 * report. */
static struct change *
change_begin(struct caching *c, unsigned kind)
{
    struct change *change = change_new(c->keys, kind);

    change_prepare(c->writer, change);
    rule_clear_history();
    return change;
}

/* -- reads ----------------------------------------------------------------- */

/* Return one of SHAPES reads. Several differ in one field only, which a cache
 * must not overlook. */
static const Kv__V1__RangeRequest *
shape_of(const struct change *change, unsigned shape)
{
    static const char bounds[SHAPES][3] = {"a",  "b",  "c",  "ad", "bd", "ab",
                                           "ad", "ad", "ad", "b",  "b"};
    Kv__V1__RangeRequest *request =
        change_range(change, bounds[shape][0], bounds[shape][1]);

    request->limit = shape == 6 ? 1 : 0;
    request->reverse = shape == 7;
    request->keys_only = shape == 8;
    if (shape >= 9) {
        request->end = keeping_open_end();
    }
    if (shape == 10) {
        request->key = keeping_bytes("");
    }
    return request;
}

/* Return a read of a key that `change` changes, or of its whole folder. */
static const Kv__V1__RangeRequest *
read_of(const struct change *change, bool listing)
{
    return listing ? change_listing(change)
                   : change_range(change, change->key, 0);
}

/* Wait for a started read. Returns its page, or NULL if it has failed. */
static const Kv__V1__RangeReply *
read_take(struct rpcrt_call *call, const Kv__V1__RangeRequest *request)
{
    const Kv__V1__RangeReply *page;

    expect_call(RPCRT_OK, rpcrt_call_wait(call, RPCRT_FOREVER));
    return rule_record_call(call, "Range", &request->base,
                            kv_range_take(call, &page), &page) == RPCRT_OK
               ? page
               : NULL;
}

/* Expect the cache's `page` to be what the store has. NULL, for a failed read,
 * is accepted. */
static void
expect_page(struct caching *c, const struct change *change,
            const Kv__V1__RangeRequest *request, const Kv__V1__RangeReply *page,
            const char *hint)
{
    const char *expected;
    const char *actual;

    if (page == NULL) {
        return;
    }
    actual = change_details(change, page);
    expected = change_details(change, changes_read(c->store, request));
    expect_that(strcmp(actual, expected) == 0,
                rule_text("%s, as at the store", expected),
                "%s at the cache. %s", actual, hint);
}

static void
expect_fresh(struct caching *c, const struct change *change,
             const Kv__V1__RangeRequest *request, const char *hint)
{
    expect_page(c, change, request, changes_read(c->reader, request), hint);
}

static void
expect_in_store(struct caching *c, const struct change *change)
{
    change_expect(c->store, change, 0,
                  "Does the cache pass each change on, and say OK only after "
                  "the store has?");
}

/* Expect that `change`, which may create "b", has not written it twice. */
static void
expect_made_once(struct caching *c, const struct change *change,
                 const char *hint)
{
    const Kv__V1__RangeReply *page =
        changes_read(c->store, change_range(change, 'b', 0));

    expect_that(page->n_entries == 0 || page->entries[0]->version == 1,
                "a key that was written once", "%s at the store. %s",
                change_details(change, page), hint);
}

/* Wait until the relay holds something back for a started call. Returns false
 * if the call has ended first. */
static bool
is_held(struct rpcrt_call *call, enum relay_gate gate)
{
    while (!relay_is_holding(gate)) {
        if (rpcrt_call_wait(call, 1) == RPCRT_OK) {
            return false;
        }
    }
    return true;
}

/* Repeat a read until nothing reaches the store during it. Returns false if
 * that never happens. */
static bool
gets_cached(struct caching *c, const Kv__V1__RangeRequest *request)
{
    unsigned i;

    for (i = 0; i < REPEATS; i++) {
        unsigned traffic = relay_traffic();

        (void)changes_read(c->reader, request);
        if (relay_traffic() == traffic) {
            return true;
        }
    }
    return false;
}

/* Skip the rule for a server that only forwards, which would keep it for
 * free. */
static void
cache_require(struct caching *c)
{
    if (!gets_cached(c, change_range(change_begin(c, 0), 'a', 0))) {
        rule_skip("needs a cache that answers a repeated read itself");
    }
}

/* -- one call at a time ---------------------------------------------------- */

RULE_OF(caching, a_repeated_read_does_not_reach_the_store)
{
    struct change *change = change_begin(c, 1);
    unsigned round;
    unsigned shape;

    for (round = 0; round < 2; round++) {
        for (shape = 0; shape < 4; shape++) {
            rule_clear_history();
            expect_that(gets_cached(c, shape_of(change, shape)),
                        "a reply from the cache alone",
                        "the store was asked each of %u times", REPEATS);
        }
        change_make(c->writer, change);
    }
}

/* Expect a Txn that only reads to show the state after `change`, or before
 * it. */
static void
expect_txn_reads(struct caching *c, const struct change *change, bool after)
{
    Kv__V1__TxnRequest request = KV__V1__TXN_REQUEST__INIT;
    Kv__V1__Operation op = KV__V1__OPERATION__INIT;
    Kv__V1__Operation *ops[] = {&op};
    const Kv__V1__TxnReply *reply;
    const char *expected;
    const char *actual;

    op.kind_case = KV__V1__OPERATION__KIND_RANGE;
    op.range = change_listing(change);
    request.then = ops;
    request.n_then = 1;
    expect_call(RPCRT_OK, kv_txn(c->reader, &request, &reply));
    harmless(expect_that(reply->n_replies == 1 &&
                             reply->replies[0]->kind_case ==
                                 KV__V1__OPERATION_REPLY__KIND_RANGE,
                         "the store's reply to the Range", "another one"));
    expected = (after ? change_after : change_before)(change, op.range);
    actual = change_text(change, reply->replies[0]->range);
    expect_that(strcmp(actual, expected) == 0, expected,
                "%s. Is the reply to a Txn cached?", actual);
}

/* Expect a Txn that creates a key if it is absent to succeed only once, even if
 * the cache knows the key as absent. */
static void
expect_compares_at_store(struct caching *c)
{
    struct change *change = change_begin(c, CHANGES_FIRST_TXN);
    Kv__V1__TxnRequest *txn = (Kv__V1__TxnRequest *)change->request;
    Kv__V1__Compare compare = KV__V1__COMPARE__INIT;
    Kv__V1__Compare *compares[] = {&compare};
    const Kv__V1__RangeRequest *read = read_of(change, false);
    const Kv__V1__TxnReply *reply;

    compare.key = read->key;
    compare.target_case = KV__V1__COMPARE__TARGET_MOD_REVISION;
    txn->compares = compares;
    txn->n_compares = 1;
    (void)changes_read(c->reader, read);
    /* Send the second Txn while the first one's reply is on its way. */
    relay_hold(RELAY_REPLY);
    kv_txn_start(c->second, txn, NULL, NULL);
    (void)is_held(c->second, RELAY_REPLY);
    kv_txn_start(c->writer, txn, NULL, NULL);
    (void)changes_ends_meanwhile(c->writer);
    relay_release(RELAY_REPLY);
    (void)change_take(c->second, change);
    (void)change_take(c->writer, change);
    expect_call(RPCRT_OK, kv_txn(c->writer, txn, &reply));
    expect_that(!reply->succeeded, "a Txn that fails, since the key exists",
                "one that succeeds. Is the reply to a Txn cached?");
    expect_made_once(c, change, "Does the cache check compares itself?");
}

RULE_OF(caching, a_cache_answers_as_its_store_does)
{
    Kv__V1__LoadRequest load = KV__V1__LOAD_REQUEST__INIT;
    struct change *change = change_begin(c, 0);
    const Kv__V1__LoadReply *reply;
    unsigned i;

    load.key = "0123456789abcdef0123456789abcdef";
    change_make(c->writer, change);
    expect_in_store(c, change);
    for (i = 0; i < 2 * SHAPES; i++) {
        rule_clear_history();
        expect_fresh(c, change, shape_of(change, i % SHAPES),
                     "Does it tell requests apart by all their fields?");
    }
    for (i = 0; i < 2; i++) {
        change = change_begin(c, CHANGES_STORE);
        change_make(c->writer, change);
        expect_in_store(c, change);
        change_expect(c->reader, change, 0, "Does it pass Load on?");
        expect_call(RPCRT_NOT_FOUND, kv_load(c->reader, &load, &reply));
    }
    expect_compares_at_store(c);
}

RULE_OF(caching, no_change_leaves_a_stale_reply_in_the_cache)
{
    unsigned kind;
    unsigned shape;

    cache_require(c);
    for (kind = 0; kind < CHANGES_STORE; kind++) {
        struct change *change = change_begin(c, kind);

        expect_txn_reads(c, change, false);
        for (shape = 0; shape < 2 * SHAPES; shape++) {
            (void)changes_read(c->reader, shape_of(change, shape / 2));
        }
        for (shape = 0; shape < SHAPES; shape++) {
            rule_clear_history();
            if (shape == 0) {
                change_make(c->writer, change);
                expect_in_store(c, change);
            } else {
                rule_record_start(c->writer, change_name(change),
                                  change->request);
            }
            expect_fresh(c, change, shape_of(change, shape),
                         "The same was read before the change. Does each kind "
                         "of change drop all replies that it affects?");
        }
        expect_txn_reads(c, change, true);
    }
}

/* -- races ----------------------------------------------------------------- */

static void
read_start(struct rpcrt_call *call, const Kv__V1__RangeRequest *request)
{
    kv_range_start(call, request, NULL, NULL);
    rule_record_start(call, "Range", &request->base);
}

/* Start a change, and hold back its request or its reply. */
static void
change_hold(struct caching *c, const struct change *change,
            enum relay_gate gate)
{
    relay_hold(gate);
    change_start(c->writer, change);
    rule_record_start(c->writer, change_name(change), change->request);
    if (is_held(c->writer, gate)) {
        rule_note(gate == RELAY_REQUEST
                      ? "the change is held back on its way to the store"
                      : "the store has the change, but its OK is held back");
    }
}

static bool
is_reply_held(void)
{
    return relay_is_holding(RELAY_REPLY);
}

/* Start a read, and hold back the store's reply. */
static void
read_hold(struct caching *c, const Kv__V1__RangeRequest *request)
{
    relay_hold(RELAY_REPLY);
    read_start(c->reader, request);
    rule_note("the store's reply to this read is held back");
}

static void
reply_release(void)
{
    rule_note("the held reply goes on to the cache");
    relay_release(RELAY_REPLY);
}

/* Let `change` overtake a read. With `again`, repeat the read while the first
 * still waits. */
static void
overtake(struct caching *c, struct change *change, bool listing, bool again)
{
    const Kv__V1__RangeRequest *request = read_of(change, listing);
    bool ended;

    rule_fault(RULE_NOTHING, 0);
    rule_clear_history();
    read_hold(c, request);
    if (!is_held(c->reader, RELAY_REPLY)) {
        relay_release(RELAY_REPLY);
    }
    change_start(c->writer, change);
    ended = changes_ends_meanwhile(c->writer);
    if (!ended) {
        reply_release();
    }
    expect_call(RPCRT_OK, change_take(c->writer, change));
    if (again) {
        read_start(c->second, request);
        (void)changes_ends_meanwhile(c->second);
    }
    if (ended) {
        reply_release();
    }
    (void)read_take(c->reader, request);
    expect_page(c, change, request,
                again ? read_take(c->second, request) : NULL,
                "Does a read wait for the reply to an earlier one, although a "
                "change has come between?");
    expect_fresh(c, change, request,
                 "Does it keep a reply although a change has come between the "
                 "request and that reply?");
}

RULE_OF(caching, a_reply_that_a_change_overtakes_is_not_cached)
{
    struct change *changes[3 * CHANGES_STORE];
    unsigned i;

    cache_require(c);
    for (i = 0; i < 3 * CHANGES_STORE; i++) {
        changes[i] = change_begin(c, i / 3);
    }
    /* Empty the cache, so that it has to ask even for keys that it wrote. */
    rule_restart();
    cache_connect(c);
    for (i = 0; i < 3 * CHANGES_STORE; i++) {
        overtake(c, changes[i], i % 3 == 1, i % 3 == 2);
    }
}

/* Read while `change` is on its way to the store. With `late`, the read's reply
 * arrives after the change has ended. */
static void
read_early(struct caching *c, struct change *change, bool listing, bool late)
{
    const Kv__V1__RangeRequest *request = read_of(change, listing);
    enum rpcrt_code code;

    change_hold(c, change, RELAY_REQUEST);
    if (late) {
        read_hold(c, request);
    } else {
        read_start(c->reader, request);
    }
    (void)changes_await(c->reader, late ? is_reply_held : NULL);
    if (rpcrt_call_wait(c->writer, RPCRT_NO_WAIT) != RPCRT_OK) {
        rule_note("the change goes on to the store");
        relay_release(RELAY_REQUEST);
        if (!changes_ends_meanwhile(c->writer)) {
            relay_release(RELAY_REPLY);
        }
    }
    code = change_take(c->writer, change);
    if (code == RPCRT_OK) {
        expect_in_store(c, change);
    }
    relay_drop(RELAY_REQUEST); /* if the cache didn't wait for the store */
    relay_release(RELAY_REPLY);
    (void)read_take(c->reader, request);
    if (code == RPCRT_OK) {
        expect_fresh(c, change, request,
                     "Does it keep what it has read while a change was "
                     "running?");
    }
}

RULE_OF(caching, a_read_during_a_slow_change_is_not_cached)
{
    unsigned i;

    cache_require(c);
    for (i = 0; i < 3 * CHANGES_STORE; i++) {
        read_early(c, change_begin(c, i / 3), i % 3 != 0, i % 3 == 2);
    }
}

/* While the OK of `change` is held back, make a new read, which may show the
 * change, and then repeat an old one. */
static void
read_new_then_old(struct caching *c, struct change *change)
{
    const Kv__V1__RangeRequest *listing = change_listing(change);
    const Kv__V1__RangeRequest *key = read_of(change, false);
    const Kv__V1__RangeReply *page;
    bool shown;

    (void)gets_cached(c, key);
    change_hold(c, change, RELAY_REPLY);
    kv_range_start(c->reader, listing, NULL, NULL);
    if (!changes_ends_meanwhile(c->reader)) {
        reply_release();
    }
    page = read_take(c->reader, listing);
    shown = page != NULL && strcmp(change_text(change, page),
                                   change_before(change, listing)) != 0;
    kv_range_start(c->reader, key, NULL, NULL);
    (void)changes_ends_meanwhile(c->reader);
    relay_release(RELAY_REPLY);
    page = read_take(c->reader, key);
    expect_page(c, change, key, shown ? page : NULL,
                "Another read has shown the change already. Does the cache "
                "serve old replies while a change is running?");
    (void)change_take(c->writer, change);
}

/* Let a second change overtake the OK of `change`. */
static void
change_twice(struct caching *c, struct change *change)
{
    Kv__V1__PutRequest put = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__RangeRequest *key = read_of(change, false);
    struct change later = {.method = CHANGE_PUT, .request = &put.base};

    put.key = key->key;
    put.value = keeping_bytes("newer");
    (void)gets_cached(c, key);
    change_hold(c, change, RELAY_REPLY);
    change_start(c->second, &later);
    (void)changes_ends_meanwhile(c->second);
    reply_release();
    expect_call(RPCRT_OK, change_take(c->second, &later));
    expect_call(RPCRT_OK, change_take(c->writer, change));
    expect_fresh(c, change, key,
                 "Does it write changes into its replies, in the order in "
                 "which their OKs arrive?");
}

RULE_OF(caching, a_cache_never_goes_back_in_time)
{
    unsigned kind;

    cache_require(c);
    for (kind = 0; kind < CHANGES_STORE; kind++) {
        read_new_then_old(c, change_begin(c, kind));
        change_twice(c, change_begin(c, kind));
    }
}

/* -- lost calls ------------------------------------------------------------ */

static void
lose(enum relay_gate gate)
{
    rule_note("the connection to the store breaks");
    relay_drop(gate);
}

/* Lose the request or the reply of `change`, and then the reply to a read. */
static void
change_lose(struct caching *c, struct change *change, enum relay_gate gate)
{
    static const char hint[] =
        "A change that has failed may have been made, or not. Does the cache "
        "drop its replies in both cases?";
    const Kv__V1__RangeRequest *key = read_of(change, false);

    (void)gets_cached(c, key);
    (void)gets_cached(c, change_listing(change));
    rule_clear_history();
    change_hold(c, change, gate);
    lose(gate);
    if (change_take(c->writer, change) == RPCRT_OK) {
        expect_in_store(c, change);
    }
    expect_fresh(c, change, change_listing(change), hint);
    expect_made_once(c, change, "Does the cache send a change again?");
    read_hold(c, key);
    if (!is_held(c->reader, RELAY_REPLY)) {
        relay_release(RELAY_REPLY);
        expect_page(c, change, key, read_take(c->reader, key), hint);
        return;
    }
    lose(RELAY_REPLY);
    expect_page(c, change, key, read_take(c->reader, key),
                "Does it answer with an old or empty reply when the store "
                "fails?");
    expect_fresh(c, change, key, "Does it cache a read that has failed?");
}

RULE_OF(caching, a_cache_stays_right_when_a_call_is_lost)
{
    unsigned kind;

    cache_require(c);
    for (kind = 0; kind < CHANGES_STORE; kind++) {
        change_lose(c, change_begin(c, kind), RELAY_REPLY);
        change_lose(c, change_begin(c, kind), RELAY_REQUEST);
    }
}
