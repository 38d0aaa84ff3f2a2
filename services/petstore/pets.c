/*
 * The handlers of AddPet, GetPet, UpdatePet and RemovePet. pet_fields.c checks
 * and copies the fields.
 */
#include "petstore/handlers.h"
#include "petstore/actors/client.h"
#include "petstore/pet_fields.h"
#include "petstore/pet_index.h"
#include "petstore/pet_record.h"
#include "petstore/picture_record.h"
#include "petstore/reject.h"

static enum rpcrt_code
make_reply(const struct shop_job *job, const Petstore__Record__Pet *pet,
           Petstore__V1__Pet **ret_pet)
{
    *ret_pet = shop_pet_message(job->service, job->ctx, pet);
    return *ret_pet == NULL ? rpcrt_ctx_no_memory(job->ctx) : RPCRT_OK;
}

/* Replace the pet in `record` with `after`, or remove the pet if `after` is
 * NULL. Returns ABORTED if the pet has changed since it was read. */
static enum rpcrt_code
pet_write(const struct shop_job *job, const struct common_record *record,
          const Petstore__Record__Pet *after)
{
    const Petstore__Record__Pet *before = shop_pet_of(record);

    if (job->service->actors != NULL) {
        return shop_actor_change_pet(job->service, job->ctx, before, after);
    }
    common_expect(job->work, record);
    shop_pet_put(job->work, before, after);
    if (after == NULL) {
        shop_picture_put(job->work, before, NULL, 0);
    }
    return common_commit(job->work) == RPCRT_OK
               ? RPCRT_OK
               : common_work_fail(job->work, job->ctx);
}

/* -- AddPet ---------------------------------------------------------------- */

/* Raise a new pet's `added_at_ms` above that of the newest known pet, in case
 * another server's clock is ahead: see common/sequence.h. */
static enum rpcrt_code
date_pet(const struct shop_job *job, Petstore__Record__Pet *pet)
{
    char prefix[SHOP_INDEX_KEY_SIZE];
    const struct common_timeline list = {.prefix = prefix, .n_digits = 16};

    shop_index_prefix(SHOP_SCOPE_ALL, SHOP_ORDER_NEWEST, NULL, prefix);
    pet->added_at_ms = common_sequence_next(&job->service->pets, job->work,
                                            &list, pet->added_at_ms);
    return common_work_code(job->work) == RPCRT_OK
               ? RPCRT_OK
               : common_work_fail(job->work, job->ctx);
}

static enum rpcrt_code
add(struct shop_job *job)
{
    const Petstore__V1__AddPetRequest *request = job->request;
    Petstore__V1__AddPetReply *reply = job->reply;
    Petstore__Record__Pet *pet = job->kept;
    const Petstore__Record__Pet *old;
    struct common_record record;
    enum rpcrt_code code = RPCRT_OK;

    if (pet == NULL) { /* The pet is built only once, so that every attempt uses
                          the same id. */
        pet = rpcrt_ctx_alloc(job->ctx, sizeof(*pet));
        code = pet == NULL ? rpcrt_ctx_no_memory(job->ctx)
                           : shop_pet_make(job, request->pet, pet);
        job->kept = pet;
    }
    if (code != RPCRT_OK) {
        return code;
    }
    shop_pet_read(job->work, pet->id, &record);
    if (common_read_now(job->work) != RPCRT_OK) {
        return common_work_fail(job->work, job->ctx);
    }
    old = shop_pet_of(&record);
    if (old != NULL && !shop_pet_same(old, pet)) {
        return shop_reject(job->ctx, RPCRT_ALREADY_EXISTS, PET_EXISTS,
                           "there is another pet '%s'", pet->id);
    }
    if (old != NULL) {
        return make_reply(job, old, &reply->pet);
    }
    code = date_pet(job, pet);
    if (code == RPCRT_OK) {
        code = pet_write(job, &record, pet);
    }
    return code == RPCRT_OK ? make_reply(job, pet, &reply->pet) : code;
}

enum rpcrt_code
shop_pets_add(void *self, struct rpcrt_ctx *ctx,
              const Petstore__V1__AddPetRequest *request,
              Petstore__V1__AddPetReply *reply)
{
    return shop_job_run(self, ctx, SHOP_STAFF, add, request, reply);
}

/* -- GetPet ---------------------------------------------------------------- */

static enum rpcrt_code
get(struct shop_job *job)
{
    const Petstore__V1__GetPetRequest *request = job->request;
    Petstore__V1__GetPetReply *reply = job->reply;
    struct common_record record;
    enum rpcrt_code code =
        shop_pet_find(job->work, job->ctx, request->pet_id, &record);

    return code == RPCRT_OK ? make_reply(job, shop_pet_of(&record), &reply->pet)
                            : code;
}

enum rpcrt_code
shop_pets_get(void *self, struct rpcrt_ctx *ctx,
              const Petstore__V1__GetPetRequest *request,
              Petstore__V1__GetPetReply *reply)
{
    return shop_job_run(self, ctx, SHOP_VISITOR, get, request, reply);
}

/* -- UpdatePet ------------------------------------------------------------- */

static enum rpcrt_code
update(struct shop_job *job)
{
    const Petstore__V1__UpdatePetRequest *request = job->request;
    Petstore__V1__UpdatePetReply *reply = job->reply;
    struct common_record record;
    Petstore__Record__Pet after;
    enum rpcrt_code code =
        shop_pet_find(job->work, job->ctx, request->pet_id, &record);

    if (code == RPCRT_OK) {
        code = shop_pet_check_available(job->ctx, shop_pet_of(&record));
    }
    if (code == RPCRT_OK) {
        code = shop_pet_update(job, shop_pet_of(&record), request, &after);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    code = pet_write(job, &record, &after);
    return code == RPCRT_OK ? make_reply(job, &after, &reply->pet) : code;
}

enum rpcrt_code
shop_pets_update(void *self, struct rpcrt_ctx *ctx,
                 const Petstore__V1__UpdatePetRequest *request,
                 Petstore__V1__UpdatePetReply *reply)
{
    return shop_job_run(self, ctx, SHOP_STAFF, update, request, reply);
}

/* -- RemovePet ------------------------------------------------------------- */

static enum rpcrt_code
remove_pet(struct shop_job *job)
{
    const Petstore__V1__RemovePetRequest *request = job->request;
    struct common_record record;
    enum rpcrt_code code =
        shop_pet_find(job->work, job->ctx, request->pet_id, &record);

    if (code == RPCRT_NOT_FOUND && job->tries > 0) {
        /* The pet existed in an earlier attempt, whose commit may have
         * succeeded: a commit that only deletes leaves no mark to recognise it
         * by. */
        common_failure_clear(job->ctx);
        return RPCRT_OK;
    }
    if (code == RPCRT_OK) {
        code = shop_pet_check_available(job->ctx, shop_pet_of(&record));
    }
    return code == RPCRT_OK ? pet_write(job, &record, NULL) : code;
}

enum rpcrt_code
shop_pets_remove(void *self, struct rpcrt_ctx *ctx,
                 const Petstore__V1__RemovePetRequest *request,
                 Petstore__V1__RemovePetReply *reply)
{
    return shop_job_run(self, ctx, SHOP_STAFF, remove_pet, request, reply);
}
