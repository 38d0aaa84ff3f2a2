/*
 * The name constraints of the CAs above a verified chain. Both TLS libraries end a chain at its
 * anchor, the first certificate that is in ca_file. Adding an intermediate CA to that file would
 * otherwise turn off its root's constraints. The root's dates, usages and path length don't apply.
 *
 * Renewed and cross-signed CAs give several paths upwards, and one that allows the names is
 * enough. A path through an invalid CA counts only if every path has such a CA.
 */
#ifndef RPCRT_TLS_X509_ANCESTORS_H
#define RPCRT_TLS_X509_ANCESTORS_H

#include <rpcrt/status.h>
#include <stdbool.h>

/* Access to a TLS library's certificates. */
struct rpcrt__ancestor_ops {
    /* Return a certificate of the chain. The peer's own has depth 0. */
    void *(*in_chain)(void *arg, unsigned depth);
    /* Return certificate `index` of ca_file, which follows `previous`, or NULL after the last. */
    void *(*in_file)(void *arg, unsigned index, void *previous);
    bool (*names_issuer)(void *cert, void *ca);
    bool (*has_signed)(void *ca, void *cert);
    /* Return true if `ca` is a CA, is within its dates, and isn't revoked. */
    bool (*is_valid)(void *arg, void *ca);
    /* Return true if the constraints of `ca`, if any, allow the names of `cert`. */
    bool (*allows)(void *arg, void *ca, void *cert);
};

struct rpcrt__violation {
    void *ca;   /* has the constraints */
    void *cert; /* has the name */
};

/* Check a verified chain of `length` certificates, including its anchor. Returns OK,
 * PERMISSION_DENIED with a violation, or RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__ancestors_check(const struct rpcrt__ancestor_ops *ops,
                                       void *arg, unsigned length,
                                       struct rpcrt__violation *ret_violation);

#endif
