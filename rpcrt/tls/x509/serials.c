#include "tls/x509/serials.h"

#include "core/alloc.h"
#include "tls/x509/der.h"
#include <string.h>

#define TAG_INTEGER 0x02u
/* TLS allows certificates of up to 16 MiB, so a length has at most three bytes. */
#define LENGTH_BYTES_MAX 3u

bool
rpcrt__serials_add(struct rpcrt__serials *serials,
                   const struct rpcrt__serial *serial)
{
    size_t n = serial->number_size;
    uint8_t head[] = {TAG_INTEGER, 0x80 + LENGTH_BYTES_MAX, (uint8_t)(n >> 16),
                      (uint8_t)(n >> 8), (uint8_t)n};
    size_t head_size = n < 0x80 ? 2 : sizeof head;
    size_t size = serials->size + serial->issuer_size + head_size + n;
    uint8_t *bytes = rpcrt__alloc(size);
    uint8_t *at;

    if (bytes == NULL) {
        return false;
    }
    if (n < 0x80) {
        head[1] = (uint8_t)n;
    }
    if (serials->size > 0) {
        memcpy(bytes, serials->bytes, serials->size);
    }
    at = bytes + serials->size;
    memcpy(at, serial->issuer, serial->issuer_size);
    memcpy(at + serial->issuer_size, head, head_size);
    memcpy(at + serial->issuer_size + head_size, serial->number, n);
    rpcrt__free(serials->bytes);
    *serials = (struct rpcrt__serials){bytes, size};
    return true;
}

bool
rpcrt__serials_take(struct rpcrt__serials *rest,
                    struct rpcrt__serial *ret_serial)
{
    struct rpcrt__der after = {.at = rest->bytes, .size = rest->size};
    struct rpcrt__der issuer = rpcrt__der_take(&after);
    size_t issuer_size = rest->size - after.size;
    struct rpcrt__der number = rpcrt__der_take(&after);

    if (issuer.tag != RPCRT__DER_SEQUENCE || number.tag != TAG_INTEGER) {
        return false;
    }
    *ret_serial = (struct rpcrt__serial){rest->bytes, issuer_size, number.at,
                                         number.size};
    rest->bytes += rest->size - after.size;
    rest->size = after.size;
    return true;
}

bool
rpcrt__serials_copy(const struct rpcrt__serials *serials,
                    struct rpcrt__serials *ret_copy)
{
    uint8_t *bytes = NULL;

    if (serials->size > 0) {
        bytes = rpcrt__alloc(serials->size);
        if (bytes == NULL) {
            return false;
        }
        memcpy(bytes, serials->bytes, serials->size);
    }
    *ret_copy = (struct rpcrt__serials){bytes, serials->size};
    return true;
}

void
rpcrt__serials_free(struct rpcrt__serials *serials)
{
    rpcrt__free(serials->bytes);
    *serials = (struct rpcrt__serials){NULL, 0};
}
