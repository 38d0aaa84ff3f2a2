/*
 * Start kvd, paymentd or petstored as a process. service_fixture.h starts the
 * same services in the test's process. They read these files from one folder:
 *
 *   kvd        kv-tokens
 *   paymentd   kv-payment (its token for the store), tokens, secrets
 *   petstored  kv-petstore, merchant (its token for payments), staff
 */
#ifndef TESTS_SUPPORT_DAEMON_FIXTURE_H
#define TESTS_SUPPORT_DAEMON_FIXTURE_H

#include "support/daemon.h"

/* How to start one daemon. */
struct daemon_fixture {
    const char *folder;  /* has the files */
    const char *kv;      /* the store's address, for the other two */
    const char *payment; /* paymentd's address, for the shop */
    const char *log;     /* a file for its standard error; may be NULL */
    /* Filled in by daemon_fixture_flag(): */
    const char *words[48];
    char values[48][DAEMON_ADDRESS_SIZE];
    size_t n_words;
};

/* Add a flag to the command line, with a value or without one. Each daemon
 * needs --listen. */
__attribute__((format(printf, 3, 4))) void
daemon_fixture_flag(struct daemon_fixture *fixture, const char *flag,
                    const char *format, ...);
void daemon_fixture_switch(struct daemon_fixture *fixture, const char *flag);

/* Start it and wait until it listens, or fail the test. The shop hashes
 * passwords cheaply. */
void daemon_fixture_kv(struct daemon_fixture *fixture,
                       struct daemon *ret_daemon);
void daemon_fixture_payment(struct daemon_fixture *fixture,
                            struct daemon *ret_daemon);
void daemon_fixture_shop(struct daemon_fixture *fixture,
                         struct daemon *ret_daemon);

#endif
