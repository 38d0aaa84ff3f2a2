/*
 * A place is earned: who gives way when connections, calls, threads or memory run short.
 */
#include "ground.h"

#include "rpcrt/native/transport/raw.h"

#include <rpcrt/auth.h>
#include <string.h>
#include <sys/resource.h>

TestSuite(giving_way, .timeout = 60);

static const Probe__V1__EchoRequest empty = PROBE__V1__ECHO_REQUEST__INIT;

static enum rpcrt_code
check_token(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_identity)
{
    (void)arg;
    (void)size;
    *ret_identity = "";
    return strcmp(token, "operator") == 0 || !rpcrt_ctx_is_spare(ctx)
               ? RPCRT_OK
               : rpcrt_ctx_fail(ctx, RPCRT_RESOURCE_EXHAUSTED, "kept");
}

/* Anybody may call Echo and Sum. */
static void
ask_for_tokens(struct rpcrt_server *server)
{
    static const char *const open[] = {"/probe.v1.Probe/Echo",
                                       "/probe.v1.Probe/Sum", NULL};
    static struct rpcrt_auth auth = {.fn = check_token, .open = open};
    struct rpcrt_server_interceptor check = rpcrt_auth_server(&auth);

    cr_assert_eq(rpcrt_server_add_interceptor(server, &check), RPCRT_OK);
}

/* A client with a connection of its own, and a token. */
struct client {
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
};

static void
client_come(struct client *client, const struct bed *bed, const char *token)
{
    client->channel = bed_channel(bed->address, NULL);
    client->call = bed_call(client->channel, BED_TIMEOUT_MS);
    cr_assert_eq(
        rpcrt_call_set_metadata_text(client->call, "authorization", token),
        RPCRT_OK);
}

static void
client_leave(struct client *client)
{
    rpcrt_call_free(client->call);
    rpcrt_channel_free(client->channel);
}

#define CLIENT(name, bed, token)                                               \
    OPEN_AS(client, client_come, client_leave, name, bed, "Bearer " token)

static enum rpcrt_code
count(struct client *client)
{
    const Probe__V1__CountReply *reply;

    return probe_count(client->call, &empty, &reply);
}

/* Begin a stream that stays open, as the n-th one. */
static void
chat(struct client *client, struct bed *bed, unsigned n)
{
    probe_chat_open(client->call);
    bed_await(&bed->probe.n_streaming, n);
}

static void
await_sessions(struct bed *bed, unsigned n)
{
    struct rpcrt_server_stats stats;

    do {
        nap_ms(1);
        rpcrt_server_get_stats(bed->server, &stats);
    } while (stats.sessions != n);
}

/* -- strangers ------------------------------------------------------------- */

/* Send a message, and wait until the server has read it. */
static void
say(struct peer *peer, struct bytes *message)
{
    BYTES(answer);
    struct frame frame;

    put_frame(message, PING, 0, 0, 0, NULL, 0);
    cr_assert(peer_send(peer, message));
    cr_assert(peer_await(peer, PONG, 0, &answer, &frame));
}

/* With a payload of 59,999 bytes. */
static const uint8_t request[60003] = {0x0a, 0xdf, 0xd4, 0x03};
#define HALF 60000u

static void
ask_half(struct peer *peer)
{
    struct bytes message = peer_message(peer, 1);

    put_call_part(&message, 1, COUNT, sizeof request, request, HALF);
    say(peer, &message);
}

/* Returns how the call ends. */
static enum rpcrt_code
await_end(struct peer *peer, uint8_t type)
{
    BYTES(message);
    struct frame frame;
    enum rpcrt_code code;

    cr_assert(peer_await(peer, type, 1, &message, &frame));
    code = type == STATUS ? (enum rpcrt_code)frame.payload[0] : RPCRT_OK;
    return code;
}

static void
ask_rest(struct peer *peer)
{
    struct bytes message = peer_message(peer, 1);

    put_frame(&message, DATA, 0, 0, 1, request + HALF, sizeof request - HALF);
    cr_assert(peer_send(peer, &message));
    (void)await_end(peer, DATA);
}

/* Keep a credit at the server, so that it can end a call. */
static void
listen_to(struct peer *peer)
{
    struct bytes message = peer_message(peer, 1);

    cr_assert(peer_send(peer, &message));
}

enum kind { MUTE, WATCHING, HALF_ASKED, HALF_ANSWERED, N_KINDS };

static void
stranger_come(struct peer *peer, const struct bed *bed, enum kind kind)
{
    static const uint8_t large[] = {0x10, 0x80, 0x80, 0xc0, 0x01}; /* 3 MiB */
    struct bytes message;

    if (kind == MUTE) {
        peer_connect(peer, bed->address);
        return;
    }
    peer_open(peer, bed->address, K);
    if (kind == HALF_ASKED) {
        ask_half(peer);
        return;
    }
    message = peer_message(peer, 1);
    if (kind == WATCHING) {
        put_open(&message, 1, SUM, 0);
    } else {
        put_call(&message, 1, ECHO, 0, large, sizeof large);
    }
    say(peer, &message);
}

#define STRANGER(...) OPEN_AS(peer, stranger_come, peer_close, __VA_ARGS__)

/* -- connections ----------------------------------------------------------- */

/* The stream with a token is the oldest, and silent, but stays. */
Test(giving_way, strangers_do_for_a_client_with_a_token)
{
    static const struct rpcrt_server_options options = {.sessions_max = 2};

    bed_before_listening = ask_for_tokens;
    BED(bed, "tcp", &options, NULL);
    CLIENT(watcher, &bed, "ann");
    chat(&watcher, &bed, 1);
    for (enum kind kind = MUTE; kind < N_KINDS; kind++) {
        await_sessions(&bed, 1);
        STRANGER(stranger, &bed, kind);
        await_sessions(&bed, 2);
        bed_await(&bed.probe.n_streaming, kind == WATCHING ? 2 : 1);
        CLIENT(late, &bed, "bob");
        rpcrt_call_set_wait_for_ready(late.call, true);
        expect_ok(late.call, count(&late));
        cr_assert(peer_ended(&stranger), "kind %d", kind);
    }
    bed_await(&bed.probe.n_streaming, 1);
}

Test(giving_way, clients_with_a_token_do_not)
{
    static const struct rpcrt_server_options options = {.sessions_max = 1};

    bed_before_listening = ask_for_tokens;
    BED(bed, "tcp", &options, NULL);
    CLIENT(watcher, &bed, "ann");
    chat(&watcher, &bed, 1);
    CLIENT(late, &bed, "bob");
    expect_code(late.call, RPCRT_RESOURCE_EXHAUSTED, count(&late));
    cr_assert_eq(atomic_load(&bed.probe.n_streaming), 1);
}

/* It is not the oldest connection that goes. */
Test(giving_way, without_tokens_the_one_does_that_is_waited_for_longest)
{
    static const struct rpcrt_server_options options = {.sessions_max = 2};

    BED(bed, "tcp", &options, NULL);
    PEER(oldest, bed.address, K);
    STRANGER(slowest, &bed, HALF_ASKED);
    ask_half(&oldest);
    CLIENT(late, &bed, "bob");
    rpcrt_call_set_wait_for_ready(late.call, true);
    expect_ok(late.call, count(&late));
    cr_assert(peer_ended(&slowest));
    ask_rest(&oldest);
}

/* A connection without a call has been idle since it was opened, whatever pings it sends. */
Test(giving_way, the_older_of_two_unused_connections_does)
{
    static const struct rpcrt_server_options options = {.sessions_max = 2};
    BYTES(message);
    struct frame frame;
    struct bytes ping;

    BED(bed, "tcp", &options, NULL);
    PEER(idle, bed.address, K);
    PEER(fresh, bed.address, K);
    ping = peer_message(&idle, 1);
    say(&idle, &ping);
    CLIENT(late, &bed, "bob");
    rpcrt_call_set_wait_for_ready(late.call, true);
    expect_ok(late.call, count(&late));
    listen_to(&idle);
    cr_assert(peer_await(&idle, GOAWAY, 0, &message, &frame));
    ask_half(&fresh);
    ask_rest(&fresh);
}

/* And the place that a stranger has left is still one for operators. */
Test(giving_way, strangers_do_on_the_places_for_operators)
{
    static const struct rpcrt_server_options options = {.sessions_max = 1,
                                                        .sessions_spare = 1};

    bed_before_listening = ask_for_tokens;
    BED(bed, "tcp", &options, NULL);
    CLIENT(watcher, &bed, "ann");
    chat(&watcher, &bed, 1);
    STRANGER(stranger, &bed, HALF_ASKED);
    CLIENT(customer, &bed, "bob");
    expect_code(customer.call, RPCRT_RESOURCE_EXHAUSTED, count(&customer));
    cr_assert_str_eq(rpcrt_call_message(customer.call), "kept");
    CLIENT(keeper, &bed, "operator");
    expect_ok(keeper.call, count(&keeper));
}

/* The program's other files may have taken what connections were to have. */
Test(giving_way, idle_ones_do_when_no_descriptor_is_left)
{
    struct rlimit all;
    struct rlimit none;
    char greeting[8];
    int fd;

    BED(bed, "tcp", NULL, NULL);
    PEER(idle, bed.address, K);
    fd = dup(idle.fd);
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &all), 0);
    none = all;
    none.rlim_cur = (rlim_t)fd + 1;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &none), 0);
    (void)close(fd);
    fd = raw_connect(bed.address);
    cr_assert(peer_ended(&idle));
    cr_assert_gt(recv(fd, greeting, sizeof greeting, 0), 0);
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &all), 0);
    (void)close(fd);
}

/* -- unfinished requests --------------------------------------------------- */

/* One of them fits, so the last one can be finished. */
Test(giving_way, stalled_requests_hold_no_more_than_one_connection_may)
{
    static const struct rpcrt_server_options options = {.session_bytes_max =
                                                            100000};
    struct peer peers[3];

    BED(bed, "tcp", &options, NULL);
    for (size_t i = 0; i < 3; i++) {
        stranger_come(&peers[i], &bed, HALF_ASKED);
    }
    for (size_t i = 0; i < 2; i++) {
        listen_to(&peers[i]);
        cr_assert_eq(await_end(&peers[i], STATUS), RPCRT_RESOURCE_EXHAUSTED);
    }
    ask_rest(&peers[2]);
    for (size_t i = 0; i < 3; i++) {
        peer_close(&peers[i]);
    }
}

static enum rpcrt_code
know_everybody(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    return rpcrt_ctx_set_caller(ctx, "ann");
}

static void
name_callers(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor name = {.begin =
                                                             know_everybody};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &name), RPCRT_OK);
}

/* 26 of them fit into that. */
Test(giving_way, requests_of_known_clients_hold_sixteen_times_as_much)
{
    static const struct rpcrt_server_options options = {.session_bytes_max =
                                                            100000};
    struct peer peers[27];

    bed_before_listening = name_callers;
    BED(bed, "tcp", &options, NULL);
    for (size_t i = 0; i < 27; i++) {
        struct bytes message;
        struct frame frame;

        peer_open(&peers[i], bed.address, K);
        message = peer_message(&peers[i], 1);
        put_call_part(&message, 1, COUNT, sizeof request, NULL, 0);
        put_call(&message, 2, ECHO, 0, NULL, 0);
        cr_assert(peer_send(&peers[i], &message));
        cr_assert(peer_await(&peers[i], DATA, 2, &message, &frame));
        bytes_free(&message);
        message = peer_message(&peers[i], 1);
        put_frame(&message, DATA, 0, 0, 1, request, HALF);
        say(&peers[i], &message);
    }
    listen_to(&peers[0]);
    cr_assert_eq(await_end(&peers[0], STATUS), RPCRT_RESOURCE_EXHAUSTED);
    for (size_t i = 0; i < 27; i++) {
        if (i > 0) {
            ask_rest(&peers[i]);
        }
        peer_close(&peers[i]);
    }
}

/* One connection of a stranger begins as many as the server takes. */
Test(giving_way, unfinished_requests_leave_calls_for_others)
{
    static const struct rpcrt_server_options options = {.server_calls_max = 8};
    struct bytes message;

    BED(bed, "tcp", &options, NULL);
    PEER(stranger, bed.address, K);
    message = peer_message(&stranger, 1);
    for (uint64_t call = 1; call <= 8; call++) {
        put_call_part(&message, call, COUNT, 10, NULL, 0);
    }
    cr_assert(peer_send(&stranger, &message));
    cr_assert_eq(await_end(&stranger, STATUS), RPCRT_RESOURCE_EXHAUSTED);
    CLIENT(late, &bed, "bob");
    while (count(&late) == RPCRT_RESOURCE_EXHAUSTED) { /* until they are gone */
    }
    expect_ok(late.call, rpcrt_call_code(late.call));
}

/* -- threads --------------------------------------------------------------- */

/* Of 16 a stranger gets 15, and none for requests that are unfinished. */
Test(giving_way, strangers_leave_threads_for_streams_with_a_token)
{
    static const struct rpcrt_server_options options = {.streams_max = 16,
                                                        .sessions_spare = 1};
    struct bytes message;
    struct frame frame;

    bed_before_listening = ask_for_tokens;
    BED(bed, "tcp", &options, NULL);
    PEER(stranger, bed.address, K);
    message = peer_message(&stranger, 1);
    for (uint64_t call = 1; call <= 31; call++) {
        if (call <= 16) {
            put_call_part(&message, call, POUR, 10, NULL, 0);
        } else {
            put_open(&message, call, SUM, 0);
        }
    }
    say(&stranger, &message);
    bed_await(&bed.probe.n_streaming, 15);
    message = peer_message(&stranger, 1);
    put_open(&message, 32, SUM, 0);
    cr_assert(peer_send(&stranger, &message));
    cr_assert(peer_await(&stranger, STATUS, 32, &message, &frame));
    cr_assert_eq(frame.payload[0], RPCRT_RESOURCE_EXHAUSTED);
    bytes_free(&message);
    CLIENT(watcher, &bed, "ann");
    do { /* a moment passes until that one is counted no more */
        probe_chat_open(watcher.call);
        probe_chat_close_send(watcher.call);
    } while (rpcrt_call_finish(watcher.call, NULL) == RPCRT_RESOURCE_EXHAUSTED);
    expect_ok(watcher.call, rpcrt_call_code(watcher.call));
}
