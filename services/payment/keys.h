/*
 * Builds the store's keys, which record.proto lists. Each function allocates
 * its result in `work`, a batch of reads and writes (common/store.h). If out of
 * memory, it fails the work and returns NULL.
 *
 * A merchant has 256 accounts in each currency, chosen by the last digits of
 * the payment's id, and the outside world has sixteen. Otherwise all of a
 * shop's payments would compete for one record. A refund comes from the account
 * that received the payment. A card is a single record, but 64 concurrent calls
 * with the same card all get their turn.
 */
#ifndef PAYMENT_KEYS_H
#define PAYMENT_KEYS_H

#include "payment/access.h"
#include "payment/secrets.h"

#include "common/store.h"

/* Return the key of a card number under secret `i`: card/<secret id>/<HMAC>. */
const char *pay_key_card(struct common_work *work,
                         const struct pay_secrets *secrets, size_t i,
                         const char *digits);

/* Return the id of a merchant's or an external account. In each currency, a
 * merchant has 256 accounts, chosen by the payment's id, and there are 16
 * external accounts, chosen by the card's id. So concurrent commits rarely
 * conflict over an account. */
const char *pay_account_of_merchant(struct common_work *work,
                                    const char *merchant, const char *currency,
                                    const char *payment_id);
const char *pay_account_external(struct common_work *work, const char *currency,
                                 const char *card_id);

const char *pay_key_account(struct common_work *work, const char *id);
const char *pay_key_payment(struct common_work *work, const char *id);
const char *pay_key_repair(struct common_work *work, const char *card_id);
const char *pay_key_entry(struct common_work *work, const char *id,
                          uint32_t number);

/* Return a payment's key in its merchant's list: of/<merchant>/<order>/<id>. A
 * higher `order`, which means a newer payment, sorts first. */
const char *pay_key_merchant_list(struct common_work *work,
                                  const char *merchant, int64_t order,
                                  const char *id);

/* Return an authorization's key in the expiry index: due/<time>/<id>. The
 * earliest expiry sorts first. */
const char *pay_key_due(struct common_work *work, int64_t expires_at_ms,
                        const char *id);

const char *pay_key_idem(struct common_work *work,
                         const struct pay_access *owner, const char *key);

#endif
