/*
 * Finds a process or link in rund's state, and announces changes to it.
 */
#include "run/launcher.h"

#include <string.h>
#include <sys/eventfd.h>

struct rund_process *
rund_process_find(struct rund *rund, const char *name)
{
    size_t i;

    for (i = 0; i < rund->n_processes; i++) {
        if (strcmp(rund->processes[i].name, name) == 0) {
            return &rund->processes[i];
        }
    }
    return NULL;
}

struct rund_link *
rund_link_find(struct rund *rund, const char *from, const char *to)
{
    size_t i;

    for (i = 0; i < rund->n_links; i++) {
        struct rund_link *link = &rund->links[i];

        if (strcmp(link->from, from) == 0 && strcmp(link->to, to) == 0) {
            return link;
        }
    }
    return NULL;
}

void
rund_changed(struct rund *rund)
{
    rund->version++;
    common_monitor_signal(&rund->monitor);
    (void)eventfd_write(rund->wake, 1);
}

void
rund_commanded(struct rund *rund)
{
    rund->n_commands++;
    rund_changed(rund);
}
