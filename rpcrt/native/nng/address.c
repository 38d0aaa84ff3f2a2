/*
 * Parses and validates addresses, and formats the addresses of peers. The
 * syntax is stricter than nng's, which has more schemes and extras such as a
 * source address before a semicolon.
 */
#include "text/scheme.h"
#include "tls/tls.h"
#include "net/descriptor.h"
#include "native/nng/link_nng.h"
#include "net/sockets.h"
#include "text/phrases.h"
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

static const struct {
    enum rpcrt__scheme scheme;
    const char *prefix;
} schemes[] = {
    {RPCRT__INPROC, "inproc://"},       {RPCRT__IPC, "ipc://"},
    {RPCRT__ABSTRACT, "abstract://"},   {RPCRT__TCP, "tcp://"},
    {RPCRT__TLS_TCP, "tls+tcp://"},     {RPCRT__FD, "fd://"},
    {RPCRT__TLS_FD, "tls+fd://"},       {RPCRT__ADOPT, "adopt://"},
    {RPCRT__TLS_ADOPT, "tls+adopt://"},
};

static enum rpcrt_code
reject(struct rpcrt__error *ret_error, const char *text, const char *why)
{
    return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT, "%s: %s", text,
                            why);
}

/* Return true if `host` has only the characters of a host name or an IPv4
 * address, or of an IPv6 address if `v6` is set. */
static bool
host_is_valid(const char *host, bool v6)
{
    const char *letters = "abcdefghijklmnopqrstuvwxyz"
                          "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    if (v6) {
        /* A link-local address may name its interface after '%'. */
        size_t address = strspn(host, "0123456789abcdefABCDEF:.");
        if (host[address] == '%') {
            address++;
            address += strspn(host + address, letters);
        }
        return address > 0 && host[address] == '\0';
    }
    return host[0] != '\0' && host[strspn(host, letters)] == '\0';
}

static bool
port_parse(const char *text, unsigned *ret_port)
{
    unsigned port = 0;
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > 5 || text[digits] != '\0') {
        return false;
    }
    for (size_t i = 0; i < digits; i++) {
        port = port * 10 + (unsigned)(text[i] - '0');
    }
    if (port > 65535) {
        return false;
    }
    *ret_port = port;
    return true;
}

/* Parse "host:port" or "[v6]:port", whose length the caller has checked.
 * Returns NULL, or a message that describes the fault. */
static const char *
authority_parse(struct rpcrt__address *address, bool listening)
{
    const char *host = address->rest;
    const char *end = strrchr(host, ':');
    if (host[0] == '*') {
        return "to listen on every interface write 0.0.0.0 or [::]";
    }
    if (end == NULL || end == host) {
        return end == NULL ? "the port is missing" : "the host is missing";
    }
    if (!port_parse(end + 1, &address->port)) {
        return "the port must be a number from 0 to 65535, and the address "
               "must end there";
    }
    if (address->port == 0 && !listening) {
        return "port 0 can't be dialed";
    }
    address->host_v6 = host[0] == '[';
    if (address->host_v6) {
        host++;
        end--;
        if (*end != ']') {
            return "']' is missing";
        }
    }
    memcpy(address->host, host, (size_t)(end - host));
    address->host[end - host] = '\0';
    if (!host_is_valid(address->host, address->host_v6)) {
        return "the host is not valid; IPv6 addresses go in brackets";
    }
    return NULL;
}

static const char *
rest_parse(struct rpcrt__address *address, bool listening)
{
    size_t length = strlen(address->rest);
    switch (address->scheme) {
    case RPCRT__ADOPT:
    case RPCRT__TLS_ADOPT:
        return !listening
                   ? "is for servers; a channel has the option connect_socket"
               : length == 0 ? "the name is missing"
                             : NULL;
    case RPCRT__INPROC:
        if (length == 0) {
            return "the name is missing";
        }
        break;
    case RPCRT__IPC:
        return rpcrt__unix_check(address->rest, false);
    case RPCRT__ABSTRACT:
        /* '%' is the escape character in nng's URLs. */
        return strchr(address->rest, '%') != NULL
                   ? "the name may not have '%' in it"
                   : rpcrt__unix_check(address->rest, true);
    case RPCRT__TCP:
    case RPCRT__TLS_TCP:
        return authority_parse(address, listening);
    case RPCRT__FD:
    case RPCRT__TLS_FD:
        if (!listening) {
            return "a descriptor is for servers, to listen on";
        }
        address->fd = rpcrt__descriptor_number(address->rest);
        if (address->fd < 0) {
            return "expected the number of a descriptor, as in fd://3";
        }
        break;
    }
    return NULL;
}

enum rpcrt_code
rpcrt__address_parse(const char *text, bool listening,
                     struct rpcrt__error *ret_error,
                     struct rpcrt__address *ret_address)
{
    struct rpcrt__address address = {.rest = NULL, .fd = -1};
    const char *why;
    if (text == NULL || text[0] == '\0') {
        return reject(ret_error, "address", "is missing");
    }
    if (strlen(text) >= RPCRT_ADDRESS_SIZE) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%.40s...: longer than %u bytes", text,
                                RPCRT_ADDRESS_SIZE - 1);
    }
    for (const char *c = text; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ' || *c == '\x7f') {
            return reject(ret_error, "address",
                          "has a control character in it");
        }
    }
    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
        size_t prefix = strlen(schemes[i].prefix);
        if (strncmp(text, schemes[i].prefix, prefix) == 0) {
            address.scheme = schemes[i].scheme;
            address.rest = text + prefix;
        }
    }
    if (address.rest == NULL && text[0] == '/') {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%s: did you mean ipc://%s, or unix://%s for "
                                "gRPC?",
                                text, text, text);
    }
    if (address.rest == NULL) {
        return reject(ret_error, text,
                      listening
                          ? "begins with none of inproc:// ipc:// abstract:// "
                            "tcp:// tls+tcp:// http:// https:// unix: fd://"
                          : "begins with none of inproc:// ipc:// abstract:// "
                            "tcp:// tls+tcp:// grpc:// grpcs:// connect:// "
                            "connects:// http:// https:// unix:");
    }
    why = rest_parse(&address, listening);
    if (why != NULL) {
        return reject(ret_error, text, why);
    }
    *ret_address = address;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__address_check(const char *address, bool tls, bool listening,
                     struct rpcrt__error *ret_error)
{
    struct rpcrt__address parsed;
    bool secure;
    enum rpcrt_code code =
        rpcrt__address_parse(address, listening, ret_error, &parsed);
    if (code != RPCRT_OK) {
        return code;
    }
    secure = parsed.scheme == RPCRT__TLS_TCP ||
             parsed.scheme == RPCRT__TLS_FD ||
             parsed.scheme == RPCRT__TLS_ADOPT;
    if (secure && rpcrt__tls_missing != NULL) {
        return reject(ret_error, address, rpcrt__tls_missing);
    }
    if (secure && !tls) {
        return reject(ret_error, address,
                      listening ? "needs a certificate and its key"
                                : RPCRT__SAYS_NEEDS_CERTIFICATES
                          " of authorities to trust");
    }
    if (!secure && tls) {
        return reject(ret_error, address,
                      listening ? "certificates are given, but only tls+tcp:// "
                                  "and https:// use them"
                                : "certificates are given, but only "
                                  "tls+tcp://, grpcs:// and the like use them");
    }
    return RPCRT_OK;
}

bool
rpcrt__nng_address(const nng_sockaddr *address,
                   char ret_text[RPCRT__PEER_ADDRESS_SIZE])
{
    char host[INET6_ADDRSTRLEN];
    if (address->s_family == NNG_AF_INET &&
        inet_ntop(AF_INET, &address->s_in.sa_addr, host, sizeof(host)) !=
            NULL) {
        (void)snprintf(ret_text, RPCRT__PEER_ADDRESS_SIZE, "%s:%u", host,
                       (unsigned)ntohs(address->s_in.sa_port));
        return true;
    }
    if (address->s_family == NNG_AF_INET6 &&
        inet_ntop(AF_INET6, address->s_in6.sa_addr, host, sizeof(host)) !=
            NULL) {
        (void)snprintf(ret_text, RPCRT__PEER_ADDRESS_SIZE, "[%s]:%u", host,
                       (unsigned)ntohs(address->s_in6.sa_port));
        return true;
    }
    return false;
}

uint64_t
rpcrt__nng_moved(nng_pipe pipe)
{
    uint64_t moved;

    return nng_pipe_get_uint64(pipe, RPCRT__NNG_MOVED, &moved) == 0 ? moved : 0;
}

void
rpcrt__address_of_peer(nng_pipe pipe, const char *listener,
                       char ret_text[RPCRT_ADDRESS_SIZE])
{
    nng_sockaddr sa;
    char peer[RPCRT__PEER_ADDRESS_SIZE];
    const char *end = strstr(listener, "://");
    int scheme = end == NULL ? 0 : (int)(end - listener);
    memset(&sa, 0, sizeof(sa));
    /* An adopted socket may end at a tunnel on this machine, so its own address
     * would mislead. */
    if (rpcrt__adopt_name(listener) != NULL) {
        (void)snprintf(ret_text, RPCRT_ADDRESS_SIZE, "%s", listener);
        return;
    }
    if (nng_pipe_get_addr(pipe, NNG_OPT_REMADDR, &sa) == 0 &&
        rpcrt__nng_address(&sa, peer)) {
        (void)snprintf(ret_text, RPCRT_ADDRESS_SIZE, "%.*s://%s", scheme,
                       listener, peer);
        return;
    }
    /* Unix and in-process peers have no address of their own, and the address
     * of a TCP peer that has disconnected is unknown. */
    if (strncmp(listener, "inproc", 6) == 0 ||
        strncmp(listener, "ipc", 3) == 0 ||
        strncmp(listener, "abstract", 8) == 0) {
        (void)snprintf(ret_text, RPCRT_ADDRESS_SIZE, "%s", listener);
    } else {
        (void)snprintf(ret_text, RPCRT_ADDRESS_SIZE, "%.*s://?", scheme,
                       listener);
    }
}
