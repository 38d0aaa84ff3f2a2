/* Log a message without its sensitive fields. */
#include "notes.rpc.h"
#include <rpcrt/print.h>
#include <stdio.h>

void
log_note(const Note *note)
{
    char text[200];
    size_t length = rpcrt_print(&note->base, &notes_proto, text, sizeof text);

    fprintf(stderr, "%s%s\n", text, length < sizeof text ? "" : "...");
}
