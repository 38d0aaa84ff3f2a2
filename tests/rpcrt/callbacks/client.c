/*
 * Reaches a channel's callbacks: starts one call, and gets it into the situation.
 */
#include "actors/box.pb-c.h"
#include "trial.h"

#include <poll.h>
#include <rpcrt/json.h>

/* The call, even after the action has freed it. */
static struct rpcrt_call *subject;

/* -- callbacks ------------------------------------------------------------- */

static void
on_done(struct rpcrt_call *call, void *arg)
{
    (void)arg;
    if (trial.place->hook == ON_MESSAGE) { /* The take runs that hook. */
        (void)!plain_say_take(call, NULL);
    }
    at(ON_DONE);
}

static void
on_ready(struct rpcrt_call *call, void *arg)
{
    (void)call, (void)arg;
    at(ON_READY);
}

static void
on_event(struct rpcrt_call *call, void *arg)
{
    (void)call, (void)arg;
    at(ON_EVENT);
}

static enum rpcrt_code
on_begin(void *arg, struct rpcrt_call *call, const char *method)
{
    (void)arg, (void)call, (void)method;
    at(ON_BEGIN);
    return RPCRT_OK;
}

static void
on_end(void *arg, struct rpcrt_call *call, const char *method)
{
    (void)arg, (void)call, (void)method;
    at(ON_END);
}

static void
on_message(void *arg, struct rpcrt_call *call, const char *method,
           const ProtobufCMessage *message, bool is_reply)
{
    (void)arg, (void)call, (void)method, (void)message;
    if (is_reply) {
        at(ON_MESSAGE);
    }
}

static const struct rpcrt_file *
on_find_type(void *arg, const char *name)
{
    (void)arg, (void)name;
    at(ON_FIND_TYPE);
    return NULL;
}

static void
on_json_warning(void *arg, const char *warning)
{
    (void)arg, (void)warning;
    at(ON_JSON_WARNING);
}

static int
on_connect(void *arg, const char *host, const char *port, int stop_fd)
{
    (void)arg, (void)host, (void)stop_fd;
    at(ON_CONNECT);
    return dial(port);
}

static int
on_prepare(void *arg, int fd, const struct sockaddr *peer, size_t size)
{
    (void)arg, (void)fd, (void)peer, (void)size;
    at(ON_PREPARE);
    return 0;
}

/* -- the case -------------------------------------------------------------- */

static void
open_channel(void)
{
    static struct rpcrt_tracer tracer = {.fn = on_span};
    static struct rpcrt_logger logger = {.fn = on_log_line,
                                         .level = RPCRT_LOG_DEBUG};
    static const struct rpcrt_json_hooks json = {.find_type = on_find_type,
                                                 .warn = on_json_warning};
    const struct rpcrt_client_interceptor chain[] = {
        {on_begin, on_end, NULL},
        rpcrt_tracer_client(&tracer),
        rpcrt_logger_client(&logger)};
    struct rpcrt_channel_options options = channel_options(own.address);

    options.connect_socket =
        trial.place->hook == ON_CONNECT ? on_connect : NULL;
    options.prepare_socket =
        trial.place->hook == ON_PREPARE ? on_prepare : NULL;
    MUST(rpcrt_channel_new(own.address, &options, &own.channel));
    for (size_t i = 0; i < COUNT(chain); i++) {
        MUST(rpcrt_channel_add_interceptor(own.channel, &chain[i]));
    }
    MUST(rpcrt_channel_on_message(own.channel, on_message, NULL));
    MUST(rpcrt_channel_set_json_hooks(own.channel, &json));
    if (options.connect_socket == NULL && options.prepare_socket == NULL &&
        trial.situation != REFUSED) {
        round_trip(own.channel, 0);
    }
}

/* Expect a reply type that lacks the server's field, so that the parser warns. */
static void
start_as_older_client(void)
{
    static const struct rpcrt_method older = {
        .path = "/test.callbacks.Plain/Say",
        .request = &test__callbacks__text__descriptor,
        .reply = &test__box__label__descriptor};

    rpcrt_call_start(subject, &older, &text("any")->base, on_done, NULL);
}

static void
start_call(void)
{
    const enum hook hook = trial.place->hook;
    const Test__Callbacks__Text *request = text(is_in(LOST) ? "hold" : "hi");

    if (hook == ON_FIND_TYPE) {
        plain_say_start(subject, text("any"), on_done, NULL);
    } else if (hook == ON_JSON_WARNING) {
        start_as_older_client();
    } else if (hook == ON_EVENT) {
        rpcrt_call_on_event(subject, on_event, NULL);
        plain_watch_open(subject, request);
    } else if (hook == ON_READY) {
        MUST(rpcrt_queue_new(&own.queue));
        rpcrt_call_on_ready(subject, on_ready, NULL);
        plain_say_start(subject, request, rpcrt_queue_done, own.queue);
    } else {
        plain_say_start(subject, request, on_done, NULL);
    }
}

static void
make_trouble(void)
{
    kill_peer();
    trouble_has_begun();
    rpcrt_server_free(take_doomed_server());
    if (is_in(BIT(SHUTDOWN) | BIT(SHUTDOWN_MEANWHILE))) {
        FREE(channel, own.channel);
    } else if (trial.situation == CANCELLED) {
        rpcrt_call_cancel(subject);
    }
}

static void
dispatch_queue(void)
{
    struct pollfd ready = {.events = POLLIN};

    MUST(rpcrt_queue_fd(own.queue, &ready.fd));
    while (poll(&ready, 1, -1) != 1) {
    }
    (void)rpcrt_queue_dispatch_for(own.queue, 0);
}

void
client_reach(void)
{
    choose_server();
    actions_prepare();
    open_channel();
    subject = own.call = new_call(own.channel);
    if (trial.situation == TIMEOUT) {
        rpcrt_call_set_timeout(subject, 50);
    }
    if (is_in(LOST) && trial.situation != TIMEOUT) {
        start_call();
        round_trip(own.channel, 0); /* Let the call reach the server. */
        arm();
    } else {
        arm();
        start_call();
    }
    await_callback();
    make_trouble();
    if (own.queue != NULL) {
        dispatch_queue();
    }
    await_action();
}
