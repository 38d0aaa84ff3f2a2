/*
 * The turns of a cart's actor.
 */
#include "petstore/actors/records.h"
#include "petstore/actors/types.h"

#include <string.h>

/* Write the cart's record as part of this turn, or delete it if the cart is
 * empty. */
static void
write_records(struct rpcrt_actor *actor, const Petstore__Record__Cart *cart)
{
    shop_record_put(
        actor, rpcrt_actor_format(actor, "cart/%s", rpcrt_actor_key(actor)),
        cart->n_pet_ids == 0 ? NULL : &cart->base);
}

static bool
is_same(const Petstore__Record__Cart *cart, const Petstore__Record__Cart *other)
{
    size_t n = other == NULL ? 0 : other->n_pet_ids;
    size_t i = 0;

    while (i < n && i < cart->n_pet_ids &&
           strcmp(cart->pet_ids[i], other->pet_ids[i]) == 0) {
        i++;
    }
    return i == n && i == cart->n_pet_ids;
}

static enum rpcrt_code
change(struct rpcrt_actor *actor, Petstore__Record__Cart *cart,
       const Petstore__Actors__CartChange *request,
       Petstore__Actors__Done *reply)
{
    (void)reply;
    if (is_same(cart, request->after)) {
        return RPCRT_OK; /* a repeat of a change that was applied */
    }
    if (!is_same(cart, request->before)) {
        return rpcrt_actor_refuse(actor, RPCRT_ABORTED, "CHANGED",
                                  "the cart has changed meanwhile");
    }
    cart->pet_ids = request->after == NULL ? NULL : request->after->pet_ids;
    cart->n_pet_ids = request->after == NULL ? 0 : request->after->n_pet_ids;
    cart->pet_names = request->after == NULL ? NULL : request->after->pet_names;
    cart->n_pet_names =
        request->after == NULL ? 0 : request->after->n_pet_names;
    write_records(actor, cart);
    return RPCRT_OK;
}

static bool
has(const Petstore__Record__Cart *cart, const char *pet_id)
{
    size_t i = 0;

    while (i < cart->n_pet_ids && strcmp(cart->pet_ids[i], pet_id) != 0) {
        i++;
    }
    return i < cart->n_pet_ids;
}

static enum rpcrt_code
ordered(struct rpcrt_actor *actor, Petstore__Record__Cart *cart,
        const Petstore__Record__Cart *request, Petstore__Actors__Done *reply)
{
    bool has_names = cart->n_pet_names == cart->n_pet_ids;
    size_t n = 0;
    size_t i;

    (void)reply;
    for (i = 0; i < cart->n_pet_ids; i++) {
        if (!has(request, cart->pet_ids[i])) {
            if (has_names) {
                cart->pet_names[n] = cart->pet_names[i];
            }
            cart->pet_ids[n++] = cart->pet_ids[i];
        }
    }
    cart->n_pet_ids = n;
    cart->n_pet_names = has_names ? n : 0;
    write_records(actor, cart);
    return RPCRT_OK;
}

static enum rpcrt_code
keeps(struct rpcrt_actor *actor, Petstore__Record__Cart *cart,
      const Petstore__Record__Kept *request, Petstore__Actors__Done *reply)
{
    if (cart->kept_order_id[0] != '\0' &&
        strcmp(cart->kept_order_id, request->order_id) != 0) {
        shop_order_release_tell(actor, cart->kept_order_id, reply);
    }
    cart->kept_order_id = request->order_id;
    return RPCRT_OK;
}

const struct shop_cart_actor shop_cart_turns = {
    .change = change,
    .ordered = ordered,
    .keeps = keeps,
};
