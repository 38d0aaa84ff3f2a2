/*
 * What a program hears and says, as JSON: tests/lessons/17-own-raft/lines.md has the format.
 * Only the form is checked here. No I/O.
 */
#ifndef TESTS_SUPPORT_EXEC_LINES_H
#define TESTS_SUPPORT_EXEC_LINES_H

#include "kv/raft/core/core.h"
#include "kv/raft/core/terms.h"

#include <jansson.h>

#define EXEC_TYPE(name) KV__V1__CLUSTER_MESSAGE__TYPE__##name
#define EXEC_MESSAGES_MAX 64u
/* The index of a refusal that does not say where the logs may differ. */
#define EXEC_NO_HINT UINT64_MAX

/* -- what it hears: each function returns NULL without memory --------------- */

/* "m0", or the id in hexadecimal digits; null for 0. */
json_t *exec_name(uint64_t id);
json_t *exec_names(const struct kvs_configuration *configuration,
                   bool voters_only);
json_t *exec_log(const struct kvs_terms *terms);
/* An INSTALL looks like an AppendEntries that asks for the last entry of the snapshot. */
json_t *exec_message(const struct kvs_core_message *message);

/* -- what it says ---------------------------------------------------------- */

struct exec_answer {
    enum kvs_core_role role;
    uint64_t term;
    uint64_t vote;
    uint64_t leader;
    uint64_t commit;
    uint64_t due_ms;
    bool save;
    size_t n_entries;
    struct exec_entry {
        uint64_t index;
        uint64_t term;
    } *entries; /* for free() */
    size_t n_messages;
    struct kvs_core_message messages[EXEC_MESSAGES_MAX];
};

/* Parse a line; NULL: it is no object. Messages are sorted by their receivers, so that the order
 * of a hash table in the program makes no difference. */
json_t *exec_answer_parse(const char *line, struct common_error *ret_error);

/* asked: the message that it answers, or NULL. False: ret_error names the field. */
RPCRT_MUST_CHECK bool exec_answer_read(const json_t *json,
                                       const struct kvs_core_message *asked,
                                       struct common_error *ret_error,
                                       struct exec_answer *ret_answer);

#endif
