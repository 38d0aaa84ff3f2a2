/*
 * Access control checks: call every method of a service as every kind of
 * caller, and compare the results with a table. A method that has no row in the
 * table breaks the rule.
 */
#ifndef CLIENTS_CONTRACT_ACCESS_H
#define CLIENTS_CONTRACT_ACCESS_H

#include "contract/rule.h"

/* The `roles` of a method that any client may call, whatever its token. */
#define ACCESS_EVERYBODY UINT32_MAX
/* The role of a caller that sends no token. A caller with an invalid token
 * doesn't have this role. */
#define ACCESS_ANONYMOUS (1u << 31)
/* A flag in `roles`: the server may leave the method unimplemented. */
#define ACCESS_OPTIONAL (1u << 30)

struct access_row {
    const char *method; /* short name, such as "Authorize" */
    uint32_t roles;     /* bit mask of the roles that may call the method */
};

struct access_caller {
    const char *name; /* the caller's name in reports */
    struct rpcrt_call *call;
    uint32_t role; /* the caller's role, as one bit; 0: a caller that the server
                      can't authenticate */
};

/* Call every method as every caller, and break the rule if a status contradicts
 * `rows`. Empty requests are enough, because a server checks access before it
 * reads the request. Logout comes last, because it ends the session. */
void access_check(const struct rpcrt_service *service,
                  const struct access_row *rows, size_t n_rows,
                  const struct access_caller *callers, size_t n_callers);

/* Break the rule unless the server has every method, even an optional one. `call` must
 * get past the server's interceptors, which run before a handler is looked up. */
void access_check_served(const struct rpcrt_service *service,
                         struct rpcrt_call *call);

/* Set the authorization metadata of `call` to the `i`-th malformed form of
 * `token`. Returns the form as text for the report, or NULL if `i` is past the
 * last form. */
const char *access_set_form(struct rpcrt_call *call, const char *token,
                            size_t i);

/* Check that the server treats `token` as invalid in forms other than "Bearer
 * TOKEN". Pass a `call` that has no token. */
void access_check_forms(const struct rpcrt_service *service,
                        const struct access_row *rows, size_t n_rows,
                        struct rpcrt_call *call, const char *token);

#endif
