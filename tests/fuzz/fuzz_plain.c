/*
 * Checks that all ways to unpack and to pack a message agree with each other and with protobuf-c.
 * The first byte chooses the type, the second how a careless program bends the message.
 */
#include "support/plain.h"
#include "support/sample.pb-c.h"
#include "support/sample2.pb-c.h"

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const ProtobufCMessageDescriptor *const types[] = {
        &sample__v1__everything__descriptor, &sample__v1__node__descriptor,
        &sample__v1__empty__descriptor,      &sample__v2__old__descriptor,
        &sample__v2__wide__descriptor,
    };
    const char *difference;

    if (size < 2) {
        return 0;
    }
    difference =
        plain_difference(types[data[0] % (sizeof types / sizeof *types)],
                         data + 2, size - 2, data[1]);
    if (difference != NULL) {
        fprintf(stderr, "not so: %s\n", difference);
        abort();
    }
    return 0;
}
