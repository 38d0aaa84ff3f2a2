/*
 * petctl show: print one pet.
 */
#include "petctl/petctl.h"

static int
run(struct cli *cli)
{
    Petstore__V1__GetPetRequest request = PETSTORE__V1__GET_PET_REQUEST__INIT;

    request.pet_id = petctl_trim(cli->argv[0]);
    cli->token_file = NULL; /* viewing a pet needs no session */
    cli->sends_secrets = false;
    return petctl_call(cli, PETCTL_METHOD(GET_PET), &request.base);
}

const struct cli_command command_show =
    CLI_COMMAND("show", "PET", "print a pet", .reads = true, .run = run);
