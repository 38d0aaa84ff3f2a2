/*
 * A reader for DER and for the parts of an X.509 certificate (RFC 5280, 4.1). It accepts any
 * bytes, allocates nothing, and returns pointers into its input.
 */
#ifndef RPCRT_TLS_X509_DER_H
#define RPCRT_TLS_X509_DER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum rpcrt__der_tag {
    RPCRT__DER_NONE = 0x00, /* the element is missing or malformed */
    RPCRT__DER_BOOLEAN = 0x01,
    RPCRT__DER_OCTETS = 0x04,
    RPCRT__DER_OID = 0x06,
    RPCRT__DER_UTF8 = 0x0c,
    RPCRT__DER_PRINTABLE = 0x13,
    RPCRT__DER_TELETEX = 0x14,
    RPCRT__DER_IA5 = 0x16,
    RPCRT__DER_VISIBLE = 0x1a,
    RPCRT__DER_UNIVERSAL = 0x1c,
    RPCRT__DER_BMP = 0x1e,
    RPCRT__DER_SEQUENCE = 0x30,
    RPCRT__DER_SET = 0x31,
    RPCRT__DER_FIELD_0 = 0xa0, /* [0], constructed */
    RPCRT__DER_FIELD_1 = 0xa1,
    RPCRT__DER_FIELD_3 = 0xa3
};

/* The tags of a GeneralName, such as an alternative name. */
enum rpcrt__name_tag {
    RPCRT__NAME_EMAIL = 0x81,
    RPCRT__NAME_DNS = 0x82,
    RPCRT__NAME_URI = 0x86,
    RPCRT__NAME_IP = 0x87,
    RPCRT__NAME_OTHER = 0xa0,
    RPCRT__NAME_DIRECTORY = 0xa4
};

/* Object identifiers of the form 2.5.x.y, encoded as x << 8 | y. */
enum rpcrt__oid {
    RPCRT__OID_COMMON_NAME = 4 << 8 | 3,
    RPCRT__OID_ORGANIZATION = 4 << 8 | 10,
    RPCRT__OID_UNIT = 4 << 8 | 11,
    RPCRT__OID_KEY_USAGE = 29 << 8 | 15,
    RPCRT__OID_ALT_NAMES = 29 << 8 | 17,
    RPCRT__OID_BASIC_CONSTRAINTS = 29 << 8 | 19,
    RPCRT__OID_CRL_SCOPE = 29 << 8 | 28, /* issuingDistributionPoint */
    RPCRT__OID_NAME_CONSTRAINTS = 29 << 8 | 30,
    RPCRT__OID_CRL_POINTS = 29 << 8 | 31,
    RPCRT__OID_POLICIES = 29 << 8 | 32,
    RPCRT__OID_POLICY_MAPPINGS = 29 << 8 | 33,
    RPCRT__OID_POLICY_CONSTRAINTS = 29 << 8 | 36,
    RPCRT__OID_EXTENDED_KEY_USAGE = 29 << 8 | 37,
    RPCRT__OID_INHIBIT_ANY_POLICY = 29 << 8 | 54
};

/* An element's tag and contents. */
struct rpcrt__der {
    const uint8_t *at;
    size_t size;
    uint8_t tag;
};

/* Remove and return the first element of `from`. A malformed element empties
 * `from`, and is returned as an empty element with the tag RPCRT__DER_NONE. */
struct rpcrt__der rpcrt__der_take(struct rpcrt__der *from);

/* Return the first element in a buffer. */
struct rpcrt__der rpcrt__der_first(const uint8_t *bytes, size_t size);

/* Return true if an element's contents equal a buffer or, with the macro, a
 * string literal. */
bool rpcrt__der_equals(const struct rpcrt__der *der, const void *bytes,
                       size_t size);
#define RPCRT__DER_IS(der, literal)                                            \
    rpcrt__der_equals(der, literal, sizeof(literal) - 1)

/* Return an identifier as an enum rpcrt__oid, or 0 if it doesn't have the form 2.5.x.y. */
unsigned rpcrt__der_oid(const struct rpcrt__der *id);

/* Remove the first character of a non-empty ASN.1 string of any type, and
 * return its code point. */
uint32_t rpcrt__der_take_char(struct rpcrt__der *text);

/* -- certificates ---------------------------------------------------------- */

/* The parts of a certificate. A missing part is empty. */
struct rpcrt__x509 {
    struct rpcrt__der serial;
    struct rpcrt__der dates;
    struct rpcrt__der subject;
    struct rpcrt__der extensions;
    struct rpcrt__der alt_names;
};

void rpcrt__x509_read(const uint8_t *der, size_t size,
                      struct rpcrt__x509 *ret_x509);

struct rpcrt__extension {
    struct rpcrt__der id;
    const uint8_t *critical; /* the "critical" flag's byte if the flag is set,
                                else NULL */
    struct rpcrt__der value; /* the element inside the octet string */
};

/* Remove the first extension from a list. Returns false if the list is empty. */
bool rpcrt__x509_take_extension(struct rpcrt__der *list,
                                struct rpcrt__extension *ret_extension);

/* -- distinguished names --------------------------------------------------- */

/* An iterator over a name's attributes. Set `rest` to the name, and zero the other members. */
struct rpcrt__attributes {
    struct rpcrt__der rest;
    struct rpcrt__der set;
    struct rpcrt__der id;
    struct rpcrt__der value;
};

/* Move `id` and `value` to the next attribute. Returns false after the last one. */
bool rpcrt__attributes_next(struct rpcrt__attributes *attributes);

/* Return true if a distinguished name begins with the components of `prefix`.
 * The comparison ignores string types, ASCII case and extra white space, except
 * in a component with more than 16 attributes. */
bool rpcrt__dn_starts_with(struct rpcrt__der name, struct rpcrt__der prefix);

/* Return true if two DER-encoded names are equal, by the rules of
 * rpcrt__dn_starts_with(). */
bool rpcrt__dn_equals(const uint8_t *a, size_t a_size, const uint8_t *b,
                      size_t b_size);

#endif
