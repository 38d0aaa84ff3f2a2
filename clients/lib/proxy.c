/*
 * Makes the channel's option `proxy` from --proxy and --proxy-password-file.
 */
#include "lib/cli.h"

#include <stdio.h>
#include <string.h>

/* Return the start of the user's name in a proxy's URL, if it has one. */
static const char *
user_of(const char *url)
{
    const char *scheme_end = strstr(url, "://");

    return scheme_end != NULL ? scheme_end + 3 : url;
}

bool
cli_proxy_has_password(const char *url)
{
    const char *at = url != NULL ? strrchr(url, '@') : NULL;
    const char *colon = at != NULL ? strchr(user_of(url), ':') : NULL;

    return colon != NULL && colon < at;
}

int
cli_proxy_prepare(struct cli *cli, bool is_argument)
{
    static char url[RPCRT_ADDRESS_SIZE + 3 * CLI_SECRET_SIZE];
    const char *at = cli->proxy != NULL ? strrchr(cli->proxy, '@') : NULL;
    char password[CLI_SECRET_SIZE];
    size_t size;

    cli->proxy_option = cli->proxy;
    if (is_argument && cli_proxy_has_password(cli->proxy)) {
        return cli_usage(
            cli, "--proxy: other users can see a password on the command line. "
                 "Use --proxy-password-file, or --proxy env with https_proxy");
    }
    if (cli->proxy_password_file == NULL) {
        return 0;
    }
    if (at == NULL || cli_proxy_has_password(cli->proxy) ||
        strlen(cli->proxy) >= RPCRT_ADDRESS_SIZE - 1) {
        return cli_usage(cli, "--proxy-password-file needs --proxy "
                              "http://USER@HOST:PORT");
    }
    if (!cli_secret_read(cli, "proxy-password-file", cli->proxy_password_file,
                         password)) {
        return CLI_EXIT_FAILED;
    }
    size = (size_t)snprintf(url, sizeof url, "%.*s:", (int)(at - cli->proxy),
                            cli->proxy);
    for (const char *c = password; *c != '\0'; c++) {
        size += (size_t)snprintf(url + size, sizeof url - size, "%%%02x",
                                 (unsigned char)*c);
    }
    (void)snprintf(url + size, sizeof url - size, "%s", at);
    explicit_bzero(password, sizeof password);
    cli->proxy_option = url;
    return 0;
}
