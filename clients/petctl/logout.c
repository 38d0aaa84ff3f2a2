/*
 * petctl logout: end the session.
 */
#include "lib/outlet.h"
#include "petctl/petctl.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int
run(struct cli *cli)
{
    Petstore__V1__LogoutRequest request = PETSTORE__V1__LOGOUT_REQUEST__INIT;
    int exit_code = 0;

    (void)cli_call(cli, PETCTL_METHOD(LOGOUT), &request.base, &exit_code);
    /* The file is also deleted if the shop rejects the token, which is then
     * useless. */
    if (exit_code == 0 ||
        exit_code == CLI_EXIT_STATUS + RPCRT_UNAUTHENTICATED) {
        if (cli->token_file != NULL && !outlet_is(cli->token_file) &&
            unlink(cli->token_file) != 0) {
            exit_code = cli_fail(cli, "session file %s: %s", cli->token_file,
                                 strerror(errno));
        }
    }
    return exit_code != 0 ? exit_code : cli_done(cli, "logged out");
}

const struct cli_command command_logout =
    CLI_COMMAND("logout", "", "end the session", .run = run);
