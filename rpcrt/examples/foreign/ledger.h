/* A client library for someone else's service. See rpcrt/docs/foreign.md. */
#ifndef LEDGER_H
#define LEDGER_H

#include "acme/ledger/v1/ledger.client.h"

RPCRT_BEGIN_DECLS

/* Create a channel that retries what is safe to repeat. */
enum rpcrt_code ledger_connect(const char *address,
                               struct rpcrt_channel **ret_channel);

/* Read the balance of an account. After a failure, ret_why has the message. */
enum rpcrt_code ledger_cents(struct rpcrt_channel *channel, const char *account,
                             int64_t *ret_cents, char ret_why[RPCRT_TEXT_SIZE]);

RPCRT_END_DECLS

#endif
