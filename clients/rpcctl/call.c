/*
 * rpcctl call: make a unary call. Streaming methods are handled in stream.c.
 */
#include "rpcctl/rpcctl.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

static bool defaults;

static int
call_unary(struct cli *cli, const struct rpcctl_method *target,
           const ProtobufCMessage *request)
{
    const ProtobufCMessage *reply = NULL;
    enum rpcrt_code code;
    int exit_code = CLI_EXIT_FAILED;

    if (!rpcctl_connect(cli, &exit_code)) {
        return exit_code;
    }
    rpcctl_log_start(cli, target);
    rpcctl_log_message(target, '>', request);
    rpcctl_interrupt_cancels(cli->call);
    code = rpcrt_call_unary(cli->call, target->method, request, &reply);
    rpcctl_interrupt_cancels(NULL);
    if (code == RPCRT_OK) {
        rpcctl_log_message(target, '<', reply);
    }
    rpcctl_log_end(cli->call);
    if (code != RPCRT_OK) {
        return rpcctl_failed(cli, cli->call);
    }
    return rpcctl_print(cli, reply, target->file,
                        defaults ? RPCCTL_DEFAULTS : 0)
               ? 0
               : CLI_EXIT_FAILED;
}

/* Return true if standard input is a file with unread data, or a pipe that has
 * data or may still get some. Some shells make their pipes of sockets. */
static bool
input_may_have_data(void)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    struct stat status;
    int n_bytes = 0;

    if (fstat(STDIN_FILENO, &status) != 0) {
        return false;
    }
    if (S_ISREG(status.st_mode)) {
        return lseek(STDIN_FILENO, 0, SEEK_CUR) < status.st_size;
    }
    return (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode)) &&
           (poll(&input, 1, 0) == 0 ||
            (ioctl(STDIN_FILENO, FIONREAD, &n_bytes) == 0 && n_bytes > 0));
}

/* If the arguments give a request, the input usually belongs to a shell's
 * "while read" loop, so it gets no warning. */
void
rpcctl_unread_input_warn(const struct cli *cli,
                         const struct rpcrt_method *method)
{
    if (cli->argc == 1 && method->request->n_fields > 0 &&
        (method->flags & RPCRT_METHOD_CLIENT_STREAMING) == 0 &&
        input_may_have_data()) {
        rpcctl_warn(cli, "sending an empty request; write @- to read it from "
                         "standard input, or {} to hide this warning");
    }
}

static int
run_unary(struct cli *cli, const struct rpcctl_method *target, int argc,
          char **argv)
{
    ProtobufCMessage *request = NULL;
    int exit_code = CLI_EXIT_FAILED;

    if (rpcctl_request_read(cli, target, argc, argv, &request, &exit_code)) {
        exit_code = call_unary(cli, target, request);
        protobuf_c_message_free_unpacked(request, NULL);
    }
    return exit_code;
}

static int
run(struct cli *cli)
{
    struct rpcctl_method target = {.types = NULL};
    int exit_code = CLI_EXIT_FAILED;

    if (!rpcctl_method_load(cli, cli->argv[0], &target, &exit_code)) {
        return exit_code;
    }
    rpcctl_unread_input_warn(cli, target.method);
    exit_code = (target.method->flags & RPCCTL_STREAMING) != 0
                    ? rpcctl_stream(cli, &target, defaults, cli->argc - 1,
                                    cli->argv + 1)
                    : run_unary(cli, &target, cli->argc - 1, cli->argv + 1);
    /* Free the channel before the types, because it may still be parsing a late
     * reply. */
    rpcrt_channel_free(cli->channel);
    cli->channel = NULL;
    rpcctl_types_free(target.types);
    return exit_code;
}

static const struct rpcrt__flag flags[] = {
    {"defaults", NULL, "Also print fields that have their default value.",
     RPCRT__FLAG_SWITCH, .target = &defaults}};

static const char help[] =
    "The request is a JSON value, @FILE, @- for standard input, or a list of "
    "items:\n"
    "  name=text  a.b=text  list[]=text  name:=5  name:='{\"a\": [1, 2]}'\n"
    "In items, bytes fields take text; in JSON they take base64: "
    "name:='\"aGk=\"'.\n"
    "The default request is {}. A client stream takes any number of JSON "
    "values, on\n"
    "one line or several, by default from standard input until its end "
    "(Ctrl-D).\n"
    "Streamed replies are printed one per line as they arrive. Ctrl-C "
    "cancels.\n\n"
    "  rpcctl tcp://127.0.0.1:7001 call kv.v1.Kv/Load key=5f2c\n"
    "  rpcctl tcp://127.0.0.1:7001 call Put '{\"key\": \"YQ==\"}' -v\n"
    "  printf '{\"n\":1}\\n"
    "{\"n\":2}\\n"
    "' | rpcctl ipc:///run/x call Sum";

const struct cli_command command_call =
    CLI_COMMAND("call", "METHOD [REQUEST]...", "call a method", .help = help,
                CLI_FLAGS(flags), .run = run, .takes_file = true);
