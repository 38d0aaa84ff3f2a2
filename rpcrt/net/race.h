/*
 * Connects directly to a host, by whichever of its addresses answers first.
 */
#ifndef RPCRT_NET_RACE_H
#define RPCRT_NET_RACE_H

#include "net/dial.h"

/* Works like rpcrt__dial(), without a proxy or the program's function. The next
 * address is tried when an attempt fails, or after RPCRT_DIAL_STAGGER_MS, while
 * earlier attempts continue. `ret_why` has the reason for each address tried. */
enum rpcrt_code rpcrt__race(const char *host, const char *port, int stop,
                            const struct rpcrt__dial_options *options,
                            struct rpcrt__error *ret_why, int *ret_fd);

#endif
