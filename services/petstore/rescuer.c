/*
 * Each scan lists the keys of all open orders. Every step of an order rewrites
 * its key, so a key whose revision doesn't change belongs to a stuck order. The
 * rescuer times this with its own monotonic clock, and needs no other server's
 * clock for it.
 */
#define _GNU_SOURCE /* for reallocarray() before glibc 2.29 */
#include "petstore/rescuer.h"
#include "common/ids.h"
#include "petstore/clock.h"
#include "petstore/order_record.h"
#include "petstore/saga.h"
#include "petstore/v1/petstore.rpc.h"

#include <stdlib.h>
#include <string.h>

#define PER_PAGE 1000u
#define EVERY_MS_MIN 20
#define EVERY_MS_MAX 1000
/* The longest time between two checks of an order that waits for another
 * card. */
#define WAIT_MS_MAX 60000

#define STATE(name) PETSTORE__V1__ORDER_STATE__##name

/* An open order that the rescuer is watching. */
struct watched {
    char id[COMMON_ID_SIZE];
    uint64_t revision;
    int64_t due_ms; /* the monotonic time at which to rescue the order, unless
                       it changes first */
    bool warned;    /* a warning that the order can't proceed was logged */
};

/* The open orders, sorted by id as the store lists them. */
struct watch {
    struct watched *orders;
    size_t n_orders;
    size_t capacity;
};

struct shop_rescuer {
    struct shop_service *service;
    struct watch watch;
};

struct shop_rescuer *
shop_rescuer_new(struct shop_service *service)
{
    struct shop_rescuer *rescuer = calloc(1, sizeof(*rescuer));

    if (rescuer != NULL) {
        rescuer->service = service;
    }
    return rescuer;
}

void
shop_rescuer_free(struct shop_rescuer *rescuer)
{
    if (rescuer != NULL) {
        free(rescuer->watch.orders);
        free(rescuer);
    }
}

uint32_t
shop_rescuer_every_ms(const struct shop_service *service)
{
    int64_t every_ms = service->options.rescue_after_ms / 5;

    every_ms = every_ms < EVERY_MS_MIN ? EVERY_MS_MIN : every_ms;
    every_ms = every_ms > EVERY_MS_MAX ? EVERY_MS_MAX : every_ms;
    return (uint32_t)every_ms;
}

/* -- listing open orders --------------------------------------------------- */

static struct watched *
watch_add(struct watch *watch)
{
    if (watch->n_orders == watch->capacity) {
        size_t capacity = watch->capacity == 0 ? 64 : watch->capacity * 2;
        struct watched *orders =
            reallocarray(watch->orders, capacity, sizeof(*orders));

        if (orders == NULL) {
            return NULL;
        }
        watch->orders = orders;
        watch->capacity = capacity;
    }
    return &watch->orders[watch->n_orders++];
}

/* Return the entry for `id` in the previous scan, `before`, or NULL if it has
 * none. `*cursor` starts at 0 and only advances, so look ids up in ascending
 * order. */
static const struct watched *
watch_find(const struct watch *before, size_t *cursor, const char *id)
{
    const struct watched *order;

    while (*cursor < before->n_orders &&
           strcmp(before->orders[*cursor].id, id) < 0) {
        (*cursor)++;
    }
    if (*cursor == before->n_orders) {
        return NULL;
    }
    order = &before->orders[*cursor];
    return strcmp(order->id, id) == 0 ? order : NULL;
}

static bool
page_watch(const struct shop_rescuer *rescuer, const struct common_page *page,
           size_t *cursor, struct watch *next)
{
    int64_t due_ms =
        common_monotonic_ms() + rescuer->service->options.rescue_after_ms;
    size_t i;

    for (i = 0; i < page->n_records; i++) {
        const struct common_record *record = &page->records[i];
        const char *id = record->key + sizeof(SHOP_OPEN_PREFIX) - 1;
        const struct watched *known;
        struct watched *order;

        if (!common_id_ok(id)) {
            continue;
        }
        known = watch_find(&rescuer->watch, cursor, id);
        order = watch_add(next);
        if (order == NULL) {
            return false;
        }
        memcpy(order->id, id, sizeof(order->id));
        order->revision = record->revision;
        order->due_ms = known != NULL && known->revision == record->revision
                            ? known->due_ms
                            : due_ms;
        order->warned = known != NULL && known->warned;
    }
    return true;
}

/* Rebuild the list of open orders from the store. On failure, returns false and
 * keeps the old list. */
static bool
watch_renew(struct shop_rescuer *rescuer)
{
    struct common_span span = {
        .first = SHOP_OPEN_PREFIX, .keys_only = true, .limit = PER_PAGE};
    struct common_work *work =
        common_work_new(rescuer->service->store, NULL, "rescuer");
    struct watch next = {NULL, 0, 0};
    struct common_page page = {.more = true};
    int64_t sent_ms = shop_steady_ms(rescuer->service);
    size_t cursor = 0;
    bool ok = work != NULL;

    while (ok && page.more) {
        ok = common_scan(work, &span, NULL, &page) == RPCRT_OK &&
             page_watch(rescuer, &page, &cursor, &next);
        if (ok && page.more && page.n_records > 0) {
            span.after = page.records[page.n_records - 1].key;
        }
    }
    if (ok) {
        shop_clock_note(rescuer->service, work, &page, sent_ms);
        free(rescuer->watch.orders);
        rescuer->watch = next;
    } else {
        free(next.orders);
    }
    common_work_free(work);
    return ok;
}

/* -- rescuing an order ----------------------------------------------------- */

static void
log_order(const struct shop_saga *saga, enum rpcrt_log_level level,
          const char *why)
{
    const Petstore__Record__Order *order = shop_saga_order(saga);

    common_log_format(saga->service->log, level,
                      "order %s of call %s stood still: it is %s%s%s",
                      order->id, order->call_id,
                      petstore__v1__order_state__name(shop_saga_state(saga)),
                      why[0] == '\0' ? "" : " and can't go on yet: ", why);
}

/* Drive a stuck order as far as is possible now, cancelling it if it is
 * DECLINED. Logs when the order has finished, and warns once if it can't
 * proceed. */
static void
finish(struct shop_saga *saga, struct watched *watched)
{
    enum rpcrt_code code = RPCRT_OK;

    if (shop_saga_state(saga) == STATE(DECLINED)) {
        code = shop_saga_give_up(saga);
    }
    if (code == RPCRT_OK) {
        code = shop_saga_run(saga);
    }
    if (code == RPCRT_OK) {
        log_order(saga, RPCRT_LOG_INFO, "");
    } else if (code != RPCRT_ABORTED && !watched->warned) {
        log_order(saga, RPCRT_LOG_WARNING, saga->text);
        watched->warned = true;
    }
}

/* Return the milliseconds to wait for another card before checking the order
 * again, or 0 or less if the order should be rescued now. */
static int64_t
wait_ms(const struct shop_saga *saga)
{
    int64_t left_ms =
        shop_saga_state(saga) == STATE(DECLINED)
            ? shop_order_time_left_ms(saga->service, saga->work, &saga->order)
            : 0;

    return left_ms < WAIT_MS_MAX ? left_ms : WAIT_MS_MAX;
}

/* Reread an order that seems stuck, and finish it unless it has changed or
 * still waits for another card. The steps use a second work with the order's
 * call id, so that the logs link them to the purchase. */
static void
rescue(struct shop_rescuer *rescuer, struct watched *watched)
{
    struct shop_saga probe = {
        .service = rescuer->service,
        .work = common_work_new(rescuer->service->store, NULL, "rescuer")};
    struct shop_saga saga = {.service = rescuer->service};
    struct common_record open = {0};

    if (probe.work == NULL) {
        goto out;
    }
    /* The key's revision shows whether the order has advanced. The key has no
     * value, so the message type doesn't matter. */
    common_read(probe.work, shop_order_open_key(probe.work, watched->id),
                &petstore__record__kept__descriptor, &open);
    if (shop_saga_load(&probe, watched->id) != RPCRT_OK ||
        open.revision != watched->revision) {
        goto out;
    }
    if (wait_ms(&probe) > 0) {
        watched->due_ms = common_monotonic_ms() + wait_ms(&probe);
        goto out;
    }
    saga.payer.call_id = shop_saga_order(&probe)->call_id;
    saga.work =
        common_work_new(rescuer->service->store, NULL, saga.payer.call_id);
    saga.order = probe.order;
    if (saga.work != NULL) {
        finish(&saga, watched);
    }
out:
    common_work_free(saga.work);
    common_work_free(probe.work);
}

bool
shop_rescuer_tick(void *arg)
{
    struct shop_rescuer *rescuer = arg;
    bool listed = watch_renew(rescuer);
    size_t i;

    for (i = 0; listed && i < rescuer->watch.n_orders; i++) {
        struct watched *order = &rescuer->watch.orders[i];

        if (common_monotonic_ms() >= order->due_ms) {
            rescue(rescuer, order);
        }
    }
    return false;
}
