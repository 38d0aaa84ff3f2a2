/*
 * The REST routes that a file declares with (google.api.http). They are checked by the
 * code that checks them when a server starts.
 */
#ifndef CODEGEN_ROUTES_H
#define CODEGEN_ROUTES_H

#include "model.h"
#include "wire/schema/http_routes.h"

struct routes {
    struct rpcrt__route *items; /* the valid ones, sorted by precedence */
    size_t n_items;
};

/* Return true if any method in the files to generate has a (google.api.http)
 * rule. */
bool routes_exist(const struct model *model);

/* Return a file's well-formed routes, including duplicates. `schema` must have
 * been through rpcrt__schema_index(). Errors are added to `problems`, or to
 * `warnings` if `problems` is NULL. A route that two services share is only a
 * warning. The rules of client streams are left out, except for uploads if
 * `uploads` is set; with `problems`, each gets a warning. */
struct routes routes_read(const struct rpcrt__schema *schema,
                          const struct file *file, bool uploads,
                          struct problems *problems, struct problems *warnings);

#endif
