/*
 * Private part of rpcrt/test.h: wraps three of criterion's private functions, so that a
 * right test's process ends with 0, and the runner learns how each one has ended.
 */
#ifndef RPCRT_TEST_WRAPPERS_H
#define RPCRT_TEST_WRAPPERS_H

#include <criterion/criterion.h>
#include <criterion/event.h>
#include <criterion/stats.h>
#include <rpcrt/test/libc.h>
#include <stdlib.h>
#include <string.h>

RPCRT_BEGIN_DECLS

void rpcrt__test_lsan_disable(void) __asm__("__lsan_disable")
    __attribute__((weak));
void rpcrt__test_lsan_enable(void) __asm__("__lsan_enable")
    __attribute__((weak));

RPCRT_INLINE const char *
rpcrt__test_getenv(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : NULL;
}

RPCRT_INLINE bool
rpcrt__test_is_lenient(void)
{
    const char *value = rpcrt__test_getenv("RPCRT_TEST_LENIENT");

    return value != NULL && strcmp(value, "1") == 0;
}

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

/* The file name of a check that only marks a theory's start or exit. */
#define RPCRT__TEST_THEORY_MARK "rpcrt's mark of a theory"

#ifdef RPCRT__TEST_HAS_DLSYM

/* Take the name of one of criterion's functions, for the tests in all files. A protected
 * symbol also serves a shared library of tests that is loaded after criterion. */
#define RPCRT__TEST_WRAPS(name)                                                \
    __asm__(#name) __attribute__((weak, visibility("protected")))

struct cri_assert_node;
struct criterion_datapoints;

static void (*rpcrt__test_real_teardown)(void);
static void (*rpcrt__test_real_theory)(struct criterion_datapoints *, size_t,
                                       void (*)(void));
static struct cri_assert_node *(*rpcrt__test_real_add_node)(
    struct cri_assert_node *, struct cri_assert_node *);

__attribute__((constructor(101))) static void
rpcrt__test_find_criterion(void)
{
    rpcrt__test_look_up("criterion_internal_test_teardown",
                        (void *)&rpcrt__test_real_teardown);
    rpcrt__test_look_up("cr_theory_main", (void *)&rpcrt__test_real_theory);
    rpcrt__test_look_up("cri_assert_node_add",
                        (void *)&rpcrt__test_real_add_node);
}

/* -- .fini ----------------------------------------------------------------- */

extern int rpcrt__test_pid_in_fini;
__attribute__((weak)) int rpcrt__test_pid_in_fini;

/* The runner ignores an exit code during .fini, so it couldn't tell exit(0) from a
 * sanitizer's report. End that phase first, by running it again without functions. */
RPCRT_INLINE void
rpcrt__test_leave_fini(void)
{
    static struct criterion_test_extra_data nothing;

    if (rpcrt__test_pid_in_fini == rpcrt__test_getpid()) {
        rpcrt__test_pid_in_fini = 0;
        ((struct criterion_test *)(size_t)criterion_current_test)->data =
            &nothing;
        ((struct criterion_suite *)(size_t)criterion_current_suite)->data =
            NULL;
        rpcrt__test_real_teardown();
    }
}

void rpcrt__test_teardown(void)
    RPCRT__TEST_WRAPS(criterion_internal_test_teardown);

void
rpcrt__test_teardown(void)
{
    if (!rpcrt__test_is_lenient() && atexit(rpcrt__test_leave_fini) == 0) {
        rpcrt__test_pid_in_fini = rpcrt__test_getpid();
    }
    rpcrt__test_real_teardown();
    rpcrt__test_pid_in_fini = 0;
}

/* A skip in .fini would judge the test a second time, so only leave. */
#define criterion_skip_test(...)                                               \
    (rpcrt__test_pid_in_fini != 0 ? exit(0) : criterion_skip_test(__VA_ARGS__))

/* -- theories -----------------------------------------------------------------
 * The runner takes a timeout in a theory's round for exit(0). So mark the theory's start,
 * and a real exit(), as in a skip. After a timeout, the runner has only one mark. */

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

void rpcrt__test_theory(struct criterion_datapoints *points, size_t n_points,
                        void (*run)(void)) RPCRT__TEST_WRAPS(cr_theory_main);

void
rpcrt__test_theory(struct criterion_datapoints *points, size_t n_points,
                   void (*run)(void))
{
    if ((rpcrt__test_timeout_of(criterion_current_test->data) > 0 ||
         rpcrt__test_timeout_of(criterion_current_suite->data) > 0) &&
        !rpcrt__test_is_lenient() && atexit(rpcrt__test_mark_theory) == 0) {
        rpcrt__test_pid_in_theory = rpcrt__test_getpid();
        rpcrt__test_mark_theory();
    }
    rpcrt__test_real_theory(points, n_points, run);
    rpcrt__test_pid_in_theory = 0;
}

/* -- criterion's own leaks ------------------------------------------------- */

/* Before 2.4.3, criterion leaks the nodes of an assertion that passes, such as all().
 * __lsan_default_suppressions() could hide that too, but a program has only one. */
struct cri_assert_node *rpcrt__test_add_node(struct cri_assert_node *tree,
                                             struct cri_assert_node *node)
    RPCRT__TEST_WRAPS(cri_assert_node_add);

struct cri_assert_node *
rpcrt__test_add_node(struct cri_assert_node *tree, struct cri_assert_node *node)
{
    if (rpcrt__test_lsan_disable == NULL) {
        return rpcrt__test_real_add_node(tree, node);
    }
    rpcrt__test_lsan_disable();
    node = rpcrt__test_real_add_node(tree, node);
    rpcrt__test_lsan_enable();
    return node;
}

#endif

RPCRT_END_DECLS

#endif
