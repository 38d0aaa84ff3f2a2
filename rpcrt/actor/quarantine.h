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
                              struct rpcrt__message *message);

/* Note that the turn of a message that has passed begins. If it takes long, the
 * actor's deadline must call rpcrt__quarantine_let_others_in(). */
void rpcrt__quarantine_begin_turn(struct rpcrt__live *live);

/* Note that a turn's function has returned. A message that runs alone now keeps
 * other suspects out, however slow the store is. [no lock] */
void rpcrt__quarantine_begin_commit(struct rpcrt__live *live,
                                    const struct rpcrt__message *message);

/* Stop keeping other suspects out, although the actor's turn goes on. */
void rpcrt__quarantine_let_others_in(struct rpcrt__live *live);

/* Note that a turn has consumed its message, whose count then needs no refund. */
void rpcrt__quarantine_keep_count(struct rpcrt__live *live);

/* End an actor's trial, if it has one, and delete its count. */
void rpcrt__quarantine_leave(struct rpcrt__live *live);

/* Remove the mark that this process gave to the next message of an actor that
 * moves, so that a handover isn't taken for a crash. */
void rpcrt__quarantine_acquit(const struct rpcrt__live *live);

#endif
