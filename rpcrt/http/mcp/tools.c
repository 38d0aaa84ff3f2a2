#include "http/mcp/tools.h"

#include "core/alloc.h"
#include "http/text.h"
#include <string.h>

/* The number of tools, and the size of their list in bytes, above which a
 * warning is logged. */
#define TOOLS_MAX 64u
#define TOOLS_SIZE_MAX (64u << 10)

/* -- the program's offer --------------------------------------------------- */

static void
free_offer(struct http_offer *offer)
{
    if (offer != NULL) {
        rpcrt__free(offer->name);
        rpcrt__free(offer->version);
        rpcrt__free(offer->instructions);
        rpcrt__free(offer);
    }
}

/* Copy a string that may be NULL. Returns false if out of memory. */
static bool
copy_text(const char *text, char **ret_copy)
{
    *ret_copy = text == NULL ? NULL : rpcrt__strdup(text);
    return (text == NULL) == (*ret_copy == NULL);
}

enum rpcrt_code
http_tools_offer(struct http_mcp *mcp, const struct rpcrt_http_tools *options)
{
    struct http_offer *offer;

    if (mcp->offer != NULL) {
        return http_settings_fail(RPCRT_ALREADY_EXISTS,
                                  "tools are offered already");
    }
    offer = rpcrt__calloc(1, sizeof *offer);
    if (offer == NULL || !copy_text(options->name, &offer->name) ||
        !copy_text(options->version, &offer->version) ||
        !copy_text(options->instructions, &offer->instructions)) {
        free_offer(offer);
        return http_settings_fail(RPCRT_RESOURCE_EXHAUSTED, "no memory");
    }
    offer->read_only = options->read_only;
    mcp->offer = offer;
    return RPCRT_OK;
}

void
http_tools_fini(void *state)
{
    struct http_mcp *mcp = state;

    free_offer(mcp->offer);
}

/* -- the list of tools ----------------------------------------------------- */

static bool
add_string(struct http_buffer *out, const char *text)
{
    return http_add_json_string(out, (const uint8_t *)text, strlen(text));
}

/* Build the server's name, version and instructions for MCP. The default name
 * and instructions come from the services and their comments. Returns false if
 * out of memory. */
static bool
make_server_info(struct http_mcp *mcp, const struct http_settings *settings)
{
    const struct http_offer *offer = mcp->offer;
    const struct rpcrt_service *first;
    const char *name = offer->name;

    for (size_t i = 0;
         name == NULL &&
         (first = rpcrt_server_service(settings->server, i)) != NULL;
         i++) {
        name = http_service_is_own(first) ? first->name : NULL;
    }
    return http_add_text(&mcp->identity, "{\"name\":") &&
           add_string(&mcp->identity, name != NULL ? name : "rpcrt") &&
           http_add_text(&mcp->identity, ",\"version\":") &&
           add_string(&mcp->identity,
                      offer->version != NULL ? offer->version : "0") &&
           http_add_text(&mcp->identity, "}") &&
           (offer->instructions != NULL
                ? add_string(&mcp->instructions, offer->instructions)
                : http_buffer_add(&mcp->instructions, mcp->tools.about.data,
                                  mcp->tools.about.size));
}

/* Return INVALID_ARGUMENT if two tools have the same name, and otherwise OK. */
static enum rpcrt_code
check_names(const struct rpcrt__schema_tools *tools,
            struct rpcrt__error *ret_error)
{
    const struct rpcrt__schema_tool *list = (const void *)tools->list.data;
    size_t n = tools->list.size / sizeof *list;

    for (size_t i = 0; i < n; i++) {
        for (size_t j = 0; j < i; j++) {
            if (list[i].name.size == list[j].name.size &&
                memcmp(list[i].name.data, list[j].name.data,
                       list[i].name.size) == 0) {
                return rpcrt__error_set(
                    ret_error, RPCRT_INVALID_ARGUMENT,
                    "http: two tools are named %.*s, that of %.*s and that of "
                    "%.*s: give one another name",
                    (int)list[i].name.size, list[i].name.data,
                    (int)list[j].service.size, list[j].service.data,
                    (int)list[i].service.size, list[i].service.data);
            }
        }
    }
    return RPCRT_OK;
}

enum rpcrt_code
http_tools_open(void *state, struct http_port *port,
                struct rpcrt__schema *schema, struct rpcrt__error *ret_error)
{
    struct http_mcp *mcp = state;

    if (mcp->offer == NULL) {
        return RPCRT_OK;
    }
    if (!rpcrt__schema_tools_make(schema, mcp->offer->read_only, &mcp->tools) ||
        !make_server_info(mcp, port->settings)) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                HTTP_NO_MEMORY_FOR_SCHEMA);
    }
    return check_names(&mcp->tools, ret_error);
}

/* Warn if the list of tools is empty, or is large: an AI client includes it in
 * every conversation. */
void
http_tools_warn(const void *state, const struct http_port *port)
{
    const struct http_mcp *mcp = state;
    const struct rpcrt__schema_tools *tools = &mcp->tools;
    size_t n = tools->list.size / sizeof(struct rpcrt__schema_tool);

    if (mcp->offer != NULL &&
        (n == 0 || n > TOOLS_MAX || tools->text.size > TOOLS_SIZE_MAX)) {
        http_port_warn(
            port,
            n == 0 ? "http: no method is a tool: give those that AI "
                     "clients may call option (rpcrt.v1.tool)"
                   : "http: %zu tools add %zu bytes to every conversation: "
                     "offer fewer tools, or shorten their comments%s",
            n, tools->text.size,
            tools->is_cut ? ". The largest tools lack some nested fields" : "");
    }
}

void
http_tools_close(void *state)
{
    struct http_mcp *mcp = state;

    rpcrt__schema_tools_free(&mcp->tools);
    http_buffer_free(&mcp->identity);
    http_buffer_free(&mcp->instructions);
    *mcp = (struct http_mcp){.offer = mcp->offer};
}
