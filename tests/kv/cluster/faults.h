/*
 * What befalls a member of a cluster, for a while.
 */
#ifndef TESTS_CLUSTER_FAULTS_H
#define TESTS_CLUSTER_FAULTS_H

#include "support/group.h"

struct fault {
    const char *name;
    void (*begin)(struct group *group, unsigned member);
    void (*end)(struct group *group, unsigned member);
};

/* Ends with one without a name. */
extern const struct fault faults[];

#endif
