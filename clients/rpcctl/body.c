/*
 * Builds a request from the command line. Items form a tree of names with
 * values at its leaves. The tree is written as one JSON text, and parsing that
 * text checks it against the message type.
 *
 *    id=7 owner.name=Ann tags[]=a tags[]=b price:=240
 *    {"id":"7","owner":{"name":"Ann"},"tags":["a","b"],"price":240}
 */
#include "rpcctl/rpcctl.h"
#include "text/enum.h"
#include "text/suggest.h"

#include "lib/output.h"
#include "text/phrases.h"

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/pack.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* -- fields by name -------------------------------------------------------- */

/* Return the message type of a field, or NULL if `field` is NULL or isn't a
 * message. */
static const ProtobufCMessageDescriptor *
message_of(const ProtobufCFieldDescriptor *field)
{
    return field != NULL && field->type == PROTOBUF_C_TYPE_MESSAGE
               ? field->descriptor
               : NULL;
}

/* Return true if `name` is the field name `field`, either as in the .proto
 * ("page_size") or as in JSON ("pageSize"). */
static bool
is_named(const char *field, const char *name, size_t size)
{
    size_t i = 0;

    if (strlen(field) == size && memcmp(field, name, size) == 0) {
        return true;
    }
    for (; *field != '\0' && i < size; field++) {
        char c = *field;

        if (c == '_' && field[1] != '\0') {
            c = *++field;
            c = c >= 'a' && c <= 'z' ? (char)(c - 'a' + 'A') : c;
        }
        if (name[i++] != c) {
            return false;
        }
    }
    return *field == '\0' && i == size;
}

/* Find a field by its .proto or JSON name. Returns NULL if `message` is NULL or
 * has no such field. */
static const ProtobufCFieldDescriptor *
field_find(const ProtobufCMessageDescriptor *message, const char *name,
           size_t size)
{
    unsigned i;

    for (i = 0; message != NULL && i < message->n_fields; i++) {
        if (is_named(message->fields[i].name, name, size)) {
            return &message->fields[i];
        }
    }
    return NULL;
}

/* Find the field at the path of a JSON error, such as "items[2].price". Returns
 * NULL if there is none. */
static const ProtobufCFieldDescriptor *
field_at(const ProtobufCMessageDescriptor *message, const char *path)
{
    const ProtobufCFieldDescriptor *field = NULL;

    while (message != NULL && *path != '\0') {
        size_t size = strcspn(path, ".[");

        field = field_find(message, path, size);
        path += size;
        path += *path == '[' ? strcspn(path, ".") : 0;
        path += *path == '.' ? 1 : 0;
        message = message_of(field);
    }
    return *path == '\0' ? field : NULL;
}

/* -- values ---------------------------------------------------------------- */

/* Write a JSON string. */
static void
string_write(FILE *out, const char *text, size_t size)
{
    size_t i;

    (void)fputc('"', out);
    for (i = 0; i < size; i++) {
        unsigned char c = (unsigned char)text[i];

        if (c == '"' || c == '\\') {
            (void)fprintf(out, "\\%c", c);
        } else if (c < 0x20) {
            (void)fprintf(out, "\\u%04x", c);
        } else {
            (void)fputc(c, out);
        }
    }
    (void)fputc('"', out);
}

/* Return the type in which a field's value is written. BytesValue and BoolValue
 * count as the type that they wrap. */
static ProtobufCType
type_of(const ProtobufCFieldDescriptor *field)
{
    const ProtobufCMessageDescriptor *message = message_of(field);

    if (message != NULL &&
        (strcmp(message->name, "google.protobuf.BytesValue") == 0 ||
         strcmp(message->name, "google.protobuf.BoolValue") == 0)) {
        return message->fields[0].type;
    }
    return (field->flags & RPCRT_FIELD_STRING_BYTES) != 0
               ? PROTOBUF_C_TYPE_STRING
               : field->type;
}

/* Return true if a text looks like base64. */
static bool
is_base64(const char *text)
{
    size_t digits = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                 "abcdefghijklmnopqrstuvwxyz0123456789+/-_");
    size_t size = digits + strspn(text + digits, "=");

    return size > 0 && size % 4 == 0 && size - digits <= 2 &&
           text[size] == '\0';
}

/* Write typed text as the JSON value of `field`, which may be NULL. Bytes are
 * encoded as base64, and a bool's true or false is left unquoted. Anything else
 * becomes a string, which JSON also accepts for numbers, enums and times.
 * Returns false if the text for a bytes field already looked like base64, so
 * that the caller can warn. */
static bool
field_write(FILE *out, const ProtobufCFieldDescriptor *field, const char *text)
{
    ProtobufCType type =
        field == NULL ? PROTOBUF_C_TYPE_STRING : type_of(field);

    if (type == PROTOBUF_C_TYPE_BYTES) {
        output_base64(out, (const uint8_t *)text, strlen(text));
        return !is_base64(text);
    }
    if (type == PROTOBUF_C_TYPE_BOOL &&
        (strcmp(text, "true") == 0 || strcmp(text, "false") == 0)) {
        (void)fputs(text, out);
    } else {
        string_write(out, text, strlen(text));
    }
    return true;
}

/* -- the tree -------------------------------------------------------------- */

struct node {
    struct node *next;  /* the next sibling */
    struct node *inner; /* the first child */
    const char *name; /* not NUL-terminated; NULL for an element of an array */
    size_t name_size;
    const char *value; /* a leaf's value; NULL for other nodes */
    bool is_text;      /* `value` is plain text rather than JSON */
    bool is_array;
};

#define NODES_MAX 4096u
/* The most enum value names that an error message lists. */
#define NAMES_MAX 20u

/* The tree of items, with one node for each component of their names. nodes[0]
 * is the root. */
struct tree {
    struct node nodes[NODES_MAX];
    size_t n_nodes;
};

static struct node *
node_add(struct tree *tree, struct node *parent)
{
    struct node **end = &parent->inner;

    if (tree->n_nodes == NODES_MAX) {
        return NULL;
    }
    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = &tree->nodes[tree->n_nodes++];
    return *end;
}

/* Return the child of `parent` with this name, creating it if necessary.
 * Returns NULL if the tree is full. */
static struct node *
member(struct tree *tree, struct node *parent, const char *name, size_t size)
{
    struct node *node;

    for (node = parent->inner; node != NULL; node = node->next) {
        if (node->name != NULL && node->name_size == size &&
            memcmp(node->name, name, size) == 0) {
            return node;
        }
    }
    node = node_add(tree, parent);
    if (node != NULL) {
        node->name = name;
        node->name_size = size;
    }
    return node;
}

/* Create and return the leaf for an item's name, such as "a.b" or "a.list[]".
 * Returns NULL if the name is malformed or conflicts with an earlier item, or
 * if the tree is full. */
static struct node *
node_for_path(struct tree *tree, const char *name, size_t size)
{
    struct node *node = &tree->nodes[0];
    bool in_array = size > 2 && memcmp(name + size - 2, "[]", 2) == 0;

    size -= in_array ? 2 : 0;
    while (node != NULL) {
        const char *dot = memchr(name, '.', size);
        size_t part = dot != NULL ? (size_t)(dot - name) : size;

        if (part == 0 || node->value != NULL || node->is_array) {
            return NULL;
        }
        node = member(tree, node, name, part);
        if (dot == NULL) {
            break;
        }
        name += part + 1;
        size -= part + 1;
    }
    if (node == NULL || node->value != NULL) {
        return NULL;
    }
    if (in_array && (node->inner == NULL || node->is_array)) {
        node->is_array = true;
        node = node_add(tree, node);
    }
    return node == NULL || node->inner != NULL ? NULL : node;
}

static bool
item_add(const struct cli *cli, struct tree *tree, const char *item)
{
    size_t length = strcspn(item, "=");
    bool is_json = length > 0 && item[length] == '=' && item[length - 1] == ':';
    struct node *node =
        item[length] == '='
            ? node_for_path(tree, item, length - (is_json ? 1 : 0))
            : NULL;

    if (node == NULL) {
        (void)cli_usage(cli,
                        "'%s': expected JSON, @FILE, or items like name=text, "
                        "a.b:=5, each name once",
                        item);
        return false;
    }
    node->value = item + length + 1;
    node->is_text = !is_json;
    return true;
}

/* -- writing --------------------------------------------------------------- */

/* The destination of the tree's JSON text, and the command for warnings. */
struct writer {
    const struct cli *cli;
    FILE *out;
};

static void
write_leaf(const struct writer *writer, const struct node *node,
           const ProtobufCFieldDescriptor *field)
{
    if (!node->is_text) {
        (void)fputs(node->value, writer->out);
    } else if (!field_write(writer->out, field, node->value)) {
        (void)fprintf(stderr,
                      "%s: %s was taken as text; for base64 write "
                      "NAME:='\"...\"'\n",
                      writer->cli->program, field->name);
    }
}

/* Return the field that a child node sets, or NULL if it is unknown. In a map,
 * every child sets the entry's `value` field. */
static const ProtobufCFieldDescriptor *
field_of(const ProtobufCFieldDescriptor *parent,
         const ProtobufCMessageDescriptor *message, const struct node *node)
{
    return parent != NULL && parent->label == PROTOBUF_C_LABEL_REPEATED
               ? field_find(message, "value", strlen("value"))
               : field_find(message, node->name, node->name_size);
}

/* Write a node and its children as JSON. `field` is the node's field, or NULL
 * for the root or an unknown field. Recursion stops at RPCRT_MESSAGE_DEPTH_MAX,
 * because names can nest deeper than any message. */
static void
write_node(const struct writer *writer, const struct node *node,
           const ProtobufCFieldDescriptor *field,
           const ProtobufCMessageDescriptor *message, unsigned depth)
{
    FILE *out = writer->out;
    const struct node *inner;

    if (node->value != NULL) {
        write_leaf(writer, node, field);
        return;
    }
    (void)fputc(node->is_array ? '[' : '{', out);
    for (inner = node->inner; inner != NULL && depth < RPCRT_MESSAGE_DEPTH_MAX;
         inner = inner->next) {
        const ProtobufCFieldDescriptor *below =
            node->is_array ? field : field_of(field, message, inner);

        if (inner != node->inner) {
            (void)fputc(',', out);
        }
        if (inner->name != NULL) {
            string_write(out, inner->name, inner->name_size);
            (void)fputc(':', out);
        }
        write_node(writer, inner, below, message_of(below), depth + 1);
    }
    (void)fputc(node->is_array ? ']' : '}', out);
}

static bool
items_read(const struct cli *cli, const ProtobufCMessageDescriptor *type,
           int argc, char **argv, struct cli_bytes *ret_text, int *ret_exit)
{
    struct tree *tree = calloc(1, sizeof *tree);
    char *text = NULL;
    size_t size = 0;
    FILE *out = NULL;
    bool done = tree != NULL;
    int i;

    *ret_exit = CLI_EXIT_USAGE;
    if (done) {
        tree->n_nodes = 1;
        for (i = 0; i < argc && done; i++) {
            done = item_add(cli, tree, argv[i]);
        }
        out = done ? open_memstream(&text, &size) : NULL;
    }
    if (out != NULL) {
        const struct writer writer = {cli, out};

        write_node(&writer, &tree->nodes[0], NULL, type, 0);
        done = fclose(out) == 0;
        *ret_text = (struct cli_bytes){(uint8_t *)text, size};
    } else if (tree == NULL || done) {
        *ret_exit = cli_fail(cli, "out of memory");
        done = false;
    }
    free(tree);
    return done;
}

/* -- requests -------------------------------------------------------------- */

/* If a JSON error concerns an enum field, print the enum's valid names. */
static void
enum_names_print(const ProtobufCMessageDescriptor *type,
                 const struct rpcrt_json_error *error)
{
    const ProtobufCFieldDescriptor *field = field_at(type, error->path);
    const ProtobufCEnumDescriptor *names =
        field != NULL && field->type == PROTOBUF_C_TYPE_ENUM
            ? rpcrt__enum_in_json(field->descriptor)
            : NULL;
    unsigned i;

    for (i = 0; names != NULL && i < names->n_value_names && i < NAMES_MAX;
         i++) {
        char name[RPCRT_TEXT_SIZE];

        /* A JSON name may have control characters. */
        (void)snprintf(name, sizeof name, "%s", names->values_by_name[i].name);
        output_plain(name);
        (void)fprintf(stderr, "%s %s", i == 0 ? "There are:" : ",",
                      name[0] != '\0' ? name : "\"\"");
    }
    if (i > 0) {
        (void)fputs(i < names->n_value_names ? ", ...\n" : "\n", stderr);
    }
}

/* If the error is an unknown field, offer the fields of its message as
 * suggestions. */
static void
fields_offer(const ProtobufCMessageDescriptor *type,
             const struct rpcrt_json_error *error,
             struct rpcrt__suggestion *suggestion)
{
    static const char unknown[] = RPCRT__SAYS_UNKNOWN_FIELD " \"";
    const ProtobufCFieldDescriptor *field = field_at(type, error->path);
    const char *name = strstr(error->text, unknown);

    if (error->path[0] != '\0') {
        type = message_of(field);
    }
    if (name == NULL || type == NULL) {
        return;
    }
    suggestion->typed = name + strlen(unknown);
    suggestion->size = strcspn(suggestion->typed, "\"");
    for (unsigned i = 0; i < type->n_fields; i++) {
        rpcrt__suggestion_offer(suggestion, type->fields[i].name);
    }
}

/* Return a JSON error's message without its leading position. */
static const char *
without_position(const struct rpcrt_json_error *error)
{
    const char *colon = error->line == 0 ? NULL : strstr(error->text, ": ");

    return colon == NULL ? error->text : colon + 2;
}

bool
rpcctl_text_read(const struct cli *cli, const struct rpcctl_method *target,
                 struct rpcctl_position start, const char *text, size_t size,
                 ProtobufCMessage **ret_message, int *ret_exit)
{
    const ProtobufCMessageDescriptor *type = target->method->request;
    struct rpcrt__suggestion suggestion = {.best = NULL};
    const struct rpcrt_json_options options = {.hooks = target->hooks};
    struct rpcrt_json_error error;

    if (rpcrt_json_parse(text, size, type, target->file, &options, ret_message,
                         &error) == RPCRT_OK) {
        return true;
    }
    fields_offer(type, &error, &suggestion);
    if (start.line == 0 || error.line == 0) {
        (void)cli_fail(cli, "%s: %s%s", start.input, without_position(&error),
                       rpcrt__suggestion_hint(&suggestion, ""));
    } else {
        (void)cli_fail(cli, "%s, line %zu: column %zu: %s%s", start.input,
                       start.line + error.line - 1,
                       error.column + (error.line == 1 ? start.offset : 0),
                       without_position(&error),
                       rpcrt__suggestion_hint(&suggestion, ""));
    }
    enum_names_print(type, &error);
    *ret_exit = CLI_EXIT_USAGE;
    return false;
}

static const char spaces[] = " \t\r\n";

/* Return true if a text has only JSON strings, with any spaces after each. */
static bool
has_only_strings(const char *text)
{
    while (*text == '"') {
        for (text++; *text != '"'; text++) {
            text += *text == '\\';
            if (*text == '\0') {
                return false;
            }
        }
        text += 1 + strspn(text + 1, spaces);
    }
    return *text == '\0';
}

/* Requests such as StringValue aren't objects. An item's key may begin with a
 * quote or a bracket, so the end of the text is checked too. */
bool
rpcctl_looks_like_json(const char *text)
{
    size_t size;

    text += strspn(text, spaces);
    size = strlen(text);
    while (size > 0 && strchr(spaces, text[size - 1]) != NULL) {
        size--;
    }
    if (size == 0 || text[0] == '{') {
        return size > 0;
    }
    if (strchr(text, '=') == NULL) {
        size = strcspn(text, spaces);
        return strchr("\"[0123456789", text[text[0] == '-' && size > 1]) !=
                   NULL ||
               (size == 4 && strncmp(text, "true", size) == 0) ||
               (size == 5 && strncmp(text, "false", size) == 0) ||
               (size == 4 && strncmp(text, "null", size) == 0);
    }
    return has_only_strings(text) || (text[0] == '[' && text[size - 1] == ']');
}

bool
rpcctl_request_read(const struct cli *cli, const struct rpcctl_method *target,
                    int argc, char **argv, ProtobufCMessage **ret_message,
                    int *ret_exit)
{
    const char *first = argc == 1 ? argv[0] : "";
    struct cli_bytes text = {NULL, 0};
    struct rpcctl_position start = {.input = "request", .line = 1};
    bool done;

    *ret_exit = CLI_EXIT_FAILED;
    if (strcmp(first, "@-") == 0 || strcmp(first, "-") == 0) {
        done = cli_text(cli, "-", RPCCTL_REQUEST_SIZE_MAX, &text);
    } else if (first[0] == '@' || rpcctl_looks_like_json(first)) {
        done = cli_text(cli, first, RPCCTL_REQUEST_SIZE_MAX, &text);
    } else {
        start.line = 0;
        done = items_read(cli, target->method->request, argc, argv, &text,
                          ret_exit);
    }
    done = done && rpcctl_text_read(cli, target, start, (const char *)text.data,
                                    text.size, ret_message, ret_exit);
    free(text.data);
    return done;
}
