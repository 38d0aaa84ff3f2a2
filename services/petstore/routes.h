/*
 * The shop's REST routes, for --routes. They are declared in C, because a new import in
 * petstore.proto would break the builds of those who generate code from it.
 */
#ifndef PETSTORE_ROUTES_H
#define PETSTORE_ROUTES_H

#include <rpcrt/server.h>

/* Add the routes before the server listens. Returns OK, or the first error of
 * rpcrt_http_add_route(). */
enum rpcrt_code shop_routes_add(struct rpcrt_server *server);

#endif
