/*
 * A service config: a channel's per-method settings, in gRPC's JSON format
 * (grpc/doc/service_config.md, gRFC A2 and A6). It is parsed when the channel
 * is created, and never changes.
 *
 * Unknown fields are ignored, as in gRPC, but with a warning.
 */
#ifndef RPCRT_CLIENT_CONFIG_SERVICE_CONFIG_H
#define RPCRT_CLIENT_CONFIG_SERVICE_CONFIG_H

#include "core/error.h"

#include <rpcrt/gen.h>
#include <stdbool.h>

/* One element of "methodConfig". Members that the JSON omits are 0, except a
 * hedging policy's delay. */
struct rpcrt__config_method {
    uint32_t timeout_ms;
    bool wait_for_ready;
    bool has_request_max;
    bool has_reply_max;
    uint32_t request_size_max;
    uint32_t reply_size_max;
    struct rpcrt_retry_policy policy; /* no policy if its `attempts_max` is 0 */
};

/* A name that selects methods for an element of "methodConfig":
 * "/service/method", "/service/", or "" for all. */
struct rpcrt__config_name {
    char *path;
    size_t method; /* index into the config's `methods` */
};

enum rpcrt__config_balancing {
    RPCRT__CONFIG_BALANCING_UNSET,
    RPCRT__CONFIG_PICK_FIRST,
    RPCRT__CONFIG_ROUND_ROBIN,
    RPCRT__CONFIG_LEAST_REQUEST
};

struct rpcrt__config {
    struct rpcrt__config_method *methods;
    size_t n_methods;
    size_t methods_capacity;
    struct rpcrt__config_name *names;
    size_t n_names;
    size_t names_capacity;
    /* The throttling settings, in thousandths of a token. 0 disables
     * throttling. */
    uint32_t tokens_max;
    uint32_t token_ratio;
    enum rpcrt__config_balancing balancing;
    /* "loadBalancingPolicy", the fallback for `balancing` */
    enum rpcrt__config_balancing balancing_name;
    char *health_service; /* the name to watch; NULL for no health checks */
    bool shuffle;         /* pick-first's "shuffleAddressList" */
};

/* Parse a service config. Returns OK, INVALID_ARGUMENT with the line, column
 * and field in the message, or RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__config_new(const char *json,
                                  struct rpcrt__error *ret_error,
                                  struct rpcrt__config **ret_config);

void rpcrt__config_free(struct rpcrt__config *config);

/* Return the settings whose name matches a method's path most specifically, or
 * NULL if none matches. */
const struct rpcrt__config_method *
rpcrt__config_find(const struct rpcrt__config *config, const char *path);

/* Return true if the config names this very method, not only its service. */
bool rpcrt__config_names(const struct rpcrt__config *config, const char *path);

#endif
