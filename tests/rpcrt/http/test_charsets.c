/*
 * JSON that names another charset than UTF-8 is refused.
 */
#include "http/content_type.h"
#include "rpcrt/http/ground.h"

#include <string.h>

Test(http_charsets, are_read_in_any_spelling)
{
    static const char *const utf8[] = {"a/b",
                                       "a/b;",
                                       "a/b;charset=utf-8",
                                       "a/b ;\tCharSet=UTF-8 ; c=d",
                                       "a/b; charset=\"uTF-8\"",
                                       "a/b; charset=\"utf\\-8\"",
                                       "a/b; charset=utf8",
                                       "a/b; charset=",
                                       "a/b; charset",
                                       "a/b; x-charset=latin1; charsets=latin1",
                                       "a/b; c=\"; charset=latin1\"",
                                       "a/b; c=\"\\\"; charset=latin1\"",
                                       "a/b; c=\"\\"};
    static const char *const others[] = {"a/b;charset=latin1",
                                         "a/b; CHARSET=\"ISO-8859-1\"",
                                         "a/b; charset = us-ascii",
                                         "a/b; charset=utf-80",
                                         "a/b; charset=utf-",
                                         "a/b; charset=\"utf-8;\"",
                                         "a/b;; c; d=\"e;\"; charset=utf-16",
                                         "a/b; charset=utf-8; charset=latin1"};

    for (size_t i = 0; i < sizeof utf8 / sizeof utf8[0]; i++) {
        cr_expect(http_content_type_is_utf8(utf8[i]), "%s", utf8[i]);
        cr_expect(http_content_type_is(utf8[i], "A/b"), "%s", utf8[i]);
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        cr_expect_not(http_content_type_is_utf8(others[i]), "%s", others[i]);
    }
    cr_expect_not(http_content_type_is("a/bc", "a/b"));
    cr_expect_not(http_content_type_is("a/b", "a/bc"));
}

Test(http_charsets, matter_only_for_json, .timeout = 60)
{
    static const struct {
        const char *method;
        const char *type;
        unsigned status;
    } cases[] = {{"Echo", "application/json; charset=latin1", 415},
                 {"Echo", "application/grpc+json; charset=latin1", 415},
                 {"Echo", "application/grpc-web+json; charset=latin1", 415},
                 {"Sum", "application/connect+json; charset=latin1", 415},
                 {"Sum", "application/connect+json; charset=utf-8", 200},
                 {"Echo", "application/proto; charset=latin1", 200}};
    struct answer answer;

    GROUND(ground, NULL);
    H2_VISITOR(visitor, &ground);
    for (uint32_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        h2_open(&visitor, 2 * i + 1, H2_END_STREAM, cases[i].method,
                cases[i].type);
        h2_expect(&visitor, 2 * i + 1, cases[i].status, &answer);
        cr_expect_eq(strstr(answer.body, "UTF-8") != NULL,
                     cases[i].status == 415, "%s", cases[i].type);
    }
}
