/*
 * Servers that break the rules of the protocol: the call ends at once with
 * UNAVAILABLE and a reason, never with a wrong reply, and the channel works
 * again as soon as somebody honest answers. What is strange but breaks no rule
 * ends the call alone, as it should.
 */
#include "rpcrt/native/protocol/lies.h"
#include "rpcrt/native/transport/raw.h"

/* What a call of a method is answered, and some words that it ends with. */
struct bad {
    unsigned method;
    const char *words;
    struct draft draft;
};

/* Payloads: the head of STATUS, with code and origin; a message that can't be
 * read, and the beginning of one that is too large. */
#define STATUS_OF(code, text_size) code "\0\0" text_size ZEROS ZEROS
#define NONSENSE "\2\0\0\0\x0a\5"
#define TOO_LARGE "\1\0\x40\0abcd"
#define BAD_METADATA "\1\0\0\0A" /* one entry, whose key is "A" */

/* A window that one message fills. */
#define WINDOW_SIZE 64u
#define LONG_MESSAGE (char[4 + 70 + 1]){"\x46\0\0\0\x0a\x44"}

/* Numbers of calls are counted from the one that is answered. */
static const struct bad breaches[] = {
    {ECHO, "reply for another session", HEAD(IN_SESSION, 7)},
    {ECHO, "impossible sequence number", HEAD(IN_SEQ, 0)},
    {ECHO, "impossible sequence number",
     HEAD(IN_SEQ, 2 + RPCRT_DEFAULT_CONTEXTS)},
    {ECHO, "version 0", HEAD(IN_VERSION, 0)},
    {ECHO, "unknown message flags 0x82", HEAD(IN_FLAGS, 0x82)},
    {ECHO, "does not end in its message", {.cut = 1}},
    {ECHO,
     "message of 0 bytes",
     {.cut = HEADER_SIZE + FRAME_SIZE + sizeof REPLY - 1}},
    {ECHO, "unknown frame type 0", ONE(TYPE_0, 0, 0, 0, "")},
    {ECHO, "unknown frame type 200", ONE(200, 0, 0, 0, "")},
    {ECHO, "CALL frame from the wrong side",
     ONE(CALL, 0, 0, 0, ZEROS ZEROS ZEROS ZEROS)},
    {ECHO, "CANCEL frame from the wrong side", ONE(CANCEL, 0, 0, 0, "")},
    {ECHO, "second HELLO", ONE(HELLO, 0, 0, 0, CONTEXTS("\x10\0\0\0"))},
    {ECHO, "unknown flags 0x43 of DATA frame",
     ONE(DATA, START | END | 0x40, 0, 0, REPLY)},
    {ECHO, "malformed DATA frame of 3 bytes",
     ONE(DATA, START | END, 0, 0, "abc")},
    {ECHO, "reply is longer than announced", ONE(DATA, END, 0, 0, "tofu")},
    {ECHO, "reply is longer than announced", ONE(DATA, START, 0, 0, REPLY "x")},
    {ECHO, "reply is shorter than announced",
     ONE(DATA, START | END, 0, 0, "\6\0\0\0\x0a\4tof")},
    {ECHO, "reply is shorter than announced",
     FRAMES(FRAME(DATA, START, 0, 0, "\6\0\0\0\x0a\4tof"),
            FRAME(DATA, END, 0, 0, ""))},
    {ECHO, "a reply begins inside another",
     FRAMES(FRAME(DATA, START, 0, 0, "\6\0\0\0\x0a\4tof"),
            FRAME(DATA, START | END, 0, 0, REPLY))},
    {ECHO, "status OK inside a reply",
     FRAMES(FRAME(DATA, START, 0, 0, "\6\0\0\0\x0a\4tof"),
            FRAME(STATUS, 0, 0, 0, STATUS_OF("\0\0", ZEROS)))},
    {ECHO, "malformed STATUS frame of 20 bytes",
     ONE(STATUS, 0, 0, 0, STATUS_OF("\5\0", "\5\0\0\0") "abcd")},
    /* The sum of these lengths is 4 in 32 bits. */
    {ECHO, "malformed STATUS frame of 20 bytes",
     ONE(STATUS, 0, 0, 0,
         "\5\0\0\0"
         "\4\0\0\0"
         "\xff\xff\xff\xff"
         "\1\0\0\0"
         "abcd")},
    {ECHO, "bad key",
     ONE(STATUS, 0, 0, 0, "\5\0\1\0" ZEROS "\5\0\0\0" ZEROS BAD_METADATA)},
    {ECHO, "protocol: HEADERS",
     FRAMES(FRAME(HEADERS, 0, 0, 0, ZEROS), FRAME(HEADERS, 0, 0, 0, ZEROS))},
    {ECHO, "WINDOW of a call that sends one message",
     ONE(WINDOW, 0, 0, 0, "\1\0\0\0")},
    /* Streams. */
    {POUR, "begins a message inside of another",
     FRAMES(FRAME(DATA, START, 0, 0, "\6\0\0\0\x0a\4tof"),
            FRAME(DATA, START, 0, 0, REPLY))},
    {POUR, "has more bytes than it announces",
     ONE(DATA, START, 0, 0, REPLY "x")},
    {CHAT, "has more bytes than were announced",
     FRAMES(FRAME(DATA, START, 0, 0, REPLY), FRAME(DATA, 0, 0, 0, "x"))},
    {POUR, "ends inside of a message",
     ONE(DATA, START | END, 0, 0, "\6\0\0\0\x0a\4tof")},
    {CHAT, "status OK inside a reply",
     FRAMES(FRAME(DATA, START, 0, 0, "\6\0\0\0\x0a\4tof"),
            FRAME(STATUS, 0, 0, 0, STATUS_OF("\0\0", ZEROS)))},
    {POUR, "begins a message beyond the window",
     FRAMES(FRAME(DATA, START, 0, 0, LONG_MESSAGE),
            FRAME(DATA, START, 0, 0, REPLY))},
    {POUR, "protocol: HEADERS",
     FRAMES(FRAME(HEADERS, 0, 0, 0, ZEROS), FRAME(HEADERS, 0, 0, 0, ZEROS))},
    {CHAT, "protocol: HEADERS",
     FRAMES(FRAME(DATA, START, 0, 0, REPLY), FRAME(HEADERS, 0, 0, 0, ZEROS))},
    {SUM, "protocol: HEADERS",
     FRAMES(FRAME(DATA, START, 0, 0, REPLY), FRAME(HEADERS, 0, 0, 0, ZEROS))},
    {POUR, "bad key", ONE(HEADERS, 0, 0, 0, "\1\0\0\0" BAD_METADATA)},
    {POUR, "malformed HEADERS frame of 2 bytes", ONE(HEADERS, 0, 0, 0, "\0\0")},
    {POUR, "WINDOW of a call that sends one message",
     ONE(WINDOW, 0, 0, 0, "\1\0\0\0")},
    {SUM, "a window above", ONE(WINDOW, 0, 0, 0, "\xff\xff\xff\x7f")},
    {CHAT, "malformed WINDOW frame of 3 bytes", ONE(WINDOW, 0, 0, 0, "\1\0\0")},
    {SUM, "a reply begins inside another",
     FRAMES(FRAME(DATA, START, 0, 0, "\6\0\0\0\x0a\4tof"),
            FRAME(DATA, START | END, 0, 0, REPLY))},
};

/* Too long to be written down: both begin with the head of a STATUS. */
static char novel[16 + 60000] = "\5\0\0\0\x60\xea\0";
static char details[16 + 4 + RPCRT_DETAILS_SIZE_MAX + 1] =
    "\5\0\0\0\4\0\0\0\0\0\0\0\1\x20\0\0long";

/* Answers that are strange, not wrong: the connection is kept. */
static const struct {
    struct bad answer;
    enum rpcrt_code code;
    enum rpcrt_origin origin;
} oddities[] = {
    {{ECHO, "odd",
      ONE(STATUS, 0, 0, 0, STATUS_OF("\x4d\xc8", "\3\0\0\0") "odd")},
     RPCRT_UNKNOWN,
     RPCRT_ORIGIN_RUNTIME},
    {{ECHO, "no",
      ONE(STATUS, REFUSED, 0, 0, STATUS_OF("\x08\1", "\2\0\0\0") "no")},
     RPCRT_RESOURCE_EXHAUSTED,
     RPCRT_ORIGIN_RUNTIME},
    {{ECHO, "?[31mred",
      ONE(STATUS, 0, 0, 0,
          STATUS_OF("\5\0", "\x0d\0\0\0") "\x1b[31mred\0dead")},
     RPCRT_NOT_FOUND,
     RPCRT_ORIGIN_HANDLER},
    {{ECHO, "\xc3\xa9...", FRAMES({STATUS, 0, 0, 0, novel, sizeof novel})},
     RPCRT_NOT_FOUND,
     RPCRT_ORIGIN_HANDLER},
    {{ECHO, "long", FRAMES({STATUS, 0, 0, 0, details, sizeof details})},
     RPCRT_NOT_FOUND,
     RPCRT_ORIGIN_HANDLER},
    /* A stream, where the client's .proto has one reply. */
    {{ECHO, "Echo: the server sent more than one reply",
      FRAMES(FRAME(DATA, START, 0, 0, REPLY),
             FRAME(DATA, START | END, 0, 0, REPLY))},
     RPCRT_UNIMPLEMENTED,
     RPCRT_ORIGIN_RUNTIME},
    {{SUM, "without a reply", ONE(DATA, END, 0, 0, "")},
     RPCRT_UNIMPLEMENTED,
     RPCRT_ORIGIN_RUNTIME},
    {{ECHO, "without a reply", ONE(STATUS, 0, 0, 0, STATUS_OF("\0\0", ZEROS))},
     RPCRT_UNIMPLEMENTED,
     RPCRT_ORIGIN_RUNTIME},
    /* To calls that nobody has made, and twice. */
    {{ECHO, "ok",
      FRAMES(FRAME(DATA, START | END, 0, 1, REPLY),
             FRAME(STATUS, 0, 0, 2, STATUS_OF("\5\1", "\4\0\0\0") "who?"),
             FRAME(PONG, 0, 0, 0, ""), FRAME(PING, 0, 0, 0, "ping"),
             FRAME(DATA, START | END, 0, 0, REPLY),
             FRAME(DATA, START | END, 0, 0, REPLY))},
     RPCRT_OK,
     RPCRT_ORIGIN_HANDLER},
    {{ECHO, "payload", ONE(DATA, START | END, 0, 0, NONSENSE)},
     RPCRT_INTERNAL,
     RPCRT_ORIGIN_LOCAL},
    {{ECHO, "4194305", ONE(DATA, START, 0, 0, TOO_LARGE)},
     RPCRT_RESOURCE_EXHAUSTED,
     RPCRT_ORIGIN_LOCAL},
    {{ECHO, "half",
      FRAMES(FRAME(DATA, START, 0, 0, "\6\0\0\0\x0a\4to"),
             FRAME(STATUS, 0, 0, 0, STATUS_OF("\x0f\1", "\4\0\0\0") "half"))},
     RPCRT_DATA_LOSS,
     RPCRT_ORIGIN_RUNTIME},
    {{CHAT, "payload",
      FRAMES(FRAME(DATA, START, 0, 0, REPLY),
             FRAME(DATA, START | END, 0, 0, NONSENSE))},
     RPCRT_INTERNAL,
     RPCRT_ORIGIN_LOCAL},
    {{CHAT, "payload",
      FRAMES(FRAME(DATA, START, 0, 0, NONSENSE),
             FRAME(DATA, START, 0, 0, REPLY))},
     RPCRT_INTERNAL,
     RPCRT_ORIGIN_LOCAL},
    {{CHAT, "4194305",
      FRAMES(FRAME(DATA, START, 0, 0, REPLY),
             FRAME(DATA, START, 0, 0, TOO_LARGE))},
     RPCRT_RESOURCE_EXHAUSTED,
     RPCRT_ORIGIN_LOCAL},
};

/* -- who hears them -------------------------------------------------------- */

static enum rpcrt_code
hear_pour(struct rpcrt_call *call)
{
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;

    probe_pour_open(call, &script);
    /* Nobody takes a message: that would open the window again. */
    expect_ok(call, rpcrt_call_wait(call, 5000));
    return probe_pour_finish(call);
}

static enum rpcrt_code
hear_chat(struct rpcrt_call *call)
{
    const Probe__V1__EchoReply *message;

    probe_chat_open(call);
    while (probe_chat_next(call, &message)) {
        cr_assert_eq(message->payload.len, 4);
    }
    return probe_chat_finish(call);
}

static enum rpcrt_code
hear(struct rpcrt_call *call, unsigned method)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    const Probe__V1__SumReply *sum;

    switch (method) {
    case POUR:
        return hear_pour(call);
    case CHAT:
        return hear_chat(call);
    case SUM:
        probe_sum_open(call);
        return probe_sum_finish(call, &sum);
    default:
        return probe_echo(call, &request, &reply);
    }
}

/* A server, and a client that asks it. */
struct scene {
    struct host host;
    _Atomic(const struct draft *) next;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
};

static void
scene_open(struct scene *scene, const struct rpcrt_channel_options *options)
{
    atomic_init(&scene->next, NULL);
    host_open(&scene->host, lie_next, &scene->next);
    scene->channel = bed_channel(scene->host.address, options);
    scene->call = bed_call(scene->channel, 5000);
}

static void
scene_close(struct scene *scene)
{
    rpcrt_call_free(scene->call);
    rpcrt_channel_free(scene->channel);
    host_close(&scene->host);
}

#define SCENE(...) OPEN(scene, __VA_ARGS__)

/* The next call is answered like this, and ends so. */
static void
expect_end(struct scene *scene, const struct bad *bad, enum rpcrt_code code,
           enum rpcrt_origin origin, bool may_have_run)
{
    struct rpcrt_call *call = scene->call;
    enum rpcrt_code ended;

    atomic_store(&scene->next, &bad->draft);
    ended = hear(call, bad->method);
    cr_assert_eq(ended, code, "%s: %s: %s", bad->words, rpcrt_code_name(ended),
                 rpcrt_call_message(call));
    cr_assert_eq(rpcrt_call_origin(call), origin, "%s", bad->words);
    cr_assert_eq(rpcrt_call_may_have_run(call), may_have_run, "%s", bad->words);
    cr_assert_not_null(strstr(rpcrt_call_message(call), bad->words), "%s: %s",
                       bad->words, rpcrt_call_message(call));
}

Test(bad_server, loses_its_connection, .timeout = 60)
{
    static const struct rpcrt_channel_options options = {
        .backoff_ms_min = 1, .backoff_ms_max = 2, .stream_window = WINDOW_SIZE};
    struct scene scene;

    scene_open(&scene, &options);
    expect_tofu(scene.call, "nothing");
    for (unsigned i = 0; i < sizeof breaches / sizeof breaches[0]; i++) {
        expect_end(&scene, &breaches[i], RPCRT_UNAVAILABLE,
                   RPCRT_ORIGIN_TRANSPORT, true);
        cr_assert_not_null(
            strstr(rpcrt_call_message(scene.call), scene.host.address), "%s",
            rpcrt_call_message(scene.call));
        expect_tofu(scene.call, breaches[i].words);
        cr_assert_eq(atomic_load(&scene.host.n_connections), i + 2);
    }
    scene_close(&scene);
    raw_assert_no_leaks();
}

Test(bad_server, may_answer_strangely, .timeout = 60)
{
    size_t size;

    memset(novel + 16, 'a', sizeof novel - 16);
    /* A character of two bytes where a text is cut. */
    for (size_t i = 16 + 401; i + 1 < sizeof novel; i += 2) {
        memcpy(novel + i, "\xc3\xa9", 2);
    }
    SCENE(scene, NULL);
    for (size_t i = 0; i < sizeof oddities / sizeof oddities[0]; i++) {
        /* Only what is refused has not run. */
        expect_end(&scene, &oddities[i].answer, oddities[i].code,
                   oddities[i].origin,
                   oddities[i].answer.draft.frames[0].flags != REFUSED);
        cr_assert_lt(strlen(rpcrt_call_message(scene.call)), RPCRT_TEXT_SIZE);
        cr_assert_null(rpcrt_call_details(scene.call, &size));
        cr_assert_eq(size, 0);
        expect_tofu(scene.call, oddities[i].answer.words);
        cr_assert_eq(atomic_load(&scene.host.n_connections), 1u);
    }
}

/* A call that comes right after, in the pause before the next attempt, must
 * not inherit the code of what went wrong. */
Test(bad_server, makes_the_next_call_unavailable_too, .timeout = 60)
{
    static const struct rpcrt_channel_options options = {
        .backoff_ms_min = 5000, .backoff_ms_max = 5000};
    static const struct draft lie = ONE(DATA, START | END, 0, 0, "abc");

    SCENE(scene, &options);
    atomic_store(&scene.next, &lie);
    for (unsigned i = 0; i < 3; i++) {
        expect_code(scene.call, RPCRT_UNAVAILABLE, hear(scene.call, ECHO));
        cr_assert_eq(rpcrt_call_origin(scene.call), RPCRT_ORIGIN_TRANSPORT);
        cr_assert_eq(rpcrt_call_may_have_run(scene.call), i == 0);
    }
}

/* -- the beginning --------------------------------------------------------- */

static void
speak_http(struct host *host, int fd)
{
    (void)host;
    raw_write(fd, "HTTP/1.1 400 Bad Request\r\n\r\n", 28);
    (void)raw_ended(fd);
}

Test(bad_server, that_speaks_something_else_is_told, .timeout = 60)
{
    char text[256];

    HOST(host, speak_http, NULL);
    (void)snprintf(text, sizeof text,
                   "connect %s: the peer does not speak this protocol; it may "
                   "want TLS (tls+tcp://), or speak gRPC (grpc://)",
                   host.address);
    CHANNEL(channel, host.address, NULL);
    CALL(call, channel);
    expect_code(call, RPCRT_UNAVAILABLE, hear(call, ECHO));
    cr_assert_str_eq(rpcrt_call_message(call), text);
}

/* Takes the call that came with the client's HELLO, and is gone. */
static void
leave_early(struct host *host, int fd)
{
    struct bytes message;
    struct frame frame;
    uint32_t request;

    if (host_shake(fd) && host_receive(host, fd, &request, &message)) {
        atomic_fetch_add((atomic_uint *)host->arg,
                         find_frame(&message, CALL, 1, &frame));
        bytes_free(&message);
    }
}

Test(bad_server, that_leaves_before_hello_is_asked_again, .timeout = 60)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    atomic_uint n_early = 0;

    HOST(host, leave_early, &n_early);
    CHANNEL(channel, host.address, NULL);
    CALL(call, channel);
    expect_code(call, RPCRT_UNAVAILABLE, probe_look(call, &request, &reply));
    cr_assert(rpcrt_call_may_have_run(call));
    rpcrt_call_set_wait_for_ready(call, true);
    probe_look_start(call, &request, NULL, NULL);
    bed_await(&n_early, 2);
}

Test(bad_server, is_shown_no_token_before_it_has_greeted, .timeout = 60)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    atomic_uint n_early = 0;

    HOST(host, leave_early, &n_early);
    CHANNEL(channel, host.address, NULL);
    CALL(call, channel);
    cr_assert_eq(
        rpcrt_call_set_metadata_text(call, "authorization", "Bearer secret"),
        RPCRT_OK);
    expect_code(call, RPCRT_UNAVAILABLE, probe_look(call, &request, &reply));
    cr_assert_not(rpcrt_call_may_have_run(call));
    cr_assert_eq(atomic_load(&n_early), 0);
}

/* Instead of HELLO with up to 16 contexts, and words that the call ends with.
 */
static const struct bad greetings[] = {
    {ECHO, "contexts", ONE(HELLO, 0, 0, 0, CONTEXTS("\1\0\0\0"))},
    {ECHO, "contexts", ONE(HELLO, 0, 0, 0, CONTEXTS("\x11\0\0\0"))},
    {ECHO, "HELLO", ONE(DATA, START | END, 0, 1, REPLY)},
    {ECHO, "HELLO", ONE(HELLO, 0, 0, 0, "hello")},
    {ECHO, "HELLO",
     FRAMES(FRAME(HELLO, 0, 0, 0, CONTEXTS("\x10\0\0\0")),
            FRAME(HELLO, 0, 0, 0, CONTEXTS("\x10\0\0\0")))},
    {ECHO, "too tired", ONE(GOAWAY, 0, RPCRT_UNAVAILABLE, 0, "too tired")},
    {ECHO, "who are you?",
     ONE(GOAWAY, 0, RPCRT_PERMISSION_DENIED, 0, "who are you?")},
};

static void
greet(struct host *host, int fd)
{
    _Atomic(const struct draft *) *greeting = host->arg;
    struct bytes message;
    struct bytes reply = {0};
    uint32_t request;

    if (host_shake(fd) && host_receive(host, fd, &request, &message)) {
        put_header(&reply, 0, bytes_number(message.data + 8, 8), 0);
        put_draft(&reply, atomic_load(greeting), 0);
        bytes_free(&message);
        (void)host_reply(fd, request, &reply);
        host_hold(host, fd);
    }
}

Test(bad_server, must_begin_with_a_proper_hello, .timeout = 60)
{
    /* Nobody waits for that: the test would not end in time. */
    static const struct rpcrt_channel_options options = {.connect_timeout_ms =
                                                             600000};
    _Atomic(const struct draft *) greeting;

    atomic_init(&greeting, NULL);
    HOST(host, greet, &greeting);
    for (size_t i = 0; i < sizeof greetings / sizeof greetings[0]; i++) {
        const struct bad *bad = &greetings[i];

        atomic_store(&greeting, &bad->draft);
        CHANNEL(channel, host.address, &options);
        CALL(call, channel);
        expect_code(call, RPCRT_UNAVAILABLE, hear(call, ECHO));
        cr_assert_not(rpcrt_call_may_have_run(call), "%s", bad->words);
        cr_assert_not_null(strstr(rpcrt_call_message(call), bad->words),
                           "%s: %s", bad->words, rpcrt_call_message(call));
    }
}
