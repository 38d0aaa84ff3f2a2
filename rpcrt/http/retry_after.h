/*
 * The Retry-After header of a response.
 */
#ifndef RPCRT_HTTP_RETRY_AFTER_H
#define RPCRT_HTTP_RETRY_AFTER_H

#include <stdint.h>

/* Return the delay that a Retry-After header requests, up to `max_ms`, or 0 if
 * the value can't be parsed or is in the past. A date is measured from `date`,
 * the response's Date header, because the server's clock may differ from ours.
 * If `date` is empty or malformed, `now_s` (seconds since 1970) is used. */
uint32_t http_retry_after_ms(const char *value, const char *date, int64_t now_s,
                             uint32_t max_ms);

#endif
