/*
 * How much a server lends, and when it takes that back. The suite `loads` shows that a
 * client which reads keeps its loan.
 */
#include "rpcrt/server/bulk/depot.h"

#include "rpcproxy/proxy.h"
#include "server/server.h"

#include <rpcrt/metrics.h>
#include <stdio.h>

#define MIB ((size_t)1 << 20)
#define SIZE 500000u

/* A server on which no reply can wait. */
#define LENDER(depot, scheme, ...)                                             \
    DEPOT(depot, scheme, .options = {.workers_max = 1, __VA_ARGS__},           \
          .has_event_loop = true)

/* Let `n` handlers reply while their link is down. */
static void
pile_up(struct depot *depot, struct far_crowd *far, enum job job, unsigned n,
        uint32_t size)
{
    struct crowd stop = {depot->channel, FETCH_TOGETHER, 1, .size = 0};
    unsigned n_fetched = depot->n_fetched;
    unsigned n_held = depot->n_held;
    uint64_t n_started = depot_stats(depot).calls_started;

    far->crowd =
        (struct crowd){dial_far(depot, far), job, n, size, .n_messages = 1};
    depot->goes_on = false;
    crowd_start(&stop);
    bed_await(&depot->n_held, n_held + 1);
    crowd_start(&far->crowd);
    AWAIT(depot_stats(depot).calls_started == n_started + 1 + n);
    set_link(far, true);
    depot->goes_on = true;
    bed_await(&depot->n_fetched, n_fetched + n);
    cr_assert_eq(crowd_finish(&stop), 0);
    cr_assert_eq(crowd_run(&stop), 0); /* it follows the last reply */
}

static void
read_gauge(void *ret_bytes, const char *text, size_t size)
{
    char line[100];

    (void)snprintf(line, sizeof line, "%.*s", (int)size, text);
    (void)sscanf(line, "rpcrt_server_loan_bytes %zu", (size_t *)ret_bytes);
}

static size_t
lent(const struct depot *depot)
{
    size_t bytes = SIZE_MAX;

    rpcrt_metrics_print_workers(depot->server, read_gauge, &bytes);
    cr_assert_neq(bytes, SIZE_MAX);
    return bytes;
}

Test(bulk, a_server_lends_within_its_bounds, .timeout = 240)
{
    static const struct {
        size_t loan, streams, budget, lent;
    } rows[] = {{.lent = 4 * MIB},
                {.loan = 9 * MIB, .lent = 9 * MIB},
                {.loan = RPCRT_NO_LOANS, .lent = 0},
                {.loan = SIZE_MAX, .streams = 6 * MIB, .lent = 6 * MIB},
                {.loan = SIZE_MAX, .budget = 24 * MIB, .lent = 11 * MIB}};

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        LENDER(depot, "tcp", .session_bytes_max = MIB,
               .loan_bytes_max = rows[i].loan,
               .server_bytes_max = rows[i].streams,
               .memory_bytes_max = rows[i].budget);
        struct far_crowd far;

        pile_up(&depot, &far, FETCH, 40, SIZE);
        cr_expect_leq(lent(&depot), rows[i].lent, "row %zu", i);
        cr_expect_geq(lent(&depot), rows[i].lent / 2, "row %zu", i);
        cr_expect_gt(deliver_replies(&far), 0, "row %zu", i);
        AWAIT(lent(&depot) == 0);
    }
}

NATIVE_AND_GRPC(a_client_that_does_not_read_loses_only_its_loan)
{
    LENDER(depot, scheme, .session_bytes_max = 8 * MIB);
    struct far_crowd far;
    unsigned n_failed;

    pile_up(&depot, &far, FETCH, 60, SIZE);
    cr_assert_gt(lent(&depot), 0);
    AWAIT(lent(&depot) == 0);
    n_failed = deliver_replies(&far);
    cr_expect_gt(n_failed, 0);
    cr_expect_leq(n_failed, 60 - 8 * MIB / SIZE);
}

Test(bulk, a_loan_ends_with_its_connection, .timeout = 240)
{
    LENDER(depot, "tcp", .session_bytes_max = 4 * MIB);
    struct far_crowd far;

    pile_up(&depot, &far, DOWNLOAD, 30, SIZE);
    cr_assert_gt(lent(&depot), 0);
    far.crowd.is_leaving = true;
    proxy_stop(far.proxy);
    AWAIT(lent(&depot) == 0);
    (void)crowd_finish(&far.crowd);
    rpcrt_channel_free(far.crowd.channel);
}

Test(bulk, a_loan_costs_no_other_connection_its_overdraft, .timeout = 240,
     .disabled = BED_LOAD(10) < 10)
{
    LENDER(depot, "tcp", .message_size_max = 20 * MIB);
    struct far_crowd overdrawn;
    struct far_crowd borrower;

    pile_up(&depot, &overdrawn, FETCH, 21, 4000000);
    cr_assert_eq(lent(&depot), 0);
    pile_up(&depot, &borrower, FETCH, 24, 4000000);
    cr_assert_gt(lent(&depot), 0);
    AWAIT(lent(&depot) == 0);
    cr_expect_eq(deliver_replies(&overdrawn), 0);
    cr_expect_gt(deliver_replies(&borrower), 0);
}

Test(bulk, loans_are_recalled_before_the_budget_rejects_others, .timeout = 240)
{
    LENDER(depot, "tcp", .session_bytes_max = 4 * MIB,
           .memory_bytes_max = 32 * MIB);
    struct crowd other = {depot.channel, STORE_TOGETHER, 6, .size = SIZE};
    struct far_crowd far;
    uint64_t n_started;

    pile_up(&depot, &far, FETCH, 50, SIZE);
    cr_assert_gt(lent(&depot), 0);
    n_started = depot_stats(&depot).calls_started;
    depot.goes_on = false;
    crowd_start(&other);
    AWAIT(depot_stats(&depot).calls_started + other.n_exhausted >=
          n_started + 6);
    depot.goes_on = true;
    cr_expect_eq(crowd_finish(&other), 0);
    AWAIT(!depot.server->recalls_loans);
    cr_expect_eq(lent(&depot), 0);
    (void)deliver_replies(&far);
}

Test(bulk, loans_are_recalled_before_a_full_server_ends_other_streams,
     .timeout = 240)
{
    LENDER(depot, "tcp", .session_bytes_max = 8 * MIB,
           .server_bytes_max = 25 * MIB);
    struct far_crowd others[2];
    struct far_crowd far;

    pile_up(&depot, &far, DOWNLOAD, 24, 2 * SIZE);
    cr_assert_gt(lent(&depot), 0);
    pile_up(&depot, &others[0], DOWNLOAD, 4, 4 * SIZE);
    pile_up(&depot, &others[1], DOWNLOAD, 4, 4 * SIZE);
    AWAIT(!depot.server->recalls_loans);
    cr_expect_eq(lent(&depot), 0);
    cr_expect_eq(deliver_replies(&others[0]), 0);
    cr_expect_eq(deliver_replies(&others[1]), 0);
    (void)deliver_replies(&far);
}
