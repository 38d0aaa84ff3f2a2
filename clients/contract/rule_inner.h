/*
 * Internals that rule.c, call_history.c, expect.c and json.c share while a rule
 * runs. Rules include rule.h instead.
 */
#ifndef CLIENTS_CONTRACT_RULE_INNER_H
#define CLIENTS_CONTRACT_RULE_INNER_H

#include "contract/rule.h"

/* A rule's time limit, as a multiple of the timeout of one call. */
#define RULE_CALLS 6u

/* End the running rule with `result`. The caller must first write the expected
 * and actual results to the report. */
_Noreturn void rule_end(enum rule_result result);

/* Return true if a wrong reply would be unsafe at this point of the rule. */
bool rule_guards_safety(void);

/* Return the running rule's report. Once the rule has a result, returns a
 * scratch report instead. */
struct rule_report *rule_report(void);

/* Return the call that was last recorded as finished or passed to
 * rule_set_last_call(), or NULL if there is none. */
const struct rpcrt_call *rule_last_call(void);

/* Return the last secret that rule_secret_if_any() found missing, or -1. */
int rule_secret_missing(void);

/* -- json.c ---------------------------------------------------------------- */

/* Format `message` as JSON, truncated to fit `ret_text`, or only as its size if
 * it exceeds 64 KiB encoded. A bytes field of printable ASCII without an
 * apostrophe appears as text in single quotes instead of base64. */
void rule_show_message(const ProtobufCMessage *message,
                       char ret_text[RULE_JSON_SIZE]);
bool rule_is_text(ProtobufCBinaryData bytes);

/* Format an error as the JSON that a Connect server must send. `reason` may be
 * NULL or "", and then `domain` is unused. */
void rule_show_error(enum rpcrt_code code, const char *domain,
                     const char *reason, char ret_text[RULE_TEXT_SIZE]);

#endif
