/*
 * The fixture for the rules that kill and pause servers: see failing.h.
 */
#include "contract/kv/failing.h"
#include "lib/cli.h"

#include <string.h>

#define RETRY_MS 50u

static struct faults faults;

/* -- servers --------------------------------------------------------------- */

static struct rpcrt_call *
call_new(const struct member *at)
{
    const char *address = rule_server()->members[at - faults.all];
    struct rpcrt_call *call =
        rule_call(rule_channel(address), rule_secret_if_any(RULE_TOKEN));

    rule_call_set_label(call, rule_text("at %s", at->name));
    return call;
}

/* Use new channels, since an old one would delay its next attempt to
 * connect. */
static void
member_connect(struct member *member)
{
    member->call = call_new(member);
    memset(member->spares, 0, sizeof(member->spares));
}

struct member *
failing_member(struct faults *c, size_t i)
{
    return &c->all[i % c->n];
}

struct member *
failing_survivor(struct faults *c)
{
    size_t i;

    for (i = 0; i < c->n; i++) {
        if (failing_member(c, c->victim + i)->state == MEMBER_UP) {
            return failing_member(c, c->victim + i);
        }
    }
    return c->all; /* all are down */
}

uint64_t
failing_minority(struct faults *c, size_t first)
{
    uint64_t set = FAILING_NONE;
    size_t i;

    for (i = 0; i < c->n_minority; i++) {
        set |= failing_member(c, first + i)->bit;
    }
    return set;
}

/* Return the servers of `set` that are in `state`. */
static uint64_t
those_in(struct faults *c, uint64_t set, unsigned state)
{
    uint64_t found = FAILING_NONE;
    size_t i;

    for (i = 0; i < c->n; i++) {
        found |= c->all[i].state == state ? c->all[i].bit : 0;
    }
    return found & set;
}

static void
apply(struct faults *c, uint64_t set, enum rule_fault fault)
{
    size_t i;

    for (i = 0; i < c->n; i++) {
        struct member *member = &c->all[i];

        if ((set & member->bit) == 0) {
            continue;
        }
        rule_fault(fault, i);
        member->state = fault == RULE_KILL     ? MEMBER_KILLED
                        : fault == RULE_PAUSE  ? MEMBER_PAUSED
                        : fault == RULE_LAUNCH ? MEMBER_LAUNCHED
                                               : MEMBER_UP;
        if (fault == RULE_START) {
            member->restart = ++c->n_restarts;
        }
    }
}

/* Add a line such as "servers 1, 2 are killed" to the report. */
static void
note(struct faults *c, uint64_t set, const char *verb)
{
    const char *numbers = "";
    size_t n = 0;
    size_t i;

    for (i = 0; i < c->n; i++) {
        if ((set & c->all[i].bit) != 0) {
            numbers =
                rule_text("%s%s%zu", numbers, n++ == 0 ? "" : ", ", i + 1);
        }
    }
    if (n > 0) {
        rule_note(rule_text("%s %s %s %s", n == 1 ? "server" : "servers",
                            numbers, n == 1 ? "is" : "are", verb));
    }
}

void
failing_launch(struct faults *c, uint64_t set)
{
    uint64_t killed = those_in(c, set, MEMBER_KILLED);

    note(c, killed, "restarted");
    apply(c, killed, RULE_LAUNCH);
}

void
failing_set(struct faults *c, uint64_t down, enum rule_fault fault)
{
    uint64_t resumed = those_in(c, ~down, MEMBER_PAUSED);
    uint64_t stopped = those_in(c, down, MEMBER_UP);
    uint64_t killed =
        fault == RULE_KILL ? stopped | those_in(c, down, MEMBER_PAUSED) : 0;
    uint64_t launched;
    size_t i;

    failing_launch(c, ~down);
    launched = those_in(c, FAILING_ALL, MEMBER_LAUNCHED);
    apply(c, launched, RULE_START);
    note(c, resumed, "resumed");
    note(c, stopped | killed, fault == RULE_KILL ? "killed" : "paused");
    /* Pause before a kill too, because a kill takes time, and a signal none. */
    apply(c, stopped, RULE_PAUSE);
    apply(c, resumed, RULE_RESUME);
    apply(c, killed, RULE_KILL);
    for (i = 0; i < c->n; i++) {
        if ((launched & c->all[i].bit) != 0) {
            member_connect(&c->all[i]);
        }
    }
}

void
failing_recover(struct faults *c)
{
    failing_set(c, FAILING_NONE, RULE_PAUSE);
}

/* -- retries --------------------------------------------------------------- */

/* Return the timeout of a first attempt. It is short, since the server may have
 * forwarded the call to a paused server. */
static uint32_t
attempt_first_ms(void)
{
    return rule_server()->timeout_ms / 10 + 1;
}

static bool
is_final(enum rpcrt_code code)
{
    return code == RPCRT_OK || code == RPCRT_UNAUTHENTICATED ||
           code == RPCRT_UNIMPLEMENTED;
}

struct retry
failing_retry_begin(struct faults *c, struct rpcrt_call *call)
{
    /* Each call has its own time, however many came before it. */
    rule_fault(RULE_NOTHING, 0);
    rpcrt_call_set_timeout(call, attempt_first_ms());
    return (struct retry){.call = call,
                          .due_ms = cli_now_ms() + rule_server()->timeout_ms,
                          .attempt_ms = attempt_first_ms(),
                          .may_be_late = !c->was_late};
}

bool
failing_retry_again(struct faults *c, struct retry *retry, enum rpcrt_code code)
{
    uint32_t timeout_ms = rule_server()->timeout_ms;
    uint64_t now_ms;

    if (is_final(code)) {
        return false;
    }
    if (retry->is_due) {
        c->was_late = true;
        if (!retry->may_be_late || cli_now_ms() >= retry->due_ms + timeout_ms) {
            return false;
        }
    }
    cli_sleep_ms(RETRY_MS);
    now_ms = cli_now_ms();
    retry->is_due = now_ms >= retry->due_ms;
    retry->attempt_ms *= code == RPCRT_DEADLINE_EXCEEDED ? 2 : 1;
    if (retry->is_due) {
        retry->attempt_ms = timeout_ms;
    } else if (retry->attempt_ms > retry->due_ms - now_ms) {
        retry->attempt_ms = (uint32_t)(retry->due_ms - now_ms);
    }
    rpcrt_call_set_timeout(retry->call, retry->attempt_ms);
    return true;
}

void
failing_expect_served(struct faults *c, const struct member *at,
                      enum rpcrt_code code)
{
    size_t n_up = 0;
    size_t i;

    if (is_final(code)) {
        expect_call(RPCRT_OK, code);
        return;
    }
    for (i = 0; i < c->n; i++) {
        n_up += c->all[i].state == MEMBER_UP;
    }
    rule_unserved(
        rule_text("OK within %u ms, since %zu of %zu servers run",
                  rule_server()->timeout_ms, n_up, c->n),
        "only errors at %s, the last one %s%s", at->name, rpcrt_code_name(code),
        n_up == c->n ? ""
                     : ". Does it need one particular server, or wait "
                       "for all? A majority has to be enough");
}

/* -- requests -------------------------------------------------------------- */

ProtobufCBinaryData
failing_key(struct faults *c, const char *name)
{
    return keeping_key(c->keys, rule_text("%u/%s", c->round, name));
}

Kv__V1__PutRequest *
failing_put_of(struct faults *c, const char *name, const char *value)
{
    Kv__V1__PutRequest *request = rule_alloc(sizeof(*request));

    kv__v1__put_request__init(request);
    request->key = failing_key(c, name);
    request->value = keeping_bytes(value);
    return request;
}

const Kv__V1__RangeRequest *
failing_range_of(struct faults *c)
{
    Kv__V1__RangeRequest *request = rule_alloc(sizeof(*request));

    kv__v1__range_request__init(request);
    request->key = failing_key(c, "");
    request->end = keeping_key(c->keys, rule_text("%u0", c->round));
    return request;
}

static void
txn_add(Kv__V1__TxnRequest *txn, Kv__V1__PutRequest *put)
{
    Kv__V1__Operation *op = rule_alloc(sizeof(*op));

    kv__v1__operation__init(op);
    op->kind_case = KV__V1__OPERATION__KIND_PUT;
    op->put = put;
    txn->then[txn->n_then++] = op;
}

const Kv__V1__TxnRequest *
failing_txn_of(struct faults *c, const char *name, uint64_t version,
               const char *value, const char *also)
{
    Kv__V1__TxnRequest *txn = rule_alloc(sizeof(*txn));
    Kv__V1__Compare *compare = rule_alloc(sizeof(*compare));

    kv__v1__compare__init(compare);
    compare->key = failing_key(c, name);
    compare->target_case = KV__V1__COMPARE__TARGET_MOD_REVISION;
    if (version > 0) {
        compare->target_case = KV__V1__COMPARE__TARGET_VERSION;
        compare->version = version;
    }
    kv__v1__txn_request__init(txn);
    txn->compares = rule_alloc(sizeof(Kv__V1__Compare *));
    txn->compares[txn->n_compares++] = compare;
    txn->then = rule_alloc(2 * sizeof(Kv__V1__Operation *));
    txn_add(txn, failing_put_of(c, name, value));
    if (also != NULL) {
        txn_add(txn, failing_put_of(c, also, value));
    }
    return txn;
}

/* -- calls ----------------------------------------------------------------- */

struct rpcrt_call *
failing_spare(struct member *at, size_t i)
{
    if (at->spares[i] == NULL) {
        at->spares[i] = call_new(at);
    } else if (!failing_await(at->spares[i], 0)) {
        rpcrt_call_cancel(at->spares[i]);
        (void)failing_await(at->spares[i],
                            cli_now_ms() + rule_server()->timeout_ms);
    }
    rpcrt_call_set_timeout(at->spares[i], rule_server()->timeout_ms);
    return at->spares[i];
}

void
failing_connect_spares(struct faults *c, struct member *at)
{
    const Kv__V1__RangeReply *page;
    size_t i;

    for (i = 0; i < FAILING_SPARES; i++) {
        struct rpcrt_call *call = failing_spare(at, i);

        rpcrt_call_set_timeout(call, attempt_first_ms());
        if ((kv_range)(call, failing_range_of(c), &page) != RPCRT_OK) {
            return; /* the other calls connect when they are used */
        }
    }
}

bool
failing_await(struct rpcrt_call *call, uint64_t until_ms)
{
    uint64_t now_ms = cli_now_ms();
    int left_ms = until_ms > now_ms ? (int)(until_ms - now_ms) : 0;

    return rpcrt_call_wait(call, left_ms) == RPCRT_OK;
}

const char *
failing_value(struct faults *c, const Kv__V1__RangeReply *page,
              const char *name)
{
    ProtobufCBinaryData key = failing_key(c, name);
    size_t i;

    for (i = 0; i < page->n_entries; i++) {
        const Kv__V1__KeyValue *entry = page->entries[i];
        int size = entry->value.len < 100 ? (int)entry->value.len : 100;

        if (entry->key.len == key.len &&
            memcmp(entry->key.data, key.data, key.len) == 0) {
            return size == 0 ? ""
                             : rule_text("%.*s", size,
                                         (const char *)entry->value.data);
        }
    }
    return NULL;
}

const Kv__V1__RangeReply *
failing_read(struct faults *c, const struct member *at)
{
    const Kv__V1__RangeRequest *request = failing_range_of(c);
    const Kv__V1__RangeReply *page;

    PERSIST(c, at, kv_range, request, &page);
    return page;
}

const Kv__V1__RangeReply *
failing_peek(struct faults *c, const struct member *at)
{
    const Kv__V1__RangeReply *page;
    struct retry retry;
    enum rpcrt_code code;

    if (at->state != MEMBER_UP) {
        return NULL;
    }
    retry = failing_retry_begin(c, at->call);
    do {
        code = (kv_range)(at->call, failing_range_of(c), &page);
    } while (failing_retry_again(c, &retry, code) && !retry.is_due);
    return code == RPCRT_OK ? page : NULL;
}

/* -- beginning and ending -------------------------------------------------- */

/* Delete the rule's keys. Makes one short attempt, since the store may be
 * stuck. */
static void
clean(void)
{
    Kv__V1__DeleteRangeRequest request = KV__V1__DELETE_RANGE_REQUEST__INIT;
    struct rpcrt_call *call = failing_survivor(&faults)->call;
    const Kv__V1__DeleteRangeReply *reply;

    request.key = keeping_key(faults.keys, "");
    request.end = keeping_end(faults.keys);
    rpcrt_call_set_timeout(call, attempt_first_ms());
    (void)kv_delete_range(call, &request, &reply);
}

struct faults *
faults_begin(void)
{
    struct faults *c = &faults;
    size_t n = rule_server()->n_members;
    size_t i;

    *c = (struct faults){
        .keys = keeping_begin(), .n = n, .n_minority = (n - 1) / 2};
    c->all = rule_alloc(n * sizeof(*c->all));
    for (i = 0; i < n; i++) {
        c->all[i].name = rule_text("server %zu", i + 1);
        c->all[i].bit = UINT64_C(1) << i;
        member_connect(&c->all[i]);
    }
    rule_finally(clean);
    return c;
}

bool
failing_round(struct faults *c, size_t n_rounds)
{
    size_t i;

    if (c->round == n_rounds) {
        return false;
    }
    c->victim = c->round++ % c->n;
    c->records = NULL;
    for (i = 0; i < c->n; i++) {
        (void)failing_read(c, &c->all[i]);
    }
    rule_clear_history();
    return true;
}
