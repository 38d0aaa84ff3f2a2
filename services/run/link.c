/*
 * A proxy between two processes, which the control panel can cut or slow down.
 */
#include "run/launcher.h"

#include "rpcproxy/proxy.h"

#define HOLD_MS 500u

static enum rpcrt_code
error_copy(struct common_error *error, const struct proxy_error *from)
{
    return common_error_set(error, from->code, "%s", from->text);
}

enum rpcrt_code
rund_link_open(struct rund_link *link, const char *listen, const char *target,
               struct common_error *error)
{
    const struct proxy_options options = {.listen = listen, .target = target};
    struct proxy_error why;

    return proxy_start(&options, &why, &link->proxy) == RPCRT_OK
               ? RPCRT_OK
               : error_copy(error, &why);
}

void
rund_link_close(struct rund_link *link)
{
    proxy_stop(link->proxy);
}

const char *
rund_link_address(const struct rund_link *link)
{
    return proxy_address(link->proxy);
}

static enum rpcrt_code
plan_set(const struct rund_link *link, struct common_error *error)
{
    struct proxy_plan plan = {.half_open = false};
    struct proxy_error why;

    /* Only replies are meant to be late. A handshake that is delayed at each
     * step takes so long that the shop gives the payment service up. */
    plan.spare_handshake = link->back.latency_ms > 0 || link->holds;
    plan.faults[PROXY_UP].blackhole = link->forward.cut;
    plan.faults[PROXY_UP].latency_ms = link->forward.latency_ms;
    plan.faults[PROXY_DOWN].blackhole = link->back.cut;
    plan.faults[PROXY_DOWN].latency_ms =
        link->back.latency_ms + (link->holds ? HOLD_MS : 0);
    return proxy_set_plan(link->proxy, &plan, &why) == RPCRT_OK
               ? RPCRT_OK
               : error_copy(error, &why);
}

enum rpcrt_code
rund_link_set_faults(struct rund_link *link,
                     const struct rund_link_fault *forward,
                     const struct rund_link_fault *back,
                     struct common_error *error)
{
    struct rund_link next = *link;
    enum rpcrt_code code;

    next.forward = *forward;
    next.back = *back;
    code = plan_set(&next, error);
    if (code == RPCRT_OK) {
        *link = next;
    }
    return code;
}

void
rund_link_hold(struct rund_link *link, bool holds)
{
    struct common_error error;

    link->holds = holds;
    (void)plan_set(link, &error); /* Ignore the result: the proxy has already
                                     accepted the link's other settings. */
}

void
rund_link_reset(struct rund_link *link)
{
    (void)proxy_reset(link->proxy, false);
}
