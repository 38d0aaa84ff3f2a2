/*
 * petctl register: create a customer account.
 */
#include "petctl/password_read.h"
#include "petctl/petctl.h"

#include <stdio.h>
#include <string.h>

static int
run(struct cli *cli)
{
    Petstore__V1__RegisterRequest request =
        PETSTORE__V1__REGISTER_REQUEST__INIT;
    struct password password = {.marked = false};
    int exit_code = petctl_password_read(cli, true, &password);

    request.user = petctl_trim(cli->argv[0]);
    request.password = password.text;
    cli->token_file = NULL;
    if (exit_code == 0 && cli_call(cli, PETCTL_METHOD(REGISTER), &request.base,
                                   &exit_code) != NULL) {
        if (cli->json) {
            output_json_begin();
            output_json_text("user", request.user);
            output_json_end_line();
        } else {
            (void)printf("%s is registered\n", request.user);
        }
    }
    explicit_bzero(&password, sizeof(password));
    return exit_code;
}

static const char help[] = "Reads the password from --password-file or "
                           "standard input. On a terminal,\n"
                           "prompts for it without echo.";

const struct cli_command command_register =
    CLI_COMMAND("register", "NAME", "create a customer account", .help = help,
                CLI_FLAGS(petctl_password_flags), .run = run);
