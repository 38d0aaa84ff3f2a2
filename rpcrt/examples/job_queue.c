/*
 * Serve a job queue: clients submit and watch jobs, and workers run them.
 * It also serves health checks, and gRPC and JSON clients.
 * See rpcrt/docs/tutorial.md.
 *
 *   - All handlers share one mutex and one condition variable. rpcrt_ctx_wait()
 *     also returns when the client has left or the deadline has passed. The
 *     handler then returns that code. For a time limit of your own, use
 *     rpcrt_ctx_wait_ms().
 *   - A shutdown lets running jobs finish. It ends idle workers, and the
 *     watchers of jobs that haven't started: see rpcrt_ctx_draining().
 *   - A stream can last for days, and memory from rpcrt_ctx_alloc() lasts until
 *     the call ends. Streams therefore use rpcrt_ctx_reply_copy(), whose copy
 *     is freed once the reply has been sent.
 *   - A client that got no reply submits the same job again. The server
 *     recognises it with rpcrt_equal(), so nothing happens twice.
 *   - An interceptor checks the token before every call, including reflection.
 *     `open` lists the services that need no token.
 *   - If a worker dies, its job goes back into the queue for the next one.
 *   - JOBS_MAX bounds the state in memory. An error says when the queue is full.
 */
#include "jobs.server.h"
#include <pthread.h>
#include <rpcrt/auth.h>
#include <rpcrt/health.h>
#include <rpcrt/http.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { JOBS_MAX = 10000 };

/* Handlers run on several threads at once. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static Jobs__Job *jobs[JOBS_MAX];
static size_t n_jobs;

static void
set_state(Jobs__Job *job, Jobs__State state)
{
    job->state = state;
    rpcrt_now(&job->changed->seconds, &job->changed->nanos);
    pthread_cond_broadcast(&changed);
}

/* Find the job with this id, or without an id the first waiting job. */
static Jobs__Job *
find(const char *id)
{
    for (size_t i = 0; i < n_jobs; i++) {
        if (id != nullptr ? strcmp(jobs[i]->id, id) == 0
                          : jobs[i]->state == JOBS__STATE__WAITING) {
            return jobs[i];
        }
    }
    return nullptr;
}

static Jobs__Job *
add(const Jobs__SubmitRequest *request)
{
    Google__Protobuf__Timestamp now = GOOGLE__PROTOBUF__TIMESTAMP__INIT;
    Jobs__Job job = JOBS__JOB__INIT;
    Jobs__Job *kept;

    job.id = request->id;
    job.spec = request->spec;
    job.changed = &now;
    kept = n_jobs < JOBS_MAX ? rpcrt_copy_message(&job.base) : nullptr;
    if (kept != nullptr) {
        jobs[n_jobs++] = kept;
        set_state(kept, JOBS__STATE__WAITING);
    }
    return kept;
}

static enum rpcrt_code
submit(void *, struct rpcrt_ctx *ctx, const Jobs__SubmitRequest *request,
       Jobs__Job *reply)
{
    const Jobs__Job *copy;
    Jobs__Job *job;
    bool same;

    if (request->id[0] == '\0' || request->spec == nullptr) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT,
                              "a job needs an id and a spec");
    }
    pthread_mutex_lock(&lock);
    job = find(request->id);
    job = job != nullptr ? job : add(request);
    same =
        job == nullptr || rpcrt_equal(&job->spec->base, &request->spec->base);
    copy = job != nullptr ? rpcrt_ctx_copy_message(ctx, &job->base) : nullptr;
    pthread_mutex_unlock(&lock);
    if (!same || copy == nullptr) {
        return same ? rpcrt_ctx_fail(ctx, RPCRT_RESOURCE_EXHAUSTED,
                                     "no room for more jobs")
                    : rpcrt_ctx_fail(ctx, RPCRT_ALREADY_EXISTS,
                                     "%s is another job", request->id);
    }
    *reply = *copy;
    return RPCRT_OK;
}

/* Wait for a change, unless the server is shutting down. A drain wakes the
 * wait once, so the caller's loop comes here again. */
static enum rpcrt_code
wait_while_serving(struct rpcrt_ctx *ctx)
{
    return rpcrt_ctx_draining(ctx)
               ? rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE,
                                "the server is shutting down")
               : rpcrt_ctx_wait(ctx, &changed, &lock);
}

static enum rpcrt_code
watch(void *, struct rpcrt_ctx *ctx, const Jobs__WatchRequest *request)
{
    enum rpcrt_code code = RPCRT_OK;
    int known = -1; /* the state that the client knows */
    Jobs__Job *job;

    pthread_mutex_lock(&lock);
    job = find(request->id);
    if (job == nullptr) {
        code = rpcrt_ctx_fail(ctx, RPCRT_NOT_FOUND, "no job %s", request->id);
    }
    while (code == RPCRT_OK && known < JOBS__STATE__DONE) {
        if ((int)job->state == known) {
            code = job->state == JOBS__STATE__RUNNING
                       ? rpcrt_ctx_wait(ctx, &changed, &lock)
                       : wait_while_serving(ctx);
        } else {
            const Jobs__Job *copy = rpcrt_ctx_reply_copy(ctx, &job->base);

            known = (int)job->state;
            /* Unlock, so that a slow client delays no other. */
            pthread_mutex_unlock(&lock);
            code = copy != nullptr ? jobs_watch_reply(ctx, copy)
                                   : rpcrt_ctx_no_memory(ctx);
            pthread_mutex_lock(&lock);
        }
    }
    pthread_mutex_unlock(&lock);
    return code;
}

static enum rpcrt_code
work(void *, struct rpcrt_ctx *ctx)
{
    const Jobs__Result *result;
    Jobs__Job *job = nullptr; /* the job that this worker runs */
    enum rpcrt_code code;

    while ((code = jobs_work_receive(ctx, &result)) == RPCRT_OK &&
           result != nullptr) {
        const Jobs__Job *copy = nullptr;

        pthread_mutex_lock(&lock);
        if (job != nullptr) {
            job->output = strdup(result->output);
            set_state(job,
                      result->failed ? JOBS__STATE__FAILED : JOBS__STATE__DONE);
            job = nullptr;
        }
        while (code == RPCRT_OK && result->ready &&
               (rpcrt_ctx_draining(ctx) || (job = find(nullptr)) == nullptr)) {
            code = wait_while_serving(ctx);
        }
        if (job != nullptr) {
            set_state(job, JOBS__STATE__RUNNING);
            copy = rpcrt_ctx_reply_copy(ctx, &job->base);
        }
        pthread_mutex_unlock(&lock);
        if (job != nullptr) {
            code = copy != nullptr ? jobs_work_reply(ctx, copy)
                                   : rpcrt_ctx_no_memory(ctx);
        }
        if (code != RPCRT_OK) {
            break;
        }
    }
    /* Requeue the job of a worker that has left. */
    if (job != nullptr) {
        pthread_mutex_lock(&lock);
        set_state(job, JOBS__STATE__WAITING);
        pthread_mutex_unlock(&lock);
    }
    return code;
}

/* Accept callers with the token. Compare every byte, so that the time reveals nothing. */
static enum rpcrt_code
check_token(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **identity)
{
    const char *right = arg;
    int wrong = size != strlen(right);

    for (size_t i = 0; i < size && right[i] != '\0'; i++) {
        wrong |= token[i] ^ right[i];
    }
    *identity = "worker";
    return !wrong ? RPCRT_OK
                  : rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED,
                                   "the token is wrong");
}

int
main(void)
{
    static const struct jobs_service service = {
        .submit = submit, .watch = watch, .work = work};
    static const char *const open[] = {"/grpc.health.v1.Health/", nullptr};
    struct rpcrt_auth auth = {
        .fn = check_token, .arg = getenv("JOBS_TOKEN"), .open = open};
    struct rpcrt_server_interceptor tokens = rpcrt_auth_server(&auth);
    struct rpcrt_server *server = nullptr;
    struct rpcrt_health *health = nullptr;
    int failed = 1;

    if (auth.arg == nullptr) {
        fprintf(stderr, "job_queue: set JOBS_TOKEN\n");
    } else if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
               rpcrt_server_add_interceptor(server, &tokens) != RPCRT_OK ||
               jobs_serve(server, &service, nullptr) != RPCRT_OK ||
               rpcrt_health_new(&health) != RPCRT_OK ||
               rpcrt_health_serve(server, health) != RPCRT_OK ||
               rpcrt_reflection_serve(server) != RPCRT_OK ||
               rpcrt_http_enable(server, nullptr) != RPCRT_OK ||
               rpcrt_server_listen(server, "ipc://jobs.socket", nullptr) !=
                   RPCRT_OK ||
               rpcrt_server_listen(server, "http://127.0.0.1:0", nullptr) !=
                   RPCRT_OK) {
        fprintf(stderr, "job_queue: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 1));
        fflush(stdout);
        failed = rpcrt_server_run(server); /* until SIGTERM or SIGINT */
    }
    rpcrt_server_free(server);
    rpcrt_health_free(health);
    return failed;
}
