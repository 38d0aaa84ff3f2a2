/*
 * callback-table [-j JOBS] [-t SECONDS] [-k] [-c] [-l] [PATTERN...]
 *
 * Runs cases of the table that table.h describes. A case is named
 * PLACE/SITUATION/ACTION/ROUTE, and the patterns are as in the shell. One that
 * begins with ! drops cases again.
 *
 * Without a pattern, it runs the gate's fixed cases and a sample that TEST_SEED
 * draws. With WIDE set it runs all cases, or under a sanitizer a larger sample.
 *
 *   -j  run this many cases at once
 *   -t  call a case hung after this many seconds
 *   -k  keep going after five failures
 *   -c  include the deadlocks that the headers forbid
 *   -l  only list the cases
 */
#include "table.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Each build draws another sample from the same seed. */
#if defined(__SANITIZE_THREAD__)
#define BUILD_NUMBER 2u
#elif defined(__SANITIZE_ADDRESS__)
#define BUILD_NUMBER 1u
#else
#define BUILD_NUMBER 0u
#endif
#define IS_SANITIZED (BUILD_NUMBER > 0)
#define N_DRAWN (IS_SANITIZED ? 200u : 600u)
#define N_DRAWN_WIDE 3000u

/* A case takes less than a second, unless the machine is very busy. */
#define WATCHDOG_S 120u

static unsigned
number(const char *text, unsigned otherwise)
{
    unsigned n = text == NULL ? 0 : (unsigned)strtoul(text, NULL, 10);

    return n > 0 ? n : otherwise;
}

static bool
choose(struct cases *cases, char **patterns)
{
    const unsigned seed = number(getenv("TEST_SEED"), 1);
    const char *wide = getenv("WIDE");
    const bool is_wide = wide != NULL && wide[0] != '\0';

    if (*patterns == NULL && is_wide && !IS_SANITIZED) {
        return cases_choose(cases, "*");
    }
    if (*patterns == NULL) {
        (void)fprintf(stderr, "a sample of %zu cases, with TEST_SEED=%u\n",
                      cases->n, seed);
        return cases_choose_sample(cases, is_wide ? N_DRAWN_WIDE : N_DRAWN,
                                   3 * seed + BUILD_NUMBER);
    }
    for (; *patterns != NULL; patterns++) {
        if (!cases_choose(cases, *patterns)) {
            return false;
        }
    }
    return true;
}

static void
list(const struct cases *cases)
{
    for (size_t i = 0; i < cases->n; i++) {
        if (cases->each[i].is_chosen) {
            puts(cases->each[i].name);
        }
    }
}

int
main(int argc, char **argv)
{
    static struct cases cases;
    struct runner_options options = {
        .program = argv[0], .n_jobs = 4, .watchdog_s = WATCHDOG_S};
    bool with_cycles = false, only_lists = false;

    for (int flag; (flag = getopt(argc, argv, "j:t:kcl")) != -1;) {
        if (flag == 'j') {
            options.n_jobs = number(optarg, options.n_jobs);
        } else if (flag == 't') {
            options.watchdog_s = number(optarg, options.watchdog_s);
        } else if (flag == '?') {
            return 2;
        }
        options.keeps_going |= flag == 'k';
        with_cycles |= flag == 'c';
        only_lists |= flag == 'l';
    }
    /* Leave nothing in the buffer that a child would print again. */
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    cases = cases_list(with_cycles);
    if (!choose(&cases, argv + optind)) {
        (void)fputs("callback-table: a pattern matches no case\n", stderr);
        return 2;
    }
    if (only_lists) {
        list(&cases);
        return 0;
    }
    return runner_run(&cases, &options) ? 0 : 1;
}
