#include "routes.h"

#include "wire/schema/schema_parts.h"

struct reader {
    const struct rpcrt__schema *schema;
    const struct file *file;
    bool uploads;
    struct problems *problems; /* NULL: only warn */
    struct problems *warnings;
    struct routes routes;
    size_t capacity;
};

bool
routes_exist(const struct model *model)
{
    for (size_t i = 0; i < model->n_files; i++) {
        const struct file *file = &model->files[i];

        for (size_t j = 0; file->wanted && j < file->n_services; j++) {
            for (size_t k = 0; k < file->services[j].n_methods; k++) {
                if (file->services[j].methods[k].has_rule) {
                    return true;
                }
            }
        }
    }
    return false;
}

static const struct method *
method_of(const struct file *file, const struct rpcrt__route *route)
{
    const struct service *service = file->services;

    while (service->element.name != route->service) {
        service++;
    }
    return &service->methods[route->index];
}

/* Report a problem with a route. The message quotes the route's path template,
 * because protoc gives no line number for an additional binding. */
static void
report(const struct reader *reader, const struct rpcrt__route *route,
       bool is_error, const char *problem)
{
    const struct rpcrt__rule *rule = &route->rule;

    is_error &= reader->problems != NULL;
    problems_add(is_error ? reader->problems : reader->warnings,
                 &method_of(reader->file, route)->rule,
                 "%sroute '%.*s%s%.*s': %s",
                 is_error ? "" : "warning: ", (int)rule->method.size,
                 rule->method.data, rule->method.size > 0 ? " " : "",
                 (int)rule->path.size, rule->path.data, problem);
}

static void
read_method(struct reader *reader, struct rpcrt__route *route)
{
    struct rpcrt__rules rules = rpcrt__rules_of(route->method);
    struct routes *routes = &reader->routes;

    for (; rpcrt__rules_next(&rules, &route->rule); route->binding++) {
        const char *problem =
            rpcrt__route_why_unserved(reader->schema, route, reader->uploads);

        if (problem != NULL) {
            /* Warn only if routes are wanted: many files have such rules. */
            if (reader->problems != NULL) {
                report(reader, route, false, problem);
            }
            continue;
        }
        problem = rpcrt__route_check(reader->schema, route);
        if (problem != NULL) {
            report(reader, route, true, problem);
            continue;
        }
        routes->items =
            pool_grow(reader->warnings->pool, routes->items, routes->n_items,
                      &reader->capacity, sizeof *routes->items);
        routes->items[routes->n_items++] = *route;
    }
}

static void
read_service(struct reader *reader, const struct service *service)
{
    const struct rpcrt__schema_item *item = rpcrt__schema_find(
        reader->schema, rpcrt__slice_of(service->element.name));
    struct rpcrt__fields rest = {NULL, NULL}, proto;

    rest = item != NULL ? item->proto : rest;
    for (size_t i = 0; i < service->n_methods &&
                       rpcrt__fields_find(&rest, SERVICE_METHOD, &proto);
         i++) {
        struct rpcrt__route route = {
            .service = service->element.name, .index = i, .method = proto};

        read_method(reader, &route);
    }
}

/* Sort the routes, and report any route that two methods share. If the methods
 * are in different services, this is only a warning, because different servers
 * may serve them. */
static void
check_duplicates(const struct reader *reader)
{
    struct rpcrt__route *rest = reader->routes.items;
    size_t n = reader->routes.n_items, i;

    for (; (i = rpcrt__routes_sort(rest, n)) != 0; rest += i, n -= i) {
        report(
            reader, &rest[i], rest[i].service == rest[i - 1].service,
            pool_format(reader->warnings->pool,
                        "%s has this route too: change one of them",
                        method_of(reader->file, &rest[i - 1])->element.name));
    }
}

struct routes
routes_read(const struct rpcrt__schema *schema, const struct file *file,
            bool uploads, struct problems *problems, struct problems *warnings)
{
    struct reader reader = {schema,   file,      uploads, problems,
                            warnings, {NULL, 0}, 0};

    for (size_t i = 0; i < file->n_services; i++) {
        read_service(&reader, &file->services[i]);
    }
    check_duplicates(&reader);
    return reader.routes;
}
