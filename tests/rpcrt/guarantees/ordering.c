/*
 * Ordering: a stream's messages arrive complete and in order, before its status.
 */
#include "table.h"
#include "transfer.h"

#include <poll.h>

void
messages_precede_the_status(struct stage *stage)
{
    Notary__Task task = TRANSFER(stage, FAIL, 500, 5000);
    STAGE_CALL(call, stage);

    notary_download_open(call, &task);
    transfer_read(call, &task);
    expect_code(call, RPCRT_DATA_LOSS, transfer_end(call));
}

void
upload_arrives_in_order(struct stage *stage)
{
    Notary__Task task = TRANSFER(stage, RETURN, 500, 5000);
    STAGE_CALL(call, stage);

    transfer_begin_upload(call, &task);
    transfer_finish_upload(call, &task, 0);
}

void
live_stream_delivers_at_once(struct stage *stage)
{
    Notary__Task task = TRANSFER(stage, HOLD, 1, 10);
    STAGE_CALL(call, stage);

    notary_download_open(call, &task);
    transfer_read(call, &task);
    stage_release(stage);
    expect_ok(call, transfer_end(call));
}

void
both_ends_take_turns(struct stage *stage)
{
    Google__Api__HttpBody body = GOOGLE__API__HTTP_BODY__INIT;
    const Google__Api__HttpBody *echo;
    STAGE_CALL(call, stage);

    notary_echo_open(call);
    for (uint32_t i = 0; i < 20; i++) {
        body.data = notary_piece(i, 100);
        cr_assert(notary_echo_send(call, &body));
        cr_assert(notary_echo_next(call, &echo));
        cr_assert(notary_is_piece(echo->data, i, 100));
    }
    notary_echo_close_send(call);
    cr_assert_not(notary_echo_next(call, &echo));
    expect_ok(call, notary_echo_finish(call));
}

/* The pause is longer than the timeouts that proxies.md doesn't ask to raise. */
void
quiet_stream_stays_open(struct stage *stage)
{
    Google__Api__HttpBody body = GOOGLE__API__HTTP_BODY__INIT;
    const Google__Api__HttpBody *echo;
    STAGE_CALL(call, stage);

    notary_echo_open(call);
    cr_assert(notary_echo_send(call, &body));
    cr_assert(notary_echo_next(call, &echo));
    (void)poll(NULL, 0, 1500);
    cr_assert(notary_echo_send(call, &body));
    cr_assert(notary_echo_next(call, &echo), "%s", rpcrt_call_message(call));
    notary_echo_close_send(call);
    cr_assert_not(notary_echo_next(call, &echo));
    expect_ok(call, notary_echo_finish(call));
}

void
cut_stream_fails(struct stage *stage)
{
    Notary__Task task = TRANSFER(stage, HOLD, 10, 5000);
    STAGE_CALL(call, stage);

    notary_download_open(call, &task);
    transfer_read(call, &task);
    stage_kill_holder(stage);
    cr_assert_neq(transfer_end(call), RPCRT_OK);
    cr_assert_neq(rpcrt_call_code(call), RPCRT_DEADLINE_EXCEEDED);
    cr_assert(rpcrt_call_may_have_run(call));
}

void
slow_reader_outlives_the_server(struct stage *stage)
{
    Notary__Task task = TRANSFER(stage, HOLD, 50, 5000);
    STAGE_CALL(call, stage);

    notary_download_open(call, &task);
    bed_await(&stage->record->n_held, 1);
    stage_shut_down(stage);
    stage_release(stage);
    stage_await_exit(stage);
    transfer_read(call, &task);
    expect_ok(call, transfer_end(call));
}
