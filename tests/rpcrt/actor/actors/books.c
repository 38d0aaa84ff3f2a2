/*
 * Twice the same: from each order to what it has, and from each pet to its order.
 */
#include "tests/rpcrt/actor/actors/books.h"

#include <string.h>

static const Shop__OrderState *
order_of(const struct books *books, const char *key)
{
    return books->ask(books->arg, &order_rpc, ORDER_METHOD_GET, key);
}

static const Shop__PetState *
pet_of(const struct books *books, const char *key)
{
    return books->ask(books->arg, &pet_rpc, PET_METHOD_GET, key);
}

static bool
has_item(Shop__Item *const *items, size_t n_items, const char *pet_id)
{
    size_t i;

    for (i = 0; i < n_items; i++) {
        if (strcmp(items[i]->pet_id, pet_id) == 0) {
            return true;
        }
    }
    return false;
}

static const char *
check_paid(const struct books *books, const struct purchase *purchase,
           const Shop__OrderState *order, const Bank__PaymentState *payment)
{
    const Shop__CustomerState *customer = books->ask(
        books->arg, &customer_rpc, CUSTOMER_METHOD_GET, purchase->customer);
    int64_t total = 0;
    size_t i;

    for (i = 0; i < order->n_items; i++) {
        const char *pet_id = order->items[i]->pet_id;

        total += order->items[i]->price;
        if (strcmp(pet_of(books, pet_id)->order, purchase->order) != 0) {
            return "an order is paid, and its pet is not its own";
        }
        if (has_item(customer->cart, customer->n_cart, pet_id)) {
            return "what was bought is still in the cart";
        }
    }
    if (payment->step != BANK__PAYMENT_STATE__STEP__CAPTURED ||
        payment->captured != total) {
        return "an order is paid, and the money was not taken, or not once";
    }
    return NULL;
}

static const char *
check_purchase(const struct books *books, const struct purchase *purchase)
{
    const Shop__OrderState *order = order_of(books, purchase->order);
    const Bank__PaymentState *payment =
        books->ask(books->arg, &bank_payment_rpc, BANK_PAYMENT_METHOD_GET,
                   purchase->order);
    bool is_paid = order->step == SHOP__ORDER_STATE__STEP__PAID;

    if (purchase->told == TOLD_NOTHING) {
        return "a customer waits for ever";
    }
    if (is_paid != (purchase->told == TOLD_PAID)) {
        return "a customer was not told the truth";
    }
    if (is_paid) {
        return check_paid(books, purchase, order, payment);
    }
    if (order->step != SHOP__ORDER_STATE__STEP__NEW &&
        order->step != SHOP__ORDER_STATE__STEP__CANCELLED) {
        return "an order is never decided";
    }
    if (payment->step == BANK__PAYMENT_STATE__STEP__AUTHORIZED ||
        payment->step == BANK__PAYMENT_STATE__STEP__CAPTURED) {
        return "money is held or taken for an order that is not paid";
    }
    return NULL;
}

static const char *
check_pet(const struct books *books, const char *pet_id)
{
    const Shop__PetState *pet = pet_of(books, pet_id);
    const Shop__OrderState *order;

    if (pet->order[0] == '\0') {
        return NULL;
    }
    order = order_of(books, pet->order);
    if (order->step != SHOP__ORDER_STATE__STEP__PAID ||
        !has_item(order->items, order->n_items, pet_id)) {
        return "a pet is kept for an order that is not paid";
    }
    return NULL;
}

const char *
books_check(const struct books *books)
{
    const char *wrong = NULL;
    size_t i;

    for (i = 0; i < books->n_purchases && wrong == NULL; i++) {
        wrong = check_purchase(books, &books->purchases[i]);
    }
    for (i = 0; i < books->n_pets && wrong == NULL; i++) {
        wrong = check_pet(books, books->pets[i]);
    }
    return wrong;
}
