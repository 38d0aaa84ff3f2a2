/*
 * The queue of TLS handshakes, with a protocol of single bytes in place of TLS.
 */
#include "tls/handshakes.h"

#include "core/clock.h"
#include "tls/peer.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#define FOR_EVER_MS 600000u

static struct rpcrt__handshakes queue;
static struct rpcrt__handshaker patient;
static struct rpcrt__handshaker hasty;

/* What has happened, a character each. */
static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    char text[100];
    bool open; /* steps that are held go on */
} seen = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, "", false};

static void
note(char what)
{
    pthread_mutex_lock(&seen.lock);
    seen.text[strlen(seen.text)] = what;
    pthread_cond_broadcast(&seen.changed);
    while (what == '#' && !seen.open) {
        pthread_cond_wait(&seen.changed, &seen.lock);
    }
    pthread_mutex_unlock(&seen.lock);
}

static void
let_go(void)
{
    pthread_mutex_lock(&seen.lock);
    seen.open = true;
    pthread_cond_broadcast(&seen.changed);
    pthread_mutex_unlock(&seen.lock);
}

static void
expect_seen(const char *text)
{
    char copy[sizeof seen.text];

    pthread_mutex_lock(&seen.lock);
    while (strlen(seen.text) < strlen(text)) {
        pthread_cond_wait(&seen.changed, &seen.lock);
    }
    memcpy(copy, seen.text, sizeof copy);
    pthread_mutex_unlock(&seen.lock);
    cr_assert_str_eq(copy, text);
}

/* A small letter asks for another step, and # holds the thread. */
static unsigned
step(struct rpcrt__handshaker *handshaker, int fd, void **state)
{
    char byte = '?';

    *state = handshaker;
    if (read(fd, &byte, 1) != 1) {
        byte = '$';
    }
    note(byte);
    if (byte >= 'a' && byte <= 'z') {
        return EPOLLIN;
    }
    (void)close(fd);
    return 0;
}

static void
drop(struct rpcrt__handshaker *handshaker, int fd, void *state)
{
    (void)handshaker;
    (void)state;
    note('-');
    (void)close(fd);
}

static void
on_warning(void *arg, const char *line, enum rpcrt__error_cause cause)
{
    (void)arg, (void)line;
    note(cause == RPCRT__CAUSE_PEER_LEFT ? '<' : '?');
}

static void
on_rejected(void *arg, const char *peer, const char *why)
{
    (void)arg;
    (void)peer;
    if (strstr(why, "ulimit -n") != NULL) {
        note('%');
    } else {
        note(strstr(why, "handshakes_max") != NULL ? '!' : '?');
    }
}

static void
begin(unsigned max, bool one_thread)
{
    static const struct rpcrt__handshake_events events = {
        .on_warning = on_warning, .on_rejected = on_rejected};
    struct rpcrt__error error;

    patient = (struct rpcrt__handshaker){.step = step,
                                         .drop = drop,
                                         .scheme = "test://",
                                         .timeout_ms = FOR_EVER_MS};
    hasty = (struct rpcrt__handshaker){
        .step = step, .drop = drop, .scheme = "test://", .timeout_ms = 200};
    rpcrt__handshakes_init(&queue, max, &events, NULL);
    cr_assert_eq(rpcrt__handshakes_start(&queue, "test", &error), RPCRT_OK);
    if (one_thread) {
        pthread_mutex_lock(&queue.lock);
        queue.threads_max = 1;
        pthread_mutex_unlock(&queue.lock);
    }
}

static void
end(void)
{
    rpcrt__handshakes_stop(&queue);
    rpcrt__handshakes_fini(&queue);
}

TestSuite(handshakes, .timeout = 60);

static void
say(int fd, const char *text)
{
    cr_assert_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
}

/* A client whose first bytes are there when it is accepted. */
static int
come(struct rpcrt__handshaker *handshaker, const char *text)
{
    int fds[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    say(fds[0], text);
    rpcrt__handshakes_add(&queue, handshaker, fds[1]);
    return fds[0];
}

static void
await_closed(int fd)
{
    struct pollfd hang_up = {.fd = fd};

    while (poll(&hang_up, 1, -1) != 1) {
    }
    (void)close(fd);
}

Test(handshakes, go_in_order_of_arrival_and_begun_ones_first)
{
    int begun;

    begin(100, true);
    (void)come(&patient, "s"); /* it stalls */
    begun = come(&patient, "b");
    (void)come(&patient, "#");
    expect_seen("sb#");
    (void)come(&patient, "1");
    (void)come(&patient, "2");
    (void)come(&patient, "3");
    say(begun, "B");
    let_go();
    expect_seen("sb#B123");
    end();
    expect_seen("sb#B123-");
}

Test(handshakes, run_on_more_than_one_thread)
{
    begin(100, false);
    (void)come(&patient, "#");
    expect_seen("#");
    (void)come(&patient, "1");
    expect_seen("#1");
    let_go();
    end();
}

Test(handshakes, have_their_time_limit_from_their_turn)
{
    uint64_t before_ns;
    int late;

    begin(100, true);
    (void)come(&patient, "#");
    expect_seen("#");
    late = come(&hasty, "a");
    (void)poll(NULL, 0, 2 * (int)hasty.timeout_ms);
    before_ns = rpcrt__now_ns();
    let_go();
    await_closed(late);
    cr_expect_geq(rpcrt__now_ns() - before_ns, hasty.timeout_ms * RPCRT__MS);
    expect_seen("#a-");
    await_closed(come(&hasty, ""));
    end();
}

Test(handshakes, spend_nothing_on_a_client_that_has_left)
{
    begin(100, true);
    (void)come(&patient, "#");
    expect_seen("#");
    (void)close(
        come(&patient, "\x16 is how a hello begins, and it has a length"));
    (void)come(&patient, "1");
    let_go();
    expect_seen("#<1");
    end();
}

Test(handshakes, turn_clients_away_when_all_places_wait_for_their_turn)
{
    begin(3, true);
    (void)come(&patient, "#");
    expect_seen("#");
    (void)come(&patient, "1");
    (void)come(&patient, "2");
    await_closed(come(&patient, "3"));
    let_go();
    expect_seen("#!12");
    end();
}

Test(handshakes, close_the_oldest_of_many_silent_clients_to_make_room)
{
    int oldest;

    begin(20, true);
    oldest = come(&patient, "");
    for (unsigned i = 1; i < 20; i++) {
        (void)come(&patient, "");
    }
    (void)come(&patient, "1");
    expect_seen("1");
    await_closed(oldest);
    end();
}

Test(handshakes, close_a_stalled_client_to_make_room)
{
    int stalled;

    begin(1, true);
    stalled = come(&patient, "s");
    expect_seen("s");
    do {
        (void)rpcrt__handshakes_shed(&queue);
    } while (poll(&(struct pollfd){.fd = stalled}, 1, 10) != 1);
    await_closed(stalled);
    expect_seen("s-");
    end();
}

/* As come(), with one of the last descriptors. */
static int
come_last(const char *text)
{
    struct rlimit files;
    int fds[2];
    int last;

    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = 256;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    last = fcntl(fds[1], F_DUPFD, 200);
    cr_assert_geq(last, 0);
    (void)close(fds[1]);
    say(fds[0], text);
    rpcrt__handshakes_add(&queue, &patient, last);
    return fds[0];
}

Test(handshakes, leave_the_last_descriptors_to_the_program)
{
    begin(100, true);
    (void)come(&patient, "#");
    expect_seen("#");
    for (unsigned i = 0; i < 16; i++) {
        (void)come_last("1");
    }
    (void)come_last("2");
    let_go();
    expect_seen("#%1111111111111111");
    (void)come_last("3");
    expect_seen("#%11111111111111113");
    end();
}

Test(handshakes, give_a_silent_client_time_when_descriptors_are_scarce)
{
    uint64_t before_ns;
    int oldest;

    begin(100, true);
    before_ns = rpcrt__now_ns();
    oldest = come(&patient, "");
    for (unsigned i = 0; i < 20; i++) {
        (void)come(&patient, "");
    }
    (void)come_last("");
    await_closed(oldest);
    cr_expect_geq(rpcrt__now_ns() - before_ns, 100 * RPCRT__MS);
    end();
}

Test(handshakes, close_no_more_clients_while_some_are_being_closed)
{
    begin(100, true);
    (void)come(&patient, "#");
    expect_seen("#");
    for (unsigned i = 0; i < 50; i++) {
        (void)come(&patient, "");
    }
    while (rpcrt__handshakes_shed(&queue) != RPCRT__SHED_SOON) {
        (void)poll(NULL, 0, 10);
    }
    (void)poll(NULL, 0, 100); /* all are old enough */
    cr_expect_eq(rpcrt__handshakes_shed(&queue), RPCRT__SHED_SOON);
    pthread_mutex_lock(&queue.lock);
    cr_expect_leq(queue.counts[RPCRT__HANDSHAKE_ENDED], 16);
    pthread_mutex_unlock(&queue.lock);
    let_go();
    end();
}

static void *
stop(void *unused)
{
    rpcrt__handshakes_stop(&queue);
    return unused;
}

Test(handshakes, are_dropped_in_every_stage_when_the_server_ends)
{
    pthread_t thread;
    bool stopping = false;
    int fds[4];

    begin(100, true);
    fds[0] = come(&patient, "");
    fds[1] = come(&patient, "b");
    fds[2] = come(&patient, "#");
    expect_seen("b#");
    fds[3] = come(&patient, "1");
    cr_assert_eq(pthread_create(&thread, NULL, stop, NULL), 0);
    while (!stopping) {
        (void)poll(NULL, 0, 1);
        pthread_mutex_lock(&queue.lock);
        stopping = queue.stopping;
        pthread_mutex_unlock(&queue.lock);
    }
    let_go();
    cr_assert_eq(pthread_join(thread, NULL), 0);
    for (size_t i = 0; i < 4; i++) {
        await_closed(fds[i]);
    }
    await_closed(come(&patient, "2"));
    expect_seen("b#-");
    rpcrt__handshakes_fini(&queue);
}
