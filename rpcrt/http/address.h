/*
 * Parsing of client and server addresses, such as "https://host:port",
 * "connect+h2://host:port/api", "http+fd://3" and "unix:///run/x.sock". No I/O.
 */
#ifndef RPCRT_HTTP_ADDRESS_H
#define RPCRT_HTTP_ADDRESS_H

#include "core/error.h"

struct http_address {
    bool secure;
    /* A Unix socket's path or abstract name, which points into the parsed text.
     * NULL for other kinds of address. */
    const char *unix_name;
    bool abstract;
    char host[RPCRT_ADDRESS_SIZE];
    char port[8];
    /* A Connect address's path, without a trailing slash. It points into the parsed
     * text, and may be empty. */
    const char *path;
    size_t path_size;
};

/* Split an address into its parts. Returns NULL on success, or a message that
 * describes the problem. */
const char *http_address_split(const char *text,
                               struct http_address *ret_address);

/* Return the text of the file descriptor's number in an address such as
 * "http+fd://3", or NULL for other kinds of address. */
const char *http_address_descriptor(const char *address);

/* Check an address's syntax, and that certificates were given (`tls`) exactly
 * if its scheme uses TLS. Returns OK or INVALID_ARGUMENT. This is the `check`
 * function of the client's and the server's transport. */
enum rpcrt_code http_check(const char *address, bool tls,
                           struct rpcrt__error *ret_error);

/* Refuse a host that no resolver knows, in an address that http_check() has accepted. */
enum rpcrt_code http_check_host(const char *address,
                                struct rpcrt__error *ret_error);

#endif
