/*
 * A fault has no on/off flag of its own. Whether it is on is derived from the
 * state of the processes, links and trap, whatever caused that state.
 */
#include "run/fault.h"

#include <signal.h>
#include <string.h>

#define SLOW_MS 2000u

/* -- processes ------------------------------------------------------------- */

static bool
has_ended(const struct rund_process *process)
{
    return process != NULL && process->state == RUND_STATE(ENDED) &&
           !process->wanted;
}

/* Kill `process` if `ended` is true. Otherwise restart it if it has exited or
 * been killed. */
static enum rpcrt_code
process_set(struct rund *rund, struct rund_process *process, bool ended)
{
    if (ended) {
        (void)rund_process_signal(process, SIGKILL);
    } else if (process->pid == 0 || process->killed) {
        (void)rund_process_request_start(process);
    }
    rund_changed(rund);
    return RPCRT_OK;
}

static bool
payment_exists(struct rund *rund)
{
    return rund_process_find(rund, "paymentd") != NULL;
}

static bool
payment_has_ended(struct rund *rund)
{
    return has_ended(rund_process_find(rund, "paymentd"));
}

static enum rpcrt_code
payment_end(struct rund *rund, bool on, struct common_error *error)
{
    (void)error;
    return process_set(rund, rund_process_find(rund, "paymentd"), on);
}

/* -- the link to the payment service --------------------------------------- */

static bool
payment_is_linked(struct rund *rund)
{
    return rund_payment_link(rund) != NULL;
}

static bool
payment_is_slow(struct rund *rund)
{
    return rund_payment_link(rund)->back.latency_ms > 0;
}

static enum rpcrt_code
payment_slow(struct rund *rund, bool on, struct common_error *error)
{
    struct rund_link *link = rund_payment_link(rund);
    const struct rund_link_fault back = {.cut = link->back.cut,
                                         .latency_ms = on ? SLOW_MS : 0};

    return rund_link_set_faults(link, &link->forward, &back, error);
}

static bool
payment_is_silent(struct rund *rund)
{
    return rund_payment_link(rund)->back.cut;
}

static enum rpcrt_code
payment_silence(struct rund *rund, bool on, struct common_error *error)
{
    struct rund_link *link = rund_payment_link(rund);
    const struct rund_link_fault back = {.cut = on,
                                         .latency_ms = link->back.latency_ms};

    return rund_link_set_faults(link, &link->forward, &back, error);
}

static bool
replies_are_lost(struct rund *rund)
{
    return (rund->trap.kinds & RUND_TRAP_LOSE) != 0;
}

static enum rpcrt_code
replies_lose(struct rund *rund, bool on, struct common_error *error)
{
    (void)error;
    rund_trap_set(rund, RUND_TRAP_LOSE, on);
    return RPCRT_OK;
}

/* -- the shop -------------------------------------------------------------- */

static bool
shop_kill_is_on(struct rund *rund)
{
    return (rund->trap.kinds & RUND_TRAP_KILL) != 0 ||
           has_ended(rund_process_find(rund, "petstored"));
}

static enum rpcrt_code
shop_kill(struct rund *rund, bool on, struct common_error *error)
{
    (void)error;
    rund_trap_set(rund, RUND_TRAP_KILL, on);
    return on ? RPCRT_OK
              : process_set(rund, rund_process_find(rund, "petstored"), false);
}

/* -- the store ------------------------------------------------------------- */

static bool
is_store(const char *name)
{
    return strncmp(name, "kvd", 3) == 0;
}

/* Return true if the store is a cluster that elects a leader, which is the case
 * if its members have links. */
static bool
store_is_cluster(struct rund *rund)
{
    size_t i;

    for (i = 0; i < rund->n_links; i++) {
        if (is_store(rund->links[i].from)) {
            return true;
        }
    }
    return false;
}

/* Return the store server that all writes depend on: the only server, or the
 * primary. Returns NULL if there is none. */
static struct rund_process *
store_process(struct rund *rund)
{
    struct rund_process *alone = rund_process_find(rund, "kvd");

    return alone != NULL ? alone : rund_process_find(rund, "kvd-1");
}

static bool
store_is_one(struct rund *rund)
{
    return !store_is_cluster(rund) && store_process(rund) != NULL;
}

static bool
store_has_ended(struct rund *rund)
{
    return has_ended(store_process(rund));
}

static enum rpcrt_code
store_end(struct rund *rund, bool on, struct common_error *error)
{
    (void)error;
    return process_set(rund, store_process(rund), on);
}

static bool
member_has_ended(struct rund *rund)
{
    size_t i;

    for (i = 0; i < rund->n_processes; i++) {
        if (is_store(rund->processes[i].name) &&
            has_ended(&rund->processes[i])) {
            return true;
        }
    }
    return false;
}

/* Kill the store's leader if `on` is true. Otherwise restart the members that
 * have ended. */
static enum rpcrt_code
leader_end(struct rund *rund, bool on, struct common_error *error)
{
    struct rund_process *process;
    size_t i;

    if (on && rund->leader == NULL) {
        return common_error_set(error, RPCRT_FAILED_PRECONDITION,
                                "the store has no leader");
    }
    for (i = 0; i < rund->n_processes; i++) {
        process = &rund->processes[i];
        if (on ? process == rund->leader : is_store(process->name)) {
            (void)process_set(rund, process, on);
        }
    }
    return RPCRT_OK;
}

static bool
members_are_cut(struct rund *rund)
{
    size_t i;

    for (i = 0; i < rund->n_links; i++) {
        if (is_store(rund->links[i].from) && !rund->links[i].forward.cut) {
            return false;
        }
    }
    return true;
}

static enum rpcrt_code
members_cut(struct rund *rund, bool on, struct common_error *error)
{
    enum rpcrt_code code = RPCRT_OK;
    size_t i;

    for (i = 0; i < rund->n_links && code == RPCRT_OK; i++) {
        struct rund_link *link = &rund->links[i];
        const struct rund_link_fault forward = {
            .cut = on, .latency_ms = link->forward.latency_ms};

        if (is_store(link->from)) {
            code = rund_link_set_faults(link, &forward, &link->back, error);
        }
    }
    return code;
}

/* -- the table of faults --------------------------------------------------- */

const struct rund_fault rund_faults[RUND_FAULTS] = {
    {"lost-answers", "Lose the payment reply",
     "Charges the card, then drops the reply", payment_is_linked,
     replies_are_lost, replies_lose},
    {"slow-payment", "Slow payment", "Delays each reply by two seconds",
     payment_is_linked, payment_is_slow, payment_slow},
    {"silent-payment", "Silent payment", "Connected, but no reply arrives",
     payment_is_linked, payment_is_silent, payment_silence},
    {"no-payment", "Kill payment", "Switch off to restart", payment_exists,
     payment_has_ended, payment_end},
    {"killed-leader", "Kill the leader",
     "Forces an election; switch off to restart", store_is_cluster,
     member_has_ended, leader_end},
    {"no-leader", "No leader", "Cuts all links between the members",
     store_is_cluster, members_are_cut, members_cut},
    {"no-store", "Kill the store", "Switch off to restart", store_is_one,
     store_has_ended, store_end},
    {"no-shop", "Kill the shop", "During the next purchase", payment_is_linked,
     shop_kill_is_on, shop_kill},
};

const struct rund_fault *
rund_fault_find(struct rund *rund, const char *name)
{
    size_t i;

    for (i = 0; i < RUND_FAULTS; i++) {
        if (strcmp(rund_faults[i].name, name) == 0 &&
            rund_faults[i].possible(rund)) {
            return &rund_faults[i];
        }
    }
    return NULL;
}

enum rpcrt_code
rund_mend(struct rund *rund, struct common_error *error)
{
    const struct rund_link_fault none = {.cut = false};
    enum rpcrt_code code = RPCRT_OK;
    size_t i;

    rund_trap_set(rund, RUND_TRAP_LOSE | RUND_TRAP_KILL, false);
    for (i = 0; i < rund->n_links && code == RPCRT_OK; i++) {
        code = rund_link_set_faults(&rund->links[i], &none, &none, error);
    }
    for (i = 0; i < rund->n_processes; i++) {
        (void)rund_process_signal(&rund->processes[i], SIGCONT);
        (void)process_set(rund, &rund->processes[i], false);
    }
    return code;
}
