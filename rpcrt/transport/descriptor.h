/*
 * Sockets that listen already and that a program was given, as by systemd:
 * "fd://3" names one by its descriptor.
 */
#ifndef RPCRT_TRANSPORT_DESCRIPTOR_H
#define RPCRT_TRANSPORT_DESCRIPTOR_H

#include "core/error.h"
#include <rpcrt/limits.h>
#include <stdbool.h>
#include <sys/socket.h>

/* The number behind "fd://"; -1 if the text is none. */
int rpcrt__descriptor_number(const char *text);

/**
 * Copy a descriptor, and see that it is a stream socket that listens.
 *
 * address    as it was given, for the text
 * ret_bound  where it listens
 * Returns    OK; UNAVAILABLE with a text that says what it is instead.
 */
enum rpcrt_code rpcrt__descriptor_copy(const char *address, int fd,
                                       struct rpcrt__error *ret_error,
                                       int *ret_fd,
                                       struct sockaddr_storage *ret_bound);

/* Write where a TCP socket listens: "tcp://127.0.0.1:80", with the scheme
 * given. False if it is none. */
bool rpcrt__descriptor_tcp(const struct sockaddr_storage *bound,
                           const char *scheme,
                           char ret_address[RPCRT_ADDRESS_SIZE]);

/* Write where a Unix socket listens: "ipc:///run/x" or "abstract://x", and with
 * `http` "unix:///run/x" or "unix-abstract:x". The name may have bytes that no
 * address has. False for other sockets. */
bool rpcrt__descriptor_unix(const struct sockaddr_storage *bound, bool http,
                            char ret_address[RPCRT_ADDRESS_SIZE]);

#endif
