/*
 * The certificates in ca_file: unreadable ones, and sharing the system's CAs.
 */
#include "rpcrt/native/transport/tls_pair.h"
#include "support/faulty_alloc.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TRUNCATED "-----BEGIN CERTIFICATE-----\nMIIB\n"
/* A certificate that ends after its subject, CN=Old Root. */
#define DAMAGED                                                                \
    "-----BEGIN CERTIFICATE-----\n"                                            \
    "MCAwHgIBATAAMAAwADATMREwDwYDVQQDDAhPbGQgUm9vdA==\n"                       \
    "-----END CERTIFICATE-----\n"

static char path[] = "/tmp/rpcrt-files-XXXXXX";
static struct rpcrt__error error;

static void
create_file(void)
{
    cr_assert_eq(close(mkstemp(path)), 0);
}

static void
remove_file(void)
{
    (void)unlink(path);
}

TestSuite(tls_files, .init = create_file, .fini = remove_file, .timeout = 60);

/* Write a text to the file, followed by `n` copies of one of the test certificates. */
static void
write_file(const char *text, const char *certificate, unsigned n)
{
    FILE *from = fopen(tls_cert(certificate), "r");
    FILE *to = fopen(path, "w");
    char pem[4096];
    size_t size;

    cr_assert(from != NULL && to != NULL);
    size = fread(pem, 1, sizeof pem, from);
    (void)fputs(text, to);
    while (n-- > 0) {
        (void)fwrite(pem, 1, size, to);
    }
    cr_assert(fclose(from) == 0 && fclose(to) == 0);
}

static struct rpcrt__tls_identity *
new_client(void)
{
    const struct rpcrt_tls tls = {.ca_file = path};
    struct rpcrt__tls_identity *identity = NULL;

    (void)rpcrt__tls_identity_new(&tls, false, &error, &identity);
    return identity;
}

Test(tls_files, unreadable_ca_is_named)
{
    write_file(DAMAGED, "ca.pem", 1);
    cr_assert_null(new_client());
    cr_expect_not_null(
        strstr(error.text, ": certificate 1 (Old Root) can't be read: "), "%s",
        error.text);
}

Test(tls_files, unreadable_system_cas_are_skipped)
{
    const struct rpcrt_tls server = tls_files(NULL, "server");
    const struct rpcrt_tls client = {.ca_file = path};
    struct tls_client end;

    TLS_PAIR(pair, &server);
    cr_assert_eq(setenv("SSL_CERT_FILE", path, 1), 0);
    write_file(DAMAGED TRUNCATED, "ca.pem", 1);
    cr_assert_eq(tls_client_dial(&end, &pair, pair.address, &client, NULL),
                 RPCRT_OK, "%s", end.error.text);
    tls_client_stop(&end);
}

Test(tls_files, system_cas_are_shared_until_the_file_changes)
{
    struct rpcrt__tls_identity *identities[3];
    size_t n_first;

    cr_assert_eq(setenv("SSL_CERT_FILE", path, 1), 0);
    write_file("", "ca.pem", 1);
    faulty_alloc_install();
    identities[0] = new_client();
    n_first = faulty_alloc_live();
    identities[1] = new_client();
    cr_expect_eq(faulty_alloc_live(), 2 * n_first - 1);
    write_file(DAMAGED, "ca.pem", 0);
    cr_expect_null(new_client());
    write_file("", "ca.pem", 2);
    identities[2] = new_client();
    cr_expect_eq(faulty_alloc_live(), 3 * n_first - 1);
    for (size_t i = 0; i < 3; i++) {
        cr_expect_not_null(identities[i]);
        rpcrt__tls_identity_free(identities[i]);
    }
    cr_expect_eq(faulty_alloc_live(), 0);
    faulty_alloc_remove();
}
