/*
 * What pages of other origins may do from a browser.
 */
#include "rpcrt/http/ground.h"
#include "text/phrases.h"

#include <string.h>

/* Ask as a browser does for a page of https://shop.example. */
static void
ask_from_shop(const struct ground *ground, const char *verb,
              const char *headers, struct answer *ret_answer)
{
    VISITOR(visitor, ground);
    visitor_say(&visitor,
                "%s /probe.v1.Probe/Count HTTP/1.1\r\nHost: api.example\r\n"
                "Origin: https://shop.example\r\n%s"
                "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}",
                verb, headers);
    visitor_answer(&visitor, false, ret_answer);
}

#define QUESTION                                                               \
    "Access-Control-Request-Method: POST\r\n"                                  \
    "Access-Control-Request-Headers: content-type,x-token\r\n"

Test(http_pages, a_page_of_another_origin_can_do_nothing, .timeout = 30)
{
    static const char *const other[] = {"https://other.example"};
    const struct ground_options named = {
        .http = {.origins = other, .n_origins = 1}};
    struct answer answer;

    for (unsigned i = 0; i < 2; i++) {
        GROUND(ground, i == 0 ? NULL : &named);
        ask_from_shop(&ground, "OPTIONS", QUESTION, &answer);
        cr_assert_eq(answer.status, 403);
        cr_assert_null(answer_field(&answer, "access-control-allow-origin"));
        ask_from_shop(&ground, "POST", "", &answer);
        cr_assert_eq(answer.status, 403);
        cr_assert_not_null(strstr(answer.body, "\"" RPCRT__SAYS_OTHER_ORIGIN),
                           "%s", answer.body);
        cr_assert_eq(atomic_load(&ground.probe.n_counted), 0);
    }
}

static void
greet(void *arg, struct rpcrt_http_request *request)
{
    (void)arg;
    rpcrt_http_answer(request, 200, "text/plain", "hello\n", 6);
}

static void
add_page(struct rpcrt_server *server, const char *path,
         enum rpcrt_http_audience access)
{
    cr_assert_eq(rpcrt_http_add_page(server, path, access, greet, NULL),
                 RPCRT_OK);
}

static void
add_files(struct rpcrt_server *server)
{
    add_page(server, "/", RPCRT_HTTP_FILE);
    add_page(server, "/file.js", RPCRT_HTTP_FILE);
    add_page(server, "/probe.v1.Probe/Echo", RPCRT_HTTP_FILE);
    add_page(server, "/greet/", RPCRT_HTTP_PUBLIC);
    add_page(server, "/healthz", RPCRT_HTTP_PUBLIC);
}

/* A browser names the origin of the page that a script is for, and behind a proxy
 * that is another one than the server's. */
Test(http_pages, a_page_of_another_origin_gets_files_alone, .timeout = 30)
{
    static const struct {
        const char *request;
        unsigned status;
    } cases[] = {
        {"GET /file.js?x=1", 200},
        {"GET /", 200},
        {"POST /file.js", 403},
        {"HEAD /file.js", 403},
        {"GET /greet/", 403},
        {"GET /file.js/below", 403},
        {"GET /healthz", 403},
        {"GET /probe.v1.Probe/Echo", 403},
        {"POST /probe.v1.Probe/Count", 403},
    };
    const struct ground_options options = {.before = add_files};

    GROUND(ground, &options);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct answer answer;

        VISITOR(visitor, &ground);
        visitor_say(&visitor,
                    "%s HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                    "Origin: https://shop.example\r\nContent-Length: 0\r\n\r\n",
                    cases[i].request);
        visitor_answer(&visitor, strncmp(cases[i].request, "HEAD", 4) == 0,
                       &answer);
        cr_assert_eq(answer.status, cases[i].status, "%s: %u", cases[i].request,
                     answer.status);
        cr_assert_null(answer_field(&answer, "access-control-allow-origin"));
    }
    cr_assert_eq(atomic_load(&ground.probe.n_counted), 0);
}

/* A name of somebody else's can lead to a loopback address. A browser then
 * takes their page for the server's own; a proxy names it as well. */
Test(http_pages, a_name_that_leads_to_loopback_opens_nothing, .timeout = 30)
{
    static const struct {
        const char *request;
        unsigned status;
    } cases[] = {
        {"POST /probe.v1.Probe/Count HTTP/1.1\r\nHost: other.example\r\n"
         "Origin: http://other.example\r\n",
         403},
        {"POST /probe.v1.Probe/Count HTTP/1.1\r\nHost: shop.localhost\r\n"
         "Origin: http://shop.localhost\r\n",
         200},
        {"POST /probe.v1.Probe/Count HTTP/1.1\r\nHost: other.example\r\n", 200},
        {"GET /probe.v1.Probe/Echo?encoding=json&message=%7B%7D HTTP/1.1\r\n"
         "Host: other.example\r\n",
         421},
        {"GET /rpc HTTP/1.1\r\nHost: other.example\r\n", 404},
        {"GET /rpc HTTP/1.1\r\nHost: [::1]:80\r\n", 200},
    };

    GROUND(ground, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct answer answer;

        VISITOR(visitor, &ground);
        visitor_say(&visitor,
                    "%sContent-Type: application/json\r\n"
                    "Content-Length: 2\r\n\r\n{}",
                    cases[i].request);
        visitor_answer(&visitor, false, &answer);
        cr_assert_eq(answer.status, cases[i].status, "%s: %u", cases[i].request,
                     answer.status);
    }
}

Test(http_pages, two_hosts_or_origins_are_refused, .timeout = 30)
{
    static const char *const heads[] = {
        "Host: localhost\r\nHost: other.example\r\n",
        "Host: localhost\r\nOrigin: http://localhost\r\nOrigin: null\r\n"};

    GROUND(ground, NULL);
    for (size_t i = 0; i < 2; i++) {
        struct answer answer;

        VISITOR(visitor, &ground);
        visitor_say(&visitor, "GET /rpc HTTP/1.1\r\n%s\r\n", heads[i]);
        visitor_expect(&visitor, 400, &answer);
    }
}

Test(http_pages, a_page_of_a_named_origin_may_call, .timeout = 30)
{
    static const char *const shop[] = {"https://shop.example"};
    static const char *const any[] = {"*"};
    struct answer answer;

    for (unsigned i = 0; i < 2; i++) {
        const struct ground_options options = {
            .http = {.origins = i == 0 ? shop : any, .n_origins = 1}};

        GROUND(ground, &options);
        ask_from_shop(&ground, "OPTIONS", QUESTION, &answer);
        cr_assert_eq(answer.status, 204);
        cr_assert_str_eq(answer_field(&answer, "access-control-allow-headers"),
                         "content-type,x-token");
        cr_assert_str_eq(answer_field(&answer, "access-control-allow-origin"),
                         "https://shop.example");
        cr_assert_eq(atomic_load(&ground.probe.n_counted), 0);
        ask_from_shop(&ground, "POST", "", &answer);
        cr_assert_eq(answer.status, 200);
        cr_assert_str_eq(answer_field(&answer, "access-control-allow-origin"),
                         "https://shop.example");
        cr_assert_str_eq(answer_field(&answer, "vary"), "origin");
    }
}
