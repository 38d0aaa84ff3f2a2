/*
 * REST routes in the plugin: bad rules, OpenAPI, and rpcrt's google/api files.
 */
#include "codegen/plugin.h"

#include <string.h>

TestSuite(routes, .init = plugin_set_up, .fini = plugin_tear_down,
          .timeout = 120);

static void
generate_with(const char *options, const char *file)
{
    run("protoc -Itests/codegen/routes -Iidl -I/usr/include -Irpcrt/googleapis "
        "--plugin=protoc-gen-rpcrt='%s' --rpcrt_opt='%s' --rpcrt_out='%s' %s",
        plugin, options, out, file);
}

#define BAD_RULES(kind)                                                        \
    "bad.proto:8:5: Bad.Get: " kind "route 'GET /v2/{di}': a variable names "  \
    "no field of the request\n"                                                \
    "bad.proto:14:5: Bad.Relative: " kind "route 'GET v1': a path must begin " \
    "with /\n"                                                                 \
    "bad.proto:17:5: Bad.Twin: " kind "route 'GET /v1/*': Bad.Get has this "   \
    "route too: change one of them\n"

Test(routes, bad_rules_are_warnings_unless_routes_are_asked_for)
{
    generate_with("routes", "bad.proto");
    cr_expect_eq(result.status, 1);
    cr_expect_str_eq(result.text, "--rpcrt_out: " BAD_RULES(""));
    generate_with("comments", "bad.proto");
    cr_expect_eq(result.status, 0);
    cr_expect_not_null(strstr(result.text, BAD_RULES("warning: ")), "%s",
                       result.text);
}

Test(routes, a_bad_http_status_is_an_error_at_its_option)
{
    generate_with("comments", "-Itests/rpcrt/http/routes bad_status.proto");
    cr_expect_eq(result.status, 1);
    cr_expect_str_eq(result.text,
                     "--rpcrt_out: bad_status.proto:9:5: Bad.Move: "
                     "(rpcrt.v1.http_status) must be from 200 to 299\n"
                     "bad_status.proto:12:5: Bad.Zero: (rpcrt.v1.http_status) "
                     "must be from 200 to 299\n"
                     "bad_status.proto:15:5: Bad.Watch: a stream needs a body, "
                     "so (rpcrt.v1.http_status) can't be 204 or 205\n");
}

#define NOT_FOR_EVENTS                                                         \
    "(rpcrt.v1.server_sent_events) is for methods with one request and a "     \
    "stream of replies\n"

Test(routes, events_need_a_server_stream_of_messages)
{
    generate_with("comments", "-Itests/rpcrt/http/routes bad_events.proto");
    cr_expect_eq(result.status, 1);
    cr_expect_str_eq(
        result.text,
        "--rpcrt_out: bad_events.proto:10:5: Bad.One: " NOT_FOR_EVENTS
        "bad_events.proto:13:5: Bad.Both: " NOT_FOR_EVENTS
        "bad_events.proto:16:5: Bad.Raw: a stream of "
        "google.api.HttpBody is sent raw, so it can't have "
        "(rpcrt.v1.server_sent_events)\n");
}

#define IMPORT_WARNING                                                         \
    "library.proto:41:5: library.Library.Import: warning: route 'POST "        \
    "/v1/books:import': a client stream's body must be a "                     \
    "google.api.HttpBody\n"
#define DONATE_WARNING                                                         \
    "library.proto:44:5: library.Library.Donate: warning: route 'POST "        \
    "/v1/books:donate': an upload needs the option routes_uploads\n"

static void
summarise(const char *options, const char *warnings)
{
    generate_with(options, "library.proto");
    cr_assert_eq(result.status, 0, "%s", result.text);
    cr_expect_str_eq(result.text, warnings);
    run("/usr/bin/python3 -B tests/codegen/routes/summary.py "
        "<'%s/library.openapi.json'",
        out);
}

Test(routes, an_upload_is_described_only_if_asked_for)
{
    summarise("openapi,routes_uploads", IMPORT_WARNING);
    cr_expect_not_null(strstr(result.text,
                              "Library_Donate post /v1/books:donate () binary "
                              "library.Book restError\n"),
                       "%s", result.text);
}

Test(routes, have_the_proto_names_if_asked_for)
{
    summarise("openapi,routes_proto_names", IMPORT_WARNING DONATE_WARNING);
    cr_expect_not_null(strstr(result.text, "page_size!"), "%s", result.text);
}

#define QUERY "pageSize! like.name like.tags labels"

Test(routes, replace_connect_paths_in_openapi_only_if_asked_for)
{
    summarise("openapi,routes", IMPORT_WARNING DONATE_WARNING);
    cr_expect_str_eq(
        result.text,
        "Library_Purge post /library.Library/Purge () library.Book "
        "library.Book error\n"
        "Library_Watch post /v1/books:watch () library.Change [library.Book] "
        "library.Book restError\n"
        "Library_Lend post /v1/books/{name}:lend (name! idempotency-key) "
        "{tags,sequel} library.Book restError\n"
        "Library_Scan put /v1/scan () binary binary restError\n"
        "Library_Get get /v1/shelves/{shelvesId}/books/{booksId} (shelvesId! "
        "booksId! " QUERY ") - library.Book restError\n"
        "Library_Update patch /v1/shelves/{shelvesId}/books/{booksId} "
        "(shelvesId! booksId! updateMask) {tags,sequel} library.Book "
        "restError\n"
        "Library_Get_2 get /v1/titles/{name} (name! " QUERY
        ") - [string] restError\n");
    summarise("openapi", "");
    cr_expect_not_null(
        strstr(result.text, "Library_Get post /library.Library/Get "));
    run("grep -ciE '/v1/|rest[.]?error' '%s/library.openapi.json'", out);
    cr_expect_str_eq(result.text, "0\n");
}
