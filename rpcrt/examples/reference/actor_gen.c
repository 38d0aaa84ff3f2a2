/* Call the generated functions instead, which check the types. In a turn, this
 * one sends a message with rpcrt_actor_tell(). */
#include "notes.actor.h"

void
count_view(struct rpcrt_actor *actor, const char *title)
{
    Count one = COUNT__INIT;

    one.n = 1;
    views_add_tell(actor, title, &one);
}
