/*
 * The services in this process, on a store that can fail, and calls to them
 * that are written as text:
 *
 *    red Capture {'idempotencyKey':'b','paymentId':'$id','all':true}
 *
 * The words are the caller, the method, and the request in JSON with single
 * quotes. A caller is a token of support/stack.h, a user who has logged in, or
 * "-" for none. $id is the payment or order that the latest step of the setup has named.
 */
#ifndef TESTS_OUTAGE_SCENE_H
#define TESTS_OUTAGE_SCENE_H

#include "tests/outage/census.h"
#include "tests/support/stack.h"

#include <rpcrt/dynamic.h>

#define SCENE_USERS_MAX 4u
/* A step of a setup that lets each authorization expire. */
#define SCENE_OVERDUE "overdue"

struct scene {
    struct stack *stack;
    struct rpcrt_channel *channels[STACK_MEMBERS_MAX];
    enum stack_member top;
    char id[33];
    struct {
        char name[16];
        char token[128];
    } users[SCENE_USERS_MAX];
    size_t n_users;
};

/* Start the services up to `top`. */
void scene_open(struct scene *scene, enum stack_member top);
void scene_close(struct scene *scene);

/* Make a call of the setup, and remember the id or token of its answer. */
void scene_set_up(struct scene *scene, const char *step);

/* Return the method that a step calls, and the member that serves it. */
const struct rpcrt_method *scene_method(const struct scene *scene,
                                        const char *step,
                                        enum stack_member *ret_member);

/* Start a call, for scene_finish(). */
struct rpcrt_call *scene_start(struct scene *scene, const char *step);

/* How a call has ended. */
struct answer {
    enum rpcrt_code code;
    /* The masked reply, or the error's code and reason. */
    char text[CENSUS_LINE_SIZE];
    char message[RPCRT_TEXT_SIZE];
};

/* Wait for a call, and free it. */
void scene_finish(struct rpcrt_call *call, struct answer *ret_answer);

/* Wait until no handler runs, as one may after its client has left. */
void scene_await_handlers(const struct scene *scene);

#endif
