/*
 * Runs a daemon from listening to exit: signals, health, HTTP pages and
 * graceful shutdown.
 */
#include "common/daemon.h"

#include "common/listen.h"
#include "common/reload.h"
#include "common/systemd.h"
#include "common/tracing.h"

#include <rpcrt/http.h>
#include <rpcrt/reflection.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* State that the signal handler reads. */
static volatile sig_atomic_t starting = 1;
static struct rpcrt_server *volatile serving;

/* Handle SIGTERM and SIGINT. During start-up, exit at once: there is nothing to
 * drain, and start-up may block for a long time. rpcrt_server_stop() is safe
 * here, because it only posts a semaphore and wakes the event loop. */
static void
on_signal(int number)
{
    (void)number;
    if (starting) {
        _exit(EXIT_SUCCESS);
    }
    if (serving != NULL) {
        rpcrt_server_stop(serving);
    }
}

void
common_daemon_init_signals(void)
{
    struct sigaction action;

    memset(&action, 0, sizeof(action));
    (void)sigemptyset(&action.sa_mask);
    action.sa_handler = on_signal;
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGINT, &action, NULL);
    /* Unblock both signals, since a process inherits the signal mask of the
     * thread that started it. */
    (void)sigaddset(&action.sa_mask, SIGTERM);
    (void)sigaddset(&action.sa_mask, SIGINT);
    (void)pthread_sigmask(SIG_UNBLOCK, &action.sa_mask, NULL);
    action.sa_handler = SIG_IGN;
    (void)sigaction(SIGPIPE, &action, NULL);
    /* Exceeding the file size limit should fail the write, like a full disk,
     * instead of killing the process. */
    (void)sigaction(SIGXFSZ, &action, NULL);
    /* Block SIGHUP here and in all threads created later. The thread of
     * common_reload_begin() waits for it. */
    (void)sigemptyset(&action.sa_mask);
    (void)sigaddset(&action.sa_mask, SIGHUP);
    (void)pthread_sigmask(SIG_BLOCK, &action.sa_mask, NULL);
}

/* Add the health service and, unless disabled, reflection. On failure, logs an
 * error and returns false. */
static bool
serve_admin(struct common_daemon *daemon, struct rpcrt_server *server)
{
    bool ok =
        rpcrt_health_new(&daemon->health) == RPCRT_OK &&
        rpcrt_health_serve(server, daemon->health) == RPCRT_OK &&
        (daemon->no_reflection || rpcrt_reflection_serve(server) == RPCRT_OK);

    if (!ok) {
        (void)common_daemon_fail(daemon, "can't serve: no memory");
        return false;
    }
    atomic_store(&daemon->reports_health, true);
    common_daemon_ready(daemon, !atomic_load(&daemon->unready), NULL);
    if (daemon->health_name != NULL) {
        common_daemon_health(daemon, daemon->health_name, false);
    }
    return true;
}

/* Respond with 404 instead of the list of methods, for --no-reflection. */
static void
hide_methods(void *arg, struct rpcrt_http_request *request)
{
    static const char text[] = "The interface is private (--no-reflection).\n";

    (void)arg;
    rpcrt_http_answer(request, 404, "text/plain", text, sizeof(text) - 1);
}

/* Offer the server's methods as MCP tools if --mcp was given. */
static enum rpcrt_code
offer_tools(const struct common_daemon *daemon, struct rpcrt_server *server)
{
    const struct rpcrt_http_tools tools = {.name = daemon->log.program,
                                           .version = rpcrt_version(),
                                           .read_only = daemon->mcp != NULL &&
                                                        daemon->mcp[0] == 'r'};

    return daemon->mcp == NULL ? RPCRT_OK
                               : rpcrt_http_offer_tools(server, &tools);
}

static bool
serve_http(struct common_daemon *daemon, struct rpcrt_server *server)
{
    const struct rpcrt_http_options options = {
        .origins = daemon->origins.items,
        .n_origins = daemon->origins.n_items,
        .threads = (uint32_t)daemon->http_threads};
    size_t i;

    daemon->server = server;
    if (rpcrt_http_enable(server, &options) != RPCRT_OK ||
        common_metrics_serve(daemon) != RPCRT_OK ||
        offer_tools(daemon, server) != RPCRT_OK ||
        (daemon->no_reflection &&
         rpcrt_http_add_page(server, "/rpc", RPCRT_HTTP_LOCAL, hide_methods,
                             NULL) != RPCRT_OK) ||
        (daemon->add_pages != NULL && daemon->add_pages(server) != RPCRT_OK)) {
        (void)common_daemon_fail(daemon, rpcrt_last_error());
        return false;
    }
    for (i = 0; i < daemon->admin_listen.n_items; i++) {
        const char *address = daemon->admin_listen.items[i];

        if (strncmp(address, "http", 4) != 0 &&
            strncmp(address, "unix", 4) != 0) {
            common_log_format(
                &daemon->log, RPCRT_LOG_ERROR,
                "--admin-listen %s: expected http://, https:// or unix:",
                address);
            return false;
        }
    }
    return true;
}

static void
notify_stopping(void *arg)
{
    (void)arg;
    common_systemd_notify("STOPPING=1");
}

/* Print the addresses, notify systemd that the server is ready, and serve until
 * a signal arrives. Returns the exit code. */
static int
serve(struct common_daemon *daemon, struct rpcrt_server *server)
{
    struct common_watchdog *watchdog;
    struct common_error error;
    int exit_code;

    if (!common_daemon_print_addresses(daemon, server)) {
        return common_daemon_fail(daemon, "standard output is closed");
    }
    if (common_watchdog_start(server, &error, &watchdog) != RPCRT_OK) {
        return common_daemon_fail(daemon, error.text);
    }
    common_reload_serve(daemon);
    common_systemd_notify("READY=1");
    exit_code = rpcrt_server_run(server);
    common_reload_serve(NULL);
    common_watchdog_stop(watchdog);
    common_log_text(&daemon->log, RPCRT_LOG_INFO,
                    exit_code == 0 ? "all calls finished"
                                   : "calls were cancelled");
    return exit_code;
}

int
common_daemon_run(struct common_daemon *daemon, struct rpcrt_server *server)
{
    int exit_code;

    if (rpcrt_server_on_shutdown(server, notify_stopping, NULL) != RPCRT_OK) {
        return common_daemon_fail(daemon, rpcrt_last_error());
    }
    if (!serve_admin(daemon, server) || !serve_http(daemon, server) ||
        !common_daemon_listen(daemon, server)) {
        return EXIT_FAILURE;
    }
    if (daemon->listening != NULL &&
        !daemon->listening(daemon->listening_arg, server)) {
        return EXIT_FAILURE;
    }
    serving = server;
    starting = 0;
    exit_code = serve(daemon, server);
    serving = NULL;
    return exit_code;
}

void
common_daemon_free(struct common_daemon *daemon)
{
    common_tracing_end(daemon);
    rpcrt_health_free(daemon->health);
    daemon->health = NULL;
    rpcrt_metrics_free(daemon->metrics);
    daemon->metrics = NULL;
}
