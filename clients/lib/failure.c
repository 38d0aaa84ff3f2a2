/*
 * Explains a failed call to the user: the reason, whether the call may have run
 * anyway, and how to repeat it with its idempotency key.
 */
#include "lib/cli.h"
#include "text/control.h"
#include "text/phrases.h"
#include "text/scheme.h"

#include <errno.h>
#include <rpcrt/details.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

/* Return true if the address is a single Unix socket whose file doesn't
 * exist. */
static bool
socket_is_missing(const char *address)
{
    const char *path = rpcrt__socket_file_path(address);
    struct stat status;

    return path != NULL && strchr(address, ',') == NULL &&
           stat(path, &status) != 0 && errno == ENOENT;
}

/* Rewrite an error in terms of the tool's flags, since the runtime and servers
 * refer to metadata and struct members. Returns false if no rewrite applies. */
static bool
failure_rewrite(const struct cli *cli, const struct rpcrt_call *call,
                char ret_text[CLI_FAILURE_SIZE])
{
    const char *message = rpcrt_call_message(call);
    enum rpcrt_code code = rpcrt_call_code(call);
    size_t i;

    if (code == RPCRT_UNAUTHENTICATED && cli->token_file == NULL &&
        strncmp(message, RPCRT__SAYS_NO_TOKEN, strlen(RPCRT__SAYS_NO_TOKEN)) ==
            0) {
        (void)snprintf(ret_text, CLI_FAILURE_SIZE,
                       "%s: a token is needed: --%s FILE", cli->address,
                       cli_token_flag(cli));
        return true;
    }
    if (code == RPCRT_UNAVAILABLE &&
        strstr(message, RPCRT__SAYS_NEEDS_CERTIFICATES) != NULL) {
        (void)snprintf(ret_text, CLI_FAILURE_SIZE,
                       "%s: --tls-ca FILE is missing", message);
        return true;
    }
    if (code == RPCRT_UNAVAILABLE && !rpcrt_call_may_have_run(call) &&
        socket_is_missing(cli->address)) {
        (void)snprintf(ret_text, CLI_FAILURE_SIZE,
                       "%s: no such socket; is the server running?",
                       cli->address);
        return true;
    }
    for (i = 0; i < cli->n_error_rewrites; i++) {
        const struct cli_error_rewrite *rewrite = &cli->error_rewrites[i];

        if (strncmp(message, rewrite->prefix, strlen(rewrite->prefix)) == 0) {
            (void)snprintf(ret_text, CLI_FAILURE_SIZE, "%s",
                           rewrite->replacement);
            return true;
        }
    }
    return false;
}

const char *
cli_tls_hint(const struct rpcrt_call *call)
{
    const char *message = rpcrt_call_message(call);

    if (rpcrt_call_origin(call) != RPCRT_ORIGIN_HANDLER &&
        strstr(message, RPCRT__SAYS_OTHER_AUTHORITY) != NULL) {
        return "--authority HOST may be missing: ";
    }
    /* The TLS flags can fix only this program's own connection, not one that
     * the server made. */
    if (rpcrt_call_origin(call) != RPCRT_ORIGIN_TRANSPORT) {
        return "";
    }
    if (strstr(message, RPCRT__SAYS_PLAINTEXT_LEAVES) != NULL ||
        strstr(message, RPCRT__SAYS_PLAINTEXT_INDIRECT) != NULL) {
        return CLI_PLAINTEXT_HINT;
    }
    if (strstr(message, RPCRT__SAYS_UNTRUSTED) != NULL) {
        return "--tls-ca FILE must name the server's authority: ";
    }
    if (strstr(message, RPCRT__SAYS_NO_CLIENT_CERTIFICATE) != NULL) {
        return "--tls-cert FILE and --tls-key FILE are missing: ";
    }
    return "";
}

static void
failure_format(const struct cli *cli, const struct rpcrt_call *call,
               char ret_text[CLI_FAILURE_SIZE])
{
    const char *message = rpcrt_call_message(call);
    bool has_address = strstr(message, cli->address) != NULL;
    bool changes = cli->command == NULL || !cli->command->reads;
    struct rpcrt_error_info info;

    if (failure_rewrite(cli, call, ret_text)) {
        return;
    }
    if (rpcrt_call_error_info(call, &info)) {
        (void)snprintf(ret_text, CLI_FAILURE_SIZE, "%s: %s", info.reason,
                       message);
        return;
    }
    (void)snprintf(ret_text, CLI_FAILURE_SIZE, "%s%s%s%s%s", cli_tls_hint(call),
                   has_address ? "" : cli->address, has_address ? "" : ": ",
                   message,
                   changes && rpcrt_call_code(call) != RPCRT_OK &&
                           rpcrt_call_may_have_run(call) &&
                           rpcrt_call_origin(call) != RPCRT_ORIGIN_HANDLER
                       ? " (it may have been done)"
                       : "");
}

/* The server's message may contain any bytes, so control characters are
 * replaced to leave one line that is safe for a terminal. */
void
cli_failure_text(const struct cli *cli, const struct rpcrt_call *call,
                 char ret_text[CLI_FAILURE_SIZE])
{
    char *at;
    size_t size;

    failure_format(cli, call, ret_text);
    for (at = ret_text; *at != '\0'; at += size) {
        if (rpcrt__text_control(at, &size) != 0) {
            memset(at, *at == '\n' || *at == '\t' ? ' ' : '?', size);
        }
    }
}

int
cli_call_failed(const struct cli *cli)
{
    char text[CLI_FAILURE_SIZE];

    cli_failure_text(cli, cli->call, text);
    (void)cli_fail(cli, "%s", text);
    return CLI_EXIT_STATUS + (int)rpcrt_call_code(cli->call);
}

bool
cli_failure_is_transient(const struct rpcrt_call *call)
{
    struct rpcrt_error_info info;

    switch (rpcrt_call_code(call)) {
    case RPCRT_CANCELLED:
    case RPCRT_UNKNOWN:
    case RPCRT_DEADLINE_EXCEEDED:
    case RPCRT_INTERNAL:
    case RPCRT_UNAVAILABLE:
        return true;
    case RPCRT_ABORTED:
        /* ABORTED with a machine-readable reason is a definite reply. */
        return !rpcrt_call_error_info(call, &info);
    default:
        return false;
    }
}

/* The longest pause that a RetryInfo can cause. */
#define PAUSE_MS_MAX 60000u
/* The RetryInfo of an rpcrt server that is merely full, which is no estimate: see
 * rpcrt/core/busy.h. */
#define BUSY_MS 997u

uint64_t
cli_failure_pause_ms(const struct rpcrt_call *call, uint64_t backoff_ms)
{
    uint64_t least_ms;

    if (!rpcrt_call_retry_info(call, &least_ms) || least_ms == BUSY_MS ||
        least_ms <= backoff_ms) {
        return backoff_ms;
    }
    return least_ms < PAUSE_MS_MAX ? least_ms : PAUSE_MS_MAX;
}

int
cli_call_failed_key(const struct cli *cli, const char *key)
{
    int exit_code = cli_call_failed(cli);

    if (cli_failure_is_transient(cli->call) &&
        rpcrt_call_may_have_run(cli->call)) {
        (void)cli_fail(cli,
                       "the result is unknown; repeat the command with --key "
                       "'%s' to find out: nothing is done twice",
                       key);
    }
    return exit_code;
}

const char *
cli_key(const struct cli *cli, const char *given)
{
    static char made[33];
    unsigned char random[(sizeof(made) - 1) / 2];
    size_t i;

    if (given != NULL) {
        return given;
    }
    if (getrandom(random, sizeof(random), 0) != (ssize_t)sizeof(random)) {
        (void)cli_fail(cli, "can't get random numbers from the kernel");
        return NULL;
    }
    for (i = 0; i < sizeof(random); i++) {
        (void)snprintf(made + 2 * i, 3, "%02x", random[i]);
    }
    return made;
}
