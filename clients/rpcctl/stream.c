/*
 * rpcctl call for streaming methods. Requests are read as a sequence of JSON
 * values, and streamed replies are printed one per line. A sender thread reads
 * and sends the requests while the main thread prints the replies. The end of
 * the call stops the sender.
 */
#include "rpcctl/rpcctl.h"

#include "rpcctl/lines.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct stream {
    struct cli *cli;
    const struct rpcctl_method *target;
    unsigned how; /* the enum rpcctl_how flags for printing replies */
    struct lines lines;
    const char *input; /* the input's name, for error messages */
    pthread_t sender;
    bool has_sender;
    int exit_code; /* non-zero if a request couldn't be read or parsed */
};

/* -- sending --------------------------------------------------------------- */

/* Send a message and free it. Returns false if the call accepts no more
 * messages. */
static bool
send_message(struct stream *stream, ProtobufCMessage *message)
{
    bool sent;

    rpcctl_log_message(stream->target, '>', message);
    sent = rpcrt_call_send(stream->cli->call, message);
    protobuf_c_message_free_unpacked(message, NULL);
    return sent;
}

static void *
send_lines(void *arg)
{
    struct stream *stream = arg;
    const char *text = NULL;
    size_t size = 0;
    bool going = true;

    while (going && lines_next(&stream->lines, &text, &size)) {
        ProtobufCMessage *message = NULL;
        struct rpcctl_position start = {stream->input, stream->lines.number,
                                        stream->lines.offset};

        going = rpcctl_text_read(stream->cli, stream->target, start, text, size,
                                 &message, &stream->exit_code);
        if (going) {
            going = send_message(stream, message);
        } else {
            rpcrt_call_cancel(stream->cli->call);
        }
    }
    if (stream->lines.error != NULL) {
        stream->exit_code =
            cli_fail(stream->cli, "%s: %s", stream->input, stream->lines.error);
        rpcrt_call_cancel(stream->cli->call);
    }
    rpcrt_call_close_send(stream->cli->call);
    return NULL;
}

/* Open the source of a client stream's requests, and return its file
 * descriptor. Returns -1 if the arguments themselves are the requests, or
 * -2 after printing an error. */
static int
input_open(struct stream *stream, int argc, char **argv)
{
    int fd;

    stream->input = "standard input";
    if (argc == 0 || (argc == 1 && (strcmp(argv[0], "@-") == 0 ||
                                    strcmp(argv[0], "-") == 0))) {
        if (isatty(STDIN_FILENO) == 1) {
            (void)fputs("One JSON value after the other; Ctrl-D ends.\n",
                        stderr);
        }
        return STDIN_FILENO;
    }
    if (argc > 1 || argv[0][0] != '@') {
        stream->input = "request";
        return -1;
    }
    stream->input = argv[0] + 1;
    fd = open(stream->input, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        (void)cli_fail(stream->cli, "%s: %s", stream->input, strerror(errno));
        return -2;
    }
    return fd;
}

/* Send the single request that the arguments make up, and close the sending
 * side. Returns false if the request can't be read or parsed. */
static bool
send_arguments(struct stream *stream, int argc, char **argv)
{
    ProtobufCMessage *message = NULL;
    int exit_code = 0;

    if (!rpcctl_request_read(stream->cli, stream->target, argc, argv, &message,
                             &exit_code)) {
        stream->exit_code = exit_code;
        return false;
    }
    (void)send_message(stream, message);
    rpcrt_call_close_send(stream->cli->call);
    return true;
}

/* Start sending the values in `fd`, or in `argument` if `fd` is -1. Returns false
 * after printing the error. */
static bool
sender_start(struct stream *stream, int fd, const char *argument)
{
    struct cli_bytes text;

    if (!lines_init(&stream->lines, fd, RPCCTL_REQUEST_SIZE_MAX)) {
        (void)cli_fail(stream->cli, "%s", strerror(errno));
        return false;
    }
    if (fd < 0) {
        if (!cli_text(stream->cli, argument, RPCCTL_REQUEST_SIZE_MAX, &text)) {
            lines_fini(&stream->lines);
            return false;
        }
        lines_set_text(&stream->lines, (char *)text.data, text.size);
    }
    stream->has_sender =
        pthread_create(&stream->sender, NULL, send_lines, stream) == 0;
    if (!stream->has_sender) {
        lines_fini(&stream->lines);
        (void)cli_fail(stream->cli, "can't start a thread");
    }
    return stream->has_sender;
}

static void
sender_end(struct stream *stream)
{
    if (stream->has_sender) {
        lines_stop(&stream->lines);
        (void)pthread_join(stream->sender, NULL);
        if (stream->lines.fd > STDIN_FILENO) {
            (void)close(stream->lines.fd);
        }
        lines_fini(&stream->lines);
    }
}

/* -- receiving ------------------------------------------------------------- */

/* Print streamed replies until the call ends, or wait for the single reply.
 * Returns false if printing or waiting fails. */
static bool
receive(struct stream *stream)
{
    struct rpcrt_call *call = stream->cli->call;
    const ProtobufCMessage *message = NULL;

    if ((stream->target->method->flags & RPCRT_METHOD_SERVER_STREAMING) == 0) {
        return rpcrt_call_wait_next(call, -1) == RPCRT_OK;
    }
    while (rpcrt_call_next(call, &message)) {
        rpcctl_log_message(stream->target, '<', message);
        if (!rpcctl_print(stream->cli, message, stream->target->file,
                          stream->how | RPCCTL_ONE_LINE)) {
            rpcrt_call_cancel(call);
            return false;
        }
    }
    return true;
}

/* Finish the call, and print its single reply or its error. Returns the exit
 * code. */
static int
finish(struct stream *stream, bool printed)
{
    struct cli *cli = stream->cli;
    bool is_one =
        (stream->target->method->flags & RPCRT_METHOD_SERVER_STREAMING) == 0;
    const ProtobufCMessage *reply = NULL;
    enum rpcrt_code code = rpcrt_call_finish(cli->call, is_one ? &reply : NULL);

    if (code == RPCRT_OK && is_one) {
        rpcctl_log_message(stream->target, '<', reply);
    }
    rpcctl_log_end(cli->call);
    if (stream->exit_code != 0 || !printed) {
        return stream->exit_code != 0 ? stream->exit_code : CLI_EXIT_FAILED;
    }
    if (code != RPCRT_OK) {
        return rpcctl_failed(cli, cli->call);
    }
    return !is_one ||
                   rpcctl_print(cli, reply, stream->target->file, stream->how)
               ? 0
               : CLI_EXIT_FAILED;
}

/* -- running the call ------------------------------------------------------ */

static int
run_from_client(struct stream *stream, int argc, char **argv)
{
    int fd = input_open(stream, argc, argv);
    const char *argument = argc == 1 ? argv[0] : "";
    bool printed = false;

    if (fd == -2) {
        return CLI_EXIT_FAILED;
    }
    rpcrt_call_open(stream->cli->call, stream->target->method, NULL);
    if (fd >= 0 || rpcctl_looks_like_json(argument)
            ? sender_start(stream, fd, argument)
            : send_arguments(stream, argc, argv)) {
        printed = receive(stream);
    } else {
        rpcrt_call_cancel(stream->cli->call);
    }
    sender_end(stream);
    return finish(stream, printed);
}

static int
run_from_server(struct stream *stream, int argc, char **argv)
{
    ProtobufCMessage *request = NULL;
    int exit_code = CLI_EXIT_FAILED;

    if (!rpcctl_request_read(stream->cli, stream->target, argc, argv, &request,
                             &exit_code)) {
        return exit_code;
    }
    rpcctl_log_message(stream->target, '>', request);
    rpcrt_call_open(stream->cli->call, stream->target->method, request);
    protobuf_c_message_free_unpacked(request, NULL);
    return finish(stream, receive(stream));
}

int
rpcctl_stream(struct cli *cli, const struct rpcctl_method *target,
              bool defaults, int argc, char **argv)
{
    struct stream stream = {
        .cli = cli, .target = target, .how = defaults ? RPCCTL_DEFAULTS : 0};
    bool from_client =
        (target->method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0;
    int exit_code = CLI_EXIT_FAILED;

    if (!rpcctl_connect_for(cli, target, &exit_code)) {
        return exit_code;
    }
    rpcrt_call_set_timeout(cli->call, (uint32_t)rpcctl_common.deadline_ms);
    rpcctl_log_start(cli, target);
    rpcctl_interrupt_cancels(cli->call);
    exit_code = from_client ? run_from_client(&stream, argc, argv)
                            : run_from_server(&stream, argc, argv);
    rpcctl_interrupt_cancels(NULL);
    return exit_code;
}
