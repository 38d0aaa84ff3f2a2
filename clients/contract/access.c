#include "contract/access.h"

#include <rpcrt/details.h>
#include <string.h>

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
                "a row for each method in clients/contract/*/access.c",
                "none for %s", method->path);
    return &rows[i];
}

static enum rpcrt_code
call_empty(const struct rpcrt_method *method, struct rpcrt_call *call)
{
    ProtobufCMessage *request = rule_alloc(method->request->sizeof_message);
    const ProtobufCMessage *reply = NULL;

    protobuf_c_message_init(method->request, request);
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
    enum rpcrt_code code = call_empty(method, caller->call);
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
    size_t i;
    size_t j;

    for (i = service->n_methods; i-- > 0;) {
        const struct rpcrt_method *method = &service->methods[i];
        const struct access_row *row = row_find(method, rows, n_rows);

        for (j = 0; j < n_callers; j++) {
            row_check(method, row, &callers[j]);
        }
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
