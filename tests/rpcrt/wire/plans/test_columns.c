/*
 * Long lists, which pack_columns.c writes by columns. The general encoder must give the same bytes.
 */
#include "core/member.h"
#include "support/faulty_alloc.h"
#include "support/random_message.h"
#include "support/sample.pb-c.h"
#include "support/sample2.pb-c.h"
#include "support/table.rpc.h"
#include "wire/protobuf/pack.h"
#include "wire/protobuf/plan.h"
#include "wire/protobuf/plan_memory.h"
#include <rpcrt/limits.h>
#include <rpcrt/pack.h>

#include <criterion/criterion.h>
#include <math.h>
#include <stdlib.h>

#define ROW (&table__row__descriptor)
#define ROWS_MAX 1500u
#define FIELDS_MAX 40u
/* A list of irregular rows ends with one row, a sample of 4, and then batches of 32. So this one
 * begins with two full batches. */
#define N_ROWS 69u
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* A copy of a generated type, with a plan of its own. */
struct type {
    ProtobufCMessageDescriptor descriptor;
    ProtobufCFieldDescriptor fields[FIELDS_MAX];
    uint64_t plan[(RPCRT__PLAN_TYPE_SLOTS +
                   FIELDS_MAX * RPCRT__PLAN_BY_VALUE_SLOTS) *
                  RPCRT__PLAN_SLOT_WORDS];
};

static struct type table_type, row_type;
static Table__Table table;
static Table__Row *list[ROWS_MAX];
static union {
    Table__Row row;
    Sample__V1__Everything everything;
} rows[ROWS_MAX];
static struct rpcrt__dead_stack dead_stack;
static struct random_message randomness = {.state = 1};
static char letters[1024];

static void
copy_type(struct type *copy, const ProtobufCMessageDescriptor *type)
{
    cr_assert_leq(type->n_fields, FIELDS_MAX);
    *copy = (struct type){.descriptor = *type};
    copy->descriptor.fields = memcpy(copy->fields, type->fields,
                                     type->n_fields * sizeof *type->fields);
    copy->descriptor.reserved2 =
        (char *)&copy->descriptor +
        ((const char *)type->reserved2 - (const char *)type);
    copy->descriptor.reserved3 = copy->plan;
}

/* Make `table` a list of messages of any type. */
static void
use_rows_of(const ProtobufCMessageDescriptor *type)
{
    cr_assert_leq(type->sizeof_message, sizeof rows[0]);
    memset(letters, 'x', sizeof letters - 1);
    copy_type(&table_type, &table__table__descriptor);
    table_type.fields[0].descriptor = type;
    table__table__init(&table);
    table.base.descriptor = &table_type.descriptor;
    table.rows = list;
}

static void
set_up(void)
{
    use_rows_of(ROW);
}

TestSuite(columns, .init = set_up);

static char *
text_of(size_t size)
{
    return letters + sizeof letters - 1 - size;
}

static uint64_t
below(uint64_t n)
{
    return random_number(&randomness) % n;
}

/* -- packing --------------------------------------------------------------- */

struct output {
    struct rpcrt__pack_target target;
    size_t size;
    uint8_t bytes[1 << 19];
};

static struct output fast, general;

static uint8_t *
reserve(struct rpcrt__pack_target *target, size_t size)
{
    struct output *output = (struct output *)target;

    output->size = size;
    return output->bytes;
}

static bool
pack_to(struct output *output)
{
    output->target = (struct rpcrt__pack_target){sizeof output->bytes, reserve};
    return rpcrt__pack_one_pass(&table_type.descriptor, &table.base,
                                &dead_stack, &output->target);
}

/* Pack by the descriptors of the table and its rows, as if their plans weren't ready. */
static bool
pack_generally(void)
{
    const ProtobufCMessageDescriptor *types[] = {
        &table_type.descriptor, table_type.fields[0].descriptor};
    bool packed;

    for (size_t i = 0; i < COUNT(types); i++) {
        cr_assert_not_null(rpcrt__plan_of(types[i]));
        atomic_store(&rpcrt__plan_memory(types[i])->state, RPCRT__PLAN_CLAIMED);
    }
    packed = pack_to(&general);
    for (size_t i = 0; i < COUNT(types); i++) {
        atomic_store(&rpcrt__plan_memory(types[i])->state, RPCRT__PLAN_READY);
    }
    return packed;
}

/* Return true if one pass and two passes give the bytes of the general encoder. */
static bool
encoders_agree(void)
{
    uint8_t *exact;
    bool agree = pack_generally() && pack_to(&fast) &&
                 fast.size == general.size &&
                 memcmp(fast.bytes, general.bytes, general.size) == 0 &&
                 rpcrt__packed_size(&table.base) == general.size;

    if (!agree || (exact = malloc(general.size)) == NULL) {
        return false;
    }
    rpcrt__pack_checked(&table.base, general.size, exact);
    agree = memcmp(exact, general.bytes, general.size) == 0;
    free(exact);
    return agree;
}

static bool
encoders_refuse(void)
{
    return !pack_generally() && !pack_to(&fast);
}

/* -- random rows ----------------------------------------------------------- */

static void
draw_number(ProtobufCType type, void *member)
{
    /* With -0.0 and NaN, as float and as double. */
    static const uint64_t edges[] = {0,
                                     0,
                                     1,
                                     7,
                                     0x7f,
                                     0x80,
                                     0x80000000,
                                     0xffc00000,
                                     UINT64_C(1) << 56,
                                     UINT64_C(1) << 63,
                                     UINT64_MAX};
    uint64_t wide = below(2) == 0 ? edges[below(COUNT(edges))]
                                  : UINT64_MAX / 3 >> below(64);
    uint32_t narrow = (uint32_t)wide;

    memcpy(member,
           rpcrt__element_size(type) == sizeof wide ? (void *)&wide : &narrow,
           rpcrt__element_size(type));
}

static void
draw_value(const ProtobufCFieldDescriptor *field, void *member)
{
    static Table__Row child = TABLE__ROW__INIT;
    char *text = text_of(below(3) * below(10));

    if (field->type == PROTOBUF_C_TYPE_STRING) {
        *(const char **)member = below(8) == 0 ? "\xc3\xa9" : text;
    } else if (field->type == PROTOBUF_C_TYPE_BYTES) {
        ProtobufCBinaryData *bytes = member;

        /* Keep the initial pointer or length now and then, so that only the other one differs. */
        if (bytes->len > 0 && below(2) == 0) {
            bytes->len--;
        } else if (below(4) > 0) {
            *bytes = (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
        }
    } else if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        child.plain_u64 = 300;
        *(Table__Row **)member = &child;
    } else {
        draw_number(field->type, member);
    }
}

static void
draw_field(const ProtobufCFieldDescriptor *field, char *row)
{
    static const uint64_t numbers[] = {0, 300, UINT64_MAX};
    uint32_t *mark = (void *)(row + field->quantifier_offset);
    void *member = row + field->offset;

    if (field->type == PROTOBUF_C_TYPE_MESSAGE && field->descriptor != ROW) {
        return;
    }
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        if (field->type < PROTOBUF_C_TYPE_STRING) {
            *(const void **)member = numbers;
            *(size_t *)(void *)mark = below(COUNT(numbers) + 1);
        }
        return;
    }
    if (field->type == PROTOBUF_C_TYPE_BYTES && field->default_value == NULL) {
        *(ProtobufCBinaryData *)member =
            (ProtobufCBinaryData){}; /* another case's value */
    }
    draw_value(field, member);
    if ((field->flags & RPCRT_FIELD_SET_BY_VALUE) != 0) {
        const uint32_t cases[] = {field->id, field->id, 0, field->id + 1};

        *mark = cases[below(COUNT(cases))];
    } else if (field->quantifier_offset != 0) {
        *mark = field->id; /* a oneof's case, or a true `has_` flag */
    }
}

/* Give the table `n` rows that each set about half of their fields. */
static void
draw_rows(size_t n)
{
    const ProtobufCMessageDescriptor *type = table_type.fields[0].descriptor;

    table.n_rows = n;
    for (size_t i = 0; i < n; i++) {
        list[i] = &rows[i].row;
        type->message_init(&list[i]->base);
        list[i]->base.descriptor = type;
        for (unsigned j = 0; j < type->n_fields; j++) {
            if (below(2) == 0) {
                draw_field(&type->fields[j], (char *)list[i]);
            }
        }
    }
}

static void
check_random_tables(void)
{
    for (size_t n = 30; n < 140; n++) {
        draw_rows(n);
        cr_assert(encoders_agree(), "%zu rows", n);
    }
}

/* -- tests ----------------------------------------------------------------- */

Test(columns, every_kind_of_field_in_lists_of_every_length)
{
    const ProtobufCMessageDescriptor *types[] = {
        ROW,
        &sample__v1__everything__descriptor,
        &sample__v1__inner__descriptor,
        &sample__v2__series__reading__descriptor,
        &sample__v2__point__descriptor,
        &sample__v2__gearbox__descriptor,
        &sample__v1__empty__descriptor};

    for (size_t i = 0; i < COUNT(types); i++) {
        use_rows_of(types[i]);
        check_random_tables();
    }
}

static const int32_t default_number = 7;
static const double default_nan = NAN;
static const ProtobufCBinaryData default_data = {3, (uint8_t *)letters};

static void
init_with_defaults(ProtobufCMessage *message)
{
    Table__Row *row = (Table__Row *)message;

    table__row__init(row);
    row->i32 = default_number;
    row->precise = default_nan;
    row->data = default_data;
}

/* Editions can give a default to a field that is present once it is assigned. */
Test(columns, fields_with_defaults)
{
    copy_type(&row_type, ROW);
    row_type.descriptor.message_init = init_with_defaults;
    row_type.fields[0].default_value = &default_number;
    row_type.fields[2].default_value = &default_nan;
    row_type.fields[9].default_value = &default_data;
    /* Make `plain_name` such a string, with the oneof's case as its own. */
    row_type.fields[13].flags =
        PROTOBUF_C_FIELD_FLAG_ONEOF | RPCRT_FIELD_SET_BY_VALUE;
    row_type.fields[13].quantifier_offset = offsetof(Table__Row, choice_case);
    use_rows_of(&row_type.descriptor);
    check_random_tables();
}

Test(columns, set_zeros_assigned_values_and_negative_zero_are_sent)
{
    static const char expected[] = "\x0a\x0f"
                                   "\x08\x00"
                                   "\x12\x00"
                                   "\x19\0\0\0\0\0\0\0\x80"
                                   "\x40\x00"
                                   "\x0a\x11"
                                   "\x20\xac\x02"
                                   "\x4d\0\0\0\x80"
                                   "\x69\0\0\0\0\0\0\0\x80";
    Table__Row set = TABLE__ROW__INIT, assigned = TABLE__ROW__INIT;
    size_t size = sizeof expected - 1;

    table__row__set_i32(&set, 0);
    table__row__set_name(&set, text_of(0));
    table__row__set_precise(&set, -0.0);
    table__row__set_flag(&set, false);
    assigned.u32 = 300;
    assigned.real = -0.0F;
    assigned.plain_precise = -0.0;
    for (table.n_rows = 0; table.n_rows < 100; table.n_rows++) {
        list[table.n_rows] = table.n_rows % 2 == 0 ? &set : &assigned;
    }
    cr_assert(encoders_agree());
    cr_assert_eq(fast.size, 50 * size);
    for (size_t i = 0; i < fast.size; i += size) {
        cr_assert_arr_eq(fast.bytes + i, expected, size);
    }
}

/* The row outgrows its slot by a string, by a nested message, or by the varint written last. */
Test(columns, a_row_of_any_size_leaves_its_neighbours_alone)
{
    static const size_t places[] = {0, 1, 31, 32, 65, 68};
    Table__Row large, child;

    draw_rows(N_ROWS);
    for (size_t size = 200; size < 620; size++) {
        for (size_t i = 0; i < COUNT(places) * 2; i++) {
            size_t place = places[i / 2];

            table__row__init(&large);
            table__row__init(&child);
            large.i32 = 200;
            large.name = size % 2 == 0 ? NULL : text_of(size > 300 ? 512 : 1);
            (i % 2 == 0 ? &large : &child)->plain_name = text_of(size);
            large.child = &child;
            list[place] = &large;
            cr_assert(encoders_agree(), "%zu bytes in row %zu", size, place);
            list[place] = &rows[place].row;
        }
    }
}

/* The name nearly fills the slot, and then only fixed numbers or only long varints follow. */
Test(columns, a_row_that_outgrows_its_slot_by_numbers_spoils_no_other)
{
    Sample__V1__Everything fixed = SAMPLE__V1__EVERYTHING__INIT;
    Sample__V1__Everything varints = SAMPLE__V1__EVERYTHING__INIT;

    fixed.precise = fixed.real = 1;
    fixed.sf64 = fixed.sf32 = -1;
    fixed.f64 = fixed.f32 = 1;
    varints.i64 = varints.i32 = -1;
    varints.s64 = INT64_MIN;
    varints.u64 = UINT64_MAX;
    use_rows_of(&sample__v1__everything__descriptor);
    draw_rows(N_ROWS);
    for (size_t size = 200; size < 260; size++) {
        fixed.name = varints.name = text_of(size);
        list[N_ROWS - 3] = (void *)&fixed;
        cr_assert(encoders_agree(), "%zu bytes and fixed numbers", size);
        list[N_ROWS - 3] = (void *)&varints;
        cr_assert(encoders_agree(), "%zu bytes and varints", size);
    }
}

/* The footer moves the rows against the end of the scratch memory. */
Test(columns, memory_can_end_in_any_row)
{
    draw_rows(N_ROWS + 64);
    for (size_t size = 0; size < 520; size++) {
        table.footer = (ProtobufCBinaryData){size, (uint8_t *)letters};
        cr_assert(encoders_agree(), "%zu", size);
    }
}

Test(columns, each_failed_allocation_is_reported_without_a_leak)
{
    uint64_t n = 0;

    draw_rows(ROWS_MAX);
    cr_assert(pack_generally());
    faulty_alloc_install();
    for (;; n++) {
        bool packed;

        faulty_alloc_fail_at(n);
        packed = pack_to(&fast);
        cr_assert_eq(packed, !faulty_alloc_failed());
        cr_assert_eq(faulty_alloc_live(), 0);
        if (packed) {
            break;
        }
    }
    faulty_alloc_remove();
    cr_assert_geq(n, 2);
    cr_assert_eq(fast.size, general.size);
    cr_assert_arr_eq(fast.bytes, general.bytes, general.size);
}

Test(columns, unknown_fields_of_any_row_are_kept)
{
    ProtobufCMessageUnknownField unknown = {
        .tag = 99, .len = 1, .data = (uint8_t *)letters};

    draw_rows(N_ROWS);
    for (size_t i = 0; i < N_ROWS; i++) {
        list[i]->base.unknown_fields = &unknown;
        list[i]->base.n_unknown_fields = 1;
        cr_assert(encoders_agree(), "row %zu", i);
        list[i]->base.n_unknown_fields = 0;
    }
}

Test(columns, a_mistake_in_any_row_is_found)
{
    static struct {
        Table__Row row;
        char text[2];
    } dead = {TABLE__ROW__INIT, "x"};
    static char latin1[] = "caf\xe9";
    Table__Row wrong[7];
    Table__Row *mistakes[COUNT(wrong) + 2] = {NULL, &dead.row};

    for (size_t i = 0; i < COUNT(wrong); i++) {
        table__row__init(&wrong[i]);
        mistakes[i + 2] = &wrong[i];
    }
    wrong[0].base.descriptor = &sample__v1__empty__descriptor;
    wrong[1].name = latin1;
    wrong[2].name = dead.text;
    wrong[3].data.len = 1;
    wrong[4].child = &dead.row;
    wrong[5].n_numbers = 1;
    wrong[6].choice_case = TABLE__ROW__CHOICE_NAME_CHOICE;
    wrong[6].name_choice = NULL;
    dead_stack = (struct rpcrt__dead_stack){(uintptr_t)&dead, sizeof dead};
    draw_rows(N_ROWS);
    for (size_t i = 0; i < N_ROWS; i++) {
        for (size_t j = 0; j < COUNT(mistakes); j++) {
            list[i] = mistakes[j];
            cr_assert(encoders_refuse(), "mistake %zu in row %zu", j, i);
        }
        list[i] = &rows[i].row;
    }
    cr_assert(encoders_agree());
}

Test(columns, a_row_may_hold_a_long_list)
{
    Table__Row empty = TABLE__ROW__INIT, *empties[40];

    for (size_t i = 0; i < COUNT(empties); i++) {
        empties[i] = &empty;
    }
    draw_rows(N_ROWS * 2);
    list[N_ROWS]->children = empties;
    list[N_ROWS]->n_children = COUNT(empties);
    list[N_ROWS * 2 - 1]->children = list;
    list[N_ROWS * 2 - 1]->n_children = N_ROWS;
    cr_assert(encoders_agree());
}

/* A chain leads to a long list, and only one of its rows has a child. */
Test(columns, the_limit_of_depth_holds_inside_a_batch)
{
    static Table__Row chain[RPCRT_MESSAGE_DEPTH_MAX];
    Table__Row leaf = TABLE__ROW__INIT, *top;
    size_t last = RPCRT_MESSAGE_DEPTH_MAX - 2;

    draw_rows(N_ROWS);
    for (size_t i = 0; i < N_ROWS; i++) {
        list[i]->child = i == 10 ? &leaf : NULL;
    }
    for (size_t i = 0; i <= last; i++) {
        table__row__init(&chain[i]);
        chain[i].child = i < last ? &chain[i + 1] : NULL;
    }
    chain[last].children = list;
    chain[last].n_children = N_ROWS;
    table.rows = &top;
    table.n_rows = 1;
    top = &chain[1];
    cr_assert(encoders_agree());
    top = &chain[0];
    cr_assert(encoders_refuse());
}
