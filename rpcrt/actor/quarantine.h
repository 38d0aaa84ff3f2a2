/*
 * Trials of messages that may have crashed a process. Functions need the system's
 * lock, unless they say otherwise.
 */
#ifndef RPCRT_ACTOR_QUARANTINE_H
#define RPCRT_ACTOR_QUARANTINE_H

#include "actor/mailbox.h"

/* The fewest deaths that prove a message guilty: it ran as an ordinary message,
 * with other suspects, and alone. */
#define RPCRT__DEATHS_MIN 3u

void rpcrt__quarantine_init(struct rpcrt_actors *actors);

/* Return true if the first message of a mailbox may run now. Otherwise the actor
 * is resumed later. */
bool rpcrt__quarantine_passes(struct rpcrt__live *live,
                              const struct rpcrt__message *message);

/* Note that the turn of a message that has passed begins. If it takes long, the
 * actor's deadline must call rpcrt__quarantine_leave(). */
void rpcrt__quarantine_begin_turn(struct rpcrt__live *live);

/* Note that a turn's function has returned. A message that runs alone now keeps
 * other suspects out, however slow the store is. [no lock] */
void rpcrt__quarantine_begin_commit(struct rpcrt__live *live,
                                    const struct rpcrt__message *message);

/* Take back the count of a turn that has ended without consuming `message`. If
 * this returns true, the actor stays busy, and is resumed later. */
bool rpcrt__quarantine_refund(struct rpcrt__live *live,
                              struct rpcrt__message *message);

/* Remove the mark or count that this process gave to the next message of an actor
 * that moves, so that a handover isn't taken for a crash. */
void rpcrt__quarantine_acquit(const struct rpcrt__live *live);

/* Stop keeping other suspects out, if the actor does. */
void rpcrt__quarantine_leave(struct rpcrt__live *live);

#endif
