/*
 * The functions through which a test with rpcrt/test.h sees what the library does.
 * Compiled tests define them, in rpcrt/test/, so a change of their types needs a new RPCRT_ABI.
 */
#ifndef RPCRT_CORE_TEST_HOOK_H
#define RPCRT_CORE_TEST_HOOK_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

extern void rpcrt__test_on_unimplemented(const char *text)
    __attribute__((weak, visibility("default")));

/* Tell a test that a server lacks the method that `text` names. */
static inline void
rpcrt__note_unimplemented(const char *text)
{
    if (&rpcrt__test_on_unimplemented != NULL) {
        rpcrt__test_on_unimplemented(text);
    }
}

/* rpcrt/test/unsent.h explains the arguments. */
extern void rpcrt__test_on_message(const char *method,
                                   const ProtobufCMessage *message,
                                   bool is_reusable)
    __attribute__((weak, visibility("default")));

/* Return true if the program defines rpcrt__test_on_message(). Servers and channels then take the
 * path of message hooks, so that other programs pay nothing for it. */
static inline bool
rpcrt__has_test_hook(void)
{
    return &rpcrt__test_on_message != NULL;
}

extern const char *rpcrt__test_name_key(void)
    __attribute__((weak, visibility("default")));

/* Return the secret metadata key with which this process's test names its clients, or NULL.
 * See rpcrt/test/names.h. */
static inline const char *
rpcrt__name_key(void)
{
    return &rpcrt__test_name_key != NULL ? rpcrt__test_name_key() : NULL;
}

#endif
