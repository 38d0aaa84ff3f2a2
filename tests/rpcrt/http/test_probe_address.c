/*
 * Extensions do not answer at the address for probes, and its connections delay no drain.
 * test_probes.c has pages and calls.
 */
#include "rpcrt/http/ground.h"

#include "server/server.h"
#include <stdlib.h>
#include <string.h>

static void
offer_tools(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_offer_tools(server, NULL), RPCRT_OK);
}

static void
expect_tools(const struct ground *ground, unsigned status)
{
    static const char body[] =
        "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"tools/list\"}";
    struct answer answer;

    VISITOR(visitor, ground);
    visitor_say(&visitor,
                "POST /mcp HTTP/1.1\r\nHost: localhost\r\n"
                "content-type: application/json\r\n"
                "content-length: %zu\r\n\r\n%s",
                sizeof body - 1, body);
    visitor_expect(&visitor, status, &answer);
}

Test(probe_address, lists_no_tools, .timeout = 60)
{
    static const char address[] = "http://127.0.0.1:0";

    GROUND(ground, &(struct ground_options){.before = offer_tools});
    cr_assert_eq(rpcrt_http_allow_local_pages(ground.server, address),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(ground.server, address, NULL), RPCRT_OK);
    expect_tools(&ground, 200);
    ground.port = (uint16_t)atoi(
        strrchr(rpcrt_server_address(ground.server, 1), ':') + 1);
    expect_tools(&ground, 404);
}

/* It accepts during a drain, so a drain that waited for its connections would be late. */
Test(probe_address, has_no_arrivals_that_a_drain_waits_for, .timeout = 60)
{
    static const char address[] = "http://127.0.0.1:0";

    GROUND(ground, NULL);
    cr_assert_eq(rpcrt_http_allow_local_pages(ground.server, address),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(ground.server, address, NULL), RPCRT_OK);
    ground.port = (uint16_t)atoi(
        strrchr(rpcrt_server_address(ground.server, 1), ':') + 1);
    VISITOR(silent, &ground);
    /* This answer shows that the earlier connection was accepted. */
    expect_tools(&ground, 404);
    cr_expect_eq(atomic_load(&ground.server->n_arriving), 0);
}
