/*
 * The pointers to librpcrt's tables. They aren't in shims.c, because some
 * programs leave that file out.
 */
#include "http/library.h"

const struct rpcrt__host *_Atomic http_host;
const struct rpcrt__server_host *_Atomic http_server_host;
