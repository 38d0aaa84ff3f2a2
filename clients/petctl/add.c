/*
 * petctl add: add a pet to the shop.
 */
#include "petctl/petctl.h"

static struct petctl_pet given;
static const char *id;

static int
run(struct cli *cli)
{
    Petstore__V1__AddPetRequest request = PETSTORE__V1__ADD_PET_REQUEST__INIT;
    Petstore__V1__Money price = PETSTORE__V1__MONEY__INIT;
    Petstore__V1__Pet pet = PETSTORE__V1__PET__INIT;

    if (given.species == NULL || given.name == NULL || given.price == NULL) {
        return cli_usage(cli, "--species, --name and --price are needed");
    }
    pet.price = &price;
    pet.species = given.species;
    pet.name = petctl_trim(given.name);
    if (given.description != NULL) {
        pet.description = given.description;
    }
    if (id != NULL) {
        pet.id = petctl_trim(id);
    }
    request.pet = &pet;
    return petctl_call_with_price(cli, PETCTL_METHOD(ADD_PET), &request.base,
                                  given.price, &price);
}

static const struct rpcrt__flag flags[] = {
    PETCTL_PET_FLAGS(given),
    {"id", "ID",
     "Use this id, so that a repeated command adds nothing\n"
     "                       (default: the shop chooses one).",
     RPCRT__FLAG_TEXT, .target = &id}};

const struct cli_command command_add =
    CLI_COMMAND("add", "", "add a pet (staff)", CLI_FLAGS(flags), .run = run);
