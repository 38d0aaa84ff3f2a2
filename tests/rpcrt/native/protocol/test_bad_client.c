/*
 * Clients that break the rules of the protocol: each is told what was wrong
 * and cut off, nothing of what it sent wrongly is executed, and a good client
 * beside it does not notice. What is wrong with one call only ends that call.
 */
#include "rpcrt/native/protocol/ground.h"

#include <stdio.h>
#include <string.h>

/* What is sent, and what comes back: a code and some words. */
struct bad {
    enum rpcrt_code code;
    const char *words;
    struct draft draft;
};

#define INVALID RPCRT_INVALID_ARGUMENT

/* Payloads: of CALL without metadata, and a message for a handler of streams,
 * which stands still then. */
#define REQUEST(size) ZEROS size ZEROS ZEROS
#define STAND "\2\0\0\0\x18\1"

/* Instead of the first message of a session. */
static const struct bad greetings[] = {
    {INVALID, "0 contexts", ONE(HELLO, 0, 0, 0, CONTEXTS(ZEROS))},
    {INVALID, "1 contexts, 2 to 64", ONE(HELLO, 0, 0, 0, CONTEXTS("\1\0\0\0"))},
    {INVALID, "257 contexts", ONE(HELLO, 0, 0, 0, CONTEXTS("\1\1\0\0"))},
    {INVALID, "4294967295 contexts",
     ONE(HELLO, 0, 0, 0, CONTEXTS("\xff\xff\xff\xff"))},
    {INVALID, "malformed HELLO frame of 31 bytes",
     ONE(HELLO, 0, 0, 0, "these 31 bytes are one too few.")},
    {INVALID, "did not begin with HELLO",
     FRAMES(FRAME(METHOD, 0, 0, 0, "/probe.v1.Probe/Count"),
            FRAME(CALL, END, 0, 1, REQUEST(ZEROS)))},
    {RPCRT_FAILED_PRECONDITION,
     "stale session",
     {.head = {IN_SESSION, 0},
      .frames = {FRAME(HELLO, 0, 0, 0, CONTEXTS("\4\0\0\0"))}}},
};

/* In a session, after a call of Count that is number 1. */
static const struct bad messages[] = {
    {INVALID, "impossible sequence number 0", HEAD(IN_SEQ, 0)},
    {INVALID, "impossible sequence number 5", HEAD(IN_SEQ, 1 + K)},
    {INVALID, "impossible sequence number 18446744073709551615",
     HEAD(IN_SEQ, UINT64_MAX)},
    {RPCRT_FAILED_PRECONDITION, "stale session", HEAD(IN_SESSION, 7)},
    {RPCRT_FAILED_PRECONDITION, "stale session", HEAD(IN_SESSION, 0)},
    {INVALID, "keep 0 with 4 contexts", HEAD(IN_KEEP, 0)},
    {INVALID, "keep 4 with 4 contexts", HEAD(IN_KEEP, K)},
    {INVALID, "keep 65535 with 4 contexts", HEAD(IN_KEEP, 65535)},
    {RPCRT_UNIMPLEMENTED, "version 2", HEAD(IN_VERSION, 2)},
    {RPCRT_UNIMPLEMENTED, "unknown message flags 0x01", HEAD(IN_FLAGS, MORE)},
    {RPCRT_UNIMPLEMENTED, "unknown message flags 0x00",
     HEAD(IN_RESERVED, 1u << 24)},
    {RPCRT_UNIMPLEMENTED, "unknown frame type 0", ONE(TYPE_0, 0, 0, 0, "")},
    {RPCRT_UNIMPLEMENTED, "unknown frame type 16", ONE(16, 0, 0, 0, "")},
    {INVALID, "malformed ASK frame of 0 bytes", ONE(ASK, 0, 0, 0, "")},
    {RPCRT_UNIMPLEMENTED, "unknown frame type 255", ONE(255, 0, 0, 0, "")},
    {RPCRT_UNIMPLEMENTED, "unknown flags 0x80 of PING frame",
     ONE(PING, 0x80, 0, 0, "")},
    {INVALID, "STATUS frame from the wrong side",
     ONE(STATUS, 0, 0, 1, REQUEST(ZEROS))},
    {INVALID, "GOAWAY frame from the wrong side", ONE(GOAWAY, 0, 0, 0, "bye")},
    {INVALID, "malformed PING frame of 0 bytes, call 7",
     ONE(PING, 0, 0, 7, "")},
    {INVALID, "malformed PING frame of 65 bytes",
     ONE(PING, 0, 0, 0, (char[66]){""})},
    {INVALID, "malformed CANCEL frame of 1 bytes, call 1",
     ONE(CANCEL, 0, 0, 1, "x")},
    {INVALID, "malformed METHOD frame of 0 bytes", ONE(METHOD, 0, 0, 0, "")},
    {INVALID, "malformed METHOD frame of 256 bytes",
     ONE(METHOD, 0, CHAT + 1, 0, (char[257]){"/"})},
    {INVALID, "malformed CALL frame of 16 bytes, call 0",
     ONE(CALL, END, COUNT, 0, REQUEST(ZEROS))},
    {INVALID, "malformed CALL frame of 9 bytes, call 2",
     ONE(CALL, END, COUNT, 2, "too short")},
    /* Metadata of 5 bytes, and a request of 3, where there are 4. */
    {INVALID, "malformed CALL frame of 20 bytes, call 2",
     ONE(CALL, END, COUNT, 2, ZEROS ZEROS "\5\0\0\0" ZEROS ZEROS)},
    {INVALID, "malformed CALL frame of 20 bytes, call 2",
     ONE(CALL, END, COUNT, 2, REQUEST("\3\0\0\0") "abcd")},
    /* Cut in a frame, in its header, in that of the message, and empty. */
    {INVALID,
     "does not end in its message",
     {.frames = {FRAME(PING, 0, 0, 0, "1234")}, .cut = 1}},
    {INVALID,
     "does not end in its message",
     {.frames = {FRAME(PING, 0, 0, 0, "")}, .cut = 1}},
    {INVALID, "message of 23 bytes", {.cut = FRAME_SIZE + 16 + 1}},
    {INVALID, "message of 0 bytes", {.cut = FRAME_SIZE + 16 + HEADER_SIZE}},
};

/* In a session with three open calls, before a call of Count: 1, a stream to
 * Sum, whose handler stands still; 2, one from Pour, which does too; 3, of
 * Hang, which is no stream. */
#define WINDOW_SIZE 100000u
static const char large[4 + 60000] = {0x60, (char)0xea};
#define LARGE {DATA, START, 0, 1, large, sizeof large}

static const struct bad frames[] = {
    {INVALID, "second HELLO", ONE(HELLO, 0, 0, 0, CONTEXTS("\4\0\0\0"))},
    {INVALID, "method number 8",
     ONE(METHOD, 0, CHAT + 2, 0, "/probe.v1.Probe/Count")},
    {INVALID, "method number 65535",
     ONE(METHOD, 0, 65535, 0, "/probe.v1.Probe/Count")},
    {INVALID, "call 3 after 3", ONE(CALL, END, COUNT, 3, REQUEST(ZEROS))},
    {INVALID, "call 5 after 3", ONE(CALL, END, COUNT, 5, REQUEST(ZEROS))},
    {INVALID, "method 7 of 7", ONE(CALL, END, CHAT + 1, 4, REQUEST(ZEROS))},
    {INVALID, "longer than announced",
     FRAMES(FRAME(CALL, END, COUNT, 4, REQUEST("\x0a\0\0\0") "ab"),
            FRAME(DATA, 0, 0, 4, "123456789"))},
    {INVALID, "inside of another",
     FRAMES(FRAME(DATA, START, 0, 1, "\5\0\0\0ab"),
            FRAME(DATA, START, 0, 1, "\5\0\0\0ab"))},
    {INVALID, "ends inside", ONE(DATA, START | END, 0, 1, "\5\0\0\0ab")},
    {INVALID, "ends inside",
     FRAMES(FRAME(DATA, START, 0, 1, "\5\0\0\0ab"),
            FRAME(DATA, END, 0, 1, "cd"))},
    {INVALID, "the end",
     FRAMES(FRAME(DATA, END, 0, 1, ""), FRAME(DATA, START, 0, 1, STAND))},
    {INVALID, "the end",
     FRAMES(FRAME(DATA, START | END, 0, 1, STAND), FRAME(DATA, END, 0, 1, ""))},
    {INVALID, "more bytes than it announces",
     ONE(DATA, START, 0, 1, "\2\0\0\0abc")},
    {INVALID, "more bytes than were announced",
     FRAMES(FRAME(DATA, START, 0, 1, "\3\0\0\0ab"),
            FRAME(DATA, 0, 0, 1, "cd"))},
    {INVALID, "more bytes than were announced", ONE(DATA, 0, 0, 1, "ab")},
    {INVALID, "beyond the window", FRAMES(LARGE, LARGE, LARGE)},
    {INVALID, "a window above", ONE(WINDOW, 0, 0, 2, "\xff\xff\xff\xff")},
    /* 2^31 - 1 - 64 Ki, and one more. */
    {INVALID, "a window above",
     FRAMES(FRAME(WINDOW, 0, 0, 2, "\xff\xff\xfe\x7f"),
            FRAME(WINDOW, 0, 0, 2, "\1\0\0\0"))},
    {INVALID, "which has one request", ONE(DATA, START, 0, 2, STAND)},
    {INVALID, "which has one request", ONE(DATA, END, 0, 3, "")},
    {INVALID, "longer than announced", ONE(DATA, 0, 0, 2, "a")},
    {INVALID, "HEADERS frame from the wrong side",
     ONE(HEADERS, 0, 0, 1, ZEROS)},
    {INVALID, "malformed WINDOW", ONE(WINDOW, 0, 0, 2, "abc")},
    {INVALID, "malformed WINDOW", ONE(WINDOW, 0, 0, 0, "d\0\0\0")},
    {INVALID, "malformed DATA", ONE(DATA, START, 0, 1, "abc")},
    /* A stream does not begin with a message, nor with the size of one. */
    {INVALID, "malformed CALL", ONE(CALL, 0, SUM, 4, REQUEST("\2\0\0\0") "ab")},
    {INVALID, "malformed CALL", ONE(CALL, 0, SUM, 4, REQUEST("\2\0\0\0"))},
};

/* -- clients that are cut off ---------------------------------------------- */

/* Handlers that were at work are told, and end. */
static void
check(struct ground *ground)
{
    bed_await(&ground->bed.probe.n_streaming, 0);
    ground_check(ground);
}

/* Send a message, which ends the session. */
static void
tell(struct ground *ground, struct bytes *message, const struct bad *bad)
{
    cr_assert(peer_send(&ground->liar, message));
    expect_goaway(&ground->liar, bad->code, bad->words, bad->words);
    check(ground);
}

#define EACH(bad, table)                                                       \
    const struct bad *bad = table;                                             \
    bad < table + sizeof table / sizeof table[0];                              \
    bad++

/* Open the three calls, and wait until their handlers run. */
static void
open_calls(struct ground *ground)
{
    struct bytes message = peer_message(&ground->liar, 1);

    put_open(&message, 1, SUM, 0);
    put_frame(&message, DATA, START, 0, 1, STAND, sizeof STAND - 1);
    put_call(&message, 2, POUR, 0, "\x0a\2\x18\1", 4);
    put_call(&message, 3, HANG, 0, NULL, 0);
    cr_assert(peer_send(&ground->liar, &message));
    bed_await(&ground->bed.probe.n_standing, 2);
    bed_await(&ground->bed.probe.n_hanging, 1);
}

Test(bad_client, is_told_and_cut_off_before_anything_runs, .timeout = 60)
{
    static const struct rpcrt_server_options options = {.stream_window =
                                                            WINDOW_SIZE};
    struct bytes message;

    GROUND_WITH(ground, "tcp", &options);
    for (EACH(bad, greetings)) {
        peer_connect(&ground.liar, ground.bed.address);
        message = peer_message(&ground.liar, 1);
        put_draft(&message, &bad->draft, 0);
        tell(&ground, &message, bad);
    }
    for (EACH(bad, messages)) {
        peer_open(&ground.liar, ground.bed.address, K);
        message = peer_message(&ground.liar, 1);
        add_count(&message, 1);
        put_draft(&message, &bad->draft, 0);
        tell(&ground, &message, bad);
    }
    for (EACH(bad, frames)) {
        peer_open(&ground.liar, ground.bed.address, K);
        open_calls(&ground);
        message = peer_message(&ground.liar, 1);
        put_draft(&message, &bad->draft, 0);
        add_count(&message, 4);
        tell(&ground, &message, bad);
    }
}

/* One that does not go by itself. */
Test(bad_client, is_cut_off_though_it_stays, .timeout = 60)
{
    struct bytes message;
    int64_t began;

    GROUND(ground, "tcp");
    peer_open(&ground.liar, ground.bed.address, K);
    message = peer_message(&ground.liar, 0);
    add_count(&message, 1);
    cr_assert(peer_send(&ground.liar, &message));
    /* What comes meanwhile is not carried out. */
    message = peer_message(&ground.liar, 1);
    add_count(&message, 1);
    (void)peer_send(&ground.liar, &message);
    began = now_ms();
    cr_assert(peer_ended(&ground.liar));
    cr_assert_lt(now_ms() - began, 5000);
    peer_close(&ground.liar);
    ground_check(&ground);
}

/* -- what ends a call only ------------------------------------------------- */

/* After HELLO; call 1 ends like this, and the session goes on. */
static const struct bad calls[] = {
    {RPCRT_UNIMPLEMENTED, "takes one message, not a stream",
     FRAMES(FRAME(CALL, 0, COUNT, 1, REQUEST(ZEROS)),
            FRAME(DATA, START | END, 0, 1, "\2\0\0\0ab"))},
    {RPCRT_UNIMPLEMENTED, "takes a stream of messages",
     FRAMES(FRAME(CALL, END, SUM, 1, REQUEST(ZEROS)))},
    {RPCRT_RESOURCE_EXHAUSTED, "message of 4294967295 bytes",
     FRAMES(FRAME(CALL, 0, SUM, 1, REQUEST(ZEROS)), FRAME(DATA, START, 0, 1,
                                                          "\xff\xff\xff\xff"
                                                          "ab"))},
    {INVALID, "",
     FRAMES(FRAME(CALL, 0, CHAT, 1, REQUEST(ZEROS)),
            FRAME(DATA, START, 0, 1, "\4\0\0\0\xff\xff\xff\xff"))},
    /* Half a message and nothing more waits for its deadline of 100 ms. */
    {RPCRT_DEADLINE_EXCEEDED, "deadline",
     FRAMES(FRAME(CALL, 0, SUM, 1, "d\0\0\0" ZEROS ZEROS ZEROS),
            FRAME(DATA, START, 0, 1, "\5\0\0\0ab"))},
};

/* What names call 1 when it is over, and calls that never were. */
static const struct draft late =
    FRAMES(FRAME(DATA, 0, 0, 1, "late"), FRAME(DATA, START | END, 0, 1, STAND),
           FRAME(WINDOW, 0, 0, 1, "\xff\xff\xff\xff"),
           FRAME(CANCEL, 0, 0, 1, ""), FRAME(CANCEL, 0, 0, 77, ""),
           FRAME(DATA, 0, 0, 78, "late"), FRAME(PONG, 0, 0, 0, ""));

/* All that does no harm; a call of Echo after it is answered. */
static void
expect_session(struct peer *peer, const char *what)
{
    BYTES_OF(message, peer_message(peer, 1));
    struct frame frame;

    put_draft(&message, &late, 0);
    put_call(&message, 2, ECHO, 0, NULL, 0);
    cr_assert(peer_send(peer, &message));
    cr_assert(peer_await(peer, DATA, 2, &message, &frame), "%s", what);
    cr_assert_eq(frame.flags, START | END);
    peer_close(peer);
}

static void
expect_status(struct peer *peer, const struct bad *bad)
{
    char text[RPCRT_TEXT_SIZE + 1] = "";
    BYTES(message);
    struct frame frame;

    cr_assert(peer_await(peer, STATUS, 1, &message, &frame), "%s", bad->words);
    cr_assert(frame.size >= 16 && frame.size < 16 + sizeof text);
    memcpy(text, frame.payload + 16, frame.size - 16);
    cr_assert_eq((enum rpcrt_code)frame.payload[0], bad->code, "%s", text);
    cr_assert_eq(frame.payload[1], 1u, "origin of %s", text);
    /* No handler has seen what is not implemented. */
    cr_assert_eq(frame.flags, bad->code == RPCRT_UNIMPLEMENTED ? REFUSED : 0,
                 "%s", text);
    cr_assert_not_null(strstr(text, bad->words), "%s: %s", bad->words, text);
}

Test(bad_client, loses_a_call_only, .timeout = 60)
{
    GROUND(ground, "ipc");
    for (EACH(bad, calls)) {
        struct bytes message;

        peer_open(&ground.liar, ground.bed.address, K);
        message = peer_message(&ground.liar, 1);
        put_draft(&message, &bad->draft, 0);
        cr_assert(peer_send(&ground.liar, &message));
        expect_status(&ground.liar, bad);
        expect_session(&ground.liar, bad->words);
        check(&ground);
    }
}

/* The method may stream in the client's .proto, so a WINDOW for a single reply is no
 * breach. */
Test(bad_client, may_grant_a_window_to_a_single_reply, .timeout = 60)
{
    struct bytes message;
    struct frame frame;

    GROUND(ground, "ipc");
    peer_open(&ground.liar, ground.bed.address, K);
    open_calls(&ground);
    message = peer_message(&ground.liar, 1);
    put_window(&message, 1, 100);
    put_window(&message, 3, 100);
    put_call(&message, 4, ECHO, 0, NULL, 0);
    cr_assert(peer_send(&ground.liar, &message));
    cr_assert(peer_await(&ground.liar, DATA, 4, &message, &frame));
    bytes_free(&message);
    peer_close(&ground.liar);
    check(&ground);
}

/* -- cancels --------------------------------------------------------------- */

/* A whole use of Chat. */
static const struct draft chat =
    FRAMES(FRAME(CALL, 0, CHAT, 1, REQUEST(ZEROS)),
           FRAME(DATA, START, 0, 1, "\4\0\0\0\x28\1\x30\x10"),
           FRAME(DATA, START, 0, 1, "\4\0\0\0\x28\1"),
           FRAME(DATA, 0, 0, 1, "\x30\x10"), FRAME(WINDOW, 0, 0, 1, "d\0\0\0"),
           FRAME(DATA, END, 0, 1, ""));
#define CHAT_FRAMES 6u

Test(bad_client, may_cancel_after_each_frame, .timeout = 60)
{
    GROUND(ground, "tcp");
    /* The cancel comes with the frames, or in a message of its own. */
    for (unsigned i = 0; i < 2 * CHAT_FRAMES; i++) {
        struct draft part = chat;
        struct bytes message;

        part.frames[1 + i / 2].type = 0;
        peer_open(&ground.liar, ground.bed.address, K);
        message = peer_message(&ground.liar, 1);
        put_draft(&message, &part, 0);
        if (i % 2 == 0) {
            cr_assert(peer_send(&ground.liar, &message));
            message = peer_message(&ground.liar, 1);
        }
        put_frame(&message, CANCEL, 0, 0, 1, NULL, 0);
        cr_assert(peer_send(&ground.liar, &message));
        expect_session(&ground.liar, "cancel");
        check(&ground);
    }
}

/* -- sessions -------------------------------------------------------------- */

Test(bad_client, reaches_nothing_of_another_session, .timeout = 60)
{
    struct peer owner;
    struct bytes message;
    struct frame frame;

    GROUND(ground, "tcp");
    peer_open(&owner, ground.bed.address, K);
    message = peer_message(&owner, 1);
    put_call(&message, 1, HANG, 0, NULL, 0);
    cr_assert(peer_send(&owner, &message));
    bed_await(&ground.bed.probe.n_hanging, 1);
    /* A client that uses the same number gets a session of its own. */
    peer_connect(&ground.liar, ground.bed.address);
    ground.liar.session = owner.session;
    message = peer_message(&ground.liar, 1);
    put_hello(&message, K, 1000);
    put_method(&message, 0, "/probe.v1.Probe/Echo");
    put_frame(&message, CANCEL, 0, 0, 1, NULL, 0);
    put_call(&message, 1, 0, 0, NULL, 0);
    cr_assert(peer_send(&ground.liar, &message));
    cr_assert(peer_await(&ground.liar, DATA, 1, &message, &frame));
    bytes_free(&message);
    peer_close(&ground.liar);
    cr_assert_eq(atomic_load(&ground.bed.probe.n_cancelled), 0u);
    message = peer_message(&owner, 1);
    put_call(&message, 2, ECHO, 0, NULL, 0);
    cr_assert(peer_send(&owner, &message));
    cr_assert(peer_await(&owner, DATA, 2, &message, &frame));
    bytes_free(&message);
    peer_close(&owner);
    bed_await(&ground.bed.probe.n_cancelled, 1);
    ground_check(&ground);
}

/* Messages wait for a missing one only within session_bytes_max. */
Test(bad_client, that_sends_too_much_after_a_gap_is_cut_off, .timeout = 60)
{
    static const uint8_t request[40000];
    const struct rpcrt_server_options options = {.session_bytes_max = 65536};

    GROUND_WITH(ground, "tcp", &options);
    peer_open(&ground.liar, ground.bed.address, K);
    ground.liar.seq++;
    for (uint64_t call = 2; call <= 3; call++) {
        struct bytes message = peer_message(&ground.liar, 1);

        put_call(&message, call, COUNT, 0, request, sizeof request);
        cr_assert(peer_send(&ground.liar, &message));
    }
    expect_goaway(&ground.liar, RPCRT_RESOURCE_EXHAUSTED, "after a gap",
                  "ahead of a message that is missing");
    ground_check(&ground);
}

Test(bad_client, that_leaves_a_gap_runs_nothing_after_it, .timeout = 60)
{
    struct bytes message;
    struct bytes missing;
    struct frame frame;

    GROUND(ground, "tcp");
    peer_open(&ground.liar, ground.bed.address, K);
    missing = peer_message(&ground.liar, 1);
    message = peer_message(&ground.liar, 1);
    put_call(&message, 2, COUNT, 0, NULL, 0);
    cr_assert(peer_send(&ground.liar, &message));
    for (unsigned i = 0; i < 20; i++) {
        bed_echo(ground.good, 100);
    }
    cr_assert_eq(atomic_load(&ground.bed.probe.n_counted), 0u);
    /* It comes after all, and both are taken in order. */
    put_call(&missing, 1, ECHO, 0, NULL, 0);
    cr_assert(peer_send(&ground.liar, &missing));
    cr_assert(peer_await(&ground.liar, DATA, 2, &message, &frame));
    bytes_free(&message);
    cr_assert_eq(atomic_load(&ground.bed.probe.n_counted), 1u);
    peer_close(&ground.liar);
}
