/*
 * Finds methods in the server's descriptors, and calls them: see scene.h.
 */
#include "tests/outage/scene.h"

#include "tests/outage/fault.h"
#include "tests/support/probe.h"

#include <rpcrt/details.h>
#include <rpcrt/json.h>
#include <stdio.h>
#include <string.h>

#define HOLD_MS 600000u
#define CALL_MS 60000u

/* Fail the test if the library warns of a handler that has set an error and then
 * returned OK. */
static void
log_check(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    (void)level;
    if (strstr(line, "rpcrt_ctx_fail()") != NULL) {
        cr_expect_fail("%s", line);
    }
}

void
scene_open(struct scene *scene, enum stack_member top)
{
    const struct stack_options options = {.top = top,
                                          .hold_for_ms = HOLD_MS,
                                          .pay_within_ms = HOLD_MS,
                                          .rescue_after_ms = CALL_MS,
                                          .log = log_check,
                                          .memory = fault_engine()};

    *scene = (struct scene){.stack = stack_start(&options), .top = top};
    for (enum stack_member member = STACK_PAYMENT; member <= top; member++) {
        scene->channels[member] =
            bed_channel(stack_address(scene->stack, member), NULL);
    }
}

void
scene_close(struct scene *scene)
{
    for (size_t i = 0; i < STACK_MEMBERS_MAX; i++) {
        rpcrt_channel_free(scene->channels[i]);
    }
    stack_stop(scene->stack);
}

/* -- starting a call ------------------------------------------------------- */

static const struct rpcrt_method *
method_find(const struct rpcrt_server *server, const char *name)
{
    const struct rpcrt_service *service;

    for (size_t s = 0; (service = rpcrt_server_service(server, s)) != NULL;
         s++) {
        for (size_t m = 0; m < service->n_methods; m++) {
            if (strcmp(strrchr(service->methods[m].path, '/') + 1, name) == 0) {
                return &service->methods[m];
            }
        }
    }
    return NULL;
}

const struct rpcrt_method *
scene_method(const struct scene *scene, const char *step,
             enum stack_member *ret_member)
{
    const struct rpcrt_method *method = NULL;
    char name[64];

    cr_assert_eq(sscanf(step, "%*s %63s", name), 1, "%s", step);
    for (enum stack_member member = STACK_PAYMENT; method == NULL; member++) {
        cr_assert_leq(member, scene->top, "there is no method %s", name);
        method = method_find(stack_server(scene->stack, member), name);
        *ret_member = member;
    }
    return method;
}

static ProtobufCMessage *
request_parse(const struct scene *scene, const struct rpcrt_method *method,
              const char *step)
{
    ProtobufCMessage *request = NULL;
    struct rpcrt_json_error error;
    char text[CENSUS_LINE_SIZE];
    size_t size = 0;

    for (const char *at = strchr(step, '{'); *at != '\0'; at++) {
        cr_assert_lt(size, sizeof(text) - sizeof(scene->id));
        if (strncmp(at, "$id", 3) == 0) {
            size = (size_t)(stpcpy(text + size, scene->id) - text);
            at += 2;
        } else {
            text[size++] = (char)(*at == '\'' ? '"' : *at);
        }
    }
    cr_assert_eq(rpcrt_json_parse(text, size, method->request, NULL, NULL,
                                  &request, &error),
                 RPCRT_OK, "%s: %s", step, error.text);
    return request;
}

struct rpcrt_call *
scene_start(struct scene *scene, const char *step)
{
    enum stack_member member;
    const struct rpcrt_method *method = scene_method(scene, step, &member);
    ProtobufCMessage *request = request_parse(scene, method, step);
    struct rpcrt_call *call = bed_call(scene->channels[member], CALL_MS);
    char bearer[160];
    char name[16];
    const char *token = name;

    cr_assert_eq(sscanf(step, "%15s", name), 1);
    for (size_t i = 0; i < scene->n_users; i++) {
        if (strcmp(scene->users[i].name, name) == 0) {
            token = scene->users[i].token;
        }
    }
    (void)snprintf(bearer, sizeof(bearer), "Bearer %s", token);
    if (strcmp(name, "-") != 0) {
        cr_assert_eq(
            rpcrt_call_set_metadata_text(call, "authorization", bearer),
            RPCRT_OK);
    }
    rpcrt_call_start(call, method, request, NULL, NULL);
    protobuf_c_message_free_unpacked(request, NULL);
    return call;
}

/* -- its answer ------------------------------------------------------------ */

/* Wait for a call, and fill in its answer without masking it. */
static void
answer_take(struct rpcrt_call *call, struct answer *ret_answer)
{
    const ProtobufCMessage *reply = NULL;
    struct rpcrt_error_info info = {.reason = ""};

    ret_answer->code = rpcrt_call_take(call, &reply);
    (void)snprintf(ret_answer->message, sizeof(ret_answer->message), "%s",
                   rpcrt_call_message(call));
    if (ret_answer->code == RPCRT_OK) {
        census_print(reply, ret_answer->text);
    } else {
        (void)rpcrt_call_error_info(call, &info);
        (void)snprintf(ret_answer->text, sizeof(ret_answer->text), "%s %s",
                       rpcrt_code_name(ret_answer->code), info.reason);
    }
}

void
scene_finish(struct rpcrt_call *call, struct answer *ret_answer)
{
    answer_take(call, ret_answer);
    census_mask(ret_answer->text);
    rpcrt_call_free(call);
}

void
scene_set_up(struct scene *scene, const char *step)
{
    struct answer answer;
    const char *at;

    if (strcmp(step, SCENE_OVERDUE) == 0) {
        stack_pass(scene->stack, HOLD_MS + 1);
        return;
    }
    CALL_OF(call, scene_start(scene, step));
    answer_take(call, &answer);
    cr_assert(answer.code == RPCRT_OK || strstr(step, "Checkout") != NULL,
              "%s: %s", step, answer.message);
    if ((at = strstr(answer.text, "\"id\":")) != NULL) {
        cr_assert_eq(sscanf(at, "\"id\":\"%32[^\"]", scene->id), 1);
    }
    if ((at = strstr(answer.text, "\"token\":")) != NULL) {
        size_t i = scene->n_users++;

        cr_assert_lt(i, SCENE_USERS_MAX);
        cr_assert_eq(sscanf(step, "%15s", scene->users[i].name), 1);
        cr_assert_eq(sscanf(at, "\"token\":\"%127[^\"]", scene->users[i].token),
                     1);
    }
}

void
scene_await_handlers(const struct scene *scene)
{
    for (int member = (int)scene->top; member > STACK_KV; member--) {
        struct rpcrt_server *server =
            stack_server(scene->stack, (enum stack_member)member);
        struct rpcrt_server_stats stats;

        while (rpcrt_server_get_stats(server, &stats),
               stats.calls_running + stats.calls_queued + stats.workers_busy >
                   0) {
            bed_sleep_ms(1);
        }
    }
}
