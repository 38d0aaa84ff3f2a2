/*
 * Protects code that threads still run from dlclose().
 */
#ifndef RPCRT_CORE_KEEP_LOADED_H
#define RPCRT_CORE_KEEP_LOADED_H

/* Prevent dlclose() from unloading the library or module that contains
 * `address`. */
void rpcrt__keep_loaded(const void *address);

#endif
