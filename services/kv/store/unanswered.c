#include "kv/store/unanswered.h"

bool
kvs_unanswered_tick(struct kvs_unanswered *requests, int64_t elapsed_ms)
{
    if (atomic_exchange(&requests->answered, false)) {
        requests->overdue = requests->overdue && requests->ms >= KVS_QUICK_MS;
        requests->ms = 0;
    } else if (atomic_load(&requests->n_waiting) == 0) {
        requests->overdue = false;
        requests->ms = 0;
    } else {
        requests->ms += elapsed_ms;
        requests->overdue |= requests->ms >= KVS_UNANSWERED_MS;
    }
    return requests->overdue;
}
