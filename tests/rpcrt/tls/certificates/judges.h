/*
 * The three judges of a chain: an rpcrt client, an rpcrt server, and the oracle
 * `openssl verify`.
 */
#ifndef TESTS_CERTIFICATES_JUDGES_H
#define TESTS_CERTIFICATES_JUDGES_H

#include "rpcrt/tls/certificates/pki.h"

enum transport { NATIVE, HTTP };

struct outcome {
    bool accepted;
    bool resumed; /* the last connection resumed a session */
    char
        message[2048]; /* the call's message, the server's log, or the output */
};

/* Call the peer from a client that has the row's ca_file. */
struct outcome judge_as_client(struct pki *pki, enum transport transport);

/* Have the peer call a server that has the row's ca_file. */
struct outcome judge_as_server(struct pki *pki, enum transport transport);

/* Ask `openssl verify` what a client or a server should decide. */
struct outcome ask_oracle(const struct pki *pki, bool as_client);

#endif
