/*
 * RepairCards: finds the cards that have an excess (books.h), and asks their
 * actors to remove it.
 */
#include "payment/actors/ask.h"
#include "payment/call.h"
#include "payment/handlers.h"
#include "payment/keys.h"
#include "payment/message.h"

#include "common/ids.h"
#include "common/log.h"

#include <inttypes.h>
#include <string.h>

#define PAGE_MAX 100u
#define SCOPE "repairs"

static const char cards[] = "card/";

struct repair {
    struct pay_call call;
    const Payment__V1__RepairCardsRequest *request;
    Payment__V1__RepairCardsReply *reply;
};

/* The records of one card, at one revision. */
struct card_records {
    struct common_record card;
    struct common_record outside;
    struct common_record repair;
};

/* Return the account in a card's record, or NULL if either is missing. */
static const Payment__Record__Account *
account_of(const struct common_record *card)
{
    return card->message == NULL
               ? NULL
               : ((const Payment__Record__Card *)card->message)->account;
}

static enum rpcrt_code
fail_inconsistent(struct pay_call *call, const char *card_key)
{
    return rpcrt_ctx_fail(call->ctx, RPCRT_DATA_LOSS,
                          "the records of '%s' contradict each other",
                          card_key);
}

/* Read the records of a card that the scan has listed, or fail the call. Read
 * the card again too, because a payment since the scan could hide its
 * excess. */
static enum rpcrt_code
records_read(struct pay_call *call, const struct common_record *listed,
             struct card_records *ret_records)
{
    const char *id = ((const Payment__Record__Card *)listed->message)->id;
    struct common_work *work = call->work;
    enum rpcrt_code code;

    common_read(work, listed->key, &payment__record__card__descriptor,
                &ret_records->card);
    common_read(work,
                pay_key_account(work, common_work_format(work, "x/c/%s", id)),
                &payment__record__account__descriptor, &ret_records->outside);
    common_read(work, pay_key_repair(work, id),
                &payment__record__repair__descriptor, &ret_records->repair);
    code = common_read_now(work);
    if (code != RPCRT_OK) {
        return pay_call_fail(call, code);
    }
    return account_of(&ret_records->card) == NULL ||
                   ret_records->outside.message == NULL
               ? fail_inconsistent(call, listed->key)
               : RPCRT_OK;
}

/* Ask the card's actor to remove `excess`, and to write the repair's record in
 * the same commit. Returns ABORTED if another call has done so meanwhile. */
static enum rpcrt_code
excess_remove(struct pay_call *call, const struct card_records *records,
              int64_t excess)
{
    const Payment__Record__Account *account = account_of(&records->card);
    struct pay_ledger ledger = {
        .work = call->work, .actors = call->service->actors, .ctx = call->ctx};
    Payment__Record__Repair repair = PAYMENT__RECORD__REPAIR__INIT;
    Payment__Actors__Step step = PAYMENT__ACTORS__STEP__INIT;
    Payment__V1__Reason reason = PAYMENT__V1__REASON__REASON_UNSPECIFIED;
    enum rpcrt_code code;

    repair.excess = excess;
    repair.by = call->access->name;
    repair.at_ms = call->now_ms;
    common_expect(call->work, &records->repair);
    common_put(call->work, records->repair.key, &repair.base);
    step.amount = excess;
    code = pay_ask_card(&ledger, records->card.key, pay_card_repair, &step,
                        &reason);
    if (code != RPCRT_OK) {
        return code;
    }
    if (reason != PAYMENT__V1__REASON__REASON_UNSPECIFIED) {
        return fail_inconsistent(call, records->card.key);
    }
    common_log_format(call->service->log, RPCRT_LOG_WARNING,
                      "operator %s repaired account %s: removed %" PRId64
                      " minor units of %s",
                      repair.by, account->id, excess, account->currency);
    return RPCRT_OK;
}

static enum rpcrt_code
reply_add(struct repair *job, const struct card_records *records)
{
    const Payment__Record__Account *account = account_of(&records->card);
    const Payment__Record__Repair *record =
        (const Payment__Record__Repair *)records->repair.message;
    struct rpcrt_ctx *ctx = job->call.ctx;
    Payment__V1__CardRepair *repair = rpcrt_ctx_alloc(ctx, sizeof(*repair));

    if (repair == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    payment__v1__card_repair__init(repair);
    repair->account = pay_message_account(ctx, account);
    repair->excess = pay_message_money(ctx, record->excess, account->currency);
    repair->repaired_by = record->by;
    repair->repaired_at_ms = record->at_ms;
    job->reply->repairs[job->reply->n_repairs++] = repair;
    return repair->account == NULL || repair->excess == NULL
               ? rpcrt_ctx_no_memory(ctx)
               : RPCRT_OK;
}

/* Repair a card if it has an excess, and add it to the reply if it has ever
 * been repaired. */
static enum rpcrt_code
card_try(struct repair *job, const struct common_record *listed)
{
    struct card_records records;
    enum rpcrt_code code = records_read(&job->call, listed, &records);
    int64_t excess;

    if (code != RPCRT_OK) {
        return code;
    }
    excess = pay_books_excess(
        account_of(&records.card),
        (const Payment__Record__Account *)records.outside.message);
    if (excess > 0) {
        code = excess_remove(&job->call, &records, excess);
        if (code == RPCRT_OK) {
            code = records_read(&job->call, listed, &records);
        }
    }
    return code == RPCRT_OK && records.repair.message != NULL
               ? reply_add(job, &records)
               : code;
}

static enum rpcrt_code
page_repair(struct repair *job, const struct common_span *span)
{
    struct rpcrt_ctx *ctx = job->call.ctx;
    struct common_page page;
    enum rpcrt_code code = common_scan(
        job->call.work, span, &payment__record__card__descriptor, &page);
    size_t i;

    if (code != RPCRT_OK) {
        return pay_call_fail(&job->call, code);
    }
    if (page.n_records == 0) {
        return RPCRT_OK;
    }
    job->reply->repairs =
        rpcrt_ctx_alloc(ctx, page.n_records * sizeof(*job->reply->repairs));
    if (job->reply->repairs == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    for (i = 0; i < page.n_records && code == RPCRT_OK; i++) {
        unsigned tries = 0;

        do {
            code = card_try(job, &page.records[i]);
        } while (code == RPCRT_ABORTED && common_retry(ctx, &tries));
    }
    return code == RPCRT_OK && page.more
               ? common_page_token_for_reply(
                     ctx, SCOPE, page.records[page.n_records - 1].key,
                     &job->reply->next_page_token)
               : code;
}

static enum rpcrt_code
repair_run(void *arg)
{
    struct repair *job = arg;
    const char *token = job->request->page_token;
    struct common_span span = {.first = cards,
                               .limit = job->request->page_size};
    char after[COMMON_PAGE_TOKEN_SIZE];

    if (span.limit == 0 || span.limit > PAGE_MAX) {
        span.limit = PAGE_MAX;
    }
    if (token[0] != '\0') {
        if (!common_page_token_read(SCOPE, token, after, sizeof(after)) ||
            strncmp(after, cards, strlen(cards)) != 0) {
            return rpcrt_ctx_fail(job->call.ctx, RPCRT_INVALID_ARGUMENT,
                                  "page_token: not one of this list");
        }
        span.after = after;
    }
    /* Skip a store without actors: only they have issued an excess, and a store
     * never changes its model. */
    return job->call.service->actors == NULL ? RPCRT_OK
                                             : page_repair(job, &span);
}

enum rpcrt_code
pay_repair_cards(void *self, struct rpcrt_ctx *ctx,
                 const Payment__V1__RepairCardsRequest *request,
                 Payment__V1__RepairCardsReply *reply)
{
    struct repair job = {.request = request, .reply = reply};

    return pay_call_serve(&job.call, self, ctx, PAY_OPERATOR, repair_run, NULL,
                          &job);
}
