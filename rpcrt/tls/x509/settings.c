#include "tls/x509/settings.h"

#include "core/alloc.h"
#include "text/secret_path.h"
#include <stdint.h>
#include <string.h>

#define N_STRINGS (2 * RPCRT__TLS_FILES + 2)

/* The members' names, in the order of strings_of(). */
static const char *const stems[RPCRT__TLS_FILES] = {"ca", "cert", "key", "crl"};
static const char *const labels[RPCRT__TLS_FILES] = {"(ca_pem)", "(cert_pem)",
                                                     "(key_pem)", "(crl_pem)"};

struct strings {
    const char **at[N_STRINGS]; /* the files, their texts, and the rest */
};

static struct strings
strings_of(struct rpcrt_tls *tls)
{
    return (struct strings){{&tls->ca_file, &tls->cert_file, &tls->key_file,
                             &tls->crl_file, &tls->ca_pem, &tls->cert_pem,
                             &tls->key_pem, &tls->crl_pem, &tls->server_name,
                             &tls->key_log_file}};
}

static enum rpcrt_code
check(const struct strings *strings, struct rpcrt__error *ret_error)
{
    for (unsigned i = 0; i < RPCRT__TLS_FILES; i++) {
        const char *file = *strings->at[i];

        if (file != NULL && *strings->at[RPCRT__TLS_FILES + i] != NULL) {
            return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                    "TLS: set %s_file or %s_pem, not both",
                                    stems[i], stems[i]);
        }
        if (file != NULL && rpcrt__path_is_secret(file)) {
            return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                    "TLS: %s_file " RPCRT__SECRET_PATH
                                    ": no such file. Pass a text as %s_pem",
                                    stems[i], stems[i]);
        }
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__tls_settings_copy(const struct rpcrt_tls *tls,
                         struct rpcrt__error *ret_error,
                         struct rpcrt_tls *ret_copy)
{
    struct rpcrt_tls given = *tls;
    const struct strings from = strings_of(&given);
    const struct strings to = strings_of(ret_copy);
    enum rpcrt_code code = check(&from, ret_error);

    *ret_copy =
        (struct rpcrt_tls){.client_cert_optional = given.client_cert_optional};
    for (unsigned i = 0; code == RPCRT_OK && i < N_STRINGS; i++) {
        size_t size = *from.at[i] != NULL ? strlen(*from.at[i]) + 1 : 0;
        char *copy = size > 0 ? rpcrt__alloc(size) : NULL;

        if (copy != NULL) {
            *to.at[i] = memcpy(copy, *from.at[i], size);
        } else if (size > 0) {
            code = rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                    "TLS: out of memory");
        }
    }
    if (code != RPCRT_OK) {
        rpcrt__tls_settings_fini(ret_copy);
    }
    return code;
}

void
rpcrt__tls_settings_label(struct rpcrt_tls *copy)
{
    const struct strings strings = strings_of(copy);

    for (unsigned i = 0; i < RPCRT__TLS_FILES; i++) {
        if (*strings.at[RPCRT__TLS_FILES + i] != NULL) {
            *strings.at[i] = labels[i];
        }
    }
}

const char *
rpcrt__tls_path(const struct rpcrt_tls *tls, unsigned i)
{
    struct rpcrt_tls given = *tls;
    const struct strings strings = strings_of(&given);

    return *strings.at[RPCRT__TLS_FILES + i] == NULL ? *strings.at[i] : NULL;
}

bool
rpcrt__path_is_descriptor(const char *path)
{
    return strcmp(path, "/dev/stdin") == 0 ||
           strncmp(path, "/dev/fd/", strlen("/dev/fd/")) == 0 ||
           (strncmp(path, "/proc/", strlen("/proc/")) == 0 &&
            strstr(path, "/fd/") != NULL);
}

/* Compare st_ctim, because a copy can preserve the modification time but not
 * the change time. */
bool
rpcrt__file_is_unchanged(const struct stat *before, const struct stat *now)
{
    return before->st_dev == now->st_dev && before->st_ino == now->st_ino &&
           before->st_size == now->st_size &&
           before->st_ctim.tv_sec == now->st_ctim.tv_sec &&
           before->st_ctim.tv_nsec == now->st_ctim.tv_nsec;
}

enum rpcrt_code
rpcrt__tls_settings_check(const struct rpcrt_tls *tls, bool server,
                          struct rpcrt__error *ret_error)
{
    const char *why;

    if (server && tls->crl_file != NULL && tls->ca_file == NULL) {
        why = "a server's crl_file needs ca_file";
    } else if (server && tls->cert_file == NULL) {
        why = "a server needs cert_file and key_file";
    } else if (!server && tls->ca_file == NULL) {
        why = "a client needs ca_file, to verify its servers";
    } else if (tls->cert_file != NULL && tls->key_file == NULL) {
        why = "cert_file needs key_file";
    } else if (tls->cert_file == NULL && tls->key_file != NULL) {
        why = "key_file needs cert_file";
    } else {
        return RPCRT_OK;
    }
    return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT, "TLS: %s", why);
}

void
rpcrt__tls_settings_fini(struct rpcrt_tls *copy)
{
    const struct strings strings = strings_of(copy);

    for (unsigned i = 0; i < N_STRINGS; i++) {
        char *text = (char *)(uintptr_t)*strings.at[i];

        if (text != NULL && (i >= RPCRT__TLS_FILES || text != labels[i])) {
            explicit_bzero(text, strlen(text));
            rpcrt__free(text);
        }
    }
    *copy = (struct rpcrt_tls){.ca_file = NULL};
}
