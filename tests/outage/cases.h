/*
 * The calls that the sweeps make: at least one for each method of the shop and
 * the payment service. scene.h has the syntax of a step.
 */
#ifndef TESTS_OUTAGE_CASES_H
#define TESTS_OUTAGE_CASES_H

#include <rpcrt/status.h>
#include <stdbool.h>

#define CASE_STEPS_MAX 12u

struct sweep_case {
    const char *call; /* NULL ends a list */
    const char *setup[CASE_STEPS_MAX];
    enum rpcrt_code code; /* the call's result without a fault */
    /* The method takes several commits. After an error, only a repeat of the
     * call has to make its effect whole. */
    bool has_stages;
    /* The call that overtakes it in a conflict; NULL: a copy of itself. A case with a rival gets no other fault. */
    const char *rival;
};

extern const struct sweep_case payment_cases[];
extern const struct sweep_case shop_cases[];

#endif
