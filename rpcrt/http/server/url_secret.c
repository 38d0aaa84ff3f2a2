/*
 * A port with a secret in its URLs: see rpcrt_http_set_secret().
 */
#include "http/server/exchange.h"

#include <string.h>

/* Return true if a path starts with "/SECRET/". The comparison takes the same
 * time however much of the secret matches. */
static bool
has_secret(const char *path, const char *secret)
{
    size_t size = strlen(secret);
    unsigned different = 0;

    if (strlen(path) < size + 2 || path[0] != '/' || path[size + 1] != '/') {
        return false;
    }
    for (size_t i = 0; i < size; i++) {
        different |= (unsigned char)path[i + 1] ^ (unsigned char)secret[i];
    }
    return different == 0;
}

static bool
reject(struct http_exchange *exchange, unsigned status, const char *text)
{
    exchange->ignored = true;
    return http_respond_plain(exchange, status, "text/plain; charset=utf-8",
                              text, strlen(text));
}

bool
http_secret_check(struct http_exchange *exchange, bool *ret_passed)
{
    const char *secret = exchange->conn->port->settings->secret;
    struct http_fields *request = &exchange->request;
    const char *origin = http_fields_get(request, "origin");

    *ret_passed = false;
    if (!http_host_is_listener(exchange)) {
        return reject(exchange, 421,
                      "Wrong host name: use the address that the program "
                      "printed.\n");
    }
    if (origin != NULL && !http_origin_is_listener(exchange, origin)) {
        return reject(exchange, 403,
                      "Pages of other origins may not use this server.\n");
    }
    if (!has_secret(http_fields_get(request, ":path"), secret)) {
        return reject(exchange, 403,
                      "Wrong or missing secret: use the address that the "
                      "program printed.\n");
    }
    for (size_t i = 0; !*ret_passed; i++) {
        if (strcmp(http_field_name(request, i), ":path") == 0) {
            uint32_t size = (uint32_t)strlen(secret) + 1;

            request->list[i].value += size;
            request->list[i].value_size -= size;
            *ret_passed = true;
        }
    }
    return true;
}
