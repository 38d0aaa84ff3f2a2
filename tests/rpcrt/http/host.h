/*
 * Servers of gRPC that nobody would call well-behaved, and a channel to them.
 *
 * A server speaks on the test's thread, where criterion can fail it: the test
 * starts a call, says what the server says, and then looks how the call ended.
 * The client at the other end is a visitor, with all that ground.h can do.
 */
#ifndef TESTS_HTTP_HOST_H
#define TESTS_HTTP_HOST_H

#include "rpcrt/http/ground.h"

struct host {
    int fd;
    char address[64];
    struct rpcrt_channel *channel;
};

/* Options of the channel may be NULL. */
void host_open(struct host *host, const struct rpcrt_channel_options *options);
/* The same for a channel to "connect". */
void host_open_as(struct host *host, const char *scheme,
                  const struct rpcrt_channel_options *options);
void host_close(struct host *host);
#define HOST(...) OPEN(host, __VA_ARGS__)
#define HOST_AS(...) OPEN_AS(host, host_open_as, host_close, __VA_ARGS__)

/* Begin a call that the test answers. */
struct rpcrt_call *host_ask(const struct host *host);

/* It ends with that code, and a message that has the text; NULL: any. */
void host_expect(struct rpcrt_call *call, enum rpcrt_code code,
                 const char *text);

/* Take the channel's next connection, and say nothing. */
void host_accept(const struct host *host, struct visitor *ret_client);
#define ACCEPTED_CLIENT(name, host)                                            \
    CLOSED_BY(visitor_leave) struct visitor name;                              \
    host_accept(host, &name)

/* The same, and introduce oneself. The client may have one call at a time, so
 * that one which it leaves open stops the next. */
void host_greet(const struct host *host, struct visitor *ret_client);
#define GREETED_CLIENT(name, host)                                             \
    CLOSED_BY(visitor_leave) struct visitor name;                              \
    host_greet(host, &name)

/* Read on until a new request is whole; returns its stream. */
uint32_t host_request(struct visitor *client);

/* Send fields, as h2_fields() has them. */
void host_say(struct visitor *client, unsigned flags, uint32_t stream,
              const char *const *fields);

/* Answer with an empty reply, and with that as grpc-status. */
void host_answer(struct visitor *client, uint32_t stream, const char *status);

/* Say nothing more, and wait until the client has left. */
void host_end(struct visitor *client);

#endif
