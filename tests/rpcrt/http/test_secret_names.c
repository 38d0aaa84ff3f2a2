/*
 * JSON whose names are parts of a secret, as a password with quotes in it makes them:
 * the client is told, and logs are not.
 */
#include "petstore/v1/petstore.server.h"
#include "rpcrt/http/ground.h"

#include <stdio.h>
#include <string.h>

static char logged[512];

static void
note(void *arg, struct rpcrt_ctx *, const struct rpcrt_call_record *record)
{
    (void)arg;
    (void)snprintf(logged, sizeof logged, "%s", record->message);
}

static void
add_shop(struct rpcrt_server *server)
{
    static const struct petstore_service none;

    cr_assert_eq(petstore_serve(server, &none, NULL), RPCRT_OK);
}

/* A request that has `name` where that of a field should be. */
static void
say_wrong(const struct ground *ground, const char *method, const char *json,
          const char *name)
{
    struct answer answer;

    VISITOR(visitor, ground);
    visitor_say(&visitor,
                "POST /petstore.v1.Petstore/%s HTTP/1.1\r\nHost: test\r\n"
                "Content-Type: application/json\r\nContent-Length: %zu\r\n"
                "\r\n%s",
                method, strlen(json), json);
    visitor_expect(&visitor, 400, &answer);
    cr_expect_not_null(strstr(answer.body, name), "%s", answer.body);
}

Test(http_secret_names, are_told_to_the_client_alone, .timeout = 30)
{
    const struct ground_options options = {.before = add_shop};

    bed_watch_calls(note, NULL);
    GROUND(ground, &options);
    say_wrong(&ground, "Login", "{\n \"be or\": \"\"}", "be or");
    cr_expect_null(strstr(logged, "be or"), "%s", logged);
    cr_expect_not_null(strstr(logged, "line 2, column 2: "), "%s", logged);
    say_wrong(&ground, "Checkout", "{\"card\": {\"4111111111111111\": 1}}",
              "4111111111111111");
    cr_expect_null(strstr(logged, "4111"), "%s", logged);
    /* Where nothing is secret an operator sees what is wrong. */
    say_wrong(&ground, "ListPets", "{\"colour\": \"\"}", "colour");
    cr_expect_not_null(strstr(logged, "colour"), "%s", logged);
}
