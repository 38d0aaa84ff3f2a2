/*
 * Delivery: a call runs at most once unless its method is safe to repeat, and a failed call
 * reports whether it may have run.
 */
#include "load.h"
#include "table.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

void
each_call_runs_once(struct stage *stage)
{
    LOAD(load, stage);

    load_run(&load, 10);
}

static void
expect_failure_after_one_run(struct stage *stage, struct rpcrt_call *call,
                             const Notary__Task *task)
{
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    cr_assert_eq(stage_runs(stage, task), 1, "the call ran %u times",
                 stage_runs(stage, task));
    cr_assert_neq(rpcrt_call_code(call), RPCRT_OK);
    cr_assert_neq(rpcrt_call_code(call), RPCRT_DEADLINE_EXCEEDED, "%s",
                  rpcrt_call_message(call));
    cr_assert(rpcrt_call_may_have_run(call), "%s", rpcrt_call_message(call));
}

/* Begin with other calls, because proxies treat the loss of a used connection differently. */
void
crash_repeats_no_unmarked_call(struct stage *stage)
{
    Notary__Task task = TASK(stage, HOLD);
    STAGE_CALL(call, stage);

    each_call_runs_once(stage);
    notary_unmarked_start(call, &task, NULL, NULL);
    stage_kill_holder(stage);
    expect_failure_after_one_run(stage, call, &task);
}

void
crash_repeats_no_once_call(struct stage *stage)
{
    Notary__Task task = TASK(stage, HOLD);
    STAGE_CALL(call, stage);

    each_call_runs_once(stage);
    notary_once_start(call, &task, NULL, NULL);
    stage_kill_holder(stage);
    expect_failure_after_one_run(stage, call, &task);
}

void
restart_repeats_no_once_call(struct stage *stage)
{
    crash_repeats_no_once_call(stage);
}

/* Try until a handler runs, because on a busy machine the proxy may give up before that. */
void
timeout_repeats_no_once_call(struct stage *stage)
{
    const Notary__Receipt *receipt;
    Notary__Task task;
    STAGE_CALL(call, stage);

    do {
        task = TASK(stage, HOLD);
        cr_assert_neq(notary_once(call, &task, &receipt), RPCRT_OK,
                      "the call ran %u times", stage_runs(stage, &task));
    } while (stage_runs(stage, &task) == 0);
    expect_failure_after_one_run(stage, call, &task);
}

void
once_retry_gets_the_stored_reply(struct stage *stage)
{
    Notary__Task task = TASK(stage, DISCONNECT);
    const Notary__Receipt *receipt;
    STAGE_CALL(call, stage);

    stage->may_lose_crowd = true;
    expect_ok(call, notary_once(call, &task, &receipt));
    cr_assert_eq(receipt->id, task.id);
    cr_assert_eq(stage_runs(stage, &task), 1);
    cr_assert_gt(rpcrt_call_attempts(call), 1);
}

void
idempotent_call_survives_a_crash(struct stage *stage)
{
    Notary__Task task = TASK(stage, HOLD);
    const Notary__Receipt *receipt;
    STAGE_CALL(call, stage);

    each_call_runs_once(stage);
    notary_idempotent_start(call, &task, NULL, NULL);
    stage_kill_holder(stage);
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_ok(call, notary_idempotent_take(call, &receipt));
    cr_assert_eq(stage_runs(stage, &task), 2);
}

void
proxy_ageing_fails_no_call(struct stage *stage)
{
    LOAD(load, stage);

    load_run(&load, 50);
}

/* Count the workers that nginx has logged as shutting down. */
static unsigned
count_reloads(const struct stage *stage)
{
    FILE *log = fopen(stage->proxy_log, "re");
    char line[1024];
    unsigned n = 0;

    cr_assert_not_null(log);
    while (fgets(line, sizeof line, log) != NULL) {
        n += strstr(line, "gracefully shutting down") != NULL;
    }
    (void)fclose(log);
    return n;
}

void
proxy_reload_fails_no_call(struct stage *stage)
{
    LOAD(load, stage);

    load_run(&load, 5);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert_eq(kill(stage->proxy.pid, SIGHUP), 0);
        while (count_reloads(stage) == i) {
            load_run(&load, 5);
        }
        load_run(&load, 5);
    }
}
