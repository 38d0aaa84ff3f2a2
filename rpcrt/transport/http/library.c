/*
 * The library's pointer to librpcrt. It is not in shims.c, which some programs
 * leave out.
 */
#include "transport/http/library.h"

const struct rpcrt__host *_Atomic http_host;
