/*
 * petctl remove: remove a pet from the shop.
 */
#include "petctl/petctl.h"

static int
run(struct cli *cli)
{
    Petstore__V1__RemovePetRequest request =
        PETSTORE__V1__REMOVE_PET_REQUEST__INIT;
    int exit_code = 0;

    request.pet_id = petctl_trim(cli->argv[0]);
    return cli_call(cli, PETCTL_METHOD(REMOVE_PET), &request.base,
                    &exit_code) == NULL
               ? exit_code
               : cli_done(cli, "%s is gone", request.pet_id);
}

const struct cli_command command_remove = CLI_COMMAND(
    "remove", "PET", "remove a pet from the shop (staff)", .run = run);
