/*
 * Finds the scheme of an address. Most schemes end in "://", but gRPC's
 * spellings for Unix sockets don't need the slashes.
 */
#ifndef RPCRT_TEXT_SCHEME_H
#define RPCRT_TEXT_SCHEME_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

/* Return the text after `prefix`, or all of it if it has no such prefix. */
static inline const char *
rpcrt__skip_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix)
                                                      : text;
}

/* Return the path in "unix:PATH" or "unix:///PATH", or the name in
 * "unix-abstract:NAME". "connect+", "connect+proto+h2+" and so on may come
 * first. Return NULL for other addresses, including "unix:7000", which is a
 * host and a port. ret_abstract may be NULL. */
static inline const char *
rpcrt__unix_name(const char *address, bool *ret_abstract)
{
    const char *scheme = rpcrt__skip_prefix(address, "connect+");
    const char *name;
    size_t digits;
    bool abstract;

    if (scheme != address) {
        scheme =
            rpcrt__skip_prefix(rpcrt__skip_prefix(scheme, "proto+"), "h2+");
    }
    name = rpcrt__skip_prefix(scheme, "unix-abstract:");
    abstract = name != scheme;
    name = abstract ? name : rpcrt__skip_prefix(scheme, "unix:");
    digits = strspn(name, "0123456789");
    if (name == scheme ||
        (!abstract && digits > 0 && digits == strcspn(name, ", \t"))) {
        return NULL;
    }
    if (ret_abstract != NULL) {
        *ret_abstract = abstract;
    }
    return strncmp(name, "///", 3) == 0 ? name + 2 : name;
}

/* Return the path of the socket file in an "ipc://" or "unix:" address, or NULL
 * for other addresses. */
static inline const char *
rpcrt__socket_file_path(const char *address)
{
    bool abstract = false;
    const char *name = rpcrt__unix_name(address, &abstract);

    if (strncmp(address, "ipc://", 6) == 0) {
        return address + 6;
    }
    return abstract ? NULL : name;
}

/* Return the name in "adopt://NAME", "tls+adopt://NAME" and so on, or NULL for other
 * addresses. */
static inline const char *
rpcrt__adopt_name(const char *address)
{
    const char *scheme = address + strcspn(address, "+:");
    const char *name;

    scheme = scheme[0] == '+' ? scheme + 1 : address;
    name = rpcrt__skip_prefix(scheme, "adopt://");
    return name != scheme ? name : NULL;
}

/* Return true if the program has declared the connections that it adopts at this
 * address to be local. */
static inline bool
rpcrt__adopts_local(const char *address)
{
    const char *name = rpcrt__adopt_name(address);

    return name != NULL && strcmp(name, "local") == 0;
}

/* Return the length of the scheme, such as "grpc://" or "unix:", of the first
 * address in a comma-separated list. Return 0 if that address has none. */
static inline size_t
rpcrt__scheme_size(const char *list)
{
    const char *name = rpcrt__unix_name(list, NULL);
    const char *mark = strstr(list, "://");

    if (name != NULL) {
        return (size_t)(name - list);
    }
    return mark != NULL && mark < list + strcspn(list, ",")
               ? (size_t)(mark + 3 - list)
               : 0;
}

#endif
