/*
 * Machine-readable errors: adds ErrorInfo, RetryInfo, BadRequest and the program's
 * own messages to the details of a served call's status.
 */
#include "server/calls/ctx.h"

#include "core/utf8.h"
#include "wire/protobuf/details.h"
#include "wire/protobuf/pack.h"
#include "wire/protobuf/packable.h"
#include <rpcrt/retry.h>
#include <string.h>

/* Add one encoded detail to the call's details. Returns false if it doesn't
 * fit, or if out of memory. */
static bool
put(struct rpcrt_ctx *ctx, const char *type, const uint8_t *value, size_t size)
{
    uint8_t initial[RPCRT__DETAILS_ENCODED_MAX];
    uint8_t bytes[RPCRT_DETAILS_SIZE_MAX];
    const uint8_t *status = ctx->failure.details;
    size_t status_size = ctx->failure.details_size;

    if (status == NULL) {
        status = initial;
        status_size =
            rpcrt__details_begin(ctx->result.code, ctx->result.text, initial);
    }
    size = rpcrt__details_put(status, status_size, type, value, size, bytes,
                              sizeof bytes);
    status = size == 0 ? NULL : rpcrt__arena_copy(&ctx->arena, bytes, size);
    if (status != NULL) {
        ctx->failure.details = status;
        ctx->failure.details_size = size;
    }
    return status != NULL;
}

enum rpcrt_code
rpcrt_ctx_add_detail(struct rpcrt_ctx *ctx, const ProtobufCMessage *detail)
{
    uint8_t value[RPCRT_DETAILS_SIZE_MAX];
    struct rpcrt__error why;
    size_t size;

    if (rpcrt__packable_check(NULL, detail, "detail", &why) != RPCRT_OK) {
        return rpcrt__last_error_set(&why);
    }
    if (detail->descriptor->name == NULL) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           "detail: its type has no name, because of "
                           "optimize_for = CODE_SIZE");
    }
    size = rpcrt__packed_size(detail);
    if (size <= sizeof value) {
        rpcrt__pack_checked(detail, size, value);
        if (put(ctx, detail->descriptor->name, value, size)) {
            return RPCRT_OK;
        }
    }
    return rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED,
                       "detail: no room for a %s of %zu bytes; all details "
                       "together may have %u",
                       detail->descriptor->name, size, RPCRT_DETAILS_SIZE_MAX);
}

/* -- ErrorInfo ------------------------------------------------------------- */

enum rpcrt_code
rpcrt_ctx_refuse(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                 const char *domain, const char *reason, const char *format,
                 ...)
{
    uint8_t value[RPCRT__DETAIL_MAX];
    struct rpcrt_error_info info = {.n_entries = 0};
    va_list args;

    va_start(args, format);
    rpcrt__ctx_fail(ctx, code, format, args);
    va_end(args);
    rpcrt__details_text(info.reason, sizeof info.reason, reason);
    rpcrt__details_text(info.domain, sizeof info.domain, domain);
    (void)put(ctx, RPCRT__ERROR_INFO, value,
              rpcrt__error_info_encode(&info, value));
    return code;
}

void
rpcrt_ctx_refuse_with(struct rpcrt_ctx *ctx, const char *name,
                      const char *value)
{
    uint8_t bytes[RPCRT__DETAIL_MAX];
    struct rpcrt_error_info info;
    uint32_t code = 0;

    if (ctx->failure.details == NULL || strlen(name) > RPCRT_REASON_SIZE_MAX ||
        strlen(value) > RPCRT_INFO_VALUE_SIZE_MAX || !rpcrt__is_utf8(name) ||
        !rpcrt__is_utf8(value) ||
        !rpcrt__details_decode(ctx->failure.details, ctx->failure.details_size,
                               &code, &info) ||
        !rpcrt__details_add(&info, name, value)) {
        return;
    }
    (void)put(ctx, RPCRT__ERROR_INFO, bytes,
              rpcrt__error_info_encode(&info, bytes));
}

/* -- RetryInfo ------------------------------------------------------------- */

void
rpcrt_ctx_add_retry_info(struct rpcrt_ctx *ctx, uint64_t delay_ms)
{
    uint8_t value[RPCRT__RETRY_INFO_MAX];

    (void)put(ctx, RPCRT__RETRY_INFO, value,
              rpcrt__retry_info_encode(delay_ms, value));
}

void
rpcrt_ctx_retry_after(struct rpcrt_ctx *ctx, uint32_t ms)
{
    rpcrt_ctx_add_retry_info(ctx, ms);
    if (rpcrt_ctx_push_back(ctx, ms < INT32_MAX ? (int32_t)ms : INT32_MAX) !=
        RPCRT_OK) {
        return; /* the RetryInfo still has the delay */
    }
}

enum rpcrt_code
rpcrt_ctx_refuse_retry_after(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                             uint64_t delay_ms, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    rpcrt__ctx_fail(ctx, code, format, args);
    va_end(args);
    rpcrt_ctx_add_retry_info(ctx, delay_ms);
    return code;
}

/* -- BadRequest ------------------------------------------------------------ */

void
rpcrt_ctx_add_violation(struct rpcrt_ctx *ctx, const char *field,
                        const char *format, ...)
{
    uint8_t bytes[RPCRT_DETAILS_SIZE_MAX + RPCRT__VIOLATION_MAX];
    char text[RPCRT_VIOLATION_TEXT_MAX + 1];
    struct rpcrt__fields before;
    size_t size = 0;
    va_list args;

    va_start(args, format);
    (void)rpcrt__text_format(text, sizeof text, format, args);
    va_end(args);
    if (!rpcrt__is_utf8(field) || !rpcrt__is_utf8(text)) {
        return;
    }
    if (ctx->failure.details != NULL &&
        rpcrt__details_find(ctx->failure.details, ctx->failure.details_size,
                            RPCRT__BAD_REQUEST, &before)) {
        size = (size_t)(before.end - before.at);
        memcpy(bytes, before.at, size);
    }
    size += rpcrt__violation_encode(field, text, bytes + size);
    (void)put(ctx, RPCRT__BAD_REQUEST, bytes, size);
}
