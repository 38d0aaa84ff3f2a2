/*
 * Rules for Watch.
 */
#include "contract/kv/keeping.h"

#include "contract/kv/watching.h"

#include <string.h>

/* -- helpers --------------------------------------------------------------- */

/* A watch, and the changes that it has received as text, such as
 * "a=1|b=2,c=3|-a". A bar separates revisions, and a dash marks a deleted
 * key. */
struct view {
    struct keeping *c;
    struct rpcrt_call *call;
    Kv__V1__WatchRequest request;
    const char *text;
    uint64_t last;     /* the revision of the last change in `text` */
    uint64_t revision; /* all changes up to this revision have arrived */
    uint64_t epoch;
    const char *store_id;
};

/* Return an unopened watch on all of the rule's keys, for future changes. The
 * caller may adjust the request before opening the watch. */
static struct view
view_of(struct keeping *c)
{
    struct view view = {
        .c = c, .request = KV__V1__WATCH_REQUEST__INIT, .text = ""};

    view.call = keeping_call(c, OWNER);
    view.request.key = keeping_key(c, "");
    view.request.end = keeping_end(c);
    view.request.progress_ms = 50;
    return view;
}

/* Return true if the watch has no upper bound, so that it may include other
 * clients' keys. */
static bool
is_open(const struct view *view)
{
    const ProtobufCBinaryData *end = &view->request.end;

    return end->len == 1 && end->data[0] == 0;
}

static void
add(struct view *view, const Kv__V1__KeyValue *change)
{
    size_t skip = strlen(view->c->prefix);
    bool own = change->key.len >= skip &&
               memcmp(change->key.data, view->c->prefix, skip) == 0;

    expect_gt(change->mod_revision, view->revision);
    expect_ge(change->mod_revision, view->last);
    if (!own && is_open(view)) {
        return; /* another client uses the namespace too */
    }
    expect_that(own, "only keys that are watched", "another one");
    view->text = rule_text(
        "%s%s%s%.*s%s%.*s", view->text,
        view->text[0] == '\0'                ? ""
        : view->last == change->mod_revision ? ","
                                             : "|",
        change->version == 0 ? "-" : "", (int)(change->key.len - skip),
        (const char *)change->key.data + skip, change->version == 0 ? "" : "=",
        (int)change->value.len,
        change->value.len == 0 ? "" : (char *)change->value.data);
    view->last = change->mod_revision;
}

/* Receive one reply, and add its changes to `view`. Returns false if the stream
 * has ended. */
static bool
receive(struct view *view)
{
    const Kv__V1__WatchReply *reply;
    size_t i;

    if (!kv_watch_next(view->call, &reply)) {
        return false;
    }
    expect_ge(reply->header->revision, view->revision);
    for (i = 0; i < reply->n_changes; i++) {
        add(view, reply->changes[i]);
    }
    expect_ge(reply->header->revision, view->last);
    view->revision = reply->header->revision;
    view->epoch = reply->header->epoch;
    view->store_id = rule_text("%s", reply->header->store_id);
    return true;
}

static void
expect_message(struct rpcrt_call *call, bool received)
{
    if (!received) {
        expect_call(RPCRT_OK, kv_watch_finish(call));
        rule_broken("one more message of the watch", "its end");
    }
}

/* Open the watch, and receive the first reply. */
static void
begin(struct view *view)
{
    kv_watch_open(view->call, &view->request);
    expect_message(view->call, receive(view));
}

/* Receive replies until the watch has reached `revision`. */
static void
receive_until(struct view *view, uint64_t revision)
{
    while (view->revision < revision) {
        expect_message(view->call, receive(view));
    }
}

/* Receive replies up to `revision`, and expect the text of all changes so far
 * to equal `changes`. */
static void
expect_changes(struct view *view, uint64_t revision, const char *changes)
{
    receive_until(view, revision);
    expect_that(strcmp(view->text, changes) == 0,
                rule_text("the changes \"%s\": a bar between revisions, a dash "
                          "before a deleted key",
                          changes),
                "\"%s\"", view->text);
}

static void
finish(struct rpcrt_call *call)
{
    rpcrt_call_cancel(call);
    expect_call(RPCRT_CANCELLED, kv_watch_finish(call));
}

/* Open the watch, read it to the end, and expect the status `expected`. */
static void
expect_end(struct view *view, enum rpcrt_code expected)
{
    kv_watch_open(view->call, &view->request);
    while (receive(view)) {
    }
    expect_call(expected, kv_watch_finish(view->call));
}

/* -- changes --------------------------------------------------------------- */

CONTRACT(watch_tells_what_comes_from_now_on)
{
    struct view view = view_of(c);
    uint64_t before = keeping_put(c, "a", "before");

    begin(&view);
    expect_text(view.text, "");
    expect_ge(view.revision, before);
    keeping_put(c, "a", "1");
    keeping_put(c, "b", "2");
    keeping_delete(c, "a", NULL);
    expect_changes(&view, keeping_put(c, "c", ""), "a=1|b=2|-a|c=");
    finish(view.call);
}

CONTRACT(watch_tells_every_detail_of_a_key)
{
    struct view view = view_of(c);
    const Kv__V1__WatchReply *reply;
    uint64_t created = keeping_put(c, "a", "1");
    uint64_t written = keeping_put(c, "a", "2");

    view.request.revision = written;
    view.request.progress_ms = 0;
    kv_watch_open(view.call, &view.request);
    do {
        expect_message(view.call, kv_watch_next(view.call, &reply));
    } while (reply->n_changes == 0);
    expect_eq(reply->n_changes, 1);
    expect_eq(reply->changes[0]->create_revision, created);
    expect_eq(reply->changes[0]->mod_revision, written);
    expect_eq(reply->changes[0]->version, 2);
    expect_eq(reply->changes[0]->lease, 0);
    keeping_delete(c, "a", NULL);
    expect_message(view.call, kv_watch_next(view.call, &reply));
    expect_eq(reply->n_changes, 1);
    expect_eq(reply->changes[0]->version, 0);
    expect_eq(reply->changes[0]->value.len, 0);
    expect_gt(reply->changes[0]->mod_revision, written);
    finish(view.call);
}

CONTRACT(watch_follows_a_key_an_interval_or_everything)
{
    struct view key = view_of(c);
    struct view interval = view_of(c);
    struct view open = view_of(c);
    uint64_t last;

    key.request.key = keeping_key(c, "b");
    key.request.end.len = 0;
    interval.request.key = keeping_key(c, "b");
    interval.request.end = keeping_key(c, "d");
    open.request.key = keeping_key(c, "c");
    open.request.end = keeping_open_end();
    begin(&key);
    begin(&interval);
    begin(&open);
    keeping_put(c, "a", "1");
    keeping_put(c, "b", "2");
    keeping_put(c, "bb", "3");
    keeping_put(c, "c", "4");
    keeping_put(c, "d", "5");
    keeping_delete(c, "a", "c");
    last = keeping_put(c, "x", "6");
    expect_changes(&key, last, "b=2|-b");
    expect_changes(&interval, last, "b=2|bb=3|c=4|-b,-bb");
    expect_changes(&open, last, "c=4|d=5|x=6");
    finish(key.call);
    finish(interval.call);
    finish(open.call);
}

CONTRACT(watch_follows_all_of_the_namespace)
{
    struct view view = view_of(c);

    view.request.key = (ProtobufCBinaryData){0, NULL};
    view.request.end = keeping_open_end();
    begin(&view);
    expect_changes(&view, keeping_put(c, "a", "1"), "a=1");
    finish(view.call);
}

CONTRACT(watch_leaves_values_out_if_asked_to)
{
    struct view view = view_of(c);

    view.request.keys_only = true;
    begin(&view);
    expect_changes(&view, keeping_put(c, "a", "1"), "a=");
    finish(view.call);
}

CONTRACT(watch_sees_no_other_namespace)
{
    struct rpcrt_call *owner = c->call;
    struct rpcrt_call *other = keeping_call(c, OTHER);
    struct view view = view_of(c);

    begin(&view);
    c->call = other;
    keeping_put(c, "a", "other");
    expect_eq(keeping_delete(c, "a", NULL), 1);
    c->call = owner;
    expect_changes(&view, keeping_put(c, "a", "owner"), "a=owner");
    finish(view.call);
}

/* Write eight keys in one Txn, each with `size` bytes of `fill`. Returns the
 * revision. */
static uint64_t
put_together(struct keeping *c, size_t size, char fill)
{
    const ProtobufCBinaryData value = {size, rule_alloc(size)};
    ProtobufCBinaryData keys[8];
    unsigned i;

    memset(value.data, fill, size);
    for (i = 0; i < 8; i++) {
        keys[i] = keeping_key(c, rule_text("%u", i));
    }
    return keeping_put_all(c, keys, 8, value, 0);
}

CONTRACT(watch_tells_the_changes_of_a_revision_together)
{
    struct view view = view_of(c);
    const Kv__V1__WatchReply *reply;
    size_t size = keeping_is_etcd(c) ? 150000 : 250000;
    uint64_t first = put_together(c, size, 'a');
    uint64_t last = put_together(c, size, 'b');
    uint64_t revision;
    size_t i;

    view.request.revision = first;
    kv_watch_open(view.call, &view.request);
    for (revision = first; revision <= last;) {
        expect_message(view.call, kv_watch_next(view.call, &reply));
        expect_eq(reply->n_changes % 8, 0);
        for (i = 0; i < reply->n_changes; i++) {
            const uint64_t its = revision + i / 8;

            expect_eq(reply->changes[i]->mod_revision, its);
            expect_eq(reply->changes[i]->value.len, size);
        }
        revision += reply->n_changes / 8;
    }
    finish(view.call);
}

/* Write `n` keys that are 256 bytes long. `n` must be a multiple of
 * KEEPING_AT_ONCE. */
static void
put_long_keys(struct keeping *c, unsigned n)
{
    const int digits = 256 - (int)strlen(c->prefix);
    ProtobufCBinaryData keys[KEEPING_AT_ONCE];
    unsigned i;

    for (i = 0; i < n; i++) {
        keys[i % KEEPING_AT_ONCE] =
            keeping_key(c, rule_text("%0*u", digits, i));
        if ((i + 1) % KEEPING_AT_ONCE == 0) {
            (void)keeping_put_all(c, keys, KEEPING_AT_ONCE,
                                  (ProtobufCBinaryData){0, NULL}, 0);
        }
    }
}

/* In one Txn, delete the keys that put_long_keys() wrote, and put two values of
 * 1,000,000 bytes (750,000 on etcd). Returns the status. */
static enum rpcrt_code
exchange(struct keeping *c, uint64_t *ret_revision)
{
    static uint8_t value[1000000];
    size_t size = keeping_is_etcd(c) ? 750000 : sizeof(value);
    Kv__V1__TxnRequest txn = KV__V1__TXN_REQUEST__INIT;
    Kv__V1__Operation ops[3] = {KV__V1__OPERATION__INIT,
                                KV__V1__OPERATION__INIT,
                                KV__V1__OPERATION__INIT};
    Kv__V1__Operation *pointers[3] = {&ops[0], &ops[1], &ops[2]};
    Kv__V1__PutRequest puts[2] = {KV__V1__PUT_REQUEST__INIT,
                                  KV__V1__PUT_REQUEST__INIT};
    Kv__V1__DeleteRangeRequest del = KV__V1__DELETE_RANGE_REQUEST__INIT;
    const Kv__V1__TxnReply *reply;
    enum rpcrt_code code;
    unsigned i;

    for (i = 0; i < 2; i++) {
        puts[i].key = keeping_key(c, i == 0 ? "x" : "y");
        puts[i].value = (ProtobufCBinaryData){size, value};
        ops[i].kind_case = KV__V1__OPERATION__KIND_PUT;
        ops[i].put = &puts[i];
    }
    del.key = keeping_key(c, "0");
    del.end = keeping_key(c, "1");
    ops[2].kind_case = KV__V1__OPERATION__KIND_DELETE_RANGE;
    ops[2].delete_range = &del;
    txn.then = pointers;
    txn.n_then = 3;
    code = kv_txn(c->call, &txn, &reply);
    *ret_revision = code == RPCRT_OK ? reply->header->revision : 0;
    return code;
}

CONTRACT(watch_tells_the_largest_transaction)
{
    struct view view = view_of(c);
    const Kv__V1__WatchReply *reply;
    const unsigned n = 34 * KEEPING_AT_ONCE;

    put_long_keys(c, n);
    expect_call(RPCRT_OK, exchange(c, &view.request.revision));
    kv_watch_open(view.call, &view.request);
    expect_message(view.call, kv_watch_next(view.call, &reply));
    expect_eq(reply->n_changes, n + 2);
    finish(view.call);
    put_long_keys(c, 78 * KEEPING_AT_ONCE);
    expect_call(RPCRT_RESOURCE_EXHAUSTED, exchange(c, &view.request.revision));
}

/* -- start revisions ------------------------------------------------------- */

CONTRACT(watch_begins_at_any_revision_that_is_kept)
{
    struct view all = view_of(c);
    struct view some = view_of(c);
    struct view next = view_of(c);
    uint64_t last;

    /* A watch on etcd also reads the revision before its first. Don't let that be the
     * last rule's 10,000 deletes, which take a busy etcd seconds to send. */
    keeping_put(c, "a", "0");
    all.request.revision = keeping_put(c, "a", "1");
    keeping_put(c, "a", "2");
    some.request.revision = keeping_put(c, "a", "3");
    last = keeping_put(c, "a", "4");
    next.request.revision = last + 1;
    begin(&all);
    begin(&some);
    begin(&next);
    expect_changes(&all, last, "a=1|a=2|a=3|a=4");
    expect_changes(&some, last, "a=3|a=4");
    last = keeping_put(c, "a", "5");
    expect_changes(&all, last, "a=1|a=2|a=3|a=4|a=5");
    expect_changes(&next, last, "a=5");
    finish(all.call);
    finish(some.call);
    finish(next.call);
}

CONTRACT(watch_is_taken_up_again_where_it_broke)
{
    struct view view = view_of(c);
    unsigned i;

    begin(&view);
    for (i = 0; i < 10; i++) {
        const char *value = rule_text("%u", i);

        keeping_put(c, "a", value);
        if (i % 3 == 0) {
            receive_until(&view, keeping_put(c, "b", value));
        }
        finish(view.call);
        view.request.revision = view.revision + 1;
        view.request.store_id = view.store_id;
        view.request.epoch = view.epoch;
        begin(&view);
    }
    expect_changes(&view, keeping_put(c, "c", ""),
                   "a=0|b=0|a=1|a=2|a=3|b=3|a=4|a=5|a=6|b=6|a=7|a=8|a=9|b=9|"
                   "c=");
    finish(view.call);
}

CONTRACT(watch_refuses_what_is_not_part_of_its_history)
{
    uint64_t last = keeping_put(c, "a", "1");
    struct view view = view_of(c);

    begin(&view);
    finish(view.call);
    view.request.store_id = "0123456789abcdef0123456789abcdef";
    expect_end(&view, RPCRT_OUT_OF_RANGE);
    view.request.revision = last;
    expect_end(&view, RPCRT_OUT_OF_RANGE);
    view.request.store_id = view.store_id;
    view.request.epoch = view.epoch + 1;
    expect_end(&view, RPCRT_OUT_OF_RANGE);
    view.request.epoch = view.epoch;
    view.request.revision = last + 1000000;
    expect_end(&view, RPCRT_OUT_OF_RANGE);
}

CONTRACT(watch_needs_a_key_or_an_end)
{
    struct view view = view_of(c);
    char bytes[300];

    view.request.end.len = 0;
    view.request.key.len = 0;
    expect_end(&view, RPCRT_INVALID_ARGUMENT);
    memset(bytes, 'x', sizeof(bytes));
    view.request.key = (ProtobufCBinaryData){257, (uint8_t *)bytes};
    expect_end(&view, RPCRT_RESOURCE_EXHAUSTED);
}

/* -- progress replies ------------------------------------------------------ */

CONTRACT(watch_says_at_once_and_from_time_to_time_how_far_it_is)
{
    struct view key = view_of(c);
    struct view past = view_of(c);
    uint64_t last;

    past.request.revision = keeping_put(c, "a", "1");
    key.request.key = keeping_key(c, "b");
    key.request.end.len = 0;
    past.request.key = key.request.key;
    past.request.end.len = 0;
    past.request.progress_ms = 0;
    begin(&past);
    begin(&key);
    last = keeping_put(c, "a", "2");
    expect_changes(&key, last, "");
    expect_message(key.call, receive(&key));
    expect_message(key.call, receive(&key));
    finish(key.call);
    finish(past.call);
}

/* -- many changes ---------------------------------------------------------- */

#define WRITES 300u

CONTRACT(watch_misses_nothing_of_what_others_do)
{
    static struct watching watching;
    struct rpcrt_call *call = keeping_call(c, OWNER);
    uint64_t last = 0;
    unsigned i;

    watching.key = keeping_key(c, "");
    watching.end = keeping_end(c);
    keeping_put(c, "0", "begin");
    expect_call(RPCRT_OK, watching_read(&watching, call));
    rule_stream(call);
    watching_open(&watching, call);
    for (i = 0; i < WRITES; i++) {
        const char *name = rule_text("%u", i * i % 7);

        if (i % 5 == 0) {
            keeping_delete(c, name, NULL);
        } else if (i % 7 == 0) {
            last = put_together(c, 10, 'x');
        } else {
            last = keeping_put(c, name, name);
        }
    }
    expect_that(watching_until(&watching, call, last),
                "every change once, in order, and nothing else", "%s %s",
                watching.wrong, rpcrt_call_message(call));
    finish(call);
    expect_call(RPCRT_OK, watching_compare(&watching, call));
    expect_text(watching.wrong, "");
    watching_reset(&watching);
}
