/*
 * tls+tcp:// with OpenSSL as its engine. The contract of calls has the rules for certificates, with
 * every pair of engines; these tests look at the links and at peers that are not ours.
 */
#include "rpcrt/native/transport/raw.h"
#include "rpcrt/native/transport/tls_pair.h"
#include "tls/openssl/bio.h"

#include <criterion/criterion.h>
#include <openssl/bio.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void
use_openssl(void)
{
    cr_assert_eq(rpcrt_tls_use_openssl(), RPCRT_OK);
}

TestSuite(tls_openssl, .init = use_openssl, .timeout = 60);

/* The sizes lie around those of a record, and of the buffers that records are read into. */
Test(tls_openssl, carries_all_sizes_and_names_the_client)
{
    static const size_t sizes[] = {0,     1,     4083,  4084,  4085,
                                   16384, 20467, 20468, 20469, 65536,
                                   67584, 90000, 262144};
    struct rpcrt_tls server_tls = tls_files("ca", "server");
    struct rpcrt_tls client_tls = tls_files("ca", "client");
    struct tls_client end;

    TLS_PAIR(pair, &server_tls);
    cr_assert_eq(tls_client_dial(&end, &pair, pair.address, &client_tls, NULL),
                 RPCRT_OK, "%s", end.error.text);
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        tls_client_echo(&end, &pair, (unsigned)i % 4, sizes[i]);
    }
    cr_expect_str_eq(pair.peer_name, "dev-client");
    tls_client_stop(&end);
    cr_expect_eq(pair.n_warnings, 0, "%s", pair.warning);
}

/* In TLS 1.3 the client sends its greeting before it hears of the rejection. A server that closed
 * with that greeting unread would reset the connection. */
Test(tls_openssl, waits_until_a_rejected_peer_has_its_alert)
{
    static const char bad_hello[] = "\x16\3\1\0\x08z\0\0\4zzzz";
    struct rpcrt_tls tls = tls_files(NULL, "server");
    uint8_t alert[7];
    int fd;

    TLS_PAIR(pair, &tls);
    fd = raw_connect(pair.address);
    raw_write(fd, bad_hello, sizeof bad_hello - 1);
    cr_assert(tls_pair_await(&pair, &pair.n_warnings, 1), "no warning");
    raw_read(fd, alert, sizeof alert);
    cr_expect_eq(alert[0], 21);
    cr_expect_eq(poll(&(struct pollfd){fd, POLLIN, 0}, 1, 50), 0,
                 "the server has closed first");
    (void)close(fd);
}

Test(tls_openssl, reports_strangers_but_no_probes)
{
    struct rpcrt_tls tls = tls_files(NULL, "server");
    int fd;

    TLS_PAIR(pair, &tls);
    fd = raw_connect(pair.address);
    raw_write(fd, "\x16\3\1\2", 4);
    (void)close(fd);
    cr_assert(tls_pair_await(&pair, &pair.n_warnings, 1), "no warning");
    cr_expect_eq(pair.cause, RPCRT__CAUSE_PEER_LEFT, "%s", pair.warning);
    for (unsigned i = 0; i < 30; i++) {
        (void)close(raw_connect(pair.address));
    }
    fd = raw_connect(pair.address);
    raw_write(fd, "GET / HTTP/1.1\r\n\r\n", 18);
    cr_assert(tls_pair_await(&pair, &pair.n_warnings, 2), "no warning");
    cr_expect_not_null(strstr(pair.warning, "it began with \"GET / HTTP/1.1"),
                       "%s", pair.warning);
    cr_expect_eq(pair.n_warnings, 2);
    (void)close(fd);
}

/* Run `openssl s_client` with more arguments, and look for words in its output. */
static void
expect_s_client(const struct tls_pair *pair, const char *arguments,
                const char *words)
{
    char command[1024];
    char output[8192];
    FILE *pipe;

    (void)snprintf(
        command, sizeof command,
        "echo | timeout 20 openssl s_client -connect %s -CAfile '%s' "
        "-no-CApath -no-CAstore %s 2>&1",
        strstr(pair->address, "://") + 3, tls_cert("ca.pem"), arguments);
    pipe = popen(command, "r");
    cr_assert_not_null(pipe);
    output[fread(output, 1, sizeof output - 1, pipe)] = '\0';
    (void)pclose(pipe);
    cr_expect_not_null(strstr(output, words), "%s: %s", arguments, output);
}

Test(tls_openssl, agrees_only_on_strong_ciphers_and_on_no_http)
{
    struct rpcrt_tls tls = tls_files(NULL, "server");

    TLS_PAIR(pair, &tls);
    expect_s_client(&pair, "", "New, TLSv1.3");
    expect_s_client(&pair, "-tls1_2 -cipher AES128+AESGCM:AES256+AESGCM",
                    "Cipher is ECDHE-ECDSA-AES128-GCM");
    expect_s_client(&pair, "-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA",
                    "alert handshake failure");
    expect_s_client(&pair, "-alpn h2", "No ALPN negotiated");
}

/* An mbedTLS server without TLS 1.3 sends no alert about the version. It has to start before the
 * engine changes, so this test has its own suite. */
Test(tls_engines, a_client_says_that_it_requires_1_3, .timeout = 60)
{
    struct rpcrt_tls server_tls = tls_files(NULL, "server");
    struct rpcrt_tls client_tls = tls_files("ca", NULL);
    char path[] = "/tmp/rpcrt-openssl-XXXXXX";
    int fd = mkstemp(path);
    struct tls_client end;
    enum rpcrt_code code;

    cr_assert(dprintf(fd,
                      "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\n"
                      "system_default = tls\n[tls]\nMinProtocol = TLSv1.3\n") >
                  0 &&
              close(fd) == 0 && setenv("OPENSSL_CONF", path, 1) == 0);
    TLS_PAIR(pair, &server_tls);
    use_openssl();
    code = tls_client_dial(&end, &pair, pair.address, &client_tls, NULL);
    (void)unlink(path);
    cr_assert_eq(code, tls_has_1_3() ? RPCRT_OK : RPCRT_UNAVAILABLE);
    cr_expect(code == RPCRT_OK ||
                  strstr(end.error.text, "openssl.cnf requires TLS 1.3") !=
                      NULL,
              "%s", end.error.text);
    tls_client_stop(&end);
}

Test(tls_openssl, knows_when_its_crl_expires)
{
    struct rpcrt_tls tls = tls_files("ca", "server");

    tls.crl_file = tls_cert("test/crl-expired.pem");
    TLS_PAIR(pair, &tls);
    cr_expect_eq(rpcrt__tls_identity_crl_ends_s(pair.server_tls), 1609459200);
}

static enum rpcrt__tls_step
write_nothing(struct rpcrt__tls_stream *stream, const uint8_t *bytes,
              size_t *size)
{
    (void)stream;
    (void)bytes;
    *size = 0;
    return RPCRT__TLS_FAILED;
}

/* If the write returned 0, OpenSSL 3.2 and later would report the record as sent. */
Test(tls_openssl, failed_write_is_an_error)
{
    struct rpcrt__tls_stream stream = {.write = write_nothing};
    BIO *bio = http_bio_of_stream(&stream);

    cr_assert_not_null(bio);
    cr_expect_lt(BIO_write(bio, "record", 6), 0);
    cr_expect_not(BIO_should_retry(bio));
    (void)BIO_free(bio);
}
