/*
 * The shop's clocks, and the age of a record when wall clocks may be wrong.
 *
 * The wall clock is trusted only within the bounds that common/ages.h derives
 * from the store's revisions.
 *
 * A server can't measure the time before it started:
 *
 * - It keeps an older declined order for the full --pay-within-ms, counted from
 *   its start. After ten minutes it also believes its wall clock. With actors,
 *   the order continues its own count instead.
 * - It checks an older session against its wall clock, unless it has logged a
 *   warning about clocks. Then it counts on from the last login before its
 *   start.
 * - It deletes an older session after running for that session's full length,
 *   or for ten minutes if it expired more than a week ago and no clocks are
 *   known to differ.
 *
 * A server also warns if every session in the store seems to have expired when
 * it starts. It can't tell a clock that is ahead from a shop that was closed,
 * so sessions that were valid at the last login work again for the time they
 * had left, unless they expired more than a week ago. A clock that is ahead by
 * less than a session's length, or by more than a week, may reject older
 * sessions. That stops within a minute of the next login at a server whose
 * clock is right.
 *
 * A session whose record has only an expiry time always follows the wall clock.
 * A login writes such a record while the store is full. The times that customers
 * see come from the wall clock of the server that wrote them. Lists of orders and
 * of the newest pets keep their true order, except for entries less than 0.1 s
 * apart.
 */
#ifndef PETSTORE_CLOCK_H
#define PETSTORE_CLOCK_H

#include "petstore/service.h"

#include <stdbool.h>
#include <stdint.h>

/* Create a clock, which any thread may use. Returns NULL on failure. */
struct shop_clock *shop_clock_new(void);
void shop_clock_free(struct shop_clock *clock);

/* Return the wall-clock time as records store it, in milliseconds since
 * 1970. */
int64_t shop_now_ms(const struct shop_service *service);

/* Return the monotonic time in milliseconds. */
int64_t shop_steady_ms(const struct shop_service *service);

/* Return "HOST:PID", which identifies this server's clock in the records that
 * it timestamps. Returns "" if the service has no `clock`. */
const char *shop_clock_name(const struct shop_service *service);

/* Return the random id of this process's monotonic clock, or 0 if the service
 * has no `clock`. Two values of shop_steady_ms() are comparable only if they
 * have the same id. */
uint64_t shop_clock_id(const struct shop_service *service);

/* Note the store's revision from a `page` that `work` has just read, for
 * measuring ages later. `sent_ms` is the value of shop_steady_ms() before the
 * request was sent. */
void shop_clock_note(const struct shop_service *service,
                     const struct common_work *work,
                     const struct common_page *page, int64_t sent_ms);

/* Fetch the store's current revision, and pass it to shop_clock_note(). A
 * failure is ignored. */
void shop_clock_poll(const struct shop_service *service);

/* A period that began when a record was written. */
struct shop_period {
    uint64_t revision; /* the store revision that wrote the record */
    int64_t until_ms;  /* the period's end, on the writer's wall clock */
    int64_t length_ms;
    const char *writer; /* the writer's shop_clock_name(); "": unknown */
    /* True to distrust the wall clock for a record that predates this server's
     * start: for ten minutes, or indefinitely once clocks are known to
     * differ. */
    bool patient;
};

/* Compare the wall clock at startup with `last`, the session that expires last.
 * May log a warning if that session seems to have expired or not yet to have
 * begun. While the wall clock is in doubt, older periods that seem over and
 * aren't `patient` are timed as if `last` had begun at this moment. */
void shop_clock_check(const struct shop_service *service,
                      const struct common_work *work,
                      const struct shop_period *last);

/* Return the milliseconds that are left of `period`, or 0 or less if it is
 * over. May log a warning if the writer's clock differs from this server's by
 * more than 30 seconds. `work` must have read the period's record. */
int64_t shop_clock_left_ms(const struct shop_service *service,
                           const struct common_work *work,
                           const struct shop_period *period);

/* Return true if `period` is so certainly over that its record may be
 * deleted. */
bool shop_clock_is_long_over(const struct shop_service *service,
                             const struct common_work *work,
                             const struct shop_period *period);

#endif
