/*
 * Single keys of one member: see reader.h.
 */
#include "support/reader.h"
#include "common/ids.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define CALL_MS 20000u

void
reader_open(struct reader *reader, const struct group *group, unsigned member)
{
    *reader = (struct reader){.channel = NULL};
    cr_assert_eq(rpcrt_channel_new(group->members[member].client_address, NULL,
                                   &reader->channel),
                 RPCRT_OK, "%s", rpcrt_last_error());
    cr_assert_eq(rpcrt_call_new(reader->channel, CALL_MS, &reader->call),
                 RPCRT_OK);
}

void
reader_close(struct reader *reader)
{
    rpcrt_call_free(reader->call);
    rpcrt_channel_free(reader->channel);
}

static ProtobufCBinaryData
bytes_of(const char *text)
{
    union {
        const char *in;
        uint8_t *out;
    } pointer = {text};

    return (ProtobufCBinaryData){strlen(text), pointer.out};
}

enum rpcrt_code
reader_put(struct reader *reader, const char *key, const char *value)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;

    request.key = bytes_of(key);
    request.value = bytes_of(value);
    return kv_put(reader->call, &request, &reply);
}

enum rpcrt_code
reader_get(struct reader *reader, const char *key, uint32_t max_age_ms,
           const Kv__V1__RangeReply **ret_reply)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;

    request.key = bytes_of(key);
    request.max_age_ms = max_age_ms;
    return kv_range(reader->call, &request, ret_reply);
}

void
reader_fill(struct reader *reader, const char *name, unsigned n)
{
    unsigned i;

    for (i = 0; i < n; i++) {
        char key[64];

        (void)snprintf(key, sizeof(key), "%s/%u", name, i);
        cr_assert_eq(reader_put(reader, key, name), RPCRT_OK, "%s",
                     rpcrt_call_message(reader->call));
    }
}

void
reader_await_fitness(struct reader *reader, enum rpcrt_health_status expected)
{
    const uint32_t limit_ms = 60000;
    int64_t until_ms = common_monotonic_ms() + limit_ms;
    enum rpcrt_health_status status = RPCRT_HEALTH_UNKNOWN;

    rpcrt_call_set_timeout(reader->call, limit_ms);
    while (rpcrt_health_check(reader->call, "fitness", &status) != RPCRT_OK ||
           status != expected) {
        cr_assert_lt(common_monotonic_ms(), until_ms, "the status stays %d",
                     (int)status);
        (void)poll(NULL, 0, 20);
    }
}
