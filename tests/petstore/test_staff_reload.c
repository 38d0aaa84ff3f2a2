/*
 * A reload of the staff file ends the old sessions, even if one of its requests to the
 * store fails, or somebody logs in at another server meanwhile.
 */
#include "petstore/roster.h"
#include "petstore/staff.h"
#include "tests/petstore/town.h"

#include <rpcrt/interceptor.h>
#include <stdio.h>
#include <string.h>

#define NEW_PASSWORD "other password"

struct scene {
    struct town town;
    struct shop other; /* keeps the old file */
    struct shop shop;  /* reloads */
    enum rpcrt_code (*event)(struct scene *scene, struct rpcrt_call *call);
    unsigned n_requests;
    unsigned event_at; /* the request that `event` precedes, from 1; 0: none */
    bool is_lasting;   /* `event` also precedes all later requests */
    char token[256];   /* of the last login */
};

static enum rpcrt_code
count_request(void *arg, struct rpcrt_call *call, const char *method)
{
    struct scene *scene = arg;

    (void)method;
    return ++scene->n_requests == scene->event_at || scene->is_lasting
               ? scene->event(scene, call)
               : RPCRT_OK;
}

static bool
logs_in(struct scene *scene, const char *password)
{
    Petstore__V1__LoginRequest request = PETSTORE__V1__LOGIN_REQUEST__INIT;
    const Petstore__V1__LoginReply *reply;

    CALL_OF(call, shop_call(&scene->other, NULL));
    request.user = TOWN_STAFF;
    request.password = password;
    if (petstore_login(call, &request, &reply) != RPCRT_OK) {
        cr_assert_str_eq(shop_reason(call), "LOGIN_REFUSED");
        return false;
    }
    (void)snprintf(scene->token, sizeof scene->token, "%s", reply->token);
    return true;
}

/* Open a session, and hand the shop a new file that it hasn't applied yet. */
static void
scene_open(struct scene *scene, const char *text)
{
    const struct rpcrt_client_interceptor counter = {.begin = count_request,
                                                     .arg = scene};
    struct shop_service *service = &scene->shop.service;
    struct common_error error;
    struct shop_staff *staff;
    const char *path;

    *scene = (struct scene){.event = NULL};
    town_open(&scene->town);
    shop_open(&scene->other, &scene->town, "red");
    shop_prepare(&scene->shop, &scene->town, "red");
    cr_assert_eq(rpcrt_channel_add_interceptor(
                     common_store_channel(service->store), &counter),
                 RPCRT_OK);
    path = town_file(&scene->town, "staff", TOWN_STAFF " " TOWN_PASSWORD "\n");
    cr_assert_eq(shop_start(service, path, &error), RPCRT_OK, "%s", error.text);
    cr_assert(logs_in(scene, TOWN_PASSWORD));
    path = town_file(&scene->town, "staff", text);
    cr_assert_eq(shop_staff_open(path, &error, &staff), RPCRT_OK);
    shop_roster_replace(service->roster, staff);
    scene->n_requests = 0;
}

static void
scene_close(struct scene *scene)
{
    shop_give_up(&scene->shop);
    shop_close(&scene->other);
    town_close(&scene->town);
}

static enum rpcrt_code
fail_request(struct scene *scene, struct rpcrt_call *call)
{
    (void)scene;
    return rpcrt_call_refuse(call, RPCRT_PERMISSION_DENIED,
                             "failed by the test");
}

static enum rpcrt_code
use_old_password(struct scene *scene, struct rpcrt_call *call)
{
    (void)call;
    (void)logs_in(scene, TOWN_PASSWORD);
    return RPCRT_OK;
}

/* Reload with `text` once for each request that this takes, with `event` before it. */
static void
sweep(const char *text,
      enum rpcrt_code (*event)(struct scene *scene, struct rpcrt_call *call))
{
    Petstore__V1__GetCartRequest request = PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;
    bool has_happened = true;

    for (unsigned at = 1; has_happened; at++) {
        struct common_error error = {.text = ""};

        OPEN(scene, scene, text);
        scene.event = event;
        scene.event_at = at;
        cr_assert(shop_staff_apply(&scene.shop.service, &error) == RPCRT_OK ||
                      error.text[0] != '\0',
                  "request %u", at);
        has_happened = scene.n_requests >= at;
        scene.event_at = 0;
        (void)shop_staff_tick(&scene.shop.service);
        CALL_OF(session, shop_call_with(&scene.other, scene.token));
        cr_assert_eq(petstore_get_cart(session, &request, &reply),
                     RPCRT_UNAUTHENTICATED, "request %u", at);
        cr_assert_eq(logs_in(&scene, NEW_PASSWORD),
                     strstr(text, NEW_PASSWORD) != NULL, "request %u", at);
    }
}

TestSuite(staff_reload, .timeout = 120);

Test(staff_reload, ends_an_old_passwords_sessions_whichever_request_fails)
{
    sweep(TOWN_STAFF " " NEW_PASSWORD "\n", fail_request);
}

Test(staff_reload, ends_former_staffs_sessions_whichever_request_fails)
{
    sweep("# nobody\n", fail_request);
}

Test(staff_reload, ends_a_session_that_begins_meanwhile)
{
    sweep(TOWN_STAFF " " NEW_PASSWORD "\n", use_old_password);
}

Test(staff_reload, warns_once_that_old_passwords_still_work)
{
    FILE *file = tmpfile();
    struct common_log log = {
        .program = "test", .fd = fileno(file), .level = RPCRT_LOG_ERROR};
    unsigned n_warnings = 0;
    char line[1024];

    OPEN(scene, scene, TOWN_STAFF " " NEW_PASSWORD "\n");
    scene.shop.service.log = &log;
    scene.event = fail_request;
    scene.is_lasting = true;
    (void)shop_staff_tick(&scene.shop.service);
    (void)shop_staff_tick(&scene.shop.service);
    rewind(file);
    while (fgets(line, sizeof line, file) != NULL) {
        n_warnings += strstr(line, "old ones may still work") != NULL;
    }
    cr_expect_eq(n_warnings, 1);
    (void)fclose(file);
}

static enum rpcrt_code
exceed_quota(struct scene *, struct rpcrt_call *call)
{
    return rpcrt_call_refuse(call, RPCRT_RESOURCE_EXHAUSTED, "over the quota");
}

Test(staff_reload, goes_on_after_a_line_that_a_quota_refuses)
{
    bool is_first_line = false;

    for (unsigned at = 1; !is_first_line; at++) {
        struct common_error error = {.text = ""};

        OPEN(scene, scene,
             "newcomer " NEW_PASSWORD "\n" TOWN_STAFF " " NEW_PASSWORD "\n");
        scene.event = exceed_quota;
        scene.event_at = at;
        is_first_line =
            shop_staff_apply(&scene.shop.service, &error) != RPCRT_OK &&
            strstr(error.text, "reading the staff user") != NULL;
        cr_assert_geq(scene.n_requests, at);
        cr_expect(!is_first_line || logs_in(&scene, NEW_PASSWORD));
    }
}

Test(staff_reload, takes_no_failed_read_for_a_restored_store)
{
    struct common_error error;

    OPEN(scene, scene, TOWN_STAFF " " NEW_PASSWORD "\n");
    cr_assert_eq(shop_staff_apply(&scene.shop.service, &error), RPCRT_OK);
    scene.event = fail_request;
    scene.is_lasting = true;
    cr_assert_neq(shop_staff_apply(&scene.shop.service, &error), RPCRT_OK);
    cr_expect_not_null(strstr(error.text, "reading the shop's record"), "%s",
                       error.text);
}
