/*
 * Addresses of both sides: "https://host:port", "connect+h2://host:port",
 * "http+fd://3", "unix:///run/x.sock". No I/O.
 */
#ifndef RPCRT_TRANSPORT_HTTP_ADDRESS_H
#define RPCRT_TRANSPORT_HTTP_ADDRESS_H

#include "transport/link.h"

struct http_address {
    bool secure;
    /* A Unix socket's path or abstract name, within the address's text. NULL
     * for other addresses, which have a host and a port instead. */
    const char *unix_name;
    bool abstract;
    char host[RPCRT_ADDRESS_SIZE];
    char port[8];
};

/* Take an address apart. Returns NULL, or what is wrong with it. */
const char *http_address_split(const char *text,
                               struct http_address *ret_address);

/* The descriptor's number in "http+fd://3"; NULL in other addresses. */
const char *http_address_descriptor(const char *address);

/* The `check` of both transports. */
enum rpcrt_code http_check(const char *address, bool tls,
                           struct rpcrt__error *ret_error);

#endif
