/*
 * An HTTP proxy inside the test's process. It serves only CONNECT, and takes every
 * host for 127.0.0.1.
 */
#ifndef TESTS_SUPPORT_TUNNEL_H
#define TESTS_SUPPORT_TUNNEL_H

#include "support/scope.h"
#include <pthread.h>

#define TUNNEL_HEAD_SIZE 1024

struct tunnel {
    char authority[32]; /* "127.0.0.1:PORT" */
    char url[40];

    const char *response;
    int listener;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t ended;
    unsigned n_clients;
    char head[TUNNEL_HEAD_SIZE]; /* of the last request */
};

/* Start the proxy. It sends `response` to each request, and then relays. NULL: status 200. */
void tunnel_open(struct tunnel *tunnel, const char *response);

/* Wait until the ends have closed all connections, and stop. */
void tunnel_close(struct tunnel *tunnel);
#define TUNNEL(...) OPEN(tunnel, __VA_ARGS__)

/* Return the head of the last request, which lasts until the next call. "": there was none. */
const char *tunnel_head(struct tunnel *tunnel);

/* Return a blocking socket that is connected to this port of 127.0.0.1, or -1. */
int tunnel_dial(const char *port);

#endif
