#include "contract/access.h"

#include <rpcrt/details.h>
#include <string.h>

#define SILENCE_MS 500

static const struct access_row *
row_find(const struct rpcrt_method *method, const struct access_row *rows,
         size_t n_rows)
{
    const char *name = strrchr(method->path, '/') + 1;
    size_t i = 0;

    while (i < n_rows && strcmp(rows[i].method, name) != 0) {
        i++;
    }
    expect_that(i < n_rows,
                "a row for each method in clients/contract/payment/access.c or "
                "petstore/users.c",
                "none for %s", method->path);
    return &rows[i];
}

/* Return a stream's status. One that needn't end counts as OK once it has replied, or
 * been silent for `wait_ms`. */
static enum rpcrt_code
stream_try(const struct rpcrt_method *method, struct rpcrt_call *call,
           const ProtobufCMessage *request, int wait_ms)
{
    bool sends = (method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0;

    rpcrt_call_open(call, method, sends ? NULL : request);
    if (sends) {
        rpcrt_call_close_send(call);
    }
    if ((method->flags & RPCRT_METHOD_SERVER_STREAMING) != 0 &&
        (rpcrt_call_wait_next(call, wait_ms) != RPCRT_OK ||
         rpcrt_call_next(call, NULL))) {
        rpcrt_call_cancel(call);
        (void)!rpcrt_call_finish(call, NULL);
        return RPCRT_OK;
    }
    return rpcrt_call_finish(call, NULL);
}

static enum rpcrt_code
call_empty(const struct rpcrt_method *method, struct rpcrt_call *call,
           bool is_allowed)
{
    ProtobufCMessage *request = rule_alloc(method->request->sizeof_message);
    const ProtobufCMessage *reply = NULL;

    protobuf_c_message_init(method->request, request);
    if ((method->flags & (RPCRT_METHOD_CLIENT_STREAMING |
                          RPCRT_METHOD_SERVER_STREAMING)) != 0) {
        return stream_try(method, call, request,
                          is_allowed ? SILENCE_MS : RPCRT_FOREVER);
    }
    return rule_record_call(call, strrchr(method->path, '/') + 1, request,
                            rpcrt_call_unary(call, method, request, &reply),
                            &reply);
}

static void
expect_code(const struct rpcrt_method *method,
            const struct access_caller *caller, bool kept, const char *expected,
            enum rpcrt_code code)
{
    if (!kept) {
        rule_broken(
            rule_text("%s by %s: %s", method->path, caller->name, expected),
            "%s", rpcrt_code_name(code));
    }
}

static void
row_check(const struct rpcrt_method *method, const struct access_row *row,
          const struct access_caller *caller)
{
    enum rpcrt_code code = call_empty(method, caller->call,
                                      row->roles == ACCESS_EVERYBODY ||
                                          (row->roles & caller->role) != 0);
    struct rpcrt_error_info info;

    if (code == RPCRT_UNIMPLEMENTED && row->roles != ACCESS_EVERYBODY &&
        (row->roles & ACCESS_OPTIONAL) != 0) {
        return;
    }
    if (row->roles == ACCESS_EVERYBODY) {
        expect_code(method, caller,
                    code != RPCRT_PERMISSION_DENIED &&
                        (!rpcrt_call_error_info(caller->call, &info) ||
                         strncmp(info.reason, "SESSION_", 8) != 0),
                    "an answer, for it is for everybody", code);
    } else if ((caller->role & ~ACCESS_ANONYMOUS) == 0 &&
               (row->roles & caller->role) == 0) {
        expect_code(method, caller, code == RPCRT_UNAUTHENTICATED,
                    "UNAUTHENTICATED", code);
    } else if ((row->roles & caller->role) == 0) {
        expect_code(method, caller, code == RPCRT_PERMISSION_DENIED,
                    "PERMISSION_DENIED", code);
    } else {
        expect_code(method, caller,
                    code != RPCRT_UNAUTHENTICATED &&
                        code != RPCRT_PERMISSION_DENIED,
                    "an answer, for it is allowed", code);
    }
}

void
access_check(const struct rpcrt_service *service, const struct access_row *rows,
             size_t n_rows, const struct access_caller *callers,
             size_t n_callers)
{
    for (int is_last = 0; is_last < 2; is_last++) {
        for (size_t i = service->n_methods; i-- > 0;) {
            const struct rpcrt_method *method = &service->methods[i];
            const struct access_row *row = row_find(method, rows, n_rows);
            bool ends_session = strcmp(row->method, "Logout") == 0;

            for (size_t j = 0; j < n_callers && ends_session == is_last; j++) {
                row_check(method, row, &callers[j]);
            }
        }
    }
}

void
access_check_served(const struct rpcrt_service *service,
                    struct rpcrt_call *call)
{
    for (size_t i = 0; i < service->n_methods; i++) {
        const struct rpcrt_method *method = &service->methods[i];

        expect_that(call_empty(method, call, true) != RPCRT_UNIMPLEMENTED,
                    "a handler for each method", "none for %s", method->path);
    }
}

const char *
access_set_form(struct rpcrt_call *call, const char *token, size_t i)
{
    static const struct {
        const char *before;
        int missing; /* characters cut off the end of the token */
        const char *after;
    } forms[] = {{"", 0, ""},          {"Basic ", 0, ""},   {"Bearer", 999, ""},
                 {"Bearer ", 999, ""}, {"Bearer  ", 0, ""}, {"Bearer ", 0, "A"},
                 {"Bearer ", 1, ""},   {"Bearer ", 0, " "}};
    /* HTTP strips trailing spaces from a header, so the last form is skipped
     * over HTTP. */
    bool http = strncmp(rule_server()->address, "http", 4) == 0 ||
                strncmp(rule_server()->address, "grpc", 4) == 0 ||
                strncmp(rule_server()->address, "unix", 4) == 0 ||
                strncmp(rule_server()->address, "connect", 7) == 0;
    const char *texts[] = {token, "TOKEN"}; /* to send, and to report */
    size_t k;

    if (i >= sizeof(forms) / sizeof(forms[0]) - (http ? 1 : 0)) {
        return NULL;
    }
    for (k = 0; k < 2; k++) {
        int length = (int)strlen(texts[k]) - forms[i].missing;

        texts[k] = rule_text("%s%.*s%s", forms[i].before,
                             length > 0 ? length : 0, texts[k], forms[i].after);
    }
    if (rpcrt_call_set_metadata_text(call, "authorization", texts[0]) !=
        RPCRT_OK) {
        rule_skip("a token that can't be sent");
    }
    rule_call_set_label(call,
                        rule_text("with \"authorization: %s\"", texts[1]));
    return texts[1];
}

void
access_check_forms(const struct rpcrt_service *service,
                   const struct access_row *rows, size_t n_rows,
                   struct rpcrt_call *call, const char *token)
{
    const char *form;
    size_t i;

    for (i = 0; (form = access_set_form(call, token, i)) != NULL; i++) {
        const struct access_caller caller = {
            rule_text("somebody who sends '%s'", form), call, 0};

        access_check(service, rows, n_rows, &caller, 1);
    }
}
