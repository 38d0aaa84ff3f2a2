/*
 * payctl secret: generate a line for paymentd's file of secrets, without
 * contacting a server.
 */
#include "payctl/payctl.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

/* The maximum length of a secret's id that the server accepts. */
#define ID_SIZE_MAX 32u

static int
run(struct cli *cli)
{
    uint8_t secret[32];
    char digits[2 * sizeof(secret) + 1];

    if (strcmp(cli->argv[0], "new") != 0) {
        return cli_usage(cli, "usage: %s secret new ID", cli->program);
    }
    if (!payctl_word_ok(cli->argv[1], PAYCTL_ID_CHARACTERS, ID_SIZE_MAX)) {
        return cli_usage(cli,
                         "'%s': an id has 1 to %u of a-z, 0-9, '-', '_' and "
                         "'.'",
                         cli->argv[1], ID_SIZE_MAX);
    }
    if (sodium_init() < 0) {
        return cli_fail(cli, "can't get random numbers from the kernel");
    }
    randombytes_buf(secret, sizeof(secret));
    (void)sodium_bin2hex(digits, sizeof(digits), secret, sizeof(secret));
    (void)printf("%s %s\n", cli->argv[1], digits);
    sodium_memzero(secret, sizeof(secret));
    sodium_memzero(digits, sizeof(digits));
    return 0;
}

static const char help[] =
    "Prints a line for paymentd --secrets. Keep the whole line secret. The "
    "first\n"
    "line of that file is used for new records; the other lines are needed for "
    "older\n"
    "ones. With several servers, add the line at the end of each server's "
    "file,\n"
    "restart them all, and only then move it to the top.";

const struct cli_command command_secret = CLI_COMMAND(
    "secret", "new ID", "create a server secret", .help = help, .run = run);
