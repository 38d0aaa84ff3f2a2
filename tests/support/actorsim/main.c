/* Play the scripted days of a step, then random ones, and report the first that goes wrong. */
#include "tests/support/actorsim/actorsim.h"
#include "tests/support/sim/engine.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Bound the work for a program that sends far more messages than it needs. */
#define POINTS_MAX 400u

static const char *const steps[] = {[SHOP_DELIVER] = "deliver",
                                    [SHOP_REORDER] = "reorder",
                                    [SHOP_LOSE] = "lose",
                                    [SHOP_CRASH] = "crash"};

struct run {
    const char *command;
    enum shop_step step;
    uint64_t n_days;
    uint64_t first;
    uint64_t first_script; /* from 1 */
    uint64_t last_script;
    const char *replay; /* the only day to play, or NULL */
    struct shop_program *program;
    struct shop_counts counts;
};

/* -- the report ------------------------------------------------------------ */

/* Print text that may quote the program, without control characters for the terminal. */
static void
text_print(const char *text)
{
    for (; *text != '\0'; text++) {
        unsigned char c = (unsigned char)*text;

        putchar((c < ' ' && c != '\n') || c == 0x7f ? '?' : c);
    }
}

/* Print a word so that a shell reads it back unchanged. */
static void
word_print(const char *word)
{
    if (strpbrk(word, " \t\n\"'`$&|;<>()*?[]{}#~!\\") == NULL) {
        fputs(word, stdout);
        return;
    }
    putchar('\'');
    for (; *word != '\0'; word++) {
        if (*word == '\'') {
            fputs("'\\'", stdout);
        }
        putchar(*word);
    }
    putchar('\'');
}

static void
safety_print(const struct shop_result *result)
{
    if (result->is_unsafe) {
        puts(SIM_UNSAFE_LINE);
    }
}

static void
story_print(const struct run *run, const char *day,
            const struct shop_result *result)
{
    printf("\n%s", result->story);
    if (result->fault != NULL) {
        fputs("FAULT ", stdout);
        text_print(result->fault);
        printf("\nagain: make actors SEED=%s STEP=%s RUN=", day,
               steps[run->step]);
        word_print(run->command);
        putchar('\n');
    }
}

static void
result_free(struct shop_result *result)
{
    free(result->fault);
    free(result->story);
}

static void
counts_print(const struct shop_counts *counts)
{
    printf("%" PRIu64 " sold, %" PRIu64 " refused, %" PRIu64
           " cancelled; %" PRIu64 " messages, %" PRIu64 " lost, %" PRIu64
           " doubled; %" PRIu64 " crashes\n",
           counts->sold, counts->refused, counts->cancelled, counts->messages,
           counts->lost, counts->copies, counts->crashes);
}

/* -- days ------------------------------------------------------------------ */

/* Play a script with its fault at each point, until one goes wrong. Return whether all passed. */
static bool
script_play(struct run *run, size_t number, bool tell_story)
{
    const struct shop_script *script = &shop_scripts[number];
    struct shop_result result;
    unsigned point = 0;
    char name[48];

    do {
        struct shop_day day = shop_day_scripted(script, ++point);

        result = shop_play(&day, run->program, false, &run->counts);
    } while (result.fault == NULL && point < result.n_points &&
             point < POINTS_MAX);
    if (result.fault == NULL) {
        return true;
    }
    (void)snprintf(name, sizeof(name), "bad-%zu.%u", number + 1, point);
    printf("wrong: %s (step %s, SEED=%s)\n", script->name, steps[script->step],
           name);
    safety_print(&result);
    if (tell_story) {
        story_print(run, name, &result);
        putchar('\n');
    }
    result_free(&result);
    return false;
}

/* Play the scripts of a step. Clear `good` if one goes wrong. */
static void
step_play(struct run *run, enum shop_step step, bool *good)
{
    size_t n_due = 0;
    size_t n_passed = 0;
    size_t i;

    for (i = run->first_script - 1; i < run->last_script; i++) {
        if (shop_scripts[i].step != step) {
            continue;
        }
        n_due++;
        /* Don't wait again and again for a program that can't start. */
        if ((*good || shop_program_has_answered(run->program)) &&
            script_play(run, i, *good)) {
            n_passed++;
        } else {
            *good = false;
        }
    }
    printf("%s: %zu of %zu scripted days passed\n", steps[step], n_passed,
           n_due);
}

static bool
scripts_play(struct run *run)
{
    enum shop_step step;
    bool good = true;

    for (step = SHOP_DELIVER; step <= run->step; step++) {
        step_play(run, step, &good);
    }
    if (!good) {
        puts("No random day was tried.");
    }
    return good;
}

static bool
random_days_play(struct run *run)
{
    bool shows_progress = isatty(STDERR_FILENO);
    uint64_t i;

    for (i = 0; i < run->n_days; i++) {
        struct shop_day day = shop_day_random(run->step, run->first + i);
        struct shop_result result =
            shop_play(&day, run->program, false, &run->counts);
        char name[24];

        if (result.fault != NULL) {
            (void)snprintf(name, sizeof(name), "%" PRIu64, run->first + i);
            printf("wrong: random day %" PRIu64 " of %" PRIu64 " (SEED=%s)\n",
                   i + 1, run->n_days, name);
            safety_print(&result);
            story_print(run, name, &result);
            result_free(&result);
            return false;
        }
        if (shows_progress) {
            fprintf(stderr, "  day %" PRIu64 " of %" PRIu64 "\r", i + 1,
                    run->n_days);
        }
    }
    counts_print(&run->counts);
    printf("nothing was wrong on %" PRIu64 " days\n", run->n_days);
    return true;
}

/* -- the command line ------------------------------------------------------ */

/* Read a decimal number that ends at `stop`. Return what follows `stop`, or NULL. */
static const char *
number_read(const char *text, char stop, uint64_t *ret_number)
{
    char *end;

    errno = 0;
    *ret_number = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && errno == 0 && *end == stop ? end + 1
                                                                      : NULL;
}

/* Read "17" as a random day, and "bad-3.5" as script 3 with its fault at point 5. */
static bool
day_read(const struct run *run, const char *text, struct shop_day *ret_day)
{
    uint64_t number;
    uint64_t point;

    if (number_read(text, '\0', &number) != NULL) {
        *ret_day = shop_day_random(run->step, number);
        return true;
    }
    text = strncmp(text, "bad-", 4) == 0 ? number_read(text + 4, '.', &number)
                                         : NULL;
    if (text == NULL || number_read(text, '\0', &point) == NULL ||
        number == 0 || number > shop_n_scripts || point > POINTS_MAX) {
        return false;
    }
    *ret_day = shop_day_scripted(&shop_scripts[number - 1], (unsigned)point);
    return true;
}

/* Return the exit code. */
static int
replay(struct run *run)
{
    struct shop_result result;
    struct shop_day day;
    int code;

    if (!day_read(run, run->replay, &day)) {
        fprintf(stderr,
                "actorsim: there is no day '%s': expected a seed such as 17, "
                "or a scripted day such as bad-5.2\n",
                run->replay);
        return 2;
    }
    result = shop_play(&day, run->program, true, &run->counts);
    safety_print(&result);
    story_print(run, run->replay, &result);
    code = result.fault != NULL;
    if (code == 0) {
        puts("nothing was wrong on this day");
    }
    result_free(&result);
    return code;
}

static void
usage(FILE *out)
{
    fputs("usage: actorsim [--step STEP] --run COMMAND [DAYS [FIRST]]\n"
          "       actorsim [--step STEP] --run COMMAND --trace DAY\n"
          "Test the actors of a pet shop (lesson 21): play the scripted days, "
          "then DAYS\nrandom ones (100), beginning with the seed FIRST (1).\n\n"
          "  --run COMMAND  the shell command that starts your program\n"
          "  --step STEP    deliver, reorder, lose or crash (the default)\n"
          "  --scripts N-M  of the step's scripted days, play only bad-N to "
          "bad-M\n"
          "  --trace DAY    replay one day, such as 17 or bad-5.2, with every "
          "line\n\n"
          "Exit code: 0 if nothing was wrong, 1 if something was, 2 for a "
          "usage error.\n",
          out);
}

static bool
reject(const char *word, const char *expected)
{
    fprintf(stderr, "actorsim: '%s': expected %s; see --help\n", word,
            expected);
    return false;
}

static bool
scripts_read(struct run *run, const char *text)
{
    const char *last = number_read(text, '-', &run->first_script);

    if (last == NULL || number_read(last, '\0', &run->last_script) == NULL ||
        run->first_script == 0 || run->first_script > run->last_script ||
        run->last_script > shop_n_scripts) {
        return reject(text, "a range of scripted days, such as 5-12");
    }
    return true;
}

static bool
flag_read(struct run *run, const char *flag, const char *value)
{
    if (strcmp(flag, "--run") == 0) {
        /* Accept the prefix that lesson 17 has taught. */
        run->command = strncmp(value, "exec:", 5) == 0 ? value + 5 : value;
    } else if (strcmp(flag, "--trace") == 0) {
        run->replay = value;
    } else if (strcmp(flag, "--scripts") == 0) {
        return scripts_read(run, value);
    } else if (strcmp(flag, "--step") == 0) {
        run->step = SHOP_DELIVER;
        while (strcmp(steps[run->step], value) != 0) {
            if (++run->step == SHOP_STEP_END) {
                return reject(value, "deliver, reorder, lose or crash");
            }
        }
    } else {
        return reject(flag, "--run, --step, --scripts or --trace");
    }
    return true;
}

static bool
arguments_read(struct run *run, int argc, char **argv)
{
    uint64_t *numbers[] = {&run->n_days, &run->first};
    size_t n_numbers = 0;
    int i;

    for (i = 1; i < argc; i++) {
        if (strncmp(argv[i], "--", 2) == 0) {
            if (i + 1 == argc) {
                return reject(argv[i], "a flag and its value");
            }
            if (!flag_read(run, argv[i], argv[i + 1])) {
                return false;
            }
            i++;
        } else if (n_numbers == 2 ||
                   number_read(argv[i], '\0', numbers[n_numbers++]) == NULL) {
            return reject(argv[i], "a number of days, then a first seed");
        }
    }
    if (run->command[0] == '\0') {
        fputs("actorsim: name your program, as in --run ./mine.py or "
              "make actors RUN=./mine.py\n",
              stderr);
        return false;
    }
    return true;
}

int
main(int argc, char **argv)
{
    struct run run = {.command = "",
                      .step = SHOP_CRASH,
                      .n_days = 100,
                      .first = 1,
                      .first_script = 1,
                      .last_script = shop_n_scripts};
    int code;

    if (argc == 2 && strcmp(argv[1], "--help") == 0) {
        usage(stdout);
        return 0;
    }
    if (!arguments_read(&run, argc, argv)) {
        return 2;
    }
    /* Keep our lines in order with the program's standard error. */
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    run.program = shop_program_new(run.command);
    code = run.replay != NULL ? replay(&run)
                              : !(scripts_play(&run) && random_days_play(&run));
    shop_program_free(run.program);
    return code;
}
