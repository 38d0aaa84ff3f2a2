/*
 * Faults of processes, links, disks and clocks: see faults.h.
 */
#include "kv/cluster/faults.h"

#include "kv/cluster/members.h"
#include "support/preload/trouble.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

static const char lost[] = "blackhole=1";

static void
nothing(struct group *group, unsigned member)
{
    (void)group;
    (void)member;
}

/* -- processes ------------------------------------------------------------- */

static void
kill_begin(struct group *group, unsigned member)
{
    if (group->members[member].alive) {
        group_end(group, member, SIGKILL);
    }
}

static void
kill_end(struct group *group, unsigned member)
{
    if (!group->members[member].alive) {
        group_start(group, member);
    }
}

/* As when the power fails for a moment. */
static void
kill_all(struct group *group, unsigned member)
{
    bool alive[GROUP_MEMBERS_MAX];
    unsigned i;

    (void)member;
    for (i = 0; i < group->n_members; i++) {
        alive[i] = group->members[i].alive;
        kill_begin(group, i);
    }
    for (i = 0; i < group->n_members; i++) {
        if (alive[i]) {
            group_start(group, i);
        }
    }
}

static void
pause_begin(struct group *group, unsigned member)
{
    group_pause(group, member);
}

static void
pause_end(struct group *group, unsigned member)
{
    group_resume(group, member);
}

/* An operator lets it lead; it may be unable to. */
static void
lead(struct group *group, unsigned member)
{
    struct daemon_result result;
    char address[32];

    (void)snprintf(address, sizeof(address), "ipc://m%u.socket", member);
    members_run(group, member, "transfer", address, &result);
}

/* -- links ----------------------------------------------------------------- */

/* Let all links from a member have faults, or all that lead to it. */
static void
links_set(struct group *group, unsigned member, bool from, const char *up,
          const char *down)
{
    unsigned i;

    for (i = 0; i < group->n_members; i++) {
        if (i != member) {
            group_link(group, from ? member : i, from ? i : member, up, down);
        }
    }
}

static void
cut_begin(struct group *group, unsigned member)
{
    group_isolate(group, member);
}

static void
links_heal(struct group *group, unsigned member)
{
    group_rejoin(group, member);
}

/* It hears others, who do not hear it. */
static void
mute_begin(struct group *group, unsigned member)
{
    links_set(group, member, true, lost, NULL);
}

static void
deaf_begin(struct group *group, unsigned member)
{
    links_set(group, member, false, lost, NULL);
}

/* Two do not reach each other; others reach both. */
static void
pair_begin(struct group *group, unsigned member)
{
    unsigned other = (member + 1) % group->n_members;

    group_link(group, member, other, lost, lost);
    group_link(group, other, member, lost, lost);
}

static void
slow_begin(struct group *group, unsigned member)
{
    links_set(group, member, true, "latency-ms=20,jitter-ms=20", NULL);
    links_set(group, member, false,
              "bytes-per-s=200000,close-after-bytes=50000",
              "latency-ms=20,jitter-ms=20");
}

/* -- disks and clocks ------------------------------------------------------ */

static void
trouble_end(struct group *group, unsigned member)
{
    static const char *const names[] = {TROUBLE_SLOW_DISK, TROUBLE_CLOCK_AHEAD,
                                        TROUBLE_CLOCK_BEHIND};
    unsigned i;

    for (i = 0; i < 3; i++) {
        faults_trouble(group, member, names[i], false);
    }
}

static void
disk_begin(struct group *group, unsigned member)
{
    faults_trouble(group, member, TROUBLE_SLOW_DISK, true);
}

static void
ahead_begin(struct group *group, unsigned member)
{
    faults_trouble(group, member, TROUBLE_CLOCK_AHEAD, true);
}

static void
behind_begin(struct group *group, unsigned member)
{
    faults_trouble(group, member, TROUBLE_CLOCK_BEHIND, true);
}

const struct fault faults[] = {{"is killed", kill_begin, kill_end},
                               {"is killed with all others", kill_all, nothing},
                               {"is stopped", pause_begin, pause_end},
                               {"is told to lead", lead, nothing},
                               {"is alone", cut_begin, links_heal},
                               {"is mute", mute_begin, links_heal},
                               {"is deaf", deaf_begin, links_heal},
                               {"misses one other", pair_begin, links_heal},
                               {"has slow links", slow_begin, links_heal},
                               {"has a slow disk", disk_begin, trouble_end},
                               {"is an hour ahead", ahead_begin, trouble_end},
                               {"is an hour behind", behind_begin, trouble_end},
                               {NULL, NULL, NULL}};
