/*
 * Protects authorizations from a wall clock that is ahead of the one that dated them. The store's
 * revisions give each authorization's age on this server's monotonic clock; see common/ages.h.
 *
 * That age is right to within a few percent. The server warns if it finds that
 * its wall clock is more than 30 s ahead.
 *
 * A server can't measure the time before it started. It keeps an older
 * authorization for ten minutes, and then trusts its wall clock, unless that
 * was set forward or has caused a warning. In that case it waits for the
 * authorization's full time.
 */
#ifndef PAYMENT_HOLD_CLOCK_H
#define PAYMENT_HOLD_CLOCK_H

#include "payment/ledger.h"
#include "payment/service.h"

/* Return the time to use when deciding whether the ledger's payment has
 * expired. This is `now_ms`, or the last moment before the expiry if the
 * authorization may be too young to expire. Logs a rate-limited warning if this
 * server's wall clock proves to be ahead. */
int64_t pay_hold_now_ms(struct pay_service *service,
                        const struct pay_ledger *ledger, int64_t now_ms);

#endif
