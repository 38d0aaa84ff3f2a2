/*
 * The definition of `http_host`. It isn't in shims.c, because some programs
 * leave that file out.
 */
#include "http/library.h"

const struct rpcrt__host *_Atomic http_host;
