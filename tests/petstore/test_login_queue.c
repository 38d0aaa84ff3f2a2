/*
 * The queue of logins that wait after many wrong passwords.
 */
#include "petstore/login_limits.h"
#include "tests/petstore/town.h"

/* More logins than the queue has places. */
#define ROUNDS 6u

/* In each round the right password has to wait, and then resets the count. */
Test(login_queue, is_left_by_a_login_that_has_waited, .timeout = 120)
{
    Petstore__V1__LoginRequest request = PETSTORE__V1__LOGIN_REQUEST__INIT;
    const Petstore__V1__LoginReply *reply;

    TOWN(town);
    SHOP(shop, &town, "red");
    CALL_OF(call, shop_call(&shop, NULL));
    request.user = TOWN_STAFF;
    for (unsigned round = 0; round < ROUNDS; round++) {
        request.password = "a wrong one";
        for (unsigned i = 0; i < SHOP_WRONG_FREE; i++) {
            expect_refusal(call, RPCRT_UNAUTHENTICATED, "LOGIN_REFUSED",
                           petstore_login(call, &request, &reply));
        }
        request.password = TOWN_PASSWORD;
        expect_ok(call, petstore_login(call, &request, &reply));
    }
}
