/*
 * What the suite's files share: each protocol with and without TLS, and checks of errors.
 */
#ifndef TESTS_SUPPLIED_WAYS_H
#define TESTS_SUPPLIED_WAYS_H

#include "support/probe.h"
#include <rpcrt/http.h>
#include <string.h>

struct way {
    const char *client; /* a scheme */
    const char *server;
    const char *adopting; /* an address */
    bool tls;
    bool openssl; /* at tls+tcp:// */
};

#define TEST_WAY(suite, name, label, ...)                                      \
    Test(suite, name##_##label, .timeout = 120)                                \
    {                                                                          \
        name##_body(way_begin(&(const struct way){__VA_ARGS__}));              \
    }

/* A test that runs with each engine and protocol of TLS. Its body gets `way`. */
#define EACH_TLS_WAY(suite, name)                                              \
    static void name##_body(const struct way *way);                            \
    TEST_WAY(suite, name, mbedtls, "tls+tcp", "tls+tcp", "tls+adopt://far",    \
             true, false)                                                      \
    TEST_WAY(suite, name, openssl, "tls+tcp", "tls+tcp", "tls+adopt://far",    \
             true, true)                                                       \
    TEST_WAY(suite, name, grpcs, "grpcs", "https", "https+adopt://far", true,  \
             false)                                                            \
    TEST_WAY(suite, name, connects, "connects", "https", "https+adopt://far",  \
             true, false)                                                      \
    static void name##_body(const struct way *way)

/* The same, and without TLS too. */
#define EACH_WAY(suite, name)                                                  \
    static void name##_body(const struct way *way);                            \
    TEST_WAY(suite, name, tcp, "tcp", "tcp", "adopt://far", false, false)      \
    TEST_WAY(suite, name, grpc, "grpc", "http", "http+adopt://far", false,     \
             false)                                                            \
    TEST_WAY(suite, name, connect, "connect", "http", "http+adopt://far",      \
             false, false)                                                     \
    EACH_TLS_WAY(suite, name)

/* The settings of bed_tls(), or NULL if the way has no TLS. */
extern const struct rpcrt_tls *server_tls, *client_tls;

/* Choose the engine, set the variables above, and let bed_serve() serve HTTP too. */
const struct way *way_begin(const struct way *way);

/* Start a server on a free port. */
struct rpcrt_server *way_serve(const struct way *way, struct probe *probe,
                               const struct rpcrt_tls *tls);

/* Return a client's address for that server's port at `host`. It lasts until the next call. */
const char *way_address(const struct way *way,
                        const struct rpcrt_server *server, const char *host);

/* Connect over loopback, as the near end of a tunnel does. */
void loopback_pair(int ret_ends[2]);

/* Return a server's description of a call. */
const Probe__V1__DescribeReply *describe(struct rpcrt_call *call);

/* Make a call that must fail with `code`, and return its message. */
const char *failure_of(struct rpcrt_call *call, enum rpcrt_code code);

#define expect_in(text, part)                                                  \
    do {                                                                       \
        const char *text_ = (text);                                            \
        cr_expect(strstr(text_, part) != NULL, "no \"%s\" in: %s", part,       \
                  text_);                                                      \
    } while (0)

/* Expect a function to fail with `code`, and with `part` in rpcrt_last_error(). */
#define expect_error(expression, code, part)                                   \
    do {                                                                       \
        cr_expect_eq((expression), code, "%s", rpcrt_last_error());            \
        expect_in(rpcrt_last_error(), part);                                   \
    } while (0)

#endif
