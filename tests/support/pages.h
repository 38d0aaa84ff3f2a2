/*
 * Read the HTTP pages of a group's member that was started with PAGES_FLAG.
 */
#ifndef TESTS_SUPPORT_PAGES_H
#define TESTS_SUPPORT_PAGES_H

#include "support/group.h"

#define PAGES_FLAG "--admin-listen=unix:admin.socket"

/* The metric that counts the running calls of a method, such as "Kv/Put". */
#define RUNNING(method)                                                        \
    "rpcrt_server_calls_running{method=\"/kv.v1." method "\"}"

/* Get a page with its HTTP head, which is valid until the next call. The test
 * fails if the member is silent. */
const char *page_get(const struct group *group, unsigned member,
                     const char *path);

/* Return a metric's value, or -1 if the page lacks it. */
double metric_get(const struct group *group, unsigned member, const char *name);

/* Wait until a metric is between `least` and `most`. */
void metric_await(const struct group *group, unsigned member, const char *name,
                  double least, double most);

#endif
