/*
 * One change of each kind, for the rules about replicas and caches: these often
 * handle a Put, and forget another kind. Each change has a folder of its own.
 * Before it, the keys "a" and "c" there have the value "old", and "b" is absent.
 */
#ifndef CLIENTS_CONTRACT_CHANGES_H
#define CLIENTS_CONTRACT_CHANGES_H

#include "contract/kv/keeping.h"

/* The kinds are numbered: first Put and DeleteRange, then Txn, then Store. */
#define CHANGES_FIRST_TXN 6u
#define CHANGES_STORE 12u
#define CHANGES_KINDS 13u

enum change_method { CHANGE_PUT, CHANGE_DELETE, CHANGE_TXN, CHANGE_STORE };

struct change {
    struct keeping *keys;
    const char *folder; /* such as "7/" */
    enum change_method method;
    ProtobufCMessage *request;
    char key; /* a key that the change writes or deletes */
    const char
        *after[3];      /* the values of "a" to "c" afterwards; NULL: absent */
    const char *stored; /* the key that an acknowledged Store has returned */
};

/* Return a change of the given kind, in a folder that is still empty. Resets the
 * rule's time limit, since the tasks limit only each call. */
struct change *change_new(struct keeping *keys, unsigned kind);

/* Return the name of the change's method, such as "Put". */
const char *change_name(const struct change *change);

/* Give the change's folder its state before the change, with one Txn. */
void change_prepare(struct rpcrt_call *call, const struct change *change);

/* Start the change; wait for its status; or do both, and expect OK. */
void change_start(struct rpcrt_call *call, const struct change *change);
enum rpcrt_code change_take(struct rpcrt_call *call, struct change *change);
void change_make(struct rpcrt_call *call, struct change *change);

/* Return a request for the keys of the change's folder from `key` up to `end`,
 * or only for `key` if `end` is 0. change_listing() asks for all of them. */
Kv__V1__RangeRequest *change_range(const struct change *change, char key,
                                   char end);
Kv__V1__RangeRequest *change_listing(const struct change *change);

/* Return what a request from change_range() reads before or after the change,
 * in the format of change_text(). */
const char *change_before(const struct change *change,
                          const Kv__V1__RangeRequest *request);
const char *change_after(const struct change *change,
                         const Kv__V1__RangeRequest *request);

/* Format `page` as "7/a=old 7/c=old", or as "nothing". */
const char *change_text(const struct change *change,
                        const Kv__V1__RangeReply *page);
/* Format the keys of `page` that are in the change's folder, with their
 * versions and revisions. */
const char *change_details(const struct change *change,
                           const Kv__V1__RangeReply *page);

/* Expect an acknowledged change to be visible through `call`: its keys, or its
 * stored value. `max_age_ms` is for the Range, and `hint` for the report. */
void change_expect(struct rpcrt_call *call, const struct change *change,
                   uint32_t max_age_ms, const char *hint);

/* -- servers that recover or wait ------------------------------------------ */

/* Read, and retry until --timeout has passed. */
const Kv__V1__RangeReply *changes_read(struct rpcrt_call *call,
                                       const Kv__V1__RangeRequest *request);

/* Wait up to --timeout until the server accepts a Put. */
void changes_await_writes(struct rpcrt_call *call, struct keeping *keys);

/*
 * Give a started call time to end while something is held back or down. Returns
 * true if it has ended. A right server may block here, so false is no fault.
 * The first wait that runs out takes a third of --timeout, to allow for a busy
 * machine. The rule's later waits are short.
 */
bool changes_ends_meanwhile(struct rpcrt_call *call);
/* Like changes_ends_meanwhile(), but also return true once `is_enough` does,
 * unless that is NULL. */
bool changes_await(struct rpcrt_call *call, bool (*is_enough)(void));

#endif
