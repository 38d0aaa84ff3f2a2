/*
 * rpcrt_http_add_metrics(), as curl and promtool see it.
 */
#include "support/faulty_alloc.h"
#include "support/probe.h"

#include <rpcrt/http.h>
#include <stdio.h>
#include <string.h>

TestSuite(metrics_page, .timeout = 120);

#define OWN "# HELP own_ratio Mine.\n# TYPE own_ratio gauge\nown_ratio 0.5"
#define ONE_ECHO "calls_total{method=\"/probe.v1.Probe/Echo\",code=\"OK\"} 1\n"
#define ADMIN "http://127.0.0.1:0"

static struct probe probe;
static struct rpcrt_server *server;
static char output[1 << 18];
static const struct rpcrt_http_metrics_options *chosen;

static void
add_page(struct rpcrt_server *to)
{
    if (chosen != NULL && chosen->metrics != NULL) {
        const struct rpcrt_server_interceptor counter =
            rpcrt_metrics_server(chosen->metrics);

        cr_assert_eq(rpcrt_server_add_interceptor(to, &counter), RPCRT_OK);
    }
    cr_assert_eq(rpcrt_http_enable(to, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_add_metrics(to, chosen), RPCRT_OK);
}

static void
start(const struct rpcrt_http_metrics_options *options)
{
    chosen = options;
    bed_before_listening = add_page;
    server = bed_serve(&probe, "http://127.0.0.1:0", NULL, NULL);
}

static void
stop(void)
{
    rpcrt_server_free(server);
}

/* Run curl on one of the server's addresses. `rest` is a path, and more words for the
 * shell. */
static const char *
curl(size_t address, const char *rest)
{
    char command[300];

    cr_assert_not_null(rpcrt_server_address(server, address));
    (void)snprintf(command, sizeof command, "curl -s --noproxy '*' %s%s 2>&1",
                   rpcrt_server_address(server, address), rest);
    FILE *pipe = popen(command, "r");

    cr_assert_not_null(pipe);
    output[fread(output, 1, sizeof output - 1, pipe)] = '\0';
    cr_assert_eq(pclose(pipe), 0, "%s: %s", command, output);
    return output;
}

static void
expect_in(size_t address, const char *rest, const char *part)
{
    const char *found = strstr(curl(address, rest), part);

    cr_expect_not_null(found, "%s lacks %s: %.300s", rest, part, output);
}

static void
echo(void)
{
    expect_in(0,
              "/probe.v1.Probe/Echo -i -d {} -H content-type:application/json",
              " 200 ");
}

static void
expect_valid(void)
{
    (void)curl(0, "/metrics -f | promtool check metrics");
    cr_expect_str_empty(output);
}

static void
append_text(void *text, struct rpcrt_http_metrics *page)
{
    rpcrt_http_metrics_format(page, "%s", (const char *)text);
}

Test(metrics_page, shows_calls_and_workers, .fini = stop)
{
    start(NULL);
    expect_valid();
    echo();
    expect_in(0, "/metrics", ONE_ECHO);
    expect_in(0, "/metrics", "\nrpcrt_server_workers_max ");
    expect_in(0, "/metrics -I",
              "content-type: text/plain; version=0.0.4; charset=utf-8\r\n");
    expect_valid();
}

Test(metrics_page, ends_appended_text_with_one_newline)
{
    static char texts[][100] = {OWN, OWN "\n"};

    for (size_t i = 0; i < 2; i++) {
        start(&(struct rpcrt_http_metrics_options){.append = append_text,
                                                   .append_arg = texts[i]});
        const char *own = strstr(curl(0, "/metrics"), "\n# HELP own_ratio");

        cr_assert_not_null(own);
        cr_expect_str_eq(own, "\n" OWN "\n");
        expect_valid();
        stop();
    }
}

static void
append_much(void *, struct rpcrt_http_metrics *page)
{
    rpcrt_http_metrics_format(page, "long %100000d", 7);
    rpcrt_http_metrics_write(page, "8 and no more", 1);
}

Test(metrics_page, cuts_nothing, .fini = stop)
{
    start(&(struct rpcrt_http_metrics_options){.append = append_much});
    expect_in(0, "/metrics", "   78\n");
}

Test(metrics_page, is_for_this_machine, .fini = stop)
{
    start(NULL);
    expect_in(0, "/metrics -i", " 200 ");
    expect_in(0, "/metrics -i -H via:proxy", " 404 ");
}

Test(metrics_page, can_be_for_a_marked_address_only, .fini = stop)
{
    start(&(struct rpcrt_http_metrics_options){.admin_only = true});
    cr_assert_eq(rpcrt_http_allow_local_pages(server, ADMIN), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, ADMIN, NULL), RPCRT_OK);
    expect_in(0, "/metrics -i", " 404 ");
    expect_in(1, "/metrics -i -H via:proxy", " 200 ");
}

Test(metrics_page, shows_a_programs_set_and_leaves_it)
{
    struct rpcrt_metrics *metrics;

    cr_assert_eq(rpcrt_metrics_new(&metrics), RPCRT_OK);
    start(&(struct rpcrt_http_metrics_options){.metrics = metrics});
    echo();
    expect_in(0, "/metrics", ONE_ECHO);
    stop();
    cr_expect_gt(
        rpcrt_metrics_quantile_us(metrics, true, "/probe.v1.Probe/Echo", 1), 0);
    rpcrt_metrics_free(metrics);
}

Test(metrics_page, says_when_to_add_it)
{
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    cr_expect_eq(rpcrt_http_add_metrics(server, NULL),
                 RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(rpcrt_last_error(), "after rpcrt_http_enable()"));
    stop();
    start(NULL);
    cr_expect_eq(rpcrt_http_add_metrics(server, NULL),
                 RPCRT_FAILED_PRECONDITION);
    stop();
}

/* Repeating the call, after a failure or not, makes no second set. */
Test(metrics_page, leaks_nothing_without_memory)
{
    bool failed = true;

    faulty_alloc_install();
    for (uint64_t n = 0; failed; n++) {
        const size_t before = faulty_alloc_live();

        server = bed_server(NULL);
        cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
        faulty_alloc_fail_at(n);
        const enum rpcrt_code code = rpcrt_http_add_metrics(server, NULL);

        failed = faulty_alloc_failed();
        faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
        cr_expect_eq(code, failed ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK);
        cr_expect_eq(rpcrt_http_add_metrics(server, NULL), RPCRT_OK);
        stop();
        cr_expect_eq(faulty_alloc_live(), before, "at allocation %d", (int)n);
    }
}

static void
append_without_memory(void *use_format, struct rpcrt_http_metrics *page)
{
    static const char much[1 << 16];

    faulty_alloc_fail_from(0);
    if (use_format != NULL) {
        rpcrt_http_metrics_format(page, "%65536d", 1);
    } else {
        rpcrt_http_metrics_write(page, much, sizeof much);
    }
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    rpcrt_http_metrics_format(page, "later 1\n");
    rpcrt_http_metrics_write(page, "last 1\n", 7);
}

Test(metrics_page, fails_rather_than_leave_a_part_out)
{
    faulty_alloc_install();
    for (int i = 0; i < 2; i++) {
        start(&(struct rpcrt_http_metrics_options){
            .append = append_without_memory, .append_arg = i == 0 ? NULL : &i});
        expect_in(0, "/metrics -i", " 500 ");
        stop();
    }
}
