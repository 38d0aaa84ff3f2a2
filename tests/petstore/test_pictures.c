/*
 * Pictures beside a shop of a version that knows none. The rest of GetPicture and
 * SetPicture is in tests/contract/petstore.
 */
#include "petstore/pet_record.h"
#include "tests/petstore/town.h"
#include "tests/support/work.h"

#include <string.h>

static void
pet_add(struct rpcrt_call *staff)
{
    Petstore__V1__AddPetRequest request = PETSTORE__V1__ADD_PET_REQUEST__INIT;
    Petstore__V1__Money price = PETSTORE__V1__MONEY__INIT;
    Petstore__V1__Pet pet = PETSTORE__V1__PET__INIT;
    const Petstore__V1__AddPetReply *reply;

    price.minor = 4200;
    price.currency = "EUR";
    pet.id = "mia";
    pet.species = "cat";
    pet.name = "Mia";
    pet.price = &price;
    request.pet = &pet;
    expect_ok(staff, petstore_add_pet(staff, &request, &reply));
}

static void
expect_type(struct rpcrt_call *call, const char *type)
{
    Petstore__V1__GetPictureRequest request =
        PETSTORE__V1__GET_PICTURE_REQUEST__INIT;
    const Petstore__V1__GetPictureReply *reply;

    request.pet_id = "mia";
    expect_ok(call, petstore_get_picture(call, &request, &reply));
    cr_assert_str_eq(reply->content_type, type);
}

/* Remove a pet and nothing else, as versions did that had no pictures. */
static void
pet_remove(struct shop *shop)
{
    struct common_record record;

    WORK(work, shop->service.store, "before");
    shop_pet_read(work, "mia", &record);
    cr_assert_eq(common_read_now(work), RPCRT_OK);
    common_expect(work, &record);
    shop_pet_put(work, shop_pet_of(&record), NULL);
    cr_assert_eq(common_commit(work), RPCRT_OK);
}

Test(pictures, one_that_was_left_behind_is_not_the_next_pets, .timeout = 30)
{
    static uint8_t png[33] = {0x89, 'P', 'N', 'G', '\r', '\n', 0x1a, '\n',
                              0,    0,   0,   13,  'I',  'H',  'D',  'R',
                              0,    0,   0,   1,   0,    0,    0,    1};
    Petstore__V1__SetPictureRequest request =
        PETSTORE__V1__SET_PICTURE_REQUEST__INIT;
    const Petstore__V1__SetPictureReply *reply;

    TOWN(town);
    SHOP(shop, &town, "red");
    CALL_OF(staff, shop_call(&shop, TOWN_STAFF));
    pet_add(staff);
    request.pet_id = "mia";
    request.data = (ProtobufCBinaryData){sizeof(png), png};
    expect_ok(staff, petstore_set_picture(staff, &request, &reply));
    expect_type(staff, "image/png");
    pet_remove(&shop);
    shop_pass(1);
    pet_add(staff);
    expect_type(staff, "image/svg+xml");
}
