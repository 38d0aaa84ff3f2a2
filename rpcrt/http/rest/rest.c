/*
 * Connects REST routes to the server, and has the public functions that declare
 * them.
 */
#include "http/rest/rest.h"

#include "core/alloc.h"

/* The extension's state. */
struct rest {
    struct http_declared_route *declared;
    struct http_routes routes; /* built when the port opens */
};

/* -- the extension --------------------------------------------------------- */

static enum rpcrt_code
rest_open(void *state, struct http_port *port, struct rpcrt__schema *schema,
          struct rpcrt__error *ret_error)
{
    struct rest *rest = state;
    enum rpcrt_code code = http_routes_build(&rest->routes, rest->declared,
                                             port->settings, schema, ret_error);

    port->texts.routes = rest->routes.list;
    port->texts.n_routes = rest->routes.n;
    return code;
}

static void
rest_warn(const void *state, const struct http_port *port)
{
    const struct rest *rest = state;

    http_routes_warn_hidden(&rest->routes, port);
    http_routes_warn_unserved(&rest->routes, port);
}

static bool
claim_route(void *state, struct http_exchange *exchange, bool *ret_claimed)
{
    const struct rest *rest = state;
    struct http_rejection why = {.status = 0};

    if (rest->routes.n > 0 && http_rest_find(&rest->routes, exchange, &why)) {
        *ret_claimed = true;
        return http_rest_begin_call(exchange);
    }
    *ret_claimed = why.status != 0;
    return !*ret_claimed || http_exchange_reject(exchange, &why);
}

static bool
claim_unknown_route(void *state, struct http_exchange *exchange,
                    bool *ret_claimed)
{
    const struct rest *rest = state;
    struct http_rejection why = {.status = 0};

    *ret_claimed = http_rest_is_unknown_route(&rest->routes, exchange, &why);
    return !*ret_claimed || http_exchange_reject(exchange, &why);
}

static void
rest_close(void *state)
{
    struct rest *rest = state;

    http_routes_free(&rest->routes);
}

static void
rest_fini(void *state)
{
    struct rest *rest = state;

    while (rest->declared != NULL) {
        struct http_declared_route *declared = rest->declared;

        rest->declared = declared->next;
        rpcrt__free(declared);
    }
}

const struct http_extension http_rest_extension = {
    .state_size = sizeof(struct rest),
    .open = rest_open,
    .warn = rest_warn,
    .claim = {[HTTP_BEFORE_PAGES] = claim_route,
              [HTTP_AFTER_PAGES] = claim_unknown_route},
    .close = rest_close,
    .fini = rest_fini};

/* -- declaring routes ------------------------------------------------------ */

/* Append a declaration. `route` is NULL to omit the method's routes. */
static enum rpcrt_code
declare_route(struct rpcrt_server *server, const struct rpcrt_method *method,
              const char *route, const char *body, const char *response_body)
{
    struct http_settings *settings = http_settings_find(server);
    struct http_declared_route *declared, **last;
    struct rpcrt__error error;
    struct rest *rest;
    const char *problem;

    if (settings == NULL || settings->opened) {
        return http_settings_fail(RPCRT_FAILED_PRECONDITION,
                                  "declare routes after rpcrt_http_enable(), "
                                  "and before listening");
    }
    if (method == NULL) {
        return http_settings_fail(RPCRT_INVALID_ARGUMENT,
                                  "a route's method is NULL");
    }
    declared =
        http_declared_route_new(method->path, route, body, response_body);
    if (declared == NULL) {
        return http_settings_fail(RPCRT_RESOURCE_EXHAUSTED, "no memory");
    }
    problem = declared->omits ? NULL : rpcrt__rule_parse(&declared->rule);
    if (problem != NULL) {
        rpcrt__free(declared);
        (void)rpcrt__error_set(&error, RPCRT_INVALID_ARGUMENT,
                               "http: %s: %s: %s", method->path, problem,
                               route);
        return http_host->last_error_set(&error);
    }
    rest = http_settings_state(settings, &http_rest_extension);
    last = &rest->declared;
    while (*last != NULL) {
        last = &(*last)->next;
    }
    *last = declared;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_http_add_route(struct rpcrt_server *server,
                     const struct rpcrt_method *method, const char *route,
                     const char *body, const char *response_body)
{
    return declare_route(server, method, route != NULL ? route : "", body,
                         response_body);
}

enum rpcrt_code
rpcrt_http_omit_routes(struct rpcrt_server *server,
                       const struct rpcrt_method *method)
{
    return declare_route(server, method, NULL, NULL, NULL);
}
