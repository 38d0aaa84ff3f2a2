/*
 * Tracks the expiry of the certificates that a daemon uses on its listeners and
 * channels: its own, and those of the CAs that it trusts.
 *
 * A certificate is due for renewal when less than a third of its lifetime, and
 * less than two weeks, is left. The log then has a warning once a day, and the
 * metrics and the store's status show it too.
 */
#ifndef SERVICES_COMMON_CERTIFICATES_H
#define SERVICES_COMMON_CERTIFICATES_H

#include "common/log.h"
#include "common/metrics.h"

#include <rpcrt/tls.h>
#include <stdbool.h>
#include <stdint.h>

/* A CA file with more certificates than this isn't tracked. It is assumed to be
 * a distribution's bundle, which the distribution maintains. */
#define COMMON_AUTHORITIES_MAX 16u

/* The certificate that expires first in a file. */
struct common_certificate {
    const char *file; /* valid until the process exits */
    bool authority;
    int64_t ends_s; /* expiry, in seconds since 1970 */
    int64_t due_s;  /* when renewal is due, in seconds since 1970 */
};

/* Return when to renew a certificate that is valid from `begins_s` to `ends_s`.
 * All times are in seconds since 1970. */
int64_t common_certificate_due(int64_t begins_s, int64_t ends_s);

/* Start tracking the certificate and CA files of `tls`, which may be NULL.
 * Files that are already tracked are skipped. Any thread may call this. */
void common_certificates_track(const struct rpcrt_tls *tls);

/* Read all tracked files again. Call this after the listeners and channels have
 * reloaded them. */
void common_certificates_reload(void);

/* Read the tracked files that have changed, if `are_usable` says that the listeners and
 * channels will take them at their next connection. Otherwise the old dates stay, as
 * the old certificates do. */
void common_certificates_follow(bool (*are_usable)(void *arg), void *arg,
                                int64_t now_s);

/* Call `fn` with the first certificate to expire in each tracked file. `fn`
 * runs with a lock held, so it must not call the common_certificates
 * functions. */
typedef void common_certificate_fn(void *arg,
                                   const struct common_certificate *one);
void common_certificates_each(common_certificate_fn *fn, void *arg);

/* Return the earliest expiry among the certificates that are due for renewal,
 * in seconds since 1970, or 0 if none is due. */
int64_t common_certificates_first_due(int64_t now_s);

/* Log each certificate that is due for renewal, at once and then once a day.
 * Call this every second. */
void common_certificates_log_due(const struct common_log *log, int64_t now_s);

void common_certificates_metrics(struct rpcrt_http_metrics *page);

#endif
