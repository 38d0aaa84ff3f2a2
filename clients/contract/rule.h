/*
 * The interface for writing rules. A rule is a conformance test: a function
 * that calls a server and checks one promise from the comments of a .proto
 * file. Rules depend only on the generated clients, the library and
 * clients/lib. rpcrt-contract runs them against any server, and the test suites
 * run them against this project's servers.
 *
 * Each rule runs in its own process. The first failed expectation ends the
 * process, so a rule doesn't have to free anything, and a reply that crashes
 * one rule doesn't affect the others.
 */
#ifndef CLIENTS_CONTRACT_RULE_H
#define CLIENTS_CONTRACT_RULE_H

#include <rpcrt/gen.h>
#include <rpcrt/rpcrt.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* -- tables ---------------------------------------------------------------- */

/* A rule's flags, as given in the .def files. */
enum rule_flags {
    FULL = 0,
    BASIC = 1,         /* part of --level basic, for unfinished servers */
    SHARED = 1 << 1,   /* other clients can disturb the rule */
    RESTARTS = 1 << 2, /* the rule restarts the server; part of --level basic
                          with --start */
    TOGETHER = 1 << 3, /* the rule needs several servers */
    SAFETY = 1 << 4,   /* a wrong reply costs money, a pet or data; see `unsafe`
                          in struct rule_report */
    LISTING = 1 << 8,  /* the rule runs only with --level listing */
    STORED = 1 << 9,   /* the rule runs only with --level stored */
    REPLICA = 1 << 10, /* the rule runs only with --level replica */
    CACHE = 1 << 11,   /* the rule runs only with --level cache */
    FAULTS = 1 << 5,   /* the rule kills or pauses servers; runs only with
                          --level faults, outage or elections */
    OUTAGE = 1 << 6,   /* with FAULTS: it fails a majority, so --level faults
                          leaves it out */
    ELECTIONS = 1 << 7 /* with FAULTS: only --level elections has it */
};

/* A rule flag for the lowest level, from 1 to 4, that includes the rule. For kv
 * and payment, levels 1 to 3 make up the basic rules. Level 5 includes the
 * rules without this flag too, except those that run only with a named level. */
#define LEVEL(number) ((number) * 4096u)

struct rule {
    const char *name;
    const char *method; /* "Kv/Put"; or "Kv" for a rule of the whole service */
    const char *description; /* the rule in words, or why it is left out */
    void (*run)(void); /* NULL if the rule is left out because a client can't
                          check it */
    unsigned flags;
};

/* The rules of a service. */
struct rule_set {
    const char *name; /* the command's name, such as "payment" */
    const struct rule *rules;
    size_t n_rules;
    /* The services that the rules name, and then NULL. The first one is probed to
     * check that the server is up. */
    const struct rpcrt_service *services[4];
};

/*
 * Define a rule's function. The body gets the fixture `struct who *c`, which
 * who_begin() creates:
 *
 *   RULE_OF(paying, name) { ... uses `struct paying *c` ... }
 *
 * The rule also needs a line in a .def file.
 */
#define RULE_OF(who, name)                                                     \
    static void name(struct who *c);                                           \
    void who##_rule_##name(void);                                              \
    void who##_rule_##name(void)                                               \
    {                                                                          \
        name(who##_begin());                                                   \
    }                                                                          \
    static void name(struct who *c)

/* -- the server under test ------------------------------------------------- */

/* The credentials that rules can use. Each is read from the first line of a
 * file. */
enum rule_secret {
    RULE_TOKEN,
    RULE_OTHER_TOKEN,
    RULE_OPERATOR_TOKEN,
    RULE_READ_ONLY_TOKEN,
    RULE_EXPIRED_TOKEN,
    RULE_EXPIRED_OPERATOR_TOKEN,
    RULE_STAFF, /* a staff login, as "NAME PASSWORD" */
    RULE_SECRETS
};

/* The command-line flag for each secret's file, such as "token-file". */
extern const char *const rule_secret_flags[RULE_SECRETS];

/* Kill the server and start it again. Returns false, with the reason in
 * `*ret_why`, if the server doesn't respond afterwards. */
typedef bool rule_restart_fn(const char **ret_why);

/* The actions that a rule can take on one of several servers. */
enum rule_fault {
    RULE_KILL,
    RULE_LAUNCH, /* start it, but leave the wait to RULE_START */
    RULE_START,
    RULE_PAUSE,
    RULE_RESUME,
    RULE_NOTHING /* only reset the rule's time limit */
};
typedef bool rule_fault_fn(enum rule_fault fault, size_t member,
                           const char **ret_why);

struct rule_server {
    const char *address;
    const char *const *members;  /* the addresses of one store's servers; the
                                    first equals `address` */
    size_t n_members;            /* 0 for a single server */
    const char *payment_address; /* the pet shop's payment service, or NULL */
    const char *store_address;   /* the store behind the relay, or NULL */
    const struct rpcrt_tls *tls; /* TLS settings, or NULL */
    const char *proxy;           /* the channels' option, or NULL */
    const char *authority;       /* the channels' `authority` option, or NULL */
    uint32_t timeout_ms;         /* the timeout of one call */
    const char *secrets[RULE_SECRETS]; /* NULL for each secret that wasn't
                                          given */
    bool alone;  /* no other client uses the server, so shared counters such as
                    the revision can be checked exactly */
    bool cached; /* reads may be served from a cache */
    bool connect_only; /* rule_probe() only checks that the server accepts
                          connections */
    rule_restart_fn *restart; /* NULL if the server can't be restarted */
    rule_fault_fn *fault;     /* for rules with FAULTS; otherwise NULL */
};

/* -- results --------------------------------------------------------------- */

enum rule_result {
    RULE_UNFINISHED, /* the rule is running, or it hung or crashed */
    RULE_KEPT,
    RULE_BROKEN,
    RULE_SKIPPED,    /* the report's `actual` has the reason */
    RULE_UNREACHABLE /* the server can't be reached; `actual` has the reason */
};

#define RULE_JSON_SIZE 1500u
#define RULE_TEXT_SIZE 1000u
#define RULE_CALLS_MAX 12u
#define RULE_NOTES_MAX 128u

/* An entry in a report's call history. Its strings may contain anything that
 * the server sent. */
struct rule_call {
    char who[80]; /* the caller's label, or empty */
    /* the method's name; empty for a stream's incoming message or end */
    char method[64];
    char request[RULE_JSON_SIZE];
    /* the status as text: "OK", or code, reason and message; "with a message"
     * for a stream's incoming message; empty if the entry has only a request */
    char code[64 + RULE_TEXT_SIZE];
    char reply[RULE_JSON_SIZE]; /* the reply as JSON, or empty */
};

/* An event between two calls, such as a kill. Notes are kept apart from the
 * calls, so that later calls don't push a failure's cause out of the report. */
struct rule_note {
    unsigned n_calls; /* the number of history entries before it */
    char text[256];
};

struct rule_report {
    enum rule_result result;
    enum rpcrt_code
        code; /* the call's status, if the server is unreachable or the status was wrong */
    bool excused;      /* the rule was skipped because it doesn't apply, and
                             costs no points */
    bool lacks_secret; /* it was skipped for lack of a token or a password */
    bool unsafe; /* a reply broke a SAFETY rule; never set for silence, slowness
                    or a refusal */
    char expected[RULE_TEXT_SIZE];
    char actual[RULE_TEXT_SIZE];
    char json[RULE_TEXT_SIZE]; /* the expected error as JSON, for Connect
                                  servers; otherwise empty */
    unsigned n_calls; /* the number of entries recorded; `calls` keeps the
                         latest, with entry n at index n % RULE_CALLS_MAX */
    struct rule_call calls[RULE_CALLS_MAX];
    unsigned n_notes; /* likewise for `notes` */
    struct rule_note notes[RULE_NOTES_MAX];
};

/* Run a rule in this process, and fill in `report`. Returns only if the rule is
 * kept. Otherwise calls `end`, which must not return. */
void rule_run(const struct rule *rule, const struct rule_server *server,
              struct rule_report *report, void (*end)(void));

/* Check with empty requests that the server responds, and set `report->result`
 * to RULE_KEPT or RULE_UNREACHABLE. Calls `end` instead of returning if memory
 * runs out, or a channel or call can't be created. */
void rule_probe(const struct rule_set *set, const struct rule_server *server,
                struct rule_report *report, void (*end)(void));

/* -- for rules: connections ------------------------------------------------ */

/* Return the server that the running rule tests. */
const struct rule_server *rule_server(void);

/* Create a channel to `address` (NULL: the server under test), or a call that
 * sends `token` (NULL: no token). Both are freed when the rule ends. */
struct rpcrt_channel *rule_channel(const char *address);
struct rpcrt_call *rule_call(struct rpcrt_channel *channel, const char *token);

/* Set the label that identifies the caller in the report, such as "as ann".
 * `who` is not copied. */
void rule_call_set_label(struct rpcrt_call *call, const char *who);

/* Return a secret, or skip the rule if the user didn't supply it. */
const char *rule_secret(enum rule_secret secret);
/* Return a secret, or NULL if the user didn't supply it. After NULL, an
 * unexpected UNAUTHENTICATED in expect_call() or expect_error() skips the rule
 * instead of breaking it. */
const char *rule_secret_if_any(enum rule_secret secret);

/* Kill the server and start it again, or skip the rule if the server can't be
 * restarted. Create new channels afterwards. */
void rule_restart(void);

/* Kill, start, pause or resume one member, and reset the rule's time limit.
 * Breaks the rule on failure. */
void rule_fault(enum rule_fault fault, size_t member);

/* Allocate zeroed memory that is freed when the rule ends. Skips the rule if
 * out of memory. */
void *rule_alloc(size_t size);
/* Return a formatted string that is freed when the rule ends. */
const char *rule_text(const char *format, ...) RPCRT_PRINTF(1, 2);

/* Set the clean-up function, which runs when the rule ends, unless the rule
 * times out or crashes. Replaces any earlier clean-up function. */
void rule_finally(void (*fn)(void));

/* Fill `ret_text` with `size` - 1 random hexadecimal digits and a NUL. */
void rule_random(char *ret_text, size_t size);
unsigned rule_random_below(unsigned limit);

/* -- for rules: call history ----------------------------------------------- */

/*
 * Record a finished call for the report, and return `code`. Submessages that
 * the reply lacks are filled in with empty messages, as protobuf does in other
 * languages, but not in oneofs or below four levels. `method` is a name such as
 * "kv_put" or "Put".
 *
 * Wrap a generated method like this, so that its calls are recorded:
 *
 *   #define kv_put(...) RULE_RECORD(kv_put, __VA_ARGS__)
 */
enum rpcrt_code rule_record_call(struct rpcrt_call *call, const char *method,
                                 const ProtobufCMessage *request,
                                 enum rpcrt_code code, const void *ret_reply);
#define RULE_RECORD(method, call, request, ret_reply)                          \
    rule_record_call(call, #method, &(request)->base,                          \
                     method(call, request, ret_reply), ret_reply)

/* Make a unary call to `method`, record it, and return its status. On success,
 * `*ret_first` is the reply's first field, which must be a message. */
enum rpcrt_code rule_invoke(struct rpcrt_call *call,
                            const struct rpcrt_method *method,
                            const ProtobufCMessage *request,
                            const void **ret_first);

/* Wait for a call to `method` that was started with `request`, record it, and
 * return its status. Retries a few times after ABORTED without a reason, which only says that
 * others were faster. On success, `*ret_reply` is the reply. */
enum rpcrt_code rule_take(struct rpcrt_call *call,
                          const struct rpcrt_method *method,
                          const ProtobufCMessage *request,
                          const ProtobufCMessage **ret_reply);

/* Record the request of a call whose reply hasn't arrived yet. */
void rule_record_start(struct rpcrt_call *call, const char *method,
                       const ProtobufCMessage *request);

/* Add an event to the report, between the calls. */
void rule_note(const char *text);

/* Remove the calls and notes so far from the report. Use this when they are
 * irrelevant to the checks that follow. */
void rule_clear_history(void);

/*
 * Prepare `call` for a stream, by extending its timeout to about the time limit
 * of the rule, which may make other calls meanwhile.
 *
 * The helpers below record a stream's requests, incoming messages and final
 * status. Each awaited message must arrive within the normal call timeout.
 */
void rule_stream(struct rpcrt_call *call);
void rule_record_send(struct rpcrt_call *call, const char *method,
                      const ProtobufCMessage *request);
#define RULE_SEND(method, function, call, request)                             \
    (rule_record_send(call, method, &(request)->base), function(call, request))
void rule_await(struct rpcrt_call *call);
bool rule_record_message(bool received, const void *ret_message);
#define RULE_NEXT(function, call, ret_message)                                 \
    rule_record_message((rule_await(call), function(call, ret_message)),       \
                        ret_message)
enum rpcrt_code rule_record_end(struct rpcrt_call *call, enum rpcrt_code code);

/* Make `call` the subject of the next expect_call(), without recording it.
 * Returns `code`. */
enum rpcrt_code rule_set_last_call(const struct rpcrt_call *call,
                                   enum rpcrt_code code);

/* -- for rules: expectations ----------------------------------------------- */

/* End the rule as skipped, because it can't run here. `format` gives the
 * reason. */
_Noreturn void rule_skip(const char *format, ...) RPCRT_PRINTF(1, 2);
/* End the rule as broken by a wrong reply, which is unsafe in a SAFETY rule.
 * `format` describes the actual result. */
_Noreturn void rule_broken(const char *expected, const char *format, ...)
    RPCRT_PRINTF(2, 3);
/* Like rule_broken(), for a server that is silent or slow, or refuses to work.
 * That is never unsafe. */
_Noreturn void rule_unserved(const char *expected, const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* Check an expectation whose failure is not unsafe, even in a SAFETY rule:
 * harmless(expect_true(reply->succeeded)). */
#define harmless(expectation)                                                  \
    (rule_set_harmless(true), (expectation), rule_set_harmless(false))
/* The same, but only if the reply lacks a field, which then is 0. That is a fault of
 * form, while a wrong value misleads the caller. */
#define harmless_if_absent(field, expectation)                                 \
    do {                                                                       \
        bool was_harmless = rule_set_harmless(true);                           \
                                                                               \
        rule_set_harmless(was_harmless || (field) == 0);                       \
        (expectation);                                                         \
        rule_set_harmless(was_harmless);                                       \
    } while (0)
/* Returns the previous setting. */
bool rule_set_harmless(bool is_harmless);

/* Skip a rule that doesn't apply to this server. Unlike rule_skip(), this costs
 * no points. */
_Noreturn void rule_excuse(const char *why);

/* Expect `expression`, the status of the last recorded call, to equal
 * `expected`. expect_error() also checks the domain and reason of the
 * ErrorInfo, where a `reason` of "" means none. Only two results are unsafe: OK
 * instead of an error, and NOT_FOUND instead of OK. */
#define expect_call(expected, expression)                                      \
    rule_expect_call(expected, NULL, NULL, expression)
#define expect_error(expected, domain, reason, expression)                     \
    rule_expect_call(expected, domain, reason, expression)
void rule_expect_call(enum rpcrt_code expected, const char *domain,
                      const char *reason, enum rpcrt_code code);

/* Expect the last recorded call to have failed, with whatever error. `why`
 * continues "an error, since". Other rules check the codes and reasons, so that
 * a wrong one can't hide an unsafe reply that would follow. */
void expect_refused(const char *why, enum rpcrt_code code);

/* Return the reason in the call's ErrorInfo, or "" if there is none or its
 * domain isn't `domain`. The string is valid until the next use of this
 * function. */
const char *rule_reason(const struct rpcrt_call *call, const char *domain);

/* Check a number, boolean or string, and break the rule if the check fails. The
 * report quotes the source text of `value`. A missing enum, and an id of the wrong form, are never unsafe. */
#define expect_eq(value, other) rule_expect_number(#value, "", value, other)
#define expect_ne(value, other) rule_expect_number(#value, "not ", value, other)
#define expect_gt(value, other) rule_expect_number(#value, "> ", value, other)
#define expect_ge(value, other) rule_expect_number(#value, ">= ", value, other)
#define expect_lt(value, other) rule_expect_number(#value, "< ", value, other)
#define expect_le(value, other) rule_expect_number(#value, "<= ", value, other)
/* Like expect_eq(), for a field of a reply that a server may have left out. */
#define expect_field(field, other)                                             \
    harmless_if_absent(field, expect_eq(field, other))
#define expect_true(value) rule_expect_bool(#value, value, true)
#define expect_false(value) rule_expect_bool(#value, value, false)
#define expect_text(value, other) rule_expect_text(#value, value, other, true)
#define expect_other_text(value, other)                                        \
    rule_expect_text(#value, value, other, false)
/* Expect a service-generated id: 32 lower-case hexadecimal digits. */
#define expect_id(value) rule_expect_id(#value, value)
#define expect_bytes(value, other) rule_expect_bytes(#value, value, other)
/* Expect two values of a protobuf enum to be equal. `type` is the enum's C
 * prefix, such as payment__v1__state. */
#define expect_enum(type, value, other)                                        \
    rule_expect_enum(#value, &type##__descriptor, (int)(value), (int)(other))
/* Break the rule unless `condition` holds. The other arguments are passed to
 * rule_broken(). */
#define expect_that(condition, ...)                                            \
    ((condition) ? (void)0 : rule_broken(__VA_ARGS__))

/* Break the rule unless `value` and `other` satisfy `relation`. The type is
 * long double, which holds every int64_t and uint64_t exactly, except where it
 * is only a double (as on armhf). */
void rule_expect_number(const char *what, const char *relation,
                        long double value, long double other);
void rule_expect_bool(const char *what, bool value, bool expected);
void rule_expect_text(const char *what, const char *value, const char *other,
                      bool same);
void rule_expect_id(const char *what, const char *value);
void rule_expect_bytes(const char *what, ProtobufCBinaryData value,
                       ProtobufCBinaryData other);
void rule_expect_enum(const char *what, const ProtobufCEnumDescriptor *type,
                      int value, int expected);

#endif
