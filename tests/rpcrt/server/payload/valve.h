/*
 * A relay on loopback that stops reading after a given number of bytes, so that
 * the sender's socket fills. It serves one connection at a time.
 */
#ifndef TESTS_PAYLOAD_VALVE_H
#define TESTS_PAYLOAD_VALVE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum valve_way { TO_SERVER, TO_CLIENT };

struct valve {
    int listener;
    uint16_t port;
    uint16_t server_port;
    pthread_t thread;
    int from[2];            /* the socket that each direction reads */
    atomic_llong budget[2]; /* bytes that may still pass */
    atomic_uint stalled;    /* 1 once a budget is used up */
    atomic_bool cuts;
};

void valve_open(struct valve *valve, uint16_t server_port);
void valve_close(struct valve *valve);

/* Let about `size` more bytes pass in one direction. */
void valve_limit(struct valve *valve, enum valve_way way, long long size);
void valve_release(struct valve *valve);

/* Close the stalled connection, and lift the limits for the next one. */
void valve_cut(struct valve *valve);

/* Set an option on the client's and the server's socket, in this process. */
void valve_set_option(const struct valve *valve, int level, int name,
                      int value);

#endif
