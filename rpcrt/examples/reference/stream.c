/* Send a stream of replies in a handler, and read it in the client. */
#include "notes.client.h"
#include "notes.server.h"
#include <stdio.h>

enum rpcrt_code
list_notes(void *, struct rpcrt_ctx *ctx, const Query *)
{
    static const char *const titles[] = {"plan", "budget", nullptr};
    Note note = NOTE__INIT;
    enum rpcrt_code code = RPCRT_OK;

    for (size_t i = 0; code == RPCRT_OK && titles[i] != nullptr; i++) {
        note.title = titles[i];
        code = notes_list_reply(ctx, &note); /* waits for a slow client */
    }
    return code;
}

enum rpcrt_code
print_titles(struct rpcrt_call *call, const Query *request)
{
    const Note *note;

    notes_list_open(call, request);
    while (notes_list_next(call, &note)) {
        puts(note->title);
    }
    return notes_list_finish(call);
}
