#include "common/daemon.h"

#include "common/client_address.h"
#include "common/listen.h"
#include "common/process.h"
#include "common/reload.h"
#include "common/client_limits.h"
#include "common/store.h"
#include "common/strict.h"
#include "common/systemd.h"
#include "common/tracing.h"
#include "text/build.h"
#include "text/lines.h"

#include <errno.h>
#include <fcntl.h>
#include <rpcrt/channel.h>
#include <rpcrt/http.h>
#include <rpcrt/reflection.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define EXIT_USAGE 2
/* Descriptors beside those of connections, as the library counts them. */
#define FILES_KEPT 128u
#define DRAIN_MS_DEFAULT 10000u
#define QUEUE_MS_DEFAULT 100u
#define QUEUE_INTERVAL_MS 1000u
/* A store that is started again, or elects a leader, is away for less. */
#define STORE_SILENT_MS 3000u

/* For the signal handler. */
static volatile sig_atomic_t starting = 1;
static struct rpcrt_server *volatile serving;

/* Before it serves a program has nothing to end, and may wait long for what it
 * needs. rpcrt_server_stop() only writes to a pipe. */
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

static void
take_signals(void)
{
    struct sigaction action;

    memset(&action, 0, sizeof(action));
    (void)sigemptyset(&action.sa_mask);
    action.sa_handler = on_signal;
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGINT, &action, NULL);
    /* A process inherits the mask of the thread that started it. */
    (void)sigaddset(&action.sa_mask, SIGTERM);
    (void)sigaddset(&action.sa_mask, SIGINT);
    (void)pthread_sigmask(SIG_UNBLOCK, &action.sa_mask, NULL);
    action.sa_handler = SIG_IGN;
    (void)sigaction(SIGPIPE, &action, NULL);
    /* A file that may not grow is a full disk, not the end. */
    (void)sigaction(SIGXFSZ, &action, NULL);
    /* Taken by common_reload_begin(); all threads that are made from here on leave it
     * alone. */
    (void)sigemptyset(&action.sa_mask);
    (void)sigaddset(&action.sa_mask, SIGHUP);
    (void)pthread_sigmask(SIG_BLOCK, &action.sa_mask, NULL);
}

/* -- standard files -------------------------------------------------------- */

/* A pipe or a terminal may have other users, who want to wait: the flag is set
 * for an opening of our own. */
static void
error_never_waits(void)
{
    struct stat about;
    int fd;

    if (fstat(STDERR_FILENO, &about) != 0 ||
        !(S_ISFIFO(about.st_mode) || S_ISCHR(about.st_mode))) {
        return;
    }
    fd = open("/proc/self/fd/2", O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY);
    if (fd >= 0) {
        (void)dup2(fd, STDERR_FILENO);
        (void)close(fd);
    }
}

bool
common_standard_files_hold(void)
{
    int fd;

    do {
        fd = open("/dev/null", O_RDWR);
    } while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd < 0) {
        return false;
    }
    (void)close(fd);
    error_never_waits();
    return true;
}

/* -- the start ------------------------------------------------------------- */

void
common_daemon_init(struct common_daemon *daemon, const char *program)
{
    *daemon = (struct common_daemon){
        .log = {.program = program,
                .fd = STDERR_FILENO,
                .level = RPCRT_LOG_INFO},
        .log_level = "info",
        .connections = RPCRT_DEFAULT_SESSIONS_MAX,
        .drain_ms = DRAIN_MS_DEFAULT,
        .queue_ms = QUEUE_MS_DEFAULT,
    };
}

int
common_daemon_fail(const struct common_daemon *daemon, const char *text)
{
    common_log_text(&daemon->log, RPCRT_LOG_ERROR, text);
    return EXIT_FAILURE;
}

int
common_daemon_usage(const struct common_daemon *daemon, const char *text)
{
    (void)fprintf(stderr, "%s: %s\n", daemon->log.program, text);
    return EXIT_USAGE;
}

/* Answer --help or --version; returns the exit code. */
static int
print_about(const struct common_program *program, bool help)
{
    char build[RPCRT__BUILD_SIZE];

    if (help) {
        common_flags_help(program, stdout);
    } else {
        rpcrt__text_build(build);
        (void)printf("%s %s (build %s)\n", program->name, rpcrt_version(),
                     build);
    }
    return fflush(stdout) != 0 || ferror(stdout) ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* A connection takes a descriptor. The soft limit is often 1024 for the sake of
 * programs that use select(). */
static void
raise_file_limit(void)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
}

static void
log_few_files(const struct common_daemon *daemon)
{
    unsigned long long needed = daemon->connections + FILES_KEPT;
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < needed) {
        common_log_format(&daemon->log, RPCRT_LOG_WARNING,
                          "the process may open %llu files, and --connections "
                          "%llu needs %llu: raise ulimit -n (systemd: "
                          "LimitNOFILE), or lower --connections",
                          (unsigned long long)files.rlim_cur,
                          (unsigned long long)daemon->connections, needed);
    }
}

enum rpcrt_code
common_daemon_log_level(const struct common_daemon *daemon,
                        struct common_error *ret_error,
                        enum rpcrt_log_level *ret_level)
{
    const char *path = daemon->log_level_file;
    struct rpcrt__lines lines = {.file = NULL};
    char line[64] = "";
    const char *name = daemon->log_level;

    if (path != NULL) {
        lines.file = fopen(path, "re");
        if (lines.file == NULL) {
            return common_error_errno(ret_error, RPCRT_FAILED_PRECONDITION,
                                      errno, "open %s", path);
        }
        (void)rpcrt__lines_next(&lines, line, sizeof(line));
        (void)fclose(lines.file);
        name = rpcrt__text_trim(line);
    }
    return common_log_level_find(name, ret_level)
               ? RPCRT_OK
               : common_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                  "%s: expected error, warning, info or debug",
                                  path != NULL ? path : "--log-level");
}

/* Take the log level, proxies and sockets of systemd from the flags. */
static bool
flags_use(struct common_daemon *daemon, struct common_error *ret_error)
{
    enum rpcrt_log_level level = daemon->log.level;

    if (daemon->mcp != NULL && strcmp(daemon->mcp, "read") != 0 &&
        strcmp(daemon->mcp, "all") != 0) {
        return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "--mcp: expected read or all") == RPCRT_OK;
    }
    if (common_daemon_log_level(daemon, ret_error, &level) != RPCRT_OK ||
        common_proxies_begin(&daemon->proxies, ret_error) != RPCRT_OK ||
        common_systemd_sockets(&daemon->listen, ret_error) != RPCRT_OK ||
        common_systemd_sockets(&daemon->admin_listen, ret_error) != RPCRT_OK) {
        return false;
    }
    common_log_set_level(&daemon->log, level);
    daemon->log.journal = common_systemd_is_journal(daemon->log.fd);
    return true;
}

static void
log_version(const struct common_daemon *daemon)
{
    char build[RPCRT__BUILD_SIZE];

    rpcrt__text_build(build);
    common_log_format(&daemon->log, RPCRT_LOG_INFO, "version %s, build %s",
                      rpcrt_version(), build);
}

static void
log_misspelt(const struct common_daemon *daemon,
             const struct common_program *program)
{
    char name[RPCRT__FLAG_VARIABLE_SIZE];
    size_t at = 0;

    while (common_flags_misspelt(program, &at, name) != NULL) {
        common_log_format(
            &daemon->log, RPCRT_LOG_WARNING,
            "unknown environment variable %s is ignored; see %s --help", name,
            program->name);
    }
}

bool
common_daemon_start(struct common_daemon *daemon,
                    const struct common_program *program, int argc, char **argv,
                    int *ret_exit)
{
    enum common_go_on go_on = COMMON_GO_ON;
    struct common_error error;

    if (!common_standard_files_hold()) {
        *ret_exit = EXIT_FAILURE; /* there is no file for a message */
        return false;
    }
    common_process_begin();
    take_signals();
    if (common_flags_read(program, argc, argv, &error, &go_on) != RPCRT_OK) {
        *ret_exit = common_daemon_usage(daemon, error.text);
        return false;
    }
    if (go_on != COMMON_GO_ON) {
        *ret_exit = print_about(program, go_on == COMMON_HELP);
        return false;
    }
    raise_file_limit();
    if (!flags_use(daemon, &error)) {
        *ret_exit = common_daemon_usage(daemon, error.text);
        return false;
    }
    if (daemon->listen.n_items == 0) {
        *ret_exit =
            common_daemon_usage(daemon, "--listen: no address; see --help");
        if (program->example != NULL) {
            (void)fprintf(stderr, "For example:\n%s\n", program->example);
        }
        return false;
    }
    *ret_exit = common_tracing_begin(daemon);
    if (*ret_exit != 0) {
        return false;
    }
    log_version(daemon);
    log_misspelt(daemon, program);
    log_few_files(daemon);
    common_strict_begin(&daemon->log, daemon->strict);
    common_reload_begin(daemon);
    return true;
}

bool
common_daemon_no_core(const struct common_daemon *daemon)
{
    struct rlimit none = {0, 0};

    if (setrlimit(RLIMIT_CORE, &none) != 0 ||
        prctl(PR_SET_DUMPABLE, 0L, 0L, 0L, 0L) != 0) {
        (void)common_daemon_fail(daemon, "can't turn core dumps off");
        return false;
    }
    return true;
}

struct rpcrt_server_options
common_daemon_server_options(struct common_daemon *daemon)
{
    return (struct rpcrt_server_options){
        .sessions_max = (uint32_t)daemon->connections,
        .drain_timeout_ms = (uint32_t)daemon->drain_ms,
        .log = common_log_line,
        .log_arg = &daemon->log,
        .lazy_call_ids = true,
    };
}

struct rpcrt_server_options
common_daemon_waiting_options(struct common_daemon *daemon,
                              uint32_t workers_max)
{
    struct rpcrt_server_options options = common_daemon_server_options(daemon);

    options.workers_max = workers_max;
    options.queue_target_ms = (uint32_t)daemon->queue_ms;
    options.queue_interval_ms = QUEUE_INTERVAL_MS;
    return options;
}

void
common_daemon_ready(struct common_daemon *daemon, bool ready, const char *why)
{
    bool changed = atomic_exchange(&daemon->unready, !ready) == ready;

    if (changed && why != NULL) {
        common_log_text(&daemon->log,
                        ready ? RPCRT_LOG_INFO : RPCRT_LOG_WARNING,
                        ready ? "clients get answers again" : why);
    }
    if (atomic_load(&daemon->tells) &&
        rpcrt_health_set(daemon->health, COMMON_READINESS,
                         ready ? RPCRT_HEALTH_SERVING
                               : RPCRT_HEALTH_NOT_SERVING) != RPCRT_OK) {
        common_log_text(&daemon->log, RPCRT_LOG_WARNING,
                        "no memory: health is reported as it was before");
    }
}

bool
common_daemon_look(void *arg)
{
    struct common_daemon *daemon = arg;

    common_daemon_ready(daemon,
                        common_store_answers(daemon->store, STORE_SILENT_MS),
                        COMMON_STORE_AWAY);
    return false;
}

/* Health and reflection. */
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
    atomic_store(&daemon->tells, true);
    common_daemon_ready(daemon, !atomic_load(&daemon->unready), NULL);
    return true;
}

/* Make what counts calls, if it is not there yet. */
static bool
watches_make(struct common_daemon *daemon)
{
    if (daemon->metrics == NULL &&
        rpcrt_metrics_new(&daemon->metrics) != RPCRT_OK) {
        (void)common_daemon_fail(daemon, "can't serve: no memory");
        return false;
    }
    return true;
}

bool
common_daemon_watch(struct common_daemon *daemon, struct rpcrt_channel *channel)
{
    struct rpcrt_client_interceptor counter, tracer;

    if (!watches_make(daemon)) {
        return false;
    }
    counter = rpcrt_metrics_client(daemon->metrics);
    tracer = rpcrt_tracer_client(&daemon->tracer);
    if (rpcrt_channel_add_interceptor(channel, &counter) != RPCRT_OK ||
        (daemon->trace_one_in > 0 &&
         rpcrt_channel_add_interceptor(channel, &tracer) != RPCRT_OK)) {
        (void)common_daemon_fail(daemon, rpcrt_last_error());
        return false;
    }
    return true;
}

/* What happens around every call that is served. */
static bool
serve_watched(struct common_daemon *daemon, struct rpcrt_server *server)
{
    struct rpcrt_server_interceptor counter, tracer;

    if (!watches_make(daemon)) {
        return false;
    }
    counter = rpcrt_metrics_server(daemon->metrics);
    tracer = rpcrt_tracer_server(&daemon->tracer);
    if (common_log_calls(&daemon->log, server, !daemon->log_calls) !=
            RPCRT_OK ||
        common_slow_log(&daemon->slow, &daemon->log, server) != RPCRT_OK ||
        common_proxies_watch(&daemon->log, server) != RPCRT_OK ||
        rpcrt_server_add_interceptor(server, &counter) != RPCRT_OK ||
        (daemon->trace_one_in > 0 &&
         rpcrt_server_add_interceptor(server, &tracer) != RPCRT_OK) ||
        (daemon->client_calls > 0 &&
         common_shares_limit(server, daemon->client_calls) != RPCRT_OK)) {
        (void)common_daemon_fail(daemon, rpcrt_last_error());
        return false;
    }
    return true;
}

bool
common_daemon_server_new(struct common_daemon *daemon,
                         const struct rpcrt_server_options *options,
                         struct rpcrt_server **ret_server)
{
    struct rpcrt_server *server;

    if (rpcrt_server_new(options, &server) != RPCRT_OK) {
        (void)common_daemon_fail(daemon, rpcrt_last_error());
        return false;
    }
    if (!serve_watched(daemon, server)) {
        rpcrt_server_free(server);
        return false;
    }
    *ret_server = server;
    return true;
}

/* In place of the list of methods. */
static void
hide_methods(void *arg, struct rpcrt_http_request *request)
{
    static const char text[] = "The interface is private (--no-reflection).\n";

    (void)arg;
    rpcrt_http_answer(request, 404, "text/plain", text, sizeof(text) - 1);
}

/* What flags say of AI clients. */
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
        .origins = daemon->origins.items, .n_origins = daemon->origins.n_items};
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

        if (strncmp(address, "http", 4) != 0) {
            common_log_format(&daemon->log, RPCRT_LOG_ERROR,
                              "--admin-listen %s: expected http:// or https://",
                              address);
            return false;
        }
    }
    return true;
}

static void
tell_stopping(void *arg)
{
    (void)arg;
    common_systemd_tell("STOPPING=1");
}

/* Serve until a signal comes; the service manager is notified when the server is
 * ready. */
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
    common_systemd_tell("READY=1");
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

    if (rpcrt_server_on_drain(server, tell_stopping, NULL) != RPCRT_OK) {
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
