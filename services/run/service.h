/*
 * Serves run.v1.Run, the interface of the control panel.
 */
#ifndef RUN_SERVICE_H
#define RUN_SERVICE_H

#include "run/launcher.h"
#include "run/v1/run.pb-c.h"

#include <rpcrt/ctx.h>

struct rund_service {
    struct rund *rund;
    const char *store_token; /* An operator's token for the store, for use by
                                the pages; "" if there is none. */
    const char *model;       /* the shop's model: "calls" or "actors" */
};

/* The handler of Watch; `self` is a struct rund_service. */
enum rpcrt_code rund_watch(void *self, struct rpcrt_ctx *ctx,
                           const Run__V1__WatchRequest *request);

/* Add the service to `server`. `service` and its struct rund must outlive the
 * server. Returns the result of run_serve(). */
enum rpcrt_code rund_service_offer(struct rpcrt_server *server,
                                   struct rund_service *service);

#endif
