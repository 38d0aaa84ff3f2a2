/*
 * A TCP relay for one connection, which can stall either direction or vanish.
 */
#ifndef TESTS_INCIDENT_RELAY_H
#define TESTS_INCIDENT_RELAY_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

enum relay_way { RELAY_UP, RELAY_DOWN };

struct relay {
    uint16_t port;
    atomic_llong allowed[2]; /* bytes that may still pass, by enum relay_way */
    atomic_bool
        is_cut; /* close the server's side, and tell the client nothing */
    atomic_bool is_closing;
    int held_fd;
    int listener;
    uint16_t server_port;
    pthread_t thread;
};

void relay_open(struct relay *relay, uint16_t server_port);
void relay_close(struct relay *relay);

#endif
