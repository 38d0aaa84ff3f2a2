/*
 * connection_age_ms over HTTP/1.1, which has no GOAWAY. A close between two requests
 * would lose the second, so only a response may announce the end.
 */
#include "rpcrt/http/ground.h"

#include "core/clock.h"
#include "server/sessions/session.h"

#define GRACE_MS 200u

/* Return true if the only session has aged and its grace period is over, or if it is
 * gone. */
static bool
is_overdue(struct rpcrt_server *server)
{
    bool overdue = true;

    pthread_mutex_lock(&server->lock);
    RPCRT__EACH(struct rpcrt__session, session, node, &server->sessions)
    {
        pthread_mutex_lock(&session->lock);
        overdue = session->aged && session->check_ns > session->age_due_ns;
        pthread_mutex_unlock(&session->lock);
    }
    pthread_mutex_unlock(&server->lock);
    return overdue;
}

/* A server, and an idle connection that is past its age and grace period. */
struct aged {
    struct ground ground;
    struct visitor visitor;
};

static void
aged_close(struct aged *aged)
{
    visitor_leave(&aged->visitor);
    ground_close(&aged->ground);
}

static void
aged_open(struct aged *aged)
{
    struct ground_options options = {
        .server = {.connection_age_ms = 50,
                   .connection_age_grace_ms = GRACE_MS,
                   .keepalive_ms = 600000, /* no other alarm */
                   .sessions_max = 1}};
    struct answer answer;

    for (;; options.server.connection_age_ms *= 2) {
        ground_open(&aged->ground, &options);
        visitor_come(&aged->visitor, &aged->ground);
        visitor_call(&aged->visitor, "Missing", "{}");
        visitor_answer(&aged->visitor, false, &answer);
        if (answer_field(&answer, "connection") == NULL) {
            break;
        }
        aged_close(aged); /* it aged before its first response */
    }
    while (!is_overdue(aged->ground.server)) {
        bed_sleep_ms(5);
    }
}

Test(http_age, the_next_response_announces_the_end, .timeout = 60)
{
    CLOSED_BY(aged_close) struct aged aged;
    struct answer answer;

    aged_open(&aged);
    visitor_say(&aged.visitor,
                "GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n");
    visitor_expect(&aged.visitor, 200, &answer);
    cr_assert_not_null(answer_field(&answer, "connection"));
    cr_expect_str_eq(answer_field(&answer, "connection"), "close");
    visitor_expect_end(&aged.visitor);
}

Test(http_age, the_last_call_gets_one_whole_grace_period, .timeout = 60)
{
    CLOSED_BY(aged_close) struct aged aged;
    uint64_t start_ns;

    aged_open(&aged);
    start_ns = rpcrt__now_ns();
    visitor_call(&aged.visitor, "Hang", "{}");
    visitor_expect_end(&aged.visitor);
    cr_expect_geq(rpcrt__now_ns() - start_ns, GRACE_MS * RPCRT__MS);
}

Test(http_age, an_aged_connection_makes_room_for_a_new_one, .timeout = 60)
{
    CLOSED_BY(aged_close) struct aged aged;

    aged_open(&aged);
    VISITOR(other, &aged.ground);
    visitor_call(&other, "Echo", "{}");
    visitor_expect_end(&aged.visitor);
}

Test(http_age, a_channel_loses_no_call, .timeout = 60)
{
    const struct ground_options options = {.server = {.connection_age_ms = 2}};

    GROUND(ground, &options);
    GROUND_CHANNEL(channel, &ground, "connect+proto", NULL);
    CALL(call, channel);
    for (unsigned i = 0; i < 1000; i++) {
        bed_echo(call, 10);
    }
}
