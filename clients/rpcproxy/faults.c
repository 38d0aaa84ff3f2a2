/*
 * Parses and validates faults such as "drop=5", and derives from the seed which
 * messages they affect.
 */
#include "rpcproxy/flow.h"

#include "text/flags.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define WORD_SIZE 64u
#define HOUR_MS UINT64_C(3600000)
/* The salt for choosing a message's fate, distinct from the salts that flow.c
 * uses. */
#define SALT_FATE UINT64_MAX

enum rpcrt_code
proxy_error_set(struct proxy_error *error, enum rpcrt_code code,
                const char *format, ...)
{
    va_list args;

    error->code = code;
    va_start(args, format);
    (void)vsnprintf(error->text, sizeof(error->text), format, args);
    va_end(args);
    return code;
}

/* -- fault names ----------------------------------------------------------- */

#define NAMED(text, member, most, words)                                       \
    {.name = (text),                                                           \
     .help = (words),                                                          \
     .offset = offsetof(Proxy__V1__WayFaults, member),                         \
     .max = (most)}

const struct proxy_fault_name proxy_fault_names[] = {
    NAMED("latency-ms", latency_ms, HOUR_MS, "delay all data by NUMBER ms"),
    NAMED("jitter-ms", jitter_ms, HOUR_MS,
          "add a random delay of up to NUMBER ms"),
    NAMED("bytes-per-s", bytes_per_s, UINT64_C(1) << 40, "limit the bandwidth"),
    NAMED("blackhole", blackhole, 1,
          "1: hold back all data until this is set to 0"),
    NAMED("slice-bytes", slice_bytes, UINT64_C(1) << 30,
          "write at most NUMBER bytes at a time"),
    NAMED("drop", drop, PROXY_PER_MILLE, "drop NUMBER of 1000 messages"),
    NAMED("duplicate", duplicate, PROXY_PER_MILLE,
          "send NUMBER of 1000 messages twice"),
    NAMED("reorder", reorder, PROXY_PER_MILLE,
          "send NUMBER of 1000 messages after the next one"),
    NAMED("corrupt", corrupt, PROXY_PER_MILLE,
          "flip one bit each in NUMBER of 1000 messages"),
    NAMED("corrupt-within", corrupt_within, UINT64_C(1) << 30,
          "flip it within the first NUMBER bytes (0: anywhere)"),
    NAMED("spare-messages", spare_messages, UINT64_MAX,
          "spare the first NUMBER messages of each connection"),
    NAMED("harm-max", harm_max, UINT64_MAX,
          "stop after harming NUMBER messages (0: no limit)"),
    NAMED("close-after-bytes", close_after_bytes, UINT64_MAX,
          "close each connection after NUMBER bytes"),
    NAMED("close-after-messages", close_after_messages, UINT64_MAX,
          "close each connection after NUMBER messages"),
    NAMED("close-by-reset", close_by_reset, 1,
          "1: close with RST, in both directions"),
    {.name = NULL},
};

static void
fault_set(Proxy__V1__WayFaults *faults, const struct proxy_fault_name *name,
          uint64_t number)
{
    void *at = (char *)faults + name->offset;

    if (name->max == 1) {
        *(protobuf_c_boolean *)at = number != 0;
    } else {
        *(uint64_t *)at = number;
    }
}

static const struct proxy_fault_name *
name_find(const char *text, size_t size)
{
    const struct proxy_fault_name *name;

    for (name = proxy_fault_names; name->name != NULL; name++) {
        if (strlen(name->name) == size && memcmp(name->name, text, size) == 0) {
            return name;
        }
    }
    return NULL;
}

static enum rpcrt_code
word_read(Proxy__V1__WayFaults *faults, const char *word,
          struct proxy_error *ret_error)
{
    const char *equals = strchr(word, '=');
    const struct proxy_fault_name *name =
        equals == NULL ? NULL : name_find(word, (size_t)(equals - word));
    uint64_t number = 0;

    if (name == NULL) {
        return proxy_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                               "unknown fault '%s'; see --help", word);
    }
    if (!rpcrt__flag_number(equals + 1, RPCRT__FLAG_NUMBER, &number) ||
        number > name->max) {
        return proxy_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                               "'%s': expected a number up to %llu", word,
                               (unsigned long long)name->max);
    }
    fault_set(faults, name, number);
    return RPCRT_OK;
}

enum rpcrt_code
proxy_faults_read(Proxy__V1__WayFaults *faults, const char *text,
                  struct proxy_error *ret_error)
{
    char word[WORD_SIZE];

    while (*text != '\0') {
        size_t size = strcspn(text, ", ");
        enum rpcrt_code code;

        if (size >= sizeof(word)) {
            return proxy_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                   "unknown fault '%.20s...'; see --help",
                                   text);
        }
        memcpy(word, text, size);
        word[size] = '\0';
        code = word_read(faults, word, ret_error);
        if (code != RPCRT_OK) {
            return code;
        }
        text += size;
        text += strspn(text, ", ");
    }
    return RPCRT_OK;
}

enum rpcrt_code
proxy_faults_check(const Proxy__V1__WayFaults *faults,
                   struct proxy_error *ret_error)
{
    const struct proxy_fault_name *name;

    for (name = proxy_fault_names; name->name != NULL; name++) {
        const void *at = (const char *)faults + name->offset;

        if (name->max != 1 && *(const uint64_t *)at > name->max) {
            return proxy_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                   "%s: at most %llu", name->name,
                                   (unsigned long long)name->max);
        }
    }
    if (faults->drop + faults->duplicate + faults->reorder + faults->corrupt >
        PROXY_PER_MILLE) {
        return proxy_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                               "drop, duplicate, reorder and corrupt: "
                               "together at most %u of %u messages",
                               PROXY_PER_MILLE, PROXY_PER_MILLE);
    }
    return RPCRT_OK;
}

/* -- random choices -------------------------------------------------------- */

/* Mix 64 bits with SplitMix64, so that adjacent inputs give unrelated
 * outputs. */
static uint64_t
mix(uint64_t value)
{
    value += UINT64_C(0x9e3779b97f4a7c15);
    value = (value ^ (value >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    value = (value ^ (value >> 27)) * UINT64_C(0x94d049bb133111eb);
    return value ^ (value >> 31);
}

uint64_t
proxy_random(const struct proxy_position *position, uint64_t salt,
             uint64_t below)
{
    uint64_t value = mix(position->seed);

    value = mix(value ^ position->connection);
    value = mix(value ^ (uint64_t)position->direction);
    value = mix(value ^ position->message);
    return mix(value ^ salt) % below;
}

enum proxy_fate
proxy_fate_of(const Proxy__V1__WayFaults *faults,
              const struct proxy_position *position)
{
    const uint64_t shares[] = {faults->drop, faults->duplicate, faults->reorder,
                               faults->corrupt};
    uint64_t draw = proxy_random(position, SALT_FATE, PROXY_PER_MILLE);
    size_t i;

    if (position->message < faults->spare_messages) {
        return PROXY_PASS;
    }
    for (i = 0; i < sizeof(shares) / sizeof(shares[0]); i++) {
        if (draw < shares[i]) {
            return (enum proxy_fate)(PROXY_DROP + i);
        }
        draw -= shares[i];
    }
    return PROXY_PASS;
}
