/*
 * Random ids for traces, spans and calls. Each call needs several, and a system
 * call for each would double the cost of a small call.
 */
#ifndef RPCRT_CORE_IDS_H
#define RPCRT_CORE_IDS_H

#include <stdint.h>

/* How many ids a thread derives from one key. */
#define RPCRT__IDS_PER_KEY 256u

/* Return 64 bits like rpcrt__random(), but mostly without a system call. Don't
 * use them as a secret: the process's memory reveals recent ids. */
uint64_t rpcrt__random_id(void);

#endif
