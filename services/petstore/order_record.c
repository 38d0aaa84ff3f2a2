#include "petstore/order_record.h"
#include "petstore/clock.h"
#include "petstore/money.h"
#include "petstore/text.h"
#include "petstore/v1/petstore.rpc.h"
#include "text/logfmt.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const char *
shop_order_key(struct common_work *work, const char *order_id)
{
    return common_work_format(work, "order/%s", order_id);
}

const char *
shop_order_open_key(struct common_work *work, const char *order_id)
{
    return common_work_format(work, SHOP_OPEN_PREFIX "%s", order_id);
}

const char *
shop_order_once_key(struct common_work *work, const char *user,
                    const char *idempotency_key)
{
    return common_work_format(work, "idem/%s/%s", user, idempotency_key);
}

const char *
shop_order_list_prefix(struct common_work *work, const char *user)
{
    return common_work_format(work, "orders/%s/", user);
}

const char *
shop_order_list_key(struct common_work *work,
                    const Petstore__Record__Order *order, int64_t position)
{
    return common_work_format(work, "orders/%s/%016" PRIx64 "/%s", order->user,
                              UINT64_MAX - (uint64_t)position, order->id);
}

const struct common_timeline shop_orders_by_id = {"order/", 12, 0};

int64_t
shop_order_next_position(struct shop_service *service, struct common_work *work)
{
    /* The newest position is found in the list of all orders. Without actors,
     * that list is the orders themselves, whose ids begin with their
     * positions. */
    static const struct common_timeline by_actors = {"orders/*/", 16,
                                                     UINT64_MAX};

    return common_sequence_next(&service->orders, work,
                                service->actors == NULL ? &shop_orders_by_id
                                                        : &by_actors,
                                shop_now_ms(service));
}

void
shop_order_read(struct common_work *work, const char *order_id,
                struct common_record *ret_record)
{
    common_read(work, shop_order_key(work, order_id),
                &petstore__record__order__descriptor, ret_record);
}

const Petstore__Record__Order *
shop_order_of(const struct common_record *record)
{
    return (const Petstore__Record__Order *)record->message;
}

/* -- the period for another card ------------------------------------------- */

void
shop_order_time_begin(const struct shop_service *service,
                      Petstore__Record__Order *order)
{
    if (order->pay_until_ms == 0) {
        order->pay_within_ms = service->options.pay_within_ms;
        order->pay_until_ms = shop_now_ms(service) + order->pay_within_ms;
        order->clock = shop_clock_name(service);
    }
}

int64_t
shop_order_time_ms(const struct shop_service *service,
                   const Petstore__Record__Order *order)
{
    return order->pay_within_ms != 0 || order->clock[0] != '\0'
               ? order->pay_within_ms
               : service->options.pay_within_ms;
}

static bool
has_declined_revision(const struct common_record *record)
{
    uint64_t revision = shop_order_of(record)->declined_revision;

    /* The saved revision may be too high if the store was restored from a
     * backup. */
    return revision != 0 && revision < record->revision;
}

void
shop_order_time_keep(const struct common_record *declined,
                     Petstore__Record__Order *next)
{
    if (has_declined_revision(declined)) {
        return;
    }
    next->declined_revision = declined->revision;
    if (shop_order_of(declined)->attempt > 1) {
        /* This isn't the first decline, so its age can't be used to check the
         * clock that started the period. */
        next->clock = "";
    }
}

int64_t
shop_order_time_left_ms(const struct shop_service *service,
                        const struct common_work *work,
                        const struct common_record *record)
{
    const Petstore__Record__Order *order = shop_order_of(record);
    bool has_first = has_declined_revision(record);
    const struct shop_period period = {
        .revision = has_first ? order->declined_revision : record->revision,
        .until_ms = order->pay_until_ms,
        .length_ms = shop_order_time_ms(service, order),
        /* A record may lack the revision of the first decline. A later
         * decline's age can't be used to check the writer's clock. */
        .writer = has_first || order->attempt == 1 ? order->clock : "",
        .patient = true};

    return shop_clock_left_ms(service, work, &period);
}

/* -- messages -------------------------------------------------------------- */

static Petstore__V1__OrderItem *
item_message(const struct shop_service *service, struct rpcrt_ctx *ctx,
             const Petstore__Record__Item *item)
{
    Petstore__V1__OrderItem *message = rpcrt_ctx_alloc(ctx, sizeof(*message));

    if (message == NULL) {
        return NULL;
    }
    petstore__v1__order_item__init(message);
    message->pet_id = item->pet_id;
    message->species = item->species;
    message->name = item->name;
    message->price = shop_money_make(service, ctx, item->price);
    return message->price == NULL ? NULL : message;
}

static bool
items_message(const struct shop_service *service, struct rpcrt_ctx *ctx,
              const Petstore__Record__Order *record,
              Petstore__V1__Order *message)
{
    size_t i;

    message->items =
        rpcrt_ctx_alloc(ctx, record->n_items * sizeof(*message->items));
    if (message->items == NULL) {
        return false;
    }
    for (i = 0; i < record->n_items; i++) {
        message->items[i] = item_message(service, ctx, record->items[i]);
        if (message->items[i] == NULL) {
            return false;
        }
    }
    message->n_items = record->n_items;
    return true;
}

Petstore__V1__Order *
shop_order_message(const struct shop_service *service, struct rpcrt_ctx *ctx,
                   const Petstore__Record__Order *record)
{
    Petstore__V1__Order *message = rpcrt_ctx_alloc(ctx, sizeof(*message));

    if (message == NULL) {
        return NULL;
    }
    petstore__v1__order__init(message);
    message->id = record->id;
    message->user = record->user;
    message->state = (Petstore__V1__OrderState)record->state;
    message->total = shop_money_make(service, ctx, record->total);
    message->attempts = record->attempt;
    message->payment_id = record->payment_id;
    message->card_last4 = record->card_last4;
    message->decline_reason = record->decline_reason;
    message->decline_message = record->decline_message;
    message->created_at_ms = record->created_at_ms;
    if (message->state == PETSTORE__V1__ORDER_STATE__DECLINED) {
        message->pay_until_ms = record->pay_until_ms;
    }
    if (message->total == NULL ||
        !items_message(service, ctx, record, message)) {
        return NULL;
    }
    return message;
}

void
shop_order_log(const struct shop_service *service,
               const Petstore__Record__Order *order)
{
    const struct common_log *log = service->log;
    char pets[160] = "";
    char text[512]; /* leaves space for the escapes in `pets` */
    struct rpcrt__logfmt line = {.text = text, .size = sizeof(text)};
    size_t i;

    if (log == NULL || log->level < RPCRT_LOG_DEBUG) {
        return;
    }
    for (i = 0; i < order->n_items; i++) {
        size_t size = strlen(pets);

        (void)snprintf(pets + size, sizeof(pets) - size, "%s%s",
                       i == 0 ? "" : ", ", order->items[i]->name);
    }
    pets[shop_text_whole_size(pets, strlen(pets))] = '\0';
    rpcrt__logfmt_add_text(&line, "order", order->id);
    rpcrt__logfmt_add(&line, " state=%s",
                      petstore__v1__order_state__name(
                          (Petstore__V1__OrderState)order->state));
    rpcrt__logfmt_add_text(&line, "pets", pets);
    common_log_fields((void *)(uintptr_t)log, RPCRT_LOG_DEBUG, text);
}
