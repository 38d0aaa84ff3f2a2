/*
 * When the codec follows a type's plan, and when it mustn't. test_columns.c compares the
 * encoder's results with and without plans.
 */
#include "support/sample.pb-c.h"
#include "wire/flow.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/plan.h"
#include "wire/protobuf/plan_memory.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <rpcrt/json.h>
#include <rpcrt/message.h>
#include <rpcrt/pack.h>
#include <stdlib.h>
#include <sys/mman.h>

#define GENERATED (&sample__v1__everything__descriptor)
#define FIELDS_MAX 64
#define N_THREADS 8
#define N_ROUNDS 100

/* A type like the generated one, whose fields and plan a test can change. */
static ProtobufCMessageDescriptor type;
static ProtobufCFieldDescriptor fields[FIELDS_MAX];
static uint64_t
    memory[(RPCRT__PLAN_TYPE_SLOTS + FIELDS_MAX) * RPCRT__PLAN_SLOT_WORDS];

static Sample__V1__Everything message = SAMPLE__V1__EVERYTHING__INIT;
static const uint8_t expected[] = {0x08, 5, 0xc8, 0x02, 7};
static const char expected_json[] = "{\"i32\":5,\"numberChoice\":7}";

static void
set_up(void)
{
    type = *GENERATED;
    cr_assert_leq(type.n_fields, FIELDS_MAX);
    type.fields = memcpy(fields, type.fields, type.n_fields * sizeof *fields);
    type.reserved2 = (char *)&type + RPCRT__PLAN_MARK;
    type.reserved3 = memory;
    message.base.descriptor = &type;
    message.i32 = 5;
    message.choice_case = SAMPLE__V1__EVERYTHING__CHOICE_NUMBER_CHOICE;
    message.number_choice = 7;
}

TestSuite(plans, .init = set_up);

static bool
prints_as(const char *json)
{
    char *text = NULL;
    bool good = rpcrt_json_print(&message.base, NULL, NULL, &text, NULL,
                                 NULL) == RPCRT_OK &&
                strcmp(text, json) == 0;

    free(text);
    return good;
}

/* Measure and pack the message, pack it for a stream, copy it, and print it. */
static bool
works_on_every_path(void)
{
    struct rpcrt__piece *piece =
        rpcrt__piece_pack(&type, &message.base, sizeof expected);
    Sample__V1__Everything *copy = rpcrt_copy_message(&message.base);
    uint8_t bytes[sizeof expected];
    bool good =
        rpcrt_packed_size(&message.base) == sizeof expected &&
        rpcrt_pack(&message.base, bytes) == sizeof expected &&
        memcmp(bytes, expected, sizeof expected) == 0 && piece != NULL &&
        memcmp(piece->bytes, expected, sizeof expected) == 0 && copy != NULL &&
        copy->i32 == 5 && copy->number_choice == 7 && prints_as(expected_json);

    if (piece != NULL) {
        rpcrt__piece_free(piece);
    }
    sample__v1__everything__free_unpacked(copy, NULL);
    return good;
}

Test(plans, generated_types_have_plans)
{
    cr_assert_not_null(rpcrt__plan_of(GENERATED));
    cr_assert_not_null(rpcrt__plan_of(&sample__v1__empty__descriptor));
}

/* Once the plan is made, turn each absent field into a list that is NULL but not empty. */
Test(plans, no_path_visits_an_absent_field)
{
    cr_assert_not_null(rpcrt__plan_of(&type));
    for (unsigned i = 1; i < type.n_fields; i++) {
        if (fields[i].id != message.choice_case) {
            fields[i].label = PROTOBUF_C_LABEL_REPEATED;
            fields[i].quantifier_offset = offsetof(Sample__V1__Everything, i32);
            fields[i].offset = offsetof(Sample__V1__Everything, names);
        }
    }
    cr_assert(works_on_every_path());
}

/* A descriptor can only change when dlopen() replaces it, and that also zeroes its plan. */
Test(plans, json_compares_a_descriptor_once_for_each_time_it_is_loaded)
{
    cr_assert(prints_as(expected_json));
    fields[0].name = "renamed";
    cr_assert(prints_as(expected_json));
    memset(memory, 0, sizeof memory);
    cr_assert(prints_as("{\"renamed\":5,\"numberChoice\":7}"));
}

/* The original may have been in a plugin that dlclose() has unmapped. */
Test(plans, a_copied_descriptor_leaves_the_original_plan_alone)
{
    type.reserved2 = GENERATED->reserved2;
    type.reserved3 = mmap(NULL, sizeof memory, PROT_NONE,
                          MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    cr_assert(works_on_every_path());
}

/* The plugin of 0.4 reserves too little memory for today's plans. */
Test(plans, a_type_with_another_mark_has_no_plan)
{
    type.reserved2 = &type;
    type.reserved3 = mmap(NULL, sizeof memory, PROT_NONE,
                          MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    cr_assert(works_on_every_path());
    /* The library of 0.4 would fill a plan for this mark. */
    cr_assert_neq(GENERATED->reserved2, GENERATED);
}

/* A plan stays claimed in the child of a fork() that another thread's first use overlapped. */
Test(plans, a_half_made_plan_and_a_later_version_are_ignored)
{
    static const unsigned states[] = {RPCRT__PLAN_CLAIMED,
                                      RPCRT__PLAN_READY + 1};
    struct rpcrt__plan *plan = memset(memory, 0xff, sizeof memory);

    for (size_t i = 0; i < sizeof states / sizeof states[0]; i++) {
        atomic_store(&plan->state, states[i]);
        cr_assert(works_on_every_path());
        cr_assert_eq(atomic_load(&plan->state), states[i]);
    }
}

static pthread_barrier_t barrier;

static void *
use_in_rounds(void *arg)
{
    unsigned *n_good = arg;

    for (int i = 0; i < N_ROUNDS; i++) {
        if (pthread_barrier_wait(&barrier) != 0) { /* true in one thread */
            memset(memory, 0, sizeof memory);
        }
        (void)pthread_barrier_wait(&barrier);
        *n_good += works_on_every_path();
    }
    return NULL;
}

Test(plans, many_threads_can_be_the_first_to_use_a_type)
{
    pthread_t threads[N_THREADS];
    unsigned n_good[N_THREADS] = {0};

    cr_assert_eq(pthread_barrier_init(&barrier, NULL, N_THREADS), 0);
    for (int i = 0; i < N_THREADS; i++) {
        cr_assert_eq(
            pthread_create(&threads[i], NULL, use_in_rounds, &n_good[i]), 0);
    }
    for (int i = 0; i < N_THREADS; i++) {
        cr_assert_eq(pthread_join(threads[i], NULL), 0);
        cr_assert_eq(n_good[i], N_ROUNDS);
    }
    cr_assert_not_null(rpcrt__plan_of(&type));
}
