/*
 * What happens to messages: their order, their time, and what is told of those that
 * nobody takes.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "actor/node.client.h"
#include "common/ids.h"
#include "text/phrases.h"

#include <kv/v1/kv.client.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

static const struct rpcrt_actor_options durable = {.durable = true};

static struct stack *stack;
static struct node node;

static void
start(void)
{
    stack = memory_store_start("inproc");
    node_start(&node, stack, &durable, 0);
}

static void
stop(void)
{
    node_stop(&node);
    stack_stop(stack);
}

static void
send(const char *from, const Test__Actors__SendRequest *request)
{
    cr_assert_eq(account_do_send(node.channel, from, request), RPCRT_OK);
}

/* A request to send payments. */
static Test__Actors__SendRequest
payments(const char *to, uint32_t count)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;

    request.to = to;
    request.count = count;
    return request;
}

TestSuite(messages, .init = start, .fini = stop, .timeout = 60);

Test(messages, from_one_actor_to_another_come_in_order)
{
    Test__Actors__SendRequest request;

    request = payments("ben", 9);
    send("ada", &request);
    cr_expect_str_eq(account_notes(node.channel, "ben", 9),
                     "ada 1,ada 2,ada 3,ada 4,ada 5,ada 6,ada 7,ada 8,ada 9");
}

Test(messages, of_a_turn_that_does_not_hold_are_never_sent)
{
    Test__Actors__SendRequest request;

    request = payments("ben", 2);
    request.fail = true;
    cr_expect_eq(account_do_send(node.channel, "ada", &request),
                 RPCRT_INTERNAL);
    request = payments("ben", 1);
    send("ada", &request);
    cr_expect_str_eq(account_notes(node.channel, "ben", 1), "ada 1");
}

Test(messages, to_oneself_come_later)
{
    Test__Actors__SendRequest request;
    int64_t began_ms = common_monotonic_ms();
    bool is_there;

    request = payments("", 1);
    request.after_ms = 300;
    send("ada", &request);
    is_there = account_notes(node.channel, "ada", 0)[0] != '\0';
    cr_expect(!is_there || common_monotonic_ms() - began_ms >= 300);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "ada 1");
}

Test(messages, to_oneself_come_also_after_a_restart)
{
    Test__Actors__SendRequest request;

    request = payments("", 1);
    request.after_ms = 300;
    send("ada", &request);
    node_stop(&node);
    node_start(&node, stack, &durable, 0);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "ada 1");
}

Test(messages, are_answered)
{
    Test__Actors__SendRequest request;

    request = payments("ben", 2);
    request.ask = true;
    send("ada", &request);
    cr_expect_str_eq(account_notes(node.channel, "ada", 2), "paid,paid");
}

static void *
hold_ben(void *arg)
{
    (void)arg;
    (void)account_do_hold(node.channel, "ben", 0);
    return NULL;
}

/* Have a thread keep an account busy until it is released. */
static pthread_t
hold(void)
{
    pthread_t thread;

    cr_assert_eq(pthread_create(&thread, NULL, hold_ben, NULL), 0);
    while (!atomic_load(&account_held)) {
        (void)usleep(1000);
    }
    return thread;
}

Test(messages, that_nobody_takes_in_time_are_withdrawn)
{
    Test__Actors__SendRequest request;
    pthread_t thread = hold();

    request = payments("ben", 1);
    request.ask = true;
    request.timeout_ms = 200;
    send("ada", &request);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1),
                     "DEADLINE_EXCEEDED");
    atomic_store(&account_release, true);
    (void)pthread_join(thread, NULL);
    cr_expect_eq(account_balance(node.channel, "ben"), 0);
}

/* Make the only stored message a short timer that a clock one day ahead has set. */
static void
timer_misdate(struct rpcrt_call *call, uint32_t delay_ms)
{
    static uint8_t first[] = "test/message/", end[] = "test/message0";
    Kv__V1__RangeRequest range = KV__V1__RANGE_REQUEST__INIT;
    Kv__V1__PutRequest put = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__RangeReply *found;
    const Kv__V1__PutReply *done;
    Rpcrt__Actor__V1__Message *message;
    uint8_t key[256], value[1024];

    range.key = (ProtobufCBinaryData){sizeof first - 1, first};
    range.end = (ProtobufCBinaryData){sizeof end - 1, end};
    cr_assert_eq(kv_range(call, &range, &found), RPCRT_OK);
    cr_assert_eq(found->n_entries, 1);
    cr_assert(found->entries[0]->key.len <= sizeof key &&
              found->entries[0]->value.len < sizeof value / 2);
    message = rpcrt__actor__v1__message__unpack(
        NULL, found->entries[0]->value.len, found->entries[0]->value.data);
    cr_assert_not_null(message);
    cr_expect_eq(message->delay_ms, delay_ms);
    message->delay_ms = 50;
    message->due_ms += 86400000;
    memcpy(key, found->entries[0]->key.data, found->entries[0]->key.len);
    put.key = (ProtobufCBinaryData){found->entries[0]->key.len, key};
    put.value = (ProtobufCBinaryData){
        rpcrt__actor__v1__message__pack(message, value), value};
    rpcrt__actor__v1__message__free_unpacked(message, NULL);
    cr_assert_eq(kv_put(call, &put, &done), RPCRT_OK);
}

Test(messages, to_oneself_wait_no_longer_than_their_delay_whatever_the_clock)
{
    Test__Actors__SendRequest request = payments("", 1);
    struct rpcrt_call *call;

    request.after_ms = 600000;
    send("ada", &request);
    call = owner_call(node.store, 30000);
    timer_misdate(call, request.after_ms);
    rpcrt_call_free(call);
    node_stop(&node);
    node_start(&node, stack, &durable, 0);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "ada 1");
}

Test(messages, that_always_fail_are_put_aside_and_their_sender_is_told)
{
    Test__Actors__SendRequest request = payments("ben", 1);

    request.amount = ACCOUNT_POISON;
    request.ask = true;
    send("ada", &request);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "INTERNAL");
    cr_expect_eq(node_keys(&node, "test/aside/", "test/aside0"), 1);
    cr_expect_eq(node_keys(&node, "test/message/", "test/message0"), 0);
    request = payments("ben", 1);
    send("ada", &request);
    cr_expect_str_eq(account_notes(node.channel, "ben", 1), "ada 1");
}

/* Store bytes as the state of "ben", and return the key's new version. */
static uint64_t
ben_overwrite(const char *bytes)
{
    Kv__V1__RangeRequest range = KV__V1__RANGE_REQUEST__INIT;
    Kv__V1__PutRequest put = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__RangeReply *found;
    const Kv__V1__PutReply *done;
    uint8_t key[] = "test/actor/test.actors.Account/ben";

    OWNER_CALL(call, node.store, 5000);
    range.key = put.key = (ProtobufCBinaryData){sizeof key - 1, key};
    put.value =
        (ProtobufCBinaryData){strlen(bytes), (uint8_t *)(uintptr_t)bytes};
    cr_assert_eq(kv_put(call, &put, &done), RPCRT_OK);
    cr_assert_eq(kv_range(call, &range, &found), RPCRT_OK);
    cr_assert_eq(found->n_entries, 1);
    return found->entries[0]->version;
}

/* Clients are told of a malformed state. The state stays as it is, and durable
 * messages run once somebody has repaired it. */
Test(messages, wait_until_a_malformed_state_is_repaired)
{
    Test__Actors__SendRequest request = payments("ben", 1);

    cr_assert_eq(ben_overwrite("\x0a\x7f"), 1);
    send("ada", &request);
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(account_do_pay(node.channel, "ben", 5, NULL),
                     RPCRT_DATA_LOSS);
    }
    cr_expect_eq(node_keys(&node, "test/aside/", "test/aside0"), 0);
    cr_expect_eq(node_keys(&node, "test/message/", "test/message0"), 1);
    cr_expect_eq(ben_overwrite("\x08\x07"), 2); /* a balance of 7 */
    cr_expect_str_eq(account_notes(node.channel, "ben", 1), "ada 1");
    cr_expect_eq(account_balance(node.channel, "ben"), 8);
}

/* The store takes no value of more than 1 MiB. */
Test(messages, that_make_a_state_too_large_are_put_aside)
{
    static char text[(1 << 20) + 1];
    Test__Actors__SendRequest request = payments("ben", 1);

    memset(text, 'x', sizeof text - 1);
    request.secret = text;
    request.ask = true;
    send("ada", &request);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "INTERNAL");
    cr_expect_eq(account_balance(node.channel, "ben"), 0);
}

static bool
has_text(const ProtobufCBinaryData *bytes, const char *text)
{
    size_t i, size = strlen(text);

    for (i = 0; i + size <= bytes->len; i++) {
        if (memcmp(bytes->data + i, text, size) == 0) {
            return true;
        }
    }
    return false;
}

Test(messages, with_a_secret_are_not_written)
{
    Test__Actors__SendRequest request;
    Kv__V1__RangeRequest range = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;
    struct rpcrt_call *call;
    uint8_t zero = 0;
    pthread_t thread = hold();
    size_t i;

    request = payments("ben", 1);
    request.secret = "swordfish";
    send("ada", &request);
    call = owner_call(node.store, 5000);
    range.end = (ProtobufCBinaryData){1, &zero};
    cr_assert_eq(kv_range(call, &range, &reply), RPCRT_OK);
    cr_expect_gt(reply->n_entries, 0);
    for (i = 0; i < reply->n_entries; i++) {
        cr_expect_not(has_text(&reply->entries[i]->value, "swordfish"));
    }
    rpcrt_call_free(call);
    atomic_store(&account_release, true);
    (void)pthread_join(thread, NULL);
    cr_expect_str_eq(account_notes(node.channel, "ben", 1), "ada 1 swordfish");
}

Test(messages, tell_the_end_of_an_actor)
{
    Test__Actors__SendRequest request;
    Test__Actors__GetRequest get = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct rpcrt_call *call;

    cr_expect_eq(account_do_pay(node.channel, "ben", 5, NULL), RPCRT_OK);
    request = payments("ben", 0);
    request.watch = true;
    send("ada", &request);
    while (node_keys(&node, "test/message/", "test/message0") != 0) {
        (void)usleep(1000); /* until ben has it */
    }
    call = actor_call(node.channel, "ben", 5000);
    cr_expect_eq(account_close(call, &get, &reply), RPCRT_OK);
    cr_expect_eq(reply->balance, 5);
    rpcrt_call_free(call);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "ben ended");
    cr_expect_eq(account_balance(node.channel, "ben"), 0);
}

/* Whoever reaches a process, but does not know the secret of its system, can't say that
 * it is a part of that. */
Test(messages, of_strangers_are_refused)
{
    static const char *const secrets[] = {NULL, "",
                                          "0123456789abcdef0123456789abcdef"};
    const Rpcrt__Actor__V1__Message request = RPCRT__ACTOR__V1__MESSAGE__INIT;
    const Rpcrt__Actor__V1__Delivered *reply;

    for (size_t i = 0; i < sizeof secrets / sizeof secrets[0]; i++) {
        CALL_OF(call, bed_call(node.channel, 20000));
        cr_assert(secrets[i] == NULL ||
                  rpcrt_call_set_metadata_text(call, "actor-secret",
                                               secrets[i]) == RPCRT_OK);
        cr_expect_eq(actor_node_deliver(call, &request, &reply),
                     RPCRT_PERMISSION_DENIED, "%s", rpcrt_call_message(call));
        cr_expect_not_null(
            strstr(rpcrt_call_message(call), RPCRT__SAYS_NOT_A_MEMBER));
    }
}
