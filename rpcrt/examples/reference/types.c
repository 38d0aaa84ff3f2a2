/* List the methods in a descriptor set, which protoc writes with
 * --include_imports and --descriptor_set_out. */
#include <rpcrt/rpcrt.h>
#include <stdio.h>

void
list_methods(const void *set, size_t size)
{
    struct rpcrt_types *types = nullptr;
    const struct rpcrt_service *service;

    if (rpcrt_types_new(&types) != RPCRT_OK ||
        rpcrt_types_add_set(types, set, size) != RPCRT_OK ||
        rpcrt_types_link(types) != RPCRT_OK) {
        fprintf(stderr, "%s\n", rpcrt_last_error());
    } else {
        for (size_t i = 0; (service = rpcrt_types_service_at(types, i)); i++) {
            for (size_t m = 0; m < service->n_methods; m++) {
                puts(service->methods[m].path);
            }
        }
    }
    rpcrt_types_free(types);
}
