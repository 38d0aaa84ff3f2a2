#include "run/launcher.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* The interval at which logs and processes are polled. */
#define POLL_MS 50
#define WORDS 5u

/* -- reading lines --------------------------------------------------------- */

/* These functions assemble lines from input that arrives in pieces: a pipe, or
 * a log file that is still being written. */

/* Read more input into the buffer. Returns false if nothing was read. A line
 * that doesn't fit loses its beginning. */
static bool
lines_more(struct rund_lines *lines, int fd)
{
    ssize_t n;

    lines->size -= lines->taken;
    memmove(lines->held, lines->held + lines->taken, lines->size);
    lines->taken = 0;
    if (lines->size == sizeof(lines->held)) {
        lines->size = 0;
    }
    n = read(fd, lines->held + lines->size, sizeof(lines->held) - lines->size);
    lines->size += n > 0 ? (size_t)n : 0;
    return n > 0;
}

/* Return the next complete line without its newline, or NULL if there is none.
 * It is valid until the next lines_more(). */
static char *
lines_next(struct rund_lines *lines)
{
    char *line = lines->held + lines->taken;
    char *end = memchr(line, '\n', lines->size - lines->taken);

    if (end == NULL) {
        return NULL;
    }
    *end = '\0';
    lines->taken = (size_t)(end + 1 - lines->held);
    return line;
}

char *
rund_log_next(struct rund_log *log, const char *path)
{
    char *line = NULL;

    if (log->fd <= 0) {
        log->fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    while (log->fd > 0 && (line = lines_next(&log->lines)) == NULL &&
           lines_more(&log->lines, log->fd)) {
    }
    return line;
}

void
rund_log_close(struct rund_log *log)
{
    if (log->fd > 0) {
        (void)close(log->fd);
        log->fd = 0;
    }
}

/* -- commands -------------------------------------------------------------- */

static void
log_error(const struct rund *rund, const char *command, const char *why)
{
    common_log_format(rund->log, RPCRT_LOG_ERROR, "%s: %s", command, why);
}

static void
start(struct rund *rund, const char *name)
{
    struct rund_process *process = rund_process_find(rund, name);

    if (process == NULL) {
        if (!rund_name_ok(name) || rund->n_processes == RUND_PROCESSES_MAX) {
            log_error(rund, "start", "no such name, or too many processes");
            return;
        }
        process = &rund->processes[rund->n_processes++];
        *process = (struct rund_process){.state = RUND_STATE(ENDED)};
        (void)snprintf(process->name, sizeof(process->name), "%s", name);
    }
    (void)rund_process_request_start(process);
}

/* Run the "link" command, and print the link's address. The script that sent
 * the command waits for that line. */
static void
link_open(struct rund *rund, char *const words[WORDS])
{
    struct rund_link link = {.proxy = NULL};
    struct common_error error;

    if (!rund_name_ok(words[1]) || !rund_name_ok(words[2]) ||
        rund_link_find(rund, words[1], words[2]) != NULL ||
        rund->n_links == RUND_LINKS_MAX) {
        log_error(rund, "link", "no such names, or too many links");
        return;
    }
    (void)snprintf(link.from, sizeof(link.from), "%s", words[1]);
    (void)snprintf(link.to, sizeof(link.to), "%s", words[2]);
    if (rund_link_open(&link, words[3], words[4], &error) != RPCRT_OK) {
        log_error(rund, "link", error.text);
        return;
    }
    rund->links[rund->n_links++] = link;
    (void)printf("%s: %s reaches %s at %s\n", rund->log->program, link.from,
                 link.to, rund_link_address(&link));
    (void)fflush(stdout);
}

static void
command_run(struct rund *rund, char *line)
{
    char *words[WORDS] = {NULL};
    char *rest = line;
    size_t n = 0;

    while (n < WORDS && (words[n] = strtok_r(rest, " ", &rest)) != NULL) {
        n++;
    }
    if (n == 2 && strcmp(words[0], "start") == 0) {
        start(rund, words[1]);
    } else if (n == 5 && strcmp(words[0], "link") == 0) {
        link_open(rund, words);
    } else if (n > 0) {
        log_error(rund, words[0], "unknown command; see launcher.h");
        return;
    }
    rund_commanded(rund);
}

/* -- logs ------------------------------------------------------------------ */

/* Return true if a log line has a message like "member 1f… leads in term 5". */
static bool
announces_leader(const char *line)
{
    return strstr(line, " msg=\"member ") != NULL &&
           strstr(line, " leads in term ") != NULL;
}

/* Return true if the control panel should show `event`. Background calls, such
 * as the search for stalled orders, are skipped. So are the store's spans,
 * because its clients log those calls too, and the steps of earlier orders. */
static bool
should_report(const struct rund *rund, const struct rund_process *process,
              const struct rund_event *event)
{
    const struct rund_call *call = &event->call;

    return strncmp(process->name, "kvd", 3) != 0 &&
           (event->is_step ? rund_books_follow(&rund->books, &event->step)
                           : call->parent[0] != '\0' || call->served);
}

static void
line_handle(struct rund *rund, const struct rund_process *process, char *line)
{
    struct rund_event event;

    if (announces_leader(line)) {
        rund->leader = process;
        rund_changed(rund);
    } else if (rund_event_read(line, &event) &&
               should_report(rund, process, &event)) {
        memcpy(event.process, process->name, sizeof(event.process));
        rund->events.ring[rund->events.n++ % RUND_EVENTS_MAX] = event;
        rund_trap_on_event(rund, &event);
        rund_books_on_event(rund, &event);
        common_monitor_signal(&rund->monitor);
    }
}

static void
logs_read(struct rund *rund)
{
    char path[RUND_NAME_SIZE + 4];
    char *line;
    size_t i;

    for (i = 0; i < rund->n_processes; i++) {
        (void)snprintf(path, sizeof(path), "%s.log", rund->processes[i].name);
        while ((line = rund_log_next(&rund->logs[i], path)) != NULL) {
            line_handle(rund, &rund->processes[i], line);
        }
    }
}

/* -- processes ------------------------------------------------------------- */

/* If `process` has just exited, say so on standard output for the user, except
 * during shutdown. */
static void
print_exit(const struct rund *rund, const struct rund_process *process)
{
    if (process->state == RUND_STATE(ENDED) && !rund->ending) {
        (void)printf("%s: %s has ended\n", rund->log->program, process->name);
        (void)fflush(stdout);
    }
}

static void
process_poll(struct rund *rund, struct rund_process *process)
{
    struct common_error error;

    if (rund_process_poll(process)) {
        print_exit(rund, process);
        rund_changed(rund);
    }
    if (process->wanted && process->pid == 0) {
        if (rund_process_start(process, &error) != RPCRT_OK) {
            log_error(rund, "start", error.text);
        }
        rund_changed(rund);
    }
    process->wanted = false;
}

static void
processes_poll(struct rund *rund)
{
    size_t i;

    for (i = 0; i < rund->n_processes; i++) {
        process_poll(rund, &rund->processes[i]);
    }
}

static void
processes_end(struct rund *rund)
{
    size_t i = rund->n_processes;

    common_monitor_lock(&rund->monitor);
    while (i > 0) {
        rund_process_end(&rund->processes[--i], &rund->monitor);
    }
    common_monitor_unlock(&rund->monitor);
}

/* -- the supervisor thread ------------------------------------------------- */

/* Wait up to POLL_MS for a wake-up or, while standard input is `open`, for
 * commands. Returns false when standard input reaches its end. */
static bool
commands_wait(struct rund *rund, bool open)
{
    struct pollfd events[] = {{.fd = rund->wake, .events = POLLIN},
                              {.fd = STDIN_FILENO, .events = POLLIN}};
    eventfd_t n;

    (void)poll(events, open ? 2 : 1, POLL_MS);
    if (events[0].revents != 0) {
        (void)eventfd_read(rund->wake, &n);
    }
    return !open || events[1].revents == 0 ||
           lines_more(&rund->commands, STDIN_FILENO);
}

/* Run pending commands, and poll the logs, processes and trap. Returns false if
 * the launcher is shutting down. */
static bool
supervise_once(struct rund *rund)
{
    bool ending;
    char *line;

    common_monitor_lock(&rund->monitor);
    while ((line = lines_next(&rund->commands)) != NULL) {
        command_run(rund, line);
    }
    logs_read(rund);
    processes_poll(rund);
    rund_trap_poll(rund);
    ending = rund->ending;
    common_monitor_unlock(&rund->monitor);
    return !ending;
}

/* Run the supervisor thread. It outlives all child processes, as
 * rund_process_start() requires. */
static void *
supervisor_main(void *arg)
{
    struct rund *rund = arg;
    bool open = true;

    do {
        if (!commands_wait(rund, open)) {
            open = false;
            rpcrt_server_stop(rund->server);
        }
    } while (supervise_once(rund));
    processes_end(rund);
    return NULL;
}

/* -- open and close -------------------------------------------------------- */

enum rpcrt_code
rund_open(struct rund *rund, const struct common_log *log,
          struct rpcrt_server *server, struct common_error *error)
{
    rund->log = log;
    rund->server = server;
    rund->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (rund->wake < 0 || !common_monitor_init(&rund->monitor)) {
        return common_error_no_memory(error);
    }
    if (pthread_create(&rund->supervisor, NULL, supervisor_main, rund) != 0) {
        common_monitor_fini(&rund->monitor);
        return common_error_set(error, RPCRT_RESOURCE_EXHAUSTED,
                                "can't start a thread");
    }
    return RPCRT_OK;
}

void
rund_on_drain(void *arg)
{
    struct rund *rund = arg;

    common_monitor_lock(&rund->monitor);
    rund->ending = true;
    rund_changed(rund);
    common_monitor_unlock(&rund->monitor);
}

void
rund_close(struct rund *rund)
{
    size_t i;

    rund_on_drain(rund);
    (void)pthread_join(rund->supervisor, NULL);
    for (i = 0; i < rund->n_links; i++) {
        rund_link_close(&rund->links[i]);
    }
    for (i = 0; i < rund->n_processes; i++) {
        rund_log_close(&rund->logs[i]);
    }
    common_monitor_fini(&rund->monitor);
    (void)close(rund->wake);
}
