/*
 * With the `warn` hook, the printer prints as much as it can of a value that
 * JSON can't represent, and continues. The members that it adds have names that
 * begin with "@".
 */
#include "wire/json/print.h"

#include "core/utf8.h"
#include "wire/json/forms.h"

#include <inttypes.h>

/* How many of a message's unknown fields are looked up in its .proto. Each lookup is a
 * linear search. */
#define UNKNOWN_CHECKED 64u

static void
warn(const struct rpcrt__json_printer *printer)
{
    printer->resolver.hooks->warn(printer->resolver.hooks->arg,
                                  printer->error.text);
}

/* Write a string member, truncated at the first invalid UTF-8. `text` may quote
 * names from an untrusted descriptor. */
static void
put_text_member(struct rpcrt__json_printer *printer, const char *name,
                const char *text)
{
    rpcrt__json_print_key(printer, name);
    (void)rpcrt__json_put_string(
        &printer->writer, text,
        rpcrt__utf8_valid_size((const uint8_t *)text, strlen(text)));
}

/* Write bytes in base64 as the member "@value". With `redact` they are hidden,
 * because undecoded bytes may hold a sensitive field. */
static void
put_bytes_member(struct rpcrt__json_printer *printer, const uint8_t *data,
                 size_t size)
{
    rpcrt__json_print_key(printer, "@value");
    rpcrt__json_put_text(&printer->writer, "\"");
    if (printer->options.redact) {
        rpcrt__json_put_text(&printer->writer, "[redacted]");
    } else {
        rpcrt__json_base64_print(data, size, &printer->writer.out);
    }
    rpcrt__json_put_text(&printer->writer, "\"");
}

void
rpcrt__json_warn_member(struct rpcrt__json_printer *printer)
{
    warn(printer);
    put_text_member(printer, "@error", printer->error.text);
}

void
rpcrt__json_warn_string(struct rpcrt__json_printer *printer,
                        struct rpcrt__json_slice string)
{
    struct rpcrt__json_buffer *repaired = &printer->scratch;

    warn(printer);
    repaired->size = 0;
    rpcrt__json_buffer_add_repaired(repaired, string.data, string.size, true);
    (void)rpcrt__json_put_string(&printer->writer, (const char *)repaired->data,
                                 repaired->size);
}

/* -- Any ------------------------------------------------------------------- */

/* Write, on one line, the JSON text that the parser stored for an Any of
 * unknown type. Returns false if the Any holds no such text, or if redacting. A
 * peer may have forged the Any, so the text is validated. */
static bool
put_verbatim(struct rpcrt__json_printer *printer, const char *url,
             const ProtobufCBinaryData *text)
{
    struct rpcrt__json_scan scan = {.start = text->data, .at = text->data};

    if (strcmp(url, RPCRT__JSON_VERBATIM) != 0 || text->len == 0 ||
        printer->options.redact) {
        return false;
    }
    scan.end = text->data + text->len;
    if (!rpcrt__json_skip(&scan) || !rpcrt__json_end(&scan)) {
        return false;
    }
    for (size_t i = 0; i < text->len; i++) {
        if (text->data[i] >= ' ') {
            rpcrt__json_put_char(&printer->writer, (char)text->data[i]);
        }
    }
    return true;
}

void
rpcrt__json_warn_any(struct rpcrt__json_printer *printer, const char *url,
                     const ProtobufCBinaryData *bytes)
{
    if (!put_verbatim(printer, url, bytes)) {
        rpcrt__json_put_open(&printer->writer, "{");
        put_text_member(printer, "@type", url);
        rpcrt__json_warn_member(printer);
        put_bytes_member(printer, bytes->data, bytes->len);
        rpcrt__json_put_close(&printer->writer, "}");
    }
}

/* -- unknown fields -------------------------------------------------------- */

/* Write all unknown fields of a message, in the wire format, as "@value". */
static void
put_unknown_bytes(struct rpcrt__json_printer *printer,
                  const ProtobufCMessage *message)
{
    printer->scratch.size = 0;
    for (unsigned i = 0; i < message->n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *field = &message->unknown_fields[i];
        uint8_t tag[10];
        const uint8_t *end = rpcrt__put_varint(tag, (uint64_t)field->tag << 3 |
                                                        field->wire_type);

        rpcrt__json_buffer_add(&printer->scratch, tag, (size_t)(end - tag));
        rpcrt__json_buffer_add(&printer->scratch, field->data, field->len);
    }
    put_bytes_member(printer, printer->scratch.data, printer->scratch.size);
}

void
rpcrt__json_warn_unknown(struct rpcrt__json_printer *printer,
                         const struct rpcrt__json_type *type,
                         const ProtobufCMessage *message)
{
    const ProtobufCMessageUnknownField *fields = message->unknown_fields;

    for (unsigned i = 0; i < message->n_unknown_fields && i < UNKNOWN_CHECKED;
         i++) {
        struct rpcrt__json_slice name;
        const char *reason = rpcrt__json_left_out(type, fields[i].tag, &name);

        /* The .proto declares this field, so readers expect it in the JSON. The
         * object gets an error and the raw bytes instead. */
        if (reason != NULL) {
            (void)rpcrt__error_set(
                &printer->error, RPCRT_UNIMPLEMENTED,
                "%s: field \"%.*s\" is shown only as bytes: %s",
                message->descriptor->name, name.size > 64 ? 64 : (int)name.size,
                name.data, reason);
            rpcrt__json_warn_member(printer);
            put_unknown_bytes(printer, message);
            return;
        }
    }
    (void)rpcrt__error_set(&printer->error, RPCRT_NOT_FOUND,
                           "%s: field %" PRIu32 " is not shown: %s",
                           message->descriptor->name, fields[0].tag,
                           RPCRT__JSON_UNDECLARED);
    warn(printer);
}
