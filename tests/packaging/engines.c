/*
 * Takes the steps that its arguments name, for engines.sh:
 *   listen   print the engine of a new listener. Only OpenSSL reads own.pem, which has an Ed25519 key.
 *   load     create a gRPC channel, which loads librpcrt-http
 *   mbedtls  choose that engine
 *   openssl  choose that engine. Only with WITH_HTTP does the program call librpcrt-http.
 */
#include <err.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

static void
must(enum rpcrt_code code)
{
    if (code != RPCRT_OK) {
        errx(1, "%s", rpcrt_last_error());
    }
}

static void
print_engine(void)
{
    const struct rpcrt_tls tls = {.cert_file = "own.pem",
                                  .key_file = "own.key"};
    struct rpcrt_server *server;

    must(rpcrt_server_new(NULL, &server));
    if (rpcrt_server_listen(server, "tls+tcp://127.0.0.1:0", &tls) ==
        RPCRT_OK) {
        (void)puts("openssl");
    } else if (strstr(rpcrt_last_error(), "this kind of key") != NULL) {
        (void)puts("mbedtls");
    } else {
        errx(1, "%s", rpcrt_last_error());
    }
    rpcrt_server_free(server);
}

int
main(int argc, char **argv)
{
    struct rpcrt_channel *channel;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "listen") == 0) {
            print_engine();
        } else if (strcmp(argv[i], "load") == 0) {
            must(rpcrt_channel_new("unix:missing.socket", NULL, &channel));
            rpcrt_channel_free(channel);
        } else if (strcmp(argv[i], "mbedtls") == 0) {
            must(rpcrt_tls_use_mbedtls());
#ifdef WITH_HTTP
        } else if (strcmp(argv[i], "openssl") == 0) {
            must(rpcrt_tls_use_openssl());
#endif
        } else {
            errx(2, "%s: no such step", argv[i]);
        }
    }
    return 0;
}
