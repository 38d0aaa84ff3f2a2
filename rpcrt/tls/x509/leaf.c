#include "tls/x509/leaf.h"

#include "core/alloc.h"
#include "text/base64.h"
#include "tls/x509/der.h"
#include <string.h>

bool
rpcrt__leaf_decode(const char *text, struct rpcrt__leaf *ret_leaf)
{
    static const char begin[] = "-----BEGIN CERTIFICATE-----";
    const char *block = strstr(text, begin);
    const char *at = block != NULL ? block + strlen(begin) : "";
    size_t span = strcspn(at, "-");
    char *digits = rpcrt__alloc(span + 1);
    size_t n = 0;

    *ret_leaf = (struct rpcrt__leaf){};
    if (digits == NULL) {
        return false;
    }
    for (size_t i = 0; i < span; i++) {
        if (at[i] > ' ') {
            digits[n++] = at[i];
        }
    }
    ret_leaf->der = rpcrt__alloc(n + 1);
    if (ret_leaf->der != NULL &&
        rpcrt__base64_decode(digits, n, ret_leaf->der)) {
        ret_leaf->size = rpcrt__base64_decoded_size(digits, n);
    }
    rpcrt__free(digits);
    return ret_leaf->der != NULL;
}

void
rpcrt__leaf_fini(struct rpcrt__leaf *leaf)
{
    rpcrt__free(leaf->der);
    *leaf = (struct rpcrt__leaf){};
}

/* -- names ----------------------------------------------------------------- */

enum kind { URI = 1, COMMON = 2, DNS_OR_EMAIL = 4 };

/* An iterator over a certificate's names of some kinds. */
struct names {
    unsigned kinds;
    struct rpcrt__attributes subject;
    struct rpcrt__der alt_names;
    struct rpcrt__der value;
};

static struct names
names_of(const struct rpcrt__leaf *leaf, unsigned kinds)
{
    struct rpcrt__x509 x509 = {};

    if (leaf->size > 0) {
        rpcrt__x509_read(leaf->der, leaf->size, &x509);
    }
    return (struct names){.kinds = kinds,
                          .subject.rest = x509.subject,
                          .alt_names = x509.alt_names};
}

static unsigned
kind_of(uint8_t tag)
{
    if (tag == RPCRT__NAME_DNS || tag == RPCRT__NAME_EMAIL) {
        return DNS_OR_EMAIL;
    }
    return tag == RPCRT__NAME_URI ? URI : 0;
}

/* Move `value` to the next name. Returns false after the last one. */
static bool
next_name(struct names *names)
{
    while ((names->kinds & COMMON) != 0 &&
           rpcrt__attributes_next(&names->subject)) {
        if (rpcrt__der_oid(&names->subject.id) == RPCRT__OID_COMMON_NAME) {
            names->value = names->subject.value;
            return true;
        }
    }
    while (names->alt_names.size > 0) {
        names->value = rpcrt__der_take(&names->alt_names);
        if ((names->kinds & kind_of(names->value.tag)) != 0) {
            return true;
        }
    }
    return false;
}

static uint32_t
take_char(struct rpcrt__der *text, bool ignores_case)
{
    uint32_t c = rpcrt__der_take_char(text);

    return ignores_case && c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
}

/* Compare characters rather than bytes, because a CA may change its string type. */
static bool
is_same_name(struct rpcrt__der a, struct rpcrt__der b)
{
    bool is_dns = a.tag == RPCRT__NAME_DNS || b.tag == RPCRT__NAME_DNS;

    while (a.size > 0 && b.size > 0) {
        if (take_char(&a, is_dns) != take_char(&b, is_dns)) {
            return false;
        }
    }
    return a.size == 0 && b.size == 0;
}

static bool
has_any(struct names names)
{
    return next_name(&names);
}

static bool
have_one_in_common(struct names a, struct names b)
{
    while (next_name(&a)) {
        for (struct names rest = b; next_name(&rest);) {
            if (is_same_name(a.value, rest.value)) {
                return true;
            }
        }
    }
    return false;
}

bool
rpcrt__leaf_names_another(const struct rpcrt__leaf *a,
                          const struct rpcrt__leaf *b)
{
    static const unsigned ranks[] = {URI, COMMON, DNS_OR_EMAIL,
                                     URI | COMMON | DNS_OR_EMAIL};

    for (size_t i = 0; i < sizeof ranks / sizeof ranks[0]; i++) {
        struct names ours = names_of(a, ranks[i]);
        struct names theirs = names_of(b, ranks[i]);

        if (has_any(ours) && has_any(theirs)) {
            return !have_one_in_common(ours, theirs);
        }
    }
    return false;
}
