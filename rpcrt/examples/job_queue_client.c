/*
 * Submit a job and wait for its result, or act as a worker.
 * See rpcrt/docs/tutorial.md.
 */
#include "jobs.client.h"
#include <rpcrt/auth.h>
#include <rpcrt/build.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>

static enum rpcrt_code
submit(struct rpcrt_call *call, char **args, size_t n_args)
{
    Jobs__SubmitRequest request = JOBS__SUBMIT_REQUEST__INIT;
    Jobs__WatchRequest wanted = JOBS__WATCH_REQUEST__INIT;
    Jobs__Spec spec = JOBS__SPEC__INIT;
    const Jobs__Job *job;

    wanted.id = request.id = args[0];
    spec.kind = args[1];
    spec.args = args + 2;
    spec.n_args = n_args - 2;
    request.spec = &spec;
    if (jobs_submit(call, &request, &job) != RPCRT_OK) {
        return rpcrt_call_code(call);
    }
    rpcrt_call_set_timeout(call, RPCRT_NO_DEADLINE);
    jobs_watch_open(call, &wanted);
    while (jobs_watch_next(call, &job)) {
        if (job->state >= JOBS__STATE__DONE) {
            printf("%s: %s\n", jobs__state__name(job->state), job->output);
        }
    }
    return jobs_watch_finish(call);
}

/* Run n jobs. Each job returns its first argument with an exclamation mark. */
static enum rpcrt_code
work(struct rpcrt_call *call, int n)
{
    Jobs__Result result = JOBS__RESULT__INIT;
    const Jobs__Job *job;
    char text[100];

    rpcrt_call_set_timeout(call, RPCRT_NO_DEADLINE);
    jobs_work_open(call);
    result.ready = true;
    while (jobs_work_send(call, &result) && result.ready &&
           jobs_work_next(call, &job)) {
        snprintf(text, sizeof text, "%s!",
                 RPCRT_HAS(job, spec->args) ? job->spec->args[0] : "");
        result.output = text;
        result.ready = --n > 0;
    }
    return jobs_work_finish(call);
}

int
main(int argc, char **argv)
{
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    struct rpcrt_client_interceptor token =
        rpcrt_auth_client(getenv("JOBS_TOKEN"));
    int failed = 1;

    if (argc < 2 || (argc == 2 && atoi(argv[1]) <= 0)) {
        fprintf(stderr,
                "usage: job_queue_client ID KIND [ARG...]  submit a job\n"
                "       job_queue_client COUNT             work\n");
    } else if (rpcrt_channel_new("ipc://jobs.socket", nullptr, &channel) !=
                   RPCRT_OK ||
               rpcrt_channel_add_interceptor(channel, &token) != RPCRT_OK ||
               rpcrt_call_new(channel, 1000, &call) != RPCRT_OK) {
        fprintf(stderr, "job_queue_client: %s\n", rpcrt_last_error());
    } else if ((argc == 2
                    ? work(call, atoi(argv[1]))
                    : submit(call, argv + 1, (size_t)argc - 1)) != RPCRT_OK) {
        fprintf(stderr, "job_queue_client: %s\n", rpcrt_call_message(call));
    } else {
        failed = 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return failed;
}
