/*
 * Writers, and the journal of what they were told. Each write has a number and
 * is tried until it is answered, at whatever member serves then; each try is a
 * transaction that writes only if the number is new, and leaves a mark of its
 * own. So a write that is lost is seen, and one that was made twice.
 */
#ifndef TESTS_SUPPORT_WRITERS_H
#define TESTS_SUPPORT_WRITERS_H

#include "support/group.h"

#define WRITERS_MAX 8u
#define WRITERS_ANYWHERE GROUP_MEMBERS_MAX

struct writers;

/* Start some. `member`: the only one that they ask, or WRITERS_ANYWHERE. They
 * are told of no changes in the group, which stays until writers_free(). */
struct writers *writers_start(const struct group *group, unsigned n_writers,
                              unsigned member);

/* Wait until so many more writes were acknowledged; the test fails after a
 * minute. */
void writers_await(struct writers *writers, unsigned n);

/* How many were acknowledged so far. */
unsigned writers_answered(struct writers *writers);

/* Let them end what they do; a write without an answer is given up. */
void writers_stop(struct writers *writers);

/* What became of them in the store of a member, on which no kvd runs. Fails the
 * test if one was made twice, or half. */
struct writers_count {
    unsigned acknowledged;
    unsigned lost; /* of them */
    unsigned unknown;
};
struct writers_count writers_count(const struct writers *writers,
                                   const struct group *group, unsigned member);

/* How many acknowledged writes are in a member's files of orphans. */
unsigned writers_orphans(const struct writers *writers,
                         const struct group *group, unsigned member);

void writers_free(struct writers *writers);

static inline void
scope_free_writers(struct writers **writers)
{
    writers_free(*writers);
}

/* The test stops them itself; they are freed at the end of the block. */
#define WRITERS_ON(name, ...)                                                  \
    CLOSED_BY(scope_free_writers)                                              \
    struct writers *name = writers_start(__VA_ARGS__)

#endif
