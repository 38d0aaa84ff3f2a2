/*
 * Collects the services' .proto files: as a schema for OpenAPI and the
 * extensions when the port opens, and as descriptors.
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

bool
http_service_is_own(const struct rpcrt_service *service)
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
        if (http_service_is_own(service) && service->file != NULL) {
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

/* -- opening and closing --------------------------------------------------- */

static enum rpcrt_code
describe(struct http_port *port, struct rpcrt__schema *schema,
         struct rpcrt__error *ret_error)
{
    struct http_texts *texts = &port->texts;

    if (!add_services(texts, port->settings->server, schema)) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                HTTP_NO_MEMORY_FOR_SCHEMA);
    }
    for (size_t i = 0; i < port->settings->n_registered; i++) {
        const struct http_registration *entry = &port->settings->registered[i];

        if (entry->extension->open != NULL &&
            entry->extension->open(entry->state, port, schema, ret_error) !=
                RPCRT_OK) {
            return ret_error->code;
        }
    }
    return rpcrt__schema_openapi(schema, NULL, texts->routes, texts->n_routes,
                                 &texts->openapi)
               ? RPCRT_OK
               : rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                  HTTP_NO_MEMORY_FOR_SCHEMA);
}

enum rpcrt_code
http_schema_open(struct http_port *port, struct rpcrt__error *ret_error)
{
    struct rpcrt__schema schema;
    enum rpcrt_code code;

    rpcrt__schema_init(&schema, &http_heap);
    schema.proto_names = port->settings->options.routes &&
                         port->settings->options.routes_proto_names;
    schema.own_errors = port->settings->error_fn != NULL;
    code = describe(port, &schema, ret_error);
    rpcrt__schema_fini(&schema);
    return code;
}

void
http_schema_close(struct http_port *port)
{
    rpcrt__json_buffer_fini(&port->texts.openapi);
    for (size_t i = 0; i < port->settings->n_registered; i++) {
        const struct http_registration *entry = &port->settings->registered[i];

        if (entry->extension->close != NULL) {
            entry->extension->close(entry->state);
        }
    }
}
