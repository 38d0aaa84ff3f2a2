/*
 * Resume a stream where it broke off. See rpcrt/docs/streams.md.
 */
#include "feed.client.h"
#include "feed.server.h"
#include <poll.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define PAUSE_MS_MIN 50
#define PAUSE_MS_MAX 5000

/* Send three events. The first attempt breaks off, and the second is rejected. */
static enum rpcrt_code
send_events(void *, struct rpcrt_ctx *ctx, const Feed__Position *position)
{
    static atomic_uint n_attempts;
    unsigned attempt = ++n_attempts;
    unsigned long last = strtoul(position->token, nullptr, 10);
    Feed__Event event = FEED__EVENT__INIT;
    enum rpcrt_code code = RPCRT_OK;
    char text[32], token[32];

    if (attempt == 2) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "the feed isn't ready");
    }
    event.text = text;
    event.token = token;
    while (last < 3 && code == RPCRT_OK) {
        if (attempt == 1 && last == 2) {
            return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "the feed is moving");
        }
        snprintf(token, sizeof(token), "%lu", ++last);
        snprintf(text, sizeof(text), "event %lu", last);
        code = feed_follow_reply(ctx, &event);
    }
    return code;
}

/* Add jitter, so that a server's clients don't all return at once. */
static void
sleep_about(int ms)
{
    struct timespec now = {0};

    timespec_get(&now, TIME_UTC);
    poll(nullptr, 0, ms / 2 + (int)(now.tv_nsec / 1000 % ms));
}

static enum rpcrt_code
follow(struct rpcrt_call *call)
{
    Feed__Position position = FEED__POSITION__INIT;
    const Feed__Event *event;
    enum rpcrt_code code;
    int pause_ms = PAUSE_MS_MIN;

    for (;;) {
        feed_follow_open(call, &position);
        while (feed_follow_next(call, &event)) {
            puts(event->text);
            position.token = event->token; /* valid until the next event */
            pause_ms = PAUSE_MS_MIN;
        }
        code = feed_follow_finish(call);
        if (code != RPCRT_UNAVAILABLE) {
            return code;
        }
        printf("resuming after: %s\n", rpcrt_call_message(call));
        sleep_about(pause_ms);
        pause_ms = pause_ms < PAUSE_MS_MAX / 2 ? 2 * pause_ms : PAUSE_MS_MAX;
    }
}

int
main(void)
{
    static const struct feed_service service = {.follow = send_events};
    struct rpcrt_server *server = nullptr;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    int failed = 1;

    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        feed_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, "inproc://feed", nullptr) != RPCRT_OK ||
        rpcrt_channel_new("inproc://feed", nullptr, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, RPCRT_NO_DEADLINE, &call) != RPCRT_OK) {
        fprintf(stderr, "resume: %s\n", rpcrt_last_error());
    } else if (follow(call) != RPCRT_OK) {
        fprintf(stderr, "resume: %s\n", rpcrt_call_message(call));
    } else {
        failed = 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    return failed;
}
