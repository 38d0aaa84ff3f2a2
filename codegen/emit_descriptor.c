/*
 * Writes a serialised descriptor as a string literal, which compilers read many
 * times faster than a list of numbers. Each declaration and each line of a
 * comment begins a line, so an edit of the .proto doesn't shift the later lines.
 */
#include "emit.h"

#include <google/protobuf/descriptor.pb-c.h>

/* The most characters between a line's quotes. With them, the indentation and the last
 * line's semicolon, it has 80 columns. */
#define PIECE_WIDTH 73

struct literal {
    struct text *text;
    const uint8_t *end; /* of the descriptor */
    size_t width;       /* of the current line, from its opening quote */
    bool ends_line;     /* the next byte begins a line */
};

static bool
is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

/* Spell the byte at `at` in C, and return the spelling's length. Only a byte that `is_text`
 * may stand for itself. `end` is the end of the descriptor. */
static size_t
spell(char spelling[4], const uint8_t *at, const uint8_t *end, bool is_text)
{
    uint8_t c = *at, next = at + 1 < end ? at[1] : 0;
    size_t size = 0;

    if (is_text && c >= ' ' && c <= '~') {
        if (c == '"' || c == '\\' || c == '?') { /* avoid trigraphs */
            spelling[size++] = '\\';
        }
        spelling[size++] = (char)c;
        return size;
    }
    spelling[size++] = '\\';
    if (is_text && c == '\n') {
        spelling[size++] = 'n';
        return size;
    }
    /* An octal escape with fewer than three digits would absorb a digit that follows. */
    for (int shift = 6; shift >= 0; shift -= 3) {
        if (shift == 0 || c >> shift != 0 || is_digit(next)) {
            spelling[size++] = (char)('0' + (c >> shift & 7));
        }
    }
    return size;
}

static void
add_bytes(struct literal *literal, struct rpcrt__fields bytes, bool is_text)
{
    for (const uint8_t *at = bytes.at; at < bytes.end; at++) {
        char spelling[4];
        size_t size = spell(spelling, at, literal->end, is_text);

        if (literal->width > 0 &&
            (literal->ends_line || literal->width + size > PIECE_WIDTH)) {
            text_add(literal->text, "\"\n    \"");
            literal->width = 0;
        }
        text_add_bytes(literal->text, spelling, size);
        literal->width += size;
        literal->ends_line = is_text && *at == '\n';
    }
}

/* Append a message of the given `type`. wire_unpack() has limited its depth. */
static void
add_message(struct literal *literal, struct rpcrt__fields rest,
            const ProtobufCMessageDescriptor *type)
{
    const uint8_t *from = rest.at;
    struct rpcrt__wire_field field;

    for (; from < rest.end && rpcrt__fields_next(&rest, &field);
         from = rest.at) {
        const ProtobufCFieldDescriptor *known =
            protobuf_c_message_descriptor_get_field(type,
                                                    (unsigned)field.number);
        bool is_message =
            known != NULL && known->type == PROTOBUF_C_TYPE_MESSAGE;

        if (field.type != RPCRT__WIRE_BYTES) {
            add_bytes(literal, (struct rpcrt__fields){from, rest.at}, false);
            continue;
        }
        literal->ends_line |= is_message;
        add_bytes(literal, (struct rpcrt__fields){from, field.bytes.at}, false);
        if (is_message) {
            add_message(literal, field.bytes, known->descriptor);
            literal->ends_line = true;
        } else if (known != NULL && known->type != PROTOBUF_C_TYPE_STRING) {
            add_bytes(literal, field.bytes, false);
        } else {
            /* Keep a comment apart from its position, which any edit above it changes. */
            literal->ends_line |=
                type ==
                &google__protobuf__source_code_info__location__descriptor;
            add_bytes(literal, field.bytes, true);
        }
    }
    add_bytes(literal, (struct rpcrt__fields){from, rest.end}, false);
}

void
emit_descriptor(struct text *text, const char *name, struct bytes descriptor)
{
    struct literal literal = {.text = text,
                              .end = descriptor.data + descriptor.size};

    text_format(text,
                "/* The serialized google.protobuf.FileDescriptorProto. */\n"
                "#ifdef __GNUC__\n"
                "__extension__ /* -pedantic warns of long strings */\n"
                "#endif\n"
                "static const uint8_t %s[] =\n"
                "    \"",
                name);
    add_message(&literal, (struct rpcrt__fields){descriptor.data, literal.end},
                &google__protobuf__file_descriptor_proto__descriptor);
    text_add(text, "\";\n");
}
