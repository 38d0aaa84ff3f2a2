/*
 * Split a collector's URL, and the address of a call's server.
 */
#include "otlp/exporter.h"

#include "core/ascii.h"
#include "core/utf8.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void
otlp_name_copy(const char *name, char ret_name[OTLP_NAME_SIZE])
{
    size_t length = rpcrt__utf8_valid_size((const uint8_t *)name,
                                           strnlen(name, OTLP_NAME_SIZE - 1));

    memcpy(ret_name, name, length);
    ret_name[length] = '\0';
}

/* Advance `*text` past `prefix`. Returns false if the text doesn't start with
 * it. */
static bool
skip(const char **text, const char *prefix)
{
    if (strncmp(*text, prefix, strlen(prefix)) != 0) {
        return false;
    }
    *text += strlen(prefix);
    return true;
}

static bool
is_path(const char *text)
{
    while (*text > ' ' && *text < 0x7f && *text != '#') {
        text++;
    }
    return *text == '\0';
}

/* Split "HOST", "HOST:PORT" or "[IPV6]:PORT", which ends at a slash or with the
 * text. Leaves *port alone if there is no port. Returns the end, or NULL if the
 * authority is malformed. */
static const char *
authority_split(const char *text, char ret_host[OTLP_NAME_SIZE], unsigned *port)
{
    size_t length = strcspn(text, "/");
    bool bracket = text[0] == '[';
    const char *host = text + bracket;
    const char *end = host;

    while (rpcrt__ascii_is_alnum(*end) ||
           (*end != '\0' && strchr(bracket ? ":." : "-._", *end) != NULL)) {
        end++;
    }
    if (length >= OTLP_NAME_SIZE || end == host || (bracket && *end != ']')) {
        return NULL;
    }
    memcpy(ret_host, host, (size_t)(end - host));
    ret_host[end - host] = '\0';
    end += bracket;
    if (*end == ':') {
        size_t n_digits = strspn(end + 1, "0123456789");
        unsigned long number = strtoul(end + 1, NULL, 10);

        if (number == 0 || number > UINT16_MAX) {
            return NULL;
        }
        *port = (unsigned)number;
        end += 1 + n_digits;
    }
    return end == text + length ? end : NULL;
}

const char *
otlp_url_parse(const char *text, struct otlp_url *ret_url)
{
    const char *path;
    unsigned port;

    *ret_url = (struct otlp_url){.path = "/"};
    ret_url->secure = text != NULL && skip(&text, "https://");
    if (text == NULL || (!ret_url->secure && !skip(&text, "http://"))) {
        return "the URL must begin with http:// or https://";
    }
    port = ret_url->secure ? 443 : 80;
    path = authority_split(text, ret_url->host, &port);
    if (path == NULL || !is_path(path) ||
        strlen(path) >= sizeof ret_url->path) {
        return "expected a URL like http://HOST:4318 or http://HOST:PORT/PATH";
    }
    memcpy(ret_url->authority, text, (size_t)(path - text));
    (void)snprintf(ret_url->port, sizeof ret_url->port, "%u",
                   (unsigned)(uint16_t)port);
    if (*path != '\0') {
        memcpy(ret_url->path, path, strlen(path) + 1);
    }
    return NULL;
}

bool
otlp_peer_split(const char *address, char ret_host[OTLP_NAME_SIZE],
                unsigned *ret_port)
{
    const char *rest = strstr(address, "://");
    const char *on_socket = strstr(address, "+unix");

    *ret_port = 0;
    /* A call that ended before a server was chosen has the channel's whole list
     * of servers as its address. */
    if (strchr(address, ',') != NULL) {
        return false;
    }
    if (on_socket != NULL && on_socket < address + strcspn(address, ":")) {
        address = on_socket + 1; /* as in "connect+unix:PATH" */
    }
    if (skip(&address, "ipc://") || skip(&address, "unix-abstract:") ||
        skip(&address, "unix://") || skip(&address, "unix:")) {
        otlp_name_copy(address, ret_host);
        return ret_host[0] != '\0';
    }
    if (skip(&address, "dns:///")) {
        return authority_split(address, ret_host, ret_port) != NULL;
    }
    return rest != NULL && !skip(&address, "inproc://") &&
           !skip(&address, "file://") &&
           authority_split(rest + 3, ret_host, ret_port) != NULL;
}
