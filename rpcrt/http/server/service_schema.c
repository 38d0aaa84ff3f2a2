/*
 * Describing the services when the port opens: OpenAPI, tools, descriptors.
 */
#include "http/server/http_port.h"
#include "http/text.h"
#include <string.h>

/* The set of .proto files visited so far, so that each is added only once. */
struct files {
    struct rpcrt__schema *schema;   /* also receives each file; may be NULL */
    struct rpcrt__json_buffer list; /* array of const struct rpcrt_file * */
};

static void
add_file(struct files *files, const struct rpcrt_file *file)
{
    const struct rpcrt_file *const *known = (const void *)files->list.data;
    size_t n = files->list.size / sizeof *known;

    while (n > 0 && known[n - 1] != file) {
        n--;
    }
    if (n > 0 || file == NULL) {
        return;
    }
    rpcrt__json_buffer_add(&files->list, &file, sizeof file);
    if (files->schema != NULL) {
        rpcrt__schema_add_file(files->schema, file->descriptor,
                               file->descriptor_size);
    }
    for (size_t i = 0; i < file->n_imports && !files->list.failed; i++) {
        add_file(files, file->imports[i]);
    }
}

/* Return true if a service is the program's, and not one of gRPC's standard
 * services. */
static bool
is_own(const struct rpcrt_service *service)
{
    return strncmp(service->name, "grpc.", 5) != 0;
}

/* Add the program's services to `schema`, and note whether the server has
 * reflection. Returns false if out of memory. */
static bool
add_services(struct http_texts *texts, const struct rpcrt_server *server,
             struct rpcrt__schema *schema)
{
    struct files files = {.schema = schema};
    const struct rpcrt_service *service;
    bool added;

    rpcrt__json_buffer_init(&files.list, &http_heap);
    for (size_t i = 0; (service = rpcrt_server_service(server, i)) != NULL;
         i++) {
        texts->reflects |= strncmp(service->name, "grpc.reflection.", 16) == 0;
        if (is_own(service) && service->file != NULL) {
            add_file(&files, service->file);
            rpcrt__schema_add_service(schema, service->name);
        }
    }
    added = !files.list.failed;
    rpcrt__json_buffer_fini(&files.list);
    return added;
}

/* -- descriptors ----------------------------------------------------------- */

/* Append a file's descriptor as an element of FileDescriptorSet.file, which is
 * field 1. */
static bool
add_descriptor(struct http_buffer *out, const struct rpcrt_file *file)
{
    uint8_t head[11];
    size_t n =
        (size_t)(rpcrt__put_bytes_header(head, 1, file->descriptor_size) -
                 head);

    return http_buffer_add(out, head, n) &&
           http_buffer_add(out, file->descriptor, file->descriptor_size);
}

bool
http_add_descriptors(struct http_buffer *out, const struct rpcrt_server *server)
{
    struct files files = {.schema = NULL};
    const struct rpcrt_file *file;
    const struct rpcrt_file *const *list;
    bool added;

    rpcrt__json_buffer_init(&files.list, &http_heap);
    for (size_t i = 0; (file = rpcrt_server_file(server, i)) != NULL; i++) {
        add_file(&files, file);
    }
    list = (const void *)files.list.data;
    added = !files.list.failed;
    for (size_t i = 0; added && i < files.list.size / sizeof *list; i++) {
        added = add_descriptor(out, list[i]);
    }
    rpcrt__json_buffer_fini(&files.list);
    return added;
}

/* -- tools ----------------------------------------------------------------- */

static bool
add_string(struct http_buffer *out, const char *text)
{
    return http_add_json_string(out, (const uint8_t *)text, strlen(text));
}

/* Build the server's name, version and instructions for MCP. The default name
 * and instructions come from the services and their comments. Returns false if
 * out of memory. */
static bool
make_server_info(struct http_texts *texts, const struct http_settings *settings)
{
    const struct http_offer *offer = settings->offer;
    const struct rpcrt_service *first;
    const char *name = offer->name;

    for (size_t i = 0;
         name == NULL &&
         (first = rpcrt_server_service(settings->server, i)) != NULL;
         i++) {
        name = is_own(first) ? first->name : NULL;
    }
    return http_add_text(&texts->identity, "{\"name\":") &&
           add_string(&texts->identity, name != NULL ? name : "rpcrt") &&
           http_add_text(&texts->identity, ",\"version\":") &&
           add_string(&texts->identity,
                      offer->version != NULL ? offer->version : "0") &&
           http_add_text(&texts->identity, "}") &&
           (offer->instructions != NULL
                ? add_string(&texts->instructions, offer->instructions)
                : http_buffer_add(&texts->instructions, texts->tools.about.data,
                                  texts->tools.about.size));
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

/* -- building and freeing -------------------------------------------------- */

enum rpcrt_code
http_texts_make(struct http_texts *texts, const struct http_settings *settings,
                struct rpcrt__error *ret_error)
{
    const struct http_offer *offer = settings->offer;
    struct rpcrt__schema schema;
    bool made;

    rpcrt__schema_init(&schema, &http_heap);
    made = add_services(texts, settings->server, &schema);
    if (made && http_routes_build(&texts->routes, settings, &schema,
                                  ret_error) != RPCRT_OK) {
        rpcrt__schema_fini(&schema);
        return ret_error->code;
    }
    made =
        made &&
        rpcrt__schema_openapi(&schema, NULL, texts->routes.list,
                              texts->routes.n, &texts->openapi) &&
        (offer == NULL ||
         (rpcrt__schema_tools_make(&schema, offer->read_only, &texts->tools) &&
          make_server_info(texts, settings)));
    rpcrt__schema_fini(&schema);
    return made ? check_names(&texts->tools, ret_error)
                : rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                   "http: no memory to describe the services");
}

void
http_texts_free(struct http_texts *texts)
{
    rpcrt__json_buffer_fini(&texts->openapi);
    http_routes_free(&texts->routes);
    rpcrt__schema_tools_free(&texts->tools);
    http_buffer_free(&texts->identity);
    http_buffer_free(&texts->instructions);
}
