/*
 * Writes a long list of messages like a table: one field of many rows, and then the next field.
 *
 * If rows differ in the fields that they set, writing them one by one spends most of its time on
 * mispredicted branches. A column needs one jump on its type, and finds the rows that have a value
 * without any branch. Each row grows in its own slot on the stack, and is then copied to the output.
 *
 * Rows that are alike are faster one by one, so each batch decides how the next rows are written.
 * A batch with a large or unusual row changes nothing in the output. Its rows are then written one
 * by one, which also finds any mistake in them.
 */
#include "wire/protobuf/pack_planned.h"

/* The rows of a first, small batch, which shows whether columns pay. */
#define SAMPLE_ROWS 4u
#define SLOT_SIZE 256u
/* A slot's first bytes stay free, because writing a value overwrites up to 7 bytes before it. */
#define SLOT_GAP 8u
/* Rows are copied in blocks of this size, so most rows need no branch on their size. */
#define BLOCK_SIZE 64u
/* The rows of the next batch that are prefetched with each column. All at once would stall. */
#define PREFETCH_ROWS 3u
#define CACHE_LINE_SIZE 64u

static_assert(SLOT_SIZE % BLOCK_SIZE == 0 && SLOT_SIZE <= RPCRT__SHORT_RUN_MAX,
              "a row's blocks must stay in its slot, and fit into the margin");

struct row {
    const ProtobufCMessage *message;
    uint8_t *at;
    uintptr_t limit; /* below this position the row has outgrown its slot */
};

struct batch {
    struct rpcrt__writer writer; /* for the slots */
    size_t n_rows;
    struct row rows[RPCRT__BATCH_ROWS];
    /* The rows that have a value in the current column. */
    struct row *found[RPCRT__BATCH_ROWS];
    /* A value is written before its size is checked. One that is too large can spoil earlier slots,
     * but never passes the margin. */
    uint8_t slots[RPCRT__WRITER_MARGIN + RPCRT__BATCH_ROWS * SLOT_SIZE];
};

/* -- one column ------------------------------------------------------------ */

/* Collect the rows in which one of the `n_probes` steps from `first` finds something, or, with
 * `has_case`, whose case is that of the following step. Returns their number. */
INLINE size_t
collect_rows(struct batch *batch, const struct rpcrt__step *first,
             unsigned n_probes, bool has_case)
{
    /* Copies stay in registers. */
    const struct rpcrt__step probes[] = {first[0], first[n_probes > 1]};
    const struct rpcrt__step chosen = first[has_case ? n_probes : 0];
    struct row *row = batch->rows;
    size_t n_found = 0;

#pragma GCC unroll 4
    for (size_t n = batch->n_rows; n > 0; n--, row++) {
        const uint32_t *id =
            rpcrt__step_probed(&chosen, row->message, sizeof *id);
        bool is_found = has_case && *id == chosen.id;

        for (unsigned i = 0; i < n_probes; i++) {
            is_found |= !rpcrt__step_is_blank(&probes[i], row->message);
        }
        batch->found[n_found] = row;
        n_found += is_found;
    }
    return n_found;
}

/* Collect the rows in which rpcrt__plan_next() would find the field of the steps from `first` to
 * `last`. Returns their number. */
__attribute__((noinline)) static size_t
find_rows(struct batch *batch, const struct rpcrt__step *first,
          const struct rpcrt__step *last)
{
    if (last->kind == RPCRT__STEP_PLAIN) {
        return collect_rows(batch, first, 1, false);
    }
    if (last->kind == RPCRT__STEP_CASE) {
        return collect_rows(batch, first, 0, true);
    }
    return last == first + 1 ? collect_rows(batch, first, 1, true)
                             : collect_rows(batch, first, 2, true);
}

/* Set a row's position after a value. Returns false if the value has failed or doesn't fit. */
INLINE bool
advance(struct row *row, uint8_t *at)
{
    row->at = at;
    return LIKELY((uintptr_t)at >= row->limit);
}

INLINE uint64_t
number_of(ProtobufCType type, const struct rpcrt__step *step,
          const struct row *row)
{
    return rpcrt__load_number(type, (const char *)row->message + step->offset);
}

INLINE bool
write_numbers(struct batch *batch, ProtobufCType type,
              const struct rpcrt__step *shared, size_t n)
{
    const struct rpcrt__step step = *shared; /* a copy stays in registers */

    /* Branch on a varint's size only until the column's first long one. */
    for (; n > 0; n--) {
        struct row *row = batch->found[n - 1];
        uint64_t number = number_of(type, &step, row);

        if (rpcrt__fixed_size(type) == 0 && UNLIKELY(number >= 0x80)) {
            break;
        }
        if (!advance(row,
                     copy_tag(&step, write_number(type, number, row->at)))) {
            return false;
        }
    }
    for (; n > 0; n--) {
        struct row *row = batch->found[n - 1];

        if (!advance(row, copy_tag(&step,
                                   write_any_varint(number_of(type, &step, row),
                                                    row->at)))) {
            return false;
        }
    }
    return true;
}

INLINE bool
write_strings(struct batch *batch, const struct rpcrt__step *step, size_t n)
{
    for (; n > 0; n--) {
        struct row *row = batch->found[n - 1];
        const void *member = (const char *)row->message + step->offset;

        if (!advance(row, write_string_step(&batch->writer, step, row->message,
                                            *(const uint8_t *const *)member,
                                            row->at))) {
            return false;
        }
    }
    return true;
}

INLINE bool
write_others(struct batch *batch, const struct rpcrt__step *step, size_t n,
             unsigned depth)
{
    for (; n > 0; n--) {
        struct row *row = batch->found[n - 1];

        batch->writer.limit = row->limit; /* give up early on a large value */
        if (!advance(row, rpcrt__write_step(&batch->writer, step, row->message,
                                            row->at, depth))) {
            return false;
        }
    }
    return true;
}

/* Write a field of the `n` rows that were found. Returns false if one fails or doesn't fit. */
HOT_LOOP static bool
write_column(struct batch *batch, const struct rpcrt__step *step, size_t n,
             unsigned depth)
{
    switch (step->op) {
    case RPCRT__OP_INT32:
        return write_numbers(batch, PROTOBUF_C_TYPE_INT32, step, n);
    case RPCRT__OP_UINT32:
        return write_numbers(batch, PROTOBUF_C_TYPE_UINT32, step, n);
    case RPCRT__OP_SINT32:
        return write_numbers(batch, PROTOBUF_C_TYPE_SINT32, step, n);
    case RPCRT__OP_INT64:
        return write_numbers(batch, PROTOBUF_C_TYPE_INT64, step, n);
    case RPCRT__OP_SINT64:
        return write_numbers(batch, PROTOBUF_C_TYPE_SINT64, step, n);
    case RPCRT__OP_BOOL:
        return write_numbers(batch, PROTOBUF_C_TYPE_BOOL, step, n);
    case RPCRT__OP_FIXED32:
        return write_numbers(batch, PROTOBUF_C_TYPE_FIXED32, step, n);
    case RPCRT__OP_FIXED64:
        return write_numbers(batch, PROTOBUF_C_TYPE_FIXED64, step, n);
    case RPCRT__OP_STRING:
        return write_strings(batch, step, n);
    default:
        return write_others(batch, step, n, depth);
    }
}

/* -- one batch ------------------------------------------------------------- */

/* A slot can't grow, so both callbacks of its writer give up. */
static uint8_t *
refuse_to_grow(struct rpcrt__writer *, uint8_t *)
{
    return NULL;
}

static uint8_t *
refuse_run(struct rpcrt__writer *, const void *, size_t, uint8_t *)
{
    return NULL;
}

/* Give each message an empty slot. Returns false if one is unusual. */
INLINE bool
begin_batch(struct batch *batch, const struct rpcrt__writer *writer,
            const ProtobufCMessageDescriptor *type,
            const ProtobufCMessage *const *messages, size_t n)
{
    uint8_t *slot = batch->slots + RPCRT__WRITER_MARGIN;

    batch->writer = (struct rpcrt__writer){.limit = (uintptr_t)slot,
                                           .dead_stack = writer->dead_stack,
                                           .checked = writer->checked,
                                           .in_batch = true,
                                           .grow = refuse_to_grow,
                                           .add_run = refuse_run};
    batch->n_rows = n;
    for (size_t i = 0; i < n; i++, slot += SLOT_SIZE) {
        if (!is_usual(writer, type, messages[i])) {
            return false;
        }
        batch->rows[i] = (struct row){messages[i], slot + SLOT_SIZE,
                                      (uintptr_t)slot + SLOT_GAP};
    }
    return true;
}

/* Copy the rows to the output, each with its length and the tag of `list`. */
INLINE uint8_t *
copy_rows(const struct batch *batch, struct rpcrt__writer *writer,
          const struct rpcrt__step *list, uint8_t *at)
{
    for (size_t n = batch->n_rows;
         n > 0 && (at = ensure_margin(writer, at)) != NULL; n--) {
        const uint8_t *end =
            batch->slots + RPCRT__WRITER_MARGIN + n * SLOT_SIZE;
        size_t size = (size_t)(end - batch->rows[n - 1].at);
        size_t copied = 0;

        do {
            copied += BLOCK_SIZE;
            memcpy(at - copied, end - copied, BLOCK_SIZE);
        } while (copied < size);
        at = copy_tag(list, write_varint(size, at - size));
    }
    return at;
}

/* Start loading a message. Its address hasn't been checked, but a prefetch can't fault. */
INLINE void
prefetch(const ProtobufCMessage *message, size_t size)
{
    for (size_t i = 0; i < size + CACHE_LINE_SIZE - 1; i += CACHE_LINE_SIZE) {
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the message may be NULL */
        __builtin_prefetch((const void *)((uintptr_t)message + i));
    }
}

enum outcome {
    REFUSED,  /* nothing was written */
    REGULAR,  /* the rows are so alike that writing them one by one is faster */
    IRREGULAR /* columns pay */
};

/* Write the last `count` of `n` elements of `list` at `*at`, and update that. This isn't inlined, so
 * that nested lists don't keep a batch on the stack for each level. */
HOT_LOOP static enum outcome
write_batch(struct rpcrt__writer *writer, const struct rpcrt__step *list,
            const ProtobufCMessage *const *messages, size_t n, size_t count,
            uint8_t **at, unsigned depth)
{
    const ProtobufCMessageDescriptor *type = list->field->descriptor;
    const struct rpcrt__step *first = list->nested_end;
    struct batch batch;
    /* The cells that are set where most of their column isn't, or the reverse. */
    size_t n_odd = 0;
    /* The rows of the next batch that remain to be prefetched. */
    size_t next = n - count;
    size_t next_start = next > RPCRT__BATCH_ROWS ? next - RPCRT__BATCH_ROWS : 0;

    if (!begin_batch(&batch, writer, type, messages + next, count)) {
        return REFUSED;
    }
    while (first[-1].kind != RPCRT__STEP_END) {
        const struct rpcrt__step *last = first - 1;
        size_t n_found;

        for (unsigned i = 0; i < PREFETCH_ROWS && next > next_start; i++) {
            prefetch(messages[--next], type->sizeof_message);
        }
        first -= last->kind == RPCRT__STEP_OPTIONAL ? last->n_steps : 1;
        n_found = find_rows(&batch, first, last);
        n_odd += n_found < count - n_found ? n_found : count - n_found;
        if (!write_column(&batch, first, n_found, depth + 1)) {
            return REFUSED;
        }
    }
    *at = copy_rows(&batch, writer, list, *at);
    /* A mispredicted branch costs about as much as columns add to 8 cells. */
    return n_odd * 8 > count * type->n_fields ? IRREGULAR : REGULAR;
}

/* -- the list -------------------------------------------------------------- */

/* Write batches from the end of `n` rows as long as that pays, and update `*at`. Returns the number
 * of rows that are left. */
static size_t
write_batches(struct rpcrt__writer *writer, const struct rpcrt__step *list,
              const ProtobufCMessage *const *rows, size_t n, uint8_t **at,
              unsigned depth)
{
    enum outcome outcome = IRREGULAR;

    for (size_t count = SAMPLE_ROWS;
         outcome == IRREGULAR && n > 0 && *at != NULL;
         count = RPCRT__BATCH_ROWS) {
        count = n < count ? n : count;
        outcome = write_batch(writer, list, rows, n, count, at, depth);
        n -= outcome != REFUSED ? count : 0;
    }
    return n;
}

uint8_t *
rpcrt__write_table(struct rpcrt__writer *writer, const struct rpcrt__step *step,
                   const ProtobufCMessage *const *rows, size_t n, uint8_t *at,
                   unsigned depth)
{
    /* The rows to write one by one before the next sample. Their number grows until a full batch
     * pays, so a list that doesn't suit columns wastes few samples. */
    size_t pause = 1;

    while (n > 0 && at != NULL) {
        size_t size_before = size_so_far(writer, at);
        size_t count = n < pause ? n : pause;

        n -= count;
        at = rpcrt__write_rows(writer, step, rows + n, count, at, depth);
        pause = 4 * count + RPCRT__BATCH_ROWS;
        /* Rows vary in size, so their average must stay well below a slot's. */
        if (at != NULL && (size_so_far(writer, at) - size_before) / count <=
                              SLOT_SIZE * 3 / 4) {
            size_t n_left = write_batches(writer, step, rows, n, &at, depth);

            if (n - n_left > SAMPLE_ROWS + RPCRT__BATCH_ROWS) {
                pause = RPCRT__BATCH_ROWS;
            }
            n = n_left;
        }
    }
    return at;
}
