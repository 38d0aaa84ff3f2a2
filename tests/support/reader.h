/*
 * A client of one member that reads and writes single keys.
 */
#ifndef TESTS_SUPPORT_READER_H
#define TESTS_SUPPORT_READER_H

#include "support/group.h"

#include "kv/v1/kv.client.h"

#include <rpcrt/health.h>

struct reader {
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
};

void reader_open(struct reader *reader, const struct group *group,
                 unsigned member);
void reader_close(struct reader *reader);
#define READER(...) OPEN(reader, __VA_ARGS__)

enum rpcrt_code reader_put(struct reader *reader, const char *key,
                           const char *value);

/* Read a key; max_age_ms as in a RangeRequest. */
enum rpcrt_code reader_get(struct reader *reader, const char *key,
                           uint32_t max_age_ms,
                           const Kv__V1__RangeReply **ret_reply);

/* Wait until the member reports this fitness; the test fails after a minute. */
void reader_await_fitness(struct reader *reader,
                          enum rpcrt_health_status expected);

/* Write so many keys, "NAME/0" and so on; all must be acknowledged. */
void reader_fill(struct reader *reader, const char *name, unsigned n);

#endif
