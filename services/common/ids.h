/*
 * Random ids, the current time, checks of idempotency keys, and page tokens.
 */
#ifndef SERVICES_COMMON_IDS_H
#define SERVICES_COMMON_IDS_H

#include <rpcrt/ctx.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The size of an id: 32 lower-case hexadecimal digits and a terminating zero.
 * An id has 48 bits of time in milliseconds followed by 80 random bits, so
 * records created together are adjacent in the store and are written together.
 * An id isn't a secret. */
#define COMMON_ID_SIZE 33u
void common_id_make(char ret_id[COMMON_ID_SIZE]);
bool common_id_ok(const char *id);

/* Return the wall-clock time in milliseconds since 1970, for use in records. */
int64_t common_now_ms(void);
/* Return the time in milliseconds on a clock that is never set and keeps
 * running during suspend. Use it for ages, leases and timeouts. */
int64_t common_monotonic_ms(void);

/* An idempotency key: 1 to 64 printable ASCII characters. */
#define COMMON_IDEMPOTENCY_KEY_MAX 64u
bool common_idempotency_key_ok(const char *key);

/* The buffer size for a page token. A token is the base64url encoding of a
 * checksum and a text. The checksum also covers a scope, which describes the
 * request, so a truncated token or one from a different request is detected. A
 * token is neither secret nor authenticated. */
#define COMMON_PAGE_TOKEN_SIZE 512u
bool common_page_token_make(const char *scope, const char *text,
                            char ret_token[COMMON_PAGE_TOKEN_SIZE]);
bool common_page_token_read(const char *scope, const char *token,
                            char *ret_text, size_t size);

/* Make a page token in the memory of `ctx`, for use in the reply. Returns OK,
 * or an error whose message is set on `ctx`. */
enum rpcrt_code common_page_token_for_reply(struct rpcrt_ctx *ctx,
                                            const char *scope, const char *text,
                                            const char **ret_token);

#endif
