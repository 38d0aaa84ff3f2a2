/*
 * Names the system call that a small kernel was built without.
 */
#ifndef RPCRT_NET_KERNEL_H
#define RPCRT_NET_KERNEL_H

/* Explain why creating an epoll instance, an eventfd or a timerfd has failed
 * with the errno `number`. Returns `otherwise` unless the kernel lacks one of
 * them. */
const char *rpcrt__kernel_explain(int number, const char *otherwise);

#endif
