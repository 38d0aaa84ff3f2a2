/*
 * Which transports and engines a claim is tried on (see matrix.h), and for how long.
 */
#include "tests/support/matrix.h"

#include <criterion/criterion.h>
#include <criterion/hooks.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SLOWER 4
#else
#define SLOWER 1
#endif

static const char *const transports[] = {"_inproc", "_ipc", "_tcp", "_tls"};

#define N_TRANSPORTS (sizeof(transports) / sizeof(transports[0]))

/* FNV-1a */
static size_t
hash(const char *text, size_t size)
{
    uint64_t sum = UINT64_C(0xcbf29ce484222325);

    while (size-- > 0) {
        sum = (sum ^ (uint8_t)*text++) * UINT64_C(0x100000001b3);
    }
    return (size_t)(sum >> 20);
}

static bool
is_wanted(const char *claim, size_t length, size_t cell, size_t n_cells)
{
    const char *matrix = getenv("MATRIX");
    unsigned further = 0;

    if (matrix == NULL || strcmp(matrix, "all") == 0) {
        return true;
    }
    if (strcmp(matrix, "once") != 0 &&
        sscanf(matrix, "once+%u", &further) != 1) {
        (void)fprintf(stderr, "MATRIX=%s: not all, once or once+1\n", matrix);
        abort();
    }
    return (hash(claim, length) + further) % n_cells == cell;
}

bool
matrix_has(const char *claim, size_t cell, size_t n_cells)
{
    return is_wanted(claim, strlen(claim), cell, n_cells);
}

/* The transport that a test's name ends with; N_TRANSPORTS: none. */
static size_t
transport_find(const char *name, size_t *ret_length)
{
    size_t length = strlen(name);
    size_t i;

    for (i = 0; i < N_TRANSPORTS; i++) {
        size_t ending = strlen(transports[i]);

        if (length > ending &&
            strcmp(name + length - ending, transports[i]) == 0) {
            *ret_length = length - ending;
            break;
        }
    }
    return i;
}

/* Leave out what is not wanted. Of the transports a claim may have some only.
 */
static void
suite_thin(struct criterion_ordered_set *tests)
{
    FOREACH_SET(struct criterion_test * test, tests)
    {
        size_t length = 0;
        size_t mine = transport_find(test->name, &length);
        size_t cell = 0;
        size_t n_cells = 0;

        if (mine == N_TRANSPORTS) {
            continue;
        }
        FOREACH_SET(struct criterion_test * other, tests)
        {
            size_t other_length = 0;
            size_t transport = transport_find(other->name, &other_length);

            if (transport < N_TRANSPORTS && other_length == length &&
                strncmp(other->name, test->name, length) == 0) {
                cell += transport < mine;
                n_cells++;
            }
        }
        if (!is_wanted(test->name, length, cell, n_cells)) {
            test->data->disabled = true;
        }
    }
}

static void
suite_halve(struct criterion_ordered_set *tests)
{
    unsigned n_seen = 0;

    FOREACH_SET(struct criterion_test * test, tests)
    {
        if (!test->data->disabled) {
            test->data->disabled = n_seen++ % 2 == 1;
        }
    }
}

/* Timeouts are for tests that hang, and sanitizers make the others several times slower. Under
 * `make debug`, a test may sit at a breakpoint, so it gets 0, which is no limit. */
static void
suite_allow_time(struct criterion_suite_set *suite)
{
    double factor = getenv("TEST_DEBUG") != NULL ? 0 : SLOWER;

    if (suite->suite.data != NULL) {
        suite->suite.data->timeout *= factor;
    }
    FOREACH_SET(struct criterion_test * test, suite->tests)
    {
        test->data->timeout *= factor;
    }
}

ReportHook(PRE_ALL)(struct criterion_test_set *all)
{
    const char *half = getenv("TEST_HALF");

    FOREACH_SET(struct criterion_suite_set * suite, all->suites)
    {
        suite_thin(suite->tests);
        if (half != NULL && half[0] != '\0') {
            suite_halve(suite->tests);
        }
        suite_allow_time(suite);
    }
}
