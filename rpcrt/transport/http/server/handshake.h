/*
 * TLS handshakes of the port's clients. They run on the threads of the server's
 * queue (transport/handshakes.h), and a loop gets the connection afterwards.
 */
#ifndef RPCRT_TRANSPORT_HTTP_SERVER_HANDSHAKE_H
#define RPCRT_TRANSPORT_HTTP_SERVER_HANDSHAKE_H

#include "transport/http/server/http_port.h"

/* Fill listener->handshaker. */
void http_handshaker_init(struct http_listener *listener);

#endif
