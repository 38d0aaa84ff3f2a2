/*
 * A page hides a route only from the requests that may see the page.
 */
#include "rpcrt/http/ground.h"

#include <stdlib.h>
#include <string.h>

#define PROXIED "x-forwarded-for: 192.0.2.1\r\n"

static void
serve_page(void *, struct rpcrt_http_request *request)
{
    rpcrt_http_answer(request, 200, "text/plain", "page", 4);
}

static void
add_paths(struct rpcrt_server *server)
{
    cr_assert(rpcrt_http_add_route(server,
                                   &probe_rpc.methods[PROBE_METHOD_LOOK],
                                   "GET /*", NULL, NULL) == RPCRT_OK &&
                  rpcrt_http_add_page(server, "/public", RPCRT_HTTP_PUBLIC,
                                      serve_page, NULL) == RPCRT_OK &&
                  rpcrt_http_add_page(server, "/file", RPCRT_HTTP_FILE,
                                      serve_page, NULL) == RPCRT_OK &&
                  rpcrt_http_add_page(server, "/local", RPCRT_HTTP_LOCAL,
                                      serve_page, NULL) == RPCRT_OK &&
                  rpcrt_http_add_page(server, "/admin", RPCRT_HTTP_ADMIN,
                                      serve_page, NULL) == RPCRT_OK,
              "%s", rpcrt_last_error());
}

static bool
gets_route(const struct ground *ground, const char *path, const char *headers)
{
    struct answer answer;

    VISITOR(visitor, ground);
    visitor_say(&visitor, "GET %s HTTP/1.1\r\nhost: localhost\r\n%s\r\n", path,
                headers);
    visitor_expect(&visitor, 200, &answer);
    return strcmp(answer.body, "{}") == 0;
}

Test(shared_paths, give_each_request_its_page_or_else_the_route, .timeout = 60)
{
    static const char address[] = "http://127.0.0.1:0";
    static const struct {
        const char *path;
        bool is_remote_route, is_local_route;
    } cases[] = {{"/public", false, false},  {"/file", false, false},
                 {"/healthz", false, false}, {"/local", true, false},
                 {"/rpc", true, false},      {"/openapi.json", true, false},
                 {"/admin", true, true}};

    GROUND(ground, &(struct ground_options){.before = add_paths});
    cr_assert_eq(rpcrt_http_allow_local_pages(ground.server, address),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(ground.server, address, NULL), RPCRT_OK);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        cr_expect_eq(gets_route(&ground, cases[i].path, PROXIED),
                     cases[i].is_remote_route, "%s", cases[i].path);
        cr_expect_eq(gets_route(&ground, cases[i].path, ""),
                     cases[i].is_local_route, "%s", cases[i].path);
    }
    ground.port = (uint16_t)atoi(
        strrchr(rpcrt_server_address(ground.server, 1), ':') + 1);
    cr_expect_not(gets_route(&ground, "/admin", PROXIED));
}

Test(shared_paths, leave_the_route_if_the_methods_are_hidden, .timeout = 60)
{
    GROUND(ground, &(struct ground_options){.http.hide_methods = true,
                                            .before = add_paths});
    cr_expect(gets_route(&ground, "/rpc", ""));
    cr_expect(gets_route(&ground, "/openapi.json", ""));
}

static void
make_public_page_local(struct rpcrt_server *server)
{
    add_paths(server);
    cr_assert_eq(rpcrt_http_add_page(server, "/public", RPCRT_HTTP_LOCAL,
                                     serve_page, nullptr),
                 RPCRT_OK);
}

Test(shared_paths, forget_a_replaced_page_and_its_audience, .timeout = 60)
{
    GROUND(ground, &(struct ground_options){.before = make_public_page_local});
    cr_expect(gets_route(&ground, "/public", PROXIED));
    cr_expect_not(gets_route(&ground, "/public", ""));
}
