#include "petstore/cart.h"

#include "petstore/handlers.h"
#include "common/store.h"
#include "petstore/actors/client.h"
#include "petstore/money.h"
#include "petstore/pet_fields.h"
#include "petstore/pet_record.h"
#include "petstore/reject.h"
#include "petstore/session.h"

#include <string.h>

/* The state of one cart call: the cart's record as it was read, and its
 * pets. */
struct cart {
    const struct shop_service *service;
    struct rpcrt_ctx *ctx;
    struct common_work *work;
    struct shop_user user;
    struct common_record record;
    const char *pet_id; /* the pet in the request; NULL for GetCart */
    struct common_record pet_record;
    struct common_record pets[SHOP_CART_MAX];
    size_t n_pets;
    Petstore__V1__RemovedPet removed[SHOP_CART_MAX];
    size_t n_removed;
};

void
shop_cart_read(struct common_work *work, const char *user,
               struct common_record *ret_record)
{
    common_read(work, common_work_format(work, "cart/%s", user),
                &petstore__record__cart__descriptor, ret_record);
}

const Petstore__Record__Cart *
shop_cart_of(const struct common_record *record)
{
    return (const Petstore__Record__Cart *)record->message;
}

/* -- shared steps ---------------------------------------------------------- */

static enum rpcrt_code
user_find(struct cart *cart)
{
    return shop_session_check(cart->service, cart->ctx, cart->work, false,
                              &cart->user);
}

/* Run `fn`, which reads or changes the caller's cart, and retry it after a
 * conflict. Returns the last result of `fn`, or RESOURCE_EXHAUSTED if the
 * cart's `work` couldn't be allocated. */
static enum rpcrt_code
cart_do(struct cart *cart, common_try_fn *fn)
{
    unsigned tries = 0;
    enum rpcrt_code code;

    if (cart->work == NULL) {
        return rpcrt_ctx_no_memory(cart->ctx);
    }
    if (cart->pet_id != NULL && cart->service->actors == NULL) {
        return common_work_try(cart->work, fn, cart);
    }
    do {
        /* This loop reads fresh records instead of the cache: GetCart commits
         * nothing that would detect a stale record, and an actor's change can't
         * be undone. */
        code = fn(cart);
    } while (code == RPCRT_ABORTED && common_retry(cart->ctx, &tries));
    return code;
}

/* Read the pets that the cart `record` lists into `cart->pets`, and note those
 * that were removed from the shop in `cart->removed`. On failure, the error is
 * set on the call. */
static enum rpcrt_code
pets_read(struct cart *cart, const Petstore__Record__Cart *record)
{
    size_t n = record->n_pet_ids;
    size_t i;

    if (n > SHOP_CART_MAX) {
        return rpcrt_ctx_fail(cart->ctx, RPCRT_DATA_LOSS,
                              "the cart of '%s' has %zu pets", cart->user.name,
                              n);
    }
    for (i = 0; i < n; i++) {
        shop_pet_read(cart->work, record->pet_ids[i], &cart->pets[i]);
    }
    if (common_read_now(cart->work) != RPCRT_OK) {
        return common_work_fail(cart->work, cart->ctx);
    }
    for (i = 0; i < n; i++) {
        if (cart->pets[i].message != NULL) {
            cart->pets[cart->n_pets++] = cart->pets[i];
        } else {
            Petstore__V1__RemovedPet *pet = &cart->removed[cart->n_removed++];

            petstore__v1__removed_pet__init(pet);
            pet->id = record->pet_ids[i];
            pet->name = record->n_pet_names == n ? record->pet_names[i] : "";
        }
    }
    return RPCRT_OK;
}

/* Read the caller's cart and its pets and, if `with_pet` is set, the pet in the
 * request. This takes at most two round trips, or one for an empty cart. */
static enum rpcrt_code
cart_read(struct cart *cart, bool with_pet)
{
    const Petstore__Record__Cart *record;

    cart->n_pets = 0;
    cart->n_removed = 0;
    shop_cart_read(cart->work, cart->user.name, &cart->record);
    if (with_pet) {
        shop_pet_read(cart->work, cart->pet_id, &cart->pet_record);
    }
    if (common_read_now(cart->work) != RPCRT_OK) {
        return common_work_fail(cart->work, cart->ctx);
    }
    record = shop_cart_of(&cart->record);
    return record == NULL || record->n_pet_ids == 0 ? RPCRT_OK
                                                    : pets_read(cart, record);
}

/* Return the index of the pet `id` in the cart, or `n_pets` if it isn't
 * there. */
static size_t
cart_find(const struct cart *cart, const char *id)
{
    size_t i = 0;

    while (i < cart->n_pets &&
           strcmp(shop_pet_of(&cart->pets[i])->id, id) != 0) {
        i++;
    }
    return i;
}

static bool
cart_has_removed(const struct cart *cart, const char *id)
{
    size_t i = 0;

    while (i < cart->n_removed && strcmp(cart->removed[i].id, id) != 0) {
        i++;
    }
    return i < cart->n_removed;
}

/* Save `cart->pets` as the user's cart. Returns ABORTED if the stored cart has
 * changed since it was read. */
static enum rpcrt_code
cart_commit(struct cart *cart)
{
    Petstore__Record__Cart record = PETSTORE__RECORD__CART__INIT;
    const char *ids[SHOP_CART_MAX];
    const char *names[SHOP_CART_MAX];
    size_t i;

    for (i = 0; i < cart->n_pets; i++) {
        ids[i] = shop_pet_of(&cart->pets[i])->id;
        names[i] = shop_pet_of(&cart->pets[i])->name;
    }
    record.pet_ids = ids;
    record.n_pet_ids = cart->n_pets;
    record.pet_names = names;
    record.n_pet_names = cart->n_pets;
    if (cart->service->actors != NULL) {
        return shop_actor_change_cart(cart->service, cart->ctx, cart->user.name,
                                      shop_cart_of(&cart->record), &record);
    }
    common_expect(cart->work, &cart->record);
    common_put(cart->work, cart->record.key, &record.base);
    return common_commit(cart->work) == RPCRT_OK
               ? RPCRT_OK
               : common_work_fail(cart->work, cart->ctx);
}

/* Copy `cart->removed` into the reply. Returns false if memory runs out. */
static bool
removed_reply(const struct cart *cart, Petstore__V1__Cart *message)
{
    size_t i;

    if (cart->n_removed == 0) {
        return true;
    }
    message->removed_pets = rpcrt_ctx_alloc(
        cart->ctx, SHOP_CART_MAX * sizeof(*message->removed_pets));
    if (message->removed_pets == NULL) {
        return false;
    }
    for (i = 0; i < cart->n_removed; i++) {
        message->removed_pets[i] = rpcrt_ctx_copy(cart->ctx, &cart->removed[i],
                                                  sizeof(cart->removed[i]));
        if (message->removed_pets[i] == NULL) {
            return false;
        }
        message->n_removed_pets++;
    }
    return true;
}

static enum rpcrt_code
cart_reply(const struct cart *cart, Petstore__V1__Cart **ret_cart)
{
    Petstore__V1__Cart *message = rpcrt_ctx_alloc(cart->ctx, sizeof(*message));
    int64_t total = 0;
    size_t i;

    if (message == NULL) {
        return rpcrt_ctx_no_memory(cart->ctx);
    }
    petstore__v1__cart__init(message);
    message->pets =
        rpcrt_ctx_alloc(cart->ctx, SHOP_CART_MAX * sizeof(*message->pets));
    if (message->pets == NULL || !removed_reply(cart, message)) {
        return rpcrt_ctx_no_memory(cart->ctx);
    }
    for (i = 0; i < cart->n_pets; i++) {
        const Petstore__Record__Pet *pet = shop_pet_of(&cart->pets[i]);

        message->pets[i] = shop_pet_message(cart->service, cart->ctx, pet);
        if (message->pets[i] == NULL) {
            return rpcrt_ctx_no_memory(cart->ctx);
        }
        message->n_pets++;
        total +=
            pet->status == PETSTORE__V1__PET_STATUS__AVAILABLE ? pet->price : 0;
    }
    message->total = shop_money_make(cart->service, cart->ctx, total);
    *ret_cart = message;
    return message->total == NULL ? rpcrt_ctx_no_memory(cart->ctx) : RPCRT_OK;
}

/* Serve a cart call: run `fn`, and on success return the resulting cart in
 * `ret_cart`. */
static enum rpcrt_code
cart_serve(void *self, struct rpcrt_ctx *ctx, const char *pet_id,
           common_try_fn *fn, Petstore__V1__Cart **ret_cart)
{
    struct cart cart = {.service = self, .ctx = ctx, .pet_id = pet_id};
    enum rpcrt_code code;

    cart.work = common_work_new(cart.service->store, ctx, NULL);
    common_work_use_cache(cart.work);
    code = cart_do(&cart, fn);
    if (code == RPCRT_OK) {
        code = cart_reply(&cart, ret_cart);
    }
    common_work_free(cart.work);
    return code;
}

/* -- AddToCart ------------------------------------------------------------- */

static enum rpcrt_code
pet_check(const struct cart *cart)
{
    const Petstore__Record__Pet *pet = shop_pet_of(&cart->pet_record);

    if (pet == NULL) {
        return shop_reject_pet_unknown(cart->ctx, cart->pet_id);
    }
    if (pet->status != PETSTORE__V1__PET_STATUS__AVAILABLE) {
        return shop_reject(cart->ctx, RPCRT_FAILED_PRECONDITION,
                           PET_NOT_AVAILABLE, "the pet '%s' is not available",
                           cart->pet_id);
    }
    if (cart->n_pets >= SHOP_CART_MAX) {
        return shop_reject(cart->ctx, RPCRT_RESOURCE_EXHAUSTED, CART_FULL,
                           "the cart has %u pets: it is full", SHOP_CART_MAX);
    }
    return RPCRT_OK;
}

static enum rpcrt_code
add_try(void *arg)
{
    struct cart *cart = arg;
    enum rpcrt_code code = user_find(cart);

    if (code == RPCRT_OK && !shop_pet_id_ok(cart->pet_id)) {
        code = shop_reject_pet_unknown(cart->ctx, cart->pet_id);
    }
    if (code == RPCRT_OK) {
        code = cart_read(cart, true);
    }
    if (code != RPCRT_OK || cart_find(cart, cart->pet_id) < cart->n_pets) {
        return code;
    }
    code = pet_check(cart);
    if (code != RPCRT_OK) {
        return code;
    }
    cart->pets[cart->n_pets++] = cart->pet_record;
    return cart_commit(cart);
}

enum rpcrt_code
shop_cart_add(void *self, struct rpcrt_ctx *ctx,
              const Petstore__V1__AddToCartRequest *request,
              Petstore__V1__AddToCartReply *reply)
{
    return cart_serve(self, ctx, request->pet_id, add_try, &reply->cart);
}

/* -- RemoveFromCart -------------------------------------------------------- */

static enum rpcrt_code
remove_try(void *arg)
{
    struct cart *cart = arg;
    enum rpcrt_code code = user_find(cart);
    size_t at;

    if (code == RPCRT_OK) {
        code = cart_read(cart, false);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    at = cart_find(cart, cart->pet_id);
    if (at == cart->n_pets) {
        return cart_has_removed(cart, cart->pet_id) ? cart_commit(cart)
                                                    : RPCRT_OK;
    }
    cart->n_pets--;
    memmove(&cart->pets[at], &cart->pets[at + 1],
            (cart->n_pets - at) * sizeof(cart->pets[0]));
    return cart_commit(cart);
}

enum rpcrt_code
shop_cart_remove(void *self, struct rpcrt_ctx *ctx,
                 const Petstore__V1__RemoveFromCartRequest *request,
                 Petstore__V1__RemoveFromCartReply *reply)
{
    return cart_serve(self, ctx, request->pet_id, remove_try, &reply->cart);
}

/* -- GetCart --------------------------------------------------------------- */

static enum rpcrt_code
get_try(void *arg)
{
    struct cart *cart = arg;
    enum rpcrt_code code = user_find(cart);

    return code == RPCRT_OK ? cart_read(cart, false) : code;
}

enum rpcrt_code
shop_cart_get(void *self, struct rpcrt_ctx *ctx,
              const Petstore__V1__GetCartRequest *request,
              Petstore__V1__GetCartReply *reply)
{
    (void)request;
    return cart_serve(self, ctx, NULL, get_try, &reply->cart);
}
