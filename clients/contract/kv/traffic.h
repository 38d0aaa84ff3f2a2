/*
 * Clients that read and raise one counter at every server, while a rule makes
 * servers fail. Any call may fail, but all replies must fit one history.
 */
#ifndef CLIENTS_CONTRACT_TRAFFIC_H
#define CLIENTS_CONTRACT_TRAFFIC_H

#include "contract/kv/failing.h"

/* Create the counter in this round's keys. The clients use spare calls. */
struct traffic *traffic_begin(struct faults *c);

/* Wait until the store works, start up to `n_calls` calls at running servers,
 * and check the replies that arrive meanwhile. The last calls stay in flight,
 * so that the next fault hits them. */
void traffic_run(struct traffic *traffic, unsigned n_calls);

/* Check the remaining replies, and the counter at every server. */
void traffic_end(struct traffic *traffic);

#endif
