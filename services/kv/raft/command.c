/*
 * The encoding of commands. Other members and later versions read these bytes,
 * so any change needs a new format number.
 *
 *    command  format 1, session 8, sequence 8, term 8, write count 4 (sizes in
 *             bytes, big-endian), then the writes. The format is 1, or 2 if
 *             namespaces have quotas: a member without quota support then
 *             stops, because it would not enforce them
 *    write    FORMAT, 0, space, store id, compares, then, otherwise
 *             FORMAT, 1, store id, revision before which history is dropped
 *    number   varint: 7 bits per byte, lowest first; the high bit is set in
 *             all bytes but the last
 *    text     the characters and a zero byte
 *    bytes    a length and the bytes
 *    list     a count and the items; see compare_code() and op_code()
 *
 * Each write has exactly one encoding, and the decoder accepts no other.
 */
#include "kv/raft/command.h"

#define HEAD_FORMAT 1u
#define HEAD_FORMAT_QUOTAS 2u
#define FORMAT 1u /* format number of an encoded write */

enum { KIND_TXN, KIND_COMPACT };

/* The flag bits of an encoded range. */
enum { FLAG_REVERSE = 1, FLAG_KEYS_ONLY = 2, FLAGS_MAX = 3 };

/* The length at which a store id is truncated when it is encoded. Clients may
 * send an id of any length, but an overlong id is rejected anyway, and the
 * error message shows no more than this. */
#define STORE_ID_SIZE_MAX 64u

/* Logs store these enum values directly, so the values must not change. */
_Static_assert(KVS_TARGET_VALUE == 0 && KVS_TARGET_VERSION == 1 &&
                   KVS_TARGET_CREATE_REVISION == 2 &&
                   KVS_TARGET_MOD_REVISION == 3,
               "logs have these numbers");
_Static_assert(KVS_EQUAL == 0 && KVS_NOT_EQUAL == 1 && KVS_LESS == 2 &&
                   KVS_GREATER == 3,
               "logs have these numbers");
_Static_assert(KVS_OP_RANGE == 0 && KVS_OP_PUT == 1 && KVS_OP_DELETE == 2 &&
                   KVS_OP_REVOKE == 3,
               "logs have these numbers");

/* -- numbers and bytes ----------------------------------------------------- */

/*
 * The state of an encoder or decoder. One *_code() function handles each part
 * of a write in both directions. It takes the value to encode as an argument,
 * and returns the decoded value or stores it through a pointer.
 *
 * A decoding error discards the remaining input, so later reads return zero or
 * empty values. Callers therefore need to check `code` only at the end.
 */
struct codec {
    uint8_t *bytes; /* output buffer; NULL: only count the size */
    size_t size;

    bool reads;
    const uint8_t *next;
    size_t left;
    enum rpcrt_code code;
    const struct kvs_memory *memory;
    struct kvs_slice space; /* the write's namespace, followed by a zero byte */
    size_t n_bytes;         /* bytes of keys and values so far, counted as in
                               kvs_check_txn() */
};

static void
fail(struct codec *codec, enum rpcrt_code code)
{
    if (codec->code == RPCRT_OK) {
        codec->code = code;
    }
    codec->left = 0;
}

static inline void
byte_put(struct codec *codec, uint8_t byte)
{
    if (codec->bytes != NULL) {
        codec->bytes[codec->size] = byte;
    }
    codec->size++;
}

static inline void
number_put(struct codec *codec, uint64_t number)
{
    for (; number > 0x7f; number >>= 7) {
        byte_put(codec, (uint8_t)(number | 0x80));
    }
    byte_put(codec, (uint8_t)number);
}

static uint64_t
number_take(struct codec *codec, uint64_t max)
{
    uint64_t number = 0;
    unsigned shift = 0;
    uint8_t byte;

    do {
        if (codec->left == 0) {
            fail(codec, RPCRT_DATA_LOSS);
            return 0;
        }
        byte = *codec->next++;
        codec->left--;
        /* The tenth byte may hold only one bit, and a trailing zero byte would
         * be a non-canonical encoding. */
        if ((shift == 63 && byte > 1) || (shift > 0 && byte == 0)) {
            fail(codec, RPCRT_DATA_LOSS);
            return 0;
        }
        number |= (uint64_t)(byte & 0x7f) << shift;
        shift += 7;
    } while (byte > 0x7f);
    if (number > max) {
        fail(codec, RPCRT_DATA_LOSS);
        return 0;
    }
    return number;
}

/* Encode or decode a varint. Decoding fails if the value exceeds `max`. */
static inline uint64_t
number_code(struct codec *codec, uint64_t number, uint64_t max)
{
    if (!codec->reads) {
        number_put(codec, number);
        return number;
    }
    /* Most numbers take a single byte. */
    if (codec->left > 0 && *codec->next <= 0x7f && *codec->next <= max) {
        codec->left--;
        return *codec->next++;
    }
    return number_take(codec, max);
}

static void
raw_put(struct codec *codec, struct kvs_slice slice)
{
    if (codec->bytes != NULL) {
        (void)kvs_slice_copy(codec->bytes + codec->size, slice);
    }
    codec->size += slice.size;
}

static struct kvs_slice
slice_code(struct codec *codec, struct kvs_slice slice, size_t size_max)
{
    size_t size = number_code(codec, slice.size, size_max);

    if (!codec->reads) {
        raw_put(codec, slice);
        return slice;
    }
    if (size > codec->left) {
        fail(codec, RPCRT_DATA_LOSS);
        size = 0;
    }
    slice = (struct kvs_slice){codec->next, size};
    codec->next += size;
    codec->left -= size;
    return slice;
}

/* Encode or decode a zero-terminated string of at most `size_max` bytes. */
static struct kvs_slice
text_code(struct codec *codec, struct kvs_slice text, size_t size_max)
{
    size_t most = codec->left <= size_max ? codec->left : size_max + 1;
    const uint8_t *zero;

    if (!codec->reads) {
        raw_put(codec, text);
        byte_put(codec, 0);
        return text;
    }
    text = (struct kvs_slice){codec->next, 0};
    zero = most == 0 ? NULL : memchr(codec->next, 0, most);
    if (zero == NULL) {
        fail(codec, RPCRT_DATA_LOSS);
        return text;
    }
    text.size = (size_t)(zero - text.data);
    codec->next += text.size + 1;
    codec->left -= text.size + 1;
    return text;
}

/* Encode or decode a store id. NULL, which matches any store, is encoded as an
 * empty string. */
static const char *
store_id_code(struct codec *codec, const char *id)
{
    struct kvs_slice text = {(const uint8_t *)id, 0};

    text.size = id == NULL ? 0 : strnlen(id, STORE_ID_SIZE_MAX);
    text = text_code(codec, text, STORE_ID_SIZE_MAX);
    return text.size == 0 ? NULL : (const char *)text.data;
}

/* -- keys and values ------------------------------------------------------- */

/* Return true if the full key `full` starts with the write's namespace followed
 * by `separator`. */
static bool
in_space(const struct codec *codec, struct kvs_slice full, uint8_t separator)
{
    struct kvs_slice space = codec->space;

    return full.size > space.size && full.data[space.size] == separator &&
           memcmp(full.data, space.data, space.size) == 0;
}

/* Encode or decode a full key. A decoded key must be in the write's namespace,
 * because the planner strips that prefix from keys without checking it. */
static struct kvs_slice
key_code(struct codec *codec, struct kvs_slice key)
{
    size_t prefix = codec->space.size + 1;

    key = slice_code(codec, key, prefix + KVS_KEY_SIZE_MAX);
    if (codec->reads && (!in_space(codec, key, 0) || key.size == prefix)) {
        fail(codec, RPCRT_DATA_LOSS);
    }
    codec->n_bytes += key.size - prefix;
    return key;
}

/* Encode or decode a key span. An empty `end` encodes a span of one key. */
static void
span_code(struct codec *codec, struct kvs_span *span)
{
    static const struct kvs_slice nothing = {NULL, 0};
    size_t prefix = codec->space.size + 1;
    struct kvs_slice first =
        slice_code(codec, span->first, prefix + KVS_BOUND_SIZE_MAX);
    struct kvs_slice end = slice_code(codec, span->one ? nothing : span->end,
                                      prefix + KVS_BOUND_SIZE_MAX);

    if (!codec->reads) {
        return;
    }
    *span = (struct kvs_span){first, end, end.size == 0};
    if (!in_space(codec, first, 0) ||
        (span->one
             ? first.size == prefix || first.size > prefix + KVS_KEY_SIZE_MAX
             /* An end that is only the namespace and the byte 1 sorts after all
              * keys of the namespace. */
             : !in_space(codec, end, end.size == prefix))) {
        fail(codec, RPCRT_DATA_LOSS);
        return;
    }
    codec->n_bytes += first.size - prefix + (span->one ? 0 : end.size - prefix);
}

static struct kvs_slice
value_code(struct codec *codec, struct kvs_slice value)
{
    value = slice_code(codec, value, KVS_VALUE_SIZE_MAX);
    codec->n_bytes += value.size;
    return value;
}

/* -- writes ---------------------------------------------------------------- */

static void
range_code(struct codec *codec, struct kvs_range *range)
{
    uint64_t flags = (range->reverse ? FLAG_REVERSE : 0u) |
                     (range->keys_only ? FLAG_KEYS_ONLY : 0u);

    span_code(codec, &range->span);
    range->revision = number_code(codec, range->revision, UINT64_MAX);
    range->limit = (uint32_t)number_code(codec, range->limit, UINT32_MAX);
    flags = number_code(codec, flags, FLAGS_MAX);
    range->reverse = (flags & FLAG_REVERSE) != 0;
    range->keys_only = (flags & FLAG_KEYS_ONLY) != 0;
    range->store_id = store_id_code(codec, range->store_id);
    range->max_age_ms =
        (uint32_t)number_code(codec, range->max_age_ms, UINT32_MAX);
}

static void
compare_code(struct codec *codec, struct kvs_compare *compare)
{
    compare->target = (enum kvs_target)number_code(codec, compare->target,
                                                   KVS_TARGET_MOD_REVISION);
    compare->relation =
        (enum kvs_relation)number_code(codec, compare->relation, KVS_GREATER);
    compare->key = key_code(codec, compare->key);
    if (compare->target == KVS_TARGET_VALUE) {
        compare->value = value_code(codec, compare->value);
    } else {
        compare->number = number_code(codec, compare->number, UINT64_MAX);
    }
}

static void
op_code(struct codec *codec, struct kvs_op *op)
{
    op->kind = (enum kvs_op_kind)number_code(codec, op->kind, KVS_OP_REVOKE);
    switch (op->kind) {
    case KVS_OP_RANGE:
        range_code(codec, &op->range);
        break;
    case KVS_OP_PUT:
        op->key = key_code(codec, op->key);
        op->value = value_code(codec, op->value);
        op->lease = number_code(codec, op->lease, UINT64_MAX);
        break;
    case KVS_OP_DELETE:
        span_code(codec, &op->range.span);
        break;
    case KVS_OP_REVOKE:
        op->lease = number_code(codec, op->lease, UINT64_MAX);
        op->range.limit =
            (uint32_t)number_code(codec, op->range.limit, UINT32_MAX);
        break;
    }
}

/* When decoding, allocate a zeroed array of `n_items`. Returns NULL when
 * encoding, if `n_items` is 0, or if out of memory, which also fails the
 * codec. */
static void *
items_new(struct codec *codec, size_t n_items, size_t size)
{
    const struct kvs_memory *memory = codec->memory;
    void *items = !codec->reads || n_items == 0
                      ? NULL
                      : memory->alloc(memory->arg, n_items * size);

    if (codec->reads && n_items > 0 && items == NULL) {
        fail(codec, RPCRT_RESOURCE_EXHAUSTED);
    }
    return items;
}

static void
ops_code(struct codec *codec, struct kvs_ops *ops)
{
    size_t n = number_code(codec, ops->n_items, KVS_OPS_MAX);
    struct kvs_op *items = items_new(codec, n, sizeof(*items));
    size_t i;

    for (i = 0; i < n && codec->code == RPCRT_OK; i++) {
        if (items != NULL) {
            op_code(codec, &items[i]);
        } else {
            struct kvs_op op = ops->items[i];

            op_code(codec, &op);
        }
    }
    if (codec->reads) {
        *ops = (struct kvs_ops){items, n};
    }
}

static void
txn_code(struct codec *codec, struct kvs_txn *txn)
{
    struct kvs_compare *compares;
    size_t i;

    txn->space = text_code(codec, txn->space, KVS_NAMESPACE_SIZE_MAX);
    codec->space = txn->space;
    txn->store_id = store_id_code(codec, txn->store_id);
    txn->n_compares = number_code(codec, txn->n_compares, KVS_COMPARES_MAX);
    compares = items_new(codec, txn->n_compares, sizeof(*compares));
    for (i = 0; i < txn->n_compares && codec->code == RPCRT_OK; i++) {
        if (compares != NULL) {
            compare_code(codec, &compares[i]);
        } else {
            struct kvs_compare compare = txn->compares[i];

            compare_code(codec, &compare);
        }
    }
    if (codec->reads) {
        txn->compares = compares;
    }
    ops_code(codec, &txn->then);
    ops_code(codec, &txn->otherwise);
    if (codec->reads && codec->n_bytes > KVS_TXN_BYTES_MAX) {
        fail(codec, RPCRT_DATA_LOSS);
    }
}

static void
compaction_code(struct codec *codec, struct kvs_compaction *compaction)
{
    struct kvs_slice id =
        text_code(codec, kvs_slice_text(compaction->store_id), KVS_ID_DIGITS);

    if (codec->reads && id.size > 0) {
        memcpy(compaction->store_id, id.data, id.size);
    }
    compaction->revision = number_code(codec, compaction->revision, UINT64_MAX);
}

static void
write_put(struct codec *codec, const struct kvs_write *write)
{
    byte_put(codec, FORMAT);
    if (write->kind == KVS_WRITE_COMPACTION) {
        struct kvs_compaction compaction = write->compaction;

        byte_put(codec, KIND_COMPACT);
        compaction_code(codec, &compaction);
    } else {
        struct kvs_txn txn = write->txn;

        byte_put(codec, KIND_TXN);
        txn_code(codec, &txn);
    }
}

size_t
kvs_command_write_size(const struct kvs_write *write)
{
    struct codec codec = {.bytes = NULL};

    write_put(&codec, write);
    return codec.size;
}

uint8_t *
kvs_command_write_encode(const struct kvs_write *write, uint8_t *ret_bytes)
{
    struct codec codec = {.bytes = ret_bytes};

    write_put(&codec, write);
    return ret_bytes + codec.size;
}

enum rpcrt_code
kvs_command_write_decode(struct kvs_slice *bytes,
                         const struct kvs_memory *memory,
                         struct common_error *ret_error,
                         struct kvs_write *ret_write)
{
    /* `memory` may point into `ret_write`, which is overwritten below. */
    const struct kvs_memory kept = *memory;
    struct codec codec = {.reads = true,
                          .next = bytes->data,
                          .left = bytes->size,
                          .memory = &kept};

    *ret_write = (struct kvs_write){.memory = kept};
    if (bytes->size > 0 && bytes->data[0] != FORMAT) {
        return common_error_set(ret_error, RPCRT_DATA_LOSS,
                                "a write of format %u, this version reads %u",
                                bytes->data[0], FORMAT);
    }
    (void)number_code(&codec, 0, FORMAT);
    if (number_code(&codec, 0, KIND_COMPACT) == KIND_COMPACT) {
        ret_write->kind = KVS_WRITE_COMPACTION;
        ret_write->compaction = (struct kvs_compaction){.revision = 0};
        compaction_code(&codec, &ret_write->compaction);
    } else if (codec.code == RPCRT_OK) {
        txn_code(&codec, &ret_write->txn);
    }
    if (codec.code == RPCRT_RESOURCE_EXHAUSTED) {
        return common_error_no_memory(ret_error);
    }
    if (codec.code != RPCRT_OK) {
        return common_error_set(
            ret_error, codec.code,
            "the write is malformed or too large, at byte %zu",
            (size_t)(codec.next - bytes->data));
    }
    *bytes = (struct kvs_slice){codec.next, codec.left};
    return RPCRT_OK;
}

enum rpcrt_code
kvs_command_writes_decode(struct kvs_slice bytes, size_t n_writes,
                          const struct kvs_memory *memory,
                          struct common_error *ret_error,
                          struct kvs_write **ret_writes)
{
    struct kvs_write *writes =
        memory->alloc(memory->arg, (n_writes + 1) * sizeof(*writes));
    size_t i;

    if (writes == NULL) {
        return common_error_no_memory(ret_error);
    }
    for (i = 0; i < n_writes; i++) {
        if (kvs_command_write_decode(&bytes, memory, ret_error, &writes[i]) !=
            RPCRT_OK) {
            return ret_error->code;
        }
    }
    *ret_writes = writes;
    return RPCRT_OK;
}

/* -- command header -------------------------------------------------------- */

void
kvs_command_head_encode(const struct kvs_command_head *head,
                        uint8_t ret_bytes[KVS_COMMAND_HEAD_SIZE])
{
    ret_bytes[0] = head->quotas ? HEAD_FORMAT_QUOTAS : HEAD_FORMAT;
    kvs_put_u64(ret_bytes + 1, head->session);
    kvs_put_u64(ret_bytes + 9, head->sequence);
    kvs_put_u64(ret_bytes + 17, head->term);
    kvs_put_u32(ret_bytes + 25, head->n_writes);
}

bool
kvs_command_head_decode(struct kvs_slice *bytes,
                        struct kvs_command_head *ret_head)
{
    const uint8_t *data = bytes->data;

    if (bytes->size < KVS_COMMAND_HEAD_SIZE || data[0] < HEAD_FORMAT ||
        data[0] > HEAD_FORMAT_QUOTAS) {
        return false;
    }
    *ret_head = (struct kvs_command_head){
        .session = kvs_get_u64(data + 1),
        .sequence = kvs_get_u64(data + 9),
        .term = kvs_get_u64(data + 17),
        .n_writes = kvs_get_u32(data + 25),
        .quotas = data[0] == HEAD_FORMAT_QUOTAS,
    };
    *bytes = (struct kvs_slice){data + KVS_COMMAND_HEAD_SIZE,
                                bytes->size - KVS_COMMAND_HEAD_SIZE};
    return ret_head->n_writes <= KVS_COMMAND_WRITES_MAX;
}
