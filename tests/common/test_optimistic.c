/*
 * Work that begins with records as they were seen last: what is known costs no
 * request, and what is wrong changes nothing.
 */
#include "tests/common/store_ground.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#define N_THREADS 4u
#define N_ROUNDS 30u

static const ProtobufCMessageDescriptor *const text_type =
    &kv__v1__load_request__descriptor;
static struct ground ground;

static void
ground_begin(void)
{
    ground_open(&ground, 5000, 0);
}

static void
ground_end(void)
{
    ground_close(&ground);
}

TestSuite(optimistic, .init = ground_begin, .fini = ground_end, .timeout = 60);

/* Raise the number under "n", once for each key. */
struct raise {
    struct common_work *work;
    const char *once;
    unsigned n_tries;
    long was;
    long refuse_from; /* 0: never */
};

static enum rpcrt_code
raise_try(void *arg)
{
    struct raise *raise = arg;
    struct common_work *work = raise->work;
    struct common_record once;
    struct common_record n;

    raise->n_tries++;
    common_read_new(work, raise->once, text_type, &once);
    common_read(work, "n", text_type, &n);
    if (common_read_now(work) != RPCRT_OK) {
        return common_work_code(work);
    }
    if (once.message != NULL) {
        return RPCRT_ALREADY_EXISTS;
    }
    raise->was = strtol(text_of(&n), NULL, 10);
    if (raise->refuse_from != 0 && raise->was >= raise->refuse_from) {
        return RPCRT_FAILED_PRECONDITION;
    }
    common_expect(work, &once);
    common_put(work, raise->once, NULL);
    common_expect(work, &n);
    put_text(work, "n", common_work_format(work, "%ld", raise->was + 1));
    return common_commit(work);
}

static enum rpcrt_code
raise_once(struct raise *raise, const char *once)
{
    enum rpcrt_code code;

    raise->once = once;
    raise->n_tries = 0;
    raise->work = common_work_new(ground.store, NULL, NULL);
    cr_assert_not_null(raise->work);
    code = common_work_try(raise->work, raise_try, raise);
    common_work_free(raise->work);
    return code;
}

/* As another program would: nobody here notices. */
static void
set_elsewhere(const char *text)
{
    WORK(work, ground.store, NULL);
    struct common_record n;

    common_read(work, "n", text_type, &n);
    expect_work(work, RPCRT_OK, common_read_now(work));
    common_expect(work, &n);
    put_text(work, "n", text);
    expect_work(work, RPCRT_OK, common_commit(work));
}

static uint64_t
requests(void)
{
    struct common_store_stats stats;

    common_store_get_stats(ground.store, &stats);
    return stats.requests;
}

Test(optimistic, costs_no_request_where_it_is_right)
{
    struct raise raise = {.was = 0};
    uint64_t before;

    make_text(&ground, "n", "1");
    before = requests();
    cr_expect_eq(raise_once(&raise, "a"), RPCRT_OK);
    cr_expect_eq(requests() - before, 2);
    before = requests();
    cr_expect_eq(raise_once(&raise, "b"), RPCRT_OK);
    cr_expect_eq(requests() - before, 1);
    cr_expect_eq(raise.was, 2);
    cr_expect_str_eq(read_text(&ground, "n"), "3");
}

Test(optimistic, changes_nothing_where_it_is_wrong)
{
    struct raise raise = {.was = 0};

    make_text(&ground, "n", "1");
    cr_expect_eq(raise_once(&raise, "a"), RPCRT_OK);
    set_elsewhere("10");
    cr_expect_eq(raise_once(&raise, "b"), RPCRT_OK);
    cr_expect_eq(raise.n_tries, 2);
    cr_expect_str_eq(read_text(&ground, "n"), "11");
    /* Nor where something is new that was there before. */
    cr_expect_eq(raise_once(&raise, "a"), RPCRT_ALREADY_EXISTS);
    cr_expect_str_eq(read_text(&ground, "n"), "11");
}

Test(optimistic, refuses_nobody)
{
    struct raise raise = {.refuse_from = 5};

    make_text(&ground, "n", "4");
    cr_expect_eq(raise_once(&raise, "a"), RPCRT_OK);
    set_elsewhere("2");
    cr_expect_eq(raise_once(&raise, "b"), RPCRT_OK);
    cr_expect_eq(raise.was, 2);
    cr_expect_eq(raise_once(&raise, "c"), RPCRT_OK);
    cr_expect_eq(raise_once(&raise, "d"), RPCRT_OK);
    cr_expect_eq(raise_once(&raise, "e"), RPCRT_FAILED_PRECONDITION);
    cr_expect_eq(raise.n_tries, 2, "it was refused by a guess");
}

/* The other store has the same key, written by the same revision. */
Test(optimistic, does_not_take_one_store_for_another)
{
    struct raise raise = {.was = 0};

    make_text(&ground, "n", "1");
    cr_expect_eq(raise_once(&raise, "a"), RPCRT_OK);
    ground_replace(&ground);
    make_text(&ground, "n", "100");
    set_elsewhere("200");
    cr_expect_eq(raise_once(&raise, "b"), RPCRT_OK);
    cr_expect_eq(raise.was, 200);
    cr_expect_eq(raise_once(&raise, "c"), RPCRT_OK);
    cr_expect_eq(raise.was, 201);
    cr_expect_eq(raise.n_tries, 1);
}

struct runner {
    pthread_t thread;
    unsigned number;
    unsigned n_wrong;
};

static void *
runner_main(void *arg)
{
    struct runner *runner = arg;
    struct raise raise = {.was = 0};
    char once[32];
    unsigned i;

    for (i = 0; i < N_ROUNDS; i++) {
        (void)snprintf(once, sizeof(once), "%u/%u", runner->number, i);
        runner->n_wrong += raise_once(&raise, once) == RPCRT_OK ? 0 : 1;
    }
    return NULL;
}

Test(optimistic, counts_once_while_answers_are_lost)
{
    struct runner runners[N_THREADS];
    char expected[16];
    unsigned i;

    make_text(&ground, "n", "0");
    ground_lose_every(&ground, 7);
    for (i = 0; i < N_THREADS; i++) {
        runners[i] = (struct runner){.number = i};
        cr_assert_eq(
            pthread_create(&runners[i].thread, NULL, runner_main, &runners[i]),
            0);
    }
    for (i = 0; i < N_THREADS; i++) {
        (void)pthread_join(runners[i].thread, NULL);
        cr_expect_eq(runners[i].n_wrong, 0);
    }
    ground_lose_every(&ground, 0);
    (void)snprintf(expected, sizeof(expected), "%u", N_THREADS * N_ROUNDS);
    cr_expect_str_eq(read_text(&ground, "n"), expected);
}
