/*
 * Handshakes that overlap don't share an RSA key, whose mutex they would wait for.
 */
#include "rpcrt/cores/rig.h"
#include "tls/mbedtls/internal.h"

#define CORES 4u

TestSuite(signers, .timeout = 180);

/* Return how many different signers twice as many handshakes as cores get. */
static unsigned
count_signers(const struct rpcrt_tls *tls, bool overlap)
{
    struct rpcrt__tls_signer *taken[2 * CORES];
    struct rpcrt__tls_identity *identity;
    struct rpcrt__error error;
    unsigned n = 0;

    machine_set_cores(CORES);
    cr_assert_eq(rpcrt__tls_identity_new(tls, true, &error, &identity),
                 RPCRT_OK, "%s", error.text);
    for (unsigned i = 0; i < 2 * CORES; i++) {
        unsigned first = 0;

        taken[i] = rpcrt__tls_signer_take(identity->certs);
        while (taken[first] != taken[i]) {
            first++;
        }
        n += first == i;
        if (!overlap) {
            rpcrt__tls_signer_release(identity->certs, taken[i]);
        }
    }
    rpcrt__tls_identity_free(identity);
    return n;
}

static struct rpcrt_tls
rsa_server(void)
{
    return (struct rpcrt_tls){.cert_file = bed_cert("test/rsa-server.pem"),
                              .key_file = bed_cert("test/rsa-server.key")};
}

Test(signers, an_rsa_key_is_copied_up_to_once_per_core)
{
    const struct rpcrt_tls tls = rsa_server();

    if (!RPCRT__TLS_THREAD_SAFE || MBEDTLS_VERSION_MAJOR >= 4) {
        cr_skip_test("this mbedTLS gains nothing from copies");
    }
    cr_assert_eq(count_signers(&tls, true), CORES);
    cr_assert_eq(count_signers(&tls, false), 1);
}

Test(signers, other_keys_are_not_copied)
{
    struct rpcrt_tls server;
    struct rpcrt_tls client;

    bed_tls(&server, &client);
    cr_assert_eq(count_signers(&server, true), 1);
}

Test(signers, a_crowd_connects_with_the_copies)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const struct rpcrt_tls tls = rsa_server();
    const struct rpcrt_tls trust = {.ca_file = bed_cert("ca.pem")};
    const struct rpcrt_channel_options options = {
        .tls = &trust, .connect_timeout_ms = BED_TIMEOUT_MS};
    struct rpcrt_channel *channels[4 * CORES];
    struct rpcrt_call *calls[4 * CORES];
    struct probe probe = {.next = NULL};

    machine_set_cores(CORES);
    SERVER_OF(server, bed_serve(&probe, "tls+tcp://127.0.0.1:0", &tls, NULL));
    for (unsigned i = 0; i < 4 * CORES; i++) {
        channels[i] = bed_channel(rpcrt_server_address(server, 0), &options);
        calls[i] = bed_call(channels[i], BED_TIMEOUT_MS);
    }
    for (unsigned i = 0; i < 4 * CORES; i++) {
        probe_echo_start(calls[i], &request, NULL, NULL);
    }
    for (unsigned i = 0; i < 4 * CORES; i++) {
        expect_ok(calls[i], rpcrt_call_wait(calls[i], RPCRT_FOREVER));
        rpcrt_call_free(calls[i]);
        rpcrt_channel_free(channels[i]);
    }
}
