/*
 * The launcher of `make run`: what it reads in the logs of others, and what becomes of
 * processes that it starts. Breaking a whole shop is tried in a browser, see tests/clients/web.
 */
#include "common/ids.h"
#include "common/log.h"
#include "run/launcher.h"
#include "run/process.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define AWAIT_MS 20000

/* -- logs ------------------------------------------------------------------ */

struct paper {
    char path[32];
    struct common_log log;
    struct rund_log reader;
};

static void
paper_open(struct paper *paper)
{
    *paper = (struct paper){.path = "/tmp/launcher-log-XXXXXX"};
    paper->log = (struct common_log){.program = "petstored",
                                     .fd = mkstemp(paper->path),
                                     .level = RPCRT_LOG_DEBUG};
    cr_assert_geq(paper->log.fd, 0);
}

static void
paper_close(struct paper *paper)
{
    rund_log_close(&paper->reader);
    (void)close(paper->log.fd);
    (void)unlink(paper->path);
}

static void
expect_event(struct paper *paper, struct rund_event *ret_event)
{
    char *line = rund_log_next(&paper->reader, paper->path);

    cr_assert_not_null(line);
    cr_assert(rund_event_read(line, ret_event), "%s", line);
}

Test(events, are_calls_as_daemons_log_their_spans)
{
    struct rpcrt_span span = {.method = "/payment.v1.Payment/Authorize",
                              .trace = {.trace_id = {0xab},
                                        .span_id = {0xcd},
                                        .parent_id = {0xef},
                                        .flags = RPCRT_TRACE_SAMPLED},
                              .start_us = 1234567,
                              .duration_us = 89,
                              .code = RPCRT_UNAVAILABLE,
                              .message = "a \"lost\" code=OK"};
    struct rund_event event;
    struct paper paper;

    paper_open(&paper);
    common_log_span(&paper.log, &span);
    expect_event(&paper, &event);
    cr_expect(!event.is_step);
    cr_expect(!event.call.served);
    cr_expect_str_eq(event.call.method, span.method);
    cr_expect_str_eq(event.call.trace, "ab000000000000000000000000000000");
    cr_expect_str_eq(event.call.span, "cd00000000000000");
    cr_expect_str_eq(event.call.parent, "ef00000000000000");
    cr_expect_eq(event.call.start_us, 1234567);
    cr_expect_eq(event.call.duration_us, 89);
    cr_expect_str_eq(event.call.code, "UNAVAILABLE");
    paper_close(&paper);
}

/* What people have written can't be taken for a line's own words. */
Test(events, are_steps_of_orders_whatever_pets_are_called)
{
    struct rund_event event;
    struct paper paper;
    int64_t before_ms = common_now_ms();

    paper_open(&paper);
    common_log_text(&paper.log, RPCRT_LOG_INFO, "order=\"x\" state=PAID");
    common_log_fields(&paper.log, RPCRT_LOG_DEBUG,
                      "order=\"0a1b\" state=CAPTURING "
                      "pets=\"Tom, \\\" state=PAID \\u0007\\u0085\"");
    cr_assert(
        !rund_event_read(rund_log_next(&paper.reader, paper.path), &event));
    expect_event(&paper, &event);
    cr_expect(event.is_step);
    cr_expect_str_eq(event.step.order, "0a1b");
    cr_expect_str_eq(event.step.state, "CAPTURING");
    cr_expect_str_eq(event.step.pets, "Tom, \" state=PAID \a\xc2\x85");
    cr_expect(event.step.time_ms >= before_ms &&
              event.step.time_ms <= common_now_ms());
    cr_expect_null(rund_log_next(&paper.reader, paper.path));
    paper_close(&paper);
}

Test(events, of_earlier_orders_are_followed_only_when_money_moves_again)
{
    static const struct rund_books books = {.order = "b"};
    static const struct {
        struct rund_step step;
        bool followed;
    } cases[] = {{{.order = "b", .state = "CANCELLED"}, true},
                 {{.order = "a", .state = "CANCELLED"}, false},
                 {{.order = "a", .state = "AUTHORIZING"}, true},
                 {{.order = "a", .state = "REFUNDING"}, true}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect_eq(rund_books_follow(&books, &cases[i].step),
                     cases[i].followed, "case %zu", i);
    }
}

/* Names of 160 bytes and more are cut, between two letters. */
Test(events, of_long_names_have_whole_letters)
{
    struct rund_event event;
    struct paper paper;
    char line[300] = "order=\"0a1b\" state=PAID pets=\"";
    const char *name = line + strlen(line);
    int i;

    for (i = 0; i < 100; i++) {
        strcat(line, "\xd9\x85");
    }
    strcat(line, "\"");
    paper_open(&paper);
    common_log_fields(&paper.log, RPCRT_LOG_DEBUG, line);
    expect_event(&paper, &event);
    cr_expect_eq(strlen(event.step.pets), 158u);
    cr_expect(strncmp(event.step.pets, name, 158) == 0);
    paper_close(&paper);
}

/* -- processes ------------------------------------------------------------- */

/* A folder with a process that says where it listens, and then sleeps. */
static void
folder_open(char folder[32], struct rund_process *process)
{
    FILE *script;

    (void)snprintf(folder, 32, "/tmp/launcher-XXXXXX");
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chdir(folder), 0);
    *process =
        (struct rund_process){.name = "sleeper", .state = RUND_STATE(ENDED)};
    script = fopen("sleeper.sh", "w");
    cr_assert_not_null(script);
    /* Print both lines in one write, as the daemons do. */
    cr_assert_gt(fputs("cat <<END\n"
                       "sleeper: listening on tcp://127.0.0.1:7\n"
                       "sleeper: listening on http://127.0.0.1:8\n"
                       "END\n"
                       "exec sleep 600\n",
                       script),
                 0);
    cr_assert_eq(fclose(script), 0);
}

static void
folder_close(const char *folder)
{
    cr_assert_eq(unlink("sleeper.sh") + unlink("sleeper.out") +
                     unlink("sleeper.log") + rmdir(folder),
                 0);
}

static void
await(struct rund_process *process, rund_state state)
{
    int64_t end_ms = common_monotonic_ms() + AWAIT_MS;

    while (process->state != state) {
        cr_assert_lt(common_monotonic_ms(), end_ms, "it is %d, not %d",
                     (int)process->state, (int)state);
        (void)usleep(1000);
        (void)rund_process_poll(process);
    }
}

Test(process, is_paused_killed_and_started_again, .timeout = 60)
{
    struct common_monitor monitor;
    struct rund_process process;
    struct common_error error;
    char folder[32];

    folder_open(folder, &process);
    cr_assert_eq(rund_process_start(&process, &error), RPCRT_OK);
    await(&process, RUND_STATE(RUNNING));
    cr_expect_str_eq(process.address, "tcp://127.0.0.1:7");
    cr_expect_str_eq(process.web, "http://127.0.0.1:8");
    cr_expect_eq(rund_process_start(&process, &error),
                 RPCRT_FAILED_PRECONDITION);
    cr_expect(rund_process_signal(&process, SIGSTOP));
    await(&process, RUND_STATE(PAUSED));
    cr_expect(rund_process_signal(&process, SIGCONT));
    await(&process, RUND_STATE(RUNNING));
    cr_expect(!rund_process_request_start(&process));
    cr_expect(rund_process_signal(&process, SIGKILL));
    cr_expect(rund_process_request_start(&process));
    cr_assert_eq(rund_process_start(&process, &error), RPCRT_OK);
    await(&process, RUND_STATE(RUNNING));
    cr_assert(common_monitor_init(&monitor));
    common_monitor_lock(&monitor);
    rund_process_end(&process, &monitor);
    common_monitor_unlock(&monitor);
    common_monitor_fini(&monitor);
    cr_expect(!rund_process_signal(&process, SIGTERM));
    folder_close(folder);
}

/* Whether it is gone, or waits for somebody to notice. */
static bool
is_over(pid_t pid)
{
    char path[32];
    char state = 'X';
    FILE *file;

    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    file = fopen(path, "r");
    if (file != NULL) {
        (void)fscanf(file, "%*d %*s %c", &state);
        (void)fclose(file);
    }
    return state == 'X' || state == 'Z';
}

Test(process, ends_with_the_launcher_even_if_that_is_killed, .timeout = 60)
{
    int64_t end_ms = common_monotonic_ms() + AWAIT_MS;
    struct rund_process process;
    struct common_error error;
    char folder[32];
    pid_t launcher;
    pid_t pid = 0;
    int pipes[2];

    folder_open(folder, &process);
    cr_assert_eq(pipe(pipes), 0);
    launcher = fork();
    if (launcher == 0) {
        if (rund_process_start(&process, &error) == RPCRT_OK) {
            await(&process, RUND_STATE(RUNNING));
            (void)!write(pipes[1], &process.pid, sizeof(process.pid));
        }
        (void)pause();
    }
    cr_assert_eq(read(pipes[0], &pid, sizeof(pid)), (ssize_t)sizeof(pid));
    cr_expect(!is_over(pid));
    cr_assert_eq(kill(launcher, SIGKILL), 0);
    cr_assert_eq(waitpid(launcher, NULL, 0), launcher);
    while (!is_over(pid)) {
        cr_assert_lt(common_monotonic_ms(), end_ms, "it still runs");
        (void)usleep(1000);
    }
    folder_close(folder);
}
