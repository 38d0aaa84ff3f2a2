/*
 * A piece of work on a service's store, which a test does past the service.
 */
#ifndef TESTS_SUPPORT_WORK_H
#define TESTS_SUPPORT_WORK_H

#include "common/store.h"
#include "support/scope.h"

#include <criterion/criterion.h>

static inline void
scope_free_work(struct common_work **work)
{
    common_work_free(*work);
}

/* call_id is for logs, and may be NULL. The test fails without memory. */
#define WORK(name, store, call_id)                                             \
    CLOSED_BY(scope_free_work)                                                 \
    struct common_work *name = common_work_new(store, NULL, call_id);          \
    cr_assert_not_null(name)

#endif
