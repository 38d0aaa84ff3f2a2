/*
 * Warnings on stderr from threads that must not block. The add-on libraries link
 * copies of warn.c, so it must have no state.
 */
#ifndef RPCRT_NET_WARN_H
#define RPCRT_NET_WARN_H

/* Print a message like rpcrt__report_misuse(), but leave it to a new thread if stderr
 * is full or locked. So use this only for a bounded number of messages. */
void rpcrt__warn(const char *text);

#endif
