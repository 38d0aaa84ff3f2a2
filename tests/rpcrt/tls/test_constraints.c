/*
 * Names and name constraints in hand-written DER, mostly in forms that the openssl command doesn't
 * write.
 */
#include "tls/x509/constraints.h"
#include "tls/x509/name_text.h"

#include <criterion/criterion.h>
#include <string.h>

#define PERMITTED RPCRT__DER_FIELD_0
#define EXCLUDED RPCRT__DER_FIELD_1

struct bytes {
    uint8_t at[120];
    size_t size;
};

static struct bytes
raw(const char *at, size_t size)
{
    struct bytes bytes = {.size = size};

    memcpy(bytes.at, at, size);
    return bytes;
}
#define RAW(literal) raw(literal, sizeof(literal) - 1)

static struct bytes
join(struct bytes a, struct bytes b)
{
    cr_assert_leq(a.size + b.size, sizeof a.at);
    memcpy(a.at + a.size, b.at, b.size);
    a.size += b.size;
    return a;
}

static struct bytes
wrap(uint8_t tag, struct bytes contents)
{
    return join((struct bytes){{tag, (uint8_t)contents.size}, 2}, contents);
}

#define DNS(literal) wrap(RPCRT__NAME_DNS, RAW(literal))
#define EMAIL(literal) wrap(RPCRT__NAME_EMAIL, RAW(literal))
#define URI(literal) wrap(RPCRT__NAME_URI, RAW(literal))
#define IP(literal) wrap(RPCRT__NAME_IP, RAW(literal))
#define NOTHING RAW("")

/* Build one component of a distinguished name. */
static struct bytes
component(struct bytes id, uint8_t tag, struct bytes value)
{
    return wrap(RPCRT__DER_SET,
                wrap(RPCRT__DER_SEQUENCE,
                     join(wrap(RPCRT__DER_OID, id), wrap(tag, value))));
}
#define CN(tag, literal) component(RAW("\x55\x04\x03"), tag, RAW(literal))
#define ORG(tag, literal) component(RAW("\x55\x04\x0a"), tag, RAW(literal))

static enum rpcrt__verdict
judge(uint8_t list, struct bytes base, struct bytes subject,
      struct bytes alt_names, const char *host)
{
    struct bytes value =
        wrap(RPCRT__DER_SEQUENCE, wrap(list, wrap(RPCRT__DER_SEQUENCE, base)));
    struct bytes extension =
        wrap(RPCRT__DER_SEQUENCE,
             join(RAW("\x06\x03\x55\x1d\x1e"), wrap(RPCRT__DER_OCTETS, value)));
    const struct rpcrt__x509 ca = {
        .extensions = {extension.at, extension.size, RPCRT__DER_SEQUENCE}};
    const struct rpcrt__x509 leaf = {
        .subject = {subject.at, subject.size, RPCRT__DER_SEQUENCE},
        .alt_names = {alt_names.at, alt_names.size, RPCRT__DER_SEQUENCE}};
    struct rpcrt__constraints_check check = {
        .certificate = &leaf, .is_leaf = true, .host = host};

    return rpcrt__constraints_check(&ca, &check);
}

/* Expect the verdicts for a subtree that is permitted, and for one that is excluded. */
#define EXPECT(permitted, excluded, ...)                                       \
    do {                                                                       \
        cr_expect(judge(PERMITTED, __VA_ARGS__) == RPCRT__NAME_##permitted &&  \
                  judge(EXCLUDED, __VA_ARGS__) == RPCRT__NAME_##excluded);     \
    } while (0)
#define INSIDE(base, name) EXPECT(ALLOWED, EXCLUDED, base, NOTHING, name, NULL)
#define OUTSIDE(base, name)                                                    \
    EXPECT(NOT_PERMITTED, ALLOWED, base, NOTHING, name, NULL)
#define UNCHECKABLE(base, name)                                                \
    EXPECT(UNCHECKABLE, UNCHECKABLE, base, NOTHING, name, NULL)

Test(constraints, dns_names_match_at_labels)
{
    INSIDE(DNS("a.example"), DNS("A.Example"));
    INSIDE(DNS("a.example"), DNS("b.a.example"));
    INSIDE(DNS(""), DNS("a.example"));
    OUTSIDE(DNS("a.example"), DNS("ba.example"));
    OUTSIDE(DNS(".a.example"), DNS("a.example"));
    OUTSIDE(DNS("a.example"), DNS("a.example\0.b.example"));
    EXPECT(ALLOWED, ALLOWED, DNS("a.example"), NOTHING, IP("\1\2\3\4"), NULL);
}

Test(constraints, mailboxes_and_uris_match_by_host)
{
    INSIDE(EMAIL("a.example"), EMAIL("ada@A.example"));
    INSIDE(EMAIL(".example"), EMAIL("ada@a.example"));
    OUTSIDE(EMAIL("example"), EMAIL("ada@a.example"));
    OUTSIDE(EMAIL("ada@a.example"), EMAIL("Ada@a.example"));
    INSIDE(URI("a.example"), URI("spiffe://ada@a.example:1/b:c"));
    OUTSIDE(URI("a.example"), URI("spiffe://a.example:x@b.example/"));
    OUTSIDE(URI("a.example"), URI("spiffe://b.example/@a.example"));
}

Test(constraints, addresses_match_by_mask_and_family)
{
    INSIDE(IP("\x0a\x80\0\0\xff\x80\0\0"), IP("\x0a\xff\1\2"));
    OUTSIDE(IP("\x0a\x80\0\0\xff\x80\0\0"), IP("\x0a\x7f\1\2"));
    OUTSIDE(IP("\0\0\0\0\0\0\0\0"), IP("0123456789abcdef"));
}

Test(constraints, subjects_match_in_any_string_type)
{
    struct bytes base =
        wrap(RPCRT__NAME_DIRECTORY,
             wrap(RPCRT__DER_SEQUENCE, ORG(RPCRT__DER_UTF8, "A \xc3\xa9")));
    struct bytes bmp = ORG(RPCRT__DER_BMP, "\0 \0a\0 \0 \0\xe9");
    struct bytes name = CN(RPCRT__DER_UTF8, "ada");

    EXPECT(ALLOWED, EXCLUDED, base, join(bmp, name), NOTHING, NULL);
    EXPECT(NOT_PERMITTED, ALLOWED, base, join(name, bmp), NOTHING, NULL);
    EXPECT(NOT_PERMITTED, ALLOWED, base, ORG(RPCRT__DER_UTF8, "A\xc3\xa9"),
           NOTHING, NULL);
}

Test(constraints, common_name_counts_without_a_dns_name)
{
    struct bytes other = CN(RPCRT__DER_UTF8, "b.example");

    EXPECT(NOT_PERMITTED, ALLOWED, DNS("a.example"), other, NOTHING, NULL);
    EXPECT(ALLOWED, EXCLUDED, DNS("a.example"), other, DNS("a.example"), NULL);
    EXPECT(ALLOWED, ALLOWED, DNS("a.example"), CN(RPCRT__DER_UTF8, "billing"),
           NOTHING, "billing");
}

Test(constraints, wildcard_does_not_hide_the_host)
{
    EXPECT(NOT_PERMITTED, ALLOWED, DNS("a.example"),
           CN(RPCRT__DER_UTF8, "*.b.example"), NOTHING, "www.b.example");
    cr_expect_eq(judge(EXCLUDED, DNS("b.a.example"), NOTHING,
                       DNS("*.a.example"), "b.a.example"),
                 RPCRT__NAME_EXCLUDED);
}

Test(constraints, odd_encodings_are_checked_or_rejected)
{
    OUTSIDE(DNS("a"), RAW("\x82\x84\0\0\0\1z"));
    UNCHECKABLE(DNS("a"), wrap(0xa2, RAW("b"))); /* a DNS name to mbedTLS */
    UNCHECKABLE(DNS("a"), RAW("\x82\5z"));
    UNCHECKABLE(RAW("\x82\5z"), DNS("b"));
    UNCHECKABLE(join(DNS("a"), RAW("\x81\x01\x01")), DNS("a")); /* a maximum */
    UNCHECKABLE(EMAIL("a"), EMAIL("a"));
    UNCHECKABLE(URI("a"), URI("urn:a"));
    UNCHECKABLE(IP("\1\2\3\4"), IP("\1\2\3\4"));
    UNCHECKABLE(wrap(0x88, RAW("\x2a")), wrap(0x88, RAW("\x2a")));
}

/* Expect the label and the list of names for a certificate. */
static void
expect_shown(struct bytes subject, struct bytes alt_names, const char *expected)
{
    struct bytes extension = wrap(
        RPCRT__DER_SEQUENCE,
        join(RAW("\x06\x03\x55\x1d\x11"),
             wrap(RPCRT__DER_OCTETS, wrap(RPCRT__DER_SEQUENCE, alt_names))));
    /* Begin with the serial number, algorithm, issuer and dates. The key follows the subject. */
    struct bytes der = RAW("\x02\x01\x01\x30\0\x30\0\x30\0");
    char text[RPCRT_TEXT_SIZE] = "";

    der = join(join(der, wrap(RPCRT__DER_SEQUENCE, subject)), RAW("\x30\0"));
    der = join(der,
               wrap(RPCRT__DER_FIELD_3, wrap(RPCRT__DER_SEQUENCE, extension)));
    der = wrap(RPCRT__DER_SEQUENCE, wrap(RPCRT__DER_SEQUENCE, der));
    rpcrt__x509_append_label(text, der.at, der.size);
    rpcrt__x509_append_names(text, der.at, der.size);
    cr_expect_str_eq(text, expected);
}

Test(constraints, messages_show_the_names_that_are_safe)
{
    const struct bytes org = ORG(RPCRT__DER_UTF8, "Zoo");
    const struct bytes three = join(DNS("a"), join(URI("b:c"), IP("\1\2\3\4")));

    expect_shown(join(CN(RPCRT__DER_UTF8, "Zo\xc3\xab"), org), NOTHING,
                 " (Zo\xc3\xab), only CN=Zo\xc3\xab");
    expect_shown(CN(RPCRT__DER_BMP, "\0Z\0o\0\xeb"), DNS("a"),
                 " (Zo\\u00eb), only DNS:a");
    expect_shown(join(org, CN(RPCRT__DER_UTF8, "a\nb")), NOTHING, " (Zoo)");
    expect_shown(NOTHING, join(DNS("a\0b"), EMAIL("a@b")),
                 " (email:a@b), only email:a@b");
    expect_shown(
        org, join(three, join(three, three)),
        " (Zoo), only DNS:a, URI:b:c, IP:1.2.3.4, DNS:a, URI:b:c, ...");
}
