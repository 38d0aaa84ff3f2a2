/*
 * Identify a caller by a session cookie. See rpcrt/docs/authentication.md.
 */
#include "hello.server.h"
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Find the value of a cookie in "a=1; b=2". Returns NULL if it is absent. */
static const char *
find_cookie(const char *cookies, const char *name, size_t *ret_size)
{
    size_t name_size = strlen(name);

    while (cookies != nullptr && *cookies != '\0') {
        size_t size = strcspn(cookies, ";");

        if (strncmp(cookies, name, name_size) == 0 &&
            cookies[name_size] == '=') {
            *ret_size = size - name_size - 1;
            return cookies + name_size + 1;
        }
        cookies += size + strspn(cookies + size, "; ");
    }
    return nullptr;
}

/* Compare in constant time, so that timing doesn't reveal the secret. */
static bool
is_secret(const char *secret, const char *guess, size_t size)
{
    volatile unsigned char differs = 0;

    if (size != strlen(secret)) {
        return false;
    }
    for (size_t i = 0; i < size; i++) {
        differs |= (unsigned char)(secret[i] ^ guess[i]);
    }
    return differs == 0;
}

static enum rpcrt_code
check_session(void *secret, struct rpcrt_ctx *ctx)
{
    const char *cookies = rpcrt_ctx_metadata(ctx, "cookie", nullptr);
    size_t size = 0;
    const char *session = find_cookie(cookies, "session", &size);

    if (session == nullptr || !is_secret(secret, session, size)) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "log in first");
    }
    return rpcrt_ctx_set_caller(ctx, "Ada"); /* or the session's user */
}

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *, const Hello__GreetRequest *,
      Hello__GreetReply *reply)
{
    reply->text = "Welcome back!";
    return RPCRT_OK;
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    char *secret = getenv("SESSION");
    const struct rpcrt_http_options options = {.pass_cookies = true};
    const struct rpcrt_server_interceptor guard = {.begin = check_session,
                                                   .arg = secret};
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (secret == nullptr || *secret == '\0') {
        fputs("usage: SESSION=SECRET cookies\n", stderr);
        return 2;
    }
    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        rpcrt_server_add_interceptor(server, &guard) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_http_enable(server, &options) != RPCRT_OK ||
        rpcrt_server_listen(server, "http://127.0.0.1:0", nullptr) !=
            RPCRT_OK) {
        fprintf(stderr, "cookies: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}
