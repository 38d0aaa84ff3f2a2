/*
 * Reads a certificate's fields straight from its DER encoding, so that the
 * results don't depend on the TLS library.
 */
#include "server/listening/certificate.h"

#include "core/alloc.h"
#include "tls/x509/der.h"
#include "tls/x509/name_text.h"
#include <stdio.h>
#include <string.h>

/* A search for one value of a field: how many values to skip, and the buffer
 * for the result. */
struct wanted {
    size_t n_before;
    char *text;
    size_t size;
};

struct rpcrt__certificate *
rpcrt__certificate_new(const struct rpcrt__peer_info *info)
{
    size_t size = info->certificate_size;
    size_t name_size = info->name != NULL ? strlen(info->name) + 1 : 0;
    struct rpcrt__certificate *made =
        rpcrt__calloc(1, sizeof *made + size + name_size + info->serials.size);

    if (made != NULL) {
        made->size = size;
        memcpy(made->der, info->certificate, size);
        if (info->name != NULL) {
            made->name = memcpy(made->der + size, info->name, name_size);
        }
        if (info->serials.size > 0) {
            made->serials.bytes =
                memcpy(made->der + size + name_size, info->serials.bytes,
                       info->serials.size);
            made->serials.size = info->serials.size;
        }
        made->identity = info->identity;
    }
    return made;
}

/* Copy `value` to the search's buffer and return true if it is the wanted one.
 * Values that are too long, or aren't text, are skipped without being
 * counted. */
static bool
offer(struct wanted *wanted, const void *value, size_t size)
{
    if (size >= wanted->size || !rpcrt__name_is_text(value, size) ||
        wanted->n_before-- > 0) {
        return false;
    }
    memcpy(wanted->text, value, size);
    wanted->text[size] = '\0';
    return true;
}

static bool
find_serial(struct rpcrt__der serial, struct wanted *wanted)
{
    if (serial.size > 1 && serial.at[0] == 0) { /* skip the zero byte that keeps
                                                   the number positive */
        serial.at++;
        serial.size--;
    }
    if (wanted->n_before > 0 || serial.size == 0 ||
        2 * serial.size >= wanted->size) {
        return false;
    }
    for (size_t i = 0; i < serial.size; i++) {
        (void)snprintf(wanted->text + 2 * i, 3, "%02X", serial.at[i]);
    }
    return true;
}

static bool
find_attribute(struct rpcrt__der subject, unsigned oid, struct wanted *wanted)
{
    struct rpcrt__attributes each = {.rest = subject};

    while (rpcrt__attributes_next(&each)) {
        uint8_t tag = each.value.tag;

        if (rpcrt__der_oid(&each.id) == oid &&
            (tag == RPCRT__DER_UTF8 || tag == RPCRT__DER_PRINTABLE ||
             tag == RPCRT__DER_IA5) &&
            offer(wanted, each.value.at, each.value.size)) {
            return true;
        }
    }
    return false;
}

static bool
find_name(struct rpcrt__der names, enum rpcrt_cert_field field,
          struct wanted *wanted)
{
    static const uint8_t tags[] = {[RPCRT_CERT_EMAIL] = RPCRT__NAME_EMAIL,
                                   [RPCRT_CERT_DNS] = RPCRT__NAME_DNS,
                                   [RPCRT_CERT_URI] = RPCRT__NAME_URI,
                                   [RPCRT_CERT_IP] = RPCRT__NAME_IP};
    char ip[RPCRT__IP_TEXT_SIZE];
    bool found = false;

    while (!found && names.size > 0 && (size_t)field < sizeof tags) {
        struct rpcrt__der name = rpcrt__der_take(&names);

        if (name.tag != tags[field]) {
            continue;
        }
        if (field != RPCRT_CERT_IP) {
            found = offer(wanted, name.at, name.size);
        } else if (rpcrt__ip_text(name.at, name.size, ip)) {
            found = offer(wanted, ip, strlen(ip));
        }
    }
    return found;
}

bool
rpcrt__certificate_field(const uint8_t *der, size_t der_size,
                         enum rpcrt_cert_field field, size_t i, char *ret_text,
                         size_t size)
{
    struct wanted wanted = {.n_before = i, .size = size};
    struct rpcrt__x509 x509;

    wanted.text = ret_text;
    rpcrt__x509_read(der, der_size, &x509);
    switch (field) {
    case RPCRT_CERT_SERIAL:
        return find_serial(x509.serial, &wanted);
    case RPCRT_CERT_ORGANIZATION:
        return find_attribute(x509.subject, RPCRT__OID_ORGANIZATION, &wanted);
    case RPCRT_CERT_UNIT:
        return find_attribute(x509.subject, RPCRT__OID_UNIT, &wanted);
    default:
        return find_name(x509.alt_names, field, &wanted);
    }
}
