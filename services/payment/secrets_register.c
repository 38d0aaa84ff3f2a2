/*
 * Checks the secrets file against the secrets that the store's data was made
 * with, and registers a new secret. For each secret, the store has an HMAC:
 * enough to recognise the secret, but not to learn it.
 *
 * The list is under the key "secrets". IssueCard, Authorize and GetBalance read
 * it together with the card, and the first two commit only if it is unchanged.
 */
#include "common/store.h"
#include "payment/record.pb-c.h"
#include "payment/secrets.h"

static void
check_make(const struct pay_secrets *secrets, size_t i,
           uint8_t ret_check[PAY_MAC_SIZE])
{
    struct pay_mac mac;

    pay_mac_begin(&mac, secrets, i, "check");
    pay_mac_text(&mac, pay_secrets_id(secrets, i));
    pay_mac_end(&mac, ret_check);
}

void
pay_secrets_read(struct common_work *work, struct common_record *ret_record)
{
    common_read(work, "secrets", &payment__record__secrets__descriptor,
                ret_record);
}

/* Find the store's `secret` in the file, and set `*ret_i` to its index. Returns
 * FAILED_PRECONDITION if the file lacks it, or has a different secret under its
 * id. */
static enum rpcrt_code
secret_check(const struct pay_secrets *secrets,
             const Payment__Record__Secret *secret,
             struct common_error *ret_error, size_t *ret_i)
{
    uint8_t check[PAY_MAC_SIZE];

    if (!pay_secrets_find(secrets, secret->id, ret_i)) {
        return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "the store has data made with the secret "
                                "'%.32s', which the file of secrets lacks",
                                secret->id);
    }
    check_make(secrets, *ret_i, check);
    if (secret->check.len != sizeof(check) ||
        sodium_memcmp(secret->check.data, check, sizeof(check)) != 0) {
        return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "the secret '%.32s' of the file is not the one "
                                "that the store's data was made with",
                                secret->id);
    }
    return RPCRT_OK;
}

/* Check every secret in the store's `record` against the file. Sets
 * `*ret_registered` if the record includes the file's first secret. */
static enum rpcrt_code
record_check(const struct pay_secrets *secrets,
             const struct common_record *record, struct common_error *ret_error,
             bool *ret_registered)
{
    const Payment__Record__Secrets *registered =
        (const Payment__Record__Secrets *)record->message;
    size_t which = 0;
    size_t i;

    *ret_registered = false;
    for (i = 0; registered != NULL && i < registered->n_secrets; i++) {
        enum rpcrt_code code =
            secret_check(secrets, registered->secrets[i], ret_error, &which);

        if (code != RPCRT_OK) {
            return code;
        }
        *ret_registered = *ret_registered || which == 0;
    }
    return RPCRT_OK;
}

enum rpcrt_code
pay_secrets_check(const struct pay_secrets *secrets,
                  const struct common_record *record,
                  struct common_error *ret_error)
{
    bool registered = false;

    return record_check(secrets, record, ret_error, &registered);
}

/* -- registration ---------------------------------------------------------- */

/* Append the file's first secret to the store's record, and commit. The list
 * fits in PAY_SECRETS_MAX, because all of its secrets are in the file. */
static enum rpcrt_code
first_secret_register(struct common_work *work,
                      const struct pay_secrets *secrets,
                      const struct common_record *record,
                      struct common_error *ret_error)
{
    const Payment__Record__Secrets *before =
        (const Payment__Record__Secrets *)record->message;
    Payment__Record__Secrets registered = PAYMENT__RECORD__SECRETS__INIT;
    Payment__Record__Secret first = PAYMENT__RECORD__SECRET__INIT;
    Payment__Record__Secret *items[PAY_SECRETS_MAX];
    uint8_t check[PAY_MAC_SIZE];

    registered.secrets = items;
    for (; before != NULL && registered.n_secrets < before->n_secrets &&
           registered.n_secrets < PAY_SECRETS_MAX - 1;
         registered.n_secrets++) {
        items[registered.n_secrets] = before->secrets[registered.n_secrets];
    }
    check_make(secrets, 0, check);
    first.id = pay_secrets_id(secrets, 0);
    first.check.data = check;
    first.check.len = sizeof(check);
    items[registered.n_secrets++] = &first;
    common_expect(work, record);
    common_put(work, record->key, &registered.base);
    return common_commit(work) == RPCRT_OK
               ? RPCRT_OK
               : common_work_error(work, "entering the secret", ret_error);
}

static enum rpcrt_code
register_try(struct common_work *work, void *arg,
             struct common_error *ret_error)
{
    const struct pay_secrets *secrets = arg;
    struct common_record record;
    bool registered = false;
    enum rpcrt_code code;

    pay_secrets_read(work, &record);
    if (common_read_now(work) != RPCRT_OK) {
        return common_work_error(work, "reading the secrets' record",
                                 ret_error);
    }
    code = record_check(secrets, &record, ret_error, &registered);
    return code != RPCRT_OK || registered
               ? code
               : first_secret_register(work, secrets, &record, ret_error);
}

enum rpcrt_code
pay_secrets_register(const struct pay_secrets *secrets,
                     struct common_store *store, struct common_error *ret_error)
{
    return common_store_update(store, "secrets", register_try,
                               (void *)(uintptr_t)secrets, ret_error);
}
