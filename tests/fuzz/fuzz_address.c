/*
 * Addresses, and traces that callers send: an address that is refused is named,
 * and a trace that is read is written as the same text.
 */
#include "core/trace.h"
#include "http/address.h"
#include "native/nng/link.h"
#include "text/scheme.h"

#include <rpcrt/trace.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
check_trace(char *text, size_t size)
{
    struct rpcrt_trace trace;
    struct rpcrt_trace again;
    char written[RPCRT_TRACEPARENT_SIZE];

    if (rpcrt_trace_parse(text, &trace)) {
        rpcrt_trace_format(&trace, written);
        if (!rpcrt_trace_parse(written, &again) ||
            memcmp(again.trace_id, trace.trace_id, sizeof trace.trace_id) !=
                0 ||
            memcmp(again.span_id, trace.span_id, sizeof trace.span_id) != 0) {
            abort();
        }
    }
    if (rpcrt__tracestate_truncate(text, size) >= RPCRT_TRACESTATE_SIZE) {
        abort();
    }
}

/* An accepted Unix address has a name that fits into a sockaddr_un. */
static void
check_unix(const char *text)
{
    const char *name = rpcrt__unix_name(text, NULL);
    struct rpcrt__error error;

    if (rpcrt__scheme_size(text) > strlen(text) ||
        (name != NULL && http_check(text, false, &error) == RPCRT_OK &&
         (name[0] == '\0' || strlen(name) > 107))) {
        abort();
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = malloc(size + 1);

    if (text == NULL) {
        abort();
    }
    memcpy(text, data, size);
    text[size] = '\0';
    for (unsigned i = 0; i < 4; i++) {
        struct rpcrt__error error = {.text = ""};

        if (rpcrt__address_check(text, i % 2 == 1, i / 2 == 1, &error) !=
                RPCRT_OK &&
            error.text[0] == '\0') {
            abort();
        }
    }
    check_unix(text);
    check_trace(text, size);
    free(text);
    return 0;
}
