/*
 * A compiler that ignores `#pragma redefine_extname` is told what to do.
 */
#include "plugin.h"

#include <string.h>

TestSuite(no_pragma, .init = plugin_set_up, .fini = plugin_tear_down,
          .timeout = 60);

Test(no_pragma, stops_the_compiler_with_advice)
{
    run("cd %s && echo '%s' >a.proto && "
        "protoc --plugin=protoc-gen-rpcrt=%s --rpcrt_out=. a.proto && "
        "grep -A1 '^#ifndef __PRAGMA_REDEFINE_EXTNAME' a.pb-c.c",
        out, "syntax = \"proto3\"; message A { int32 n = 1; }", plugin);
    cr_expect_not_null(strstr(result.text, "#error \"use gcc or clang"), "%s",
                       result.text);
}
