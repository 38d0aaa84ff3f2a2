/*
 * Graceful shutdown: after SIGTERM, a server finishes its running calls, and then stops.
 */
#include "load.h"
#include "table.h"
#include "transfer.h"

#include <signal.h>

void
shutdown_finishes_running_calls(struct stage *stage)
{
    Notary__Task task = TASK(stage, HOLD);
    Notary__Task down = TRANSFER(stage, HOLD, 10, 5000);
    Notary__Task up = TRANSFER(stage, HOLD, 500, 5000);
    const Notary__Receipt *receipt;
    STAGE_CALL(call, stage);
    STAGE_CALL(download, stage);
    STAGE_CALL(upload, stage);

    notary_unmarked_start(call, &task, NULL, NULL);
    notary_download_open(download, &down);
    transfer_begin_upload(upload, &up);
    transfer_read(download, &down);
    bed_await(&stage->record->n_held, 3);
    stage_shut_down(stage);
    stage_release(stage);

    transfer_finish_upload(upload, &up, 0);
    expect_ok(download, transfer_end(download));
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_ok(call, notary_unmarked_take(call, &receipt));
    stage_await_exit(stage);
}

void
shutdown_moves_new_calls(struct stage *stage)
{
    LOAD(load, stage);

    load_run(&load, 5);
    cr_assert_eq(kill(stage->servers[0].pid, SIGTERM), 0);
    while (stage->record->n_draining == 0) {
        load_run(&load, 1);
    }
    load_run(&load, 5);
    stage_await_exit(stage);
    load_run(&load, 5);
}
