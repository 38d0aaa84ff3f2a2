/*
 * A repeat with an idempotency key gets a stored reply only if that is its own.
 */
#include "rpcrt/server/incident/ward.h"
#include "support/port.h"

#include <rpcrt/http.h>
#include <string.h>

static enum rpcrt_code
refuse_first_payment(void *, struct rpcrt_ctx *ctx, const ProtobufCMessage *,
                     const struct rpcrt_file *, bool)
{
    static atomic_uint n_seen;

    return strcmp(rpcrt_ctx_method(ctx), ward_methods[PAY].path) == 0 &&
                   n_seen++ == 0
               ? rpcrt_ctx_fail(ctx, RPCRT_FAILED_PRECONDITION, "not yet")
               : RPCRT_OK;
}

static void
add_hook(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_server_on_message(server, refuse_first_payment, NULL),
                 RPCRT_OK);
}

EACH_PROTOCOL(keys, are_free_again_after_a_call_that_did_not_run)
{
    struct rpcrt_call *repeat;

    plan.before_listening = add_hook;
    ward_open(&plan);
    cr_assert_eq(RUN(.method = PAY, .header = {RPCRT_IDEMPOTENCY_KEY, "a"}),
                 RPCRT_FAILED_PRECONDITION);
    repeat = START(.method = PAY, .header = {RPCRT_IDEMPOTENCY_KEY, "a"});
    AWAIT(ward.n_blocked == 1 || ward.n_done == 3);
    ward_release();
    cr_expect_eq(ward_finish(repeat), RPCRT_OK);
    ward_close();
}

static enum rpcrt_code
succeed(const void *, void *, struct rpcrt_ctx *, const ProtobufCMessage *,
        ProtobufCMessage *)
{
    return RPCRT_OK;
}

/* Serve Echo as a `once` method. The ward's own have no descriptor for routes. */
static void
add_routes(struct rpcrt_server *server)
{
    static rpcrt_glue_fn *const glue[] = {succeed};
    static struct rpcrt_method echo;
    static struct rpcrt_service service;

    echo = probe_rpc.methods[PROBE_METHOD_ECHO];
    echo.flags = RPCRT_METHOD_ONCE;
    service = probe_rpc;
    service.methods = &echo;
    service.n_methods = 1;
    cr_assert_eq(rpcrt_server_add(server, &service, glue, NULL, NULL),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_http_add_route(server, &echo, "POST /a", "*", "payload"),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_http_add_route(server, &echo, "POST /b", "*", "nick"),
                 RPCRT_OK);
}

/* Post an empty request, always with the same key. */
static void
expect_post(const char *path, const char *expected)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET,
        .sin_port = htons(port_number(rpcrt_server_address(ward.server, 1))),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    char status[sizeof "HTTP/1.1 200"] = "";

    cr_assert_eq(connect(fd, (const void *)&to, sizeof to), 0);
    cr_assert_gt(dprintf(fd,
                         "POST %s HTTP/1.1\r\nhost: 127.0.0.1\r\n"
                         "content-type: application/json\r\n"
                         "idempotency-key: a\r\ncontent-length: 2\r\n\r\n{}",
                         path),
                 0);
    cr_assert_gt(recv(fd, status, sizeof status - 1, MSG_WAITALL), 0);
    (void)close(fd);
    cr_expect_str_eq(status, expected);
}

/* The stored reply is the first route's field, which the second didn't ask for. */
Test(keys, do_not_pass_between_routes_with_other_response_bodies,
     .timeout = 120)
{
    ward_open(
        &(struct ward_plan){.scheme = "tcp", .before_listening = add_routes});
    expect_post("/a", "HTTP/1.1 200");
    expect_post("/b", "HTTP/1.1 400");
    expect_post("/a", "HTTP/1.1 200");
    ward_close();
}
