/*
 * Makes a test of each cell of table.h, and chooses the cells of this run.
 */
#define _GNU_SOURCE /* FNM_EXTMATCH */

#include "table.h"

#include <criterion/hooks.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum when { CI, CI_ALONE, WIDE, WIDE_ALONE, ALL };

#define ROUTE_ROW(name, dials, listens, proxy, when)                           \
    {#name, {dials, listens, proxy}, when},
static const struct route_row {
    const char *name;
    struct route route;
    enum when when;
} routes[] = {ROUTES(ROUTE_ROW)};

#define ROWS_ALONE(claim, needs, setup) {#claim, claim, needs, setup},
#define ROWS_BOTH(claim, needs, setup)                                         \
    ROWS_ALONE(claim, needs, setup){#claim "_in_a_crowd", claim, needs,        \
                                    (setup) | CROWDED},
#define CLAIM_ROWS(r, claim, needs, setup, company)                            \
    ROWS_##company(claim, needs, setup)
static const struct claim_row {
    const char *name;
    void (*check)(struct stage *stage);
    unsigned needs, setup;
} claims[] = {CLAIMS(CLAIM_ROWS, -)};

#define EXCEPTION_ROW(route, claim, reason) {route, claim},
static const struct {
    const char *route, *claim;
} exceptions[] = {EXCEPTIONS(EXCEPTION_ROW)};

static const struct route_row *
route_of(const struct criterion_test *test)
{
    const struct route_row *row = routes;

    while (strcmp(row->name, test->category) != 0) {
        row++;
    }
    return row;
}

static const struct claim_row *
claim_of(const struct criterion_test *test)
{
    const struct claim_row *row = claims;

    while (strcmp(row->name, test->name) != 0) {
        row++;
    }
    return row;
}

static bool
has(const char *text, const char *part)
{
    return text != NULL && strstr(text, part) != NULL;
}

/* Return the needs that a route meets. */
static unsigned
offers(const struct route *route)
{
    bool direct = route->proxy == NULL;
    unsigned met = direct ? DIRECT : PROXY;

    met |= has(route->listens, "inproc") ? 0 : PROCESS;
    met |= has(route->listens, "tcp") || has(route->listens, "http") ? PORT : 0;
    met |= has(route->proxy, "nginx") ? NGINX : 0;
    met |= !has(route->dials, "connect") || (direct && has(route->dials, "+h2"))
               ? DUPLEX
               : 0;
    met |= has(route->dials, "connect://") ||
                   has(route->dials, "connect+proto+h2://")
               ? REST
               : 0;
    met |= !direct && !has(route->proxy, "caddy") ? TIMEOUT : 0;
    met |= direct && (strcmp(route->dials, "tcp://") == 0 ||
                      strcmp(route->dials, "grpc://") == 0)
               ? PLAIN
               : 0;
    return met;
}

static bool
is_exception(const struct criterion_test *test)
{
    for (size_t i = 0; i < COUNT(exceptions); i++) {
        if (fnmatch(exceptions[i].route, test->category, FNM_EXTMATCH) == 0 &&
            fnmatch(exceptions[i].claim, test->name, FNM_EXTMATCH) == 0) {
            return true;
        }
    }
    return false;
}

static bool
is_set(const char *variable)
{
    const char *value = getenv(variable);

    return value != NULL && value[0] != '\0';
}

static bool
is_chosen(const struct criterion_test *test)
{
    const struct route_row *row = route_of(test);
    bool has_crowd = row->when == CI || row->when == WIDE;
    bool is_due = row->when <= (is_set("WIDE") ? WIDE_ALONE : CI_ALONE) &&
                  (has_crowd || !(claim_of(test)->setup & CROWDED));

    return (claim_of(test)->needs & ~offers(&row->route)) == 0 &&
           is_exception(test) == is_set("EXCEPTIONS") &&
           (is_due || is_set("ALL") || is_set("CRITERION_TEST_PATTERN"));
}

ReportHook(PRE_ALL)(struct criterion_test_set *all)
{
    FOREACH_SET(struct criterion_suite_set * suite, all->suites)
    {
        FOREACH_SET(struct criterion_test * test, suite->tests)
        {
            test->data->disabled |= !is_chosen(test);
        }
    }
}

static void
run_cell(void)
{
    const struct claim_row *claim = claim_of(criterion_current_test);
    OPEN(stage, stage, &route_of(criterion_current_test)->route, claim->setup);

    claim->check(&stage);
}

#define TESTS_ALONE(route, claim)                                              \
    Test(route, claim, .timeout = 180)                                         \
    {                                                                          \
        run_cell();                                                            \
    }
#define TESTS_BOTH(route, claim)                                               \
    TESTS_ALONE(route, claim) TESTS_ALONE(route, claim##_in_a_crowd)
#define CLAIM_TESTS(route, claim, needs, setup, company)                       \
    TESTS_##company(route, claim)
#define ROUTE_TESTS(route, ...) CLAIMS(CLAIM_TESTS, route)
ROUTES(ROUTE_TESTS)
