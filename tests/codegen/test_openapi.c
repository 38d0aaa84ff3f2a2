/*
 * What a program tells clients in other languages while it runs is what the
 * plugin writes of its .proto.
 */
#include "codegen/plugin.h"
#include "petstore/v1/petstore.server.h"
#include "support/probe.h"

#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>

TestSuite(openapi, .init = plugin_set_up, .fini = plugin_tear_down,
          .timeout = 120);

Test(openapi, is_told_by_a_server_as_the_plugin_writes_it)
{
    static const struct petstore_service nothing;

    protoc("idl", "petstore/v1/petstore.proto");
    cr_assert_eq(result.status, 0, "%s", result.text);
    SERVER(server, NULL);
    cr_assert_eq(petstore_serve(server, &nothing, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "http://127.0.0.1:0", NULL),
                 RPCRT_OK, "%s", rpcrt_last_error());
    run("curl -sSf --noproxy '*' %s/openapi.json | "
        "diff - '%s/petstore/v1/petstore.openapi.json'",
        rpcrt_server_address(server, 0), out);
    cr_expect_eq(result.status, 0, "%s", result.text);
}
