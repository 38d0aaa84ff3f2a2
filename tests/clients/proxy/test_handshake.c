/*
 * With `spare_handshake`, the latency starts after the handshake, as `make run`
 * needs it. The test plays client, server and clock.
 */
#include "rpcproxy/pair.h"
#include "support/scope.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#define LATENCY_MS 1000
#define LATENCY_NS (LATENCY_MS * INT64_C(1000000))

struct scene {
    struct proxy_plan plan;
    Proxy__V1__WayStats counts[PROXY_DIRECTIONS];
    struct proxy_pair pair;
    int fds[PROXY_DIRECTIONS]; /* the client's socket, and the server's */
    int64_t now_ns;
};

static void
scene_open(struct scene *scene, bool spare)
{
    int fds[PROXY_DIRECTIONS][2];

    *scene = (struct scene){.plan.spare_handshake = spare};
    for (unsigned i = 0; i < PROXY_DIRECTIONS; i++) {
        cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds[i]), 0);
        scene->fds[i] = fds[i][0];
        scene->plan.faults[i].latency_ms = LATENCY_MS;
    }
    proxy_pair_init(&scene->pair, &scene->plan, scene->counts, 1, 0,
                    fds[PROXY_UP][1], fds[PROXY_DOWN][1]);
}

static void
scene_close(struct scene *scene)
{
    proxy_pair_fini(&scene->pair, false);
    (void)close(scene->fds[PROXY_UP]);
    (void)close(scene->fds[PROXY_DOWN]);
}

/* Send bytes through the pair. Returns true if they took the whole latency. */
static bool
is_late(struct scene *scene, enum proxy_direction way, const char *bytes,
        ssize_t size)
{
    static const short events[] = {POLLIN, POLLIN};
    int64_t sent_ns = scene->now_ns;
    char got[64];

    cr_assert_eq(send(scene->fds[way], bytes, (size_t)size, 0), size);
    cr_assert_eq(proxy_pair_serve(&scene->pair, sent_ns, events),
                 PROXY_PAIR_OPEN);
    scene->now_ns = proxy_pair_due_ns(&scene->pair, sent_ns);
    cr_assert_eq(proxy_pair_serve(&scene->pair, scene->now_ns, events),
                 PROXY_PAIR_OPEN);
    cr_assert_eq(recv(scene->fds[1 - way], got, sizeof(got), MSG_DONTWAIT),
                 size);
    return scene->now_ns - sent_ns >= LATENCY_NS;
}

#define IS_LATE(scene, way, text) is_late(scene, way, text, sizeof(text) - 1)

/* The client greets and is answered in time. Its first call is late. */
static void
expect_one_spared_round_trip(struct scene *scene)
{
    cr_expect_not(IS_LATE(scene, PROXY_UP, "\x17 the greeting"));
    cr_expect_not(IS_LATE(scene, PROXY_UP, "\x17 more of it"));
    cr_expect_not(IS_LATE(scene, PROXY_DOWN, "\x17 the answer"));
    cr_expect(IS_LATE(scene, PROXY_UP, "\x17 a call"));
    cr_expect(IS_LATE(scene, PROXY_DOWN, "\x17 its reply"));
}

TestSuite(handshake, .timeout = 60);

Test(handshake, is_late_unless_it_is_spared)
{
    OPEN(scene, scene, false);
    cr_expect(IS_LATE(&scene, PROXY_UP, "\x17 the greeting"));
}

Test(handshake, is_one_round_trip_without_tls)
{
    OPEN(scene, scene, true);
    expect_one_spared_round_trip(&scene);
}

/* Records of type 0x16 and 0x14 belong to TLS's handshake, and 0x17 is data. */
Test(handshake, includes_every_round_trip_of_tls)
{
    OPEN(scene, scene, true);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_not(IS_LATE(&scene, PROXY_UP, "\x16\3\3\0\3\x17"));
        cr_expect_not(IS_LATE(&scene, PROXY_UP, "\x17\x17\x14\3\3\0\1\1"));
        cr_expect_not(IS_LATE(&scene, PROXY_DOWN, "\x16\3\3\0\1\2"));
    }
    expect_one_spared_round_trip(&scene);
}
