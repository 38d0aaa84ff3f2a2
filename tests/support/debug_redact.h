/*
 * Files with the option debug_redact, which Debian's protoc doesn't know.
 */
#ifndef TESTS_SUPPORT_DEBUG_REDACT_H
#define TESTS_SUPPORT_DEBUG_REDACT_H

#include <criterion/criterion.h>
#include <rpcrt/gen.h>
#include <string.h>

/* Copy a file's table as if its .proto had debug_redact in place of sensitive.
 * The copy is valid until the next call. */
static inline const struct rpcrt_file *
with_debug_redact(const struct rpcrt_file *file)
{
    /* Options 58100 and 16, both true. The second is padded to the same size. */
    static const uint8_t sensitive[] = {0xa0, 0xaf, 0x1c, 1};
    static const uint8_t debug_redact[] = {0x80, 0x01, 0x81, 0};
    static uint8_t descriptor[65536];
    static struct rpcrt_file copy;

    cr_assert_leq(file->descriptor_size, sizeof descriptor);
    memcpy(descriptor, file->descriptor, file->descriptor_size);
    /* Method options use the number too; field options follow the tag of field 8. */
    for (size_t i = 2; i + sizeof sensitive <= file->descriptor_size; i++) {
        if (descriptor[i - 2] == (8 << 3 | 2) &&
            memcmp(&descriptor[i], sensitive, sizeof sensitive) == 0) {
            memcpy(&descriptor[i], debug_redact, sizeof debug_redact);
        }
    }
    copy = *file;
    copy.descriptor = descriptor;
    copy.n_sensitive = 0;
    return &copy;
}

#endif
