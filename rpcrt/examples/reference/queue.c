/* Run n calls at once, and print their results as they arrive. */
#include "notes.client.h"
#include <rpcrt/queue.h>
#include <stdio.h>

enum rpcrt_code
show_all(struct rpcrt_call *const *calls, const Query *requests, size_t n)
{
    struct rpcrt_queue *queue;
    struct rpcrt_call *call;
    const Note *note;
    enum rpcrt_code code = rpcrt_queue_new(&queue);

    if (code != RPCRT_OK) {
        return code;
    }
    for (size_t i = 0; i < n; i++) {
        notes_get_start(calls[i], &requests[i], rpcrt_queue_done, queue);
    }
    while (rpcrt_queue_wait_any(queue, RPCRT_FOREVER, &call) == RPCRT_OK) {
        if (notes_get_take(call, &note) == RPCRT_OK) {
            puts(note->title);
        } else {
            fprintf(stderr, "%s\n", rpcrt_call_message(call));
            code = rpcrt_call_code(call);
        }
    }
    rpcrt_queue_free(queue);
    return code;
}
