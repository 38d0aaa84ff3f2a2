/*
 * Health checks for load balancers, supervisors and operators. The protocol is
 * gRPC's grpc.health.v1 (Check, List, Watch). Link with rpcrt-admin.
 *
 *   rpcrt_health_new(&health);
 *   rpcrt_health_serve(server, health);     before listening
 *   rpcrt_health_set(health, "kv.v1.Kv", RPCRT_HEALTH_NOT_SERVING);
 *   rpcrt_server_free(server);
 *   rpcrt_health_free(health);
 *
 * From the start of a graceful shutdown, every status is NOT_SERVING.
 */
#ifndef RPCRT_HEALTH_H
#define RPCRT_HEALTH_H

#include <rpcrt/call.h>
#include <rpcrt/server.h>

RPCRT_BEGIN_DECLS

struct rpcrt_health;

/* The numbers are those of the protocol. */
enum rpcrt_health_status {
    RPCRT_HEALTH_UNKNOWN = 0,
    RPCRT_HEALTH_SERVING = 1,
    RPCRT_HEALTH_NOT_SERVING = 2,
    RPCRT_HEALTH_SERVICE_UNKNOWN = 3 /* no such service */
};

/**
 * Create a health table: services and their status. It has a thread that
 * notifies watchers.
 *
 * Returns  OK, or RESOURCE_EXHAUSTED if out of memory or threads.
 * Owner    the caller, who must free it after the server.
 * Threads  any thread may call the functions below.
 */
RPCRT_API enum rpcrt_code rpcrt_health_new(struct rpcrt_health **ret_health);

/** Free a health table. Free its server first. NULL does nothing. */
RPCRT_API void rpcrt_health_free(struct rpcrt_health *health);

/**
 * Serve a health table. The services added so far, and the server as a whole,
 * are SERVING unless rpcrt_health_set() has given them another status. Check
 * and List are answered even while all workers are busy. A server can have only
 * one table. Watch streams the changes, and takes no thread per call.
 *
 * Returns  the same as rpcrt_server_add(): OK; ALREADY_EXISTS;
 *          FAILED_PRECONDITION once the server is listening;
 *          RESOURCE_EXHAUSTED.
 */
RPCRT_API enum rpcrt_code rpcrt_health_serve(struct rpcrt_server *server,
                                             struct rpcrt_health *health);

/**
 * Set the status of a service and notify its watchers. This does not wait for
 * them.
 *
 * service  its full name, such as "kv.v1.Kv"; "" is the server as a whole
 * status   SERVICE_UNKNOWN removes the service
 * Returns  OK; RESOURCE_EXHAUSTED if out of memory; INVALID_ARGUMENT for an
 *          invalid status.
 */
RPCRT_API enum rpcrt_code rpcrt_health_set(struct rpcrt_health *health,
                                           const char *service,
                                           enum rpcrt_health_status status);

/** Set every status to NOT_SERVING, permanently. rpcrt_server_drain() does this
 * automatically. To give load balancers time to notice, set the server's
 * drain_delay_ms. */
RPCRT_API void rpcrt_health_shutdown(struct rpcrt_health *health);

/**
 * Check a server's health, as a client. service is a service name, or "" for
 * the server as a whole.
 *
 * Returns  the call's status: NOT_FOUND if the server has no such service,
 *          UNIMPLEMENTED if it doesn't serve health checks.
 * Threads  as for any other call.
 */
RPCRT_API enum rpcrt_code
rpcrt_health_check(struct rpcrt_call *call, const char *service,
                   enum rpcrt_health_status *ret_status);

/** Return the name of a health status, such as "SERVING". The string is
 * static. */
RPCRT_API const char *rpcrt_health_status_name(enum rpcrt_health_status status);

RPCRT_END_DECLS

#endif
