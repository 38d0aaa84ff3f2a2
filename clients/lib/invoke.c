/*
 * Makes the calls for commands that only print the reply: a single call, or one
 * call for each page of a list.
 */
#include "lib/cli.h"
#include "lib/output.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define ID_DIGITS_MIN 6u

/* Return a pointer to the field `name` in a message, or NULL if the message has
 * no plain field of that name and type. */
static void *
field_by_name(const ProtobufCMessage *message, const char *name,
              ProtobufCType type)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor,
                                                        name);

    return field == NULL || field->type != type || field->quantifier_offset != 0
               ? NULL
               : (uint8_t *)(uintptr_t)message + field->offset;
}

const ProtobufCMessage *
cli_call(struct cli *cli, const struct rpcrt_method *method,
         const ProtobufCMessage *request, int *ret_exit)
{
    const char *const *key =
        field_by_name(request, "idempotency_key", PROTOBUF_C_TYPE_STRING);
    const ProtobufCMessage *reply = NULL;

    if (cli->call == NULL && !cli_connect(cli, ret_exit)) {
        return NULL;
    }
    if (rpcrt_call_unary(cli->call, method, request, &reply) != RPCRT_OK) {
        *ret_exit =
            key != NULL ? cli_call_failed_key(cli, *key) : cli_call_failed(cli);
        return NULL;
    }
    *ret_exit = 0;
    return reply;
}

const void *
cli_invoke(struct cli *cli, const struct rpcrt_method *method,
           const ProtobufCMessage *request, int *ret_exit)
{
    const ProtobufCMessage *reply = cli_call(cli, method, request, ret_exit);
    const ProtobufCFieldDescriptor *first = method->reply->fields;
    const void *const *first_message;

    if (reply == NULL || method->reply->n_fields == 0 ||
        first->type != PROTOBUF_C_TYPE_MESSAGE ||
        first->label == PROTOBUF_C_LABEL_REPEATED) {
        return reply;
    }
    first_message = (const void *)((const uint8_t *)reply + first->offset);
    if (*first_message == NULL) {
        *ret_exit =
            cli_fail(cli, "%s: the reply has no %s", cli->address, first->name);
    }
    return *first_message;
}

/* Call `fn` for up to `*left` items of a page, and decrement `*left` for each.
 * Returns 0, or the first non-zero exit code from `fn`. */
static int
page_visit(const ProtobufCMessage *reply, cli_item_fn *fn, void *arg,
           uint64_t *left)
{
    const ProtobufCFieldDescriptor *items = reply->descriptor->fields;
    const uint8_t *at = (const uint8_t *)reply;
    size_t n = *(const size_t *)(const void *)(at + items->quantifier_offset);
    const ProtobufCMessage *const *const *list =
        (const void *)(at + items->offset);
    int exit_code = 0;
    size_t i;

    for (i = 0; exit_code == 0 && *left > 0 && i < n; i++, (*left)--) {
        exit_code = fn(arg, (*list)[i]);
    }
    return exit_code;
}

int
cli_pages_visit(struct cli *cli, const struct rpcrt_method *method,
                ProtobufCMessage *request, uint64_t left, cli_item_fn *fn,
                void *arg, bool *ret_more)
{
    uint32_t *page_size =
        field_by_name(request, "page_size", PROTOBUF_C_TYPE_UINT32);
    const char **page_token =
        field_by_name(request, "page_token", PROTOBUF_C_TYPE_STRING);
    char token[CLI_PAGE_TOKEN_SIZE] = "";
    const char *const *next;
    const ProtobufCMessage *reply;
    int exit_code = 0;
    uint32_t size_max;

    if (page_size == NULL || page_token == NULL) {
        return cli_fail(cli, "%s has no pages", method->path);
    }
    size_max = *page_size > 0 ? *page_size : CLI_PAGE_SIZE;
    do {
        *page_token = token;
        *page_size = left < size_max ? (uint32_t)left : size_max;
        reply = cli_call(cli, method, request, &exit_code);
        if (reply == NULL) {
            return exit_code;
        }
        exit_code = page_visit(reply, fn, arg, &left);
        if (exit_code != 0) {
            return exit_code;
        }
        next = field_by_name(reply, "next_page_token", PROTOBUF_C_TYPE_STRING);
        if (next == NULL || !cli_page_keep(cli, *next, token)) {
            return CLI_EXIT_FAILED;
        }
    } while (token[0] != '\0' && left > 0);
    *ret_more = token[0] != '\0';
    return 0;
}

/* Print one item of a list. `arg` points to the function that adds a table row,
 * or to NULL for JSON output. */
static int
item_print(void *arg, const void *item)
{
    cli_row_fn *const *row = arg;

    if (*row == NULL) {
        output_json_message(item);
    } else {
        (*row)(item);
    }
    return 0;
}

int
cli_list(struct cli *cli, const struct rpcrt_method *method,
         ProtobufCMessage *request, uint64_t limit, const char *headings,
         cli_row_fn *row, bool *ret_more)
{
    int exit_code = 0;

    if (cli->call == NULL && !cli_connect(cli, &exit_code)) {
        return exit_code;
    }
    if (cli->json) {
        row = NULL;
    } else {
        output_table_begin(headings);
    }
    return cli_table_end(cli, cli_pages_visit(cli, method, request,
                                              limit == 0 ? UINT64_MAX : limit,
                                              item_print, &row, ret_more));
}

struct id_search {
    const char *part;
    char found[CLI_ID_SIZE];
    size_t n_found;
    bool is_exact; /* `part` equals a complete id; a third-party server's ids
                      may be short */
};

/* Count an item if its id ends with the digits that were typed. Prefixes aren't
 * matched, because an id starts with a timestamp, which other ids may share.
 * Returns 0. */
static int
id_match(void *arg, const void *item)
{
    const char *const *id = field_by_name(item, "id", PROTOBUF_C_TYPE_STRING);
    struct id_search *search = arg;
    size_t size = strlen(search->part);

    if (id == NULL) {
        return 0;
    }
    search->is_exact = search->is_exact || strcmp(*id, search->part) == 0;
    if (strlen(*id) == CLI_ID_SIZE - 1 &&
        strcmp(*id + CLI_ID_SIZE - 1 - size, search->part) == 0) {
        memcpy(search->found, *id, CLI_ID_SIZE);
        search->n_found++;
    }
    return 0;
}

int
cli_id_expand(struct cli *cli, const struct rpcrt_method *method,
              ProtobufCMessage *request, const char **id,
              char buffer[CLI_ID_SIZE])
{
    struct id_search search = {.part = *id};
    size_t size = strspn(*id, "0123456789abcdef");
    int exit_code;
    bool more;

    if ((*id)[size] != '\0' || size < ID_DIGITS_MIN ||
        size >= CLI_ID_SIZE - 1) {
        return 0;
    }
    exit_code = cli_pages_visit(cli, method, request, UINT64_MAX, id_match,
                                &search, &more);
    if (exit_code != 0 || search.is_exact || search.n_found == 0) {
        return exit_code;
    }
    if (search.n_found > 1) {
        return cli_usage(cli, "%s matches %zu ids; type more of it", *id,
                         search.n_found);
    }
    memcpy(buffer, search.found, CLI_ID_SIZE);
    *id = buffer;
    return 0;
}

int
cli_done(const struct cli *cli, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    if (cli->json) {
        (void)fputs("{}", stdout);
    } else {
        (void)vprintf(format, args);
    }
    va_end(args);
    (void)putchar('\n');
    return 0;
}
