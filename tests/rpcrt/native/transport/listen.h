/*
 * Makes a native server link listen, with the default options.
 */
#ifndef TESTS_TRANSPORT_LISTEN_H
#define TESTS_TRANSPORT_LISTEN_H

#include "native/nng/link.h"
#include <string.h>

static inline enum rpcrt_code
link_listen(struct rpcrt__server_link *link, const char *address,
            struct rpcrt__tls_identity *tls, struct rpcrt__error *ret_error,
            char ret_address[RPCRT_ADDRESS_SIZE])
{
    const struct rpcrt__listen_options options = {.address = address,
                                                  .identity = tls};
    struct rpcrt__listening listening;
    enum rpcrt_code code =
        rpcrt__server_link_listen(link, &options, ret_error, &listening);

    if (code == RPCRT_OK) {
        memcpy(ret_address, listening.address, strlen(listening.address) + 1);
    }
    return code;
}

#endif
