/*
 * A staff password is the one in the file, unless it is revoked.
 */
#include "petstore/roster.h"
#include "petstore/session.h"
#include "petstore/staff.h"
#include "petstore/user_record.h"
#include "tests/petstore/town.h"
#include "tests/support/work.h"

#include <stdio.h>
#include <string.h>

#define FIRST TOWN_PASSWORD
#define SECOND "second password"
#define THIRD "third password"
/* A file with TOWN_STAFF, and with kim, who has this password. */
#define WITH_KIM(password) TOWN_STAFF " " FIRST "\nkim " password "\n"

static struct town town;
static struct shop shop, other; /* two servers on one store */
static struct rpcrt_call *visitor;
static char token[SHOP_TOKEN_SIZE]; /* of the last login */

static void
start(void)
{
    town_open(&town);
    shop_open(&shop, &town, "red");
    shop_open(&other, &town, "red");
    visitor = shop_call(&shop, NULL);
}

static void
end(void)
{
    rpcrt_call_free(visitor);
    shop_close(&other);
    shop_close(&shop);
    town_close(&town);
}

TestSuite(staff, .init = start, .fini = end, .timeout = 60);

/* Do what SIGHUP does. Nothing reaches the store before apply(). */
static void
reload(struct shop *at, const char *text)
{
    struct common_error error = {.text = ""};
    struct shop_staff *staff;

    cr_assert_eq(
        shop_staff_open(town_file(&town, "staff", text), &error, &staff),
        RPCRT_OK, "%s", error.text);
    shop_roster_replace(at->service.roster, staff);
}

/* Apply the shop's file to the store, and return what that logs. */
static const char *
apply(void)
{
    static char text[2000];
    FILE *file = tmpfile();
    const struct common_log log = {
        .program = "test", .fd = fileno(file), .level = RPCRT_LOG_INFO};
    struct common_error error = {.text = ""};
    struct shop_service service = {.store = shop.service.store,
                                   .passwords = shop.service.passwords,
                                   .roster = shop.service.roster,
                                   .log = &log};

    cr_assert_eq(shop_staff_apply(&service, &error), RPCRT_OK, "%s",
                 error.text);
    cr_assert_eq(fseek(file, 0, SEEK_SET), 0);
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    (void)fclose(file);
    return text;
}

enum role { REFUSED, CUSTOMER, STAFF };

static enum role
login(struct shop *at, const char *user, const char *password)
{
    Petstore__V1__LoginRequest request = PETSTORE__V1__LOGIN_REQUEST__INIT;
    const Petstore__V1__LoginReply *reply;

    CALL_OF(call, shop_call(at, NULL));
    request.user = user;
    request.password = password;
    if (petstore_login(call, &request, &reply) != RPCRT_OK) {
        cr_assert_str_eq(shop_reason(call), "LOGIN_REFUSED");
        return REFUSED;
    }
    (void)snprintf(token, sizeof(token), "%s", reply->token);
    return reply->staff ? STAFF : CUSTOMER;
}

/* Return true if the last login's session works at this server. */
static bool
is_open(struct shop *at)
{
    const Petstore__V1__GetCartRequest request =
        PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;

    CALL_OF(call, shop_call_with(at, token));
    if (petstore_get_cart(call, &request, &reply) != RPCRT_OK) {
        cr_assert_str_eq(shop_reason(call), "SESSION_UNKNOWN");
        return false;
    }
    return true;
}

static enum rpcrt_code
register_as(struct rpcrt_call *call, const char *user)
{
    Petstore__V1__RegisterRequest request =
        PETSTORE__V1__REGISTER_REQUEST__INIT;
    const Petstore__V1__RegisterReply *reply;

    request.user = user;
    request.password = FIRST;
    return petstore_register(call, &request, &reply);
}

static enum rpcrt_code
remove_staff(const char *user)
{
    Petstore__V1__RemoveStaffRequest request =
        PETSTORE__V1__REMOVE_STAFF_REQUEST__INIT;
    const Petstore__V1__RemoveStaffReply *reply;

    CALL_OF(call, shop_call(&shop, TOWN_STAFF));
    request.user = user;
    return petstore_remove_staff(call, &request, &reply);
}

/* -- the file -------------------------------------------------------------- */

Test(staff, have_the_files_password_and_no_other)
{
    static const char *const files[] = {WITH_KIM(FIRST), WITH_KIM(SECOND),
                                        WITH_KIM(FIRST)};

    for (size_t i = 0; i < 3; i++) {
        reload(&shop, files[i]);
        cr_expect_not(is_open(&shop), "%zu", i);
        cr_expect_eq(login(&shop, "kim", i == 1 ? FIRST : SECOND), REFUSED);
        cr_expect_eq(login(&shop, "kim", i == 1 ? SECOND : FIRST), STAFF);
        cr_expect_str_eq(apply(), "");
        cr_expect(is_open(&shop), "%zu", i);
    }
    cr_expect_eq(login(&shop, "kim", "correct hors"), REFUSED);
    cr_expect_eq(login(&shop, "kim", ""), REFUSED);
}

Test(staff, may_write_accents_either_way)
{
    reload(&shop, WITH_KIM("caf\xc3\xa9 noir"));
    cr_expect_eq(login(&shop, "kim", "cafe\xcc\x81 noir"), STAFF);
    cr_expect(is_open(&shop));
}

/* Otherwise the time of a refusal would reveal their names. */
Test(staff, cost_one_hash_for_a_wrong_password)
{
    uint64_t runs = shop_passwords_stats(shop.service.passwords).runs;

    cr_expect_eq(login(&shop, TOWN_STAFF, SECOND), REFUSED);
    cr_expect_eq(shop_passwords_stats(shop.service.passwords).runs, runs + 1);
}

Test(staff, have_a_session_at_each_server_with_the_same_password)
{
    reload(&shop, TOWN_STAFF " " SECOND "\n");
    cr_expect_eq(login(&shop, TOWN_STAFF, SECOND), STAFF);
    cr_expect_not(is_open(&other));
    reload(&other, TOWN_STAFF " " SECOND "\n");
    cr_expect(is_open(&other));
}

Test(staff, learn_that_a_server_lacks_their_line)
{
    const Petstore__V1__GetCartRequest request =
        PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;

    reload(&shop, WITH_KIM(FIRST));
    cr_assert_eq(login(&shop, "kim", FIRST), STAFF);
    CALL_OF(call, shop_call_with(&other, token));
    expect_refusal(call, RPCRT_UNAUTHENTICATED, "SESSION_UNKNOWN",
                   petstore_get_cart(call, &request, &reply));
    cr_expect_not_null(
        strstr(rpcrt_call_message(call), "'kim' is not in the file"), "%s",
        rpcrt_call_message(call));
}

Test(staff, who_left_have_no_session_when_their_line_is_back)
{
    reload(&shop, WITH_KIM(FIRST));
    cr_expect_eq(login(&shop, "kim", FIRST), STAFF);
    reload(&shop, "# nobody\n");
    cr_expect_not(is_open(&shop));
    cr_expect_eq(login(&shop, "kim", FIRST), REFUSED);
    cr_expect_str_eq(apply(), "");
    reload(&shop, WITH_KIM(FIRST));
    cr_expect_not(is_open(&shop));
    cr_expect_eq(login(&shop, "kim", FIRST), STAFF);
}

/* A restore can take a user's record away. */
Test(staff, keep_their_names_with_or_without_a_record)
{
    CALL_OF(elsewhere, shop_call(&other, NULL));
    reload(&shop, WITH_KIM(FIRST) "lee " FIRST "\n");
    expect_code(visitor, RPCRT_ALREADY_EXISTS, register_as(visitor, "kim"));
    cr_expect_eq(login(&shop, "kim", FIRST), STAFF);
    expect_code(elsewhere, RPCRT_ALREADY_EXISTS, register_as(elsewhere, "kim"));
    cr_expect_str_eq(apply(), "");
    expect_code(elsewhere, RPCRT_ALREADY_EXISTS, register_as(elsewhere, "lee"));
}

Test(staff, are_not_made_of_customers)
{
    expect_ok(visitor, register_as(visitor, "kim"));
    reload(&shop, WITH_KIM(SECOND));
    cr_expect_not_null(strstr(apply(), "staff:2: 'kim' is a customer already"));
    cr_expect_eq(remove_staff("kim"), RPCRT_NOT_FOUND);
    cr_expect_eq(login(&shop, "kim", SECOND), REFUSED);
    cr_expect_eq(login(&shop, "kim", FIRST), CUSTOMER);
    cr_expect(is_open(&shop));
}

/* -- RemoveStaff ----------------------------------------------------------- */

Test(staff, who_were_removed_need_a_new_password)
{
    reload(&shop, WITH_KIM(FIRST));
    reload(&other, WITH_KIM(FIRST));
    cr_expect_eq(login(&other, "kim", FIRST), STAFF);
    cr_expect_eq(remove_staff("kim"), RPCRT_OK);
    cr_expect_not(is_open(&other));
    cr_expect_eq(login(&other, "kim", FIRST), REFUSED);
    cr_expect_not_null(strstr(apply(), "'kim' can't log in"));

    reload(&shop, WITH_KIM(SECOND));
    cr_expect_eq(login(&shop, "kim", SECOND), STAFF);
    cr_expect_str_eq(apply(), "");
    cr_expect_eq(remove_staff("kim"), RPCRT_OK);
    cr_expect_eq(login(&shop, "kim", SECOND), REFUSED);
    cr_expect_eq(login(&other, "kim", FIRST), REFUSED);
}

Test(staff, are_removed_before_they_have_a_record)
{
    reload(&shop, WITH_KIM(FIRST));
    cr_expect_eq(remove_staff("kim"), RPCRT_OK);
    cr_expect_eq(login(&shop, "kim", FIRST), REFUSED);
}

/* That server can't revoke the password, so it mustn't claim to. */
Test(staff, are_not_removed_at_a_server_that_lacks_their_line)
{
    reload(&other, WITH_KIM(FIRST));
    cr_expect_eq(login(&other, "kim", FIRST), STAFF);
    cr_expect_eq(remove_staff("kim"), RPCRT_NOT_FOUND);
}

/* -- hashes that can't be checked ------------------------------------------ */

static const char *
too_long_hash(void)
{
    static char hash[SHOP_PASSWORD_HASH_SIZE + 1];

    return memset(hash, 'x', SHOP_PASSWORD_HASH_SIZE);
}

/* Store a record of kim, and expect that a login reports its invalid hash. */
static void
expect_data_loss(Petstore__Record__User *user)
{
    Petstore__V1__LoginRequest request = PETSTORE__V1__LOGIN_REQUEST__INIT;
    const Petstore__V1__LoginReply *reply;
    struct common_record record;

    WORK(work, shop.service.store, NULL);
    user->name = "kim";
    cr_assert_eq(shop_user_find(work, "kim", &record), RPCRT_OK);
    shop_user_put(work, &record, user);
    cr_assert_eq(common_commit(work), RPCRT_OK);
    request.user = "kim";
    request.password = FIRST;
    expect_code(visitor, RPCRT_DATA_LOSS,
                petstore_login(visitor, &request, &reply));
}

Test(staff, stay_out_if_their_revoked_passwords_can_not_be_checked)
{
    Petstore__Record__User user = PETSTORE__RECORD__USER__INIT;
    const char *revoked[] = {too_long_hash()};

    reload(&shop, WITH_KIM(FIRST));
    user.file_passwords = revoked;
    user.n_file_passwords = 1;
    expect_data_loss(&user);
}

Test(users, are_not_told_that_an_unchecked_password_is_wrong, .init = start,
     .fini = end, .timeout = 60)
{
    Petstore__Record__User user = PETSTORE__RECORD__USER__INIT;

    user.password = too_long_hash();
    expect_data_loss(&user);
}

/* -- data of 0.4 ----------------------------------------------------------- */

/* Store kim as 0.4 does, after the file has had FIRST `n_first` times, and then SECOND. */
static void
kim_put(bool is_staff, const char *password, size_t n_first)
{
    const char *const passwords[] = {FIRST, SECOND, password};
    Petstore__Record__User user = PETSTORE__RECORD__USER__INIT;
    char hashes[3][SHOP_PASSWORD_HASH_SIZE];
    const char *history[100];
    struct common_record record;
    struct common_error error;

    for (size_t i = 0; i < 3; i++) {
        cr_assert_eq(shop_password_hash(shop.service.passwords,
                                        &(struct shop_hasher){}, passwords[i],
                                        &error, hashes[i]),
                     RPCRT_OK);
    }
    for (size_t i = 0; i <= n_first; i++) {
        history[i] = hashes[i == n_first];
    }
    user.name = "kim";
    user.staff = is_staff;
    user.password = password[0] != '\0' ? hashes[2] : "";
    user.file_passwords = history;
    user.n_file_passwords = n_first + 1;
    WORK(work, shop.service.store, NULL);
    cr_assert_eq(shop_user_find(work, "kim", &record), RPCRT_OK);
    shop_user_put(work, &record, &user);
    cr_assert_eq(common_commit(work), RPCRT_OK);
}

static enum role
kim_with(const char *password)
{
    char text[100];

    (void)snprintf(text, sizeof(text), WITH_KIM("%s"), password);
    reload(&shop, text);
    return login(&shop, "kim", password);
}

Test(staff, of_0_4_have_the_files_password_even_if_it_was_there_before)
{
    kim_put(true, SECOND, 1);
    cr_expect_eq(kim_with(SECOND), STAFF);
    cr_expect_eq(kim_with(FIRST), STAFF);
    cr_expect_eq(login(&shop, "kim", SECOND), REFUSED);
}

Test(staff, of_0_4_who_changed_their_password_need_a_new_one)
{
    kim_put(true, "chosen by kim", 1);
    cr_expect_eq(kim_with(SECOND), REFUSED);
    cr_expect_not_null(strstr(apply(), "'kim' can't log in"));
    cr_expect_eq(login(&shop, "kim", "chosen by kim"), REFUSED);
    cr_expect_eq(kim_with(THIRD), STAFF);
    cr_expect_eq(kim_with(SECOND), REFUSED);
}

Test(staff, of_0_4_who_were_removed_have_none_of_their_passwords)
{
    kim_put(false, "", 1);
    cr_expect_eq(kim_with(FIRST), REFUSED);
    cr_expect_eq(kim_with(SECOND), REFUSED);
    cr_expect_eq(kim_with(THIRD), STAFF);
}

/* A 0.4 server adds the file's password to the history of a record that has no password. */
Test(staff, who_are_added_during_an_upgrade_keep_their_password)
{
    kim_put(true, "", 0);
    cr_expect_eq(kim_with(SECOND), STAFF);
}

Test(staff, of_0_4_with_a_full_history_are_removed)
{
    kim_put(true, SECOND, 99);
    cr_expect_eq(kim_with(THIRD), STAFF);
    cr_expect_eq(remove_staff("kim"), RPCRT_OK);
    cr_expect_eq(kim_with(THIRD), REFUSED);
    cr_expect_eq(kim_with(SECOND), REFUSED);
}

/* Such a session doesn't tell which password opened it. */
Test(staff, of_0_4_have_no_session_without_a_digest)
{
    const struct common_span span = {.first = "session/", .limit = 2};
    Petstore__Record__Session session;
    struct common_page page;

    cr_assert_eq(login(&shop, TOWN_STAFF, FIRST), STAFF);
    WORK(work, shop.service.store, NULL);
    cr_assert_eq(
        common_scan(work, &span, &petstore__record__session__descriptor, &page),
        RPCRT_OK);
    cr_assert_eq(page.n_records, 1);
    session = *(const Petstore__Record__Session *)page.records[0].message;
    session.password_digest = (ProtobufCBinaryData){};
    common_expect(work, &page.records[0]);
    common_put(work, page.records[0].key, &session.base);
    cr_assert_eq(common_commit(work), RPCRT_OK);
    cr_expect_not(is_open(&shop));
}
