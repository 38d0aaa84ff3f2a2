/*
 * Who changes what a service keeps, calls or actors: see --model of the daemons.
 * CONTRACT_MODEL=actors in the environment makes it actors wherever a test does not say.
 */
#ifndef TESTS_SUPPORT_MODEL_H
#define TESTS_SUPPORT_MODEL_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

static inline bool
model_is_actors(void)
{
    const char *model = getenv("CONTRACT_MODEL");

    return model != NULL && strcmp(model, "actors") == 0;
}

#endif
