/*
 * Command lines written as for grpcurl. rpcctl rejects them before it connects, and
 * prints the command to type.
 */
#include "clients/rpcctl/desk.h"

#include <stdio.h>
#include <stdlib.h>

/* Check the hint for a command line, which begins after "Try:". */
#define EXPECT_HINT(desk, hint, ...)                                           \
    do {                                                                       \
        EXPECT_EXIT(desk, 2, RPCCTL_BARE(desk, __VA_ARGS__));                  \
        EXPECT_IN((desk)->result.err, "\nTry:\n" hint);                        \
    } while (0)

Test(grpcurl, its_habits_get_the_command_to_type, .timeout = 60)
{
    struct desk desk;

    EXPECT_HINT(&desk, "  rpcctl grpc://localhost:1 ls a.B\n", "-plaintext",
                "localhost:1", "list", "a.B");
    EXPECT_HINT(&desk, "  rpcctl ipc://none ls -l\n", "ipc://none", "list",
                "-l");
    EXPECT_HINT(&desk,
                "  rpcctl 'grpcs://[::1]:1' health\n"
                "For a gRPC server without TLS, write grpc://",
                "health", "[::1]:1");
    EXPECT_HINT(&desk, "  rpcctl ipc://none call a.B/C id=1 --timeout 1s\n",
                "ipc://none", "a.B/C", "id=1", "--timeout", "1s");
    EXPECT_HINT(&desk,
                "  protoc --include_imports --include_source_info -o api.binpb "
                "-Iidl a.proto b.proto\n"
                "  rpcctl unix:/none --descriptors api.binpb describe a.B\n",
                "--proto", "a.proto", "-import-path=idl", "-proto", "b.proto",
                "-unix", "/none", "describe", "a.B");
    EXPECT_HINT(&desk,
                "  rpcctl grpcs://localhost:1 --descriptors a.set call a.B.C "
                "--tls-ca ca.pem @- -H 'Authorization: ...' -H 'a: ...' "
                "--deadline 1500ms\n",
                "-protoset", "a.set", "-cacert", "ca.pem", "-d", "@", "-H",
                "Authorization: Bearer x", "-rpc-header", "a: b", "-max-time",
                "1.5", "-plaintext=false", "localhost:1", "a.B.C");
    EXPECT_HINT(&desk, "  cat a b >api.binpb\n", "-protoset", "a", "-protoset",
                "b", "list");
}

Test(grpcurl, a_switch_of_rpcctl_takes_no_value, .timeout = 60)
{
    struct desk desk;

    EXPECT_HINT(&desk, "  rpcctl grpc://localhost:1 health --watch\n",
                "-plaintext", "localhost:1", "health", "--watch");
    EXPECT_HINT(&desk, "  rpcctl trace --list\n", "-plaintext", "trace",
                "--list");
    EXPECT_HINT(&desk, "  rpcctl trace --slowest\n", "-plaintext", "trace",
                "--slowest");
}

Test(grpcurl, a_hint_has_no_header_values, .timeout = 60)
{
    struct desk desk;

    EXPECT_HINT(&desk,
                "  rpcctl ipc://none ls -H 'd: ...' -H 'apikey: ...' "
                "-H 'b: ...' -H 'c: ...'\n",
                "ipc://none", "list", "-H", "apikey: secret", "-H", "b=secret",
                "--header", "c: secret", "-Hd:secret");
    EXPECT_NOT_IN(desk.result.err, "secret");
}

Test(grpcurl, binary_and_repeated_headers_keep_their_meaning, .timeout = 60)
{
    struct desk desk;

    EXPECT_HINT(&desk,
                "  rpcctl ipc://none ls --metadata 'a-bin: ...' --metadata 'b: "
                "...' -H 'c: ...' --metadata 'B: ...' --metadata 'd: ...'\n",
                "ipc://none", "list", "-H", "a-bin: AAH/", "-H", "b: 1", "-H",
                "c: 2", "-H", "B: 3", "--metadata", "d: 4");
}

Test(grpcurl, other_mistakes_get_no_hint, .timeout = 60)
{
    struct desk desk;

    EXPECT_EXIT(&desk, 2, RPCCTL_BARE(&desk, "./a.socket", "ls"));
    EXPECT_NOT_IN(desk.result.err, "Try:");
    EXPECT_EXIT(&desk, 2,
                RPCCTL_BARE(&desk, "-H", "a: b", "--tls-ca", "a/B", "ls"));
    EXPECT_NOT_IN(desk.result.err, "Try:");
    EXPECT_EXIT(&desk, 2, RPCCTL_BARE(&desk, "--authority=a", "call"));
    EXPECT_NOT_IN(desk.result.err, "Try:");
    EXPECT_EXIT(&desk, 2, RPCCTL_BARE(&desk, "-d"));
    EXPECT_NOT_IN(desk.result.err, "Try:");
}

Test(grpcurl, a_hint_runs_when_pasted, .timeout = 60)
{
    char command[1000];
    const char *hint;

    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 2,
                RPCCTL_REFLECTED(&desk, "call", "Fail", "-d",
                                 "{\"code\": 5, \"text\": \"it's $0 `a`\"}"));
    hint = strstr(desk.result.err, "\n  rpcctl ");
    cr_assert_not_null(hint, "%s", desk.result.err);
    (void)snprintf(command, sizeof command,
                   "rpcctl() { \"$RPCCTL\" \"$@\"; }\n{%.800s} 2>&1 | "
                   "grep -q 'NOT_FOUND: it.s $0 `a`$'",
                   hint);
    cr_assert_eq(system(command), 0, "%s", command);
}
