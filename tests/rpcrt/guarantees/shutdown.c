/*
 * Graceful shutdown: after SIGTERM, a server finishes its running calls, and then stops.
 */
#include "load.h"
#include "table.h"
#include "transfer.h"

#include <signal.h>
#include <string.h>
#include <sys/wait.h>

void
shutdown_finishes_running_calls(struct stage *stage)
{
    Notary__Task task = TASK(stage, HOLD);
    Notary__Task down = TRANSFER(stage, HOLD, 10, 5000);
    Notary__Task up = TRANSFER(stage, HOLD, 500, 5000);
    const Notary__Receipt *receipt;
    STAGE_CALL(call, stage);
    STAGE_CALL(download, stage);
    STAGE_CALL(upload, stage);

    notary_unmarked_start(call, &task, NULL, NULL);
    notary_download_open(download, &down);
    transfer_begin_upload(upload, &up);
    transfer_read(download, &down);
    bed_await(&stage->record->n_held, 3);
    stage_shut_down(stage);
    stage_release(stage);

    transfer_finish_upload(upload, &up, 0);
    expect_ok(download, transfer_end(download));
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_ok(call, notary_unmarked_take(call, &receipt));
    stage_await_exit(stage);
}

void
shutdown_moves_new_calls(struct stage *stage)
{
    LOAD(load, stage);

    load_run(&load, 5);
    cr_assert_eq(kill(stage->servers[0].pid, SIGTERM), 0);
    while (stage->record->n_draining == 0) {
        load_run(&load, 1);
    }
    load_run(&load, 5);
    stage_await_exit(stage);
    load_run(&load, 5);
}

/* Make some calls, and return true if server `i` ran any of them. */
static bool
gets_calls(struct load *load, unsigned i)
{
    struct notary_record *record = load->stage->record;

    record->watched = load->stage->servers[i].pid;
    record->n_watched = 0;
    load_run(load, 4);
    bed_sleep_ms(1); /* don't use up the tasks while a slow server starts */
    return record->n_watched > 0;
}

static void
restart(struct load *load, unsigned i)
{
    struct stage *stage = load->stage;
    struct daemon *server = &stage->servers[i];
    bool is_checked = stage->route->proxy != NULL &&
                      strcmp(stage->route->proxy, "nginx") != 0;
    siginfo_t ended = {.si_signo = 0};

    cr_assert_eq(kill(server->pid, SIGTERM), 0);
    /* On a busy machine, no fixed delay is enough for the proxy to notice. So the gate extends the
     * delay until it has. */
    while (is_checked && gets_calls(load, i)) {
    }
    cr_assert_eq(sem_post(&stage->record->drain_gate), 0);
    while (ended.si_signo == 0) {
        (void)gets_calls(load, i);
        cr_assert_eq(waitid(P_PID, (id_t)server->pid, &ended,
                            WEXITED | WNOHANG | WNOWAIT),
                     0);
    }
    cr_assert_eq(daemon_end(server, 0), 0);
    stage_start_server(stage, i);
}

void
rolling_restart_fails_no_call(struct stage *stage)
{
    LOAD(load, stage);

    for (unsigned i = 0; i < stage->n_servers; i++) {
        while (!gets_calls(&load, i)) {
        }
        restart(&load, i);
        while (!gets_calls(&load, i)) {
        }
    }
}
