/*
 * The background repair of pets in an old format ends, but only once a pass has checked
 * them all.
 */
#include "petstore/pet_repair.h"
#include "petstore/pet_record.h"
#include "tests/petstore/town.h"
#include "tests/support/work.h"

#include <rpcrt/interceptor.h>

#define TICKS_MAX 100u
#define LONG_SPECIES "a species of more than twenty bytes"

struct scene {
    struct shop shop;
    struct shop_spelling spelling;
    struct shop_sorting sorting;
    unsigned n_requests;
    unsigned failing; /* the request that fails, from 1; 0: none */
};

static enum rpcrt_code
count_request(void *arg, struct rpcrt_call *call, const char *method)
{
    struct scene *scene = arg;

    (void)method;
    return ++scene->n_requests == scene->failing
               ? rpcrt_call_refuse(call, RPCRT_PERMISSION_DENIED,
                                   "failed by the test")
               : RPCRT_OK;
}

static void
scene_open(struct scene *scene, struct town *town)
{
    const struct rpcrt_client_interceptor counter = {.begin = count_request,
                                                     .arg = scene};

    *scene = (struct scene){.spelling.service = &scene->shop.service,
                            .sorting.service = &scene->shop.service};
    shop_prepare(&scene->shop, town, "red");
    cr_assert_eq(rpcrt_channel_add_interceptor(
                     common_store_channel(scene->shop.service.store), &counter),
                 RPCRT_OK);
}

static void
scene_close(struct scene *scene)
{
    shop_give_up(&scene->shop);
}

static void
put_pet(struct scene *scene, const char *id, const char *species)
{
    Petstore__Record__Pet pet = PETSTORE__RECORD__PET__INIT;

    pet.id = id;
    pet.species = species;
    pet.name = "\xc3\x84ngel";
    pet.status = PETSTORE__V1__PET_STATUS__AVAILABLE;
    shop_put(&scene->shop, &pet);
}

/* Give the pet "a" a key with the raw bytes of its name. */
static void
put_old_key(struct scene *scene)
{
    struct common_record record;

    WORK(work, scene->shop.service.store, NULL);
    shop_pet_read(work, "a", &record);
    cr_assert_eq(common_read_now(work), RPCRT_OK);
    common_expect(work, &record);
    common_put(work, record.key, record.message);
    common_put(work, "list/free/name/*/\xc3\x84ngel/a", NULL);
    cr_assert_eq(common_commit(work), RPCRT_OK);
}

static void
expect_species(struct scene *scene, const char *id, const char *species)
{
    struct common_record record;

    WORK(work, scene->shop.service.store, NULL);
    shop_pet_read(work, id, &record);
    cr_assert_eq(common_read_now(work), RPCRT_OK);
    cr_assert_str_eq(shop_pet_of(&record)->species, species);
}

/* Tick until the repair has ended. Returns the number of its requests. */
static unsigned
repair(struct scene *scene, unsigned failing)
{
    unsigned n_ticks = 0;

    scene->n_requests = 0;
    scene->failing = failing;
    do {
        cr_assert_lt(n_ticks++, TICKS_MAX, "the repair never ends");
        (void)shop_spelling_tick(&scene->spelling);
        (void)shop_sorting_tick(&scene->sorting);
    } while (!scene->spelling.passes.done || !scene->sorting.passes.done);
    scene->failing = 0;
    return scene->n_requests;
}

Test(repair, leaves_the_store_alone_after_a_clean_pass, .timeout = 60)
{
    TOWN(town);
    OPEN(scene, scene, &town);
    put_pet(&scene, "a", "cat");
    put_pet(&scene, "b", LONG_SPECIES);
    cr_assert_gt(repair(&scene, 0), 0);
    cr_assert_eq(repair(&scene, 0), 0);
}

Test(repair, is_complete_whichever_request_fails, .timeout = 120)
{
    bool has_failed = true;

    for (unsigned failing = 1; has_failed; failing++) {
        TOWN(town);
        OPEN(scene, scene, &town);
        put_pet(&scene, "a", "cat");
        put_pet(&scene, "b", "dog ");
        put_pet(&scene, "c", LONG_SPECIES " ");
        put_pet(&scene, "d", LONG_SPECIES " ");
        put_pet(&scene, "e", " ");
        put_old_key(&scene);
        has_failed = repair(&scene, failing) >= failing;
        expect_species(&scene, "b", "dog");
        expect_species(&scene, "c", LONG_SPECIES);
        expect_species(&scene, "d", LONG_SPECIES);
        expect_species(&scene, "e", "");
        shop_check_index(&scene.shop);
    }
}
