/*
 * How a server issues stamps, and judges an unknown idempotency key by them. The peers
 * here speak the protocol by hand; tests/released/once.py has real clients.
 */
#include "rpcrt/native/protocol/ground.h"

#include <rpcrt/dynamic.h>
#include <rpcrt/retry.h>
#include <string.h>

enum { PAY, SAVE };

static atomic_uint n_runs;

static enum rpcrt_code
count_run(const void *table, void *self, struct rpcrt_ctx *ctx,
          const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table, (void)self, (void)ctx, (void)request, (void)reply;
    atomic_fetch_add(&n_runs, 1);
    return RPCRT_OK;
}

static const struct rpcrt_method methods[] = {
    [PAY] = {"/Bank/Pay", &probe__v1__echo_request__descriptor,
             &probe__v1__echo_reply__descriptor, RPCRT_METHOD_ONCE, NULL, NULL},
    [SAVE] = {"/Bank/Save", &probe__v1__echo_request__descriptor,
              &probe__v1__echo_reply__descriptor,
              RPCRT_METHOD_ONCE | RPCRT_METHOD_IDEMPOTENT, NULL, NULL}};

static void
add_bank(struct rpcrt_server *server)
{
    static rpcrt_glue_fn *const glue[] = {count_run, count_run};
    static const struct rpcrt_service bank = {.name = "Bank",
                                              .methods = methods,
                                              .n_methods = 2,
                                              .file = &support_probe_proto};

    cr_assert_eq(rpcrt_server_add(server, &bank, glue, glue, NULL), RPCRT_OK);
}

/* A client of a server that remembers one key. */
struct customer {
    struct bed bed;
    struct peer peer;
    uint64_t last_call;
    uint64_t stamp; /* from the last STAMP frame */
};

static void
customer_open(struct customer *customer, uint32_t features)
{
    const struct rpcrt_server_options options = {.once_count_max = 1};
    struct frame frame;

    *customer = (struct customer){.last_call = 0};
    bed_before_listening = add_bank;
    bed_open(&customer->bed, "tcp", &options, NULL);
    peer_connect(&customer->peer, customer->bed.address);
    BYTES_OF(message, peer_message(&customer->peer, 1));
    put_hello_with(&message, K, features);
    put_method(&message, PAY, methods[PAY].path);
    put_method(&message, SAVE, methods[SAVE].path);
    cr_assert(peer_send(&customer->peer, &message));
    cr_assert(peer_await(&customer->peer, HELLO, 0, &message, &frame));
    cr_assert_eq(bytes_number(frame.payload + 24, 4) & HAS_STAMPS, HAS_STAMPS);
}

static void
customer_close(struct customer *customer)
{
    peer_close(&customer->peer);
    bed_close(&customer->bed);
}

struct attempt {
    const char *key;
    uint8_t flags;
    uint64_t stamp;
    const char *age; /* or NULL */
    uint16_t method;
};

static void
put_entry(struct bytes *metadata, const char *key, const char *value)
{
    bytes_put_number(metadata, strlen(key), 2);
    bytes_put_number(metadata, strlen(value), 2);
    bytes_put(metadata, key, strlen(key));
    bytes_put(metadata, value, strlen(value));
}

static void
send_attempt(struct customer *customer, const struct attempt *attempt)
{
    BYTES_OF(message, peer_message(&customer->peer, 1));
    BYTES(metadata);
    BYTES(payload);

    put_entry(&metadata, RPCRT_IDEMPOTENCY_KEY, attempt->key);
    if (attempt->age != NULL) {
        put_entry(&metadata, RPCRT_FIRST_ATTEMPT, attempt->age);
    }
    bytes_put_number(&payload, 0, 8); /* no deadline, and an empty request */
    bytes_put_number(&payload, metadata.size, 4);
    bytes_put_number(&payload, attempt->age != NULL ? 2 : 1, 4);
    if ((attempt->flags & STAMPED) != 0) {
        bytes_put_number(&payload, attempt->stamp, 8);
    }
    bytes_put(&payload, metadata.data, metadata.size);
    put_frame(&message, CALL, END | attempt->flags, attempt->method,
              ++customer->last_call, payload.data, payload.size);
    cr_assert(peer_send(&customer->peer, &message));
}

/* Make an attempt and return its code. It must have run if and only if that is OK. */
static enum rpcrt_code
try(struct customer *customer, struct attempt attempt)
{
    unsigned n_before = atomic_load(&n_runs);
    struct frame frame;

    send_attempt(customer, &attempt);
    for (;;) {
        BYTES(message);

        cr_assert(peer_receive(&customer->peer, PEER_PATIENCE_MS, &message));
        if (find_frame(&message, STAMP, 0, &frame)) {
            customer->stamp = bytes_number(frame.payload, 8);
        }
        if (find_frame(&message, DATA, customer->last_call, &frame)) {
            cr_assert_eq(atomic_load(&n_runs), n_before + 1);
            return RPCRT_OK;
        }
        if (find_frame(&message, STATUS, customer->last_call, &frame)) {
            cr_assert_eq(atomic_load(&n_runs), n_before);
            cr_assert_eq(frame.flags, REFUSED);
            return (enum rpcrt_code)frame.payload[0];
        }
    }
}

#define TRY(...) try(&client, (struct attempt){.key = __VA_ARGS__})
#define FIRST .flags = STAMPED
#define AGAIN .flags = (STAMPED | RETRY)

Test(stamps, count_the_keys_of_methods_that_must_not_run_twice, .timeout = 30)
{
    OPEN(customer, client, HAS_STAMPS);

    cr_assert_eq(TRY("a"), RPCRT_OK);
    cr_assert_eq(client.stamp, 1);
    cr_assert_eq(TRY("b", .method = SAVE), RPCRT_OK);
    cr_assert_eq(TRY("c"), RPCRT_OK);
    cr_assert_eq(client.stamp, 2);
}

/* A client without the feature would close the connection. */
Test(stamps, go_only_to_a_client_that_knows_them, .timeout = 30)
{
    OPEN(customer, client, 0);

    cr_assert_eq(TRY("a"), RPCRT_OK);
    cr_assert_eq(TRY("b"), RPCRT_OK);
    cr_assert_eq(client.stamp, 0);
}

Test(stamps, let_a_retry_run_unless_a_newer_key_was_evicted, .timeout = 30)
{
    OPEN(customer, client, HAS_STAMPS);

    cr_assert_eq(TRY("a", FIRST, .stamp = 0), RPCRT_OK);
    cr_assert_eq(TRY("b", FIRST, .stamp = 0), RPCRT_OK); /* evicts key 1 */
    cr_assert_eq(TRY("a", AGAIN, .stamp = 0), RPCRT_FAILED_PRECONDITION);
    cr_assert_eq(TRY("c", AGAIN, .stamp = 3), RPCRT_FAILED_PRECONDITION,
                 "no such stamp was issued");
    cr_assert_eq(TRY("c", AGAIN, .stamp = 1, .age = "900000"), RPCRT_OK);
}

Test(stamps, let_a_first_attempt_run_unless_a_newer_retry_was_evicted,
     .timeout = 30)
{
    OPEN(customer, client, HAS_STAMPS);

    cr_assert_eq(TRY("a", AGAIN, .stamp = 0), RPCRT_OK);
    cr_assert_eq(TRY("b", FIRST, .stamp = 0),
                 RPCRT_OK); /* evicts the retry's key */
    cr_assert_eq(TRY("a", FIRST, .stamp = 0), RPCRT_UNAVAILABLE);
    cr_assert_eq(TRY("c", FIRST, .stamp = 1), RPCRT_OK);
    cr_assert_eq(TRY("d", FIRST, .stamp = 1), RPCRT_OK);
}

Test(stamps, dont_cover_the_age_of_an_earlier_call, .timeout = 30)
{
    OPEN(customer, client, HAS_STAMPS);

    cr_assert_eq(TRY("a", FIRST, .stamp = 0), RPCRT_OK);
    cr_assert_eq(TRY("b", FIRST, .stamp = 1), RPCRT_OK);
    cr_assert_eq(TRY("a", FIRST, .stamp = 2, .age = "60000"),
                 RPCRT_FAILED_PRECONDITION);
}

Test(stamps, arent_needed_for_an_idempotent_method, .timeout = 30)
{
    OPEN(customer, client, HAS_STAMPS);

    cr_assert_eq(TRY("a"), RPCRT_OK);
    cr_assert_eq(TRY("b"), RPCRT_OK);
    cr_assert_eq(TRY("c", .age = "60000", .method = SAVE), RPCRT_OK);
}

Test(stamps, end_the_session_if_a_retry_has_none, .timeout = 30)
{
    OPEN(customer, client, HAS_STAMPS);
    BYTES(message);
    struct frame frame;

    send_attempt(&client, &(struct attempt){.key = "a", .flags = RETRY});
    cr_assert(peer_await(&client.peer, GOAWAY, 0, &message, &frame));
    cr_assert_eq(frame.aux, RPCRT_INVALID_ARGUMENT);
    cr_assert_eq(atomic_load(&n_runs), 0);
}
