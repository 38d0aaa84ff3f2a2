/*
 * The flags that name a backend, such as --kv: address, token file and
 * certificates. peer.h connects to it.
 */
#ifndef SERVICES_COMMON_LINK_H
#define SERVICES_COMMON_LINK_H

#include "common/error.h"
#include "common/flags.h"

#include <rpcrt/tls.h>

struct common_link {
    const char *address; /* NULL if the flag wasn't given */
    const char *token_file;
    struct rpcrt_tls tls; /* as for common_peer_open() */
};

/* Fail (see strict.h) if the link would cross the network to `address` in
 * plain text. `flag` names the flag that gave the address, without "--". Returns
 * OK if `address` is NULL. */
enum rpcrt_code common_link_check(const struct common_link *link,
                                  const char *address, const char *flag,
                                  struct common_error *ret_error);

/* The flags of a backend, for a daemon's flag table. The string literal
 * `service` starts the flag names ("kv" gives --kv, --kv-token-file and so on),
 * and the literal `description` names the backend in --help. */
#define COMMON_LINK_FLAGS(service, description, link)                          \
    COMMON_TEXT_FLAG(service, "ADDRESS",                                       \
                     "Connect to " description                                 \
                     "; separate addresses with commas.",                      \
                     &(link)->address),                                        \
        COMMON_LINK_SECRET_FLAGS(service, description, "the token", link)

/* The token and certificate flags of a backend whose address comes from another
 * flag. The string literal `token` describes the token in --help. */
#define COMMON_LINK_SECRET_FLAGS(service, description, token, link)            \
    COMMON_TEXT_FLAG(service "-token-file", "FILE",                            \
                     "Read " token " for " description " from the\n"           \
                     "first line of FILE.",                                    \
                     &(link)->token_file),                                     \
        COMMON_TEXT_FLAG(service "-tls-ca", "FILE",                            \
                         "Verify " description                                 \
                         " with these CA certificates (PEM).",                 \
                         &(link)->tls.ca_file),                                \
        COMMON_TEXT_FLAG(service "-tls-cert", "FILE",                          \
                         "Present this certificate to " description " (PEM).", \
                         &(link)->tls.cert_file),                              \
        COMMON_TEXT_FLAG(service "-tls-key", "FILE",                           \
                         "Use this private key for that certificate (PEM).",   \
                         &(link)->tls.key_file)

#endif
