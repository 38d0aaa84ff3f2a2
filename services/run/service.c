/*
 * Handlers of run.v1.Run that change something; Watch is in watch.c.
 */
#include "run/service.h"

#include "run/fault.h"
#include "run/v1/run.server.h"

#include <signal.h>

static enum rpcrt_code
fail(struct rpcrt_ctx *ctx, const struct common_error *error)
{
    return rpcrt_ctx_fail(ctx, error->code, "%s", error->text);
}

/* -- processes ------------------------------------------------------------- */

static bool
act(struct rund_process *process, Run__V1__ControlRequest__Action action)
{
    switch ((int)action) {
    case RUN__V1__CONTROL_REQUEST__ACTION__PAUSE:
        return rund_process_signal(process, SIGSTOP);
    case RUN__V1__CONTROL_REQUEST__ACTION__RESUME:
        return rund_process_signal(process, SIGCONT);
    case RUN__V1__CONTROL_REQUEST__ACTION__KILL:
        return rund_process_signal(process, SIGKILL);
    case RUN__V1__CONTROL_REQUEST__ACTION__START:
        return rund_process_request_start(process);
    default:
        return false;
    }
}

static enum rpcrt_code
control(void *self, struct rpcrt_ctx *ctx,
        const Run__V1__ControlRequest *request, Run__V1__ControlReply *reply)
{
    struct rund *rund = ((struct rund_service *)self)->rund;
    struct rund_process *process;
    bool done = false;

    (void)reply;
    common_monitor_lock(&rund->monitor);
    process = rund_process_find(rund, request->process);
    if (process != NULL) {
        done = act(process, request->action);
        rund_commanded(rund);
    }
    common_monitor_unlock(&rund->monitor);
    if (process == NULL) {
        return rpcrt_ctx_fail(ctx, RPCRT_NOT_FOUND, "no process '%s'",
                              request->process);
    }
    return done ? RPCRT_OK
                : rpcrt_ctx_fail(ctx, RPCRT_FAILED_PRECONDITION,
                                 "unknown action, or not possible in the "
                                 "current state of %s",
                                 request->process);
}

/* -- links and faults ------------------------------------------------------ */

static enum rpcrt_code
set_link(void *self, struct rpcrt_ctx *ctx,
         const Run__V1__SetLinkRequest *request, Run__V1__SetLinkReply *reply)
{
    struct rund *rund = ((struct rund_service *)self)->rund;
    const Run__V1__Link *wanted = request->link;
    struct common_error error;
    struct rund_link *link;
    enum rpcrt_code code;

    (void)reply;
    if (wanted == NULL) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "link is missing");
    }
    common_monitor_lock(&rund->monitor);
    link = rund_link_find(rund, wanted->from, wanted->to);
    if (link == NULL) {
        code = common_error_set(&error, RPCRT_NOT_FOUND,
                                "no link from '%s' to '%s'", wanted->from,
                                wanted->to);
    } else {
        const struct rund_link_fault forward = {wanted->cut,
                                                wanted->latency_ms};
        const struct rund_link_fault back = {wanted->back_cut,
                                             wanted->back_latency_ms};

        code = rund_link_set_faults(link, &forward, &back, &error);
        rund_commanded(rund);
    }
    common_monitor_unlock(&rund->monitor);
    return code == RPCRT_OK ? RPCRT_OK : fail(ctx, &error);
}

static enum rpcrt_code
set_fault(void *self, struct rpcrt_ctx *ctx,
          const Run__V1__SetFaultRequest *request,
          Run__V1__SetFaultReply *reply)
{
    struct rund *rund = ((struct rund_service *)self)->rund;
    const struct rund_fault *fault;
    struct common_error error;
    enum rpcrt_code code;

    (void)reply;
    common_monitor_lock(&rund->monitor);
    fault = rund_fault_find(rund, request->name);
    code = fault == NULL ? common_error_set(&error, RPCRT_NOT_FOUND,
                                            "no fault '%s'", request->name)
                         : fault->set(rund, request->on, &error);
    rund_commanded(rund);
    common_monitor_unlock(&rund->monitor);
    return code == RPCRT_OK ? RPCRT_OK : fail(ctx, &error);
}

static enum rpcrt_code
mend(void *self, struct rpcrt_ctx *ctx, const Run__V1__MendRequest *request,
     Run__V1__MendReply *reply)
{
    struct rund *rund = ((struct rund_service *)self)->rund;
    struct common_error error;
    enum rpcrt_code code;

    (void)request;
    (void)reply;
    common_monitor_lock(&rund->monitor);
    code = rund_mend(rund, &error);
    rund_commanded(rund);
    common_monitor_unlock(&rund->monitor);
    return code == RPCRT_OK ? RPCRT_OK : fail(ctx, &error);
}

enum rpcrt_code
rund_service_offer(struct rpcrt_server *server, struct rund_service *service)
{
    static const struct run_service handlers = {.watch = rund_watch,
                                                .control = control,
                                                .set_link = set_link,
                                                .set_fault = set_fault,
                                                .mend = mend};

    return run_serve(server, &handlers, service);
}
