/*
 * What the programs of guest.sh share. Each runs one case: PROGRAM CASE ADDRESS.
 */
#ifndef TESTS_PACKAGING_GUEST_H
#define TESTS_PACKAGING_GUEST_H

#include "kv/v1/kv.client.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TIMEOUT_MS 600000u
#define CHECK(condition) check(condition, #condition, __LINE__)

static inline void
check(bool holds, const char *text, int line)
{
    if (!holds) {
        fprintf(stderr, "line %d: %s is false\n", line, text);
        _exit(1);
    }
}

/* Make a blocking call, and print its error. */
static inline enum rpcrt_code
ask(struct rpcrt_call *call)
{
    Kv__V1__StatusRequest request = KV__V1__STATUS_REQUEST__INIT;
    enum rpcrt_code code = kv_status(call, &request, NULL);

    if (code != RPCRT_OK) {
        fprintf(stderr, "%s\n", rpcrt_call_message(call));
    }
    return code;
}

/* Create a channel unless it exists, and make a call on it. */
static inline enum rpcrt_code
ask_at(const char *address, struct rpcrt_channel **channel)
{
    struct rpcrt_call *call = NULL;
    enum rpcrt_code code =
        *channel != NULL ? RPCRT_OK : rpcrt_channel_new(address, NULL, channel);

    if (code != RPCRT_OK ||
        (code = rpcrt_call_new(*channel, TIMEOUT_MS, &call)) != RPCRT_OK) {
        fprintf(stderr, "%s\n", rpcrt_last_error());
        return code;
    }
    code = ask(call);
    rpcrt_call_free(call);
    return code;
}

#endif
