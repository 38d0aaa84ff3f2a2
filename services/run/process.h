/*
 * A child process of the launcher. The script NAME.sh, in the working
 * directory, has its command line as a user would type it. Its standard output
 * goes to NAME.out, and its standard error to NAME.log.
 *
 *   ENDED --start--> STARTING --prints a line, or 3 s pass--> RUNNING
 *
 * SIGSTOP moves a process to PAUSED, and SIGCONT moves it back. When it exits,
 * it is ENDED.
 */
#ifndef RUN_PROCESS_H
#define RUN_PROCESS_H

#include "common/error.h"
#include "common/monitor.h"
#include "run/v1/run.pb-c.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define RUND_NAME_SIZE 32u
#define RUND_ADDRESS_SIZE 128u

typedef Run__V1__Process__State rund_state;
#define RUND_STATE(name) RUN__V1__PROCESS__STATE__##name

struct rund_process {
    char name[RUND_NAME_SIZE];
    rund_state state;
    pid_t pid;                       /* 0 if it isn't running */
    char address[RUND_ADDRESS_SIZE]; /* its first address that isn't HTTP; ""
                                        until it prints one */
    char web[RUND_ADDRESS_SIZE];     /* its first HTTP address; "" until it
                                        prints one */
    int64_t started_ms;
    bool killed; /* rund_process_signal() was called with SIGKILL since the last
                    start */
    bool wanted; /* the supervisor should start it */
};

/* Return true if `name` is a valid process name, which can't be mistaken for a
 * path or a flag. */
bool rund_name_ok(const char *name);

/*
 * Start the process. It is killed when the calling thread exits, so that it
 * never outlives the launcher. The caller must therefore be a thread that lives
 * as long as the process should.
 *
 * Returns OK, FAILED_PRECONDITION if it is already running, or
 * RESOURCE_EXHAUSTED.
 */
enum rpcrt_code rund_process_start(struct rund_process *process,
                                   struct common_error *error);

/* Update the process's state and addresses without blocking. Returns true if
 * its state changed, or output was found while it had no address. */
bool rund_process_poll(struct rund_process *process);

/* Ask the supervisor to start the process. This waits up to about 100 ms in
 * case it is just being killed. Returns false if it is still running. */
bool rund_process_request_start(struct rund_process *process);

/* Send the signal `number` to the process. Returns false if it isn't
 * running. */
bool rund_process_signal(struct rund_process *process, int number);

/* Stop the process with SIGTERM, or with SIGKILL if that takes too long, and
 * wait until it exits. The caller holds the lock of `monitor`, which guards
 * `process` and is released during the wait. */
void rund_process_end(struct rund_process *process,
                      struct common_monitor *monitor);

#endif
