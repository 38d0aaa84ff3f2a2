#include "native/nng/own/socket.h"

#include "net/names.h"
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nng/private.h>
#include <string.h>
#include <sys/socket.h>

/* Store `fd` in `ret_fd` and return 0, or return errno as an nng error if `fd`
 * is negative. */
static int
to_nng_result(int fd, int *ret_fd)
{
    if (fd < 0) {
        return nni_plat_errno(errno);
    }
    *ret_fd = fd;
    return 0;
}

static bool
is_abstract(const nng_url *url)
{
    return strcmp(url->u_scheme, "abstract") == 0;
}

int
rpcrt__socket_connect(const nng_url *url,
                      const struct rpcrt__dial_options *options,
                      struct rpcrt__error *ret_why, int *ret_fd)
{
    int rv = to_nng_result(rpcrt__unix_connect_prepared(
                               url->u_path, is_abstract(url), options, ret_why),
                           ret_fd);

    return rv == NNG_ENOENT ? NNG_ECONNREFUSED : rv;
}

/* Look up the URL's host, preferring an IP version that the machine has
 * configured. AI_ADDRCONFIG ignores loopback, and applies to numeric addresses
 * too, so we fall back to any version. Returns getaddrinfo()'s result. */
static int
resolve(const nng_url *url, struct addrinfo **ret_found)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                             .ai_flags =
                                 AI_PASSIVE | AI_NUMERICSERV | AI_ADDRCONFIG};

    if (!rpcrt__names_is_number(url->u_hostname)) {
        int rv =
            rpcrt__getaddrinfo(url->u_hostname, url->u_port, &hints, ret_found);

        if (rv == 0 || rv == EAI_AGAIN) {
            return rv;
        }
    }
    hints.ai_flags &= ~AI_ADDRCONFIG;
    return rpcrt__getaddrinfo(url->u_hostname, url->u_port, &hints, ret_found);
}

int
rpcrt__socket_listen(const nng_url *url, mode_t mode, bool v6_only, int *ret_fd)
{
    struct addrinfo *found;
    int rv;

    if (strstr(url->u_scheme, "tcp") == NULL) {
        return to_nng_result(
            rpcrt__unix_listen(url->u_path, is_abstract(url), mode), ret_fd);
    }
    rv = resolve(url, &found);
    if (rv != 0) {
        return rv == EAI_MEMORY   ? NNG_ENOMEM
               : rv == EAI_SYSTEM ? nni_plat_errno(errno)
                                  : NNG_EADDRINVAL;
    }
    rv = to_nng_result(rpcrt__tcp_listen(found, v6_only), ret_fd);
    freeaddrinfo(found);
    return rv;
}

void
rpcrt__socket_adopt(int fd)
{
    const int on = 1;

    (void)fcntl(fd, F_SETFL, O_NONBLOCK);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

int
rpcrt__socket_address(int fd, bool peer, nng_sockaddr *ret_address)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address = {.v6.sin6_family = AF_UNSPEC};
    socklen_t size = sizeof address;

    if ((peer ? getpeername(fd, &address.any, &size)
              : getsockname(fd, &address.any, &size)) != 0) {
        return nni_plat_errno(errno);
    }
    memset(ret_address, 0, sizeof *ret_address);
    if (address.any.sa_family == AF_INET) {
        ret_address->s_in.sa_family = NNG_AF_INET;
        ret_address->s_in.sa_port = address.v4.sin_port;
        ret_address->s_in.sa_addr = address.v4.sin_addr.s_addr;
    } else if (address.any.sa_family == AF_INET6) {
        ret_address->s_in6.sa_family = NNG_AF_INET6;
        ret_address->s_in6.sa_port = address.v6.sin6_port;
        memcpy(ret_address->s_in6.sa_addr, &address.v6.sin6_addr,
               sizeof ret_address->s_in6.sa_addr);
    } else {
        return NNG_ENOTSUP;
    }
    return 0;
}
