/*
 * Findings about a Raft cluster, from a member's own state and from the
 * leader's view of all members.
 */
#include "kvctl/findings.h"

/* The time after which a member counts as silent. The leader normally hears
 * from each member several times a second. */
#define SILENT_MS_MAX 3000u

/* Report a server that has not joined a cluster, was removed, or is rejected by
 * the other members. Returns true if it is a working member. */
static bool
check_membership(const Kv__V1__ClusterState *own,
                 struct kvctl_findings *findings)
{
    if (own->role == KV__V1__CLUSTER_ROLE__NEW) {
        kvctl_findings_add(
            findings, "no-cluster",
            "This server belongs to no cluster yet, it refuses to read and to "
            "change anything. Let it join one ('kvctl cluster add' at a member "
            "of that), or make a cluster of it ('kvctl cluster found').");
        return false;
    }
    if (own->role == KV__V1__CLUSTER_ROLE__OUT && own->stopped[0] == '\0') {
        kvctl_findings_add(
            findings, "removed",
            "This server was removed from its cluster: what it has gets older "
            "and older. End it; to let it join again, start it with a new "
            "directory, then 'kvctl cluster add' it at a member.");
        return false;
    }
    if (own->refused[0] != '\0') {
        kvctl_findings_add(
            findings, "refused",
            "The others refuse this server: %.400s. End this one. To make a "
            "new member of it, start it with a new directory.",
            own->refused);
        return false;
    }
    return own->stopped[0] == '\0'; /* the store's findings already report a
                                       stopped member */
}

/* Return true if the state comes from the leader. Only the leader has the other
 * members' state; a member that can't reach the leader replies with its own
 * view. */
static bool
is_from_leader(const Kv__V1__ClusterState *state)
{
    return state->leader != 0 && state->id == state->leader;
}

/* The number of voters, and how many of them are neither silent nor stalled. */
struct voters {
    unsigned n;
    unsigned n_alive;
};

static bool
is_silent(const Kv__V1__ClusterState *state,
          const Kv__V1__ClusterMemberState *member)
{
    return member->member->id != state->leader &&
           member->heard_ms > SILENT_MS_MAX;
}

/* Report another member's certificate that has expired or expires soon. The
 * queried server's own certificates are checked through Inspect. */
static void
check_member_certificate(const Kv__V1__ClusterMemberState *member,
                         struct kvctl_findings *findings)
{
    char left[KVCTL_TEXT_SIZE];

    if (member->certificate_due && member->certificate_left_s <= 0) {
        kvctl_findings_add(findings, "certificate-ended",
                           "A certificate of member %.200s has ended %s ago, "
                           "new connections fail. 'kvctl doctor' there names "
                           "the file.",
                           member->member->address,
                           kvctl_time_text(-member->certificate_left_s, left));
    } else if (member->certificate_due) {
        kvctl_findings_add(findings, "certificate-ends",
                           "A certificate of member %.200s ends in %s. 'kvctl "
                           "doctor' there names the file.",
                           member->member->address,
                           kvctl_time_text(member->certificate_left_s, left));
    }
}

static struct voters
voters_count(const Kv__V1__ClusterState *state)
{
    struct voters voters = {0, 0};
    size_t i;

    for (i = 0; i < state->n_members; i++) {
        const Kv__V1__ClusterMemberState *member = state->members[i];

        voters.n += member->member->voter ? 1 : 0;
        voters.n_alive += member->member->voter && !is_silent(state, member) &&
                          member->still_ms <= KVCTL_STALL_MS_MAX;
    }
    return voters;
}

/* Return the index of the last committed entry that a member has in both its
 * log and its store. If `applied` is 0, only the log counts. */
static uint64_t
entries_of(const Kv__V1__ClusterState *state,
           const Kv__V1__ClusterMemberState *member)
{
    uint64_t n =
        member->match < state->committed ? member->match : state->committed;

    return member->applied != 0 && member->applied < n ? member->applied : n;
}

/* Report a member whose data is used by two processes, or that has lost
 * acknowledged entries, as after a restore from an old copy. */
static void
check_copies(const Kv__V1__ClusterMemberState *member,
             struct kvctl_findings *findings)
{
    if (member->twin[0] != '\0') {
        kvctl_findings_add(
            findings, "member-cloned",
            "Two programs run with the data of one member: the one at %.200s "
            "counts, and the one at %.200s is refused. End that one: it gets "
            "no changes, and must not take the other's place.",
            member->member->address, member->twin);
    }
    if (member->forgot_s != 0) {
        kvctl_findings_add(
            findings, "member-forgot",
            "Within the last hour member %.200s had forgotten what it had "
            "confirmed: its data came back from an old copy, or its disk loses "
            "writes. %s. If nobody has put a copy there, replace that disk.",
            member->member->address,
            member->regain != 0
                ? "The leader sends it what it lacks, and until then it has no "
                  "vote: keep the others running"
                : "The leader has sent it what it lacked");
    }
}

static void
check_member(const Kv__V1__ClusterState *state,
             const Kv__V1__ClusterMemberState *member,
             struct kvctl_findings *findings)
{
    const char *address = member->member->address;
    struct voters voters = voters_count(state);
    unsigned majority = voters.n / 2 + 1;

    if (is_silent(state, member)) {
        kvctl_findings_add(
            findings, "member-away",
            "The leader does not hear of member %.200s. See whether it runs, "
            "and whether the leader reaches it; if its data is lost, 'kvctl "
            "cluster remove' it, start it with a new directory, and add it "
            "anew. %u of %u voters are left, and %u are needed.",
            address, voters.n_alive, voters.n, majority);
    } else if (member->still_ms > KVCTL_STALL_MS_MAX) {
        kvctl_findings_add(
            findings, "member-still",
            "Member %.200s does not get on: it has been at entry %llu of %llu "
            "for %u s. %s, and start it again. %u of %u voters get on, and %u "
            "are needed.",
            address, (unsigned long long)entries_of(state, member),
            (unsigned long long)state->committed, member->still_ms / 1000,
            member->full ? "Make room on its disk, or give it a larger "
                           "--map-size"
                         : "See what its log says, and whether its disk works",
            voters.n_alive, voters.n, majority);
    } else if (member->match + KVCTL_BEHIND_MAX < state->committed) {
        kvctl_findings_add(
            findings, "member-behind",
            "Member %.200s is %llu entries behind. Its disk or the network is "
            "too slow for what is written.",
            address, (unsigned long long)(state->committed - member->match));
    } else if (!member->member->voter) {
        kvctl_findings_add(
            findings, "member-learns",
            "Member %.200s still learns, and does not count. It gets its vote "
            "once it has caught up. If it doesn't, see its log.",
            address);
    } else if (member->full) {
        kvctl_findings_add(
            findings, "member-full",
            "Member %.200s has little room. Ask 'kvctl doctor' "
            "there whether its disk or its --map-size is the limit.",
            address);
    }
}

bool
kvctl_cluster_is_valid(const Kv__V1__ClusterState *state)
{
    size_t i = 0;

    while (i < state->n_members && state->members[i]->member != NULL) {
        i++;
    }
    return state->id != 0 && i == state->n_members;
}

/* Return true if the queried member can't vote because its data may be out of
 * date. */
static bool
has_no_vote(const Kv__V1__ClusterState *own)
{
    size_t i = 0;

    while (i < own->n_members && own->members[i]->member->id != own->id) {
        i++;
    }
    return i < own->n_members && own->members[i]->regain != 0;
}

void
kvctl_findings_cluster(const Kv__V1__ClusterState *own,
                       const Kv__V1__ClusterState *state,
                       struct kvctl_findings *findings)
{
    size_t i;

    if (!check_membership(own, findings)) {
        return;
    }
    if (!is_from_leader(state)) {
        kvctl_findings_add(
            findings, "no-leader",
            "No leader answers this member: nothing can be changed, nor the "
            "latest state be read. More than half of its %u voters have to run "
            "and to reach each other. %s If too many are lost for good, save "
            "this member's data with 'kvctl snapshot --stale FILE', and "
            "follow " KVCTL_MAJORITY_LOST ".",
            voters_count(state).n,
            has_no_vote(own)
                ? "This one does not count: its data may be old, and it has no "
                  "vote until a leader has sent it all. Start the others."
                : "If all have new addresses, tell this one "
                  "with 'kvctl cluster add ADDRESS' where another one is.");
        return;
    }
    for (i = 0; i < state->n_members; i++) {
        check_member(state, state->members[i], findings);
        check_copies(state->members[i], findings);
        if (state->members[i]->member->id != own->id) {
            check_member_certificate(state->members[i], findings);
        }
    }
}

void
kvctl_notes_cluster(const Kv__V1__ClusterState *state,
                    struct kvctl_findings *notes)
{
    if (is_from_leader(state) && voters_count(state).n == 2) {
        kvctl_findings_add(
            notes, "two-members",
            "The cluster has two members, and needs both for a majority: it "
            "stops when either fails. Add a third with 'kvctl cluster add'.");
    }
}

bool
kvctl_cluster_is_settling(const Kv__V1__ClusterState *state)
{
    size_t i;

    if (!is_from_leader(state)) {
        return true;
    }
    for (i = 0; i < state->n_members; i++) {
        if (state->members[i]->heard_ms == UINT32_MAX) {
            return true;
        }
    }
    return false;
}
