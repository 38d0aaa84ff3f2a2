#include "petstore/handlers.h"
#include "common/store.h"
#include "common/ids.h"
#include "petstore/actors/client.h"
#include "petstore/clock.h"
#include "petstore/job.h"
#include "petstore/money.h"
#include "petstore/pet_record.h"
#include "petstore/picture_record.h"
#include "petstore/refuse.h"
#include "petstore/text.h"
#include "petstore/v1/petstore.rpc.h"

#include <string.h>

#define NAME_MAX_CHARACTERS 80u
#define DESCRIPTION_MAX 1000u

/* -- rules ----------------------------------------------------------------- */

static enum rpcrt_code
invalid(struct rpcrt_ctx *ctx, const char *field, const char *why)
{
    return shop_refuse(ctx, RPCRT_INVALID_ARGUMENT, PET_INVALID, "%s %s", field,
                       why);
}

/* A species as it is kept. Controls are not taken for blanks: they, and what is
 * far too long, are left for texts_check() to refuse. */
static enum rpcrt_code
species_take(struct rpcrt_ctx *ctx, const char *text, const char **ret_species)
{
    *ret_species = text;
    if (shop_text_ok(text, 0, (size_t)4 * SHOP_SPECIES_MAX)) {
        *ret_species = shop_text_form_copy(ctx, text, SHOP_FORM_SPECIES);
    }
    return *ret_species == NULL ? rpcrt_ctx_no_memory(ctx) : RPCRT_OK;
}

/* Whether id and texts of a pet are as petstore.proto says. */
static enum rpcrt_code
texts_check(struct rpcrt_ctx *ctx, const Petstore__Record__Pet *pet)
{
    if (!shop_pet_id_ok(pet->id)) {
        return invalid(ctx, "id",
                       "has not 1 to 64 letters, digits, '-', '_', '.'");
    }
    if (!shop_text_ok(pet->species, 1, SHOP_SPECIES_MAX)) {
        return invalid(ctx, "species",
                       "has not 1 to 40 characters, controls excluded");
    }
    if (!shop_text_ok(pet->name, 1, NAME_MAX_CHARACTERS)) {
        return invalid(ctx, "name",
                       "has not 1 to 80 characters, controls excluded");
    }
    if (!shop_text_ok(pet->description, 0, DESCRIPTION_MAX)) {
        return invalid(ctx, "description",
                       "has more than 1,000 characters, or controls");
    }
    return RPCRT_OK;
}

static enum rpcrt_code
price_check(const struct shop_job *job, const Petstore__V1__Money *price)
{
    const char *why = shop_price_check(job->service, price);

    return why == NULL ? RPCRT_OK : invalid(job->ctx, "price", why);
}

static enum rpcrt_code
answer(const struct shop_job *job, const Petstore__Record__Pet *pet,
       Petstore__V1__Pet **ret_pet)
{
    *ret_pet = shop_pet_message(job->service, job->ctx, pet);
    return *ret_pet == NULL ? rpcrt_ctx_no_memory(job->ctx) : RPCRT_OK;
}

/* What was read becomes something else, or nothing (NULL). ABORTED: it is not as it was
 * read. */
static enum rpcrt_code
pet_write(const struct shop_job *job, const struct common_record *record,
          const Petstore__Record__Pet *after)
{
    const Petstore__Record__Pet *before = shop_pet_of(record);

    if (job->service->actors != NULL) {
        return shop_tell_pet(job->service, job->ctx, before, after);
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

static enum rpcrt_code
pet_make(const struct shop_job *job, const Petstore__V1__Pet *asked,
         Petstore__Record__Pet *ret_pet)
{
    enum rpcrt_code code;

    petstore__record__pet__init(ret_pet);
    if (asked == NULL) {
        return invalid(job->ctx, "pet", "is missing");
    }
    ret_pet->id = asked->id;
    if (asked->id[0] == '\0') {
        char *id = rpcrt_ctx_alloc(job->ctx, COMMON_ID_SIZE);

        if (id == NULL) {
            return rpcrt_ctx_no_memory(job->ctx);
        }
        common_id_make(id);
        ret_pet->id = id;
    }
    code = species_take(job->ctx, asked->species, &ret_pet->species);
    if (code != RPCRT_OK) {
        return code;
    }
    ret_pet->name = asked->name;
    ret_pet->description = asked->description;
    ret_pet->status = PETSTORE__V1__PET_STATUS__AVAILABLE;
    ret_pet->added_at_ms = shop_now_ms(job->service);
    code = texts_check(job->ctx, ret_pet);
    if (code == RPCRT_OK) {
        code = price_check(job, asked->price);
    }
    if (code == RPCRT_OK) {
        ret_pet->price = asked->price->minor;
    }
    return code;
}

static bool
pet_same(const Petstore__Record__Pet *kept, const Petstore__Record__Pet *taken)
{
    return kept->price == taken->price &&
           shop_text_same(kept->species, taken->species, SHOP_FORM_SPECIES) &&
           shop_text_same(kept->name, taken->name, SHOP_FORM_NAME) &&
           strcmp(kept->description, taken->description) == 0;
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

    if (pet == NULL) { /* each try is about the same id */
        pet = rpcrt_ctx_alloc(job->ctx, sizeof(*pet));
        code = pet == NULL ? rpcrt_ctx_no_memory(job->ctx)
                           : pet_make(job, request->pet, pet);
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
    if (old != NULL && !pet_same(old, pet)) {
        return shop_refuse(job->ctx, RPCRT_ALREADY_EXISTS, PET_EXISTS,
                           "there is another pet '%s'", pet->id);
    }
    if (old != NULL) {
        return answer(job, old, &reply->pet);
    }
    code = pet_write(job, &record, pet);
    return code == RPCRT_OK ? answer(job, pet, &reply->pet) : code;
}

enum rpcrt_code
shop_pets_add(void *self, struct rpcrt_ctx *ctx,
              const Petstore__V1__AddPetRequest *request,
              Petstore__V1__AddPetReply *reply)
{
    return shop_job_run(self, ctx, SHOP_STAFF, add, request, reply);
}

/* -- pets that are there --------------------------------------------------- */

static enum rpcrt_code
get(struct shop_job *job)
{
    const Petstore__V1__GetPetRequest *request = job->request;
    Petstore__V1__GetPetReply *reply = job->reply;
    struct common_record record;
    enum rpcrt_code code =
        shop_pet_find(job->work, job->ctx, request->pet_id, &record);

    return code == RPCRT_OK ? answer(job, shop_pet_of(&record), &reply->pet)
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

/* What a pet becomes. */
static enum rpcrt_code
pet_change(const struct shop_job *job, const Petstore__Record__Pet *before,
           const Petstore__V1__UpdatePetRequest *asked,
           Petstore__Record__Pet *ret_after)
{
    enum rpcrt_code code = RPCRT_OK;

    *ret_after = *before;
    if (asked->species[0] != '\0') {
        code = species_take(job->ctx, asked->species, &ret_after->species);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    if (asked->name[0] != '\0') {
        ret_after->name = asked->name;
    }
    if (petstore__v1__update_pet_request__has_description(asked)) {
        ret_after->description = asked->description;
    }
    code = texts_check(job->ctx, ret_after);
    if (code == RPCRT_OK && asked->price != NULL) {
        code = price_check(job, asked->price);
        ret_after->price = asked->price->minor;
    }
    return code;
}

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
        code = pet_change(job, shop_pet_of(&record), request, &after);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    code = pet_write(job, &record, &after);
    return code == RPCRT_OK ? answer(job, &after, &reply->pet) : code;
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
        /* It was there when this call began: a commit that only deletes leaves
         * nothing to recognise it by. */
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
