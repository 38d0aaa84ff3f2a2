/*
 * petctl update: change a pet's details.
 */
#include "petctl/petctl.h"

static struct petctl_pet given;

static int
run(struct cli *cli)
{
    Petstore__V1__UpdatePetRequest request =
        PETSTORE__V1__UPDATE_PET_REQUEST__INIT;
    Petstore__V1__Money price = PETSTORE__V1__MONEY__INIT;

    request.pet_id = petctl_trim(cli->argv[0]);
    if (given.species != NULL) {
        request.species = given.species;
    }
    if (given.name != NULL) {
        request.name = petctl_trim(given.name);
    }
    if (given.description != NULL) {
        request.description = given.description;
    }
    if (given.price == NULL) {
        return petctl_call(cli, PETCTL_METHOD(UPDATE_PET), &request.base);
    }
    request.price = &price;
    return petctl_call_with_price(cli, PETCTL_METHOD(UPDATE_PET), &request.base,
                                  given.price, &price);
}

static const struct rpcrt__flag flags[] = {PETCTL_PET_FLAGS(given)};

const struct cli_command command_update = CLI_COMMAND(
    "update", "PET", "change a pet (staff)", CLI_FLAGS(flags), .run = run);
