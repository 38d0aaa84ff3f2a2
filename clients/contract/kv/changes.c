#include "contract/kv/changes.h"

#include "lib/cli.h"

#include <string.h>

#define RETRY_MS 20u
#define SHORT_WAIT_MS 50u

/* A write is two characters, an action and a key. The actions: + puts "new",
 * = puts "old", 0 puts an empty value, - deletes the key, and * deletes all
 * keys from it on. */
static const struct kind {
    const char *writes;
    enum change_method method;
    bool otherwise;
} kinds[CHANGES_KINDS] = {
    {"+b", CHANGE_PUT, false},    {"+a", CHANGE_PUT, false},
    {"0c", CHANGE_PUT, false},    {"=a", CHANGE_PUT, false},
    {"-a", CHANGE_DELETE, false}, {"*b", CHANGE_DELETE, false},
    {"+a+b", CHANGE_TXN, false},  {"-c", CHANGE_TXN, false},
    {"+a*b", CHANGE_TXN, false},  {"-a+c", CHANGE_TXN, false},
    {"+b", CHANGE_TXN, true},     {"+a-c", CHANGE_TXN, true},
    {"", CHANGE_STORE, false}};

static const char *const before[] = {"old", NULL, "old"};

/* Each rule runs in its own process, so these begin at zero for each. */
static unsigned n_folders;
static bool has_blocked;

/* -- requests -------------------------------------------------------------- */

static ProtobufCBinaryData
key_of(const struct change *change, char key)
{
    return keeping_key(change->keys, rule_text("%s%c", change->folder, key));
}

/* Return the operation for `write`, and apply it to `change`. */
static Kv__V1__Operation *
operation_of(struct change *change, const char *write)
{
    Kv__V1__Operation *op = rule_alloc(sizeof(*op));
    const char **value = &change->after[write[1] - 'a'];

    kv__v1__operation__init(op);
    change->key = write[1];
    if (write[0] != '-' && write[0] != '*') {
        *value = write[0] == '+' ? "new" : write[0] == '=' ? "old" : "";
        op->kind_case = KV__V1__OPERATION__KIND_PUT;
        op->put = rule_alloc(sizeof(*op->put));
        kv__v1__put_request__init(op->put);
        op->put->key = key_of(change, write[1]);
        op->put->value = keeping_bytes(*value);
        return op;
    }
    op->kind_case = KV__V1__OPERATION__KIND_DELETE_RANGE;
    op->delete_range = rule_alloc(sizeof(*op->delete_range));
    kv__v1__delete_range_request__init(op->delete_range);
    op->delete_range->key = key_of(change, write[1]);
    *value = NULL;
    if (write[0] == '*') {
        op->delete_range->end = key_of(change, 'd');
        while (change->key < 'c') {
            change->after[++change->key - 'a'] = NULL;
        }
    }
    return op;
}

static Kv__V1__TxnRequest *
txn_of(struct change *change, const char *writes, bool otherwise)
{
    Kv__V1__TxnRequest *txn = rule_alloc(sizeof(*txn));
    Kv__V1__Compare *compare = rule_alloc(sizeof(*compare));
    size_t n = strlen(writes) / 2;
    Kv__V1__Operation **ops = rule_alloc(n * sizeof(Kv__V1__Operation *));
    size_t i;

    kv__v1__txn_request__init(txn);
    for (i = 0; i < n; i++) {
        ops[i] = operation_of(change, &writes[2 * i]);
    }
    if (!otherwise) {
        txn->then = ops;
        txn->n_then = n;
        return txn;
    }
    kv__v1__compare__init(compare);
    compare->key = key_of(change, 'z'); /* is absent, so the compare fails */
    compare->target_case = KV__V1__COMPARE__TARGET_MOD_REVISION;
    compare->mod_revision = 1;
    txn->compares = rule_alloc(sizeof(Kv__V1__Compare *));
    txn->compares[txn->n_compares++] = compare;
    txn->otherwise = ops;
    txn->n_otherwise = n;
    return txn;
}

struct change *
change_new(struct keeping *keys, unsigned kind)
{
    const struct kind *of = &kinds[kind];
    struct change *change = rule_alloc(sizeof(*change));
    Kv__V1__StoreRequest *store = rule_alloc(sizeof(*store));

    rule_fault(RULE_NOTHING, 0);
    *change = (struct change){.keys = keys,
                              .folder = rule_text("%u/", ++n_folders),
                              .method = of->method,
                              .key = 'a',
                              .after = {before[0], before[1], before[2]}};
    if (of->method == CHANGE_PUT) {
        change->request = &operation_of(change, of->writes)->put->base;
    } else if (of->method == CHANGE_DELETE) {
        change->request = &operation_of(change, of->writes)->delete_range->base;
    } else if (of->method == CHANGE_TXN) {
        change->request = &txn_of(change, of->writes, of->otherwise)->base;
    } else {
        kv__v1__store_request__init(store);
        store->value = keeping_bytes(change->folder);
        change->request = &store->base;
    }
    return change;
}

const char *
change_name(const struct change *change)
{
    static const char *const names[] = {"Put", "DeleteRange", "Txn", "Store"};

    return names[change->method];
}

Kv__V1__RangeRequest *
change_range(const struct change *change, char key, char end)
{
    Kv__V1__RangeRequest *request = rule_alloc(sizeof(*request));

    kv__v1__range_request__init(request);
    request->key = key_of(change, key);
    if (end != 0) {
        request->end = key_of(change, end);
    }
    return request;
}

Kv__V1__RangeRequest *
change_listing(const struct change *change)
{
    return change_range(change, 'a', 'd');
}

/* -- making a change ------------------------------------------------------- */

void
change_prepare(struct rpcrt_call *call, const struct change *change)
{
    struct change scratch = *change;
    const Kv__V1__TxnRequest *request = txn_of(&scratch, "=a=c", false);
    const Kv__V1__TxnReply *reply;

    expect_call(RPCRT_OK, kv_txn(call, request, &reply));
}

void
change_start(struct rpcrt_call *call, const struct change *change)
{
    const void *request = change->request;

    if (change->method == CHANGE_PUT) {
        kv_put_start(call, request, NULL, NULL);
    } else if (change->method == CHANGE_DELETE) {
        kv_delete_range_start(call, request, NULL, NULL);
    } else if (change->method == CHANGE_TXN) {
        kv_txn_start(call, request, NULL, NULL);
    } else {
        kv_store_start(call, request, NULL, NULL);
    }
}

#define TAKE(method, ret_reply)                                                \
    rule_record_call(call, #method, change->request,                           \
                     method##_take(call, ret_reply), ret_reply)

enum rpcrt_code
change_take(struct rpcrt_call *call, struct change *change)
{
    const Kv__V1__PutReply *put;
    const Kv__V1__DeleteRangeReply *deleted;
    const Kv__V1__TxnReply *txn;
    const Kv__V1__StoreReply *stored;
    enum rpcrt_code code;

    expect_call(RPCRT_OK, rpcrt_call_wait(call, RPCRT_FOREVER));
    if (change->method == CHANGE_PUT) {
        return TAKE(kv_put, &put);
    }
    if (change->method == CHANGE_DELETE) {
        return TAKE(kv_delete_range, &deleted);
    }
    if (change->method == CHANGE_TXN) {
        return TAKE(kv_txn, &txn);
    }
    code = TAKE(kv_store, &stored);
    change->stored = code == RPCRT_OK ? rule_text("%s", stored->key) : NULL;
    return code;
}

void
change_make(struct rpcrt_call *call, struct change *change)
{
    change_start(call, change);
    expect_call(RPCRT_OK, change_take(call, change));
}

/* -- what reads show ------------------------------------------------------- */

static const char *
state_text(const struct change *change, const char *const values[3],
           const Kv__V1__RangeRequest *request)
{
    int first = request->key.data[request->key.len - 1];
    int end = request->end.len == 0 ? first + 1
                                    : request->end.data[request->end.len - 1];
    const char *text = "";
    int key;

    for (key = first; key < end; key++) {
        if (values[key - 'a'] != NULL) {
            text = rule_text("%s %s%c=%s", text, change->folder, key,
                             values[key - 'a']);
        }
    }
    return text[0] == '\0' ? "nothing" : text + 1;
}

const char *
change_before(const struct change *change, const Kv__V1__RangeRequest *request)
{
    return state_text(change, before, request);
}

const char *
change_after(const struct change *change, const Kv__V1__RangeRequest *request)
{
    return state_text(change, change->after, request);
}

const char *
change_text(const struct change *change, const Kv__V1__RangeReply *page)
{
    return page->n_entries == 0 ? "nothing" : keeping_text(change->keys, page);
}

const char *
change_details(const struct change *change, const Kv__V1__RangeReply *page)
{
    ProtobufCBinaryData folder = keeping_key(change->keys, change->folder);
    const char *text = "";
    size_t i;

    for (i = 0; i < page->n_entries; i++) {
        const Kv__V1__KeyValue *entry = page->entries[i];
        Kv__V1__RangeReply one = {.n_entries = 1, .entries = &page->entries[i]};

        if (entry->key.len > folder.len &&
            memcmp(entry->key.data, folder.data, folder.len) == 0) {
            text = rule_text("%s %s (version %llu, revisions %llu to %llu)",
                             text, keeping_text(change->keys, &one),
                             (unsigned long long)entry->version,
                             (unsigned long long)entry->create_revision,
                             (unsigned long long)entry->mod_revision);
        }
    }
    return rule_text("%s%s", text[0] == '\0' ? "nothing" : text + 1,
                     page->more ? " and more" : "");
}

static void
stored_expect(struct rpcrt_call *call, const struct change *change,
              const char *hint)
{
    Kv__V1__LoadRequest request = KV__V1__LOAD_REQUEST__INIT;
    const Kv__V1__LoadReply *reply;
    enum rpcrt_code code;

    request.key = change->stored;
    code = kv_load(call, &request, &reply);
    expect_that(code != RPCRT_NOT_FOUND, "the value, since Store has said OK",
                "NOT_FOUND %s. %s", (const char *)rpcrt_call_tag(call), hint);
    expect_call(RPCRT_OK, code);
    expect_bytes(reply->value, keeping_bytes(change->folder));
}

void
change_expect(struct rpcrt_call *call, const struct change *change,
              uint32_t max_age_ms, const char *hint)
{
    Kv__V1__RangeRequest *request = change_listing(change);
    const char *expected = change_after(change, request);
    const char *actual;

    request->max_age_ms = max_age_ms;
    actual = change_text(change, changes_read(call, request));
    expect_that(strcmp(actual, expected) == 0,
                rule_text("%s, since the change was acknowledged", expected),
                "%s %s. %s", actual, (const char *)rpcrt_call_tag(call), hint);
    if (change->stored != NULL) {
        stored_expect(call, change, hint);
    }
}

/* -- servers that recover or wait ------------------------------------------ */

/* Return true, after a short sleep, if a call that was first tried at
 * `begin_ms` should be tried again. */
static bool
retry_again(uint64_t begin_ms, enum rpcrt_code code)
{
    if (code == RPCRT_OK || code == RPCRT_UNAUTHENTICATED ||
        code == RPCRT_UNIMPLEMENTED ||
        cli_now_ms() - begin_ms >= rule_server()->timeout_ms) {
        return false;
    }
    cli_sleep_ms(RETRY_MS);
    return true;
}

const Kv__V1__RangeReply *
changes_read(struct rpcrt_call *call, const Kv__V1__RangeRequest *request)
{
    uint64_t begin_ms = cli_now_ms();
    const Kv__V1__RangeReply *page;
    enum rpcrt_code code;

    do {
        code = (kv_range)(call, request, &page);
    } while (retry_again(begin_ms, code));
    expect_call(RPCRT_OK,
                rule_record_call(call, "Range", &request->base, code, &page));
    return page;
}

void
changes_await_writes(struct rpcrt_call *call, struct keeping *keys)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    uint64_t begin_ms = cli_now_ms();
    const Kv__V1__PutReply *reply;
    enum rpcrt_code code;

    request.key = keeping_key(keys, "hello");
    do {
        code = (kv_put)(call, &request, &reply);
    } while (retry_again(begin_ms, code));
    expect_call(RPCRT_OK,
                rule_record_call(call, "Put", &request.base, code, &reply));
}

bool
changes_await(struct rpcrt_call *call, bool (*is_enough)(void))
{
    uint64_t until_ms =
        cli_now_ms() +
        (has_blocked ? SHORT_WAIT_MS : rule_server()->timeout_ms / 3);

    while (rpcrt_call_wait(call, 1) != RPCRT_OK &&
           (is_enough == NULL || !is_enough())) {
        if (cli_now_ms() >= until_ms) {
            has_blocked = true;
            return false;
        }
    }
    return true;
}

bool
changes_ends_meanwhile(struct rpcrt_call *call)
{
    return changes_await(call, NULL);
}
