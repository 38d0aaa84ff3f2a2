/*
 * A reload of the staff file ends former staff's sessions at all servers, even if one of
 * its requests to the store fails.
 */
#include "petstore/roster.h"
#include "petstore/staff.h"
#include "tests/petstore/town.h"

#include <rpcrt/interceptor.h>
#include <stdio.h>
#include <string.h>

struct scene {
    struct town town;
    struct shop other; /* keeps the old file */
    struct shop shop;  /* reloads */
    unsigned n_requests;
    unsigned fail_at; /* the request that fails, from 1; 0: none */
    bool is_lasting;  /* all requests fail */
};

static enum rpcrt_code
count_request(void *arg, struct rpcrt_call *call, const char *method)
{
    struct scene *scene = arg;

    (void)method;
    return ++scene->n_requests == scene->fail_at || scene->is_lasting
               ? rpcrt_call_refuse(call, RPCRT_PERMISSION_DENIED,
                                   "failed by the test")
               : RPCRT_OK;
}

/* Hand the shop a new file that it hasn't applied yet. */
static void
scene_open(struct scene *scene, const char *text)
{
    const struct rpcrt_client_interceptor counter = {.begin = count_request,
                                                     .arg = scene};
    struct shop_service *service = &scene->shop.service;
    struct common_error error;
    struct shop_staff *staff;
    const char *path;

    *scene = (struct scene){};
    town_open(&scene->town);
    shop_open(&scene->other, &scene->town, "red");
    shop_prepare(&scene->shop, &scene->town, "red");
    cr_assert_eq(rpcrt_channel_add_interceptor(
                     common_store_channel(service->store), &counter),
                 RPCRT_OK);
    path = town_file(&scene->town, "staff", TOWN_STAFF " " TOWN_PASSWORD "\n");
    cr_assert_eq(shop_start(service, path, &error), RPCRT_OK, "%s", error.text);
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

TestSuite(staff_reload, .timeout = 120);

Test(staff_reload, ends_former_staffs_sessions_whichever_request_fails)
{
    Petstore__V1__GetCartRequest request = PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;
    bool has_failed = true;

    for (unsigned at = 1; has_failed; at++) {
        OPEN(scene, scene, "# nobody\n");
        CALL_OF(session, shop_call(&scene.other, TOWN_STAFF));
        scene.fail_at = at;
        (void)shop_staff_tick(&scene.shop.service);
        has_failed = scene.n_requests >= at;
        scene.fail_at = 0;
        (void)shop_staff_tick(&scene.shop.service);
        cr_assert_eq(petstore_get_cart(session, &request, &reply),
                     RPCRT_UNAUTHENTICATED, "request %u", at);
    }
}

Test(staff_reload, warns_once_that_the_store_fails)
{
    FILE *file = tmpfile();
    struct common_log log = {
        .program = "test", .fd = fileno(file), .level = RPCRT_LOG_WARNING};
    unsigned n_warnings = 0;
    char line[1024];

    OPEN(scene, scene, "newcomer " TOWN_PASSWORD "\n");
    scene.shop.service.log = &log;
    scene.is_lasting = true;
    (void)shop_staff_tick(&scene.shop.service);
    (void)shop_staff_tick(&scene.shop.service);
    rewind(file);
    while (fgets(line, sizeof line, file) != NULL) {
        n_warnings += strstr(line, "aren't in the store yet") != NULL;
    }
    cr_expect_eq(n_warnings, 1);
    (void)fclose(file);
}

Test(staff_reload, sends_no_request_once_it_is_done)
{
    OPEN(scene, scene, "newcomer " TOWN_PASSWORD "\n");
    (void)shop_staff_tick(&scene.shop.service);
    cr_assert_gt(scene.n_requests, 0);
    scene.n_requests = 0;
    (void)shop_staff_tick(&scene.shop.service);
    cr_expect_eq(scene.n_requests, 0);
}
