#include "tls/tap.h"

#include <nng/nng.h>
#include <string.h>

/* The most bytes to discard while lingering. A peer's flight of handshake
 * messages is much smaller. */
#define LINGER_SIZE_MAX (128u << 10)

int
rpcrt__tls_tap_read(struct rpcrt__tls_tap *tap, uint8_t *bytes, size_t *size)
{
    size_t capacity = sizeof tap->first - tap->n_first;
    int rv = tap->wire.read(tap->wire.arg, bytes, size);

    if (rv == 0 && capacity > 0) {
        size_t n = *size < capacity ? *size : capacity;

        memcpy(tap->first + tap->n_first, bytes, n);
        tap->n_first += n;
    }
    return rv;
}

bool
rpcrt__tls_is_plain(const uint8_t *first, size_t n_first)
{
    static const uint8_t greeting[] = {0, 'S', 'P', 0};

    return n_first >= sizeof greeting &&
           memcmp(first, greeting, sizeof greeting) == 0;
}

bool
rpcrt__tls_tap_is_plain(const struct rpcrt__tls_tap *tap)
{
    return rpcrt__tls_is_plain(tap->first, tap->n_first);
}

void
rpcrt__tls_tap_reject_plain(struct rpcrt__tls_tap *tap)
{
    static const uint8_t greeting[] = {'T', 'L', 'S', ' ', 'o', 'n', 'l', 'y'};
    size_t size = sizeof greeting;

    (void)tap->wire.write(tap->wire.arg, greeting, &size);
}

bool
rpcrt__tls_tap_linger(struct rpcrt__tls_tap *tap)
{
    uint8_t dropped[512];

    while (tap->n_lingered < LINGER_SIZE_MAX) {
        size_t size = sizeof dropped;
        int rv = rpcrt__tls_tap_read(tap, dropped, &size);

        if (rv != 0) {
            return rv == NNG_EAGAIN;
        }
        tap->n_lingered += size;
    }
    return false;
}

bool
rpcrt__tls_tap_should_report(struct rpcrt__tls_tap *tap, bool server)
{
    uint8_t byte;
    size_t size = sizeof byte;

    return server ? tap->n_first > 0
                  : tap->wire.read(tap->wire.arg, &byte, &size) == NNG_ECLOSED;
}
