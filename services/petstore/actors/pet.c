/*
 * The turns of a pet's actor. Changes by staff and reservations by orders are
 * messages to the same actor, so a pet can't be sold twice.
 */
#include "petstore/actors/records.h"
#include "petstore/actors/types.h"
#include "petstore/pet_record.h"
#include "petstore/picture_record.h"

#include <rpcrt/message.h>
#include <string.h>

static void
entry_keep(void *arg, const char *key, bool present)
{
    shop_record_put_key(arg, key, present);
}

/* Set the pet's state to `after`, and update its record and index entries. NULL
 * removes the pet. */
static void
become(struct rpcrt_actor *actor, Petstore__Actors__PetState *pet,
       Petstore__Record__Pet *after)
{
    shop_pet_entries(pet->pet, after, entry_keep, actor);
    shop_record_put(actor,
                    rpcrt_actor_format(actor, "pet/%s", rpcrt_actor_key(actor)),
                    after == NULL ? NULL : &after->base);
    pet->pet = after;
}

/* Delete the picture of a pet that is being removed. */
static void
picture_drop(struct rpcrt_actor *actor)
{
    unsigned i;

    for (i = 0; i < SHOP_PICTURE_PARTS; i++) {
        shop_record_put(actor,
                        rpcrt_actor_format(actor, "picture/%s/%u",
                                           rpcrt_actor_key(actor), i),
                        NULL);
    }
}

/* Return true if `a` and `b` are equal. NULL means no pet, and equals only
 * NULL. */
static bool
is_same(const Petstore__Record__Pet *a, const Petstore__Record__Pet *b)
{
    return a == NULL || b == NULL ? a == b : rpcrt_equal(&a->base, &b->base);
}

static enum rpcrt_code
change(struct rpcrt_actor *actor, Petstore__Actors__PetState *pet,
       const Petstore__Actors__PetChange *request,
       Petstore__Actors__Done *reply)
{
    (void)reply;
    if (is_same(pet->pet, request->after)) {
        return RPCRT_OK; /* a repeat of a change that was applied */
    }
    if (!is_same(pet->pet, request->before)) {
        return rpcrt_actor_refuse(actor, RPCRT_ABORTED, "CHANGED",
                                  "the pet has changed meanwhile");
    }
    become(actor, pet, request->after);
    if (request->after == NULL) {
        picture_drop(actor);
        rpcrt_actor_end(actor);
    }
    return RPCRT_OK;
}

/* Return a copy of `pet` with the given `status` and `order_id`. Returns NULL
 * if out of memory, which fails the turn. */
static Petstore__Record__Pet *
with_status(struct rpcrt_actor *actor, const Petstore__Record__Pet *pet,
            uint32_t status, const char *order_id)
{
    Petstore__Record__Pet *after = rpcrt_actor_alloc(actor, sizeof(*after));

    if (after != NULL) {
        *after = *pet;
        after->status = status;
        after->order_id = order_id;
    }
    return after;
}

static enum rpcrt_code
reserve(struct rpcrt_actor *actor, Petstore__Actors__PetState *pet,
        const Petstore__Actors__Done *request,
        Petstore__Actors__PetState *reply)
{
    Petstore__Record__Pet *after;

    (void)request;
    if (pet->pet == NULL) {
        return SHOP_TURN_REJECT(actor, RPCRT_NOT_FOUND, PET_UNKNOWN,
                                "there is no such pet");
    }
    if (pet->pet->status != PETSTORE__V1__PET_STATUS__AVAILABLE) {
        return SHOP_TURN_REJECT(actor, RPCRT_FAILED_PRECONDITION,
                                PET_NOT_AVAILABLE, "the pet is another's");
    }
    after = with_status(actor, pet->pet, PETSTORE__V1__PET_STATUS__RESERVED,
                        rpcrt_actor_from(actor));
    if (after == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    become(actor, pet, after);
    *reply = *pet;
    return RPCRT_OK;
}

static enum rpcrt_code
settle(struct rpcrt_actor *actor, Petstore__Actors__PetState *pet,
       const Petstore__Actors__Settlement *request,
       Petstore__Actors__Done *reply)
{
    const char *order_id = rpcrt_actor_from(actor);
    Petstore__Record__Pet *after;

    (void)reply;
    if (pet->pet == NULL || strcmp(pet->pet->order_id, order_id) != 0) {
        return RPCRT_OK;
    }
    after = with_status(
        actor, pet->pet, request->status,
        request->status == PETSTORE__V1__PET_STATUS__AVAILABLE ? "" : order_id);
    if (after == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    become(actor, pet, after);
    return RPCRT_OK;
}

const struct shop_pet_actor shop_pet_turns = {
    .change = change,
    .reserve = reserve,
    .settle = settle,
};
