/*
 * RPCRT_ASSERT_SURVIVES() finds planted mistakes, and names the request. A test that
 * expects a failure starts this program again, and reads what criterion prints there.
 */
#include "support/awkward.server.h"
#include <rpcrt/build.h>
#include <rpcrt/test.h>

#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(survive, .timeout = 300);

/* -- the mistakes ---------------------------------------------------------- */

static const char *mistake = "none";

static bool
planted(const char *name)
{
    return strcmp(mistake, name) == 0;
}

static void
hang(void)
{
    for (;;) {
        (void)pause();
    }
}

/* Check the path as a gNMI daemon did, and trust the value. */
static size_t
read_update(const Awkward__Update *update)
{
    const Awkward__TypedValue *val = update->val;

    if (planted("gNMI")) {
        return update->path->n_elem == 3 ? strlen(val->string_val) : 0;
    }
    if (update->path == NULL || update->path->n_elem == 0 || val == NULL) {
        return 0;
    }
    if (planted("wrong member") ||
        (planted("deep check") && update->path->n_elem == 3)) {
        return val->value_case != 0 ? strlen(val->string_val) : 0;
    }
    if (planted("nested member") &&
        val->value_case == AWKWARD__TYPED_VALUE__VALUE_DECIMAL_VAL &&
        val->decimal_val->digits_case != 0) {
        return strlen(val->decimal_val->text);
    }
    return 0;
}

static enum rpcrt_code
set(void *self, struct rpcrt_ctx *ctx, const Awkward__SetRequest *request,
    Awkward__SetReply *reply)
{
    static const char *const names[] = {"json", "bytes", "ascii"};

    (void)self;
    if (planted("empty list") && request->prefix != NULL) {
        reply->size = strlen(request->prefix->elem[0]);
    } else if (planted("index") && request->encoding != 3) {
        /* Reading just past the end crashes only under a sanitizer. */
        reply->size = strlen(names[request->encoding]);
    } else if (planted("map") && request->n_aliases > 0) {
        reply->size = strlen(request->aliases[0]->value->elem[0]);
    } else if (planted("all checks") && request->prefix != NULL &&
               request->password[0] != '\0' && request->n_update > 0) {
        reply->size = request->update[0]->val->value_case;
    } else if ((planted("long string") && strlen(request->password) > 1000) ||
               (planted("long list") && request->n_update > 100)) {
        abort(); /* as a sanitizer does at an overflow */
    } else if (planted("exit") && request->n_replace > 0) {
        _exit(1); /* as a sanitizer does */
    } else if (planted("hang")) {
        hang();
    } else if (request->n_update == 1 && request->n_replace == 0) {
        reply->size = read_update(request->update[0]);
    }
    /* Neither of these is a hang or a crash, if a handler returns it. */
    return rpcrt_ctx_fail(ctx,
                          request->n_update > 0 ? RPCRT_DEADLINE_EXCEEDED
                                                : RPCRT_UNAVAILABLE,
                          "the backend is away");
}

static enum rpcrt_code
peek(void *self, struct rpcrt_ctx *ctx, const Awkward__Path *request,
     Awkward__SetReply *reply)
{
    (void)self, (void)ctx, (void)request, (void)reply;
    hang();
    return RPCRT_OK;
}

/* Reply once, and then stay silent, as a watch does. */
static enum rpcrt_code
subscribe(void *self, struct rpcrt_ctx *ctx, const Awkward__SetRequest *request)
{
    Awkward__SetReply reply = AWKWARD__SET_REPLY__INIT;

    (void)self;
    if (planted("stream") && request->prefix != NULL) {
        reply.size = strlen(request->prefix->elem[0]);
    }
    if (awkward_device_subscribe_reply(ctx, &reply)) {
        while (!rpcrt_ctx_cancelled(ctx)) {
            (void)usleep(1000);
        }
    }
    return RPCRT_CANCELLED;
}

static enum rpcrt_code
load(void *self, struct rpcrt_ctx *ctx, Awkward__SetReply *reply)
{
    const Awkward__Path *path = NULL;

    (void)self;
    if (awkward_device_load_receive(ctx, &path) || planted("empty upload")) {
        reply->size = path->n_elem;
    }
    return RPCRT_OK;
}

static struct awkward_device_service device = {
    .set = set, .subscribe = subscribe, .load = load};

/* Serve from a child process, which ends with the test. */
static void
start_remote_server(void)
{
    struct rpcrt_server *server;
    char address[64] = "";
    int ends[2];

    cr_assert_eq(pipe(ends), 0);
    if (fork() == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
            rpcrt_server_new(NULL, &server) == RPCRT_OK &&
            awkward_device_serve(server, &device, NULL) == RPCRT_OK &&
            rpcrt_http_enable(server, NULL) == RPCRT_OK &&
            rpcrt_server_listen(server, getenv("LISTEN"), NULL) == RPCRT_OK &&
            dprintf(ends[1], "%s%s", getenv("RPCRT_TEST_TRANSPORT"),
                    strchr(rpcrt_server_address(server, 0), ':')) > 0) {
            hang();
        }
        _exit(1);
    }
    (void)close(ends[1]);
    cr_assert_gt(read(ends[0], address, sizeof address - 1), 0);
    cr_assert_eq(setenv("RPCRT_TEST_ADDRESS", address, 1), 0);
}

static Awkward__SetRequest *
make_sample(struct rpcrt_builder *b)
{
    Awkward__SetRequest *request = RPCRT_NEW(b, awkward__set_request);
    Awkward__Update *update = RPCRT_ADD(b, request, update);

    RPCRT_APPEND(b, update, path->elem, "x");
    RPCRT_APPEND(b, update, path->elem, "y");
    RPCRT_APPEND(b, update, path->elem, "z");
    RPCRT_SET(b, update, val->string_val, "up");
    RPCRT_SET(b, request, password, "secret");
    return request;
}

/* Without MISTAKE in the environment, the handlers are right. */
Test(survive, handlers)
{
    const struct rlimit no_core = {0, 0};
    struct rpcrt_builder *b = rpcrt_builder_new();
    struct rpcrt_service service = awkward_device_rpc;
    struct rpcrt_call *call;

    mistake = getenv("MISTAKE") != NULL ? getenv("MISTAKE") : "none";
    cr_assert_eq(setrlimit(RLIMIT_CORE, &no_core), 0);
    if (planted("nonblocking hang")) {
        device.peek = peek;
        service.methods += AWKWARD_DEVICE_METHOD_PEEK;
        service.n_methods = 1;
    }
    if (!planted("none") && getenv("LISTEN") != NULL) {
        start_remote_server();
    }
    if (planted("no server")) {
        cr_assert_eq(setenv("RPCRT_TEST_ADDRESS", "inproc://nobody", 1), 0);
    }
    RPCRT_ASSERT_OK(NULL, rpcrt_http_enable_clients());
    call = RPCRT_TEST_SERVE(awkward_device_serve, &device, NULL);
    if (strstr(mistake, "hang") != NULL) {
        const ProtobufCMessage *reply;

        /* Connect first, with an unknown method, so that only the hang is timed. */
        struct rpcrt_method unknown = {.path = "/awkward.Device/Unknown",
                                       .request = &awkward__path__descriptor,
                                       .reply = &awkward__path__descriptor};
        Awkward__Path path = AWKWARD__PATH__INIT;

        RPCRT_ASSERT_CODE(call,
                          rpcrt_call_unary(call, &unknown, &path.base, &reply),
                          RPCRT_UNIMPLEMENTED);
        rpcrt_call_set_timeout(call, 1000);
    }
    RPCRT_ASSERT_SURVIVES(call, &service);
    RPCRT_ASSERT_SURVIVES(call, &service, make_sample(b));
    if (planted("foreign sample")) {
        RPCRT_ASSERT_SURVIVES(call, &service, RPCRT_NEW(b, awkward__update));
    }
    if (planted("none") || planted("stream") || planted("empty upload")) {
        RPCRT_ASSERT_SURVIVES_ALL(call, "Set, Peek", &service);
    }
    if (planted("none") || planted("long string") || planted("long list")) {
        RPCRT_ASSERT_SURVIVES_EXTREMES(call, "Peek Subscribe", &service);
    }
    if (planted("wrong name")) {
        RPCRT_ASSERT_SURVIVES_ALL(call, "Set Pek", &service);
    }
    rpcrt_builder_free(b);
}

/* Connect looks behind the last method of a table. */
Test(survive, takes_a_copy_of_a_method)
{
    struct rpcrt_method *copy = malloc(sizeof *copy);
    struct rpcrt_service service = awkward_device_rpc;

    cr_assert_not_null(copy);
    *copy = service.methods[AWKWARD_DEVICE_METHOD_SET];
    service.methods = copy;
    service.n_methods = 1;
    cr_assert_eq(setenv("RPCRT_TEST_TRANSPORT", "connect", 1), 0);
    RPCRT_ASSERT_OK(NULL, rpcrt_http_enable_clients());
    RPCRT_ASSERT_SURVIVES(RPCRT_TEST_SERVE(awkward_device_serve, &device, NULL),
                          &service);
    rpcrt_test_end();
    free(copy);
}

Test(survive, leaves_out_the_methods_that_it_is_told_to)
{
    mistake = "stream";
    RPCRT_ASSERT_SURVIVES_ALL(
        RPCRT_TEST_SERVE(awkward_device_serve, &device, NULL), "Subscribe",
        &awkward_device_rpc);
}

/* -- the reports ----------------------------------------------------------- */

/* Run the test above with a mistake, and expect it to fail with this text. The server
 * is another process if `listen` isn't NULL. A ' in the text stands for a ". */
static void
expect_report(const char *name, const char *transport, const char *listen,
              const char *text)
{
    static char output[1 << 16];
    char program[4096] = "", expected[256], variables[3][64];
    char *arguments[] = {program, (char[]){"--filter=survive/handlers"}, NULL};
    char *environment[] = {variables[0], variables[1],
                           listen != NULL ? variables[2] : NULL, NULL};
    posix_spawn_file_actions_t actions;
    int status, ends[2];
    FILE *log;
    pid_t pid;

    (void)snprintf(variables[0], 64, "MISTAKE=%s", name);
    (void)snprintf(variables[1], 64, "RPCRT_TEST_TRANSPORT=%s", transport);
    (void)snprintf(variables[2], 64, "LISTEN=%s", listen != NULL ? listen : "");
    (void)snprintf(expected, sizeof expected, "%s", text);
    for (char *c = expected; (c = strchr(c, '\'')) != NULL;) {
        *c = '"';
    }
    cr_assert_eq(pipe(ends), 0);
    cr_assert_gt(readlink("/proc/self/exe", program, sizeof program - 1), 0);
    cr_assert_eq(posix_spawn_file_actions_init(&actions), 0);
    cr_assert_eq(posix_spawn_file_actions_adddup2(&actions, ends[1], 2), 0);
    cr_assert_eq(
        posix_spawn(&pid, program, &actions, NULL, arguments, environment), 0);
    (void)posix_spawn_file_actions_destroy(&actions);
    (void)close(ends[1]);
    log = fdopen(ends[0], "r");
    cr_assert_not_null(log);
    output[fread(output, 1, sizeof output - 1, log)] = '\0';
    (void)fclose(log);
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_expect(status != 0 && strstr(output, expected) != NULL &&
                  strstr(output, "Timed out") == NULL,
              "%s over %s: expected %s, but got:\n%s", name, transport,
              expected, output);
}

#define SET "awkward.Device/Set with "
#define PATH "'path':{'elem':['a']}"

Test(survive, names_the_request_that_kills_the_test)
{
    static const char *const cases[][2] = {
        {"gNMI", SET "{'update':[{}]} kills the test"},
        {"empty list", SET "{'prefix':{}} kills"},
        {"index", SET "{'encoding':2147483647} kills"},
        {"map", SET "{'aliases':{'':{}}} kills"},
        {"exit", SET "{'replace':[{}]} kills"},
        {"wrong member", SET "{'update':[{" PATH ",'val':{'intVal':'0'}}]}"},
        {"nested member", "{" PATH ",'val':{'decimalVal':{'real':0}}}]} kills"},
        {"all checks", "'update':[{}],'encoding':'BYTES','aliases':{'a':"},
        {"deep check", SET "{'update':[{'path':{'elem':['x','y','z']},'val':{"
                           "'intVal':'0'}}],'password':'[redacted]'} kills"},
        {"gNMI", "skips the streams Subscribe, Load;"},
        {"stream", "Subscribe with {'prefix':{}} kills"},
        {"empty upload", "Load without a request kills"},
        {"long string", "aaa... where password has 5000 bytes kills"},
        {"long list", "... where update has 300 items kills"},
        {"wrong name", "awkward.Device has no method Pek"},
        {"foreign sample", "no unary method of the service takes a sample"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        expect_report(cases[i][0], "inproc", NULL, cases[i][1]);
    }
}

Test(survive, names_the_request_that_kills_another_process)
{
    const char *report = SET "{'update':[{}]} crashes the server";

    expect_report("gNMI", "tcp", "tcp://127.0.0.1:0", report);
    expect_report("gNMI", "grpc", "http://127.0.0.1:0", report);
}

Test(survive, blames_no_handler_for_a_missing_server)
{
    expect_report("no server", "inproc", NULL, " be sent (");
}

Test(survive, names_the_request_that_hangs)
{
    expect_report("hang", "inproc", NULL, SET "{} hangs");
    expect_report("hang", "grpc", NULL, SET "{} hangs");
    expect_report("hang", "tcp", "tcp://127.0.0.1:0", SET "{} hangs");
    expect_report("nonblocking hang", "inproc", NULL, "Peek with {} hangs");
    expect_report("nonblocking hang", "connect", NULL, "Peek with {} hangs");
}
