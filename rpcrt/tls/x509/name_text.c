#include "tls/x509/name_text.h"

#include "core/utf8.h"
#include "text/truncate.h"
#include <arpa/inet.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define NAMES_SHOWN_MAX 5u

bool
rpcrt__name_is_text(const uint8_t *name, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (name[i] < 0x20 || name[i] == 0x7f) {
            return false;
        }
    }
    return rpcrt__utf8_valid_size(name, size) == size;
}

bool
rpcrt__ip_text(const uint8_t *ip, size_t size,
               char ret_text[RPCRT__IP_TEXT_SIZE])
{
    return (size == 4 || size == 16) &&
           inet_ntop(size == 4 ? AF_INET : AF_INET6, ip, ret_text,
                     RPCRT__IP_TEXT_SIZE) != NULL;
}

void
rpcrt__tls_append(char text[RPCRT_TEXT_SIZE], const char *format, ...)
{
    size_t length = strlen(text);
    va_list args;
    int n;

    va_start(args, format);
    n = vsnprintf(text + length, RPCRT_TEXT_SIZE - length, format, args);
    va_end(args);
    (void)rpcrt__text_fit(text, RPCRT_TEXT_SIZE, n < 0 ? n : (int)length + n);
}

static bool
copy_text(const struct rpcrt__der *value, char *ret_text, size_t size)
{
    if (value->size == 0 || value->size >= size ||
        !rpcrt__name_is_text(value->at, value->size)) {
        return false;
    }
    memcpy(ret_text, value->at, value->size);
    ret_text[value->size] = '\0';
    return true;
}

bool
rpcrt__alt_name_text(const struct rpcrt__der *name,
                     char ret_text[RPCRT__NAME_TEXT_SIZE])
{
    const char *kind = name->tag == RPCRT__NAME_DNS     ? "DNS:"
                       : name->tag == RPCRT__NAME_IP    ? "IP:"
                       : name->tag == RPCRT__NAME_URI   ? "URI:"
                       : name->tag == RPCRT__NAME_EMAIL ? "email:"
                                                        : "";
    size_t n = strlen(kind);

    memcpy(ret_text, kind, n + 1);
    if (name->tag == RPCRT__NAME_IP) {
        return rpcrt__ip_text(name->at, name->size, ret_text + n);
    }
    return n > 0 && copy_text(name, ret_text + n, RPCRT__NAME_TEXT_SIZE - n);
}

/* Format a part of a subject. Old CAs write Latin-1 or UTF-16, of which all but ASCII is escaped. */
static bool
attribute_text(struct rpcrt__der value, char ret_text[RPCRT__NAME_TEXT_SIZE])
{
    char escaped[RPCRT_TEXT_SIZE] = "";

    if (value.tag == RPCRT__DER_TELETEX || value.tag == RPCRT__DER_BMP ||
        value.tag == RPCRT__DER_UNIVERSAL) {
        while (value.size > 0 && strlen(escaped) < RPCRT__NAME_TEXT_SIZE) {
            unsigned c = rpcrt__der_take_char(&value);

            rpcrt__tls_append(escaped, c >= ' ' && c <= '~' ? "%c" : "\\u%04x",
                              c);
        }
        value.at = (const uint8_t *)escaped;
        value.size = strlen(escaped);
    }
    return copy_text(&value, ret_text, RPCRT__NAME_TEXT_SIZE);
}

/* Write a subject's common name and return true. If it has none, write its last part, or "". */
static bool
subject_text(struct rpcrt__der subject, char ret_text[RPCRT__NAME_TEXT_SIZE])
{
    struct rpcrt__attributes each = {.rest = subject};

    ret_text[0] = '\0';
    while (rpcrt__attributes_next(&each)) {
        if (attribute_text(each.value, ret_text) &&
            rpcrt__der_oid(&each.id) == RPCRT__OID_COMMON_NAME) {
            return true;
        }
    }
    return false;
}

void
rpcrt__x509_append_label(char text[RPCRT_TEXT_SIZE], const uint8_t *der,
                         size_t size)
{
    char label[RPCRT__NAME_TEXT_SIZE];
    struct rpcrt__x509 x509;
    bool found;

    rpcrt__x509_read(der, size, &x509);
    found = subject_text(x509.subject, label) || label[0] != '\0';
    while (!found && x509.alt_names.size > 0) {
        struct rpcrt__der name = rpcrt__der_take(&x509.alt_names);

        found = rpcrt__alt_name_text(&name, label);
    }
    if (found) {
        rpcrt__tls_append(text, " (%s)", label);
    }
}

void
rpcrt__x509_append_names(char text[RPCRT_TEXT_SIZE], const uint8_t *der,
                         size_t size)
{
    char shown[RPCRT__NAME_TEXT_SIZE];
    struct rpcrt__x509 x509;
    unsigned n = 0;

    rpcrt__x509_read(der, size, &x509);
    if (x509.alt_names.size == 0 && subject_text(x509.subject, shown)) {
        rpcrt__tls_append(text, ", only CN=%s", shown);
    }
    while (x509.alt_names.size > 0 && n <= NAMES_SHOWN_MAX) {
        struct rpcrt__der name = rpcrt__der_take(&x509.alt_names);

        if (rpcrt__alt_name_text(&name, shown)) {
            rpcrt__tls_append(text, n == 0 ? ", only %s" : ", %s",
                              n < NAMES_SHOWN_MAX ? shown : "...");
            n++;
        }
    }
}
