/*
 * Deadlines: a deadline travels with its call, and both ends enforce it.
 */
#include "table.h"

#include <signal.h>
#include <sys/wait.h>

void
deadline_reaches_the_handler(struct stage *stage)
{
    Notary__Task task = TASK(stage, RETURN);
    const Notary__Receipt *receipt;
    STAGE_CALL(call, stage);
    int64_t took_ms;

    expect_ok(call, notary_unmarked(call, &task, &receipt));
    took_ms = (int64_t)rpcrt_call_duration_us(call) / 1000;
    /* Allow for rounding on the way. */
    cr_assert_leq(receipt->time_left_ms, STAGE_TIMEOUT_MS + 10);
    cr_assert_geq(receipt->time_left_ms, STAGE_TIMEOUT_MS - 10 - took_ms);
}

void
deadline_ends_call_and_handler(struct stage *stage)
{
    const Notary__Receipt *receipt;
    bool has_run = false;

    for (uint32_t ms = 50; !has_run; ms *= 2) {
        Notary__Task task = TASK(stage, AWAIT_LOSS);
        CALL_OF(call, bed_call(stage->channel, ms));

        expect_code(call, RPCRT_DEADLINE_EXCEEDED,
                    notary_unmarked(call, &task, &receipt));
        has_run = stage_runs(stage, &task) > 0;
        cr_assert(!has_run || rpcrt_call_may_have_run(call));
    }
    while (stage->record->n_lost == 0) {
        bed_sleep_ms(1);
    }
}

void
deadline_holds_with_a_frozen_server(struct stage *stage)
{
    Notary__Task task = TASK(stage, RETURN);
    const Notary__Receipt *receipt;
    CALL_OF(call, bed_call(stage->channel, 50));
    pid_t server = stage->servers[0].pid;

    each_call_runs_once(stage);
    cr_assert_gt(server, 0);
    cr_assert_eq(kill(server, SIGSTOP), 0);
    cr_assert_eq(waitpid(server, NULL, WUNTRACED), server);
    expect_code(call, RPCRT_DEADLINE_EXCEEDED,
                notary_unmarked(call, &task, &receipt));
    cr_assert_eq(kill(server, SIGCONT), 0);
    each_call_runs_once(stage);
}
