/*
 * What the tests of rpcrt/docs/lifetimes.md share: buffers that are overwritten as
 * soon as a function has returned, texts of all sizes, and a server.
 */
#ifndef TESTS_LIFETIMES_RIG_H
#define TESTS_LIFETIMES_RIG_H

#include "support/lent.client.h"
#include "support/lent.server.h"
#include "support/probe.h"
#include <rpcrt/build.h>
#include <rpcrt/http.h>
#include <string.h>

typedef Test__Lent__Item lent_item;

#define ITEM(...)                                                              \
    (&(lent_item){.base =                                                      \
                      PROTOBUF_C_MESSAGE_INIT(&test__lent__item__descriptor),  \
                  __VA_ARGS__})

/* -- buffers --------------------------------------------------------------- */

/* Return a copy that lasts until this thread's next spoil(). NULL stays NULL. */
void *brief_bytes(const void *data, size_t size);
char *brief(const char *text);
#define BRIEF(object)                                                          \
    ((__typeof__(object))brief_bytes(object, sizeof *(object)))

/* Do the same for TLS settings and their strings. */
struct rpcrt_tls *brief_tls(const struct rpcrt_tls *tls);

/* Overwrite this thread's copies. Their memory stays, so that a function that has
 * kept a pointer gives a wrong result in every build. */
void spoil(void);

/* Expect OK, and then spoil the arguments. */
#define COPIES(expression)                                                     \
    do {                                                                       \
        cr_assert_eq((expression), RPCRT_OK, "%s", rpcrt_last_error());        \
        spoil();                                                               \
    } while (0)

/* -- texts ----------------------------------------------------------------- */

/* Sizes on both sides of an arena's first block, and of the limits from which
 * messages are decoded in place and shared with the transport. */
#define N_SIZES 8u
extern const uint32_t sizes[N_SIZES];

/* Return a text of one of those sizes, or of any below the largest. Those of
 * neighbouring sizes differ in every letter. */
const char *text_of(size_t size);

/* -- the server ------------------------------------------------------------ */

struct rig {
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    char address[RPCRT_ADDRESS_SIZE];
};

struct rig_plan {
    const struct lent_service *service; /* NULL: rig_service */
    void *self;
    const struct rpcrt_server_options *server;
    const struct rpcrt_channel_options *channel;
    void (*before_listening)(struct rpcrt_server *server);
};

/*
 * Handlers that follow the request's order:
 *
 *   give   reply with text_of(size), as text, as data, and up to 4,000 bytes of it
 *          in the header and the trailer "token"
 *   fail   fail with up to 400 bytes of that text, and up to 4,000 in a detail
 *   flaky  fail with UNAVAILABLE at the first attempt, and then echo
 *   other  echo the request's text and data
 */
extern const struct lent_service rig_service;

/* Serve on a free port, for a channel with this scheme, such as "tcp" or "grpc". */
void rig_open(struct rig *rig, const char *scheme, const struct rig_plan *plan);
void rig_close(struct rig *rig);
#define RIG(name, scheme, ...)                                                 \
    OPEN(rig, name, scheme, &(struct rig_plan){__VA_ARGS__})

/* A test that runs natively and over gRPC. */
#define BOTH_WAYS(suite, name)                                                 \
    static void name##_body(const char *scheme);                               \
    Test(suite, name##_native, .timeout = 300)                                 \
    {                                                                          \
        name##_body("tcp");                                                    \
    }                                                                          \
    Test(suite, name##_grpc, .timeout = 300)                                   \
    {                                                                          \
        name##_body("grpc");                                                   \
    }                                                                          \
    static void name##_body(const char *scheme)

/* Compare strings without printing a megabyte. */
#define expect_text(actual, expected, what)                                    \
    cr_expect(strcmp(actual, expected) == 0, "%s: %zu bytes became \"%.40s\"", \
              what, strlen(expected), actual)

#endif
