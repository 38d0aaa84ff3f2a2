/*
 * TLS with peers that are not ours: OpenSSL's programs as client and server,
 * plain sockets that are silent, leave, or talk of something else.
 */
#include "rpcproxy/proxy.h"
#include "rpcrt/native/transport/raw.h"
#include "rpcrt/native/transport/tls_pair.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* -- OpenSSL as client ----------------------------------------------------- */

/* Connect by `openssl s_client`, which is given more arguments; what it says is
 * left in `output`. */
static void
openssl_client(const struct tls_pair *pair, const char *arguments, char *output,
               size_t size)
{
    char command[2048];
    FILE *pipe;
    size_t n;

    (void)snprintf(command, sizeof command,
                   "echo | timeout 20 openssl s_client -connect %s -CAfile '%s'"
                   " -verify_hostname localhost -brief %s 2>&1",
                   strstr(pair->address, "://") + 3, tls_cert("ca.pem"),
                   arguments);
    pipe = popen(command, "r");
    cr_assert_not_null(pipe);
    n = fread(output, 1, size - 1, pipe);
    output[n] = '\0';
    (void)pclose(pipe);
}

static void
openssl_client_refused(const char *arguments, const char *output_words,
                       const char *warning_words)
{
    struct rpcrt_tls tls = tls_files("ca", "server");
    char output[4096];

    TLS_PAIR(pair, &tls);
    openssl_client(&pair, arguments, output, sizeof output);
    cr_expect_not_null(strstr(output, output_words), "%s", output);
    cr_assert(tls_pair_await(&pair, &pair.n_warnings, 1), "no warning");
    cr_expect_not_null(strstr(pair.warning, warning_words), "%s", pair.warning);
}

static void
openssl_client_accepted(const char *arguments, const char *version,
                        const char *suite)
{
    struct rpcrt_tls tls = tls_files(NULL, "server");
    char output[4096];

    TLS_PAIR(pair, &tls);
    openssl_client(&pair, arguments, output, sizeof output);
    cr_expect_not_null(strstr(output, version), "%s", output);
    cr_expect_not_null(strstr(output, suite), "%s", output);
    cr_expect_not_null(strstr(output, "Verification: OK"), "%s", output);
}

/* The server prefers the cipher that is faster here, and must accept the other. */
Test(tls_peers, openssl_client_gets_tls_1_2_with_either_cipher, .timeout = 60)
{
    openssl_client_accepted("-tls1_2 -cipher AESGCM", "version: TLSv1.2",
                            "Ciphersuite: ECDHE-ECDSA-AES128-GCM");
    openssl_client_accepted("-tls1_2 -cipher CHACHA20", "version: TLSv1.2",
                            "Ciphersuite: ECDHE-ECDSA-CHACHA20");
}

/* The client's key share is for a curve that the server lacks, so it must send a second hello. */
Test(tls_peers, openssl_client_gets_tls_1_3_if_mbedtls_has_it, .timeout = 60)
{
    if (tls_has_1_3()) {
        openssl_client_accepted("-groups X448:P-256", "version: TLSv1.3",
                                "Ciphersuite: TLS_");
    } else {
        openssl_client_refused("-tls1_3", "alert handshake failure",
                               "no cipher suite of TLS 1.2 in common");
    }
}

Test(tls_peers, client_of_tls_1_1_only_is_refused, .timeout = 60)
{
    openssl_client_refused("-tls1_1 -cipher ALL:@SECLEVEL=0", "alert",
                           "the client does not offer TLS 1.2");
}

Test(tls_peers, cipher_without_forward_secrecy_is_refused, .timeout = 60)
{
    openssl_client_refused("-tls1_2 -cipher AES128-GCM-SHA256",
                           "alert handshake failure",
                           "no cipher suite of TLS 1.2");
}

Test(tls_peers, cipher_without_authentication_is_refused, .timeout = 60)
{
    openssl_client_refused("-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA",
                           "alert handshake failure",
                           "no cipher suite of TLS 1.2");
}

Test(tls_peers, certificate_for_the_other_role_is_refused, .timeout = 60)
{
    char arguments[1400];

    (void)snprintf(arguments, sizeof arguments, "-ign_eof -cert '%s' -key '%s'",
                   tls_cert("server.pem"), tls_cert("server.key"));
    openssl_client_refused(
        arguments, "alert unsupported certificate",
        "the client's certificate (kvd) is not made for a client");
}

/* -- OpenSSL as server ----------------------------------------------------- */

static void
openssl_server_refuses(const char *own, const char *arguments,
                       const char *words)
{
    struct rpcrt_tls files = tls_files("ca", own);
    struct rpcrt_tls client_tls = tls_files("ca", NULL);
    struct tls_pair pair;
    struct tls_client end;
    char command[2048];
    char line[256] = "";
    char address[64];
    pid_t server;
    FILE *pipe;

    (void)snprintf(command, sizeof command,
                   "echo $$; exec timeout 20 openssl s_server -accept "
                   "127.0.0.1:0 -cert '%s' -key '%s' -CAfile '%s' -www %s "
                   "2>/dev/null",
                   files.cert_file, files.key_file, files.ca_file, arguments);
    pipe = popen(command, "r");
    cr_assert_not_null(pipe);
    cr_assert_not_null(fgets(line, sizeof line, pipe));
    server = (pid_t)strtol(line, NULL, 10);
    cr_assert_gt(server, 1);
    while (strncmp(line, "ACCEPT ", 7) != 0) {
        cr_assert_not_null(fgets(line, sizeof line, pipe));
    }
    (void)snprintf(address, sizeof address, "tls+tcp://127.0.0.1:%ld",
                   strtol(strrchr(line, ':') + 1, NULL, 10));
    tls_pair_start(&pair, NULL);
    tls_client_dial_rejected(&end, &pair, address, &client_tls, NULL);
    cr_expect_not_null(strstr(end.error.text, words), "%s", end.error.text);
    tls_pair_stop(&pair);
    (void)kill(server, SIGTERM);
    (void)pclose(pipe);
}

Test(tls_peers, server_of_other_versions_is_understood, .timeout = 60)
{
    openssl_server_refuses(
        "server", tls_has_1_3() ? "-tls1_1 -cipher ALL:@SECLEVEL=0" : "-tls1_3",
        "the server ended the handshake: it does not accept TLS 1.2");
}

Test(tls_peers, server_with_a_client_certificate_is_refused, .timeout = 60)
{
    openssl_server_refuses(
        "client", "",
        "the server's certificate (dev-client) is not made for a server");
}

/* A client that offers TLS 1.3 offers PSS too. The server's refusal shows that the client has
 * accepted its signature. */
Test(tls_peers, tls_1_2_server_may_prefer_rsa_pss, .timeout = 60)
{
    openssl_server_refuses("test/rsa-server", "-tls1_2 -serverpref -Verify 1",
                           "the server asked for a client certificate");
}

Test(tls_peers, server_that_requires_a_certificate_is_understood, .timeout = 60)
{
    openssl_server_refuses("server", "-Verify 1 -verify_return_error",
                           "the server asked for a client certificate, and "
                           "none is configured (alert ");
}

/* -- servers that close without a word ------------------------------------- */

/* Dial a server through a proxy that closes the connection when so many bytes
 * of the client have come. */
static void
closed(const char *client, uint64_t bytes, const char *words)
{
    struct rpcrt_tls server_tls = tls_files("ca", "server");
    struct rpcrt_tls client_tls = tls_files("ca", client);
    struct proxy_options options = {.listen = "tcp://127.0.0.1:0",
                                    .plan.faults[PROXY_UP].close_after_bytes =
                                        bytes};
    char address[RPCRT_ADDRESS_SIZE];
    char target[RPCRT_ADDRESS_SIZE];
    struct proxy_error error;
    struct proxy *proxy;
    struct tls_client end;

    TLS_PAIR(pair, &server_tls);
    (void)snprintf(target, sizeof target, "%s", strchr(pair.address, '+') + 1);
    options.target = target;
    cr_assert_eq(proxy_start(&options, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    (void)snprintf(address, sizeof address, "tls+%s", proxy_address(proxy));
    tls_client_dial_rejected(&end, &pair, address, &client_tls, NULL);
    cr_expect_not_null(strstr(end.error.text, words), "%s", end.error.text);
    proxy_stop(proxy);
}

/* What the client knows is said then: more than a hello was sent, or less. */
Test(tls_peers, server_that_closes_in_the_handshake_is_suspected, .timeout = 60)
{
    closed("client", 1, "the server closed the connection in the handshake");
    closed("test/expired-client", 350,
           "the server closed the connection in the handshake; the client's "
           "certificate has expired on 2021-01-01");
    closed("test/other-client", 350,
           "in the handshake; it may have refused the client's certificate");
}

/* -- plain sockets --------------------------------------------------------- */

static void
says(const void *bytes, size_t size, const char *words)
{
    struct rpcrt_tls tls = tls_files(NULL, "server");
    int fd;

    TLS_PAIR(pair, &tls);
    fd = raw_connect(pair.address);
    raw_write(fd, bytes, size);
    if (words == NULL) {
        (void)close(fd);
    } else {
        cr_assert(tls_pair_await(&pair, &pair.n_warnings, 1), "no warning");
        cr_expect_not_null(strstr(pair.warning, words), "%s", pair.warning);
        (void)close(fd);
    }
}

Test(tls_peers, http_client_is_recognised, .timeout = 60)
{
    says("GET / HTTP/1.1\r\n\r\n", 18,
         "the client does not speak TLS: it began with "
         "\"GET / HTTP/1.1\\x0d\\x0a\"");
}

Test(tls_peers, bytes_without_sense_are_shown, .timeout = 60)
{
    says("\1\2\\\"\xff zzzzzzzzzzzzzzzzzzzzz", 27,
         "it began with \"\\x01\\x02\\x5c\\x22\\xff zz");
}

Test(tls_peers, record_without_sense_is_refused, .timeout = 60)
{
    /* The message's length is right: mbedTLS 3.6 and 4 would wait for further fragments. */
    says("\x16\3\1\0\x20z\0\0\034zzzzzzzzzzzzzzzzzzzzzzzzzzzzzzz", 40,
         "TLS handshake failed");
    says("\x17\3\3\xff\xff", 5, "TLS handshake failed");
}

Test(tls_peers, client_that_leaves_in_the_middle_is_told_of, .timeout = 60)
{
    struct rpcrt_tls tls = tls_files(NULL, "server");
    unsigned i;
    int fd;

    TLS_PAIR(pair, &tls);
    fd = raw_connect(pair.address);
    raw_write(fd, "\x16\3\1\2", 4);
    (void)close(fd);
    cr_assert(tls_pair_await(&pair, &pair.n_warnings, 1), "no warning");
    cr_expect_not_null(
        strstr(pair.warning, "the client left or stalled during the handshake"),
        "%s", pair.warning);
    /* One that says nothing may be a probe, and is not. */
    for (i = 0; i < 30; i++) {
        (void)close(raw_connect(pair.address));
    }
    fd = raw_connect(pair.address);
    raw_write(fd, "HELLO", 5);
    cr_assert(tls_pair_await(&pair, &pair.n_warnings, 2), "no warning");
    cr_expect_not_null(strstr(pair.warning, "HELLO"), "%s", pair.warning);
    cr_expect_eq(pair.n_warnings, 2);
    (void)close(fd);
}

/* A server may be freed while peers are in every state of a handshake. */
Test(tls_peers, server_is_freed_beside_handshakes, .timeout = 60)
{
    static const char *const starts[] = {"", "\x16\3\1", "GET / HTTP/1.1\r\n"};
    struct rpcrt_tls tls = tls_files("ca", "server");
    struct tls_pair pair;
    int fds[12];
    size_t i;
    unsigned round;

    for (round = 0; round < 10; round++) {
        tls_pair_start(&pair, &tls);
        for (i = 0; i < 12; i++) {
            fds[i] = raw_connect(pair.address);
            raw_write(fds[i], starts[i % 3], strlen(starts[i % 3]));
        }
        tls_pair_stop(&pair);
        for (i = 0; i < 12; i++) {
            (void)close(fds[i]);
        }
    }
}

/* A client has ten seconds for its first bytes. */
Test(tls_peers, silence_ends_after_ten_seconds, .timeout = 60)
{
    struct rpcrt_tls server_tls = tls_files(NULL, "server");
    int64_t begun;
    char byte;
    int silent;

    TLS_PAIR(pair, &server_tls);
    begun = raw_now_ms();
    silent = raw_connect(pair.address);
    (void)poll(&(struct pollfd){.fd = silent, .events = POLLIN}, 1, -1);
    cr_expect_eq(read(silent, &byte, 1), 0);
    cr_expect_geq(raw_now_ms() - begun, 9000);
    (void)close(silent);
}
