/*
 * Closes the connections of clients whose certificates were revoked after their handshakes.
 *
 * A reload replaces the lists, and then checks the sessions in server->certified. A new session
 * joins server->certified, and then checks itself. So however the two overlap, one of them sees
 * both the session and the new lists.
 */
#include "server/sessions/session.h"

#include <stdio.h>

void
rpcrt__session_check_revoked(struct rpcrt__session *session)
{
    const struct rpcrt__certificate *certificate = session->certificate;
    char logged[RPCRT_TEXT_SIZE];

    if (certificate == NULL ||
        !session->port->transport->identity_revokes(certificate->identity,
                                                    &certificate->serials)) {
        return;
    }
    (void)snprintf(logged, sizeof logged,
                   "the client's certificate (%s), or an authority above it, "
                   "is revoked",
                   certificate->name != NULL ? certificate->name : "no name");
    atomic_store(&session->revoked, true);
    rpcrt__session_expel(session, RPCRT__REVOKED("client"), logged);
}

/* Every native request needs the server's lock, so we hold it only to pick the
 * next session. */
void
rpcrt__sessions_check_revoked(struct rpcrt_server *server)
{
    struct rpcrt__session *session;

    pthread_mutex_lock(&server->lock);
    rpcrt__list_move(&server->certified, &server->unchecked);
    while ((session = RPCRT__TAKE(struct rpcrt__session, certified,
                                  &server->unchecked)) != NULL) {
        rpcrt__list_append(&server->certified, &session->certified);
        rpcrt__session_ref(session);
        pthread_mutex_unlock(&server->lock);
        rpcrt__session_check_revoked(session);
        rpcrt__session_unref(session);
        pthread_mutex_lock(&server->lock);
    }
    pthread_mutex_unlock(&server->lock);
}
