/*
 * The executor of an event loop.
 */
#include "core/executor.h"

#include "core/clock.h"
#include <criterion/criterion.h>

static void
wake(void *arg)
{
    (*(unsigned *)arg)++;
}

static struct loop {
    struct rpcrt__executor *executor;
    struct rpcrt__task tasks[3];
    unsigned n_run;
    unsigned n_wakes;
} loop;

static void
submit(struct rpcrt__task *task)
{
    struct rpcrt__list tasks;

    rpcrt__list_init(&tasks);
    rpcrt__list_append(&tasks, &task->node);
    rpcrt__executor_submit(loop.executor, &tasks);
}

/* As a busy client does: where one call was there is the next. */
static void
come_again(struct rpcrt__task *task)
{
    if (++loop.n_run < 1000) {
        submit(task);
    }
}

/* As a handler does that waits for its client. */
static void
run_others(struct rpcrt__task *task)
{
    (void)task;
    rpcrt__executor_run(loop.executor, RPCRT__NEVER);
}

/* A task that runs others must not make the loop run all that ever come. */
Test(executor, gives_the_loop_back_behind_a_task_that_ran_others)
{
    cr_assert_eq(
        rpcrt__executor_new_manual(wake, &loop.n_wakes, &loop.executor),
        RPCRT_OK);
    loop.tasks[0].run = run_others;
    loop.tasks[1].run = come_again;
    loop.tasks[2].run = come_again;
    for (unsigned i = 0; i < 3; i++) {
        submit(&loop.tasks[i]);
    }
    rpcrt__executor_run(loop.executor, RPCRT__NEVER);
    cr_assert_eq(loop.n_run, 2);
    cr_assert_geq(loop.n_wakes, 2, "nobody says that there is more");
    rpcrt__executor_free(loop.executor);
    cr_assert_eq(loop.n_run, 1001);
}
