/*
 * REST routes when each allocation fails once. tests/rpcrt/http/routes has their rules.
 */
#include "http/shelf.server.h"
#include "rpcrt/http/ground.h"
#include "support/faulty_alloc.h"

#include <errno.h>

#define PUT (&shelf_rpc.methods[SHELF_METHOD_PUT])

static enum rpcrt_code
put(void *self, struct rpcrt_ctx *ctx, const Shelf__V1__PutRequest *request,
    Shelf__V1__LookReply *reply)
{
    (void)self;
    reply->thing = request->thing;
    return rpcrt_ctx_set_header(ctx, "cache-control", "no-cache", 8);
}

static const struct shelf_service shelf = {.put = put};

static enum rpcrt_code
add_route(struct rpcrt_server *server)
{
    enum rpcrt_code code = shelf_serve(server, &shelf, NULL);

    code = code != RPCRT_OK ? code : rpcrt_http_omit_routes(server, PUT);
    return code != RPCRT_OK
               ? code
               : rpcrt_http_add_route(server, PUT,
                                      "PUT /things/{thing.thing_name}", "thing",
                                      "thing");
}

Test(http_routes, a_server_starts_or_runs_out_of_memory, .timeout = 60)
{
    bool failed = true;

    faulty_alloc_install();
    for (uint64_t n = 0; failed; n++) {
        struct rpcrt_server *server = NULL;
        enum rpcrt_code code;

        faulty_alloc_fail_at(n);
        code = rpcrt_server_new(NULL, &server);
        code = code != RPCRT_OK ? code : rpcrt_http_enable(server, NULL);
        code = code != RPCRT_OK ? code : add_route(server);
        code = code != RPCRT_OK
                   ? code
                   : rpcrt_server_listen(server, "http://127.0.0.1:0", NULL);
        rpcrt_server_free(server);
        failed = faulty_alloc_failed();
        cr_assert_eq(code, failed ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK, "%s",
                     rpcrt_last_error());
        cr_assert_eq(faulty_alloc_live(), 0);
    }
    faulty_alloc_remove();
}

static void
prepare(struct rpcrt_server *server)
{
    cr_assert_eq(add_route(server), RPCRT_OK);
}

static void
request(struct visitor *visitor)
{
    visitor_say(visitor, "PUT /things/cup?kinds=GLASS HTTP/1.1\r\nHost: "
                         "test\r\nConnection: close\r\n"
                         "Authorization: Bearer t\r\n"
                         "Content-Length: 18\r\n\r\n{\"counts\":{\"a\":1}}");
}

/* Return whether allocation n of a request failed. */
static bool
fail_once(uint64_t n)
{
    const struct ground_options options = {.before = prepare};
    struct answer answer;
    bool failed;

    GROUND(ground, &options);
    faulty_alloc_fail_at(n);
    VISITOR(first, &ground);
    request(&first);
    errno = 0;
    while (visitor_hear(&first, 1)) {
        first.from = first.to;
    }
    cr_assert_neq(errno, EAGAIN, "neither a response nor an end");
    failed = faulty_alloc_failed();
    faulty_alloc_fail_at(UINT32_MAX);
    VISITOR(second, &ground);
    request(&second);
    visitor_expect(&second, 200, &answer);
    cr_assert_str_eq(answer.body,
                     "{\"thingName\":\"cup\",\"counts\":{\"a\":1}}");
    cr_assert_eq(rpcrt_http_omit_routes(ground.server, PUT),
                 RPCRT_FAILED_PRECONDITION);
    return failed;
}

Test(http_routes, a_request_without_memory_harms_no_other, .timeout = 60)
{
    uint64_t n = 0;

    faulty_alloc_install();
    while (fail_once(n)) {
        cr_assert_eq(faulty_alloc_live(), 0);
        n++;
    }
    cr_assert_gt(n, 5);
    faulty_alloc_remove();
}
