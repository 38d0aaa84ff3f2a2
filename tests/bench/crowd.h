/*
 * Many clients, each with its own connection and one bidirectional stream.
 * crowd.py drives two programs with this command line, one for each library:
 *
 *   PROGRAM server SCHEME PORT CLIENTS CERTS
 *   PROGRAM client SCHEME PORT CLIENTS CERTS
 *
 * SCHEME is tcp, grpc, tls+tcp, grpcs, or openssl for tls+tcp:// with that engine instead of mbedTLS.
 * CERTS is a folder from certs.sh. Both print "ready", then read commands from
 * stdin, and exit at its end.
 *
 * A server answers each line with its open streams and its messages so far. A
 * client program takes "connect", "talk" and "rest".
 */
#ifndef BENCH_CROWD_H
#define BENCH_CROWD_H

#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CROWD_PAYLOAD_SIZE 64u

struct crowd_args {
    const char *scheme;
    bool tls;
    bool openssl;
    unsigned port; /* on 127.0.0.1 */
    unsigned n_clients;
    char ca_file[512];
    char cert_file[512];
    char key_file[512];
};

/* Any failure ends the program. */
struct crowd_library {
    /* Listen, and serve in the background. */
    void (*serve)(const struct crowd_args *args);
    /* Create the clients, without connecting. */
    void (*prepare)(const struct crowd_args *args);
    /* Open a client's stream and send one message. Do both again whenever the
     * stream ends. */
    void (*connect)(unsigned client);
    /* crowd_is_talking() has become true. While it is, a client sends its next
     * message as soon as it has the reply to the last one. */
    void (*talk)(unsigned client);
};

bool crowd_is_talking(void);

/** Count a message that the server has received. A stream is open from its
 * first message on; `is_open` is the stream's, and begins as false. */
void crowd_count_message(bool *is_open);

/** Count the end of a stream. */
void crowd_count_end(bool is_open);

/** Print the message and end the program. */
__attribute__((noreturn)) void crowd_fail(const char *message);

/** The main() of both programs. */
int crowd_main(int argc, char **argv, const struct crowd_library *library);

#ifdef __cplusplus
}
#endif

#endif
