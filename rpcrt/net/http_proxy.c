#define _GNU_SOURCE /* secure_getenv() */
#include "net/http_proxy.h"

#include "core/alloc.h"
#include "core/ascii.h"
#include "text/base64.h"
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define DIGITS "0123456789"
#define HOST_LETTERS                                                           \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS ".-_"
/* The limit on the head of the proxy's response, in bytes. */
#define HEAD_SIZE_MAX 65536u

/* -- the URL --------------------------------------------------------------- */

/* Encode "USER:PASSWORD", whose %XX are decoded first. Returns NULL, or the fault. */
static const char *
credentials_parse(const char *text, const char *end,
                  struct rpcrt__http_proxy *proxy)
{
    uint8_t plain[RPCRT__PROXY_CREDENTIALS_MAX] = "";
    bool has_colon = memchr(text, ':', (size_t)(end - text)) != NULL;
    size_t n = 0;

    for (; text < end && n < sizeof plain - 1; n++) {
        if (*text == '%' && strspn(text + 1, DIGITS "abcdefABCDEF") >= 2) {
            plain[n] =
                (uint8_t)strtoul((char[]){text[1], text[2], '\0'}, NULL, 16);
            text += 3;
        } else {
            plain[n] = (uint8_t)*text++;
        }
    }
    if (!has_colon) {
        plain[n++] = ':';
    }
    rpcrt__base64_encode(plain, n, (uint8_t *)proxy->credentials);
    explicit_bzero(plain, sizeof plain);
    return text < end ? "the user and the password are above 3,000 bytes"
                      : NULL;
}

/* Parse "HOST:PORT/", of which only the host is required. Returns false if it is
 * invalid. */
static bool
authority_parse(const char *text, struct rpcrt__http_proxy *proxy)
{
    bool v6 = text[0] == '[';
    size_t size =
        strspn(text + v6, v6 ? DIGITS "abcdefABCDEF:." : HOST_LETTERS);
    const char *rest = text + v6 + size;
    unsigned long port = 80;

    if (size == 0 || size >= sizeof proxy->host || (v6 && *rest++ != ']')) {
        return false;
    }
    if (rest[0] == ':') {
        size_t n_digits = strspn(rest + 1, DIGITS);

        port = n_digits > 0 && n_digits <= 5 ? strtoul(rest + 1, NULL, 10) : 0;
        rest += 1 + n_digits;
    }
    memcpy(proxy->host, text + v6, size);
    (void)snprintf(proxy->port, sizeof proxy->port, "%u", (uint16_t)port);
    (void)snprintf(proxy->name, sizeof proxy->name, "%.*s:%u",
                   (int)size + 2 * v6, text, (uint16_t)port);
    rest += rest[0] == '/';
    return port > 0 && port <= UINT16_MAX &&
           rest[strspn(rest, " \t\r\n")] == '\0';
}

/* Return NULL, or a description of the fault that doesn't quote the URL. */
static const char *
url_parse(const char *url, struct rpcrt__http_proxy *proxy)
{
    const char *start = url + strspn(url, " \t");
    size_t scheme = strspn(start, HOST_LETTERS "+");
    const char *at = strrchr(url, '@');
    const char *why = NULL;

    if (strncmp(start + scheme, "://", 3) == 0) {
        if (scheme != 4 || !rpcrt__ascii_same_n(start, "http", 4)) {
            return "only a proxy with http:// is supported, also for servers "
                   "with "
                   "TLS";
        }
        start += scheme + 3;
    }
    if (at != NULL) {
        why = credentials_parse(start, at, proxy);
        start = at + 1;
    }
    return why != NULL || authority_parse(start, proxy)
               ? why
               : "expected http://HOST:PORT or http://USER:PASSWORD@HOST:PORT";
}

/* Return a variable, or else its form in capitals, or "". */
static const char *
variable(const char *name, const char *capitals)
{
    const char *value = secure_getenv(name);

    if (value == NULL || value[0] == '\0') {
        value = secure_getenv(capitals);
    }
    return value != NULL ? value : "";
}

enum rpcrt_code
rpcrt__http_proxy_new(const char *option, struct rpcrt__error *ret_error,
                      struct rpcrt__http_proxy **ret_proxy)
{
    bool from_environment = option != NULL && strcmp(option, "env") == 0;
    const char *url =
        from_environment ? variable("https_proxy", "HTTPS_PROXY") : option;
    const char *no_proxy =
        from_environment ? variable("no_proxy", "NO_PROXY") : "";
    size_t size = strlen(no_proxy) + 1;
    struct rpcrt__http_proxy *proxy;
    const char *why;

    *ret_proxy = NULL;
    if (url == NULL || url[0] == '\0') {
        return RPCRT_OK;
    }
    proxy = rpcrt__calloc(1, sizeof *proxy + size);
    if (proxy == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "proxy: no memory");
    }
    proxy->from_environment = from_environment;
    memcpy(proxy->no_proxy, no_proxy, size);
    why = url_parse(url, proxy);
    if (why != NULL && !from_environment) {
        rpcrt__http_proxy_free(proxy);
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT, "proxy: %s",
                                why);
    }
    proxy->fault = why; /* The channel's servers may need no proxy. */
    *ret_proxy = proxy;
    return RPCRT_OK;
}

void
rpcrt__http_proxy_free(struct rpcrt__http_proxy *proxy)
{
    if (proxy != NULL) {
        explicit_bzero(proxy->credentials, sizeof proxy->credentials);
        rpcrt__free(proxy);
    }
}

/* -- exceptions ------------------------------------------------------------ */

/* Parse an IP address, and map IPv4 into IPv6. Returns the number of its own bits,
 * or 0 for a name. */
static unsigned
ip_parse(const char *text, uint8_t ret_ip[16])
{
    static const uint8_t mapped[16] = {[10] = 0xff, [11] = 0xff};

    memcpy(ret_ip, mapped, sizeof mapped);
    return inet_pton(AF_INET, text, ret_ip + 12) == 1 ? 32
           : inet_pton(AF_INET6, text, ret_ip) == 1   ? 128
                                                      : 0;
}

/* Return true if `host` is an IP address that has the first `bits` of `network`. */
static bool
is_in_network(const char *host, const char *network, unsigned long bits)
{
    uint8_t ip[16], base[16];
    unsigned size = ip_parse(network, base);

    if (size == 0 || ip_parse(host, ip) == 0) {
        return false;
    }
    bits = 128 - size + (bits < size ? bits : size);
    return memcmp(ip, base, bits / 8) == 0 &&
           (bits % 8 == 0 ||
            (ip[bits / 8] ^ base[bits / 8]) >> (8 - bits % 8) == 0);
}

static bool
is_in_domain(const char *host, const char *domain)
{
    size_t n = strlen(domain), size = strlen(host);

    size -= size > 0 && host[size - 1] == '.';
    return n > 0 && size >= n && (size == n || host[size - n - 1] == '.') &&
           rpcrt__ascii_same_n(host + size - n, domain, n);
}

/* Return true if an entry of no_proxy, which is overwritten, covers a server. */
static bool
entry_covers(char *entry, const char *host, const char *port)
{
    char *slash = strchr(entry, '/');
    char *colon = strrchr(entry, ':');

    if (slash != NULL) {
        *slash = '\0';
        return strspn(slash + 1, DIGITS) > 0 &&
               is_in_network(host, entry, strtoul(slash + 1, NULL, 10));
    }
    if (colon != NULL && (colon == strchr(entry, ':') || colon[-1] == ']')) {
        if (strcmp(colon + 1, port) != 0) {
            return false;
        }
        *colon = '\0';
    }
    entry[strcspn(entry, "]")] = '\0';
    return strcmp(entry, "*") == 0 ||
           is_in_network(host, entry + (entry[0] == '['), 128) ||
           is_in_domain(host, entry + strspn(entry, "*."));
}

/* Return true if a list like no_proxy covers a server. */
static bool
list_covers(const char *list, const char *host, const char *port)
{
    bool covers = false;

    while (!covers && list[0] != '\0') {
        size_t size = strcspn(list, ", \t\r\n");
        char entry[RPCRT_ADDRESS_SIZE];

        (void)snprintf(entry, sizeof entry, "%.*s", (int)size, list);
        covers = entry_covers(entry, host, port);
        list += size + (list[size] != '\0');
    }
    return covers;
}

bool
rpcrt__http_proxy_applies(const struct rpcrt__http_proxy *proxy,
                          const char *host, const char *port)
{
    return proxy != NULL &&
           !(proxy->from_environment &&
             (list_covers("localhost,127.0.0.0/8,::1", host, port) ||
              list_covers(proxy->no_proxy, host, port)));
}

/* -- the tunnel ------------------------------------------------------------ */

#define SILENT "no answer to CONNECT"
#define CLOSED "it closed the connection without an answer to CONNECT"
#define NOT_HTTP "its answer to CONNECT is not HTTP"

/* Wait for a socket after a failed send() or recv(). Returns NULL, or why it is no
 * use to try again. */
static const char *
await(int fd, short events, int stop)
{
    struct pollfd files[] = {{fd, events, 0}, {stop, POLLIN, 0}};

    if (errno != EAGAIN && errno != EINTR) {
        return CLOSED;
    }
    (void)poll(files, 2, -1);
    return files[1].revents != 0 ? SILENT : NULL;
}

/* Returns NULL, or the fault. */
static const char *
send_request(const struct rpcrt__http_proxy *proxy, int fd, const char *host,
             const char *port, int stop)
{
    char target[RPCRT_ADDRESS_SIZE + sizeof "[]:65535"];
    char request[sizeof proxy->credentials + 2 * sizeof target + 80];
    bool has_user = proxy->credentials[0] != '\0';
    const char *why = NULL;
    size_t size, n_sent = 0;

    (void)snprintf(target, sizeof target,
                   strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host, port);
    if (target[strspn(target, HOST_LETTERS "[:]")] != '\0') {
        return "the server's name has a character that CONNECT doesn't allow";
    }
    size = (size_t)snprintf(request, sizeof request,
                            "CONNECT %s HTTP/1.1\r\nHost: %s\r\n%s%s%s\r\n",
                            target, target,
                            has_user ? "Proxy-Authorization: Basic " : "",
                            proxy->credentials, has_user ? "\r\n" : "");
    while (why == NULL && n_sent < size) {
        ssize_t n = send(fd, request + n_sent, size - n_sent, MSG_NOSIGNAL);

        n_sent += n > 0 ? (size_t)n : 0;
        why = n < 0 ? await(fd, POLLOUT, stop) : NULL;
    }
    explicit_bzero(request, sizeof request);
    return why;
}

/* Read a response's head, and keep its first bytes. Take one byte at a time, because
 * the server's first bytes may follow at once. Returns NULL, or the fault. */
static const char *
read_head(int fd, int stop, size_t *n_left, char *ret_start, size_t start_size)
{
    const char *why = NULL;
    size_t n = 0;
    unsigned n_newlines = 0;

    while (why == NULL && n_newlines < 2) {
        char c = '\0';
        ssize_t got = recv(fd, &c, 1, 0);

        if (got <= 0) {
            why = got == 0 ? CLOSED : await(fd, POLLIN, stop);
            continue;
        }
        n_newlines = c == '\n' ? n_newlines + 1 : c == '\r' ? n_newlines : 0;
        if (n < start_size) {
            ret_start[n] = c;
        }
        if ((n < 5 && c != "HTTP/"[n]) || --*n_left == 0) {
            why = NOT_HTTP;
        }
        n++;
    }
    return why;
}

static const char *
status_hint(const struct rpcrt__http_proxy *proxy, unsigned long status)
{
    if (status == 407 || status == 401) {
        return proxy->credentials[0] != '\0'
                   ? ": it rejects the user or the password"
                   : ": it wants a user and a password";
    }
    return status == 403 || status == 405
               ? ": it may not allow this host or port"
           : status >= 500 ? ": it may not reach the server"
                           : "";
}

enum rpcrt_code
rpcrt__http_proxy_tunnel(const struct rpcrt__http_proxy *proxy, int fd,
                         const char *host, const char *port, int stop,
                         struct rpcrt__error *ret_why)
{
    const char *why = send_request(proxy, fd, host, port, stop);
    size_t n_left = HEAD_SIZE_MAX;
    unsigned long status = 100;

    while (why == NULL && status / 100 == 1) { /* the final response follows */
        char start[sizeof "HTTP/1.1 200"] = "";
        const char *digits = start + strlen("HTTP/1.1 ");

        why = read_head(fd, stop, &n_left, start, sizeof start - 1);
        status = strtoul(digits, NULL, 10);
        if (why == NULL && strspn(digits, DIGITS) != 3) {
            why = NOT_HTTP;
        }
    }
    if (why != NULL) {
        return rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE, "%s", why);
    }
    /* Leave out the proxy's own words, which might repeat the request. */
    return status / 100 == 2
               ? RPCRT_OK
               : rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE,
                                  "it refused CONNECT with status %lu%s",
                                  status, status_hint(proxy, status));
}
