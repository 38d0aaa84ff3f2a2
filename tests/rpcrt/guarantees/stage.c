/*
 * See stage.h.
 */
#include "stage.h"
#include "transfer.h"

#include "rpcproxy/proxy.h"
#include "support/evidence.h"
#include "support/port.h"
#include "support/program.h"

#include <fcntl.h>
#include <rpcrt/http.h>
#include <signal.h>
#include <sys/wait.h>

#define CROWD_UNARY 10u /* each occupies one of the server's workers */

static bool
has_tls(const char *scheme)
{
    return strstr(scheme, "tls+") != NULL || strstr(scheme, "s:") != NULL ||
           strstr(scheme, "s+") != NULL;
}

static struct sockaddr_in
loopback(const char *place)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons(port_number(place)),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

/* -- servers --------------------------------------------------------------- */

static void
choose_place(struct stage *stage, unsigned i)
{
    const char *scheme = stage->route->listens;

    if (strstr(scheme, "tcp") != NULL || strstr(scheme, "http") != NULL) {
        (void)snprintf(stage->places[i], sizeof stage->places[i], "%s",
                       port_keep("127.0.0.1:0"));
    } else {
        (void)snprintf(stage->places[i], sizeof stage->places[i], "%s/%u",
                       stage->folder, i);
    }
}

/* Listen as a service manager does, on a socket that child processes inherit. */
static void
keep_socket(struct stage *stage)
{
    struct sockaddr_in own = loopback(stage->places[0]);
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    port_share(fd);
    cr_assert_eq(bind(fd, (struct sockaddr *)&own, sizeof own), 0);
    cr_assert_eq(listen(fd, SOMAXCONN), 0);
    stage->kept_socket = fd;
}

void
stage_start_server(struct stage *stage, unsigned i)
{
    const char *scheme = stage->route->listens;
    char address[256];
    const char *arguments[5] = {stage->folder, address};

    if (stage->setup & KEPT_SOCKET) {
        static const char *const prefixes[2][2] = {{"", "tls+"},
                                                   {"http+", "https+"}};

        (void)snprintf(
            address, sizeof address, "%sfd://%d",
            prefixes[strstr(scheme, "http") != NULL][has_tls(scheme)],
            stage->kept_socket);
    } else {
        (void)snprintf(address, sizeof address, "%s%s", scheme,
                       stage->places[i]);
    }
    if (has_tls(scheme)) {
        arguments[2] = bed_cert("server.pem");
        arguments[3] = bed_cert("server.key");
    }
    if (strcmp(scheme, "inproc://") == 0) {
        stage->inproc = notary_listen(stage->record, address, NULL);
        cr_assert_not_null(stage->inproc);
    } else {
        cr_assert(daemon_start(&stage->servers[i], "NOTARY", arguments, NULL));
    }
}

static void
end_process(struct daemon *daemon, int signal_number)
{
    if (daemon->pid != 0) {
        (void)daemon_end(daemon, signal_number);
        daemon->pid = 0;
    }
}

/* -- the proxy ------------------------------------------------------------- */

static bool
is_nginx(const struct stage *stage)
{
    return stage->route->proxy != NULL &&
           strcmp(stage->route->proxy, "nginx") == 0;
}

static bool
accepts(const char *place)
{
    struct sockaddr_in to = loopback(place);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool connected = connect(fd, (struct sockaddr *)&to, sizeof to) == 0;

    (void)close(fd);
    return connected;
}

static void
start_proxy(struct stage *stage)
{
    const struct route *route = stage->route;
    const char *place = port_keep("127.0.0.1:0");
    const char *arguments[] = {"tests/rpcrt/guarantees/proxy.sh",
                               route->proxy,
                               stage->folder,
                               route->dials,
                               strchr(place, ':') + 1,
                               stage->setup & HASTY_PROXY ? "300" : "120000",
                               stage->setup & AGEING_PROXY ? "50" : "100000",
                               stage->setup & ROLLING ? "50" : "0",
                               stage->setup & SHORT_DEFAULTS ? "1000" : "60000",
                               stage->places[0],
                               stage->n_servers > 1 ? stage->places[1] : NULL,
                               stage->n_servers > 2 ? stage->places[2] : NULL,
                               NULL};
    char log[PATH_MAX];
    int fd;

    (void)snprintf(stage->proxy_log, sizeof stage->proxy_log, "%s/proxy.log",
                   stage->folder);
    evidence_choose_log(route->proxy, stage->proxy_log, log);
    fd = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    cr_assert_geq(fd, 0, "%s", log);
    cr_assert_eq(setenv("SH", "/bin/sh", 1), 0);
    stage->proxy.pid = program_start(
        "SH", arguments, &(struct program_options){.out = fd, .err = fd});
    (void)close(fd);
    while (!accepts(place)) {
        cr_assert_eq(waitpid(stage->proxy.pid, NULL, WNOHANG), 0,
                     "%s doesn't start", route->proxy);
        bed_sleep_ms(5);
    }
    (void)snprintf(
        stage->address, sizeof stage->address, "%s%s%s", route->dials, place,
        is_nginx(stage) && strstr(route->dials, "grpc") == NULL ? "/pets" : "");
}

/* -- the crowd ------------------------------------------------------------- */

/* Start unary calls and downloads, and wait until all of them stand by in their handlers. */
static void
gather_crowd(struct stage *stage)
{
    for (unsigned i = 0; i < STAGE_CROWD; i++) {
        Notary__Task task = TRANSFER(stage, STAND_BY, 1, 100);

        stage->crowd[i] = bed_call(stage->channel, 2 * STAGE_TIMEOUT_MS);
        if (i < CROWD_UNARY) {
            notary_unmarked_start(stage->crowd[i], &task, NULL, NULL);
            bed_await(&stage->record->n_runs[task.id], 1);
        } else {
            notary_download_open(stage->crowd[i], &task);
            transfer_read(stage->crowd[i], &task);
        }
    }
}

static void
dismiss_crowd(struct stage *stage)
{
    cr_assert_eq(sem_post(&stage->record->side_gate), 0);
    for (unsigned i = 0; i < STAGE_CROWD; i++) {
        CALL_OF(call, stage->crowd[i]);

        stage->crowd[i] = NULL;
        if (call == NULL || stage->may_lose_crowd) {
            continue;
        }
        if (i < CROWD_UNARY) {
            cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
            expect_ok(call, rpcrt_call_code(call));
        } else {
            expect_ok(call, transfer_end(call));
        }
    }
}

/* -- the stage ------------------------------------------------------------- */

struct rpcrt_channel *
stage_dial(const struct stage *stage)
{
    struct rpcrt_tls tls = {.ca_file = bed_cert("ca.pem"),
                            .server_name = "localhost"};

    return bed_channel(
        stage->address,
        &(struct rpcrt_channel_options){
            .tls = has_tls(stage->route->dials) ? &tls : NULL,
            .balancing =
                stage->setup & ROLLING ? RPCRT_ROUND_ROBIN : RPCRT_PICK_FIRST,
            .stream_window = stage->setup & SMALL_WINDOWS ? 65536 : 0});
}

static void
start_slow_link(struct stage *stage)
{
    char target[sizeof stage->address];
    const struct proxy_options options = {
        .listen = "tcp://127.0.0.1:0",
        .target = target,
        .plan.faults = {{.bytes_per_s = 12500000}, {.bytes_per_s = 12500000}}};
    struct proxy_error error;

    (void)snprintf(target, sizeof target, "tcp%s",
                   strstr(stage->address, "://"));
    cr_assert_eq(proxy_start(&options, &error, &stage->slow_link), RPCRT_OK,
                 "%s", error.text);
    (void)snprintf(stage->address, sizeof stage->address, "%s%s",
                   stage->route->dials,
                   proxy_address(stage->slow_link) + strlen("tcp://"));
}

void
stage_open(struct stage *stage, const struct route *route, unsigned setup)
{
    *stage = (struct stage){.route = route,
                            .setup = setup,
                            .n_servers = setup & ROLLING       ? 3
                                         : setup & TWO_SERVERS ? 2
                                                               : 1,
                            .kept_socket = -1};
    (void)bed_cert("server.pem"); /* Create the certificates for proxy.sh. */
    daemon_folder_make(stage->folder);
    stage->record = notary_map(stage->folder);
    cr_assert_not_null(stage->record);
    cr_assert_eq(sem_init(&stage->record->gate, 1, 0), 0);
    cr_assert_eq(sem_init(&stage->record->side_gate, 1, 0), 0);
    cr_assert_eq(sem_init(&stage->record->drain_gate, 1, 0), 0);
    stage->record->drain_delay_ms = setup & ROLLING ? STAGE_DELAY_MS : 0;
    for (unsigned i = 0; i < stage->n_servers; i++) {
        size_t used = strlen(stage->address);

        choose_place(stage, i);
        if (setup & KEPT_SOCKET) {
            keep_socket(stage);
        }
        stage_start_server(stage, i);
        (void)snprintf(stage->address + used, sizeof stage->address - used,
                       "%s%s%s", i > 0 ? "," : "", route->dials,
                       stage->places[i]);
    }
    if (route->proxy != NULL) {
        start_proxy(stage);
    }
    if (setup & SLOW_LINK) {
        start_slow_link(stage);
    }
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    stage->channel = stage_dial(stage);
    if (setup & CROWDED) {
        gather_crowd(stage);
    }
}

void
stage_close(struct stage *stage)
{
    stage_release(stage);
    dismiss_crowd(stage);
    for (unsigned id = 1; (stage->setup & CROWDED) && id <= STAGE_CROWD; id++) {
        cr_assert_leq(stage->record->n_runs[id], 1,
                      "a call of the crowd ran twice");
    }
    rpcrt_channel_free(stage->channel);
    proxy_stop(stage->slow_link);
    rpcrt_server_free(stage->inproc);
    end_process(&stage->proxy, is_nginx(stage) ? SIGTERM : SIGKILL);
    for (unsigned i = 0; i < stage->n_servers; i++) {
        end_process(&stage->servers[i], SIGKILL);
    }
    port_release(stage->kept_socket);
    daemon_folder_remove(stage->folder);
}

Notary__Task
stage_task(struct stage *stage, Notary__Action action, uint32_t n_pieces,
           uint32_t piece_size)
{
    Notary__Task task = NOTARY__TASK__INIT;

    task.id = ++stage->n_tasks;
    task.action = action;
    task.n_pieces = n_pieces;
    task.piece_size = piece_size;
    cr_assert_lt(task.id, NOTARY_TASKS_MAX);
    return task;
}

unsigned
stage_runs(const struct stage *stage, const Notary__Task *task)
{
    return stage->record->n_runs[task->id];
}

void
stage_release(struct stage *stage)
{
    cr_assert_eq(sem_post(&stage->record->gate), 0);
}

void
stage_kill_holder(struct stage *stage)
{
    bed_await(&stage->record->n_held, 1);
    stage->may_lose_crowd = true;
    end_process(
        &stage->servers[stage->servers[0].pid == stage->record->holder ? 0 : 1],
        SIGKILL);
    if (stage->setup & KEPT_SOCKET) {
        stage_start_server(stage, 0);
    }
}

void
stage_shut_down(struct stage *stage)
{
    cr_assert_gt(stage->servers[0].pid, 0);
    cr_assert_eq(kill(stage->servers[0].pid, SIGTERM), 0);
    bed_await(&stage->record->n_draining, 1);
}

void
stage_await_exit(struct stage *stage)
{
    dismiss_crowd(stage);
    cr_assert_eq(daemon_end(&stage->servers[0], 0), 0);
    stage->servers[0].pid = 0;
}
