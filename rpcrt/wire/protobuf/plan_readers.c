#include "wire/protobuf/plan_readers.h"

#include "core/member.h"
#include "wire/protobuf/decode_values.h"
#include "wire/protobuf/maps.h"
#include "wire/protobuf/plan.h"

#include <rpcrt/pack.h>

static enum rpcrt__read_form
form_of(const ProtobufCFieldDescriptor *field)
{
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return RPCRT__FORM_LIST;
    }
    if (field->type >= PROTOBUF_C_TYPE_STRING) {
        return RPCRT__FORM_SINGULAR;
    }
    if (field->quantifier_offset == 0) {
        return RPCRT__FORM_BARE;
    }
    return rpcrt__member_needs_case(field) ? RPCRT__FORM_CASE
                                           : RPCRT__FORM_SINGULAR;
}

static enum rpcrt__read_op
value_op_of(const ProtobufCFieldDescriptor *field)
{
    static const enum rpcrt__read_op ops[] = {
        [PROTOBUF_C_TYPE_INT32] = RPCRT__READ_INT32,
        [PROTOBUF_C_TYPE_UINT32] = RPCRT__READ_INT32,
        [PROTOBUF_C_TYPE_ENUM] = RPCRT__READ_INT32,
        [PROTOBUF_C_TYPE_SINT32] = RPCRT__READ_SINT32,
        [PROTOBUF_C_TYPE_INT64] = RPCRT__READ_INT64,
        [PROTOBUF_C_TYPE_UINT64] = RPCRT__READ_INT64,
        [PROTOBUF_C_TYPE_SINT64] = RPCRT__READ_SINT64,
        [PROTOBUF_C_TYPE_BOOL] = RPCRT__READ_BOOL,
        [PROTOBUF_C_TYPE_FIXED32] = RPCRT__READ_FIXED32,
        [PROTOBUF_C_TYPE_SFIXED32] = RPCRT__READ_FIXED32,
        [PROTOBUF_C_TYPE_FLOAT] = RPCRT__READ_FIXED32,
        [PROTOBUF_C_TYPE_FIXED64] = RPCRT__READ_FIXED64,
        [PROTOBUF_C_TYPE_SFIXED64] = RPCRT__READ_FIXED64,
        [PROTOBUF_C_TYPE_DOUBLE] = RPCRT__READ_FIXED64,
        [PROTOBUF_C_TYPE_STRING] = RPCRT__READ_STRING,
        [PROTOBUF_C_TYPE_BYTES] = RPCRT__READ_BYTES,
        [PROTOBUF_C_TYPE_MESSAGE] = RPCRT__READ_MESSAGE,
    };

    return (enum rpcrt__read_op)(ops[field->type] + (unsigned)form_of(field));
}

/* Return a map's `detail`, or 0 if the field can be decoded like any list. */
static uint8_t
map_bits_of(const ProtobufCMessageDescriptor *type,
            const ProtobufCFieldDescriptor *field)
{
    bool has_gaps =
        rpcrt__is_map(type, field) && may_have_gaps(field->descriptor);

    return (
        uint8_t)((has_gaps ? RPCRT__MAP_HAS_GAPS : 0) |
                 (rpcrt__is_declared_map(field) ? RPCRT__MAP_IS_DECLARED : 0));
}

static void
set_tag(struct rpcrt__reader *reader, uint32_t tag)
{
    reader->tag = tag;
    if (tag < 0x80) {
        reader->tag_mask = 0xff;
        reader->tag_bytes = (uint16_t)tag;
    } else {
        reader->tag_mask = tag < 0x4000 ? 0xffff : 0;
        reader->tag_bytes = (uint16_t)((tag + (tag & 0x3f80)) | 0x80);
    }
}

/* Make the reader of fields[index]. `*n_required` counts the required fields so far. */
static struct rpcrt__reader
reader_of(const ProtobufCMessageDescriptor *type, unsigned index,
          uint8_t *n_required)
{
    const ProtobufCFieldDescriptor *field = &type->fields[index];
    unsigned wire_type = rpcrt__wire_types[field->type];
    struct rpcrt__reader reader = {.offset = (uint16_t)field->offset,
                                   .mark_offset = (uint16_t)field->offset,
                                   .index = (uint16_t)index,
                                   .op = value_op_of(field),
                                   .value_op = value_op_of(field),
                                   .detail = map_bits_of(type, field)};

    if (field->quantifier_offset != 0) {
        reader.mark_offset = (uint16_t)field->quantifier_offset;
        reader.mark = rpcrt__member_mark(field);
    }
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        reader.nested = rpcrt__plan_memory(field->descriptor);
    }
    if (field->type == PROTOBUF_C_TYPE_MESSAGE && reader.nested == NULL) {
        reader.op = RPCRT__GIVE_UP;
    } else if (reader.detail != 0) {
        reader.op = RPCRT__READ_MAP;
    } else if ((field->flags & PROTOBUF_C_FIELD_FLAG_PACKED) != 0) {
        reader.op = RPCRT__READ_PACKED;
        reader.detail = (uint8_t)field->type;
        wire_type = RPCRT__WIRE_BYTES;
    } else if (is_required(field)) {
        reader.op = RPCRT__READ_REQUIRED;
        reader.detail = (*n_required)++;
    }
    set_tag(&reader, field->id << 3 | wire_type);
    return reader;
}

/* The readers and the blank message follow the plan's steps. */
void
rpcrt__plan_readers(struct rpcrt__plan *plan)
{
    const ProtobufCMessageDescriptor *type = plan->type;
    struct rpcrt__reader *readers = (void *)(uintptr_t)(plan->end + 1);
    char *blank = (char *)(readers + type->n_fields);
    uint8_t n_required = 0;

    /* The decoder has one word for the required fields, and offsets and indexes
     * have 16 bits. */
    if (plan->n_required > 64 || type->sizeof_message > UINT16_MAX ||
        type->n_fields > UINT16_MAX ||
        type->sizeof_message > 32 + 32 * (size_t)type->n_fields) {
        return;
    }
    for (unsigned i = 0; i < type->n_fields; i++) {
        readers[i] = reader_of(type, i, &n_required);
        if (type->fields[i].id < RPCRT__NEAR_READERS) {
            plan->near[type->fields[i].id] = readers[i];
            plan->near_ops[readers[i].tag] = readers[i].op;
        }
    }
    rpcrt__member_init_all(type, (void *)blank);
    plan->readers = readers;
    plan->n_readers = type->n_fields;
    plan->blank = blank;
    plan->blank_size =
        type->sizeof_message < 32 ? 32 : (type->sizeof_message + 15) & ~15u;
}
