/*
 * Guarding calls of OpenSSL against its cleanup at exit().
 */
#define _GNU_SOURCE /* dladdr() */
#include "transport/http/openssl.h"

#include "transport/pem.h"
#include <dlfcn.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>

static atomic_bool over;
static atomic_uint n_inside;

/* OpenSSL is about to free its memory. Threads inside it return soon, as none
 * waits there; except one that a signal has interrupted to call exit(), and
 * those that a fork() has left behind. */
static void
end(void)
{
    const struct timespec pause = {.tv_nsec = 1000000};

    atomic_store(&over, true);
    for (unsigned i = 0; i < 1000 && atomic_load(&n_inside) > 0; i++) {
        (void)nanosleep(&pause, NULL);
    }
}

/* It frees nothing at exit unless the program has used it before: then end() is
 * called, and so must still be there when a plugin with this library has gone. */
static void
begin(void)
{
    Dl_info info;

    (void)OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL);
    if (dladdr(&over, &info) != 0) {
        (void)dlopen(info.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
    }
    (void)OPENSSL_atexit(end);
}

bool
http_openssl_enter(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, begin);
    atomic_fetch_add(&n_inside, 1);
    if (atomic_load(&over)) {
        http_openssl_leave();
        return false;
    }
    return true;
}

void
http_openssl_leave(void)
{
    atomic_fetch_sub(&n_inside, 1);
}

bool
http_openssl_name(const X509 *certificate, char *ret_name, size_t size)
{
    const X509_NAME *subject = X509_get_subject_name(certificate);
    const X509_NAME_ENTRY *entry = X509_NAME_get_entry(
        subject, X509_NAME_get_index_by_NID(subject, NID_commonName, -1));
    unsigned char *text = NULL;
    int length = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
    bool found = length > 0 && (size_t)length < size &&
                 rpcrt__name_is_text(text, (size_t)length);

    if (found) {
        memcpy(ret_name, text, (size_t)length);
    }
    ret_name[found ? length : 0] = '\0';
    OPENSSL_free(text);
    return found;
}
