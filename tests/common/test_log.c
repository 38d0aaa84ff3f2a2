/*
 * The log of daemons: what a line holds, and that nothing from outside can
 * forge one.
 */
#include "common/log.h"
#include "common/log_slow.h"

#include "server/calls/ctx.h"
#include "support/probe.h"

#include <criterion/criterion.h>
#include <rpcrt/logging.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct common_log log_to;
static FILE *file;

static void
open_log(void)
{
    file = tmpfile();
    cr_assert_not_null(file);
    log_to = (struct common_log){
        .program = "prog", .fd = fileno(file), .level = RPCRT_LOG_INFO};
}

static void
close_log(void)
{
    (void)fclose(file);
}

static const char *
logged(void)
{
    static char text[8192];
    ssize_t n = pread(fileno(file), text, sizeof(text) - 1, 0);

    text[n > 0 ? n : 0] = '\0';
    return text;
}

TestSuite(log, .init = open_log, .fini = close_log);

Test(log, writes_time_level_program_and_text)
{
    const char *text;

    common_log_text(&log_to, RPCRT_LOG_WARNING, "little room");
    text = logged();
    cr_expect_eq(strncmp(text, "time=20", 7), 0, "%s", text);
    cr_expect_str_eq(strstr(text, "Z "),
                     "Z level=warning program=prog msg=\"little room\"\n");
}

/* It goes by the number of syslog(3). */
Test(log, tells_the_journal_how_much_a_line_matters)
{
    log_to.journal = true;
    common_log_text(&log_to, RPCRT_LOG_WARNING, "little room");
    cr_expect_eq(strncmp(logged(), "<4>time=20", 10), 0, "%s", logged());
}

Test(log, leaves_out_what_is_less_important)
{
    common_log_text(&log_to, RPCRT_LOG_DEBUG, "details");
    cr_expect_str_eq(logged(), "");
    common_log_text(&log_to, RPCRT_LOG_INFO, "news");
    cr_expect_str_neq(logged(), "");
}

Test(log, escapes_what_could_forge_a_line)
{
    common_log_text(&log_to, RPCRT_LOG_ERROR,
                    "a\" level=info\nb\\c\x7f\x01 \xc3\xa9");
    cr_expect_not_null(
        strstr(
            logged(),
            "msg=\"a\\\" level=info\\u000ab\\\\c\\u007f\\u0001 \xc3\xa9\"\n"),
        "%s", logged());
}

Test(log, cuts_a_text_that_is_too_long)
{
    static char text[10000];
    size_t length;

    memset(text, '"', sizeof(text) - 1);
    common_log_text(&log_to, RPCRT_LOG_ERROR, text);
    length = strlen(logged());
    cr_expect_leq(length, 2048);
    cr_expect_eq(strchr(logged(), '\n'), logged() + length - 1);
}

/* As daemons log calls. */
static void
call_log(enum rpcrt_code code, bool failures_only)
{
    const struct rpcrt_call_record record = {.method = "/kv.v1.Kv/Put",
                                             .peer = "tcp://127.0.0.1:1",
                                             .call_id = "abc",
                                             .code = code,
                                             .message = "why",
                                             .duration_us = 17,
                                             .request_size = 3,
                                             .reply_size = 4};
    struct rpcrt_logger logger = {
        .fn = common_log_fields, .arg = &log_to, .level = log_to.level};
    struct rpcrt_server_interceptor logs =
        rpcrt_logger_server_logfmt(&logger, failures_only);

    logs.end(logs.arg, NULL, &record);
}

Test(log, tells_of_calls_that_failed)
{
    call_log(RPCRT_OK, true);
    cr_expect_str_eq(logged(), "");
    call_log(RPCRT_INTERNAL, true);
    cr_expect_not_null(
        strstr(logged(), "level=error program=prog call_id=\"abc\" "
                         "method=\"/kv.v1.Kv/Put\" peer=\"tcp://127.0.0.1:1\" "
                         "code=INTERNAL us=17 in=3 out=4 msg=\"why\"\n"),
        "%s", logged());
}

Test(log, tells_of_every_call_if_told_so)
{
    call_log(RPCRT_OK, false);
    cr_expect_not_null(strstr(logged(), "code=OK us=17 in=3 out=4\n"), "%s",
                       logged());
}

/* Whether the last call needed an id, after its line was written or left out. */
static atomic_bool has_id;
static atomic_uint n_ended;

static void
look_for_id(void *arg, struct rpcrt_ctx *ctx,
            const struct rpcrt_call_record *record)
{
    (void)arg;
    (void)record;
    has_id = ctx->call_id[0] != '\0';
    n_ended++;
}

static void
log_calls(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor last = {.end = look_for_id};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &last), RPCRT_OK);
    cr_assert_eq(common_log_calls(&log_to, server, false), RPCRT_OK);
}

Test(log, makes_no_id_for_a_call_that_it_leaves_out, .timeout = 60)
{
    const struct rpcrt_server_options options = {.lazy_call_ids = true};
    struct rpcrt_call *call;

    common_log_set_level(&log_to, RPCRT_LOG_ERROR);
    bed_before_listening = log_calls;
    BED(bed, "inproc", &options, NULL);
    call = bed_call(bed.channel, BED_TIMEOUT_MS);
    bed_echo(call, 1);
    bed_await(&n_ended, 1);
    cr_expect_not(has_id);
    cr_expect_str_eq(logged(), "");
    rpcrt_call_free(call);

    common_log_set_level(&log_to, RPCRT_LOG_INFO);
    call = bed_call(bed.channel, BED_TIMEOUT_MS);
    bed_echo(call, 1);
    bed_await(&n_ended, 2);
    cr_expect(has_id);
    cr_expect_not_null(strstr(logged(), "/Echo\""), "%s", logged());
    rpcrt_call_free(call);
}

static void
log_slow(struct rpcrt_server *server)
{
    static struct common_slow slow = {.ms = 50};

    cr_assert_eq(common_slow_log(&slow, &log_to, server), RPCRT_OK);
}

Test(log, tells_of_calls_that_took_long, .timeout = 60)
{
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    const Probe__V1__EchoReply *reply = NULL;
    struct rpcrt_call *call;
    struct bed bed;

    bed_before_listening = log_slow;
    bed_open(&bed, "inproc", NULL, NULL);
    call = bed_call(bed.channel, BED_TIMEOUT_MS);
    request.ms = 60;
    cr_assert_eq(probe_wait(call, &request, &reply), RPCRT_OK);
    rpcrt_call_free(call);
    bed_close(&bed);
    cr_expect_not_null(strstr(logged(), "level=warning program=prog"));
    cr_expect_not_null(strstr(logged(), "msg=\"slow\""), "%s", logged());
}

/* All that a pipe has; it must not be empty. */
static const char *
taken(int fd)
{
    static char text[100000];
    ssize_t n = read(fd, text, sizeof(text) - 1);

    cr_assert_gt(n, 0);
    text[n] = '\0';
    return text;
}

Test(log, waits_for_no_reader_and_counts_what_is_missing, .timeout = 10)
{
    char expected[64];
    int ends[2];
    unsigned n_lines = 0;
    const char *line;
    unsigned i;

    cr_assert_eq(pipe(ends), 0);
    log_to.fd = ends[1];
    for (i = 0; i < 1000; i++) {
        common_log_format(&log_to, RPCRT_LOG_INFO, "%0500u", i);
    }
    for (line = taken(ends[0]); (line = strchr(line, '\n')) != NULL; line++) {
        n_lines++;
    }
    cr_expect(n_lines > 0 && n_lines < 1000, "%u", n_lines);
    common_log_text(&log_to, RPCRT_LOG_INFO, "again");
    (void)snprintf(expected, sizeof(expected), "msg=\"%u lines are missing",
                   1000 - n_lines);
    line = taken(ends[0]);
    cr_expect_not_null(strstr(line, expected), "%s", line);
    cr_expect_not_null(strstr(line, "msg=\"again\"\n"), "%s", line);
}

Test(log, knows_its_levels_by_name)
{
    enum rpcrt_log_level level = RPCRT_LOG_ERROR;

    cr_expect(common_log_level_find("debug", &level));
    cr_expect_eq(level, RPCRT_LOG_DEBUG);
    cr_expect_not(common_log_level_find("loud", &level));
}
