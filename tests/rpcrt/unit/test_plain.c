/*
 * Checks that all ways to unpack and to pack a message agree with each other and with protobuf-c:
 * for random messages of all types, whole and damaged, and for bytes that no program writes.
 * fuzz_plain.c looks for more.
 */
#include "codegen/optional.rpc.h"
#include "common/record.rpc.h"
#include "google/protobuf/struct.rpc.h"
#include "http/connect.rpc.h"
#include "interop/extra.rpc.h"
#include "kv/v1/kv.rpc.h"
#include "payment/v1/payment.rpc.h"
#include "petstore/record.rpc.h"
#include "petstore/v1/petstore.rpc.h"
#include "support/conformance.rpc.h"
#include "support/gaps.rpc.h"
#include "support/json.rpc.h"
#include "support/plain.h"
#include "support/probe.rpc.h"
#include "support/random_message.h"
#include "support/sample.rpc.h"
#include "support/sample2.rpc.h"
#include <rpcrt/limits.h>

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#define N_MESSAGES 40 /* of each type */

/* What damages a message, and mostly leaves one that is still worth a look. */
static void
damage(struct random_message *random)
{
    uint64_t how = random_number(random);
    size_t at = random->size > 0 ? (how >> 8) % random->size : 0;
    size_t n = (how >> 32) % (random->size - at + 1);

    switch (how % 5) {
    case 0:
        random->bytes[at] = (uint8_t)(how >> 24);
        break;
    case 1:
        random->bytes[at] ^= (uint8_t)(1u << (how >> 24) % 8);
        break;
    case 2:
        random->size = at;
        break;
    case 3: /* a part comes twice */
        memcpy(random->bytes + random->size, random->bytes + at, n);
        random->size += n;
        break;
    default: /* a part is missing */
        memmove(random->bytes + at, random->bytes + at + n,
                random->size - at - n);
        random->size -= n;
    }
}

static void
compare(const ProtobufCMessageDescriptor *type, struct random_message *random)
{
    /* Of its exact size, so that a byte read behind it is seen. */
    uint8_t *bytes = malloc(random->size + 1);
    const char *difference;

    memcpy(bytes + 1, random->bytes, random->size);
    difference = plain_difference(type, bytes + 1, random->size,
                                  (unsigned)random_number(random));
    cr_assert_null(difference, "%s: not so: %s", type->name, difference);
    free(bytes);
}

Test(plain, what_is_done_in_one_pass_is_done_as_always, .timeout = 120)
{
    static const struct rpcrt_file *const files[] = {
        &support_sample_proto,
        &support_sample2_proto,
        &support_json_proto,
        &support_probe_proto,
        &support_conformance_proto,
        &codegen_optional_proto,
        &google_protobuf_struct_proto,
        &http_connect_proto,
        &interop_extra_proto,
        &common_record_proto,
        &petstore_record_proto,
        &kv_v1_kv_proto,
        &payment_v1_payment_proto,
        &petstore_v1_petstore_proto,
        &support_gaps_proto};
    struct random_message *random = malloc(sizeof *random);

    random->state = 20;
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        for (size_t j = 0; j < files[i]->n_messages; j++) {
            const ProtobufCMessageDescriptor *type = files[i]->messages[j];

            for (unsigned k = 0; k < N_MESSAGES; k++) {
                random_message_next(random, type);
                compare(type, random);
                damage(random);
                compare(type, random);
            }
        }
    }
    free(random);
}

/* With what each begins that is odd: the tag's field, of sample.v1.Everything. */
Test(plain, what_no_program_writes_is_decided_as_always)
{
    static const struct {
        const char *what;
        const char *bytes;
        size_t size;
    } odd[] = {
        {"a number too large for its field", "\x10\x80\x80\x80\x80\x10", 6},
        {"a flag whose only bit is lost",
         "\x68\x80\x80\x80\x80\x80\x80\x80\x80\x80\x02", 11},
        {"a number of eleven bytes",
         "\x08\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x00", 12},
        {"a tag longer than needed", "\x88\x00\x01", 3},
        {"a tag of six bytes", "\x88\x80\x80\x80\x80\x00\x01", 7},
        {"a length longer than needed", "\x7a\x81\x00\x61", 4},
        {"a length of six bytes", "\x7a\x81\x80\x80\x80\x80\x00\x61", 8},
        {"half a number at the end of many", "\xaa\x01\x02\x05\xd0\x01\x05", 7},
        {"a zero byte in a text",
         "\x7a\x0c"
         "a text\0 here",
         14},
        {"half a fixed number at the end of many",
         "\xba\x01\x05\x01\x02\x03\x04\x05", 8},
        {"no numbers", "\xaa\x01\x00", 3},
        {"numbers together, then one alone", "\xaa\x01\x01\x05\xa8\x01\x06", 7},
        {"a fixed number of the other size",
         "\x41\x01\x02\x03\x04\x05\x06\x07\x08", 9},
        {"a double in four bytes", "\x65\x01\x02\x03\x04", 5},
        {"two fields of a oneof", "\xc8\x02\x05\xd2\x02\x01\x61", 7},
        {"a group", "\x0b\x0c", 2},
    };

    for (size_t i = 0; i < sizeof odd / sizeof odd[0]; i++) {
        const char *difference =
            plain_difference(&sample__v1__everything__descriptor,
                             (const uint8_t *)odd[i].bytes, odd[i].size, 0);

        cr_assert_null(difference, "%s: not so: %s", odd[i].what, difference);
    }
}

/* Messages within messages, of which the innermost is empty. */
Test(plain, depth_ends_where_it_always_does)
{
    uint8_t bytes[1024];
    uint8_t *at = bytes + sizeof bytes;
    const char *difference;

    for (unsigned depth = 0; depth <= RPCRT_MESSAGE_DEPTH_MAX + 1; depth++) {
        size_t size = (size_t)(bytes + sizeof bytes - at);

        difference =
            plain_difference(&sample__v1__node__descriptor, at, size, 0);
        cr_assert_null(difference, "%u: not so: %s", depth, difference);
        if (size >= 0x80) {
            *--at = (uint8_t)(size >> 7);
        }
        *--at = (uint8_t)(size < 0x80 ? size : size | 0x80);
        *--at = 0x12; /* left */
    }
}
