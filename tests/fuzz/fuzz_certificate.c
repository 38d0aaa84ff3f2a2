/*
 * A peer's Certificate message. Each certificate is checked against the name constraints of the
 * next one, and its fields and names are read. Clearing the "critical" flags must leave none set.
 */
#include "server/listening/certificate.h"
#include "tls/mbedtls/chain_message.h"
#include "tls/x509/constraints.h"
#include "tls/x509/leaf.h"
#include "tls/x509/name_text.h"

#include <rpcrt/ctx.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Copy to a block of the exact size, so that ASan sees a read past the end. */
static uint8_t *
copy_of(const uint8_t *bytes, size_t size)
{
    uint8_t *copy = malloc(size > 0 ? size : 1);

    if (copy == NULL) {
        abort();
    }
    return memcpy(copy, bytes, size);
}

static void
check_pair(const struct rpcrt__x509 *below, const struct rpcrt__x509 *ca)
{
    struct rpcrt__constraints_check check = {
        .certificate = below, .is_leaf = true, .host = "shop.team.example"};

    if (rpcrt__constraints_check(ca, &check) != RPCRT__NAME_ALLOWED &&
        check.name.size > 0) {
        free(copy_of(check.name.at, check.name.size));
    }
    (void)rpcrt__dn_starts_with(below->subject, ca->subject);
    if (!rpcrt__dn_starts_with(ca->subject, ca->subject)) {
        abort();
    }
}

/* Check that a message about a certificate is safe to log. */
static void
check_message(const uint8_t *der, size_t size)
{
    char text[RPCRT_TEXT_SIZE] = "";

    rpcrt__x509_append_label(text, der, size);
    rpcrt__x509_append_names(text, der, size);
    if (!rpcrt__name_is_text((const uint8_t *)text, strlen(text))) {
        abort();
    }
}

static void
check_chain(const uint8_t *message, size_t size)
{
    struct rpcrt__chain_reader reader = rpcrt__chain_reader_new(message, size);
    struct rpcrt__x509 below = {0};
    struct rpcrt__leaf last = {};

    while (rpcrt__chain_reader_next(&reader)) {
        uint8_t *der = copy_of(reader.der, reader.der_size);
        const struct rpcrt__leaf leaf = {der, reader.der_size};
        struct rpcrt__x509 x509;
        char text[64];

        rpcrt__x509_read(der, reader.der_size, &x509);
        check_pair(&below, &x509);
        check_message(der, reader.der_size);
        if (rpcrt__leaf_names_another(&leaf, &leaf) ||
            rpcrt__leaf_names_another(&leaf, &last) !=
                rpcrt__leaf_names_another(&last, &leaf)) {
            abort();
        }
        for (int field = 0; field <= RPCRT_CERT_IP; field++) {
            (void)rpcrt__certificate_field(der, reader.der_size,
                                           (enum rpcrt_cert_field)field, 1,
                                           text, sizeof text);
        }
        free(last.der);
        last = leaf;
        below = x509;
    }
    free(last.der);
}

static void
check_cleared(const uint8_t *message, size_t size)
{
    struct rpcrt__chain_reader reader = rpcrt__chain_reader_new(message, size);

    while (rpcrt__chain_reader_next(&reader)) {
        struct rpcrt__extension extension;
        struct rpcrt__x509 x509;

        rpcrt__x509_read(reader.der, reader.der_size, &x509);
        while (rpcrt__x509_take_extension(&x509.extensions, &extension)) {
            if (extension.critical != NULL) {
                abort();
            }
        }
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *message;

    if (size < RPCRT__HANDSHAKE_HEADER_SIZE) {
        return 0;
    }
    check_chain(data, size);
    message = copy_of(data, size);
    rpcrt__chain_clear_critical(message, size);
    check_cleared(message, size);
    free(message);
    return 0;
}
