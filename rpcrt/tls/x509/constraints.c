/*
 * A name constraint applies only to names of its own kind. If a name and a
 * constraint of its kind can't be compared, the name is rejected.
 */
#include "tls/x509/constraints.h"

#include "core/ascii.h"
#include <string.h>

/* The limit on comparisons. Their number is names times constraints, and a peer
 * may supply both. */
#define COMPARISONS_MAX (1u << 20)

#define OID_EMAIL_ADDRESS "\x2a\x86\x48\x86\xf7\x0d\x01\x09\x01"
#define OID_UTF8_MAILBOX "\x2b\x06\x01\x05\x05\x07\x08\x09" /* RFC 8398 */

enum match { OUTSIDE, INSIDE, UNKNOWN };

/* -- matching a name against one subtree ----------------------------------- */

static enum match
inside_if(bool condition)
{
    return condition ? INSIDE : OUTSIDE;
}

static struct rpcrt__der
skip(struct rpcrt__der text, size_t n)
{
    return (struct rpcrt__der){text.at + n, text.size - n, text.tag};
}

/* Return the length of a text up to and including its last `c`, or 0 if it has none. */
static size_t
through_last(struct rpcrt__der text, uint8_t c)
{
    while (text.size > 0 && text.at[text.size - 1] != c) {
        text.size--;
    }
    return text.size;
}

/* Return the length of a text up to the first character that is in `stops`. */
static size_t
until_any(struct rpcrt__der text, const char *stops)
{
    size_t n = 0;

    while (n < text.size && strchr(stops, text.at[n]) == NULL) {
        n++;
    }
    return n;
}

static bool
ends_with(struct rpcrt__der text, struct rpcrt__der suffix)
{
    if (text.size < suffix.size) {
        return false;
    }
    for (size_t i = 0; i < suffix.size; i++) {
        if (rpcrt__ascii_lower((char)text.at[text.size - suffix.size + i]) !=
            rpcrt__ascii_lower((char)suffix.at[i])) {
            return false;
        }
    }
    return true;
}

bool
rpcrt__is_in_domain(struct rpcrt__der name, struct rpcrt__der base)
{
    return ends_with(name, base) &&
           (base.size == 0 || base.size == name.size || base.at[0] == '.' ||
            name.at[name.size - base.size - 1] == '.');
}

/* Match the host of an e-mail address or URI. Unlike for DNS names, "a.example"
 * covers only that host; ".a.example" covers its subdomains. */
static enum match
match_host(struct rpcrt__der host, struct rpcrt__der base)
{
    bool is_domain = base.size > 0 && base.at[0] == '.';

    return inside_if(ends_with(host, base) &&
                     is_domain == (host.size > base.size));
}

static enum match
match_email(struct rpcrt__der name, struct rpcrt__der base)
{
    size_t n_local = through_last(name, '@');
    size_t n_base_local = through_last(base, '@');

    if (n_local == 0) {
        return UNKNOWN;
    }
    for (size_t i = n_local; i < name.size; i++) {
        if (name.at[i] >= 0x80) {
            return UNKNOWN; /* constraints spell non-ASCII hosts in Punycode */
        }
    }
    if (n_base_local > 1 &&
        (n_local != n_base_local || memcmp(name.at, base.at, n_local) != 0)) {
        return OUTSIDE;
    }
    return match_host(skip(name, n_local), skip(base, n_base_local));
}

/* Match the host in scheme://user@host:port/path. */
static enum match
match_uri(struct rpcrt__der uri, struct rpcrt__der base)
{
    struct rpcrt__der host = skip(uri, until_any(uri, ":"));

    if (host.size < 3 || memcmp(host.at, "://", 3) != 0 ||
        memchr(uri.at, '\0', uri.size) != NULL) {
        return UNKNOWN;
    }
    host = skip(host, 3);
    host.size = until_any(host, "/?#");
    host = skip(host, through_last(host, '@'));
    host.size = until_any(host, ":");
    return host.size > 0 ? match_host(host, base) : UNKNOWN;
}

/* Match an IP address against `base`, which is an address followed by a
 * mask. */
static enum match
match_ip(struct rpcrt__der ip, struct rpcrt__der base)
{
    if ((ip.size != 4 && ip.size != 16) ||
        (base.size != 8 && base.size != 32)) {
        return UNKNOWN;
    }
    if (base.size != 2 * ip.size) {
        return OUTSIDE;
    }
    for (size_t i = 0; i < ip.size; i++) {
        if (((ip.at[i] ^ base.at[i]) & base.at[ip.size + i]) != 0) {
            return OUTSIDE;
        }
    }
    return INSIDE;
}

static bool
is_valid_dn(struct rpcrt__der name)
{
    struct rpcrt__attributes each = {.rest = name};
    bool is_valid = name.tag == RPCRT__DER_SEQUENCE;

    while (is_valid && rpcrt__attributes_next(&each)) {
        is_valid =
            each.id.tag == RPCRT__DER_OID && each.value.tag != RPCRT__DER_NONE;
    }
    return is_valid;
}

/* Match a distinguished name against the prefix in `base`. `name` has no
 * GeneralName wrapper, but `base` does. */
static enum match
match_directory(struct rpcrt__der name, struct rpcrt__der base)
{
    struct rpcrt__der prefix = rpcrt__der_take(&base);

    return is_valid_dn(prefix) ? inside_if(rpcrt__dn_starts_with(name, prefix))
                               : UNKNOWN;
}

static enum match
match(struct rpcrt__der name, struct rpcrt__der base)
{
    switch (base.tag == name.tag ? name.tag : RPCRT__DER_NONE) {
    case RPCRT__NAME_DNS:
        return inside_if(rpcrt__is_in_domain(name, base));
    case RPCRT__NAME_EMAIL:
        return match_email(name, base);
    case RPCRT__NAME_URI:
        return match_uri(name, base);
    case RPCRT__NAME_IP:
        return match_ip(name, base);
    case RPCRT__NAME_DIRECTORY:
        return match_directory(name, base);
    default:
        return UNKNOWN;
    }
}

/* -- matching a name against all subtrees ---------------------------------- */

/* Return true if a name and a constraint are of the same kind. Tags are
 * compared without their "constructed" bit, which mbedTLS ignores in names.
 * Each otherName identifier is a separate kind. */
static bool
is_same_kind(struct rpcrt__der name, struct rpcrt__der base)
{
    struct rpcrt__der id;

    if (((name.tag ^ base.tag) & 0x1f) != 0) {
        return false;
    }
    if (name.tag != RPCRT__NAME_OTHER) {
        return true;
    }
    id = rpcrt__der_take(&name);
    base = rpcrt__der_take(&base);
    return rpcrt__der_equals(&id, base.at, base.size);
}

/* Match `check->name` against a list of subtrees. Returns `otherwise` if no
 * subtree is of the name's kind. */
static enum match
match_any(struct rpcrt__constraints_check *check, struct rpcrt__der subtrees,
          enum match otherwise)
{
    while (subtrees.size > 0) {
        struct rpcrt__der subtree = rpcrt__der_take(&subtrees);
        struct rpcrt__der base = rpcrt__der_take(&subtree);

        if ((base.tag & 0xc0) != 0x80 ||
            ++check->n_comparisons > COMPARISONS_MAX) {
            return UNKNOWN;
        }
        if (!is_same_kind(check->name, base)) {
            continue;
        }
        /* RFC 5280 forbids a subtree's maximum field, and any minimum but 0. */
        if (subtree.size > 0 && !RPCRT__DER_IS(&subtree, "\x80\x01\x00")) {
            return UNKNOWN;
        }
        otherwise = match(check->name, base);
        if (otherwise != OUTSIDE) {
            break;
        }
    }
    return otherwise;
}

/* The state of checking one certificate against one extension. */
struct run {
    struct rpcrt__constraints_check *check;
    struct rpcrt__der permitted;
    struct rpcrt__der excluded;
    enum rpcrt__verdict verdict; /* the first failure, which is never
                                    overwritten */
};

static void
reject(struct run *run, struct rpcrt__der name)
{
    if (run->verdict == RPCRT__NAME_ALLOWED) {
        run->check->name = name;
        run->verdict = RPCRT__NAME_UNCHECKABLE;
    }
}

static void
check_name(struct run *run, uint8_t tag, struct rpcrt__der name)
{
    enum match permitted;
    enum match excluded;

    if (run->verdict != RPCRT__NAME_ALLOWED) {
        return;
    }
    run->check->name = (struct rpcrt__der){name.at, name.size, tag};
    permitted = match_any(run->check, run->permitted, INSIDE);
    excluded = match_any(run->check, run->excluded, OUTSIDE);
    if (permitted == OUTSIDE) {
        run->verdict = RPCRT__NAME_NOT_PERMITTED;
    } else if (excluded == INSIDE) {
        run->verdict = RPCRT__NAME_EXCLUDED;
    } else if (permitted == UNKNOWN || excluded == UNKNOWN) {
        run->verdict = RPCRT__NAME_UNCHECKABLE;
    }
}

/* -- all names of a certificate -------------------------------------------- */

static void
check_directory(struct run *run, struct rpcrt__der name)
{
    if (is_valid_dn(name)) {
        check_name(run, RPCRT__NAME_DIRECTORY, name);
    } else {
        reject(run, name);
    }
}

static void
check_alt_name(struct run *run, struct rpcrt__der name)
{
    struct rpcrt__der rest = name;
    struct rpcrt__der first = rpcrt__der_take(&rest);

    if (name.tag == RPCRT__DER_NONE) {
        reject(run, name);
    } else if (name.tag == RPCRT__NAME_DIRECTORY) {
        check_directory(run, first);
    } else if (name.tag == RPCRT__NAME_OTHER &&
               RPCRT__DER_IS(&first, OID_UTF8_MAILBOX)) {
        rest = rpcrt__der_take(&rest);
        check_name(run, RPCRT__NAME_EMAIL, rpcrt__der_take(&rest));
    } else {
        check_name(run, name.tag, name);
    }
}

/* Return true if a text looks like a DNS name: two or more labels of letters,
 * digits, underscores and inner hyphens. */
static bool
looks_like_dns(struct rpcrt__der text)
{
    bool has_dot = false;
    uint8_t last = '.';

    for (size_t i = 0; i < text.size; last = text.at[i++]) {
        uint8_t c = text.at[i];

        if (c == '.' && last != '.' && last != '-') {
            has_dot = true;
        } else if (c == '-' ? last == '.'
                            : c != '_' && !rpcrt__ascii_is_alnum((char)c)) {
            return false;
        }
    }
    return has_dot && last != '.' && last != '-';
}

/* Check a common name if it looks like a DNS name. "Ada Lovelace" and "billing" don't. */
static void
check_common_name(struct run *run, struct rpcrt__der value)
{
    uint8_t *ascii = run->check->common_name;
    struct rpcrt__der name = {ascii, 0, RPCRT__NAME_DNS};

    while (value.size > 0 && name.size < sizeof run->check->common_name) {
        uint32_t c = rpcrt__der_take_char(&value);

        ascii[name.size++] = c < 0x80 ? (uint8_t)c : '?';
    }
    while (name.size > 0 && ascii[name.size - 1] == '\0') {
        name.size--;
    }
    if (value.size > 0 || memchr(ascii, '\0', name.size) != NULL) {
        reject(run, name);
    } else if (looks_like_dns(name)) {
        check_name(run, RPCRT__NAME_DNS, name);
    }
}

/* Check the host name that the client asked for. The certificate's own names
 * aren't enough: a wildcard may cover an excluded name, a common name with a
 * wildcard doesn't look like a DNS name, and mbedTLS 3 accepts a host name as a
 * URI. */
static void
check_host(struct run *run, const char *host, bool has_alt_names)
{
    struct rpcrt__der name = {(const uint8_t *)host, strlen(host), 0};

    if (name.size > 0 && host[name.size - 1] == '.') {
        name.size--;
    }
    if (has_alt_names || through_last(name, '.') > 0) {
        check_name(run, RPCRT__NAME_DNS, name);
    }
}

static void
check_names(struct run *run)
{
    const struct rpcrt__x509 *certificate = run->check->certificate;
    struct rpcrt__attributes each = {.rest = certificate->subject};
    bool uses_common_name = run->check->is_leaf;

    if (certificate->subject.size > 0) {
        check_directory(run, certificate->subject);
    }
    for (struct rpcrt__der names = certificate->alt_names; names.size > 0;) {
        struct rpcrt__der name = rpcrt__der_take(&names);

        uses_common_name = uses_common_name && name.tag != RPCRT__NAME_DNS;
        check_alt_name(run, name);
    }
    while (run->verdict == RPCRT__NAME_ALLOWED &&
           rpcrt__attributes_next(&each)) {
        bool is_email = RPCRT__DER_IS(&each.id, OID_EMAIL_ADDRESS);

        if (is_email && each.value.tag != RPCRT__DER_IA5) {
            reject(run, each.value);
        } else if (is_email) {
            check_name(run, RPCRT__NAME_EMAIL, each.value);
        } else if (uses_common_name &&
                   rpcrt__der_oid(&each.id) == RPCRT__OID_COMMON_NAME) {
            check_common_name(run, each.value);
        }
    }
    if (run->check->host != NULL) {
        check_host(run, run->check->host, certificate->alt_names.size > 0);
    }
}

/* Remove and return the first of `fields` if it has this tag. Otherwise return
 * an empty element. */
static struct rpcrt__der
take_optional(struct rpcrt__der *fields, uint8_t tag)
{
    struct rpcrt__der rest = *fields;
    struct rpcrt__der field = rpcrt__der_take(&rest);

    if (field.tag != tag) {
        return (struct rpcrt__der){0};
    }
    *fields = rest;
    return field;
}

enum rpcrt__verdict
rpcrt__constraints_check(const struct rpcrt__x509 *ca,
                         struct rpcrt__constraints_check *check)
{
    struct run run = {.check = check, .verdict = RPCRT__NAME_ALLOWED};
    struct rpcrt__der extensions = ca->extensions;
    struct rpcrt__extension extension;

    while (run.verdict == RPCRT__NAME_ALLOWED &&
           rpcrt__x509_take_extension(&extensions, &extension)) {
        struct rpcrt__der *fields = &extension.value;

        if (rpcrt__der_oid(&extension.id) != RPCRT__OID_NAME_CONSTRAINTS) {
            continue;
        }
        run.permitted = take_optional(fields, RPCRT__DER_FIELD_0);
        run.excluded = take_optional(fields, RPCRT__DER_FIELD_1);
        if (fields->tag == RPCRT__DER_SEQUENCE && fields->size == 0) {
            check_names(&run);
        } else {
            reject(&run, *fields);
        }
    }
    return run.verdict;
}
