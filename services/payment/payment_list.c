/*
 * The handlers of GetPayment and ListPayments.
 *
 * A wrong clock doesn't reorder ListPayments, except for payments less than
 * 0.1 s apart.
 */
#include "payment/call.h"
#include "payment/handlers.h"
#include "payment/keys.h"
#include "payment/ledger.h"
#include "payment/message.h"

#include "common/ids.h"

#include <stdio.h>
#include <string.h>

#define PAGE_DEFAULT 50u
#define PAGE_MAX 100u
#define SCOPE_SIZE 128u

struct payment_query {
    struct pay_call call;
    const char *id;
    Payment__V1__GetPaymentReply *reply;
};

static enum rpcrt_code
get_try(void *arg)
{
    struct payment_query *job = arg;
    struct pay_ledger ledger;
    enum rpcrt_code code = pay_call_read_payment(&job->call, job->id, &ledger);

    if (code != RPCRT_OK) {
        return code;
    }
    /* An overdue authorization is expired first, so that the reply doesn't show
     * it as still valid. */
    code = pay_call_expire(&job->call, &ledger);
    if (code != RPCRT_OK) {
        return pay_call_fail(&job->call, code);
    }
    return pay_call_reply(&job->call, &ledger.payment, &job->reply->payment);
}

enum rpcrt_code
pay_get_payment(void *self, struct rpcrt_ctx *ctx,
                const Payment__V1__GetPaymentRequest *request,
                Payment__V1__GetPaymentReply *reply)
{
    struct payment_query job = {.id = request->payment_id, .reply = reply};

    return pay_call_serve(&job.call, self, ctx, PAY_OPERATOR | PAY_MERCHANT,
                          NULL, get_try, &job);
}

/* -- ListPayments ---------------------------------------------------------- */

struct listing {
    struct pay_call call;
    const Payment__V1__ListPaymentsRequest *request;
    Payment__V1__ListPaymentsReply *reply;
    const char *merchant;
    char scope[SCOPE_SIZE];
    char after[COMMON_PAGE_TOKEN_SIZE];
    struct common_span span;
};

/* Set `job->span` to the keys of the requested page, or fail the call. Page
 * tokens can be forged, so the token's key must be within this merchant's
 * list. */
static enum rpcrt_code
span_make(struct listing *job)
{
    uint32_t size = job->request->page_size;
    struct common_span *span = &job->span;

    (void)snprintf(job->scope, sizeof(job->scope), "payments/%s",
                   job->merchant);
    span->first = common_work_format(job->call.work, "of/%s/", job->merchant);
    if (span->first == NULL) {
        return pay_call_fail(&job->call, RPCRT_RESOURCE_EXHAUSTED);
    }
    span->keys_only = true;
    span->limit = size == 0 ? PAGE_DEFAULT : size > PAGE_MAX ? PAGE_MAX : size;
    if (job->request->page_token[0] != '\0') {
        if (!common_page_token_read(job->scope, job->request->page_token,
                                    job->after, sizeof(job->after)) ||
            strncmp(job->after, span->first, strlen(span->first)) != 0) {
            return rpcrt_ctx_fail(job->call.ctx, RPCRT_INVALID_ARGUMENT,
                                  "page_token: not one of this list");
        }
        span->after = job->after;
    }
    return RPCRT_OK;
}

/* Read the payments whose ids end the keys in `page`, and add them to the
 * reply. */
static enum rpcrt_code
payments_read(struct listing *job, const struct common_page *page)
{
    struct common_work *work = job->call.work;
    struct common_record records[PAGE_MAX];
    Payment__V1__ListPaymentsReply *reply = job->reply;
    enum rpcrt_code code;
    size_t i;

    for (i = 0; i < page->n_records; i++) {
        const char *slash = strrchr(page->records[i].key, '/');

        common_read(work, pay_key_payment(work, slash == NULL ? "" : slash + 1),
                    &payment__record__payment__descriptor, &records[i]);
    }
    code = common_read_now(work);
    if (code != RPCRT_OK) {
        return pay_call_fail(&job->call, code);
    }
    reply->payments = rpcrt_ctx_alloc(
        job->call.ctx, (page->n_records + 1) * sizeof(*reply->payments));
    if (reply->payments == NULL) {
        return rpcrt_ctx_no_memory(job->call.ctx);
    }
    for (i = 0; i < page->n_records; i++) {
        Payment__V1__PaymentRecord *payment;

        if (records[i].message == NULL) {
            return rpcrt_ctx_fail(job->call.ctx, RPCRT_DATA_LOSS,
                                  "record '%s' is missing", records[i].key);
        }
        payment = pay_message_payment(
            job->call.ctx,
            (const Payment__Record__Payment *)records[i].message);
        if (payment == NULL) {
            return rpcrt_ctx_no_memory(job->call.ctx);
        }
        reply->payments[reply->n_payments++] = payment;
    }
    return RPCRT_OK;
}

static enum rpcrt_code
list(void *arg)
{
    struct listing *job = arg;
    struct common_page page;
    enum rpcrt_code code =
        pay_call_check_merchant(&job->call, "payments", &job->merchant);

    if (code == RPCRT_OK) {
        code = span_make(job);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    code = common_scan(job->call.work, &job->span, NULL, &page);
    if (code != RPCRT_OK) {
        return pay_call_fail(&job->call, code);
    }
    if (page.more && page.n_records > 0) {
        code = common_page_token_for_reply(job->call.ctx, job->scope,
                                           page.records[page.n_records - 1].key,
                                           &job->reply->next_page_token);
    }
    return code != RPCRT_OK || page.n_records == 0 ? code
                                                   : payments_read(job, &page);
}

enum rpcrt_code
pay_list_payments(void *self, struct rpcrt_ctx *ctx,
                  const Payment__V1__ListPaymentsRequest *request,
                  Payment__V1__ListPaymentsReply *reply)
{
    struct listing job = {
        .request = request, .reply = reply, .merchant = request->merchant};

    return pay_call_serve(&job.call, self, ctx, PAY_OPERATOR | PAY_MERCHANT,
                          list, NULL, &job);
}
