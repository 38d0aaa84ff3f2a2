/*
 * Private part of rpcrt/test.h: tells a Theory's timeout from its exit.
 *
 * Criterion's runner takes a timeout in a theory's round for exit(0). So mark the theory's
 * start, and a real exit(), as in a skip. After a timeout, the runner has only one mark.
 */
#ifndef RPCRT_TEST_THEORY_H
#define RPCRT_TEST_THEORY_H

#include <criterion/criterion.h>
#include <criterion/event.h>
#include <criterion/stats.h>
#include <rpcrt/test/wrappers.h>

RPCRT_BEGIN_DECLS

/* A mark is a check that passes, with this file name. */
#define RPCRT__TEST_THEORY_MARK "rpcrt's mark of a theory"

/* Read .timeout from a test's or a suite's settings, which criterion misaligns. */
RPCRT_INLINE double
rpcrt__test_timeout_of(const void *settings)
{
    struct criterion_test_extra_data copy;

    if (settings == NULL) {
        return 0;
    }
    memcpy(&copy, settings, sizeof copy);
    return copy.timeout;
}

/* -- in a test's process --------------------------------------------------- */

struct criterion_datapoints;

void rpcrt__test_real_theory(struct criterion_datapoints *points,
                             size_t n_points,
                             void (*run)(void)) __asm__("cr_theory_main");

static int rpcrt__test_pid_in_theory;

RPCRT_INLINE void
rpcrt__test_mark_theory(void)
{
    struct criterion_assert_stats mark = {"", true, 1, RPCRT__TEST_THEORY_MARK,
                                          NULL};

    if (rpcrt__test_pid_in_theory == rpcrt__test_getpid()) {
        criterion_send_assert(&mark);
    }
}

RPCRT_INLINE void
rpcrt__test_theory(struct criterion_datapoints *points, size_t n_points,
                   void (*run)(void))
{
    if ((rpcrt__test_timeout_of(criterion_current_test->data) > 0 ||
         rpcrt__test_timeout_of(criterion_current_suite->data) > 0) &&
        rpcrt__test_getpid != NULL && !rpcrt__test_is_lenient() &&
        atexit(rpcrt__test_mark_theory) == 0) {
        rpcrt__test_pid_in_theory = rpcrt__test_getpid();
        rpcrt__test_mark_theory();
    }
    rpcrt__test_real_theory(points, n_points, run);
    rpcrt__test_pid_in_theory = 0;
}

/* Redirect the call in Theory(). Leave criterion's declaration alone, which may come later,
 * and whose first argument begins with `struct`. A weak definition would keep the real
 * function of a static criterion from being linked. */
#define RPCRT__TEST_THEORY_struct ~, cr_theory_main,
#define RPCRT__TEST_SECOND_OF(first, second, ...) second
#define RPCRT__TEST_SECOND(...) RPCRT__TEST_SECOND_OF(__VA_ARGS__)
#define cr_theory_main(points, n_points, run)                                  \
    RPCRT__TEST_SECOND(RPCRT__TEST_THEORY_##points, rpcrt__test_theory, ~)     \
    (points, n_points, run)

/* -- in criterion's runner ------------------------------------------------- */

/* Return the number of a theory's marks that are new, and take them out of its statistics. */
RPCRT_INLINE unsigned
rpcrt__test_take_marks(struct criterion_test_stats *test)
{
    unsigned n = 0;

    for (struct criterion_assert_stats *at = test->asserts; at != NULL;
         at = at->next) {
        if (at->line != 0 && strcmp(at->file, RPCRT__TEST_THEORY_MARK) == 0) {
            at->line = 0;
            test->passed_asserts--;
            n++;
            if (test->file == at->file) { /* where a crash is reported */
                test->file = test->test->data->file_;
                test->progress = test->test->data->line_;
            }
        }
    }
    return n;
}

RPCRT_END_DECLS

#endif
