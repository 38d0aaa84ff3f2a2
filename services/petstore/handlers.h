/*
 * The handlers of the Petstore service, listed by file. handlers.c has their
 * table. In each handler, `self` is the struct shop_service.
 */
#ifndef PETSTORE_HANDLERS_H
#define PETSTORE_HANDLERS_H

#include "petstore/record.pb-c.h"
#include "petstore/service.h"
#include "petstore/v1/petstore.pb-c.h"

#include <rpcrt/ctx.h>

/* Register the handlers with `server`. Call this after shop_start(), and before
 * the server listens. `service` and everything it points to must outlive the
 * server. Returns the result of petstore_serve(). */
enum rpcrt_code shop_service_serve(struct rpcrt_server *server,
                                   struct shop_service *service);

#define HANDLER(name, request_name, reply_name)                                \
    enum rpcrt_code name(void *self, struct rpcrt_ctx *ctx,                    \
                         const Petstore__V1__##request_name##Request *request, \
                         Petstore__V1__##reply_name##Reply *reply)

/* users.c */
HANDLER(shop_users_register, Register, Register);
HANDLER(shop_users_login, Login, Login);
HANDLER(shop_users_logout, Logout, Logout);
HANDLER(shop_users_change_password, ChangePassword, ChangePassword);

/* staff.c */
HANDLER(shop_staff_remove, RemoveStaff, RemoveStaff);

/* pets.c, pet_list.c, pictures.c */
HANDLER(shop_pets_add, AddPet, AddPet);
HANDLER(shop_pets_update, UpdatePet, UpdatePet);
HANDLER(shop_pets_get, GetPet, GetPet);
HANDLER(shop_pets_remove, RemovePet, RemovePet);
HANDLER(shop_pets_list, ListPets, ListPets);
HANDLER(shop_pictures_get, GetPicture, GetPicture);
HANDLER(shop_pictures_set, SetPicture, SetPicture);

/* cart.c */
HANDLER(shop_cart_add, AddToCart, AddToCart);
HANDLER(shop_cart_remove, RemoveFromCart, RemoveFromCart);
HANDLER(shop_cart_get, GetCart, GetCart);

/* checkout.c: create an order from the cart, or retry a declined order with
 * another card, and drive the order (saga.h) until its payment is decided. */
HANDLER(shop_checkout, Checkout, Checkout);

/* orders.c. The handlers whose names end in "customer" let staff access any
 * customer's orders. */
HANDLER(shop_orders_get, GetOrder, GetOrder);
HANDLER(shop_orders_list, ListOrders, ListOrders);
HANDLER(shop_orders_cancel, CancelOrder, CancelOrder);
HANDLER(shop_orders_get_customer, GetOrder, GetOrder);
HANDLER(shop_orders_list_customer, ListCustomerOrders, ListOrders);
HANDLER(shop_orders_cancel_customer, CancelOrder, CancelOrder);

/* actors/purchase.c: the handlers for a shop with actors. They send the request
 * to the order's actor, and return its result. */
HANDLER(shop_actors_checkout, Checkout, Checkout);
HANDLER(shop_actors_cancel, CancelOrder, CancelOrder);
HANDLER(shop_actors_cancel_customer, CancelOrder, CancelOrder);

#undef HANDLER

/* Validate a CheckoutRequest against the rules in petstore.proto. Returns OK,
 * or an error that is set on `ctx`. Defined in checkout.c. */
enum rpcrt_code
shop_checkout_check(struct rpcrt_ctx *ctx,
                    const Petstore__V1__CheckoutRequest *request);
/* Check that `request` repeats the purchase that the idempotency record `once`
 * describes. Returns OK, or ALREADY_EXISTS, which is set on `ctx`. Defined in
 * checkout.c. */
enum rpcrt_code
shop_checkout_repeats(struct rpcrt_ctx *ctx,
                      const Petstore__V1__CheckoutRequest *request,
                      const Petstore__Record__Once *once);

#endif
