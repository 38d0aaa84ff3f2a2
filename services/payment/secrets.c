/*
 * Secrets are kept in memory that is not swapped, where the system allows that.
 */
#include "payment/secrets.h"

#include "common/strict.h"
#include "text/lines.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define LINE_SIZE 16384u

struct secret {
    char id[PAY_SECRET_ID_MAX + 1];
    uint8_t bytes[PAY_SECRET_BYTES_MAX];
    size_t n_bytes;
};

struct pay_secrets {
    struct secret items[PAY_SECRETS_MAX];
    size_t n_items;
};

/* -- loading --------------------------------------------------------------- */

static bool
id_ok(const char *id)
{
    size_t length = strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789-_.");

    return length >= 1 && length <= PAY_SECRET_ID_MAX && id[length] == '\0';
}

/* Parse a line and add its secret, skipping blank lines and comments. Returns
 * NULL, or an error message. */
static const char *
line_read(char *line, struct pay_secrets *secrets)
{
    char *id = rpcrt__word_next(&line);
    char *digits = id == NULL ? NULL : rpcrt__word_next(&line);
    struct secret *secret = &secrets->items[secrets->n_items];
    const char *end = NULL;
    size_t i;

    if (id == NULL || id[0] == '#') {
        return NULL;
    }
    if (!id_ok(id)) {
        return "an id has 1 to 32 of a-z, 0-9, '-', '_' and '.'";
    }
    if (pay_secrets_find(secrets, id, &i)) {
        return "a second secret with this id";
    }
    if (secrets->n_items == PAY_SECRETS_MAX) {
        return "more than 16 secrets";
    }
    if (digits == NULL || rpcrt__word_next(&line) != NULL ||
        sodium_hex2bin(secret->bytes, sizeof(secret->bytes), digits,
                       strlen(digits), NULL, &secret->n_bytes, &end) != 0 ||
        *end != '\0' || secret->n_bytes < PAY_SECRET_BYTES_MIN) {
        return "expected an id and 64 to 256 hexadecimal digits";
    }
    (void)snprintf(secret->id, sizeof(secret->id), "%s", id);
    secrets->n_items++;
    return NULL;
}

static enum rpcrt_code
lines_read(FILE *file, const char *path, struct pay_secrets *secrets,
           struct common_error *ret_error)
{
    struct rpcrt__lines lines = {.file = file};
    const char *why = NULL;
    char line[LINE_SIZE];

    while (why == NULL && rpcrt__lines_next(&lines, line, sizeof(line))) {
        why = line_read(line, secrets);
    }
    sodium_memzero(line, sizeof(line));
    why = why != NULL ? why : lines.problem;
    if (why != NULL) {
        return common_error_set(ret_error,
                                ferror(file) ? RPCRT_FAILED_PRECONDITION
                                             : RPCRT_INVALID_ARGUMENT,
                                "%s:%u: %s", path, lines.number, why);
    }
    if (secrets->n_items == 0) {
        return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%s: no secret", path);
    }
    return RPCRT_OK;
}

static enum rpcrt_code
file_read(const char *path, struct pay_secrets *secrets,
          struct common_error *ret_error)
{
    FILE *file = fopen(path, "re");
    enum rpcrt_code code;

    if (file == NULL) {
        return common_error_errno(ret_error, RPCRT_FAILED_PRECONDITION, errno,
                                  "%s", path);
    }
    (void)setvbuf(file, NULL, _IONBF, 0); /* a stdio buffer couldn't be
                                             erased */
    code = common_file_check(fileno(file), path, COMMON_FILE_SECRET, ret_error);
    if (code == RPCRT_OK) {
        code = lines_read(file, path, secrets, ret_error);
    }
    (void)fclose(file);
    return code;
}

enum rpcrt_code
pay_secrets_load(const char *path, struct common_error *ret_error,
                 struct pay_secrets **ret_secrets)
{
    struct pay_secrets *secrets;
    enum rpcrt_code code;

    if (sodium_init() < 0) {
        return common_error_set(ret_error, RPCRT_INTERNAL,
                                "can't get random numbers from the kernel");
    }
    secrets = sodium_malloc(sizeof(*secrets));
    if (secrets == NULL) {
        return common_error_no_memory(ret_error);
    }
    memset(secrets, 0, sizeof(*secrets));
    code = file_read(path, secrets, ret_error);
    if (code != RPCRT_OK) {
        pay_secrets_free(secrets);
        return code;
    }
    *ret_secrets = secrets;
    return RPCRT_OK;
}

void
pay_secrets_free(struct pay_secrets *secrets)
{
    sodium_free(secrets);
}

/* -- lookup ---------------------------------------------------------------- */

size_t
pay_secrets_count(const struct pay_secrets *secrets)
{
    return secrets->n_items;
}

const char *
pay_secrets_id(const struct pay_secrets *secrets, size_t i)
{
    return secrets->items[i].id;
}

bool
pay_secrets_find(const struct pay_secrets *secrets, const char *id,
                 size_t *ret_i)
{
    size_t i;

    for (i = 0; i < secrets->n_items; i++) {
        if (strcmp(secrets->items[i].id, id) == 0) {
            *ret_i = i;
            return true;
        }
    }
    return false;
}

/* -- HMAC ------------------------------------------------------------------ */

void
pay_mac_begin(struct pay_mac *mac, const struct pay_secrets *secrets, size_t i,
              const char *purpose)
{
    const struct secret *secret = &secrets->items[i];

    (void)crypto_auth_hmacsha256_init(&mac->state, secret->bytes,
                                      secret->n_bytes);
    pay_mac_text(mac, purpose);
}

void
pay_mac_number(struct pay_mac *mac, int64_t number)
{
    uint8_t bytes[8];
    size_t i;

    for (i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)((uint64_t)number >> (8 * i));
    }
    (void)crypto_auth_hmacsha256_update(&mac->state, bytes, sizeof(bytes));
}

void
pay_mac_text(struct pay_mac *mac, const char *text)
{
    size_t length = text == NULL ? 0 : strlen(text);

    pay_mac_number(mac, (int64_t)length);
    if (length > 0) {
        (void)crypto_auth_hmacsha256_update(&mac->state, (const uint8_t *)text,
                                            length);
    }
}

void
pay_mac_end(struct pay_mac *mac, uint8_t ret_mac[PAY_MAC_SIZE])
{
    (void)crypto_auth_hmacsha256_final(&mac->state, ret_mac);
    sodium_memzero(mac, sizeof(*mac));
}
