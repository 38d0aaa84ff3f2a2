/*
 * See transfer.h.
 */
#include "transfer.h"

#include "support/probe.h"
#include "support/notary/notary.h"

void
transfer_read(struct rpcrt_call *call, const Notary__Task *task)
{
    const Google__Api__HttpBody *body;

    for (uint32_t i = 0; i < task->n_pieces; i++) {
        if (!notary_download_next(call, &body)) {
            enum rpcrt_code code = notary_download_finish(call);

            cr_assert_fail("%s after %u of %u pieces: %s",
                           rpcrt_code_name(code), i, task->n_pieces,
                           rpcrt_call_message(call));
        }
        cr_assert(notary_is_piece(body->data, i, task->piece_size),
                  "piece %u is wrong", i);
    }
}

enum rpcrt_code
transfer_end(struct rpcrt_call *call)
{
    const Google__Api__HttpBody *body;

    cr_assert_not(notary_download_next(call, &body));
    return notary_download_finish(call);
}

void
transfer_begin_upload(struct rpcrt_call *call, const Notary__Task *task)
{
    notary_upload_open(call);
    cr_assert(notary_upload_send(call, task));
}

bool
transfer_send(struct rpcrt_call *call, const Notary__Task *task, uint32_t i)
{
    Notary__Task message = NOTARY__TASK__INIT;

    message.piece = notary_piece(i, task->piece_size);
    return notary_upload_send(call, &message);
}

void
transfer_finish_upload(struct rpcrt_call *call, const Notary__Task *task,
                       uint32_t first)
{
    const Notary__Receipt *receipt;

    for (uint32_t i = first; i < task->n_pieces && transfer_send(call, task, i);
         i++) {
    }
    notary_upload_close_send(call);
    expect_ok(call, notary_upload_finish(call, &receipt));
    cr_assert_eq(receipt->count, task->n_pieces);
}
