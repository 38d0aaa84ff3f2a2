/*
 * A module for host.c. With WITH_HTTP, it attaches the HTTP library itself. With ASKS_LAST,
 * its destructor calls $ADDRESS.
 */
#include "guest.h"

#include <rpcrt/http.h>

int module_ask(const char *address);
int module_end(const char *address);

static struct rpcrt_channel *channel;

int
module_ask(const char *address)
{
#ifdef WITH_HTTP
    CHECK(rpcrt_http_enable_clients() == RPCRT_OK);
#endif
    return (int)ask_at(address, &channel);
}

int
module_end(const char *address)
{
    (void)address;
    rpcrt_channel_free(channel);
    channel = NULL;
    return 0;
}

#ifdef ASKS_LAST
__attribute__((destructor)) static void
ask_last(void)
{
    CHECK(module_ask(getenv("ADDRESS")) == 0 && module_end(NULL) == 0);
    puts("asked last");
}
#endif
