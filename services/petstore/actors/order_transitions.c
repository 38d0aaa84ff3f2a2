/*
 * Moves an order's actor from state to state, and writes its records. See
 * order.h.
 */
#include "petstore/actors/records.h"
#include "petstore/actors/order.h"
#include "petstore/clock.h"
#include "petstore/order_record.h"
#include "petstore/payment_request.h"

#include "payment/v1/payment.actor.h"

#include <inttypes.h>

Petstore__V1__OrderState
shop_order_target_state(const Petstore__Actors__OrderState *order)
{
    return (Petstore__V1__OrderState)(order->next != 0 ? order->next
                                                       : order->order->state);
}

bool
shop_order_is_idle(const Petstore__Actors__OrderState *order)
{
    return order->next == 0 &&
           shop_state_is_idle(shop_order_target_state(order));
}

void
shop_order_reply_waiters(struct rpcrt_actor *actor,
                         const Petstore__Actors__OrderState *order)
{
    Petstore__Actors__PayReply reply = PETSTORE__ACTORS__PAY_REPLY__INIT;

    reply.order = order->order;
    reply.lacks_card = order->lacks_card;
    shop_order_pay_answer(actor, "", &reply);
    shop_order_cancel_answer(actor, "", &reply);
}

void
shop_order_check_later(struct rpcrt_actor *actor,
                       const Petstore__Actors__OrderState *order,
                       int64_t delay_ms)
{
    Petstore__Actors__LookRequest look = PETSTORE__ACTORS__LOOK_REQUEST__INIT;

    look.step = order->step;
    shop_order_look_after(actor, delay_ms < 0 ? 0 : (uint32_t)delay_ms, &look);
}

int64_t
shop_order_count_time(const struct rpcrt_actor *actor,
                      Petstore__Actors__OrderState *order)
{
    const struct shop_service *service = rpcrt_actor_self(actor);
    int64_t now_ms = shop_steady_ms(service);

    if (order->counted_ms != 0 && order->counted_by == shop_clock_id(service)) {
        order->waited_ms += now_ms - order->counted_ms;
    }
    order->counted_ms = now_ms;
    order->counted_by = shop_clock_id(service);
    return shop_order_time_ms(service, order->order) - order->waited_ms;
}

/* The order checks at least every `rescue_after_ms`, so that little of the
 * counted time is lost if its process dies. */
void
shop_order_await_card(struct rpcrt_actor *actor,
                      Petstore__Actors__OrderState *order)
{
    const struct shop_service *service = rpcrt_actor_self(actor);
    int64_t left_ms = shop_order_count_time(actor, order);
    int64_t most_ms = service->options.rescue_after_ms;

    shop_order_check_later(actor, order, left_ms < most_ms ? left_ms : most_ms);
}

/* The idempotency key is also used as the receiver's key, so that no payment
 * call is queued behind another. */
void
shop_order_ask(struct rpcrt_actor *actor,
               const Petstore__Actors__OrderState *order)
{
    Petstore__V1__OrderState state =
        (Petstore__V1__OrderState)order->order->state;
    struct shop_payment_request request;

    if (state == STATE(REFUNDING) && order->order->payment_id[0] == '\0') {
        /* A stored order may be in this state without a payment id. Use Void,
         * which needs only the key. */
        state = STATE(CANCELLING);
    }
    if (!shop_payment_request(order->order, state, &request)) {
        return;
    }
    if (state == STATE(CAPTURING)) {
        payment_capture_ask(actor, request.key, &request.capture, 0);
    } else if (state == STATE(CANCELLING)) {
        payment_void_ask(actor, request.key, &request.void_, 0);
    } else {
        payment_refund_ask(actor, request.key, &request.refund, 0);
    }
}

/* -- records --------------------------------------------------------------- */

/* Add the order to the list of `user`, or to the list of all orders for "*". */
static void
list_put(struct rpcrt_actor *actor, const char *user,
         const Petstore__Actors__OrderState *state)
{
    const Petstore__Record__Order *order = state->order;
    int64_t position =
        state->position != 0 ? state->position : order->created_at_ms;

    shop_record_put_key(
        actor,
        rpcrt_actor_format(actor, "orders/%s/%016" PRIx64 "/%s", user,
                           UINT64_MAX - (uint64_t)position, order->id),
        true);
}

static void
write_records(struct rpcrt_actor *actor,
              const Petstore__Actors__OrderState *state)
{
    const Petstore__Record__Order *order = state->order;

    shop_record_put(actor, rpcrt_actor_format(actor, "order/%s", order->id),
                    &order->base);
    shop_record_put_key(
        actor, rpcrt_actor_format(actor, "open/%s", order->id),
        shop_order_open((Petstore__V1__OrderState)order->state));
    if (state->step == 1) {
        list_put(actor, order->user, state);
        list_put(actor, "*", state);
    }
    if (order->state == STATE(AUTHORIZING) || order->state == STATE(DECLINED)) {
        shop_record_put(actor,
                        rpcrt_actor_format(actor, "idem/%s/%s", order->user,
                                           state->once_key),
                        &state->once->base);
    }
}

/* -- transitions ----------------------------------------------------------- */

/* Enter the state `next` once no replies are awaited: write the order's
 * records, and start the new state's action. */
static void
enter(struct rpcrt_actor *actor, Petstore__Actors__OrderState *order)
{
    const struct shop_service *service = rpcrt_actor_self(actor);
    Petstore__Record__Kept kept = PETSTORE__RECORD__KEPT__INIT;

    order->order->state = order->next;
    order->next = 0;
    order->asks_again = false;
    order->step++;
    write_records(actor, order);
    shop_order_log(service, order->order);
    switch ((int)order->order->state) {
    case STATE(AUTHORIZING):
        shop_order_check_later(actor, order, service->options.rescue_after_ms);
        break;
    case STATE(DECLINED):
        kept.order_id = order->order->id;
        shop_cart_keeps_tell(actor, order->order->user, &kept);
        shop_order_reply_waiters(actor, order);
        shop_order_await_card(actor, order);
        break;
    case STATE(CAPTURING):
    case STATE(CANCELLING):
    case STATE(REFUNDING):
        shop_order_ask(actor, order);
        break;
    default:
        shop_order_reply_waiters(actor, order);
        break;
    }
}

void
shop_order_begin(struct rpcrt_actor *actor, Petstore__Actors__OrderState *order)
{
    order->next = STATE(AUTHORIZING);
    order->lacks_card = true;
    enter(actor, order);
}

bool
shop_order_apply_event(struct rpcrt_actor *actor,
                       Petstore__Actors__OrderState *order,
                       enum shop_event event)
{
    Petstore__Actors__Settlement settlement =
        PETSTORE__ACTORS__SETTLEMENT__INIT;
    Petstore__V1__OrderState now = shop_order_target_state(order);
    Petstore__V1__OrderState next;
    size_t i;

    if (!shop_order_next(now, event, &next)) {
        return false;
    }
    order->next = (uint32_t)next;
    settlement.status = (uint32_t)shop_order_pets(next);
    for (i = 0; i < order->order->n_items &&
                shop_order_pets(next) != shop_order_pets(now);
         i++) {
        shop_pet_settle_ask(actor, order->order->items[i]->pet_id, &settlement,
                            0);
        order->awaited++;
    }
    if (order->awaited == 0) {
        enter(actor, order);
    }
    return true;
}

void
shop_order_on_reply(struct rpcrt_actor *actor,
                    Petstore__Actors__OrderState *order)
{
    if (--order->awaited == 0 && order->next != 0) {
        enter(actor, order);
    }
}
