/*
 * What the plugin writes for a runtime: which turn calls which function.
 */
#include "actor/payment.actor.h"
#include "actor/shop.actor.h"
#include "actor/turn.h"

#include <criterion/criterion.h>
#include <rpcrt/actor_gen.h>

static const struct rpcrt_actor_type *hosted;

/* Keep the type that x_host() passes to the runtime, because generated code
 * doesn't export it. The linker's --wrap puts this in the runtime's place. */
__typeof__(rpcrt_actor_host) __wrap_rpcrt_actor_host;
enum rpcrt_code
__wrap_rpcrt_actor_host(struct rpcrt_actors *actors,
                        const struct rpcrt_actor_type *type,
                        const void *functions,
                        const struct rpcrt_actor_options *options, void *self)
{
    (void)actors, (void)functions, (void)options;
    (void)self;
    hosted = type;
    return RPCRT_OK;
}

static enum rpcrt_code
place(struct rpcrt_actor *actor, Shop__OrderState *state,
      const Shop__PlaceRequest *request, Shop__OrderState *reply)
{
    (void)actor, (void)state, (void)request, (void)reply;
    return RPCRT_ABORTED;
}

static enum rpcrt_code
on_pet_release(struct rpcrt_actor *actor, Shop__OrderState *state,
               const Shop__Done *reply)
{
    (void)actor, (void)state, (void)reply;
    return RPCRT_NOT_FOUND;
}

static enum rpcrt_code
on_end(struct rpcrt_actor *actor, Shop__OrderState *state)
{
    (void)actor, (void)state;
    return RPCRT_CANCELLED;
}

static const struct rpcrt_actor_type *
type_of_orders(void)
{
    static const struct order_actor none = {.place = NULL};
    const struct rpcrt_actor_options options = {.durable = true};

    cr_assert_eq(order_host(NULL, &none, &options, NULL), RPCRT_OK);
    return hosted;
}

/* The turn of the answer of Pet.Release. */
static uint32_t
find_answer(const struct rpcrt_actor_type *type)
{
    uint32_t i;

    for (i = 0; i < type->n_questions; i++) {
        if (type->questions[i].service == &pet_rpc &&
            type->questions[i].method == PET_METHOD_RELEASE) {
            break;
        }
    }
    cr_assert_lt(i, type->n_questions);
    return (uint32_t)type->service->n_methods + i;
}

Test(generated, turns_call_the_function_that_is_theirs)
{
    const struct order_actor functions = {
        .place = place, .on_pet_release = on_pet_release, .on_end = on_end};
    const struct rpcrt_actor_type *type = type_of_orders();
    uint32_t end = (uint32_t)type->service->n_methods + type->n_questions;
    uint32_t answer = find_answer(type), turn;
    struct rpcrt_actor actor = {.actors = NULL};

    cr_expect_eq(type->service, &order_rpc);
    cr_expect_eq(type->state, &shop__order_state__descriptor);
    cr_expect_eq(type->n_questions,
                 pet_rpc.n_methods + bank_payment_rpc.n_methods);
    for (turn = 0; turn <= end + 1; turn++) {
        enum rpcrt_code code = turn == ORDER_METHOD_PLACE ? RPCRT_ABORTED
                               : turn == answer           ? RPCRT_NOT_FOUND
                               : turn == end              ? RPCRT_CANCELLED
                                                          : RPCRT_UNIMPLEMENTED;

        cr_expect_eq(type->glue(&functions, turn, &actor, NULL, NULL, NULL),
                     code, "turn %u", turn);
        /* without an actor it only tells whether there is one */
        cr_expect_eq(type->glue(&functions, turn, NULL, NULL, NULL, NULL),
                     code == RPCRT_UNIMPLEMENTED ? RPCRT_UNIMPLEMENTED
                                                 : RPCRT_OK,
                     "turn %u", turn);
    }
}
