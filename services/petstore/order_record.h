/*
 * Orders in the store: their keys, reading them, and converting them to the
 * messages of petstore.proto. The saga or the order's actor changes them.
 */
#ifndef PETSTORE_ORDER_RECORD_H
#define PETSTORE_ORDER_RECORD_H

#include "petstore/record.pb-c.h"
#include "petstore/service.h"
#include "petstore/v1/petstore.pb-c.h"

#define SHOP_OPEN_PREFIX "open/"

/* Return the key of an order, of its entry among the open orders, or of an
 * idempotency record. The key is allocated from `work`. If out of memory, these
 * functions return NULL and fail the work. */
const char *shop_order_key(struct common_work *work, const char *order_id);
const char *shop_order_open_key(struct common_work *work, const char *order_id);
const char *shop_order_once_key(struct common_work *work, const char *user,
                                const char *idempotency_key);
/* Return the key prefix of a user's list of orders. */
const char *shop_order_list_prefix(struct common_work *work, const char *user);
/* Return the key of `order` in its user's list, where the highest `position`,
 * the newest order, sorts first. */
const char *shop_order_list_key(struct common_work *work,
                                const Petstore__Record__Order *order,
                                int64_t position);

/* The orders as a list. Their ids begin with their positions. */
extern const struct common_timeline shop_orders_by_id;

/* Return a new order's position in the lists: the current time, raised if
 * necessary above earlier positions (see common/sequence.h). If the store can't
 * be read, `work` is left failed. */
int64_t shop_order_next_position(struct shop_service *service,
                                 struct common_work *work);

/* Queue a read of an order for the next common_read_now() on `work`. */
void shop_order_read(struct common_work *work, const char *order_id,
                     struct common_record *ret_record);

/* Return the order in a record that has been read, or NULL if it doesn't
 * exist. */
const Petstore__Record__Order *
shop_order_of(const struct common_record *record);

/* Convert a stored order to a reply message, allocated from `ctx`. The message
 * borrows the strings of `record`. Returns NULL if out of memory. */
Petstore__V1__Order *shop_order_message(const struct shop_service *service,
                                        struct rpcrt_ctx *ctx,
                                        const Petstore__Record__Order *record);

/* Log an order's current state at debug level: order="..." state=PAID
 * pets="Miso, Button". */
void shop_order_log(const struct shop_service *service,
                    const Petstore__Record__Order *order);

/* Start the period in which the customer may try another card, unless an
 * earlier decline has started it. Further cards don't extend the pets'
 * reservation. */
void shop_order_time_begin(const struct shop_service *service,
                           Petstore__Record__Order *order);

/* Record in `next`, the attempt that follows the `declined` order, when the
 * period for another card began, so that the period doesn't restart. */
void shop_order_time_keep(const struct common_record *declined,
                          Petstore__Record__Order *next);

/* Return the length of the period in which the customer may try another card,
 * in milliseconds. */
int64_t shop_order_time_ms(const struct shop_service *service,
                           const Petstore__Record__Order *order);

/* Return the milliseconds left to try another card, or 0 or less if the time is
 * over. `record` is a DECLINED order that `work` has read. */
int64_t shop_order_time_left_ms(const struct shop_service *service,
                                const struct common_work *work,
                                const struct common_record *record);

#endif
