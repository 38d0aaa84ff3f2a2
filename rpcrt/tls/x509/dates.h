/*
 * Checks the dates of a program's own certificate, which neither TLS engine does.
 */
#ifndef RPCRT_TLS_X509_DATES_H
#define RPCRT_TLS_X509_DATES_H

#include "core/error.h"
#include <rpcrt/tls.h>

/* Return FAILED_PRECONDITION if the first certificate in cert_file has expired or isn't
 * valid yet, or an error of rpcrt__pem_read(). Other faults are left to the engine. */
RPCRT_MUST_CHECK enum rpcrt_code
rpcrt__tls_check_dates(const struct rpcrt_tls *tls,
                       struct rpcrt__error *ret_error);

#endif
