/*
 * The program rpcproxy: its flags, and the control service that it runs beside
 * the proxy.
 */
#include "lib/cli.h"

#include "proxy/v1/proxy.server.h"
#include "rpcproxy/proxy.h"

#include <rpcrt/reflection.h>
#include <rpcrt/server.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

/* -- the service proxy.v1.Proxy -------------------------------------------- */

/* Copy a direction's faults from a request, if present. The protobuf base is
 * cleared, because its unknown fields belong to the request. */
static void
faults_copy(const Proxy__V1__WayFaults *from, Proxy__V1__WayFaults *ret_faults)
{
    if (from != NULL) {
        *ret_faults = *from;
        memset(&ret_faults->base, 0, sizeof(ret_faults->base));
    }
}

/* Copy a message struct whose descriptor isn't set into the context's memory,
 * and set the descriptor to `type`. Returns NULL if out of memory. */
static void *
message_from_struct(struct rpcrt_ctx *ctx,
                    const ProtobufCMessageDescriptor *type, const void *numbers)
{
    ProtobufCMessage *message = rpcrt_ctx_alloc(ctx, type->sizeof_message);

    if (message != NULL) {
        memcpy(message, numbers, type->sizeof_message);
        message->descriptor = type;
    }
    return message;
}

static enum rpcrt_code
set_faults(void *self, struct rpcrt_ctx *ctx,
           const Proxy__V1__SetFaultsRequest *request,
           Proxy__V1__SetFaultsReply *reply)
{
    const Proxy__V1__Faults *faults = request->faults;
    struct proxy_plan plan = {.half_open = faults != NULL && faults->half_open};
    struct proxy_error error;
    enum rpcrt_code code;

    (void)reply;
    if (faults != NULL) {
        faults_copy(faults->up, &plan.faults[PROXY_UP]);
        faults_copy(faults->down, &plan.faults[PROXY_DOWN]);
    }
    code = proxy_set_plan(self, &plan, &error);
    return code == RPCRT_OK ? RPCRT_OK
                            : rpcrt_ctx_fail(ctx, code, "%s", error.text);
}

static enum rpcrt_code
get_faults(void *self, struct rpcrt_ctx *ctx,
           const Proxy__V1__GetFaultsRequest *request,
           Proxy__V1__GetFaultsReply *reply)
{
    Proxy__V1__Faults *faults = rpcrt_ctx_alloc(ctx, sizeof(*faults));
    struct proxy_plan plan;

    (void)request;
    if (faults == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    proxy_get_plan(self, &plan);
    proxy__v1__faults__init(faults);
    faults->half_open = plan.half_open;
    faults->up = message_from_struct(ctx, &proxy__v1__way_faults__descriptor,
                                     &plan.faults[PROXY_UP]);
    faults->down = message_from_struct(ctx, &proxy__v1__way_faults__descriptor,
                                       &plan.faults[PROXY_DOWN]);
    reply->faults = faults;
    return faults->up == NULL || faults->down == NULL ? rpcrt_ctx_no_memory(ctx)
                                                      : RPCRT_OK;
}

static enum rpcrt_code
get_stats(void *self, struct rpcrt_ctx *ctx,
          const Proxy__V1__GetStatsRequest *request,
          Proxy__V1__GetStatsReply *reply)
{
    struct proxy_stats stats;

    (void)request;
    proxy_get_stats(self, &stats);
    reply->connections = stats.connections;
    reply->unreachable = stats.unreachable;
    reply->reset = stats.reset;
    reply->open = stats.open;
    reply->up = message_from_struct(ctx, &proxy__v1__way_stats__descriptor,
                                    &stats.ways[PROXY_UP]);
    reply->down = message_from_struct(ctx, &proxy__v1__way_stats__descriptor,
                                      &stats.ways[PROXY_DOWN]);
    return reply->up == NULL || reply->down == NULL ? rpcrt_ctx_no_memory(ctx)
                                                    : RPCRT_OK;
}

static enum rpcrt_code
reset(void *self, struct rpcrt_ctx *ctx, const Proxy__V1__ResetRequest *request,
      Proxy__V1__ResetReply *reply)
{
    (void)ctx;
    reply->connections = proxy_reset(self, request->gently != 0);
    return RPCRT_OK;
}

/* Add the control service to a server; the proxy must outlive the server.
 * Returns the result of proxy_control_serve(). */
static enum rpcrt_code
control_offer(struct rpcrt_server *server, struct proxy *proxy)
{
    static const struct proxy_control_service service = {
        .set_faults = set_faults,
        .get_faults = get_faults,
        .get_stats = get_stats,
        .reset = reset,
    };

    return proxy_control_serve(server, &service, proxy);
}

/* -- the program ----------------------------------------------------------- */

#define DRAIN_MS 1000u

static struct {
    const char *listen;
    const char *target;
    const char *control;
    uint64_t seed;
    bool half_open;
    struct rpcrt__flag_list
        faults[PROXY_DIRECTIONS + 1]; /* the values of --up, --down and, last,
                                         --both */
} options;

/* -- faults ---------------------------------------------------------------- */

static bool
faults_read(const struct rpcrt__flag_list *words, Proxy__V1__WayFaults *faults,
            struct proxy_error *ret_error)
{
    size_t i;

    for (i = 0; i < words->n_items; i++) {
        if (proxy_faults_read(faults, words->items[i], ret_error) != RPCRT_OK) {
            return false;
        }
    }
    return true;
}

/* Build the plan from the flags; --up and --down override --both. Returns false
 * if a fault is invalid. */
static bool
plan_read(struct proxy_plan *ret_plan, struct proxy_error *ret_error)
{
    struct proxy_plan plan = {.half_open = options.half_open};
    unsigned direction;

    for (direction = 0; direction < PROXY_DIRECTIONS; direction++) {
        if (!faults_read(&options.faults[PROXY_DIRECTIONS],
                         &plan.faults[direction], ret_error) ||
            !faults_read(&options.faults[direction], &plan.faults[direction],
                         ret_error)) {
            return false;
        }
    }
    *ret_plan = plan;
    return true;
}

/* Write the --help text that lists the faults. */
static void
faults_describe(char *text, size_t size)
{
    const struct proxy_fault_name *name;
    FILE *out = fmemopen(text, size, "w");

    if (out == NULL) {
        return;
    }
    (void)fputs("FAULTS is a comma-separated list of NAME=NUMBER:\n", out);
    for (name = proxy_fault_names; name->name != NULL; name++) {
        (void)fprintf(out, "  %-22s %s\n", name->name, name->help);
    }
    (void)fputs(
        "Message faults apply only to nng messages over TCP without TLS.", out);
    (void)fclose(out);
}

/* -- serving --------------------------------------------------------------- */

/* Start the proxy as the flags specify. Returns 0 or the exit code. */
static int
proxy_open(const struct cli *cli, struct proxy **ret_proxy)
{
    struct proxy_options plan = {.listen = options.listen,
                                 .target = options.target,
                                 .seed = options.seed};
    struct proxy_error error;

    if (options.listen == NULL || options.target == NULL) {
        return cli_usage(cli, "--listen and --target are required; see --help");
    }
    if (!plan_read(&plan.plan, &error) ||
        proxy_start(&plan, &error, ret_proxy) != RPCRT_OK) {
        return error.code == RPCRT_INVALID_ARGUMENT
                   ? cli_usage(cli, "%s", error.text)
                   : cli_fail(cli, "%s", error.text);
    }
    return 0;
}

/* Print the control server's warnings and errors. */
static void
log_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    if (level <= RPCRT_LOG_WARNING) {
        (void)cli_fail(arg, "%s", line);
    }
}

static bool
controls_open(struct rpcrt_server *server, struct proxy *proxy)
{
    return control_offer(server, proxy) == RPCRT_OK &&
           rpcrt_reflection_serve(server) == RPCRT_OK &&
           (options.control == NULL ||
            rpcrt_server_listen(server, options.control, NULL) == RPCRT_OK);
}

/* Print and flush the listening addresses, because a script that starts the
 * program may wait for them. Returns false if the flush fails. */
static bool
addresses_print(const struct rpcrt_server *server, const struct proxy *proxy)
{
    const char *control = rpcrt_server_address(server, 0);

    (void)printf("rpcproxy: listening on %s\n", proxy_address(proxy));
    if (control != NULL) {
        (void)printf("rpcproxy: control on %s\n", control);
    }
    return fflush(stdout) == 0;
}

/* The server that the signal handler stops, or NULL. */
static struct rpcrt_server *volatile serving;

static void
on_signal(int number)
{
    (void)number;
    if (serving != NULL) {
        rpcrt_server_stop(serving);
    }
}

/* Handle SIGTERM and SIGINT now, because a client that can already connect may
 * stop the program before rpcrt_server_run() installs its own handlers. */
static void
take_signals(struct rpcrt_server *server)
{
    const struct sigaction action = {.sa_handler = on_signal,
                                     .sa_flags = SA_RESTART};

    serving = server;
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGINT, &action, NULL);
}

static int
serve(const struct cli *cli, struct rpcrt_server *server, struct proxy *proxy)
{
    int exit_code;

    take_signals(server);
    if (!controls_open(server, proxy)) {
        exit_code = cli_fail(cli, "%s", rpcrt_last_error());
    } else if (!addresses_print(server, proxy)) {
        exit_code = cli_fail(cli, "standard output is closed");
    } else {
        exit_code = rpcrt_server_run(server);
    }
    serving = NULL;
    return exit_code;
}

static int
run(struct cli *cli)
{
    const struct rpcrt_server_options server_options = {
        .drain_timeout_ms = DRAIN_MS, .log = log_line, .log_arg = cli};
    struct rpcrt_server *server = NULL;
    struct proxy *proxy = NULL;
    int exit_code = proxy_open(cli, &proxy);

    if (exit_code != 0) {
        return exit_code;
    }
    exit_code = rpcrt_server_new(&server_options, &server) == RPCRT_OK
                    ? serve(cli, server, proxy)
                    : cli_fail(cli, "%s", rpcrt_last_error());
    rpcrt_server_free(server);
    proxy_stop(proxy);
    return exit_code;
}

/* -- the command line ------------------------------------------------------ */

static const struct rpcrt__flag flags[] = {
    {"listen", "ADDRESS",
     "Listen on tcp://HOST:PORT (port 0: any free port)\n"
     "or ipc://PATH.",
     RPCRT__FLAG_TEXT, .target = &options.listen},
    {"target", "ADDRESS",
     "Forward to the server at tcp://HOST:PORT or ipc://PATH.",
     RPCRT__FLAG_TEXT, .target = &options.target},
    {"control", "ADDRESS",
     "Serve proxy.v1.Proxy at ipc://PATH or tcp://HOST:PORT.\n"
     "                       Anyone who can connect can change the faults.",
     RPCRT__FLAG_TEXT, .target = &options.control},
    {"seed", "N",
     "Seed the random faults (0). The same seed and traffic\n"
     "                       give the same faults.",
     RPCRT__FLAG_NUMBER, .target = &options.seed},
    {"both", "FAULTS", "Inject faults in both directions; can be repeated.",
     RPCRT__FLAG_LIST, .target = &options.faults[PROXY_DIRECTIONS]},
    {"up", "FAULTS", "Inject faults from client to server.", RPCRT__FLAG_LIST,
     .target = &options.faults[PROXY_UP]},
    {"down", "FAULTS", "Inject faults from server to client.", RPCRT__FLAG_LIST,
     .target = &options.faults[PROXY_DOWN]},
    {"half-open", NULL,
     "When one side closes its connection, keep the other open.",
     RPCRT__FLAG_SWITCH, .target = &options.half_open}};

int
main(int argc, char **argv)
{
    char help[2048] = "";
    const struct cli_command command = {.name = "",
                                        .arguments = "",
                                        .help = help,
                                        .flags = flags,
                                        .n_flags =
                                            sizeof(flags) / sizeof(flags[0]),
                                        .run = run};
    struct cli cli = {
        .program = "rpcproxy",
        .summary = "simulate a bad network between a TCP client and server",
        .examples = "  rpcproxy --listen ipc://slow.socket --target "
                    "ipc://kv.socket \\\n"
                    "      --both latency-ms=50,jitter-ms=20",
        .only = &command};

    faults_describe(help, sizeof(help));
    return cli_main(&cli, argc, argv);
}
