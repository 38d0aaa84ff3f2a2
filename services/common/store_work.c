/*
 * A work's memory and error, and the encoding of records as values.
 * store_read.c has the reads, and store_commit.c has the changes.
 */
#include "common/store_inner.h"

#include "common/ids.h"
#include "text/truncate.h"

#include <rpcrt/pack.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The varint tag of field 15000 with wire type 1. */
const uint8_t common_mark_tag[COMMON_MARK_TAG_SIZE] = {0xc1, 0xa9, 0x07};

/* -- memory ---------------------------------------------------------------- */

struct common_block {
    struct common_block *next;
    max_align_t bytes[];
};

/* Allocate uninitialised memory that is freed with the work, for a work without
 * a `ctx`. Returns NULL if out of memory. */
static void *
block_alloc(struct common_work *work, size_t size)
{
    struct common_block *block =
        size > SIZE_MAX / 2 ? NULL : malloc(sizeof(*block) + size);

    if (block == NULL) {
        return NULL;
    }
    block->next = work->blocks;
    work->blocks = block;
    return block->bytes;
}

static void *
memory_alloc(void *arg, size_t size)
{
    struct common_work *work = arg;
    void *block = work->ctx != NULL ? rpcrt_ctx_alloc(work->ctx, size)
                                    : block_alloc(work, size);

    if (block == NULL) {
        (void)common_work_set_error(work, RPCRT_RESOURCE_EXHAUSTED,
                                    "out of memory");
    }
    return block;
}

/* Do nothing: all memory is freed together with the work or its `ctx`. */
static void
memory_free(void *arg, void *block)
{
    (void)arg;
    (void)block;
}

void *
common_work_alloc(struct common_work *work, size_t size)
{
    void *block = memory_alloc(work, size);

    return block == NULL ? NULL : memset(block, 0, size);
}

char *
common_work_format(struct common_work *work, const char *format, ...)
{
    va_list args;
    char *text;
    int n;

    va_start(args, format);
    n = vsnprintf(NULL, 0, format, args);
    va_end(args);
    text = n < 0 ? NULL : common_work_alloc(work, (size_t)n + 1);
    if (text != NULL) {
        va_start(args, format);
        (void)vsnprintf(text, (size_t)n + 1, format, args);
        va_end(args);
    }
    return text;
}

/* -- creation and destruction ---------------------------------------------- */

void
common_work_reset(struct common_work *work)
{
    work->n_pending = 0;
    work->first_put = NULL;
    rpcrt__txn_init(&work->txn, &work->memory);
}

struct common_work *
common_work_new(struct common_store *store, struct rpcrt_ctx *ctx,
                const char *call_id)
{
    struct common_work *work = malloc(sizeof(*work));
    char made[COMMON_ID_SIZE];

    if (work == NULL) {
        return NULL;
    }
    /* Don't clear `pending` and the fields after it: they are large, and are
     * filled when used. */
    memset(work, 0, offsetof(struct common_work, pending));
    common_work_reset(work);
    work->store = store;
    work->patience_ms = store->patience_ms;
    work->ctx = ctx;
    work->memory = (ProtobufCAllocator){
        .alloc = memory_alloc, .free = memory_free, .allocator_data = work};
    if (ctx == NULL && call_id == NULL) {
        common_id_make(made);
        call_id = made;
    }
    (void)snprintf(work->call_id, sizeof(work->call_id), "%s",
                   call_id == NULL ? "" : call_id);
    return work;
}

void
common_work_set_patience(struct common_work *work, uint32_t patience_ms)
{
    work->patience_ms = patience_ms;
}

void
common_work_free(struct common_work *work)
{
    if (work == NULL) {
        return;
    }
    while (work->blocks != NULL) {
        struct common_block *block = work->blocks;

        work->blocks = block->next;
        free(block);
    }
    free(work);
}

/* -- errors ---------------------------------------------------------------- */

enum rpcrt_code
common_work_code(const struct common_work *work)
{
    return work->error.code;
}

const char *
common_work_message(const struct common_work *work)
{
    return work->error.text;
}

const char *
common_work_client_message(const struct common_work *work)
{
    return work->client_message[0] != '\0' ? work->client_message
                                           : work->error.text;
}

enum rpcrt_code
common_work_error(const struct common_work *work, const char *what,
                  struct common_error *ret_error)
{
    return common_error_set(ret_error, work->error.code, "%s: %s", what,
                            work->error.text);
}

enum rpcrt_code
common_work_fail(const struct common_work *work, struct rpcrt_ctx *ctx)
{
    (void)rpcrt_ctx_fail(ctx, work->error.code, "%s",
                         common_work_client_message(work));
    rpcrt_ctx_set_log_text(ctx, work->error.text);
    return work->error.code;
}

bool
common_work_continue(struct common_work *work)
{
    if (work->error.code == RPCRT_ABORTED) {
        work->error.code = RPCRT_OK;
        work->error.text[0] = '\0';
        work->client_message[0] = '\0';
    }
    return work->error.code == RPCRT_OK;
}

enum rpcrt_code
common_work_set_error(struct common_work *work, enum rpcrt_code code,
                      const char *format, ...)
{
    va_list args;

    if (!common_work_continue(work)) {
        return work->error.code;
    }
    work->error.code = code;
    va_start(args, format);
    (void)rpcrt__text_fit(
        work->error.text, sizeof(work->error.text),
        vsnprintf(work->error.text, sizeof(work->error.text), format, args));
    va_end(args);
    return code;
}

/* -- the store's id -------------------------------------------------------- */

const char *
common_work_store_id(const struct common_work *work)
{
    return work->store_id;
}

void
common_work_expect_store(struct common_work *work, const char *store_id)
{
    if (strlen(store_id) >= sizeof(work->store_id)) {
        (void)common_work_set_error(work, RPCRT_OUT_OF_RANGE,
                                    "no store has such a name");
        return;
    }
    memcpy(work->store_id, store_id, strlen(store_id) + 1);
    work->store_expected = true;
}

bool
common_work_pin_store(struct common_work *work, const Kv__V1__Header *header)
{
    if (strlen(header->store_id) >= sizeof(work->store_id)) {
        (void)common_work_set_error(work, RPCRT_INTERNAL,
                                    "the key-value store sent no header");
        return false;
    }
    memcpy(work->store_id, header->store_id, strlen(header->store_id) + 1);
    return true;
}

/* -- keys and values ------------------------------------------------------- */

ProtobufCBinaryData
common_work_key(struct common_work *work, const char *key)
{
    ProtobufCBinaryData bytes = {0, NULL};
    char *copy = NULL;

    if (key == NULL) {
        (void)common_work_set_error(work, RPCRT_INTERNAL, "no key is given");
    } else {
        copy = common_work_alloc(work, strlen(key) + 1);
    }
    if (copy != NULL) {
        bytes.len = strlen(key);
        bytes.data = memcpy(copy, key, bytes.len + 1);
    }
    return bytes;
}

size_t
common_record_size(const ProtobufCMessage *message)
{
    return rpcrt_packed_size(message) + COMMON_MARK_SIZE;
}

void
common_record_pack(const ProtobufCMessage *message, uint8_t *ret_value)
{
    uint8_t *mark = ret_value + rpcrt_pack(message, ret_value);

    memset(mark, 0, COMMON_MARK_SIZE);
    memcpy(mark, common_mark_tag, COMMON_MARK_TAG_SIZE);
}

bool
common_value_has_mark(const ProtobufCBinaryData *value,
                      const uint8_t mark[COMMON_MARK_SIZE])
{
    return value->len >= COMMON_MARK_SIZE &&
           memcmp(value->data + value->len - COMMON_MARK_SIZE, mark,
                  COMMON_MARK_SIZE) == 0;
}

const ProtobufCMessage *
common_work_unpack(struct common_work *work, const char *key,
                   const ProtobufCBinaryData *value,
                   const ProtobufCMessageDescriptor *type)
{
    size_t size = value->len - COMMON_MARK_SIZE;
    const ProtobufCMessage *message;

    if (value->len < COMMON_MARK_SIZE ||
        memcmp(value->data + size, common_mark_tag, COMMON_MARK_TAG_SIZE) !=
            0) {
        (void)common_work_set_error(work, RPCRT_DATA_LOSS,
                                    "%s: the record has no mark", key);
        return NULL;
    }
    message = protobuf_c_message_unpack(type, &work->memory, size, value->data);
    if (message == NULL &&
        common_work_set_error(work, RPCRT_DATA_LOSS,
                              "%s: the record is not a valid %s", key,
                              type->name) == RPCRT_RESOURCE_EXHAUSTED) {
        (void)rpcrt__text_fit(work->error.text, sizeof(work->error.text),
                              snprintf(work->error.text,
                                       sizeof(work->error.text),
                                       "%s: no memory for the record", key));
    }
    return message;
}
