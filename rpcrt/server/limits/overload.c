#include "server/limits/overload.h"

/*
 * CoDel decides whether a call has waited too long from the waits of all calls.
 * A queue that empties now and then is healthy, however long it gets. If even
 * the shortest wait stays above a target, the queue only adds delay (Nichols
 * and Jacobson, "Controlling Queue Delay", ACM Queue 10(5), 2012). While that
 * lasts, we shed calls that have waited twice the target, as Facebook does
 * ("Fail at Scale", ACM Queue 13(8), 2015).
 *
 * The caller supplies the time and the locking.
 */

void
rpcrt__codel_init(struct rpcrt__codel *codel, uint64_t target_ns,
                  uint64_t interval_ns)
{
    *codel = (struct rpcrt__codel){.target_ns = target_ns,
                                   .interval_ns = interval_ns};
}

bool
rpcrt__codel_sheds(struct rpcrt__codel *codel, uint64_t now_ns,
                   uint64_t waited_ns)
{
    if (codel->target_ns == 0) {
        return false;
    }
    if (now_ns >= codel->until_ns) {
        /* If no call left the queue for a whole interval, `least_ns` is out of
         * date and doesn't count. */
        codel->overloaded = now_ns < codel->until_ns + codel->interval_ns &&
                            codel->least_ns > codel->target_ns;
        codel->until_ns = now_ns + codel->interval_ns;
        codel->least_ns = waited_ns;
    } else if (waited_ns < codel->least_ns) {
        codel->least_ns = waited_ns;
    }
    return codel->overloaded && waited_ns > 2 * codel->target_ns;
}
