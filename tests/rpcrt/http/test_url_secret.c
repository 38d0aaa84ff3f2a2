/*
 * rpcrt_http_set_secret(): what it accepts, and that nothing else that a program
 * can set opens a way past it. tests/clients/rpcctl/test_ui.c has each guard.
 */
#include "rpcrt/http/ground.h"

#include <stdio.h>
#include <string.h>

#define SECRET "0123456789abcDEF-_"

static void
path_page(void *arg, struct rpcrt_http_request *request)
{
    const char *path = rpcrt_http_request_path(request);

    (void)arg;
    rpcrt_http_answer(request, 200, "text/plain", path, strlen(path));
}

static void
make_secret(struct rpcrt_server *server)
{
    static const char *const wrong[] = {
        NULL,       "",         "0123456789abcde",
        SECRET "/", SECRET " ", SECRET SECRET SECRET "0123456789a"};

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        cr_expect_eq(rpcrt_http_set_secret(server, wrong[i]),
                     RPCRT_INVALID_ARGUMENT, "%zu", i);
    }
    cr_assert_eq(rpcrt_http_set_secret(server, SECRET), RPCRT_OK);
    cr_assert_eq(
        rpcrt_http_add_page(server, "/file", RPCRT_HTTP_FILE, path_page, NULL),
        RPCRT_OK);
}

/* GET over HTTP/2; the origin may be NULL. */
static void
expect_get(const struct ground *ground, const char *path, const char *host,
           const char *origin, unsigned status, const char *text)
{
    const char *const fields[] = {
        ":method",    "GET",   ":scheme",
        "http",       ":path", path,
        ":authority", host,    origin != NULL ? "origin" : NULL,
        origin,       NULL};
    struct answer answer;
    uint8_t block[512];

    H2_VISITOR(visitor, ground);
    cr_assert(h2_send(&visitor, H2_HEADERS, H2_END_HEADERS | H2_END_STREAM, 1,
                      block, h2_fields(block, fields)));
    h2_expect(&visitor, 1, status, &answer);
    cr_assert_eq(strncmp(answer.body, text, strlen(text)), 0, "%s",
                 answer.body);
}

Test(http_url_secret, guards_files_and_allowed_origins_too, .timeout = 30)
{
    static const char *const origins[] = {"*"};
    const struct ground_options options = {
        .http = {.origins = origins, .n_origins = 1}, .before = make_secret};
    char host[32];

    GROUND(ground, &options);
    (void)snprintf(host, sizeof host, "127.0.0.1:%u", ground.port);
    expect_get(&ground, "/" SECRET "/file?a", host, NULL, 200, "/file");
    expect_get(&ground, "/file", host, NULL, 403, "Wrong or missing secret");
    expect_get(&ground, "/" SECRET "/file", host, "https://shop.example", 403,
               "Pages of other origins");
    expect_get(&ground, "/" SECRET "/file", "shop.example", NULL, 421,
               "Wrong host name");
    cr_assert_eq(rpcrt_http_set_secret(ground.server, SECRET),
                 RPCRT_FAILED_PRECONDITION);
}
