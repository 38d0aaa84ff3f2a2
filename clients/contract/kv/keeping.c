#include "contract/kv/keeping.h"

#include <string.h>

static struct keeping keeping;

/* -- connecting ------------------------------------------------------------ */

struct rpcrt_call *
keeping_call(struct keeping *c, enum keeping_who who)
{
    /* The table is indexed by enum keeping_who. */
    static const enum rule_secret secrets[] = {RULE_TOKEN, RULE_OTHER_TOKEN,
                                               RULE_READ_ONLY_TOKEN,
                                               RULE_OPERATOR_TOKEN};
    const char *token = NULL;

    (void)c;
    if (who == OWNER) {
        token = rule_secret_if_any(RULE_TOKEN);
    } else if (who == UNKNOWN_TOKEN || who == NOBODY) {
        /* A server without tokens accepts every caller, so skip the rule unless
         * --token-file was given. */
        (void)rule_secret(RULE_TOKEN);
        token = who == UNKNOWN_TOKEN ? "stranger" : NULL;
    } else {
        token = rule_secret(secrets[who]);
    }
    return rule_call(rule_channel(NULL), token);
}

/* Delete the rule's keys. They remain if there are too many for one
 * DeleteRange. */
static void
clean(void)
{
    Kv__V1__DeleteRangeRequest request = KV__V1__DELETE_RANGE_REQUEST__INIT;
    const Kv__V1__DeleteRangeReply *reply;

    request.key = keeping_key(&keeping, "");
    request.end = keeping_end(&keeping);
    (void)kv_delete_range(keeping.call, &request, &reply);
}

struct keeping *
keeping_begin(void)
{
    keeping = (struct keeping){.call = keeping_call(NULL, OWNER),
                               .max_age_ms = rule_server()->cached ? 60000 : 0};
    rule_random(keeping.prefix, 17);
    keeping.prefix[16] = '/';
    rule_finally(clean);
    return &keeping;
}

void
keeping_expect_next(uint64_t revision, uint64_t before, unsigned n)
{
    if (rule_server()->alone) {
        expect_field(revision, before + n);
    } else {
        harmless_if_absent(revision, expect_ge(revision, before + n));
    }
}

/* -- helpers --------------------------------------------------------------- */

static ProtobufCBinaryData
keep(const char *before, const char *text, size_t size)
{
    size_t skip = strlen(before);
    uint8_t *copy = rule_alloc(skip + size + 1);

    memcpy(copy, before, skip);
    memcpy(copy + skip, text, size);
    return (ProtobufCBinaryData){skip + size, copy};
}

bool
keeping_is_etcd(struct keeping *c)
{
    const Kv__V1__StatusRequest request = KV__V1__STATUS_REQUEST__INIT;
    const Kv__V1__StatusReply *reply;

    expect_call(RPCRT_OK, kv_status(c->call, &request, &reply));
    return strcmp(reply->engine, "etcd") == 0;
}

ProtobufCBinaryData
keeping_bytes(const char *text)
{
    return keep("", text, strlen(text));
}

ProtobufCBinaryData
keeping_key(struct keeping *c, const char *name)
{
    return keep(c->prefix, name, strlen(name));
}

ProtobufCBinaryData
keeping_end(struct keeping *c)
{
    ProtobufCBinaryData end = keeping_key(c, "");

    end.data[end.len - 1]++;
    return end;
}

ProtobufCBinaryData
keeping_open_end(void)
{
    return keep("", "", 1);
}

uint64_t
keeping_put(struct keeping *c, const char *name, const char *value)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;

    request.key = keeping_key(c, name);
    request.value = keeping_bytes(value);
    expect_call(RPCRT_OK, kv_put(c->call, &request, &reply));
    return reply->header->revision;
}

uint64_t
keeping_put_all(struct keeping *c, const ProtobufCBinaryData *keys,
                size_t n_keys, ProtobufCBinaryData value, uint64_t lease)
{
    Kv__V1__TxnRequest txn = KV__V1__TXN_REQUEST__INIT;
    Kv__V1__Operation ops[KEEPING_AT_ONCE];
    Kv__V1__PutRequest puts[KEEPING_AT_ONCE];
    Kv__V1__Operation *pointers[KEEPING_AT_ONCE];
    const Kv__V1__TxnReply *reply;
    size_t i;

    for (i = 0; i < n_keys; i++) {
        kv__v1__put_request__init(&puts[i]);
        kv__v1__operation__init(&ops[i]);
        puts[i].key = keys[i];
        puts[i].value = value;
        puts[i].lease = lease;
        ops[i].kind_case = KV__V1__OPERATION__KIND_PUT;
        ops[i].put = &puts[i];
        pointers[i] = &ops[i];
    }
    txn.then = pointers;
    txn.n_then = n_keys;
    expect_call(RPCRT_OK, kv_txn(c->call, &txn, &reply));
    return reply->header->revision;
}

Kv__V1__TxnRequest *
keeping_txn_of(struct keeping *c, unsigned n_keys, const char *value)
{
    Kv__V1__TxnRequest *txn = rule_alloc(sizeof(*txn));
    unsigned i;

    kv__v1__txn_request__init(txn);
    txn->then = rule_alloc(n_keys * sizeof(Kv__V1__Operation *));
    txn->n_then = n_keys;
    for (i = 0; i < n_keys; i++) {
        Kv__V1__Operation *op = rule_alloc(sizeof(*op));

        kv__v1__operation__init(op);
        op->kind_case = KV__V1__OPERATION__KIND_PUT;
        op->put = rule_alloc(sizeof(*op->put));
        kv__v1__put_request__init(op->put);
        op->put->key = keeping_key(c, rule_text("%c", 'a' + (int)i));
        op->put->value = keeping_bytes(value);
        txn->then[i] = op;
    }
    return txn;
}

void
keeping_fill(struct keeping *c, unsigned n_keys, size_t value_size,
             uint64_t lease)
{
    const ProtobufCBinaryData value = {value_size, rule_alloc(value_size + 1)};
    ProtobufCBinaryData keys[KEEPING_AT_ONCE];
    unsigned at_once = value_size > 10000 ? 1 : KEEPING_AT_ONCE;
    unsigned i;

    for (i = 0; i < n_keys; i++) {
        keys[i % at_once] = keeping_key(c, rule_text("%05u", i));
        if ((i + 1) % at_once == 0 || i + 1 == n_keys) {
            (void)keeping_put_all(c, keys, i % at_once + 1, value, lease);
        }
    }
}

uint64_t
keeping_delete(struct keeping *c, const char *name, const char *end)
{
    Kv__V1__DeleteRangeRequest request = KV__V1__DELETE_RANGE_REQUEST__INIT;
    const Kv__V1__DeleteRangeReply *reply;

    request.key = keeping_key(c, name);
    if (end != NULL) {
        request.end = keeping_key(c, end);
    }
    expect_call(RPCRT_OK, kv_delete_range(c->call, &request, &reply));
    return reply->deleted;
}

/* Return the data of `bytes` as an argument for "%.*s", or "" if `bytes` is
 * empty. */
static const char *
chars(const ProtobufCBinaryData *bytes)
{
    return bytes->len == 0 ? "" : (const char *)bytes->data;
}

const char *
keeping_text(struct keeping *c, const Kv__V1__RangeReply *page)
{
    size_t skip = strlen(c->prefix);
    const char *text = "";
    size_t i;

    for (i = 0; i < page->n_entries; i++) {
        const Kv__V1__KeyValue *entry = page->entries[i];

        expect_that(entry->key.len >= skip &&
                        memcmp(entry->key.data, c->prefix, skip) == 0,
                    "only keys that were asked for", "another one");
        expect_that(entry->value.len < 100, "the short values that were put",
                    "one of %zu bytes", entry->value.len);
        text = rule_text("%s%s%.*s=%.*s", text, i == 0 ? "" : " ",
                         (int)(entry->key.len - skip),
                         (const char *)entry->key.data + skip,
                         (int)entry->value.len, chars(&entry->value));
    }
    return page->more ? rule_text("%s +", text) : text;
}

const char *
keeping_state(struct keeping *c, uint64_t revision)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;

    request.key = keeping_key(c, "");
    request.end = keeping_end(c);
    request.revision = revision;
    request.max_age_ms = revision == 0 ? c->max_age_ms : 0;
    expect_call(RPCRT_OK, kv_range(c->call, &request, &reply));
    return keeping_text(c, reply);
}

const char *
keeping_value(struct keeping *c, const char *name)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;

    request.key = keeping_key(c, name);
    request.max_age_ms = c->max_age_ms;
    expect_call(RPCRT_OK, kv_range(c->call, &request, &reply));
    return reply->n_entries == 0
               ? "-"
               : rule_text("%.*s", (int)reply->entries[0]->value.len,
                           chars(&reply->entries[0]->value));
}
