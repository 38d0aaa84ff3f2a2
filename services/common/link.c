#include "common/link.h"

#include "common/locality.h"
#include "common/strict.h"

enum rpcrt_code
common_link_check(const struct common_link *link, const char *address,
                  const char *flag, struct common_error *ret_error)
{
    char server[RPCRT_ADDRESS_SIZE];

    if (address == NULL ||
        !common_find_plaintext_server(address, link->tls.ca_file != NULL, false,
                                      server)) {
        return RPCRT_OK;
    }
    return common_refuse_plaintext(ret_error,
                                   "--%s %s: the %s would be sent unencrypted; "
                                   "use tls+tcp://, grpcs:// or https://",
                                   flag, server,
                                   link->token_file != NULL ? "token" : "data");
}
