/*
 * Cards that nobody has: numbers made up at random that could be real ones.
 */
#ifndef CLIENTS_CONTRACT_TEST_CARD_H
#define CLIENTS_CONTRACT_TEST_CARD_H

#include "payment/v1/payment.client.h"

struct test_card {
    char number[40]; /* room for blanks */
    uint32_t month;
    uint32_t year;
};

/* A card with a number that begins like this, has so many digits, less than 40,
 * and a right check digit; valid for long. */
void test_card_make(const char *begin, size_t length,
                    struct test_card *ret_card);

/* The card in a request, which borrows its number. */
Payment__V1__Card test_card_message(const struct test_card *card);

/* Call IssueCard, and note it for the report of the rule. */
enum rpcrt_code test_card_issue(struct rpcrt_call *call, const char *key,
                                const struct test_card *card, int64_t minor,
                                const char *currency,
                                const Payment__V1__IssueCardReply **ret_reply);

#endif
