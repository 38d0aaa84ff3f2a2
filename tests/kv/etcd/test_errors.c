/*
 * What etcd's errors become. A code that promises no change needs proof.
 */
#include "tests/kv/etcd/fake.h"

#include <string.h>

static struct fake fake;
static struct common_error error;

static void
stop(void)
{
    fake_stop(&fake);
}

TestSuite(etcd_errors, .fini = stop, .timeout = 60);

Test(etcd_errors, that_are_known_say_what_became_of_a_write)
{
    static const struct {
        const char *text;
        enum rpcrt_code sent, code;
        bool is_unchanged;
    } cases[] = {
        {"context deadline exceeded", RPCRT_UNKNOWN, RPCRT_DEADLINE_EXCEEDED,
         false},
        {"raft proposal dropped", RPCRT_UNKNOWN, RPCRT_UNAVAILABLE, true},
        {"anything else", RPCRT_UNKNOWN, RPCRT_INTERNAL, false},
        {"etcdserver: request is too large", RPCRT_INVALID_ARGUMENT,
         RPCRT_RESOURCE_EXHAUSTED, true},
        {"grpc: received message larger than max (3 vs. 2)",
         RPCRT_RESOURCE_EXHAUSTED, RPCRT_RESOURCE_EXHAUSTED, true},
        {"etcdserver: too many requests", RPCRT_RESOURCE_EXHAUSTED,
         RPCRT_UNAVAILABLE, true},
        {"etcdserver: requested lease not found", RPCRT_NOT_FOUND,
         RPCRT_NOT_FOUND, true},
        {"etcdserver: request timed out", RPCRT_UNAVAILABLE, RPCRT_UNAVAILABLE,
         false},
        {"etcdserver: user name is empty", RPCRT_INVALID_ARGUMENT,
         RPCRT_UNAVAILABLE, true}};

    fake_start(&fake);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        fake.error = cases[i].text;
        fake.code = cases[i].sent;
        cr_expect_eq(fake_get(&fake, &error), cases[i].code, "%s", error.text);
        cr_expect_eq(fake_put(&fake, &error), cases[i].code, "%s", error.text);
        cr_expect_eq(error.is_unchanged, cases[i].is_unchanged, "%s",
                     error.text);
    }
    cr_expect_not_null(strstr(error.text, "--etcd-tls-cert"), "%s", error.text);
}

Test(etcd_errors, that_are_unlisted_leave_a_write_open)
{
    fake_start(&fake);
    fake.error = "etcdserver: too many surprises";
    for (unsigned sent = RPCRT_CANCELLED; sent <= RPCRT_UNAUTHENTICATED;
         sent++) {
        enum rpcrt_code code;

        fake.code = sent;
        code = fake_put(&fake, &error);
        cr_expect(code == RPCRT_UNAVAILABLE || code == RPCRT_INTERNAL ||
                      code == RPCRT_CANCELLED ||
                      code == RPCRT_DEADLINE_EXCEEDED,
                  "%s became %s", rpcrt_code_name(sent), rpcrt_code_name(code));
        cr_expect_not(error.is_unchanged);
    }
}

Test(etcd_errors, refuse_only_a_write_that_was_not_sent)
{
    fake_start(&fake);
    for (unsigned round = 0; round < 2; round++) {
        fake.full = true;
        cr_expect_eq(fake_put(&fake, &error), RPCRT_UNAVAILABLE);
        cr_expect_eq(fake_put(&fake, &error), RPCRT_RESOURCE_EXHAUSTED);
        cr_expect_eq(fake.n_puts, 1);
        fake.full = false;
        cr_expect_eq(fake_put(&fake, &error), RPCRT_OK, "%s", error.text);
        fake.n_puts = 0;
    }
}

Test(etcd_errors, that_hide_the_status_still_show_a_full_store)
{
    struct kvs_status status;

    fake_start(&fake);
    fake.full = true;
    cr_expect_eq(fake_put(&fake, &error), RPCRT_UNAVAILABLE);
    for (int is_full = 1; is_full >= 0; is_full--) {
        fake.full = is_full;
        cr_assert_eq(kvs_engine_status(fake.engine, &error, &status), RPCRT_OK,
                     "%s", error.text);
        cr_expect_eq(status.full, is_full);
    }
}

Test(etcd_errors, of_a_learner_send_the_calls_to_other_members)
{
    static struct fake learner;
    unsigned n_failed = 0;

    fake_start(&learner);
    fake.other_member = learner.address;
    fake_start(&fake);
    while (learner.calls == 0 ||
           fake.calls == 0) { /* until both are connected */
        cr_assert_eq(fake_get(&fake, &error), RPCRT_OK);
    }
    learner.code = RPCRT_FAILED_PRECONDITION;
    learner.error = "etcdserver: rpc not supported for learner";
    for (unsigned i = 0; i < 4; i++) {
        cr_expect_eq(fake_get(&fake, &error), RPCRT_OK, "%s", error.text);
    }
    for (unsigned i = 0; i < 100; i++) {
        n_failed += fake_put(&fake, &error) != RPCRT_OK;
    }
    cr_expect_lt(n_failed, 10);
    fake_stop(&learner);
}
