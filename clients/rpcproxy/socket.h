/*
 * The proxy's sockets: looks up addresses, listens, accepts and connects.
 */
#ifndef CLIENTS_RPCPROXY_SOCKET_H
#define CLIENTS_RPCPROXY_SOCKET_H

#include "rpcproxy/flow.h"

#include <sys/socket.h>

#define PROXY_IPC "ipc://"

/* A name may have addresses of two families, as localhost has, and a server only one. */
struct proxy_target {
    struct sockaddr_storage
        addresses[2];   /* the first, and one of the other family */
    socklen_t sizes[2]; /* 0: there is none */
};

/* Look an address up; may wait for a name server. The host * is every interface to
 * listen on (AI_PASSIVE), and this machine to connect to (0). INVALID_ARGUMENT or
 * UNAVAILABLE. */
enum rpcrt_code proxy_target_find(const char *address, int flags,
                                  struct proxy_error *ret_error,
                                  struct proxy_target *ret_target);

/* Begin to connect; -1 if that fails at once, as it does on this machine where nobody
 * listens. */
int proxy_socket_connect(const struct proxy_target *target);

/* Listen there (port 0: a free one), and the address as a client dials it. */
enum rpcrt_code proxy_socket_listen(const char *address,
                                    struct proxy_error *ret_error, int *ret_fd,
                                    char *ret_address, size_t size);

/* Take a connection; -1 if there is none. */
int proxy_socket_accept(int listen_fd);

#endif
