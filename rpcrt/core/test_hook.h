/*
 * The function through which a test with rpcrt/test.h sees each message that is sent.
 */
#ifndef RPCRT_CORE_TEST_HOOK_H
#define RPCRT_CORE_TEST_HOOK_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

/* Compiled tests define this, in rpcrt/test/unsent.h, so its type must never change. */
extern void rpcrt__test_on_send(const char *method,
                                const ProtobufCMessage *message,
                                bool is_reusable)
    __attribute__((weak, visibility("default")));

/* Return true if the program defines the hook. Servers and channels then take the path
 * of message hooks, so that other programs pay nothing for it. */
static inline bool
rpcrt__has_test_hook(void)
{
    return &rpcrt__test_on_send != NULL;
}

#endif
