/*
 * See load.h.
 */
#include "load.h"

static void
start(struct load *load, unsigned i)
{
    load->tasks[i] = TASK(load->stage, RETURN);
    load->calls[i] = bed_call(load->stage->channel, STAGE_TIMEOUT_MS);
    notary_unmarked_start(load->calls[i], &load->tasks[i], NULL, NULL);
}

static void
check(struct load *load, unsigned i)
{
    CALL_OF(call, load->calls[i]);
    const Notary__Receipt *receipt;

    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_ok(call, notary_unmarked_take(call, &receipt));
    cr_assert_eq(receipt->id, load->tasks[i].id);
    cr_assert_eq(stage_runs(load->stage, &load->tasks[i]), 1);
}

void
load_open(struct load *load, struct stage *stage)
{
    load->stage = stage;
    for (unsigned i = 0; i < LOAD_CALLS; i++) {
        start(load, i);
    }
}

void
load_run(struct load *load, unsigned n_rounds)
{
    for (unsigned i = 0; i < n_rounds * LOAD_CALLS; i++) {
        check(load, i % LOAD_CALLS);
        start(load, i % LOAD_CALLS);
    }
}

void
load_close(struct load *load)
{
    for (unsigned i = 0; i < LOAD_CALLS; i++) {
        check(load, i);
    }
}
