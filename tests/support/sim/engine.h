/*
 * The engine of a deterministic simulation: seeded random numbers, and a queue of future events.
 * raftsim (../cluster) and actorsim (../actorsim) both run on it.
 */
#ifndef TESTS_SUPPORT_SIM_ENGINE_H
#define TESTS_SUPPORT_SIM_ENGINE_H

#include <stddef.h>
#include <stdint.h>

/* The line that both simulators print for a day that violates safety. The marker looks for it. */
#define SIM_UNSAFE_LINE "This day violates safety."

/* Return the initial state of a random number generator. */
uint64_t sim_random_seed(uint64_t seed);
/* Advance the generator, and return a number below `limit`, or 0 if `limit` is 0. */
uint64_t sim_random_next(uint64_t *state, uint64_t limit);

/* Return `memory`, or abort if it is NULL: a simulation can't go on without it. */
void *sim_need(void *memory);
/* Allocate zeroed memory, or abort. */
void *sim_alloc(size_t size);

struct sim;

struct sim_event {
    int64_t at_us;
    uint64_t
        order; /* breaks ties: events of one instant run as they were added */
    /* The simulator that adds an event defines the rest. */
    void (*run)(struct sim *sim, struct sim_event *event);
    unsigned member; /* the member or actor that the event is for */
    unsigned life;   /* its incarnation, so that a crash cancels the event */
    uint64_t number;
    void *what; /* owned; `drop` frees it if the event never runs */
    void (*drop)(void *what);
};

/* A binary heap, with the next event at index 0. A zeroed queue is empty. */
struct sim_queue {
    struct sim_event *heap;
    size_t n;
    size_t capacity;
    uint64_t order; /* of the next event to be added */
};

/* Add a copy of `event`. */
void sim_queue_add(struct sim_queue *queue, int64_t at_us,
                   const struct sim_event *event);
/* Remove the next event. The queue must not be empty. */
struct sim_event sim_queue_take(struct sim_queue *queue);
/* Drop all events, and free the queue's memory. */
void sim_queue_clear(struct sim_queue *queue);

void sim_event_drop(const struct sim_event *event);

#endif
