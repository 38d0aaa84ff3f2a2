#include "tls/x509/der.h"

#include <string.h>

#define END_OF_TEXT UINT32_MAX

/* The most attributes compared in one name component. The comparison takes
 * quadratic time, and an unverified peer may supply both sides. */
#define ATTRIBUTES_MAX 16u

struct rpcrt__der
rpcrt__der_take(struct rpcrt__der *from)
{
    struct rpcrt__der first = {.at = from->at};
    size_t left = from->size;
    size_t head = 2;
    size_t size;

    from->size = 0;
    if (left < head || from->at[0] == RPCRT__DER_NONE) {
        return first;
    }
    size = from->at[1];
    if (size >= 0x80) {
        /* Like mbedTLS, accept lengths of one to four bytes. */
        head += size - 0x80;
        if (head == 2 || head > 6 || head > left) {
            return first;
        }
        size = 0;
        for (size_t i = 2; i < head; i++) {
            size = size << 8 | from->at[i];
        }
    }
    if (size <= left - head) {
        first = (struct rpcrt__der){from->at + head, size, from->at[0]};
        from->at += head + size;
        from->size = left - head - size;
    }
    return first;
}

struct rpcrt__der
rpcrt__der_first(const uint8_t *bytes, size_t size)
{
    struct rpcrt__der all = {.at = bytes, .size = size};

    return rpcrt__der_take(&all);
}

bool
rpcrt__der_equals(const struct rpcrt__der *der, const void *bytes, size_t size)
{
    return der->size == size &&
           (size == 0 || memcmp(der->at, bytes, size) == 0);
}

unsigned
rpcrt__der_oid(const struct rpcrt__der *id)
{
    return id->size == 3 && id->at[0] == 2 * 40 + 5
               ? (unsigned)id->at[1] << 8 | id->at[2]
               : 0;
}

uint32_t
rpcrt__der_take_char(struct rpcrt__der *text)
{
    uint32_t c = text->at[0];
    unsigned n_bits = 8; /* payload bits in each byte after the first */
    size_t width = 1;

    if (text->tag == RPCRT__DER_BMP) {
        width = 2;
    } else if (text->tag == RPCRT__DER_UNIVERSAL) {
        width = 4;
    } else if (text->tag == RPCRT__DER_UTF8 && c >= 0xc0) {
        width = c >= 0xf0 ? 4 : c >= 0xe0 ? 3 : 2;
        c &= 0x7fu >> width;
        n_bits = 6;
    }
    width = width < text->size ? width : text->size;
    for (size_t i = 1; i < width; i++) {
        c = c << n_bits | (text->at[i] & ((1u << n_bits) - 1));
    }
    text->at += width;
    text->size -= width;
    return c & 0x7fffffff; /* so that it can't equal END_OF_TEXT */
}

/* -- certificates ---------------------------------------------------------- */

bool
rpcrt__x509_take_extension(struct rpcrt__der *list,
                           struct rpcrt__extension *ret_extension)
{
    struct rpcrt__der fields;
    struct rpcrt__der field;

    if (list->size == 0) {
        return false;
    }
    fields = rpcrt__der_take(list);
    ret_extension->id = rpcrt__der_take(&fields);
    ret_extension->critical = NULL;
    field = rpcrt__der_take(&fields);
    if (field.tag == RPCRT__DER_BOOLEAN) {
        if (field.size == 1 && field.at[0] != 0) {
            ret_extension->critical = field.at;
        }
        field = rpcrt__der_take(&fields);
    }
    ret_extension->value = rpcrt__der_take(&field);
    return true;
}

void
rpcrt__x509_read(const uint8_t *der, size_t size, struct rpcrt__x509 *ret_x509)
{
    struct rpcrt__der whole = rpcrt__der_first(der, size);
    struct rpcrt__der fields = rpcrt__der_take(&whole); /* the signed part */
    struct rpcrt__der field = rpcrt__der_take(&fields);
    struct rpcrt__extension extension;

    memset(ret_x509, 0, sizeof *ret_x509);
    if (field.tag == RPCRT__DER_FIELD_0) { /* skip the optional version */
        field = rpcrt__der_take(&fields);
    }
    ret_x509->serial = field;
    for (unsigned i = 0; i < 3; i++) { /* skip the algorithm and the issuer */
        ret_x509->dates = rpcrt__der_take(&fields);
    }
    ret_x509->subject = rpcrt__der_take(&fields);
    while (fields.size > 0) {
        field = rpcrt__der_take(&fields);
        if (field.tag == RPCRT__DER_FIELD_3) {
            ret_x509->extensions = rpcrt__der_take(&field);
            break;
        }
    }
    field = ret_x509->extensions;
    while (rpcrt__x509_take_extension(&field, &extension)) {
        if (rpcrt__der_oid(&extension.id) == RPCRT__OID_ALT_NAMES) {
            ret_x509->alt_names = extension.value;
            break;
        }
    }
}

/* -- distinguished names --------------------------------------------------- */

bool
rpcrt__attributes_next(struct rpcrt__attributes *attributes)
{
    struct rpcrt__der pair;

    if (attributes->set.size == 0) {
        if (attributes->rest.size == 0) {
            return false;
        }
        attributes->set = rpcrt__der_take(&attributes->rest);
    }
    pair = rpcrt__der_take(&attributes->set);
    attributes->id = rpcrt__der_take(&pair);
    attributes->value = rpcrt__der_take(&pair);
    return true;
}

static bool
is_string(uint8_t tag)
{
    return tag == RPCRT__DER_UTF8 || tag == RPCRT__DER_PRINTABLE ||
           tag == RPCRT__DER_TELETEX || tag == RPCRT__DER_IA5 ||
           tag == RPCRT__DER_VISIBLE || tag == RPCRT__DER_UNIVERSAL ||
           tag == RPCRT__DER_BMP;
}

/* Remove the next character and return it in lower case, or END_OF_TEXT. A run
 * of inner white space counts as one space, and leading or trailing white space
 * is skipped. */
static uint32_t
take_folded(struct rpcrt__der *text, bool is_first)
{
    for (bool after_space = false; text->size > 0; after_space = true) {
        struct rpcrt__der before = *text;
        uint32_t c = rpcrt__der_take_char(text);

        if (c == ' ' || (c >= '\t' && c <= '\r')) {
            continue;
        }
        if (after_space && !is_first) {
            *text = before;
            return ' ';
        }
        return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
    }
    return END_OF_TEXT;
}

static bool
values_equal(struct rpcrt__der a, struct rpcrt__der b)
{
    uint32_t c = 0;

    if (!is_string(a.tag) || !is_string(b.tag)) {
        return a.tag == b.tag && rpcrt__der_equals(&a, b.at, b.size);
    }
    for (bool is_first = true; c != END_OF_TEXT; is_first = false) {
        c = take_folded(&a, is_first);
        if (c != take_folded(&b, is_first)) {
            return false;
        }
    }
    return true;
}

/* Return true if every attribute of the name component `set` is also in
 * `superset`. Most components have only one. Attributes beyond ATTRIBUTES_MAX
 * never match. */
static bool
is_subset(struct rpcrt__der set, struct rpcrt__der superset)
{
    struct rpcrt__attributes a = {.set = set};
    bool found = true;

    for (unsigned n = 0; found && rpcrt__attributes_next(&a); n++) {
        struct rpcrt__attributes b = {.set = superset};

        found = false;
        while (!found && n < ATTRIBUTES_MAX && rpcrt__attributes_next(&b)) {
            found = rpcrt__der_equals(&a.id, b.id.at, b.id.size) &&
                    values_equal(a.value, b.value);
        }
    }
    return found;
}

bool
rpcrt__dn_starts_with(struct rpcrt__der name, struct rpcrt__der prefix)
{
    while (prefix.size > 0) {
        struct rpcrt__der a = rpcrt__der_take(&name);
        struct rpcrt__der b = rpcrt__der_take(&prefix);

        if (!rpcrt__der_equals(&a, b.at, b.size) &&
            (!is_subset(a, b) || !is_subset(b, a))) {
            return false;
        }
    }
    return true;
}

bool
rpcrt__dn_equals(const uint8_t *a, size_t a_size, const uint8_t *b,
                 size_t b_size)
{
    struct rpcrt__der one = rpcrt__der_first(a, a_size);
    struct rpcrt__der other = rpcrt__der_first(b, b_size);

    return rpcrt__der_equals(&one, other.at, other.size) ||
           (rpcrt__dn_starts_with(one, other) &&
            rpcrt__dn_starts_with(other, one));
}
