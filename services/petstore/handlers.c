/*
 * The table that maps each method of Petstore to its handler.
 */
#include "petstore/handlers.h"
#include "petstore/v1/petstore.server.h"

static const struct petstore_service handlers = {
    .register_ = shop_users_register,
    .login = shop_users_login,
    .logout = shop_users_logout,
    .add_pet = shop_pets_add,
    .update_pet = shop_pets_update,
    .get_pet = shop_pets_get,
    .list_pets = shop_pets_list,
    .remove_pet = shop_pets_remove,
    .add_to_cart = shop_cart_add,
    .remove_from_cart = shop_cart_remove,
    .get_cart = shop_cart_get,
    .checkout = shop_checkout,
    .get_order = shop_orders_get,
    .list_orders = shop_orders_list,
    .cancel_order = shop_orders_cancel,
    .get_customer_order = shop_orders_get_customer,
    .list_customer_orders = shop_orders_list_customer,
    .cancel_customer_order = shop_orders_cancel_customer,
    .get_picture = shop_pictures_get,
    .set_picture = shop_pictures_set,
    .change_password = shop_users_change_password,
    .remove_staff = shop_staff_remove,
};

enum rpcrt_code
shop_service_serve(struct rpcrt_server *server, struct shop_service *service)
{
    static struct petstore_service by_actors;

    if (service->actors == NULL) {
        return petstore_serve(server, &handlers, service);
    }
    by_actors = handlers;
    by_actors.checkout = shop_actors_checkout;
    by_actors.cancel_order = shop_actors_cancel;
    by_actors.cancel_customer_order = shop_actors_cancel_customer;
    return petstore_serve(server, &by_actors, service);
}
