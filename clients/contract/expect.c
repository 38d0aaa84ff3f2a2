/*
 * The expect functions that rules use. The first expectation that fails ends
 * the rule, with a message that can be read without knowing C.
 */
#include "contract/rule_inner.h"

#include <rpcrt/details.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void
rule_broken(const char *expected, const char *format, ...)
{
    struct rule_report *report = rule_report();
    va_list args;

    (void)snprintf(report->expected, sizeof(report->expected), "%s", expected);
    va_start(args, format);
    (void)vsnprintf(report->actual, sizeof(report->actual), format, args);
    va_end(args);
    report->unsafe = rule_guards_safety();
    rule_end(RULE_BROKEN);
}

void
rule_unserved(const char *expected, const char *format, ...)
{
    char actual[RULE_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(actual, sizeof(actual), format, args);
    va_end(args);
    rule_set_harmless(true);
    rule_broken(expected, "%s", actual);
}

/* -- calls ----------------------------------------------------------------- */

const char *
rule_reason(const struct rpcrt_call *call, const char *domain)
{
    static struct rpcrt_error_info info;

    if (!rpcrt_call_error_info(call, &info) ||
        strcmp(info.domain, domain) != 0) {
        return "";
    }
    return info.reason;
}

/* End the rule as unreachable if the call could not reach the server, or skip
 * the rule if the server requires a token that the user didn't supply.
 * Otherwise return. */
static void
check_access(const struct rpcrt_call *call, enum rpcrt_code code)
{
    struct rule_report *report = rule_report();

    if (code == RPCRT_UNAVAILABLE && !rpcrt_call_may_have_run(call) &&
        rpcrt_call_origin(call) == RPCRT_ORIGIN_TRANSPORT) {
        (void)snprintf(report->actual, sizeof(report->actual), "%s",
                       rpcrt_call_message(call));
        report->code = code;
        rule_end(RULE_UNREACHABLE);
    }
    if (code == RPCRT_UNAUTHENTICATED && rule_secret_missing() >= 0) {
        report->lacks_secret = true;
        rule_skip("the server wants a token: --%s FILE",
                  rule_secret_flags[rule_secret_missing()]);
    }
}

void
rule_expect_call(enum rpcrt_code expected, const char *domain,
                 const char *reason, enum rpcrt_code code)
{
    const struct rpcrt_call *call = rule_last_call();
    const char *text = rpcrt_code_name(expected);
    const char *actual = "";

    if (reason != NULL && code != RPCRT_OK) {
        actual = rule_reason(call, domain);
    }
    if (code == expected && (reason == NULL || strcmp(actual, reason) == 0)) {
        return;
    }
    /* An error does no harm, unless it denies what was acknowledged. */
    if (code != RPCRT_OK && (code != RPCRT_NOT_FOUND || expected != RPCRT_OK)) {
        rule_set_harmless(true);
    }
    if (call == NULL) {
        rule_broken(text, "%s", rpcrt_code_name(code));
    }
    check_access(call, code);
    rule_report()->code = code;
    if (reason != NULL) {
        text = rule_text("%s, with an ErrorInfo of %s and the reason %s", text,
                         domain, reason);
    }
    if (expected != RPCRT_OK &&
        strncmp(rule_server()->address, "connect", 7) == 0) {
        rule_show_error(expected, domain, reason, rule_report()->json);
    }
    if (code == RPCRT_OK) {
        rule_broken(text, "OK");
    }
    rule_broken(text, "%s%s%s: %s", rpcrt_code_name(code),
                reason == NULL      ? ""
                : actual[0] == '\0' ? ", without such a reason"
                                    : ", with the reason ",
                actual, rpcrt_call_message(call));
}

void
expect_refused(const char *why, enum rpcrt_code code)
{
    expect_that(code != RPCRT_OK, rule_text("an error, since %s", why), "OK");
    if (code == RPCRT_DEADLINE_EXCEEDED) {
        rule_unserved(rule_text("an error, since %s", why), "no reply in time");
    }
}

/* -- values ---------------------------------------------------------------- */

/* Simplify a C expression for readers who don't know C: "paying_balance(c,
 * &card).held" becomes "balance(card).held", and "reply->balance" becomes
 * "reply.balance". Returns a static buffer. */
static const char *
simplify(const char *expression)
{
    /* These prefixes are dropped from the start of a word. */
    static const char *const omitted[] = {
        "paying_", "keeping_", "shopping_", "c, ", "c->", "&", "*"};
    static char text[200];
    size_t n = 0;
    size_t i;

    while (*expression != '\0' && n < sizeof(text) - 1) {
        bool begins = n == 0 || strchr("( ", text[n - 1]) != NULL;

        for (i = 0; begins && i < sizeof(omitted) / sizeof(omitted[0]); i++) {
            size_t length = strlen(omitted[i]);

            if (strncmp(expression, omitted[i], length) == 0) {
                expression += length;
            }
        }
        if (strncmp(expression, "->", 2) == 0) {
            text[n++] = '.';
            expression += 2;
        } else if (*expression != '\0') {
            text[n++] = *expression++;
        }
    }
    text[n] = '\0';
    return text;
}

static bool
holds(const char *relation, long double value, long double other)
{
    switch (relation[0]) {
    case '>':
        return relation[1] == '=' ? value >= other : value > other;
    case '<':
        return relation[1] == '=' ? value <= other : value < other;
    case 'n':
        return value != other;
    default:
        return value == other;
    }
}

void
rule_expect_number(const char *what, const char *relation, long double value,
                   long double other)
{
    if (!holds(relation, value, other)) {
        rule_broken(rule_text("%s: %s%.0Lf", simplify(what), relation, other),
                    "%.0Lf", value);
    }
}

void
rule_expect_bool(const char *what, bool value, bool expected)
{
    if (value != expected) {
        rule_broken(
            rule_text("%s: %s", simplify(what), expected ? "true" : "false"),
            "%s", value ? "true" : "false");
    }
}

void
rule_expect_text(const char *what, const char *value, const char *other,
                 bool same)
{
    if ((strcmp(value, other) == 0) != same) {
        if (!same && value[0] == '\0') { /* both are missing */
            rule_set_harmless(true);
        }
        rule_broken(rule_text("%s: %s\"%s\"", simplify(what),
                              same ? "" : "not ", other),
                    "\"%s\"", value);
    }
}

void
rule_expect_id(const char *what, const char *value)
{
    if (strlen(value) != 32 || strspn(value, "0123456789abcdef") != 32) {
        rule_unserved(
            rule_text("%s: 32 lower-case hexadecimal digits", simplify(what)),
            "\"%s\"", value);
    }
}

/* Describe `bytes` for a report: as quoted text if they are short and
 * rule_is_text() accepts them, and otherwise by their length. */
static const char *
text_of(ProtobufCBinaryData bytes)
{
    return bytes.len < 64 && rule_is_text(bytes)
               ? rule_text("'%.*s'", (int)bytes.len, (const char *)bytes.data)
               : rule_text("%zu bytes", bytes.len);
}

void
rule_expect_bytes(const char *what, ProtobufCBinaryData value,
                  ProtobufCBinaryData other)
{
    if (value.len != other.len ||
        (value.len > 0 && memcmp(value.data, other.data, value.len) != 0)) {
        rule_broken(rule_text("%s: %s, as they were sent", simplify(what),
                              text_of(other)),
                    "%s that are not the same", text_of(value));
    }
}

void
rule_expect_enum(const char *what, const ProtobufCEnumDescriptor *type,
                 int value, int expected)
{
    const ProtobufCEnumValue *actual =
        protobuf_c_enum_descriptor_get_value(type, value);
    const ProtobufCEnumValue *wanted =
        protobuf_c_enum_descriptor_get_value(type, expected);

    if (value != expected) {
        if (value == 0) {
            rule_set_harmless(true);
        }
        rule_broken(rule_text("%s: %s", simplify(what),
                              wanted == NULL ? "?" : wanted->name),
                    "%s",
                    actual != NULL ? actual->name
                                   : rule_text("%d, which is no %s", value,
                                               type->short_name));
    }
}
