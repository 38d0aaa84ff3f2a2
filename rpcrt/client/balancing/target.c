/*
 * Resolves a channel's address string to a list of servers. DNS names and files
 * expand to fixed addresses, whose syntax the transport checks.
 */
#define _GNU_SOURCE /* memrchr() */
#include "client/balancing/resolve.h"

#include "client/connections/transport.h"
#include "core/alloc.h"
#include "text/lines.h"
#include "text/scheme.h"
#include "net/names.h"
#include <errno.h>
#include <rpcrt/channel.h>
#include <stdio.h>
#include <string.h>

#define DNS "dns:///"
#define FILE_SCHEME "file://"
#define TLS_SCHEME "tls+tcp://"

/* -- server lists ---------------------------------------------------------- */

void
rpcrt__servers_init(struct rpcrt__servers *servers)
{
    *servers = (struct rpcrt__servers){.list = NULL};
}

void
rpcrt__servers_fini(struct rpcrt__servers *servers)
{
    rpcrt__free(servers->list);
}

/* Add a server unless its address is already listed. Both strings must fit
 * RPCRT_ADDRESS_SIZE. Fails beyond RPCRT_ENDPOINTS_MAX servers, or if out of
 * memory. */
static enum rpcrt_code
add(struct rpcrt__servers *servers, const char *address,
    const char *server_name, struct rpcrt__error *ret_error)
{
    struct rpcrt__server *server;

    for (size_t i = 0; i < servers->n; i++) {
        if (strcmp(servers->list[i].address, address) == 0) {
            return RPCRT_OK;
        }
    }
    if (servers->n == RPCRT_ENDPOINTS_MAX) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%s: more than %u addresses", address,
                                RPCRT_ENDPOINTS_MAX);
    }
    if (servers->n == servers->capacity) {
        size_t capacity = servers->capacity == 0 ? 1 : servers->capacity * 4;
        struct rpcrt__server *list =
            rpcrt__grow(servers->list, servers->n, capacity, sizeof list[0]);

        if (list == NULL) {
            return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                    "%s: no memory", address);
        }
        servers->list = list;
        servers->capacity = capacity;
    }
    server = &servers->list[servers->n++];
    (void)snprintf(server->address, sizeof server->address, "%s", address);
    (void)snprintf(server->server_name, sizeof server->server_name, "%s",
                   server_name);
    return RPCRT_OK;
}

/* -- comma-separated addresses --------------------------------------------- */

#define BLANKS " \t"

/* An iterator over a comma-separated list of addresses. It skips blanks around
 * the commas. */
struct walk {
    const char *at; /* the rest of the list; NULL at the end */
    char scheme[48];
    char item[RPCRT_ADDRESS_SIZE]; /* the current address, with its scheme */
};

/* Advance `walk->item` to the next address. An address without a scheme
 * inherits the previous one's. Returns INVALID_ARGUMENT if it is too long. */
static enum rpcrt_code
next_item(struct walk *walk, struct rpcrt__error *ret_error)
{
    const char *at = walk->at + strspn(walk->at, BLANKS);
    size_t size = strcspn(at, ",");
    const char *next = at[size] == ',' ? at + size + 1 : NULL;
    size_t scheme = rpcrt__scheme_size(at);
    int written;

    while (next != NULL && size > 0 && strchr(BLANKS, at[size - 1]) != NULL) {
        size--;
    }
    written = snprintf(walk->item, sizeof walk->item, "%s%.*s",
                       scheme > 0 ? "" : walk->scheme, (int)size, at);
    if (written < 0 || (size_t)written >= sizeof walk->item) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%.40s...: longer than %u bytes", at,
                                RPCRT_ADDRESS_SIZE - 1);
    }
    if (scheme > 0) {
        if (strncmp(at, DNS, strlen(DNS)) == 0) {
            scheme = strlen(DNS) + rpcrt__scheme_size(at + strlen(DNS));
        }
        (void)snprintf(walk->scheme, sizeof walk->scheme, "%.*s", (int)scheme,
                       at);
    }
    walk->at = next;
    return RPCRT_OK;
}

/* Convert a DNS target to the form that is dialed: "dns:///h:1" to "tcp://h:1"
 * (tls+tcp:// if `tls`), and "dns:///grpc://h:1" to "grpc://h:1". Returns false
 * if `item` isn't a DNS target. */
static bool
dialed_name(const char *item, bool tls, char ret_address[RPCRT_ADDRESS_SIZE])
{
    const char *name = item + strlen(DNS);

    if (strncmp(item, DNS, strlen(DNS)) != 0) {
        return false;
    }
    if (rpcrt__scheme_size(name) > 0) {
        memcpy(ret_address, name, strlen(name) + 1);
        return true;
    }
    (void)snprintf(ret_address, RPCRT_ADDRESS_SIZE, "%s%.*s",
                   tls ? TLS_SCHEME : "tcp://",
                   (int)(RPCRT_ADDRESS_SIZE - sizeof TLS_SCHEME), name);
    return true;
}

/* -- checking -------------------------------------------------------------- */

static const char *
file_path(const char *target)
{
    return strncmp(target, FILE_SCHEME, strlen(FILE_SCHEME)) == 0
               ? target + strlen(FILE_SCHEME)
               : NULL;
}

/* Accept a mistyped host in a list, because the channel can use the other servers. */
static enum rpcrt_code
check_server(const char *address, bool tls, bool is_listed,
             struct rpcrt__error *ret_error)
{
    const struct rpcrt__client_transport *transport;
    enum rpcrt_code code =
        rpcrt__transport_find(address, ret_error, &transport);

    if (code == RPCRT_OK) {
        code = transport->check(address, tls && rpcrt__address_is_tls(address),
                                ret_error);
    }
    return code == RPCRT_OK && !is_listed && transport->check_host != NULL
               ? transport->check_host(address, ret_error)
               : code;
}

bool
rpcrt__address_has_host(const char *address)
{
    return strncmp(address, "ipc:", 4) != 0 &&
           strncmp(address, "abstract:", 9) != 0 &&
           strncmp(address, "inproc:", 7) != 0 &&
           rpcrt__unix_name(address, NULL) == NULL;
}

/* Return true if a text looks like HOST:PORT. */
static bool
has_port(const char *text)
{
    const char *port = strrchr(text, ':');

    return port != NULL && port != text && port[1] != '\0' &&
           (text[0] == '[' || strchr(text, ':') == port) &&
           port[1 + strspn(port + 1, "0123456789")] == '\0';
}

/* Check the syntax of a target, or of one line of a server file. Unlike
 * rpcrt__target_check(), this accepts unused certificates, because another line
 * may need them. */
static enum rpcrt_code
check(const char *target, bool tls, bool is_listed,
      struct rpcrt__error *ret_error, enum rpcrt__target_kind *ret_kind)
{
    enum rpcrt__target_kind kind = RPCRT__TARGET_FIXED;
    struct walk walk = {.at = target};
    const char *path = file_path(target);

    if (path != NULL && path[0] != '/') {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%.200s: the path must begin with a slash",
                                target);
    }
    if (path != NULL) {
        *ret_kind = RPCRT__TARGET_FILE;
        return RPCRT_OK;
    }
    while (walk.at != NULL) {
        char address[RPCRT_ADDRESS_SIZE];
        const char *dialed = walk.item;
        enum rpcrt_code code = next_item(&walk, ret_error);

        if (code == RPCRT_OK && dialed_name(walk.item, tls, address)) {
            kind = RPCRT__TARGET_NAMES;
            dialed = address;
            if (!rpcrt__address_has_host(address)) {
                return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                        "%s: has no host to look up",
                                        walk.item);
            }
        }
        if (code == RPCRT_OK && rpcrt__scheme_size(dialed) == 0 &&
            has_port(dialed)) {
            code = rpcrt__error_set(
                ret_error, RPCRT_INVALID_ARGUMENT,
                "%s: did you mean %s://%s, or %s://%s for gRPC?", dialed,
                tls ? "tls+tcp" : "tcp", dialed, tls ? "grpcs" : "grpc",
                dialed);
        }
        if (code == RPCRT_OK) {
            code = check_server(dialed, tls, is_listed, ret_error);
        }
        if (code != RPCRT_OK) {
            return code;
        }
    }
    *ret_kind = kind;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__target_check(const char *target, bool tls,
                    struct rpcrt__error *ret_error,
                    enum rpcrt__target_kind *ret_kind)
{
    enum rpcrt_code code =
        check(target, tls, strchr(target, ',') != NULL, ret_error, ret_kind);

    if (code == RPCRT_OK && tls && !rpcrt_address_uses_tls(target)) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%.200s: certificates are given, but only "
                                "tls+tcp://, grpcs://, connects:// and "
                                "dns:/// use them",
                                target);
    }
    return code;
}

/* -- resolving ------------------------------------------------------------- */

struct finding {
    struct rpcrt__servers *servers;
    char scheme[48];
    char host[RPCRT_ADDRESS_SIZE];
    const char *port; /* with the path, if there is one */
    struct rpcrt__error *error;
};

/* Add one resolved address, such as "10.0.0.1" or "[::1]", to the server list.
 * Addresses beyond RPCRT_ENDPOINTS_MAX are ignored, because the name's owner
 * can't know that limit. */
static bool
on_address(void *arg, const char *host)
{
    struct finding *finding = arg;
    char address[RPCRT_ADDRESS_SIZE];
    int size = snprintf(address, sizeof address, "%s%s:%s", finding->scheme,
                        host, finding->port);

    if (size < 0 || (size_t)size >= sizeof address) {
        (void)rpcrt__error_set(finding->error, RPCRT_INVALID_ARGUMENT,
                               "%.40s...: longer than %u bytes", address,
                               RPCRT_ADDRESS_SIZE - 1);
        return false;
    }
    return finding->servers->n == RPCRT_ENDPOINTS_MAX ||
           add(finding->servers, address, finding->host, finding->error) ==
               RPCRT_OK;
}

/* Return the colon before the port in a checked "host:port/path". The host and the
 * path may have colons too. */
static const char *
port_colon(const char *authority)
{
    const char *first = strchr(authority, ':');

    return memrchr(first, ':', strcspn(first, "/"));
}

/* Add the servers that a name had in the previous result. */
static void
keep_previous(const struct finding *finding)
{
    const struct rpcrt__servers *previous = finding->servers->previous;
    size_t scheme = strlen(finding->scheme);

    for (size_t i = 0; previous != NULL && i < previous->n; i++) {
        const struct rpcrt__server *server = &previous->list[i];

        if (strcmp(server->server_name, finding->host) == 0 &&
            strncmp(server->address, finding->scheme, scheme) == 0 &&
            strcmp(port_colon(server->address + scheme) + 1, finding->port) ==
                0 &&
            finding->servers->n < RPCRT_ENDPOINTS_MAX) {
            (void)add(finding->servers, server->address, finding->host,
                      finding->error);
        }
    }
}

static bool
is_resolved_elsewhere(const struct finding *finding)
{
    char port[sizeof "65535"];

    (void)snprintf(port, sizeof port, "%.*s", (int)strcspn(finding->port, "/"),
                   finding->port);
    return finding->servers->dial != NULL &&
           rpcrt__dial_is_indirect(finding->servers->dial, finding->host, port);
}

static enum rpcrt_code
look_up(const char *item, bool tls, struct rpcrt__error *ret_error,
        struct rpcrt__servers *servers)
{
    struct finding finding = {.servers = servers, .error = ret_error};
    size_t scheme = rpcrt__scheme_size(item + strlen(DNS));
    const char *authority = item + strlen(DNS) + scheme;
    const char *colon = port_colon(authority);
    size_t size = (size_t)(colon - authority);
    size_t bracket = authority[0] == '[' ? 1 : 0;

    (void)snprintf(finding.scheme, sizeof finding.scheme, "%.*s",
                   scheme > 0 ? (int)scheme : (int)strlen(TLS_SCHEME),
                   scheme > 0 ? item + strlen(DNS)
                   : tls      ? TLS_SCHEME
                              : "tcp://");
    finding.port = colon + 1;
    memcpy(finding.host, authority + bracket, size - 2 * bracket);
    finding.host[size - 2 * bracket] = '\0';
    if (is_resolved_elsewhere(&finding)) {
        char name[RPCRT_ADDRESS_SIZE];

        (void)snprintf(name, sizeof name, "%.*s", (int)size, authority);
        ret_error->code = RPCRT_OK;
        (void)on_address(&finding, name);
    } else if (rpcrt__names_look_up(finding.host, on_address, &finding,
                                    ret_error) == RPCRT_UNAVAILABLE) {
        keep_previous(&finding);
    }
    return ret_error->code;
}

/* Resolve every address of a checked list. Only a lack of memory stops the other
 * addresses from being added. Returns the last error, or OK. */
static enum rpcrt_code
resolve_list(const char *list, bool tls, struct rpcrt__error *ret_error,
             struct rpcrt__servers *servers)
{
    struct walk walk = {.at = list};
    enum rpcrt_code code = RPCRT_OK;

    while (walk.at != NULL && next_item(&walk, ret_error) == RPCRT_OK) {
        struct rpcrt__error error;

        if ((strncmp(walk.item, DNS, strlen(DNS)) == 0
                 ? look_up(walk.item, tls, &error, servers)
                 : add(servers, walk.item, "", &error)) != RPCRT_OK) {
            *ret_error = error;
            code = error.code;
        }
        if (code == RPCRT_RESOURCE_EXHAUSTED) {
            servers->n = 0;
            break;
        }
    }
    return code;
}

static enum rpcrt_code
read_line(char *line, bool tls, struct rpcrt__error *ret_error,
          struct rpcrt__servers *servers)
{
    enum rpcrt__target_kind kind = RPCRT__TARGET_FIXED;
    enum rpcrt_code code;

    line[strcspn(line, "#")] = '\0';
    line = rpcrt__text_trim(line);
    if (line[0] == '\0') {
        return RPCRT_OK;
    }
    code = check(line, tls, true, ret_error, &kind);
    if (code == RPCRT_OK && kind == RPCRT__TARGET_FILE) {
        code = rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "a file can't be named in a file");
    }
    return code == RPCRT_OK ? resolve_list(line, tls, ret_error, servers)
                            : code;
}

/* Resolve each line. After any error but a failed lookup, the file may be half
 * written, so none of it is used. */
static enum rpcrt_code
read_lines(FILE *file, const char *path, bool tls,
           struct rpcrt__error *ret_error, struct rpcrt__servers *servers)
{
    struct rpcrt__lines lines = {.file = file};
    char line[2 * RPCRT_ADDRESS_SIZE];
    enum rpcrt_code result = RPCRT_OK;

    while (rpcrt__lines_next(&lines, line, sizeof line)) {
        struct rpcrt__error error;
        enum rpcrt_code code = read_line(line, tls, &error, servers);

        if (code == RPCRT_OK) {
            continue;
        }
        result = rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE, "%s:%u: %s",
                                  path, lines.number, error.text);
        if (code != RPCRT_UNAVAILABLE) {
            servers->n = 0;
            return result;
        }
    }
    if (lines.problem != NULL) {
        servers->n = 0;
        return rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE, "%s:%u: %s", path,
                                lines.number, lines.problem);
    }
    return result;
}

static enum rpcrt_code
resolve_file(const char *path, bool tls, struct rpcrt__error *ret_error,
             struct rpcrt__servers *servers)
{
    FILE *file = fopen(path, "re");
    enum rpcrt_code code;

    if (file == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE,
                                "%s: can't be read: %s", path, strerror(errno));
    }
    code = read_lines(file, path, tls, ret_error, servers);
    (void)fclose(file);
    if (code == RPCRT_OK && servers->n == 0) {
        code = rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE,
                                "%s: names no server", path);
    }
    return code;
}

enum rpcrt_code
rpcrt__target_resolve(const char *target, bool tls,
                      struct rpcrt__error *ret_error,
                      struct rpcrt__servers *servers)
{
    const char *path = file_path(target);

    return path != NULL ? resolve_file(path, tls, ret_error, servers)
                        : resolve_list(target, tls, ret_error, servers);
}
