/*
 * The running rule's state: its connections, its memory, and how it ends.
 * call_history.c records its calls, and expect.c checks its expectations.
 */
#include "contract/rule_inner.h"

#include <rpcrt/http.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

const char *const rule_secret_flags[RULE_SECRETS] = {
    "token-file",          "other-token-file",
    "operator-token-file", "read-only-token-file",
    "expired-token-file",  "expired-operator-token-file",
    "staff-file"};

/* A channel, call or memory block that the running rule owns. The list has the
 * newest first. */
struct held {
    struct held *next;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    max_align_t memory[];
};

static struct {
    const struct rule_server *server;
    struct rule_report *report;
    void (*end)(void);
    void (*finally)(void);
    struct held *held;
    int missing; /* the last secret that was needed but not supplied, or -1 */
    bool safety; /* the rule has the flag SAFETY */
    bool is_harmless; /* inside harmless() */
} running;

/* -- beginning and ending -------------------------------------------------- */

static void
begin(const struct rule_server *server, struct rule_report *report,
      void (*end)(void))
{
    memset(report, 0, sizeof(*report));
    running.server = server;
    running.report = report;
    running.end = end;
    running.finally = NULL;
    running.missing = -1;
    running.safety = false;
    running.is_harmless = false;
}

/* Free the rule's calls, channels and memory. All calls are freed first,
 * because they use the channels. */
static void
release(void)
{
    struct held *held;

    for (held = running.held; held != NULL; held = held->next) {
        rpcrt_call_free(held->call);
    }
    while (running.held != NULL) {
        held = running.held;
        running.held = held->next;
        rpcrt_channel_free(held->channel);
        free(held);
    }
}

/* Run the rule's clean-up function, at most once, even if the clean-up itself
 * fails. */
static void
finish(void)
{
    void (*finally)(void) = running.finally;

    running.finally = NULL;
    if (finally != NULL) {
        finally();
    }
}

void
rule_run(const struct rule *rule, const struct rule_server *server,
         struct rule_report *report, void (*end)(void))
{
    begin(server, report, end);
    running.safety = (rule->flags & SAFETY) != 0;
    rule->run();
    finish();
    release();
    report->result = RULE_KEPT;
}

void
rule_end(enum rule_result result)
{
    if (running.report->result == RULE_UNFINISHED) {
        running.report->result = result;
        finish();
    }
    running.end();
    abort();
}

bool
rule_set_harmless(bool is_harmless)
{
    bool was_harmless = running.is_harmless;

    running.is_harmless = is_harmless;
    return was_harmless;
}

bool
rule_guards_safety(void)
{
    return running.safety && !running.is_harmless;
}

struct rule_report *
rule_report(void)
{
    /* Once the rule has a result, writes go to a scratch report, so that a
     * failure during clean-up doesn't hide the first failure. */
    static struct rule_report later;

    return running.report->result == RULE_UNFINISHED ? running.report : &later;
}

void
rule_skip(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(rule_report()->actual, RULE_TEXT_SIZE, format, args);
    va_end(args);
    rule_end(RULE_SKIPPED);
}

void
rule_excuse(const char *why)
{
    rule_report()->excused = true;
    rule_skip("%s", why);
}

/* Call `method` with an empty request. Returns true if the status shows that
 * the server responds and implements the method. */
static bool
probe_method(const struct rpcrt_method *method, struct rule_report *report)
{
    ProtobufCMessage *request = rule_alloc(method->request->sizeof_message);
    struct rpcrt_call *call = rule_call(rule_channel(NULL), NULL);
    const char *name = strrchr(method->path, '/') + 1;
    const ProtobufCMessage *reply;
    const char *message;

    protobuf_c_message_init(method->request, request);
    report->code = rpcrt_call_unary(call, method, request, &reply);
    message = rpcrt_call_message(call);
    if (rpcrt_call_may_have_run(call)) {
        (void)snprintf(report->actual, sizeof(report->actual),
                       "%s. The call was %s {}, an empty request that checks "
                       "whether the server is there: an error would do as a "
                       "reply",
                       message, name);
    } else {
        (void)snprintf(report->actual, sizeof(report->actual), "%s", message);
    }
    return report->code != RPCRT_UNIMPLEMENTED &&
           (rpcrt_call_origin(call) == RPCRT_ORIGIN_HANDLER ||
            (report->code != RPCRT_UNAVAILABLE &&
             report->code != RPCRT_DEADLINE_EXCEEDED));
}

/* Probe the unary methods with side effects (if `changing`) or without them, up
 * to the first that isn't UNIMPLEMENTED, since an unfinished server has only
 * some methods. Returns true if the server responded to that method. */
static bool
probe_methods(const struct rpcrt_service *service, bool changing,
              struct rule_report *report)
{
    const unsigned streams =
        RPCRT_METHOD_CLIENT_STREAMING | RPCRT_METHOD_SERVER_STREAMING;
    bool reached = false;
    size_t i;

    for (i = 0; i < service->n_methods && !reached; i++) {
        const struct rpcrt_method *method = &service->methods[i];

        if ((method->flags & streams) != 0 ||
            ((method->flags & RPCRT_METHOD_NO_SIDE_EFFECTS) == 0) != changing) {
            continue;
        }
        reached = probe_method(method, report);
        if (report->code != RPCRT_UNIMPLEMENTED) {
            break;
        }
    }
    return reached;
}

/* Call a method that doesn't exist, so that the server touches no data. Returns
 * true if the server accepted the connection. */
static bool
connect_only(const struct rpcrt_service *service, struct rule_report *report)
{
    static struct rpcrt_method method; /* must outlive the call */
    const ProtobufCMessage *reply;
    ProtobufCMessage *request;
    struct rpcrt_call *call;

    method = service->methods[0];
    method.path = rule_text("/%s/AreYouThere", service->name);
    method.retry = NULL;
    request = rule_alloc(method.request->sizeof_message);
    call = rule_call(rule_channel(NULL), NULL);
    protobuf_c_message_init(method.request, request);
    report->code = rpcrt_call_unary(call, &method, request, &reply);
    (void)snprintf(report->actual, sizeof(report->actual), "%s",
                   rpcrt_call_message(call));
    return rpcrt_call_may_have_run(call) ||
           (report->code != RPCRT_UNAVAILABLE &&
            report->code != RPCRT_DEADLINE_EXCEEDED);
}

void
rule_probe(const struct rule_set *set, const struct rule_server *server,
           struct rule_report *report, void (*end)(void))
{
    bool reached;

    begin(server, report, end);
    if (server->connect_only) {
        report->result = connect_only(set->services[0], report)
                             ? RULE_KEPT
                             : RULE_UNREACHABLE;
        release();
        return;
    }
    reached = probe_methods(set->services[0], false, report) ||
              (report->code == RPCRT_UNIMPLEMENTED &&
               probe_methods(set->services[0], true, report));
    if (report->code == RPCRT_UNIMPLEMENTED) {
        (void)snprintf(report->actual, sizeof(report->actual),
                       "the server does not offer %s", set->services[0]->name);
    }
    report->result = reached ? RULE_KEPT : RULE_UNREACHABLE;
    release();
}

/* -- connections ----------------------------------------------------------- */

static struct held *
hold(size_t size)
{
    struct held *held = calloc(1, sizeof(*held) + size);

    if (held == NULL) {
        rule_skip("no memory");
    }
    held->next = running.held;
    running.held = held;
    return held;
}

void *
rule_alloc(size_t size)
{
    return hold(size)->memory;
}

const char *
rule_text(const char *format, ...)
{
    va_list args;
    char *text;
    int size;

    va_start(args, format);
    size = vsnprintf(NULL, 0, format, args);
    va_end(args);
    text = rule_alloc((size_t)size + 1);
    va_start(args, format);
    (void)vsnprintf(text, (size_t)size + 1, format, args);
    va_end(args);
    return text;
}

const struct rule_server *
rule_server(void)
{
    return running.server;
}

struct rpcrt_channel *
rule_channel(const char *address)
{
    struct rpcrt_channel_options options = {.authority =
                                                running.server->authority};
    struct held *held = hold(0);

    address = address == NULL ? running.server->address : address;
    options.proxy = running.server->proxy;
    if (running.server->tls != NULL && rpcrt_address_uses_tls(address)) {
        options.tls = running.server->tls;
    }
    if (rpcrt_http_enable_clients() != RPCRT_OK ||
        rpcrt_channel_new(address, &options, &held->channel) != RPCRT_OK) {
        rule_skip("%s", rpcrt_last_error());
    }
    return held->channel;
}

static void
token_set(struct rpcrt_call *call, const char *token)
{
    if (rpcrt_call_set_metadata_text(
            call, "authorization", rule_text("Bearer %s", token)) != RPCRT_OK) {
        rule_skip("a token that can't be sent");
    }
}

void
rule_call_set_label(struct rpcrt_call *call, const char *who)
{
    rpcrt_call_set_tag(call, (void *)(uintptr_t)who);
}

/* Return the report's label for calls that send `token`. The label is "" for
 * the default token, and for a NULL `token` if the user supplied no secrets. */
static const char *
token_label(const char *token)
{
    const char *const *secrets = running.server->secrets;
    bool any = false;
    size_t i;

    for (i = 0; i < RULE_SECRETS; i++) {
        any = any || secrets[i] != NULL;
        if (token != NULL && token == secrets[i]) {
            return i == RULE_TOKEN
                       ? ""
                       : rule_text("with --%s", rule_secret_flags[i]);
        }
    }
    if (token == NULL) {
        return any ? "without a token" : "";
    }
    return rule_text("with the token %s", token);
}

struct rpcrt_call *
rule_call(struct rpcrt_channel *channel, const char *token)
{
    struct held *held = hold(0);

    if (rpcrt_call_new(channel, running.server->timeout_ms, &held->call) !=
        RPCRT_OK) {
        rule_skip("%s", rpcrt_last_error());
    }
    if (token != NULL) {
        token_set(held->call, token);
    }
    rule_call_set_label(held->call, token_label(token));
    return held->call;
}

const char *
rule_secret_if_any(enum rule_secret secret)
{
    if (running.server->secrets[secret] == NULL) {
        running.missing = (int)secret;
    }
    return running.server->secrets[secret];
}

const char *
rule_secret(enum rule_secret secret)
{
    if (running.server->secrets[secret] == NULL) {
        rule_report()->lacks_secret = true;
        rule_skip("needs --%s FILE", rule_secret_flags[secret]);
    }
    return running.server->secrets[secret];
}

void
rule_restart(void)
{
    const char *why = "";

    if (running.server->restart == NULL) {
        rule_skip("needs --start COMMAND");
    }
    if (!running.server->restart(&why)) {
        rule_unserved("a server that answers when it was killed and started "
                      "again",
                      "%s", why);
    }
}

void
rule_fault(enum rule_fault fault, size_t member)
{
    const char *why = "";

    if (fault == RULE_NOTHING) {
        (void)alarm(RULE_CALLS * running.server->timeout_ms / 1000 + 1);
        return;
    }
    if (!running.server->fault(fault, member, &why)) {
        rule_unserved(fault == RULE_START
                          ? "a server that answers after its restart"
                          : "a command that runs one server, in the foreground",
                      "%s", why);
    }
}

int
rule_secret_missing(void)
{
    return running.missing;
}

void
rule_finally(void (*fn)(void))
{
    running.finally = fn;
}

/* -- random numbers -------------------------------------------------------- */

unsigned
rule_random_below(unsigned limit)
{
    uint64_t random = 0;

    if (getrandom(&random, sizeof(random), 0) != (ssize_t)sizeof(random)) {
        rule_skip("can't get random numbers from the kernel");
    }
    return (unsigned)(random % limit);
}

void
rule_random(char *ret_text, size_t size)
{
    size_t i;

    for (i = 0; i + 1 < size; i++) {
        ret_text[i] = "0123456789abcdef"[rule_random_below(16)];
    }
    ret_text[i] = '\0';
}
