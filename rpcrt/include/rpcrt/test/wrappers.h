/*
 * Private part of rpcrt/test.h: wraps two of criterion's private functions, so that a
 * right test's process ends with 0, and the runner learns of it.
 */
#ifndef RPCRT_TEST_WRAPPERS_H
#define RPCRT_TEST_WRAPPERS_H

#include <criterion/criterion.h>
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

/* Set after .fini, when criterion takes no more checks. */
extern bool rpcrt__test_is_over;
__attribute__((weak)) bool rpcrt__test_is_over;

#ifdef RPCRT__TEST_HAS_DLSYM

/* Take the name of one of criterion's functions, for the tests in all files. A protected
 * symbol also serves a shared library of tests that is loaded after criterion. */
#define RPCRT__TEST_WRAPS(name)                                                \
    __asm__(#name) __attribute__((weak, visibility("protected")))

struct cri_assert_node;

static void (*rpcrt__test_real_teardown)(void);
static struct cri_assert_node *(*rpcrt__test_real_add_node)(
    struct cri_assert_node *, struct cri_assert_node *);

__attribute__((constructor(101))) static void
rpcrt__test_find_criterion(void)
{
    rpcrt__test_look_up("criterion_internal_test_teardown",
                        (void *)&rpcrt__test_real_teardown);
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
    if (rpcrt__test_getpid != NULL && !rpcrt__test_is_lenient() &&
        atexit(rpcrt__test_leave_fini) == 0) {
        rpcrt__test_pid_in_fini = rpcrt__test_getpid();
    }
    rpcrt__test_real_teardown();
    rpcrt__test_pid_in_fini = 0;
    __atomic_store_n(&rpcrt__test_is_over, true, __ATOMIC_RELAXED);
}

/* A skip in .fini would judge the test a second time, so only leave. Call exit() by another
 * name, because the test may have a macro or a method of that name. */
__attribute__((noreturn)) void rpcrt__test_exit(int status) __asm__("exit");

#define criterion_skip_test(...)                                               \
    (rpcrt__test_pid_in_fini != 0 ? rpcrt__test_exit(0)                        \
                                  : (criterion_skip_test)(__VA_ARGS__))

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
