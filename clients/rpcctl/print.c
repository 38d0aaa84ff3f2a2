/*
 * Prints a call: its messages as JSON on standard output and, with -v, its
 * metadata, sizes and times on standard error. Colours are used only on a
 * terminal, and never with NO_COLOR.
 */
#include "rpcctl/rpcctl.h"
#include "lib/output.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* -- colours --------------------------------------------------------------- */

void
rpcctl_colour(FILE *out, enum rpcctl_colour colour)
{
    static const char *const codes[] = {
        [RPCCTL_PLAIN] = "0",   [RPCCTL_NAME] = "34;1", [RPCCTL_TEXT] = "32",
        [RPCCTL_NUMBER] = "36", [RPCCTL_DIM] = "2",     [RPCCTL_BAD] = "31;1"};

    if (output_has_colours(out)) {
        (void)fprintf(out, "\033[%sm", codes[colour]);
    }
}

/* -- JSON ------------------------------------------------------------------ */

/* Return the length of the JSON string at the start of `text`, including its
 * quotes. */
static size_t
string_size(const char *text)
{
    size_t i = 1;

    while (text[i] != '\0' && text[i] != '"') {
        i += text[i] == '\\' && text[i + 1] != '\0' ? 2 : 1;
    }
    return text[i] == '"' ? i + 1 : i;
}

static void
put_coloured(const char *text)
{
    while (*text != '\0') {
        size_t size = strcspn(text, "\"tfn-0123456789");
        enum rpcctl_colour colour = RPCCTL_NUMBER;

        output_json_put(text, size);
        text += size;
        if (*text == '\0') {
            break;
        }
        if (*text == '"') {
            size = string_size(text);
            colour = text[size] == ':' ? RPCCTL_NAME : RPCCTL_TEXT;
        } else {
            size = strcspn(text, ",]} \n");
        }
        rpcctl_colour(stdout, colour);
        output_json_put(text, size);
        rpcctl_colour(stdout, RPCCTL_PLAIN);
        text += size;
    }
}

bool
rpcctl_print(const struct cli *cli, const ProtobufCMessage *message,
             const struct rpcrt_file *file, unsigned how)
{
    struct rpcrt_json_options options = {
        .pretty = (how & RPCCTL_ONE_LINE) == 0 && !cli->json,
        .emit_defaults = (how & RPCCTL_DEFAULTS) != 0,
        .hooks = &rpcctl_hooks.lenient};
    struct rpcrt_json_error error;
    char *text = NULL;

    if (rpcrt_json_print(message, file, &options, &text, NULL, &error) !=
        RPCRT_OK) {
        (void)cli_fail(cli, "the reply can't be shown: %s", error.text);
        return false;
    }
    if (output_has_colours(stdout)) {
        put_coloured(text);
    } else {
        output_json_put(text, strlen(text));
    }
    (void)putchar('\n');
    free(text);
    if (fflush(stdout) != 0) {
        (void)cli_fail(cli, "standard output can't be written");
        return false;
    }
    return true;
}

/* -- verbose output (-v) --------------------------------------------------- */

/* Return true if a metadata key contains a word that suggests a credential,
 * whose value must not be printed. */
static bool
is_secret(const char *key)
{
    static const char *const words[] = {"authorization", "cookie", "token",
                                        "password",      "secret", "api-key"};
    size_t i;

    for (; *key != '\0'; key++) {
        for (i = 0; i < sizeof words / sizeof words[0]; i++) {
            if (strncasecmp(key, words[i], strlen(words[i])) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Print one metadata entry, with the string `direction` as its prefix. Secrets
 * are redacted, and binary values are printed in hexadecimal. */
static void
log_entry(void *direction, const char *name, const char *value, size_t size)
{
    size_t i;

    rpcctl_colour(stderr, RPCCTL_DIM);
    (void)fprintf(stderr, "%s%s: ", (const char *)direction, name);
    if (is_secret(name)) {
        (void)fputs("[redacted]", stderr);
    } else if (rpcctl_key_is_binary(name)) {
        for (i = 0; i < size; i++) {
            (void)fprintf(stderr, "%02x", (unsigned char)value[i]);
        }
    } else {
        (void)fwrite(value, 1, size, stderr);
    }
    rpcctl_colour(stderr, RPCCTL_PLAIN);
    (void)fputc('\n', stderr);
}

void
rpcctl_log_start(const struct cli *cli, const struct rpcctl_method *target)
{
    char direction[] = "> ";

    if (!rpcctl_common.verbose) {
        return;
    }
    rpcctl_colour(stderr, RPCCTL_DIM);
    (void)fprintf(stderr, "> %s at %s\n", target->method->path, cli->address);
    rpcctl_colour(stderr, RPCCTL_PLAIN);
    rpcctl_metadata_each(log_entry, direction);
}

void
rpcctl_log_message(const struct rpcctl_method *target, char direction,
                   const ProtobufCMessage *message)
{
    const struct rpcrt_json_options redacted = {.redact = true,
                                                .hooks = target->hooks};
    char *text = NULL;

    if (!rpcctl_common.verbose) {
        return;
    }
    if (direction == '>' && rpcrt_json_print(message, target->file, &redacted,
                                             &text, NULL, NULL) != RPCRT_OK) {
        text = NULL;
    }
    rpcctl_colour(stderr, RPCCTL_DIM);
    (void)fprintf(stderr, "%c %s%s%zu bytes\n", direction,
                  text != NULL ? text : "", text != NULL ? ", " : "",
                  protobuf_c_message_get_packed_size(message));
    rpcctl_colour(stderr, RPCCTL_PLAIN);
    free(text);
}

void
rpcctl_log_end(const struct rpcrt_call *call)
{
    char header[] = "< ";
    char trailer[] = "< trailer ";

    if (!rpcctl_common.verbose) {
        return;
    }
    rpcrt_call_each_header(call, log_entry, header);
    rpcrt_call_each_trailer(call, log_entry, trailer);
    rpcctl_colour(stderr, RPCCTL_DIM);
    (void)fprintf(stderr, "< %s from %s in %.3f ms, by the %s, attempt %u\n",
                  rpcrt_code_name(rpcrt_call_code(call)), rpcrt_call_peer(call),
                  (double)rpcrt_call_duration_us(call) / 1e3,
                  rpcrt_origin_text(rpcrt_call_origin(call)),
                  rpcrt_call_attempts(call));
    rpcctl_colour(stderr, RPCCTL_PLAIN);
}
