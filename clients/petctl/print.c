/*
 * Prints pets, orders and carts, as tables or as JSON.
 */
#include "petctl/petctl.h"

#include <stdio.h>
#include <string.h>

/* -- tables ---------------------------------------------------------------- */

static void
text_add(const char *text)
{
    output_table_bytes((const uint8_t *)text, strlen(text));
}

/* Add a table row with `name` and `text`, unless `text` is empty. */
static void
row_add(const char *name, const char *text)
{
    if (text[0] != '\0') {
        output_table_text(name);
        text_add(text);
    }
}

static void
print_pet(const Petstore__V1__Pet *pet)
{
    char price[MONEY_AMOUNT_SIZE];

    MONEY_SHOW(pet->price, price);
    output_table_begin("WHAT IS");
    row_add("pet", pet->id);
    row_add("species", pet->species);
    row_add("name", pet->name);
    row_add("price", price);
    row_add("status", petstore__v1__pet_status__name(pet->status));
    row_add("description", pet->description);
}

/* Start a table of an order's details, with one row for each detail and each
 * pet. */
static void
print_order(const Petstore__V1__Order *order)
{
    char text[MONEY_AMOUNT_SIZE];
    char pet[512];
    size_t i;

    output_table_begin("WHAT IS");
    row_add("order", order->id);
    row_add("state", petstore__v1__order_state__name(order->state));
    row_add("customer", order->user);
    output_time(order->created_at_ms, text);
    row_add("made", text);
    for (i = 0; i < order->n_items; i++) {
        const Petstore__V1__OrderItem *item = order->items[i];

        MONEY_SHOW(item->price, text);
        (void)snprintf(pet, sizeof(pet), "%s, %s, %s", item->name,
                       item->species, text);
        row_add("pet", pet);
    }
    MONEY_SHOW(order->total, text);
    row_add("total", text);
    if (order->refunded != NULL) {
        MONEY_SHOW(order->refunded, text);
        row_add("refunded", text);
    }
    row_add("card", order->card_last4);
    row_add("payment", order->payment_id);
    row_add("declined", order->decline_reason);
    row_add("because", order->decline_message);
    if (order->state == PETSTORE__V1__ORDER_STATE__DECLINED) {
        output_time(order->pay_until_ms, text);
        row_add("pay until", text);
    }
}

void
petctl_pet_row(const void *item)
{
    const Petstore__V1__Pet *pet = item;
    char price[MONEY_AMOUNT_SIZE];

    MONEY_SHOW(pet->price, price);
    text_add(pet->id);
    text_add(pet->species);
    text_add(pet->name);
    output_table_text(price);
    output_table_text(petstore__v1__pet_status__name(pet->status));
}

/* -- calls ----------------------------------------------------------------- */

void
petctl_removed_tell(const struct cli *cli, const Petstore__V1__Cart *cart)
{
    for (size_t i = 0; i < cart->n_removed_pets; i++) {
        const Petstore__V1__RemovedPet *pet = cart->removed_pets[i];
        char name[512];

        (void)snprintf(name, sizeof(name), "%s",
                       pet->name[0] != '\0' ? pet->name : pet->id);
        output_plain(name);
        (void)cli_fail(cli, "%s is no longer for sale, and has left your cart",
                       name);
    }
}

static int
print_cart(const struct cli *cli, const Petstore__V1__Cart *cart)
{
    char total[MONEY_AMOUNT_SIZE];
    int exit_code;
    size_t i;

    output_table_begin(PETCTL_PET_HEADINGS);
    for (i = 0; i < cart->n_pets; i++) {
        petctl_pet_row(cart->pets[i]);
    }
    exit_code = cli_table_end(cli, 0);
    MONEY_SHOW(cart->total, total);
    (void)printf("total %s\n", total);
    return exit_code;
}

int
petctl_print(const struct cli *cli, const void *thing)
{
    const ProtobufCMessage *message = thing;

    if (message->descriptor == &petstore__v1__cart__descriptor) {
        /* If this fails, checkout refuses and says why. */
        (void)petctl_total_save(cli, PETCTL_SHOWN,
                                ((const Petstore__V1__Cart *)thing)->total);
        petctl_removed_tell(cli, thing);
    }
    if (cli->json) {
        output_json_message(message);
        return 0;
    }
    if (message->descriptor == &petstore__v1__cart__descriptor) {
        return print_cart(cli, thing);
    }
    if (message->descriptor == &petstore__v1__pet__descriptor) {
        print_pet(thing);
    } else {
        print_order(thing);
    }
    return cli_table_end(cli, 0);
}

int
petctl_call(struct cli *cli, const struct rpcrt_method *method,
            const ProtobufCMessage *request)
{
    int exit_code = 0;
    const void *thing = cli_invoke(cli, method, request, &exit_code);

    return thing == NULL ? exit_code : petctl_print(cli, thing);
}
