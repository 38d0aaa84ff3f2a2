/*
 * The declarations that kvctl's files share: the commands, and their common
 * helpers.
 */
#ifndef CLIENTS_KVCTL_KVCTL_H
#define CLIENTS_KVCTL_KVCTL_H

#include "lib/cli.h"
#include "kv/v1/kv.client.h"
#include "lib/output.h"

#define KVCTL_VALUE_SIZE_MAX (1u << 20)

/* The commands. Each is defined at the end of the file with its name. */
extern const struct cli_command command_put, command_get, command_range,
    command_watch, command_del, command_txn, command_store, command_load,
    command_lease, command_lock, command_status, command_doctor,
    command_snapshot, command_check, command_compact, command_members,
    command_promote, command_cluster, command_token, command_quota,
    command_stored;

/* The words of --ack, by Kv__V1__Acknowledge (promote.c). */
extern const char *const kvctl_ack_names[];

/* -- connecting (connect.c) ------------------------------------------------ */

/* The version of the store to read. */
struct kvctl_state {
    uint64_t revision;   /* 0: the latest */
    uint64_t max_age_ms; /* the oldest data accepted from a replica or a cache;
                            0: only current data */
};

/* Connect like cli_connect(), for reading and writing keys. Given several
 * servers, choose the first fit one that serves the latest state, which a
 * replica may not. The others stay in the list for failover. */
bool kvctl_connect(struct cli *cli, int *ret_exit);

/* Connect like kvctl_connect(), but to the first server that can read `state`,
 * which may be a replica. If `state` is NULL, any ready server will do. */
bool kvctl_connect_state(struct cli *cli, const struct kvctl_state *state,
                         int *ret_exit);

/* Connect like kvctl_connect(), but to the first server that is ready, even if
 * it is a replica. */
bool kvctl_connect_any(struct cli *cli, int *ret_exit);

/* Open an additional connection in `ret_next`, to the next server, because the
 * current one doesn't reply. Each call rotates `list` by one server; an empty
 * `list` starts from `cli->address`. Returns false after printing the error. */
#define KVCTL_LIST_SIZE 4096u
bool kvctl_connect_next(const struct cli *cli, char list[KVCTL_LIST_SIZE],
                        struct cli *ret_next);

/* Return the number of servers in a comma-separated list; 1 for NULL. */
unsigned kvctl_list_count(const char *list);

/* Copy a list of several servers to `ret_list`, with the first moved to the
 * end. Returns false if the result doesn't fit. */
bool kvctl_list_rotate(const char *list, char ret_list[KVCTL_LIST_SIZE]);

/* kvctl_invoke() makes a unary call whose reply starts with a header, as nearly
 * all replies of a key-value server do. It calls kvctl_connect() first if
 * necessary, and returns the reply. On failure, it prints the error, sets
 * `*ret_exit` and returns NULL. The macros select a method by name. */
#define KVCTL_METHOD(name) (&kv_rpc.methods[KV_METHOD_##name])
#define KVCTL_MAINTENANCE(name)                                                \
    (&kv_maintenance_rpc.methods[KV_MAINTENANCE_METHOD_##name])
const void *kvctl_invoke(struct cli *cli, const struct rpcrt_method *method,
                         const ProtobufCMessage *request, int *ret_exit);

/* Print why the last call failed, like cli_call_failed(). If the call
 * succeeded, report that its reply has no header, which means that the server
 * isn't a key-value store. Returns the exit code. */
int kvctl_call_failed(const struct cli *cli);
/* Report that a reply, such as a streamed one, has no header. Returns the exit
 * code. */
int kvctl_no_header(const struct cli *cli);

/* -- arguments and flags of several commands (arguments.c) ----------------- */

#define KVCTL_VALUE_HELP                                                       \
    "As VALUE, - reads standard input, @FILE reads a file, "                   \
    "and @@TEXT means @TEXT."

#define KVCTL_STATE_FLAGS(state)                                               \
    {"revision", "N", "Read the store as it was at this revision.",            \
     RPCRT__FLAG_NUMBER, .target = &(state).revision},                         \
    {                                                                          \
        "max-age", "TIME",                                                     \
            "Accept data up to TIME old from a replica or a cache.",           \
            RPCRT__FLAG_TIME, &(state).max_age_ms, 1, CLI_TIME_MAX_MS          \
    }

/* Set a request's revision and maximum age from `state`. */
void kvctl_state_apply(const struct kvctl_state *state,
                       Kv__V1__RangeRequest *request);

/* The flags --prefix and --from, which turn KEY into a range of keys. */
struct kvctl_interval {
    bool prefix;
    bool from;
};

#define KVCTL_INTERVAL_FLAGS(interval)                                         \
    {"prefix", NULL, "Select all keys that begin with KEY.",                   \
     RPCRT__FLAG_SWITCH, .target = &(interval).prefix},                        \
    {                                                                          \
        "from", NULL, "Select all keys from KEY on.", RPCRT__FLAG_SWITCH,      \
            .target = &(interval).from                                         \
    }

/* Convert the arguments KEY and END, with --prefix and --from, to the bounds of
 * a range. Without arguments, the range has all keys. Returns 0 or the exit
 * code. */
int kvctl_interval_read(const struct cli *cli,
                        const struct kvctl_interval *interval, int argc,
                        char **argv, ProtobufCBinaryData *ret_key,
                        ProtobufCBinaryData *ret_end);

/* Return a string as protobuf bytes, without copying it. */
ProtobufCBinaryData kvctl_bytes(char *text);

/* Parse a text that consists only of a number. Returns false for any other
 * text. */
bool kvctl_number_read(const char *text, uint64_t *ret_number);

/* -- printing (print.c) ---------------------------------------------------- */

/* Print a message as a line of JSON, or only its members. The fields of its
 * header are printed among the message's own. */
void kvctl_json(const void *message);
void kvctl_json_members(const void *message);

/* Print `reply` as JSON with --json, and otherwise the formatted line. Returns
 * 0. */
int kvctl_print(const struct cli *cli, const void *reply, const char *format,
                ...) RPCRT_PRINTF(3, 4);

/* Print `reply` as JSON with --json, and otherwise the raw `value`. A terminal
 * gets its control characters escaped, and a newline. Returns 0. */
int kvctl_print_value(const struct cli *cli, const void *reply,
                      const ProtobufCBinaryData *value);

/* Begin a table of key-value entries, and add rows to it. */
void kvctl_table_begin(bool keys_only);
void kvctl_table_add(bool keys_only, Kv__V1__KeyValue *const *entries,
                     size_t n_entries);

#endif
