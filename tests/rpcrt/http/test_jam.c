/*
 * Requests that have begun fill the connection's limit and don't arrive, as behind a
 * proxy whose window a waiting request has taken.
 */
#include "rpcrt/http/ground.h"

#define KIB 1024u
#define N_BEGUN 9u

/* Open a call, and send the envelope of a message of `size` bytes, and its first byte. */
static void
begin_request(struct visitor *visitor, uint32_t stream, uint32_t size)
{
    const uint8_t start[6] = {0, 0, (uint8_t)(size >> 16), (uint8_t)(size >> 8),
                              (uint8_t)size};

    h2_open(visitor, stream, 0, "Echo", "application/grpc");
    cr_assert(h2_send(visitor, H2_DATA, 0, stream, start, sizeof start));
}

/* On a link that is only idle, it would wait 10 s, and the others would time out first. */
Test(http_jam, a_waiting_request_soon_goes_anyway, .timeout = 60)
{
    static const struct ground_options options = {.http.stall_timeout_ms = 8000,
                                                  .server.session_bytes_max =
                                                      (size_t)1024 * KIB};
    static const uint8_t zeros[16 * KIB];
    const uint32_t last = 2 * N_BEGUN + 1;
    struct rpcrt_server_stats stats;
    struct answer answer;

    GROUND(ground, &options);
    H2_VISITOR(visitor, &ground);
    for (uint32_t stream = 1; stream < last; stream += 2) {
        begin_request(&visitor, stream, 96 * KIB);
    }
    begin_request(&visitor, last, 3 * sizeof zeros + 1);
    for (unsigned i = 1; i <= 3; i++) {
        cr_assert(h2_send(&visitor, H2_DATA, i == 3 ? H2_END_STREAM : 0, last,
                          zeros, sizeof zeros));
    }
    h2_expect(&visitor, last, 200, &answer);
    rpcrt_server_get_stats(ground.server, &stats);
    cr_expect_eq(stats.room_waits, 1);
    cr_expect_eq(stats.calls_started, N_BEGUN + 1);
    cr_expect_leq(stats.calls_finished, 1);
}
