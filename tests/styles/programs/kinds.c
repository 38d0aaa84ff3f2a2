/* Right tests of every kind that criterion has. */
#define _GNU_SOURCE
#include "calc.h"
#include <criterion/logging.h>
#include <criterion/parameterized.h>
#include <criterion/redirect.h>
#include <criterion/theories.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

struct row { int64_t a, b, sum; char *name; };
static void free_rows(struct criterion_test_params *p)
{
    for (size_t i = 0; i < p->length; i++) cr_free(((struct row *)p->params)[i].name);
    cr_free(p->params);
}
ParameterizedTestParameters(rows, add)
{
    struct row *rows = cr_malloc(3 * sizeof *rows);
    for (int i = 0; i < 3; i++) rows[i] = (struct row){i, 2, i + 2, strcpy(cr_malloc(4), "row")};
    return cr_make_param_array(struct row, rows, 3, free_rows);
}
ParameterizedTest(struct row *row, rows, add) { cr_assert_eq(add(serve(), row->a, row->b), row->sum, "%s", row->name); }

TheoryDataPoints(theory, commutes) = {DataPoints(int, -1, 0, 5), DataPoints(int, 0, 7)};
Theory((int a, int b), theory, commutes, .timeout = 300)
{
    cr_assume(a != b);
    struct rpcrt_call *call = serve();
    cr_assert_eq(add(call, a, b), add(call, b, a));
    rpcrt_test_end();
}

static void exit_3(void) { exit(3); }
static void exit_0(void) { exit(0); }
Test(death, by_signal, .signal = SIGABRT) { add(serve(), 1, 1); abort(); }
Test(death, by_signal_in_handler, .signal = SIGABRT) { action = abort; add(serve(), 1, 1); }
Test(death, by_exit, .exit_code = 3) { add(serve(), 1, 1); exit_3(); }
Test(death, by_exit_0) { add(serve(), 1, 1); exit(0); }
Test(death, by_underscore_exit, .exit_code = 4) { add(serve(), 1, 1); _exit(4); }
Test(death, in_fini, .fini = exit_0) { add(serve(), 1, 1); }

static void skip(void) { (void)serve(); cr_skip_test("not today"); }
Test(skips, in_test) { add(serve(), 1, 1); cr_skip_test("not today"); }
Test(skips, in_init, .init = skip) { cr_assert_fail(); }
Test(skips, disabled, .disabled = true) { cr_assert_fail(); }

static void redirect(void) { cr_redirect_stdout(); cr_redirect_stderr(); }
static void chat(void) { puts("out"); fflush(stdout); fputs("err", stderr); }
Test(redirect, both, .init = redirect) { action = chat; add(serve(), 1, 1); cr_assert_stdout_eq_str("out\n"); cr_assert_stderr_eq_str("err"); }
Test(redirect, in) { int n = 0; FILE *f = cr_get_redirected_stdin(); fputs("4\n", f); fclose(f); cr_assert_eq(scanf("%d", &n), 1); cr_assert_eq(add(serve(), n, 1), 5); }
Test(logs, info) { cr_log_info("%d", (int)add(serve(), 1, 1)); }

static void wait_for(pid_t pid) { int status; cr_assert_eq(waitpid(pid, &status, 0), pid); cr_assert_eq(status, 0); }
static void fork_and_exit(void) { pid_t pid = fork(); if (pid == 0) _exit(0); wait_for(pid); }
Test(forks, after_a_call) { add(serve(), 1, 1); fork_and_exit(); }
Test(forks, in_fini, .fini = fork_and_exit) { add(serve(), 1, 1); }
Test(forks, system) { struct rpcrt_call *call = serve(); cr_assert_eq(system("true"), 0); add(call, 1, 1); }
static pid_t helper;
static void start_helper(void) { cr_assert_eq(posix_spawnp(&helper, "sleep", NULL, NULL, (char *[]){"sleep", "300", NULL}, environ), 0); }
static void stop_helper(void) { kill(helper, SIGKILL); waitpid(helper, NULL, 0); }
Test(forks, a_daemon, .init = start_helper, .fini = stop_helper) { add(serve(), 1, 1); }

static void *client(void *call) { for (int i = 0; i < 50; i++) cr_assert_eq(add(call, i, 1), i + 1); return NULL; }
Test(threads, twelve, .timeout = 300)
{
    pthread_t t[12];
    (void)serve();
    for (int i = 0; i < 12; i++) pthread_create(&t[i], NULL, client, rpcrt_test_call());
    for (int i = 0; i < 12; i++) pthread_join(t[i], NULL);
}

TestSuite(timed, .timeout = 300, .fini = rpcrt_test_end);
Test(timed, open_stream) { Calc__Pair p = CALC__PAIR__INIT; const Calc__Number *n; struct rpcrt_call *call = serve(); p.a = 1 << 30; calc_count_open(call, &p); cr_assert(calc_count_next(call, &n)); }
Test(timed, survives) { RPCRT_ASSERT_SURVIVES(serve(), &calc_rpc); }
Test(empty, nothing) {}
