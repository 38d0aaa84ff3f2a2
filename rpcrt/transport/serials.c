#include "transport/serials.h"

#include "core/alloc.h"
#include <string.h>

#define TAG_INTEGER 0x02u
#define TAG_SEQUENCE 0x30u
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

/* Take an element with this tag off `rest`. Returns its contents, or NULL. */
static const uint8_t *
take_element(struct rpcrt__serials *rest, unsigned tag, size_t *ret_size)
{
    size_t head = 2;
    size_t size;

    if (rest->size < head || rest->bytes[0] != tag) {
        return NULL;
    }
    size = rest->bytes[1];
    if (size >= 0x80) {
        head += size - 0x80;
        if (head > 2 + LENGTH_BYTES_MAX || head > rest->size) {
            return NULL;
        }
        size = 0;
        for (size_t i = 2; i < head; i++) {
            size = size << 8 | rest->bytes[i];
        }
    }
    if (size > rest->size - head) {
        return NULL;
    }
    rest->bytes += head + size;
    rest->size -= head + size;
    *ret_size = size;
    return rest->bytes - size;
}

bool
rpcrt__serials_take(struct rpcrt__serials *rest,
                    struct rpcrt__serial *ret_serial)
{
    struct rpcrt__serials after = *rest;
    size_t size;

    if (take_element(&after, TAG_SEQUENCE, &size) == NULL) {
        return false;
    }
    ret_serial->issuer = rest->bytes;
    ret_serial->issuer_size = rest->size - after.size;
    ret_serial->number =
        take_element(&after, TAG_INTEGER, &ret_serial->number_size);
    if (ret_serial->number == NULL) {
        return false;
    }
    *rest = after;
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
