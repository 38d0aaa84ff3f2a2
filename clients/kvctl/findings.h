/*
 * The problems that kvctl doctor finds, as sentences for the operator: in one
 * server (findings.c), and in its cluster (findings_cluster.c).
 */
#ifndef CLIENTS_KVCTL_FINDINGS_H
#define CLIENTS_KVCTL_FINDINGS_H

#include "kv/v1/cluster.pb-c.h"
#include "kv/v1/maintenance.pb-c.h"

#include <rpcrt/api.h>
#include <stdbool.h>

#define KVCTL_FINDINGS_MAX 32u
#define KVCTL_FINDING_SIZE 640u
#define KVCTL_ADDRESS_SIZE 256u

/* The number of revisions or log entries that a replica or member may lag
 * without being reported. */
#define KVCTL_BEHIND_MAX 10000u
/* The time within which even a slow store or member must make progress on
 * pending work. */
#define KVCTL_STALL_MS_MAX 5000u

/* Where to read how to recover a cluster that can't elect a leader again. */
#define KVCTL_MAJORITY_LOST                                                    \
    "\"The majority is lost for good\" in the store's troubleshooting.md"

struct kvctl_finding {
    const char *kind; /* a machine-readable name, such as "no-leader" */
    char text[KVCTL_FINDING_SIZE];
    char address[KVCTL_ADDRESS_SIZE];
};

struct kvctl_findings {
    struct kvctl_finding items[KVCTL_FINDINGS_MAX];
    size_t n_items;
    /* the server being checked, which is copied to each new finding; empty if
     * there is only one server */
    char address[KVCTL_ADDRESS_SIZE];
};

/* Add a finding: a sentence or two on the problem and its fix. Findings are
 * sorted by severity. If the list is full, the least severe is dropped. */
void kvctl_findings_add(struct kvctl_findings *findings, const char *kind,
                        const char *format, ...) RPCRT_PRINTF(3, 4);

/* Return true if there are findings, and all of them only make the server
 * slower. */
bool kvctl_findings_are_slow(const struct kvctl_findings *findings);

/* Format a duration for people, such as "3 days". Returns `ret_text`. */
#define KVCTL_TEXT_SIZE 32u
const char *kvctl_time_text(int64_t seconds, char ret_text[KVCTL_TEXT_SIZE]);

/* Add the findings that follow from a server's reply to Inspect. */
void kvctl_findings_make(const Kv__V1__InspectReply *reply,
                         struct kvctl_findings *findings);

/* Add a finding for each server whose log conflicts with the log of `member`, a
 * primary or replica. */
void kvctl_findings_divergences(const Kv__V1__Member *member,
                                struct kvctl_findings *findings);

/* Return true if a cluster state has the fields that a real member always
 * sends; another kind of server may omit them. The functions here accept only
 * valid states. */
bool kvctl_cluster_is_valid(const Kv__V1__ClusterState *state);

/* Add the findings about a server's cluster. `own` is the server's own view,
 * and `state` is the leader's view if there is a leader. */
void kvctl_findings_cluster(const Kv__V1__ClusterState *own,
                            const Kv__V1__ClusterState *state,
                            struct kvctl_findings *findings);

/* Add a note if `state` is the leader's view and the cluster has two voters,
 * and so survives no failure. */
void kvctl_notes_cluster(const Kv__V1__ClusterState *state,
                         struct kvctl_findings *notes);

/* Return true if the state isn't from a leader, or the leader hasn't heard from
 * some member yet. Right after an election, both may resolve within a
 * second. */
bool kvctl_cluster_is_settling(const Kv__V1__ClusterState *state);

#endif
