/*
 * A proto2 file packs with rpcrt if it embeds a message with proto3's `optional`. Its own
 * fields must keep their presence then.
 */
#include "plugin.h"

#include <string.h>

TestSuite(proto2, .init = plugin_set_up, .fini = plugin_tear_down,
          .timeout = 60);

Test(proto2, keeps_its_labels_beside_a_proto3_message)
{
    run("cd %s && echo '%s' >inner.proto && echo '%s' >outer.proto && "
        "protoc --plugin=protoc-gen-rpcrt=%s --rpcrt_out=. inner.proto "
        "outer.proto && "
        "grep -h 'pack.h\\|_LABEL_' outer.pb-c.c",
        out, "syntax = \"proto3\"; message Inner { optional int32 n = 1; }",
        "syntax = \"proto2\"; import \"inner.proto\"; "
        "message Outer { optional int32 n = 1; optional Inner inner = 2; }",
        plugin);
    cr_assert_eq(result.status, 0, "%s", result.text);
    cr_expect_not_null(strstr(result.text, "rpcrt/pack.h"), "%s", result.text);
    cr_expect_not_null(strstr(result.text, "_LABEL_OPTIONAL"), "%s",
                       result.text);
    cr_expect_null(strstr(result.text, "_LABEL_NONE"), "%s", result.text);
}
