/*
 * Judge a row's chain, with rpcrt's public API and with `openssl verify`.
 */
#include "rpcrt/tls/certificates/judges.h"

#include "rpcrt/tls/certificates/peer.h"
#include "support/probe.h"
#include <rpcrt/http.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

/* -- the clock ------------------------------------------------------------- */

static atomic_int clock_ahead_s;

/* Replace the C library's clock, from which both TLS libraries take the date,
 * so that a certificate expires without a wait. */
__attribute__((visibility("default"))) time_t
time(time_t *timer)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    now.tv_sec += clock_ahead_s;
    if (timer != NULL) {
        *timer = now.tv_sec;
    }
    return now.tv_sec;
}

/* -- both ends ------------------------------------------------------------- */

static const struct {
    const char *listen_plain;
    const char *listen_tls;
    const char *dial_plain;
    const char *dial_tls;
} schemes[] = {
    [NATIVE] = {"tcp://127.0.0.1:0", "tls+tcp://127.0.0.1:0", "tcp", "tls+tcp"},
    [HTTP] = {"http://127.0.0.1:0", "https://127.0.0.1:0", "grpc", "grpcs"}};

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
     Probe__V1__EchoReply *reply)
{
    (void)self, (void)ctx, (void)request, (void)reply;
    return RPCRT_OK;
}

static struct rpcrt_server *
make_server(enum transport transport,
            const struct rpcrt_server_options *options)
{
    static const struct probe_service service = {.echo = echo};
    struct rpcrt_server *server = bed_server(options);

    cr_assert(
        probe_serve(server, &service, NULL) == RPCRT_OK &&
        (transport == NATIVE || (rpcrt_http_enable(server, NULL) == RPCRT_OK &&
                                 rpcrt_http_enable_clients() == RPCRT_OK)));
    return server;
}

static struct outcome
rejection(const char *message)
{
    struct outcome outcome = {.accepted = false};

    (void)snprintf(outcome.message, sizeof outcome.message, "%s", message);
    return outcome;
}

static struct outcome
make_call(struct rpcrt_channel *channel)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    CALL(call, channel);
    return probe_echo(call, &request, &reply) == RPCRT_OK
               ? (struct outcome){.accepted = true}
               : rejection(rpcrt_call_message(call));
}

/* -- a second connection --------------------------------------------------- */

/* Go back to the time before the row's `then`. */
static void
rewind_row(struct pki *pki)
{
    clock_ahead_s = 0;
    if (row_is(pki->row, "then", "reload")) {
        pki_write_lists(pki, false);
    }
}

/* Let the row's `then` happen. Returns whether the judge has to reload. */
static bool
advance_row(struct pki *pki)
{
    if (row_is(pki->row, "then", "reload")) {
        pki_write_lists(pki, true);
        return true;
    }
    cr_assert(row_is(pki->row, "then", "later"), "then=later or then=reload");
    clock_ahead_s = PKI_LATER_S;
    return false;
}

/* Call on a new connection. A call can fail because the old one has closed, so
 * repeat it until the peer has seen the new one close too. */
static struct outcome
call_again(struct rpcrt_channel *channel, struct peer *peer)
{
    peer_disconnect(peer);
    for (;; bed_sleep_ms(1)) {
        bool is_final = peer->n_closed > 0;
        struct outcome outcome = make_call(channel);

        if (outcome.accepted || is_final) {
            outcome.resumed = peer->resumed;
            return outcome;
        }
    }
}

/* -- the client ------------------------------------------------------------ */

struct outcome
judge_as_client(struct pki *pki, enum transport transport)
{
    bool has_own = row_get(pki->row, "", "own") != NULL;
    const struct rpcrt_tls tls = {.ca_file = pki->ca_file,
                                  .crl_file =
                                      pki->has_lists ? pki->crl_file : NULL,
                                  .cert_file = has_own ? pki->cert_file : NULL,
                                  .key_file = has_own ? pki->key_file : NULL,
                                  .server_name = row_get(pki->row, "", "host")};
    const struct rpcrt_channel_options options = {.tls = &tls,
                                                  .connect_timeout_ms =
                                                      BED_TIMEOUT_MS,
                                                  .authority = "localhost"};
    struct outcome outcome;
    char address[64];

    rewind_row(pki);
    SERVER_OF(server, make_server(transport, NULL));
    cr_assert_eq(
        rpcrt_server_listen(server, schemes[transport].listen_plain, NULL),
        RPCRT_OK);
    PEER(peer, pki, PEER_SERVER, rpcrt_server_address(server, 0));
    (void)snprintf(address, sizeof address, "%s://127.0.0.1:%u",
                   schemes[transport].dial_tls, peer.port);
    CHANNEL_OF(channel, NULL);
    if (rpcrt_channel_new(address, &options, &channel) != RPCRT_OK) {
        return rejection(rpcrt_last_error());
    }
    outcome = make_call(channel);
    if (row_get(pki->row, "", "then") == NULL) {
        return outcome;
    }
    cr_assert(outcome.accepted, "the first call: %s", outcome.message);
    if (advance_row(pki)) {
        cr_assert_eq(rpcrt_channel_reload_tls(channel), RPCRT_OK);
    }
    return call_again(channel, &peer);
}

/* -- the server ------------------------------------------------------------ */

/* The first failed handshake that a server logs. */
struct log {
    atomic_flag is_taken;
    atomic_uint n_lines;
    char line[1024];
};

static void
take_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    struct log *log = arg;

    (void)level;
    if (strstr(line, "handshake") != NULL &&
        !atomic_flag_test_and_set(&log->is_taken)) {
        (void)snprintf(log->line, sizeof log->line, "%s", line);
        log->n_lines = 1;
    }
}

struct outcome
judge_as_server(struct pki *pki, enum transport transport)
{
    const struct rpcrt_tls tls = {
        .ca_file = pki->ca_file,
        .crl_file = pki->has_lists ? pki->crl_file : NULL,
        .cert_file = pki->cert_file,
        .key_file = pki->key_file,
        .client_cert_optional = row_is(pki->row, "optional", "yes")};
    const struct rpcrt_channel_options options = {.connect_timeout_ms =
                                                      BED_TIMEOUT_MS};
    struct log log = {.is_taken = ATOMIC_FLAG_INIT};
    struct outcome outcome;
    char address[64];

    rewind_row(pki);
    SERVER_OF(server,
              make_server(transport, &(struct rpcrt_server_options){
                                         .log = take_line, .log_arg = &log}));
    if (rpcrt_server_listen(server, schemes[transport].listen_tls, &tls) !=
        RPCRT_OK) {
        return rejection(rpcrt_last_error());
    }
    PEER(peer, pki, PEER_CLIENT, rpcrt_server_address(server, 0));
    (void)snprintf(address, sizeof address, "%s://127.0.0.1:%u",
                   schemes[transport].dial_plain, peer.port);
    CHANNEL(channel, address, &options);
    outcome = make_call(channel);
    if (row_get(pki->row, "", "then") != NULL) {
        cr_assert(outcome.accepted, "the first call: %s", log.line);
        if (advance_row(pki)) {
            cr_assert_eq(rpcrt_server_reload_tls(server), RPCRT_OK);
        }
        outcome = call_again(channel, &peer);
    }
    if (outcome.accepted) {
        return outcome;
    }
    bed_await(&log.n_lines, 1);
    return rejection(log.line);
}

/* -- the oracle ------------------------------------------------------------ */

/* Return the options for revocation and for the end of the chain. A certificate
 * in ca_file is trusted itself, but revocation is checked up to the root. */
static const char *
chain_options(const struct pki *pki)
{
    if (!pki->has_lists) {
        return row_is(pki->row, "chain", "whole") ? "" : "-partial_chain";
    }
    return pki->trusts_a_root ? "-crl_check_all -CRLfile oracle-crl.pem"
                              : "-partial_chain -crl_check -CRLfile "
                                "oracle-crl.pem";
}

struct outcome
ask_oracle(const struct pki *pki, bool as_client)
{
    const char *host = row_get(pki->row, "", "host");
    bool is_address =
        host[strspn(host, "0123456789.")] == '\0' || strchr(host, ':') != NULL;
    long long later_s = row_is(pki->row, "then", "later") ? PKI_LATER_S : 0;
    struct outcome outcome = {.accepted = false};
    char purpose[160] = "sslclient";
    char command[512];
    FILE *output;

    if (as_client) {
        (void)snprintf(purpose, sizeof purpose, "sslserver -verify_%s '%s'",
                       is_address ? "ip" : "hostname", host);
    }
    (void)snprintf(command, sizeof command,
                   "cd %s && exec openssl verify -auth_level 2 -attime %lld %s "
                   "-purpose %s -trusted ca.pem -untrusted chain.pem chain.pem "
                   "2>&1",
                   pki->folder, time(NULL) - clock_ahead_s + later_s,
                   chain_options(pki), purpose);
    output = popen(command, "r");
    cr_assert_not_null(output);
    outcome.message[fread(outcome.message, 1, sizeof outcome.message - 1,
                          output)] = '\0';
    outcome.accepted = pclose(output) == 0;
    return outcome;
}
