/*
 * Hints for people who know grpcurl. After a usage error, the command line is read again
 * as grpcurl would read it, and the equivalent for rpcctl is printed. Nothing is run.
 */
#include "rpcctl/rpcctl.h"
#include "text/secret_path.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define SET_FILE "api.binpb"
#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum action {
    RENAME,
    SECONDS, /* rename, and add a unit */
    HEADER,
    DATA,
    PROTO,
    IMPORT_PATH,
    PROTOSET,
    PLAINTEXT,
    UNIX_SOCKET,
    DROP
};

static const struct flag {
    const char *name;
    enum action action;
    bool has_value;
    const char *ours; /* rpcctl's equivalent flag; for DROP, a note to print; or
                         NULL */
} flags[] = {
    {"H", HEADER, true, "-H"},
    {"header", HEADER, true, "-H"}, /* the spelling of curl and buf curl */
    {"rpc-header", HEADER, true, "-H"},
    {"reflect-header", HEADER, true, "-H"},
    {"metadata", HEADER, true, "--metadata"}, /* listed to hide its value */
    {"d", DATA, true, NULL},
    {"proto", PROTO, true, NULL},
    {"import-path", IMPORT_PATH, true, NULL},
    {"protoset", PROTOSET, true, NULL},
    {"plaintext", PLAINTEXT, false, NULL},
    {"unix", UNIX_SOCKET, false, NULL},
    {"authority", RENAME, true, "--authority"},
    {"cacert", RENAME, true, "--tls-ca"},
    {"cert", RENAME, true, "--tls-cert"},
    {"key", RENAME, true, "--tls-key"},
    {"servername", RENAME, true, "--tls-name"},
    {"max-msg-sz", RENAME, true, "--reply-size-max"},
    {"emit-defaults", RENAME, false, "--defaults"},
    {"vv", RENAME, false, "-v"},
    {"max-time", SECONDS, true, "--deadline"},
    {"connect-timeout", SECONDS, true, "--timeout"},
    {"insecure", DROP, false,
     "The server is always verified: --tls-ca FILE trusts its certificate."},
    {"msg-template", DROP, false, "For a template, use template METHOD."},
    {"use-reflection", DROP, false, NULL}};

/* One flag with its value, or one other argument. */
struct word {
    const char *text;
    const struct flag *flag; /* NULL: not one of grpcurl's flags */
    const char *value;       /* may be NULL */
};

struct line {
    const struct cli *cli;
    struct word *words;
    size_t n_words;
    size_t n_flags[DROP + 1]; /* the number of flags with each action */
    const char *address;      /* the address as typed, or NULL */
    const char *command;      /* the equivalent rpcctl command, or NULL */
    bool lacks_scheme;
    bool is_grpcurl_style; /* the line uses syntax that is grpcurl's and not
                              rpcctl's */
};

/* -- reading --------------------------------------------------------------- */

static bool
is_flag(const char *text)
{
    return text[0] == '-' &&
           (text[1] == '-' || isalpha((unsigned char)text[1]));
}

/* Find a flag of grpcurl, which takes -name, --name and -name=value. */
static const struct flag *
flag_find(const char *text)
{
    const char *name = text + (text[1] == '-' ? 2 : 1);
    size_t size = strcspn(name, "=");

    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        if (strlen(flags[i].name) == size &&
            memcmp(flags[i].name, name, size) == 0) {
            return &flags[i];
        }
    }
    return NULL;
}

/* Guess whether a flag that isn't in the table takes the next argument as its
 * value: return true for a long flag without "=", except for some known
 * switches. */
static bool
takes_value(const char *text)
{
    static const char *const switches[] = {"--",      "--json", "--defaults",
                                           "--brief", "--help", "--version",
                                           "--watch", "--list", "--slowest"};

    for (size_t i = 0; i < sizeof switches / sizeof switches[0]; i++) {
        if (strcmp(text, switches[i]) == 0) {
            return false;
        }
    }
    return text[1] == '-' && strchr(text, '=') == NULL;
}

static bool
is_host_and_port(const char *text)
{
    const char *colon = strrchr(text, ':');

    return colon != NULL && colon > text && colon[1] != '\0' &&
           colon[1 + strspn(colon + 1, DIGITS)] == '\0' &&
           text[strspn(text, LETTERS DIGITS ".-_:[]")] == '\0';
}

static bool
has_scheme(const char *text)
{
    const char *colon = text + strspn(text, LETTERS DIGITS "+-");

    return strncmp(colon, "://", 3) == 0 || strncmp(text, "unix:", 5) == 0 ||
           strncmp(text, "unix-abstract:", 14) == 0;
}

/* Return true if a text looks like a method name, such as
 * pkg.Service/Method. */
static bool
is_method(const char *text)
{
    const char *last = text + strlen(text);

    while (last > text && strchr("./", last[-1]) == NULL) {
        last--;
    }
    return last > text && isupper((unsigned char)*last) &&
           text[strspn(text, LETTERS DIGITS "_./")] == '\0';
}

/* Record `text` if it is the address or the command, and return true. Returns
 * false if it is an argument of the command. */
static bool
take_leading(struct line *line, const char *text)
{
    if (line->address == NULL && has_scheme(text)) {
        line->address = text;
        return true;
    }
    if (line->address == NULL &&
        (line->command == NULL
             ? is_host_and_port(text) || line->n_flags[UNIX_SOCKET] > 0
             : is_host_and_port(text) && line->cli->address == NULL)) {
        line->address = text;
        line->lacks_scheme = line->is_grpcurl_style = true;
        return true;
    }
    if (line->command != NULL) {
        return false;
    }
    if (is_method(text) ||
        (line->n_flags[DATA] > 0 && isupper((unsigned char)text[0]))) {
        line->command = "call";
        line->is_grpcurl_style = true;
        return false;
    }
    line->command = strcmp(text, "list") == 0 ? "ls" : text;
    line->is_grpcurl_style |= line->command != text;
    return true;
}

/* Return true if a flag is spelt as rpcctl spells it, with or without
 * "=value". */
static bool
is_ours(const struct word *word)
{
    const char *ours = word->flag->ours;
    size_t size = strcspn(word->text, "=");

    return ours != NULL && strlen(ours) == size &&
           memcmp(word->text, ours, size) == 0;
}

/* Classify the arguments as address, command, flags and other words. Returns
 * false if a flag lacks its value. */
static bool
line_read(struct line *line, int argc, char *const *argv)
{
    for (int i = 1; i < argc; i++) {
        struct word word = {.text = argv[i]};
        const char *equals = strchr(word.text, '=');

        if (!is_flag(word.text)) {
            if (!take_leading(line, word.text)) {
                line->words[line->n_words++] = word;
            }
            continue;
        }
        word.flag = flag_find(word.text);
        bool has_value =
            word.flag != NULL ? word.flag->has_value : takes_value(word.text);

        if (word.flag != NULL && equals != NULL) {
            word.value = equals + 1;
        } else if (has_value) {
            if (++i == argc) {
                return false;
            }
            word.value = argv[i];
        }
        if (word.flag != NULL && !word.flag->has_value && word.value != NULL &&
            strcmp(word.value, "false") == 0) {
            line->is_grpcurl_style = true;
            continue;
        }
        if (word.flag != NULL) {
            line->n_flags[word.flag->action]++;
            line->is_grpcurl_style |= !is_ours(&word);
        }
        line->words[line->n_words++] = word;
    }
    return true;
}

/* -- printing -------------------------------------------------------------- */

/* Print a space, a prefix that needs no quotes, and a text, quoted for the shell. */
static void
put_word(const char *prefix, const char *text)
{
    bool quoted =
        *text == '\0' || text[strspn(text, LETTERS DIGITS "_-+./:,=@")] != '\0';

    (void)fprintf(stderr, " %s%s", quoted ? "'" : "", prefix);
    while (*text != '\0') {
        size_t size = strcspn(text, "'");

        (void)fwrite(text, 1, size, stderr);
        text += size;
        if (*text == '\'') {
            (void)fputs("'\\''", stderr);
            text++;
        }
    }
    (void)fputs(quoted ? "'" : "", stderr);
}

static void
put_values(const struct line *line, enum action action, const char *prefix)
{
    for (size_t i = 0; i < line->n_words; i++) {
        const struct word *word = &line->words[i];

        if (word->flag != NULL && word->flag->action == action) {
            put_word(prefix, word->value);
        }
    }
}

/* Return true if the same flag gives a header's key another value. */
static bool
is_repeated(const struct line *line, const struct word *header)
{
    for (size_t i = 0; i < line->n_words; i++) {
        const struct word *word = &line->words[i];

        if (word != header && word->flag == header->flag &&
            rpcctl_key_is_same(word->value, header->value)) {
            return true;
        }
    }
    return false;
}

/* Print a header without its value. Any header may be a credential, and errors end up
 * in logs. */
static void
put_header(const char *header, bool adds)
{
    char key[128];

    (void)snprintf(key, sizeof key, "%.*s: ...",
                   (int)strspn(header, LETTERS DIGITS "-_."), header);
    put_word("", adds || rpcctl_key_is_binary(header) ? "--metadata" : "-H");
    put_word("", key);
}

static void
put_seconds(const char *text)
{
    double seconds = strtod(text, NULL);

    (void)fprintf(stderr, " %.0fms", seconds * 1000);
}

/* Print a flag's value, unless it is a secret in place of a file's name, or has a
 * proxy's password. `flag` may go on with "=". */
static void
put_value(const char *flag, const char *prefix, const char *value)
{
    bool is_file = strstr(flag, "-key") != NULL ||
                   strstr(flag, "-cert") != NULL ||
                   strstr(flag, "-file") != NULL;
    bool is_hidden = is_file ? rpcrt__path_is_secret(value)
                             : strstr(flag, "-proxy") != NULL &&
                                   cli_proxy_has_password(value);

    put_word(prefix, is_hidden ? "..." : value);
}

/* Print a word that isn't one of grpcurl's flags. */
static void
put_own(const struct word *word)
{
    size_t size = strspn(word->text, LETTERS "-") + 1;
    char flag[32];

    if (word->text[0] == '-' && word->text[size - 1] == '=' &&
        size < sizeof flag) {
        (void)snprintf(flag, sizeof flag, "%.*s", (int)size, word->text);
        put_value(flag, flag, word->text + size);
    } else {
        put_word("", word->text);
    }
    if (word->value != NULL) {
        put_value(word->text, "", word->value);
    }
}

static void
put_translated(const struct line *line, const struct word *word)
{
    const struct flag *flag = word->flag;

    if (flag == NULL && strncmp(word->text, "-H", 2) == 0) {
        put_header(word->text + 2, false); /* curl's -HKEY:VALUE */
    } else if (flag == NULL) {
        put_own(word);
    } else if (flag->action == DATA) {
        put_word("", strcmp(word->value, "@") == 0 ? "@-" : word->value);
    } else if (flag->action == HEADER) {
        put_header(word->value, strcmp(flag->ours, "--metadata") == 0 ||
                                    is_repeated(line, word));
    } else if (flag->action == SECONDS) {
        put_word("", flag->ours);
        put_seconds(word->value);
    } else if (flag->action == RENAME) {
        put_word("", flag->ours);
        if (flag->has_value) {
            put_value(flag->ours, "", word->value);
        }
    }
}

static void
put_command(const struct line *line)
{
    const size_t *n = line->n_flags;
    const char *scheme = n[UNIX_SOCKET] > 0 ? "unix:"
                         : n[PLAINTEXT] > 0 ? "grpc://"
                                            : "grpcs://";

    (void)fprintf(stderr, "  %s", line->cli->program);
    if (line->address != NULL) {
        put_word(line->lacks_scheme ? scheme : "", line->address);
    }
    if (n[PROTO] > 0 || n[PROTOSET] > 1) {
        (void)fputs(" --descriptors " SET_FILE, stderr);
    } else if (n[PROTOSET] == 1) {
        put_word("", "--descriptors");
        put_values(line, PROTOSET, "");
    }
    put_word("", line->command != NULL ? line->command : "ls");
    /* grpcurl has its flags first, but the request must follow the method. */
    for (int theirs = 0; theirs < 2; theirs++) {
        for (size_t i = 0; i < line->n_words; i++) {
            if ((line->words[i].flag != NULL) == theirs) {
                put_translated(line, &line->words[i]);
            }
        }
    }
    (void)fputc('\n', stderr);
}

static void
line_print(const struct line *line)
{
    const size_t *n = line->n_flags;

    (void)fputs("Try:\n", stderr);
    if (n[PROTO] > 0) {
        (void)fputs(
            "  protoc --include_imports --include_source_info -o " SET_FILE,
            stderr);
        put_values(line, IMPORT_PATH, "-I");
        put_values(line, PROTO, "");
        (void)fputc('\n', stderr);
    } else if (n[PROTOSET] > 1) {
        (void)fputs("  cat", stderr);
        put_values(line, PROTOSET, "");
        (void)fputs(" >" SET_FILE "\n", stderr);
    }
    put_command(line);
    if (line->lacks_scheme && n[PLAINTEXT] == 0 && n[UNIX_SOCKET] == 0) {
        (void)fputs("For a gRPC server without TLS, write grpc:// instead.\n",
                    stderr);
    }
    for (size_t i = 0; i < line->n_words; i++) {
        const struct flag *flag = line->words[i].flag;

        if (flag != NULL && flag->action == DROP && flag->ours != NULL) {
            (void)fprintf(stderr, "%s\n", flag->ours);
        }
    }
}

void
rpcctl_grpcurl_hint(const struct cli *cli, int argc, char *const *argv)
{
    struct line line = {.cli = cli,
                        .words = calloc((size_t)argc + 1, sizeof *line.words)};

    if (line.words != NULL && line_read(&line, argc, argv) &&
        line.is_grpcurl_style) {
        line_print(&line);
    }
    free(line.words);
}
