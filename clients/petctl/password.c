/*
 * petctl password: change the user's password.
 */
#include "petctl/password_read.h"
#include "petctl/petctl.h"

#include <string.h>

static int
run(struct cli *cli)
{
    Petstore__V1__ChangePasswordRequest request =
        PETSTORE__V1__CHANGE_PASSWORD_REQUEST__INIT;
    struct password old = {.marked = false};
    struct password new = {.marked = false};
    int exit_code = petctl_password_read(cli, false, &old);

    if (exit_code == 0) {
        exit_code = petctl_password_read(cli, true, &new);
    }
    request.old_password = old.text;
    request.new_password = new.text;
    if (exit_code == 0 && cli_call(cli, PETCTL_METHOD(CHANGE_PASSWORD),
                                   &request.base, &exit_code) != NULL) {
        exit_code =
            cli_done(cli, "the password is changed; other sessions have ended");
    }
    explicit_bzero(&old, sizeof(old));
    explicit_bzero(&new, sizeof(new));
    return exit_code;
}

static const char help[] =
    "Reads the old and the new password from the first two lines of standard "
    "input.\n"
    "On a terminal, prompts for them without echo. Ends your other sessions.\n"
    "Only for customers: staff passwords are in the file of petstored --staff.";

const struct cli_command command_password = CLI_COMMAND(
    "password", "", "change your password", .help = help, .run = run);
