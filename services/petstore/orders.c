/*
 * The handlers that get, list and cancel orders, for customers and for staff.
 */
#include "petstore/handlers.h"
#include "common/ids.h"
#include "petstore/clock.h"
#include "petstore/job.h"
#include "petstore/money.h"
#include "petstore/order_record.h"
#include "petstore/reject.h"
#include "petstore/saga.h"
#include "petstore/user_record.h"

#include <string.h>

#define PAGE_SIZE_DEFAULT 20u
#define PAGE_SIZE_MAX 100u

#define STATE(name) PETSTORE__V1__ORDER_STATE__##name

/* -- single orders --------------------------------------------------------- */

/* Authenticate the caller and load an order into `saga`. Without `as_staff`,
 * another user's order is reported as unknown. Errors are set on the call. */
static enum rpcrt_code
order_load(struct shop_saga *saga, const char *order_id, bool as_staff)
{
    struct rpcrt_ctx *ctx = saga->payer.ctx;
    struct shop_user user;
    enum rpcrt_code code =
        shop_session_check(saga->service, ctx, saga->work, as_staff, &user);

    if (code != RPCRT_OK) {
        return code;
    }
    if (!common_id_ok(order_id)) {
        return shop_reject_order_unknown(ctx);
    }
    code = shop_saga_load(saga, order_id);
    if (code == RPCRT_NOT_FOUND) {
        return shop_reject_order_unknown(ctx);
    }
    if (code != RPCRT_OK) {
        return common_work_fail(saga->work, ctx);
    }
    return as_staff || strcmp(shop_saga_order(saga)->user, user.name) == 0
               ? RPCRT_OK
               : shop_reject_order_unknown(ctx);
}

/* Set `refunded` in a PAID order if the payment service reports a refund that
 * bypassed the shop. Does nothing if the service is busy or doesn't reply. */
static void
refunded_add(const struct shop_saga *saga, Petstore__V1__Order *order)
{
    struct shop_result result = {.kind = SHOP_RESULT_UNKNOWN};

    if (order->state == STATE(PAID) &&
        shop_payment_enter(saga->service->payment)) {
        shop_payment_get(saga->service->payment, &saga->payer,
                         order->payment_id, &result);
        shop_payment_leave(saga->service->payment);
    }
    if (result.kind == SHOP_RESULT_DONE && result.refunded > 0) {
        order->refunded =
            shop_money_make(saga->service, saga->payer.ctx, result.refunded);
    }
}

static enum rpcrt_code
order_reply(const struct shop_saga *saga, Petstore__V1__Order **ret_order)
{
    struct rpcrt_ctx *ctx = saga->payer.ctx;

    *ret_order = shop_order_message(saga->service, ctx, shop_saga_order(saga));
    if (*ret_order == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    refunded_add(saga, *ret_order);
    return RPCRT_OK;
}

/* -- cancellation ---------------------------------------------------------- */

static bool
given_up(const struct shop_saga *saga)
{
    return shop_saga_state(saga) == STATE(CANCELLED) ||
           shop_saga_state(saga) == STATE(REFUNDED);
}

/* Take one step towards cancellation: record the decision, or, if the order is
 * already CANCELLING or REFUNDING, make the payment call. */
static enum rpcrt_code
give_up(struct shop_saga *saga)
{
    Petstore__V1__OrderState state = shop_saga_state(saga);

    if (state == STATE(CANCELLING) || state == STATE(REFUNDING)) {
        return shop_saga_step(saga);
    }
    return shop_saga_give_up(saga);
}

static enum rpcrt_code
cancel(struct shop_saga *saga)
{
    struct rpcrt_ctx *ctx = saga->payer.ctx;
    enum rpcrt_code code = RPCRT_OK;
    unsigned tries = 0;

    while (code == RPCRT_OK && !given_up(saga)) {
        code = give_up(saga);
        if (code == RPCRT_ABORTED) {
            code = shop_saga_retry(saga, &tries);
        }
    }
    if (code == RPCRT_FAILED_PRECONDITION) {
        return shop_reject(ctx, code, ORDER_BEING_PAID,
                           "the order is being paid: try again");
    }
    return code == RPCRT_OK ? code : shop_saga_fail(saga, code);
}

/* -- GetOrder and CancelOrder ---------------------------------------------- */

static enum rpcrt_code
order_serve(struct shop_service *service, struct rpcrt_ctx *ctx,
            const char *order_id, bool as_staff, bool cancels,
            Petstore__V1__Order **ret_order)
{
    struct shop_saga saga = {
        .service = service,
        .work = common_work_new(service->store, ctx, NULL),
        .payer = {.ctx = ctx},
    };
    enum rpcrt_code code = order_load(&saga, order_id, as_staff);

    if (code == RPCRT_OK && cancels) {
        if (shop_payment_enter(service->payment)) {
            code = cancel(&saga);
            shop_payment_leave(service->payment);
        } else {
            code = shop_payment_reject_busy(ctx);
        }
    }
    if (code == RPCRT_OK) {
        code = order_reply(&saga, ret_order);
    }
    common_work_free(saga.work);
    return code;
}

enum rpcrt_code
shop_orders_get(void *self, struct rpcrt_ctx *ctx,
                const Petstore__V1__GetOrderRequest *request,
                Petstore__V1__GetOrderReply *reply)
{
    return order_serve(self, ctx, request->order_id, false, false,
                       &reply->order);
}

enum rpcrt_code
shop_orders_get_customer(void *self, struct rpcrt_ctx *ctx,
                         const Petstore__V1__GetOrderRequest *request,
                         Petstore__V1__GetOrderReply *reply)
{
    return order_serve(self, ctx, request->order_id, true, false,
                       &reply->order);
}

enum rpcrt_code
shop_orders_cancel(void *self, struct rpcrt_ctx *ctx,
                   const Petstore__V1__CancelOrderRequest *request,
                   Petstore__V1__CancelOrderReply *reply)
{
    return order_serve(self, ctx, request->order_id, false, true,
                       &reply->order);
}

enum rpcrt_code
shop_orders_cancel_customer(void *self, struct rpcrt_ctx *ctx,
                            const Petstore__V1__CancelOrderRequest *request,
                            Petstore__V1__CancelOrderReply *reply)
{
    return order_serve(self, ctx, request->order_id, true, true, &reply->order);
}

/* -- lists of orders ------------------------------------------------------- */

struct listing {
    const struct shop_job *job;
    const char *prefix; /* the prefix of the list's keys */
    bool reverse; /* scan backwards, because the newest orders sort last */
};

/* The buffer size for the contents of a page token: the last listed key,
 * without the list's prefix. */
#define SUFFIX_SIZE 64u

static enum rpcrt_code
token_read(const struct listing *listing, const char *token,
           const char **ret_after)
{
    char suffix[SUFFIX_SIZE];
    const char *after;

    if (!common_page_token_read(listing->prefix, token, suffix,
                                sizeof(suffix))) {
        return shop_reject(
            listing->job->ctx, RPCRT_INVALID_ARGUMENT, PAGE_TOKEN_INVALID,
            "the page token is invalid, or belongs to another list or query");
    }
    after =
        common_work_format(listing->job->work, "%s%s", listing->prefix, suffix);
    if (after == NULL) {
        return common_work_fail(listing->job->work, listing->job->ctx);
    }
    *ret_after = after;
    return RPCRT_OK;
}

/* Read the orders whose ids end the keys in `page`, and add them to `reply`. */
static enum rpcrt_code
orders_read(const struct listing *listing, const struct common_page *page,
            Petstore__V1__ListOrdersReply *reply)
{
    struct common_record records[PAGE_SIZE_MAX];
    size_t i;

    reply->orders = rpcrt_ctx_alloc(listing->job->ctx,
                                    page->n_records * sizeof(*reply->orders));
    if (reply->orders == NULL) {
        return rpcrt_ctx_no_memory(listing->job->ctx);
    }
    for (i = 0; i < page->n_records; i++) {
        shop_order_read(listing->job->work,
                        strrchr(page->records[i].key, '/') + 1, &records[i]);
    }
    if (common_read_now(listing->job->work) != RPCRT_OK) {
        return common_work_fail(listing->job->work, listing->job->ctx);
    }
    for (i = 0; i < page->n_records; i++) {
        Petstore__V1__Order *order;

        if (records[i].message == NULL) {
            continue;
        }
        order = shop_order_message(listing->job->service, listing->job->ctx,
                                   shop_order_of(&records[i]));
        if (order == NULL) {
            return rpcrt_ctx_no_memory(listing->job->ctx);
        }
        reply->orders[reply->n_orders++] = order;
    }
    return RPCRT_OK;
}

static enum rpcrt_code
page_list(const struct listing *listing, uint32_t size, const char *token,
          Petstore__V1__ListOrdersReply *reply)
{
    struct common_span span = {.first = listing->prefix,
                               .keys_only = true,
                               .reverse = listing->reverse};
    struct common_page page;
    enum rpcrt_code code = RPCRT_OK;

    span.limit = size == 0 ? PAGE_SIZE_DEFAULT : size;
    span.limit = span.limit > PAGE_SIZE_MAX ? PAGE_SIZE_MAX : span.limit;
    if (token[0] != '\0') {
        code = token_read(listing, token, &span.after);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    code = listing->reverse
               ? common_timeline_scan(listing->job->work, &shop_orders_by_id,
                                      &span, shop_now_ms(listing->job->service),
                                      &page)
               : common_scan(listing->job->work, &span, NULL, &page);
    if (code != RPCRT_OK) {
        return common_work_fail(listing->job->work, listing->job->ctx);
    }
    if (page.n_records == 0) {
        return RPCRT_OK;
    }
    code = orders_read(listing, &page, reply);
    if (code != RPCRT_OK || !page.more) {
        return code;
    }
    return common_page_token_for_reply(listing->job->ctx, listing->prefix,
                                       page.records[page.n_records - 1].key +
                                           strlen(listing->prefix),
                                       &reply->next_page_token);
}

/* Return true for "*", which isn't a valid user name, and selects all users. */
static bool
is_all_users(const char *user)
{
    return strcmp(user, "*") == 0;
}

/* List a page of the orders of `user`, or of all users for "*". With actors,
 * "*" has a list like a user's. Without actors, "*" scans the order records
 * directly, because their ids begin with the time. */
static enum rpcrt_code
orders_list(const struct shop_job *job, const char *user, uint32_t size,
            const char *token)
{
    struct listing listing = {.job = job,
                              .reverse = is_all_users(user) &&
                                         job->service->actors == NULL};

    listing.prefix = listing.reverse ? shop_order_key(job->work, "")
                                     : shop_order_list_prefix(job->work, user);
    return listing.prefix == NULL
               ? common_work_fail(job->work, job->ctx)
               : page_list(&listing, size, token, job->reply);
}

static enum rpcrt_code
list_own(struct shop_job *job)
{
    const Petstore__V1__ListOrdersRequest *request = job->request;

    return orders_list(job, job->user.name, request->page_size,
                       request->page_token);
}

enum rpcrt_code
shop_orders_list(void *self, struct rpcrt_ctx *ctx,
                 const Petstore__V1__ListOrdersRequest *request,
                 Petstore__V1__ListOrdersReply *reply)
{
    return shop_job_run(self, ctx, SHOP_USER, list_own, request, reply);
}

/* Check that the user `name` exists, so that a mistyped name doesn't look like
 * a customer without orders. Returns OK, or an error that is set on the
 * call. */
static enum rpcrt_code
customer_check(const struct shop_job *job, const char *name)
{
    struct common_record record;

    if (shop_user_find(job->work, name, &record) != RPCRT_OK) {
        return common_work_fail(job->work, job->ctx);
    }
    return record.message != NULL
               ? RPCRT_OK
               : shop_reject(job->ctx, RPCRT_NOT_FOUND, USER_UNKNOWN,
                             "there is no user '%.32s'", name);
}

static enum rpcrt_code
list_customer(struct shop_job *job)
{
    const Petstore__V1__ListCustomerOrdersRequest *request = job->request;
    enum rpcrt_code code = is_all_users(request->user)
                               ? RPCRT_OK
                               : customer_check(job, request->user);

    return code == RPCRT_OK
               ? orders_list(job, request->user, request->page_size,
                             request->page_token)
               : code;
}

enum rpcrt_code
shop_orders_list_customer(
    void *self, struct rpcrt_ctx *ctx,
    const Petstore__V1__ListCustomerOrdersRequest *request,
    Petstore__V1__ListOrdersReply *reply)
{
    return shop_job_run(self, ctx, SHOP_STAFF, list_customer, request, reply);
}
