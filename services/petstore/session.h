/*
 * Sessions, which last from Login until Logout or expiry. The store has only
 * the hash of a session's token.
 *
 * A token is 32 random bytes, and the hash is SHA-256. Once a minute, each
 * server reads all sessions and deletes the expired ones: see clock.h.
 *
 * A staff session also has a digest of the password that opened it, and works only
 * while the server's staff file has that password.
 *
 * While the store is full, only staff can log in, so that they can remove pets.
 * The new session replaces one of their own, or takes room that the server
 * reserved for them at its start or at the end of their last session.
 */
#ifndef PETSTORE_SESSION_H
#define PETSTORE_SESSION_H

#include "petstore/service.h"

#include <stdbool.h>

/* The user who makes a call. The strings belong to the struct common_work that
 * read the session. */
struct shop_user {
    const char *name;
    bool staff;
    const char *password; /* only to open a staff session: the staff file's */
    bool store_full; /* the store is full: open the smallest session possible */
    struct common_record session;
};

/*
 * Authenticate a call with the session token in its metadata, in one round
 * trip. Every handler that needs a user does this first. `work` is a new work
 * for `ctx`, or NULL if its allocation failed.
 *
 * Returns OK, UNAUTHENTICATED (SESSION_UNKNOWN, SESSION_EXPIRED),
 * PERMISSION_DENIED (STAFF_ONLY), RESOURCE_EXHAUSTED, or the store's error.
 * Errors are set on `ctx`.
 */
enum rpcrt_code shop_session_check(const struct shop_service *service,
                                   struct rpcrt_ctx *ctx,
                                   struct common_work *work, bool staff_needed,
                                   struct shop_user *ret_user);

/* Authenticate like shop_session_check(), but accept a call without a token,
 * and then set the user's `name` to NULL. An unknown or expired token is still
 * rejected. */
enum rpcrt_code shop_session_check_if_any(const struct shop_service *service,
                                          struct rpcrt_ctx *ctx,
                                          struct common_work *work,
                                          struct shop_user *ret_user);

/* The buffer size for a session token: 32 random bytes in base64url, and a
 * NUL. */
#define SHOP_TOKEN_SIZE 44u

/* Add a new session to the next commit of `work`, and write its token to
 * `ret_token`. `user->session` isn't used. Returns the expiry time, in
 * milliseconds since 1970. */
int64_t shop_session_open(const struct shop_service *service,
                          struct common_work *work,
                          const struct shop_user *user,
                          char ret_token[SHOP_TOKEN_SIZE]);

/* Delete the user's session in the next commit of `work`. The commit expects
 * the session to be unchanged. */
void shop_session_close(struct common_work *work, const struct shop_user *user);

/* The buffer size for a session's key: "session/", the token's hash, and a
 * NUL. */
#define SHOP_SESSION_KEY_SIZE 80u

/* Find the key of any session of `user`, or "" if there is none. Returns OK,
 * RESOURCE_EXHAUSTED if out of memory, or the store's error. */
enum rpcrt_code shop_session_find(const struct shop_service *service,
                                  const char *user,
                                  char ret_key[SHOP_SESSION_KEY_SIZE]);

/* Free space in a full store for what the next commit of `work` writes, which may be as
 * large as a session. Deletes the session under `key`, or, if `key` is "", the user's
 * placeholder from shop_session_reserve(). Returns OK, or the work's error. */
enum rpcrt_code shop_session_replace(struct common_work *work, const char *user,
                                     const char *key);

/* Reserve space in the store, so that the staff user `user` can log in once the
 * store is full. A failure is ignored. */
void shop_session_reserve(const struct shop_service *service, const char *user);

/* Delete all sessions of `user` except the one under `but_key`, which may be
 * NULL. If `user` is NULL, delete those of all staff who aren't in the roster.
 * This scans every session, because sessions aren't indexed by user.
 * Returns OK, or RESOURCE_EXHAUSTED or the store's error, after which some
 * sessions may remain. */
enum rpcrt_code shop_sessions_end(const struct shop_service *service,
                                  const char *user, const char *but_key);

/* Pass the session that expires last to shop_clock_check(). Call this at
 * startup, after shop_clock_poll(). A failure is ignored. */
void shop_sessions_check_clock(const struct shop_service *service);

/* Delete sessions that have certainly expired: see clock.h. This is a ticker's
 * task, and `arg` is the service. Returns true if there may be more to delete,
 * and false after a failure. */
bool shop_session_sweep(void *arg);

#endif
