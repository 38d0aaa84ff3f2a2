/*
 * An HTTP proxy's URL, no_proxy, and the proxy's response to CONNECT. The input has
 * them in that order, and a 0 between them.
 */
#include "fuzz/text.h"
#include "net/http_proxy.h"

#include <sys/socket.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* What a socket's buffer certainly takes. */
#define RESPONSE_SIZE_MAX 4096u

/* Take a text and its 0 from the input, and set a variable to it. */
static void
take_variable(const char *name, const uint8_t **data, size_t *size)
{
    char *text = fuzz_text(*data, *size);
    size_t taken = strlen(text) + (strlen(text) < *size);

    (void)setenv(name, text, 1);
    *data += taken;
    *size -= taken;
    free(text);
}

/* Only a status of 2xx opens a tunnel. */
static void
check_response(const struct rpcrt__http_proxy *proxy, const uint8_t *data,
               size_t size)
{
    struct rpcrt__error why;
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) != 0 ||
        send(ends[0], data, size, 0) != (ssize_t)size ||
        shutdown(ends[0], SHUT_WR) != 0) {
        abort();
    }
    if (rpcrt__http_proxy_tunnel(proxy, ends[1], "shop.example", "443", -1,
                                 &why) == RPCRT_OK &&
        (size < strlen("HTTP/1.1 200") || (data[9] != '1' && data[9] != '2'))) {
        abort();
    }
    (void)close(ends[0]);
    (void)close(ends[1]);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rpcrt__http_proxy *proxy;
    struct rpcrt__error error;

    take_variable("https_proxy", &data, &size);
    take_variable("no_proxy", &data, &size);
    if (rpcrt__http_proxy_new("env", &error, &proxy) != RPCRT_OK ||
        proxy == NULL) {
        return 0;
    }
    (void)rpcrt__http_proxy_applies(proxy, "shop.example", "443");
    (void)rpcrt__http_proxy_applies(proxy, "10.1.2.3", "443");
    if (rpcrt__http_proxy_applies(proxy, "127.0.0.1", "443") ||
        strpbrk(proxy->name, "@ \r\n") != NULL) {
        abort();
    }
    check_response(proxy, data,
                   size < RESPONSE_SIZE_MAX ? size : RESPONSE_SIZE_MAX);
    rpcrt__http_proxy_free(proxy);
    return 0;
}
