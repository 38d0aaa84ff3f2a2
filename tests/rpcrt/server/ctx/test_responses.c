/*
 * The status, headers and body of a REST route's response, over HTTP/1.1 and HTTP/2.
 */
#include "http/server/http_port.h"
#include "rpcrt/server/ctx/fixture.h"

#include <stdio.h>
#include <string.h>

/* Sets of methods. */
#define UNARY (1u << SCRIPTED_METHOD_UNARY)
#define STREAM (1u << SCRIPTED_METHOD_STREAM)
#define RAW (1u << SCRIPTED_METHOD_RAW)
#define RAW_STREAM (1u << SCRIPTED_METHOD_RAW_STREAM)
#define FILES (RAW | RAW_STREAM)
#define ALL (UNARY | STREAM | FILES)

#define GZIP "accept-encoding: gzip\n"
#define TOKEN "authorization: Bearer t\n"
#define LINK "sec-fetch-site: cross-site\ncookie: a=b\n"

enum flush { NO_FLUSH, AT_ONCE, WAITS };

struct example {
    unsigned methods;
    /* The handler's part. It replies with "hello" and the request's cookies. */
    unsigned status;
    const char *sets;
    const char *raw_type;
    enum flush flush;
    enum rpcrt_code code;
    bool empty;
    bool trailer;
    /* The request, and the result. */
    unsigned n_dropped; /* headers and trailers that the log names */
    const char *origin;
    const char *sends;
    const char *sees;
    const char *logs;
};

static enum rpcrt_code
respond(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    const struct example *example = fixture->options.arg;
    const char *cookie = rpcrt_ctx_metadata(ctx, "cookie", NULL);
    const char *lines = example->sets;
    struct header header;
    enum rpcrt_code code = example->status != 0
                               ? rpcrt_ctx_set_http_status(ctx, example->status)
                               : RPCRT_OK;

    while (code == RPCRT_OK && header_next(&lines, &header)) {
        code = rpcrt_ctx_set_header(ctx, header.name, header.value,
                                    strlen(header.value));
    }
    if (code == RPCRT_OK && example->trailer) {
        code = rpcrt_ctx_set_trailer(ctx, "bird", "owl", 3);
    }
    if (code == RPCRT_OK && example->flush != NO_FLUSH) {
        code = rpcrt_ctx_send_headers(ctx);
        bed_await(&fixture->go, 1);
    }
    if (!example->empty) {
        append(fixture->reply, "hello%s", cookie != NULL ? cookie : "");
    }
    if (example->raw_type != NULL) {
        (void)snprintf(fixture->raw_type, sizeof fixture->raw_type, "%s",
                       example->raw_type);
    }
    return code == RPCRT_OK
               ? example->code
               : rpcrt_ctx_fail(ctx, code, "%s", rpcrt_last_error());
}

static void
check_one(const struct example *example, unsigned method, bool http2)
{
    const struct fixture_options options = {respond, example, ROUTE,
                                            .origin = example->origin};
    const struct peer_options request = {method, http2, example->sends};

    FIXTURE(fixture, &options);
    PEER(peer, &fixture, &request);
    if (example->flush == AT_ONCE) {
        peer_await_headers(&peer);
    }
    atomic_store(&fixture.go, 1);
    peer_await_end(&peer);
    expect_matches(peer.method->path, peer.seen, example->sees);
    cr_expect(fixture_logged(&fixture, "is not sent") == example->n_dropped &&
                  (example->logs == NULL ||
                   fixture_logged(&fixture, example->logs) == 1),
              "%s: the log has:\n%s", example->sees, fixture.log);
}

static void
check(const struct example *examples, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        for (unsigned method = 0; method < scripted_rpc.n_methods; method++) {
            if ((examples[i].methods & 1u << method) != 0) {
                check_one(&examples[i], method, false);
                check_one(&examples[i], method, true);
            }
        }
    }
}

TestSuite(response, .timeout = 120);

Test(response, has_the_handlers_headers_except_the_transports)
{
    static const char download[] = "content-disposition: attachment\n"
                                   "content-security-policy: sandbox\n"
                                   "cache-control: no-store\n"
                                   "accept-ranges: bytes\n";
    static const struct example examples[] = {
        {ALL, .sets = download, .sees = download},
        {UNARY, .sets = download, .code = RPCRT_NOT_FOUND, .sees = download},
        {RAW,
         .sets = "connection: zz\ncontent-length: zz\ndate: zz\n"
                 "keep-alive: zz\nproxy-connection: zz\nte: zz\n"
                 "trailer: zz\ntransfer-encoding: zz\nupgrade: zz\n"
                 "connect-a: zz\ngrpc-status: zz\nrpcrt-a: zz\n"
                 "access-control-allow-origin: zz\n",
         .sees = "\n\nhello<end>|!zz", .n_dropped = 13,
         .logs = "/scripted.Scripted/Raw: the header date is not sent"},
        {RAW, .sets = "x-content-type-options: zz\n",
         .sees = "x-content-type-options: nosniff|!zz", .n_dropped = 1},
        {RAW, .sets = "location: /a\rb: c\n",
         .sees = "not printable ASCII|!\nlocation"},
        {STREAM, .empty = true, .trailer = true, .sees = "trailer-bird: owl"},
        {UNARY, .code = RPCRT_ABORTED, .trailer = true,
         .sees = "trailer-bird: owl"},
    };

    check(examples, COUNT(examples));
}

Test(response, names_the_true_type_and_encoding_of_its_body)
{
    static const char labels[] =
        "content-type: text/csv\ncontent-encoding: br\n";
    static const struct example examples[] = {
        {RAW, .sends = GZIP, .sees = "content-encoding: gzip"},
        {RAW, 206, "content-range: bytes 0-4/9\n", .sends = GZIP,
         .sees = " 206 *bytes 0-4/9*\n\nhello<end>|!gzip"},
        {FILES, .sets = labels, .sends = GZIP,
         .sees = "text/csv*: br\n*\n\nhello<end>|!gzip|!octet"},
        {UNARY, .sets = "content-encoding: identity\n", .sends = GZIP,
         .sees = "hello|!gzip"},
        {RAW, .sets = labels, .raw_type = "text/html", .sees = "text/html|!csv",
         .n_dropped = 1},
        {UNARY | STREAM, .sets = labels,
         .sees = "application/json|!csv|!encoding: br", .n_dropped = 2},
        {RAW, .sets = labels, .code = RPCRT_ABORTED,
         .sees = "application/json|!csv|!encoding: br", .n_dropped = 2},
    };

    check(examples, COUNT(examples));
}

/* A client that resumes with If-Range appends the handler's bytes to those that it
 * has. If-Match needs the handler's etag unchanged. */
Test(response, keeps_its_etag_and_is_not_compressed_if_it_offers_ranges)
{
    static const struct example examples[] = {
        {UNARY | RAW, .sets = "etag: \"1\"\naccept-ranges: bytes\n",
         .sends = GZIP, .sees = "etag: \"1\"\n*hello|!gzip"},
        {UNARY | RAW, .sets = "etag: \"1\"\naccept-ranges: none\n",
         .sends = GZIP, .sees = "etag: \"1\"\n*gzip|vary: *accept-encoding"},
    };

    check(examples, COUNT(examples));
}

/* nginx before 1.23 reads only the last line, and a 304 replaces the stored one. */
Test(response, has_one_vary_line_whatever_its_status)
{
    static const char app[] = "https://app.example";
    static const char file[] =
        "\nvary: sec-fetch-site, accept-encoding, origin\n|!vary*vary";
    static const struct example examples[] = {
        {RAW, .origin = app, .sends = GZIP "origin: https://app.example\n",
         .sees = file},
        {RAW, 304, .origin = app, .sends = GZIP, .sees = file},
        {RAW, .origin = "*", .sends = LINK, .sees = file},
        {STREAM, .sets = "vary: accept-language\n", .origin = app,
         .sees = "\nvary: accept-language, accept, origin\n|!vary*vary"},
        {UNARY, .sets = "vary: cookie\n", .sends = GZIP,
         .sees = "\nvary: cookie, accept-encoding\n|!vary*vary"},
        {RAW, .sets = "vary: *\n", .sees = "\nvary: \\*\n|!vary*vary"},
    };

    check(examples, COUNT(examples));
}

Test(response, in_protobuf_has_its_own_etag)
{
    static const char protobuf[] = "accept: application/x-protobuf\n";
    static const struct example examples[] = {
        {UNARY | RAW, .sets = "etag: \"1\"\n", .sees = "etag: \"1\"\n"},
        {RAW, .sets = "etag: \"1\"\n", .sends = protobuf,
         .sees = "etag: \"1\"\n"},
        {UNARY, 304, "etag: W/\"1\"\n", .sends = protobuf,
         .sees = "etag: W/\"1+protobuf\"\n|!etag*etag"},
        {UNARY, .sets = "etag: v1\n", .sends = protobuf,
         .sees = "etag: v1+protobuf\n"},
    };

    check(examples, COUNT(examples));
}

Test(response, to_a_failure_of_the_runtime_is_not_cached_like_the_reply)
{
    static const char day[] = "cache-control: public, max-age=86400\n";
    static const struct example examples[] = {
        {RAW, .sets = day, .raw_type = "\n",
         .sees = " 500 *cache-control: no-store\n|!max-age", .n_dropped = 1},
        {RAW, .sets = day, .code = RPCRT_NOT_FOUND, .sees = day},
    };

    check(examples, COUNT(examples));
}

Test(response, has_the_chosen_status)
{
    static const struct example examples[] = {
        {ALL, 201, .sees = " 201 *hello*<end>"},
        {ALL, 204, .sends = GZIP,
         .sees = " 204 *\n\n<end>|!\ncontent-|!chunked"},
        {UNARY, 205, .sees = " 205 *\n\n<end>"},
        {FILES, 304, "etag: v1\n",
         .sees = " 304 *etag: v1*\n\n<end>|!\ncontent-"},
        {UNARY | RAW_STREAM, 303, "location: /b\n", .empty = true,
         .sees = " 303 *location: /b\n*<end>"},
        {RAW, 404, .sees = " 404 *\n\nhello<end>"},
        {UNARY | STREAM, 412, .code = RPCRT_FAILED_PRECONDITION,
         .sees = " 412 *\"code\":412,*FAILED_PRECONDITION"},
        {UNARY | STREAM, 204, .code = RPCRT_ABORTED, .sees = " 409 *ABORTED"},
        {RAW, 404, .raw_type = "\n", .sees = " 500 *INTERNAL"},
        {UNARY, 199, .sees = "INVALID_ARGUMENT*HTTP status 199"},
        {UNARY, 600, .sees = "INVALID_ARGUMENT*HTTP status 600"},
    };

    check(examples, COUNT(examples));
}

Test(response, begins_when_the_handler_sends_its_headers)
{
    static const char csv[] = "content-type: text/csv\n";
    static const struct example examples[] = {
        {STREAM, .flush = AT_ONCE,
         .sees = "\n\n\\[{\"text\":\"hello\"}\n]\n<end>"},
        {STREAM, .flush = AT_ONCE, .empty = true, .sees = "\n\n\\[]\n<end>"},
        {STREAM, .flush = AT_ONCE, .code = RPCRT_ABORTED,
         .sees = " 200 *<broken>|!\n\n,"},
        {STREAM, 205, .flush = AT_ONCE, .sees = " 205 *\n\n<end>"},
        {UNARY, 202, .flush = AT_ONCE, .trailer = true, .sends = GZIP,
         .sees = " 202 *\n\n{\"text\":\"hello\"}<end>", .n_dropped = 1},
        {FILES, 200, csv, .flush = AT_ONCE,
         .sees = "text/csv*nosniff*\n\nhello<end>"},
        {FILES, 200, csv, .flush = AT_ONCE, .code = RPCRT_ABORTED,
         .sees = "\n\n<broken>"},
        {RAW_STREAM, .raw_type = "text/html", .flush = WAITS,
         .sees = "text/html*hello<end>",
         .logs = "set the header content-type first"},
    };

    check(examples, COUNT(examples));
}

Test(response, of_a_download_has_its_stated_length_or_breaks_off)
{
    static const char five[] = "content-length: 5\n";
    static const char wrong[] = "differs from its content-length";
    static const struct example examples[] = {
        {RAW_STREAM, .sets = five, .sends = GZIP,
         .sees = "content-length: 5\n*\nhello<end>|!chunked"},
        {RAW_STREAM, 206, "content-length: 5\ncontent-range: bytes 2-6/9\n",
         .sees = "content-length: 5\n*\nhello<end>"},
        {RAW_STREAM, .sets = "content-length: 5\ncontent-type: text/csv\n",
         .flush = AT_ONCE, .sees = "content-length: 5\n*\nhello<end>"},
        {RAW_STREAM, .sets = "content-length: 4\n", .sees = "<broken>",
         .logs = wrong},
        {RAW_STREAM, .sets = "content-length: 5000000000\n", .sees = "<broken>",
         .logs = wrong},
        {RAW_STREAM, .sets = five, .empty = true, .sees = " 500 *<end>",
         .logs = wrong},
    };

    check(examples, COUNT(examples));
}

Test(response, ignores_a_length_that_cannot_be_its_own)
{
    static const char nine[] = "content-length: 9\n";
    static const char hello[] = "hello*<end>|!length: 9\n";
    static const struct example examples[] = {
        {STREAM, .sets = nine, .sees = hello, .n_dropped = 1},
        {RAW_STREAM, .sets = "content-length: 9 bytes\n", .sees = hello,
         .n_dropped = 1},
        {RAW_STREAM, 206, "content-length: 9\ncontent-range: bytes 2-6/9\n",
         .sees = hello, .n_dropped = 1},
        {RAW_STREAM, 404, nine, .sees = hello},
        {RAW_STREAM, 204, nine, .sees = " 204 *<end>|!length"},
        {RAW_STREAM, .sets = nine, .code = RPCRT_ABORTED,
         .sees = " 409 *ABORTED*<end>|!length: 9\n"},
    };

    check(examples, COUNT(examples));
}

Test(response, to_credentials_is_private_unless_it_says_public)
{
    static const char minute[] = "cache-control: max-age=60\n";
    static const struct example examples[] = {
        {RAW, .sets = minute, .sees = "max-age=60|!private"},
        {RAW, .sets = minute, .sends = TOKEN,
         .sees = ": max-age=60, private\n"},
        {RAW, .sets = minute, .sends = "cookie: a=b\n", .sees = "private"},
        {RAW, .sets = minute, .sends = "x-api-key: k\n", .sees = "private"},
        {RAW, .sets = "cache-control: private\n", .sends = TOKEN,
         .sees = "private|!private*private"},
        {RAW, .sets = "cache-control: max-age=60, Public\n", .sends = TOKEN,
         .sees = "Public|!private"},
    };

    check(examples, COUNT(examples));
}

Test(response, to_another_sites_link_has_a_sandbox_and_no_cookies)
{
    static const struct example examples[] = {
        {FILES, .origin = "*", .sends = LINK,
         .sees = " 200 *security-policy: sandbox\n*hello<end>|nosniff"},
        {RAW_STREAM, .sets = "content-type: text/html\n", .flush = AT_ONCE,
         .origin = "*", .sends = LINK, .sees = "policy: sandbox\n"},
        {RAW, .sets = "content-security-policy: img-src data:\n", .origin = "*",
         .sends = LINK, .sees = "img-src|vary: *origin|!sandbox"},
        {RAW, .origin = "*",
         .sends = "sec-fetch-site: same-origin\ncookie: a=b\n",
         .sees = "vary: sec-fetch-site*helloa=b|!sandbox"},
        {STREAM, .origin = "*", .sends = LINK, .sees = " 403 *side effects"},
        {RAW, .origin = "https://app.example", .sends = LINK, .sees = " 403 "},
        {RAW, .sends = LINK, .sees = " 403 "},
    };

    check(examples, COUNT(examples));
}

static void
expect_response(const struct fixture *fixture, const char *headers,
                const char *sees)
{
    const struct peer_options request = {SCRIPTED_METHOD_UNARY,
                                         .headers = headers};

    PEER(peer, fixture, &request);
    peer_await_end(&peer);
    expect_matches(peer.method->path, peer.seen, sees);
}

static enum rpcrt_code
add_header(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    return rpcrt_ctx_set_header(ctx, "bird", "owl", 3);
}

/* The retry already has the interceptor's header when it gets the cached ones. */
Test(response, to_a_retry_has_the_first_status_and_headers)
{
    static const struct example created = {.status = 201,
                                           .sets = "location: /b\n"};
    const struct fixture_options options = {respond, &created, ROUTE,
                                            .interceptor.begin = add_header};

    FIXTURE(fixture, &options);
    for (int i = 0; i < 2; i++) {
        expect_response(&fixture, "idempotency-key: k\n",
                        " 201 *bird: owl\nlocation: /b\n");
    }
    cr_assert_eq(atomic_load(&fixture.n_begun), 1);
}

/* Choose a status in the first call, and too late in the others. */
static enum rpcrt_code
choose_late(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = atomic_load(&fixture->n_begun) > 1
                               ? rpcrt_ctx_send_headers(ctx)
                               : RPCRT_OK;

    append(fixture->reply, "<%s>",
           rpcrt_code_name(rpcrt_ctx_set_http_status(ctx, 201)));
    return code;
}

Test(response, takes_no_status_late_or_from_an_earlier_call)
{
    const struct fixture_options options = {choose_late, .protocol = ROUTE};

    FIXTURE(fixture, &options);
    expect_response(&fixture, NULL, " 201 *<OK>");
    expect_response(&fixture, NULL, " 200 *<FAILED_PRECONDITION>");
}

static enum rpcrt_code
invent_names(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = RPCRT_OK;

    for (unsigned i = 0; code == RPCRT_OK && i < RPCRT_METADATA_ENTRIES_MAX;
         i++) {
        code = rpcrt_ctx_set_header(
            ctx,
            rpcrt_ctx_format(ctx, "grpc-%u-%u", atomic_load(&fixture->n_begun),
                             i),
            "", 0);
    }
    return code;
}

static void
count_warning(void *counter, enum rpcrt_log_level level, const char *line)
{
    atomic_fetch_add((atomic_uint *)counter,
                     level == RPCRT_LOG_WARNING &&
                         strstr(line, "header") != NULL);
}

/* One last warning says that the log is incomplete. */
Test(response, cannot_flood_the_log)
{
    atomic_uint n = 0;
    const struct fixture_options options = {
        invent_names, .protocol = ROUTE,
        .server = {.log = count_warning, .log_arg = &n}};

    FIXTURE(fixture, &options);
    for (unsigned i = 0; i <= HTTP_WARNINGS_MAX;
         i += RPCRT_METADATA_ENTRIES_MAX) {
        expect_response(&fixture, NULL, " 200 ");
    }
    cr_assert_eq(atomic_load(&n), HTTP_WARNINGS_MAX + 1);
}
