/*
 * What people hand to the tools, as their editors, spreadsheets and habits
 * write it.
 */
#include "clients/front.h"

#include "support/port.h"
#include "support/probe.h"

#include <stdio.h>
#include <stdlib.h>

/* -- the way to a server --------------------------------------------------- */

Test(forms, a_name_gets_tls_or_an_error, .timeout = 60)
{
    const char *const flags[] = {"--no-auth",
                                 "--engine",
                                 "memory",
                                 "--listen",
                                 port_keep("tcp://127.0.0.1:0"),
                                 NULL};
    const char *ca = bed_cert("ca.pem");
    char name[DAEMON_ADDRESS_SIZE + 8];
    char list[DAEMON_ADDRESS_SIZE];

    BARE_FRONT(front);
    cr_assert(daemon_start(&front.kvd, "KVD", flags, NULL));
    (void)snprintf(name, sizeof(name), "dns:///localhost%s",
                   strrchr(front.kvd.address, ':'));
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                KVCTL(&front, "put", "a", "b", "--address", name, "--tls-ca",
                      ca, "--timeout", "2s"));
    EXPECT_IN(front.result.err, "without TLS");
    EXPECT_EXIT(
        &front, 1,
        KVCTL(&front, "put", "a", "b", "--address", name, "--tls-cert", ca));
    EXPECT_IN(front.result.err, "--tls-cert needs --tls-key");
    front_write(&front, "servers", "tls+tcp://127.0.0.1:1\n");
    (void)snprintf(list, sizeof(list), "file://%s/servers", front.folder);
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                KVCTL(&front, "get", "a", "--address", list));
    /* A server in a list needs no flag: the system has the CAs. */
    EXPECT_IN(front.result.err, "tls+tcp://127.0.0.1:1: connection refused");
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                KVCTL(&front, "get", "a", "--address", "ipc:///no/where"));
    EXPECT_IN(front.result.err, "no such socket; is the server running?");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "b", "--address", name));
    EXPECT_OUT(&front, "revision 1\n");
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "range", "--max-age", "1h", "--address", name));
}

/* Who reads of a certificate looks for a flag, and finds it in front. */
Test(forms, a_refused_certificate_names_the_flag, .timeout = 60)
{
    const char *const flags[] = {"--no-auth",
                                 "--engine",
                                 "memory",
                                 "--listen",
                                 "tls+tcp://127.0.0.1:0",
                                 "--tls-cert",
                                 bed_cert("server.pem"),
                                 "--tls-key",
                                 bed_cert("server.key"),
                                 "--tls-ca",
                                 bed_cert("ca.pem"),
                                 NULL};
    const char *other[] = {NULL, "health", "--tls-ca",
                           bed_cert("test/other-ca.pem"), NULL};

    BARE_FRONT(front);
    cr_assert(daemon_start(&front.kvd, "KVD", flags, NULL));
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                KVCTL(&front, "get", "a", "--address", front.kvd.address,
                      "--tls-ca", bed_cert("test/other-ca.pem")));
    EXPECT_IN(front.result.err, "get: --tls-ca FILE must name");
    other[0] = front.kvd.address;
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                front_run(&front, "RPCCTL", NULL, other));
    EXPECT_IN(front.result.err, "UNAVAILABLE: --tls-ca FILE must name");
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                KVCTL(&front, "get", "a", "--address", front.kvd.address,
                      "--tls-ca", bed_cert("ca.pem")));
    EXPECT_IN(front.result.err, "get: --tls-cert FILE and --tls-key FILE are");
    /* Without the flag, the system's CAs count. */
    cr_assert_eq(setenv("SSL_CERT_FILE", bed_cert("ca.pem"), 1), 0);
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                KVCTL(&front, "get", "a", "--address", front.kvd.address));
    EXPECT_IN(front.result.err, "get: --tls-cert FILE and --tls-key FILE are");
}

/* -- a shop ---------------------------------------------------------------- */

#define MARK "\xef\xbb\xbf"

/* Import a text; the exit code. */
static int
import(struct front *front, const char *text)
{
    const char *const words[] = {"import", "-", NULL};

    return front_run(front, "PETCTL", text, words);
}

/* As a spreadsheet of Germany saves it. */
static const char sheet[] = "Unsere Tiere;;;;;\r\n"
                            ";;;;;\r\n"
                            "id;Species;Name;Price;Currency;Description\r\n"
                            "a;cat;M\u00fcsli ;1.240,50;eur;\"Sleeps;\r\n"
                            "\"\"long\"\".\"\r\n"
                            ";;;;;\r\n"
                            "b;cat;Olive;1.240;;\r\n"
                            "c;l\u00f6we;Leo;240,00 \u20ac;EUR;\r\n"
                            "d;cat;;3;EUR;\r\n";

static void
expect_sheets(struct front *front)
{
    EXPECT_EXIT(front, 1, import(front, sheet));
    EXPECT_OUT(front, "2 of 4 pets are in the shop, 2 entries are wrong\n"
                      "2 are new\n");
    EXPECT_IN(front->result.err, "row 6, column D: price: '1.240' may be "
                                 "thousands or decimals: write 1240,");
    EXPECT_IN(front->result.err, "row 8, column C: name: is missing");
    EXPECT_EXIT(front, 0, PETCTL(front, "show", "a"));
    EXPECT_IN(front->result.out, "Sleeps; \"long\".");
    EXPECT_EXIT(front, 0, PETCTL(front, "list", "--species", "L\xc3\x96WE "));
    EXPECT_OUT(front, "c\tl\xc3\xb6we\tLeo\t240.00 EUR\tAVAILABLE\n");
    EXPECT_EXIT(front, 0,
                import(front, MARK "price,name,species\n\"1,240.50\",\"A, \"\"B"
                                   "\"\"\",dog\n"));
    EXPECT_EXIT(front, 0, PETCTL(front, "list", "--species", "dog"));
    EXPECT_IN(front->result.out, "\tdog\tA, \"B\"\t1240.50 EUR\t");
    EXPECT_EXIT(front, 0, import(front, "species\tname\tprice\tcolour\n"));
    EXPECT_IN(front->result.err, "row 1, column D: ignoring 'colour'");
    /* No other encoding is guessed, and nothing of such a file is stored. */
    EXPECT_EXIT(front, 1,
                import(front, "species,name,price\rcat,A,1\rcat,M\xfcsli,1\r"));
    EXPECT_IN(front->result.err,
              "standard input:3: byte 0xfc is not UTF-8; save it as CSV UTF-8");
    EXPECT_OUT(front, "");
    EXPECT_EXIT(front, 1,
                import(front, "species,name,price\ncat,M\xc3\xbcsli,1\n"
                              "cat,L\xebo,1\n"));
    EXPECT_IN(front->result.err, "standard input:3: byte 0xeb");
    EXPECT_EXIT(front, 1, import(front, "cat;Miso;5\n"));
    EXPECT_IN(front->result.err, "a row that names its columns");
    EXPECT_EXIT(front, 1,
                import(front, "species,name,price,currency\ncat,A,1,e\n"));
    EXPECT_IN(front->result.err,
              "row 2, column D: currency: 'e' is not a currency code");
    EXPECT_EXIT(front, 1, import(front, "PK\x03\x04 and so on"));
    EXPECT_IN(front->result.err, "a workbook; save it as CSV");
}

/* What petctl prints, it takes. */
static void
expect_lists(struct front *front)
{
    char list[sizeof(front->result.out)];

    EXPECT_EXIT(front, 0, PETCTL(front, "list", "--all", "--json"));
    (void)strcpy(list, front->result.out);
    EXPECT_EXIT(front, 0, import(front, list));
    EXPECT_OUT(front, "3 of 3 pets are in the shop, 0 entries are wrong\n"
                      "0 are new\n");
    EXPECT_EXIT(front, 1,
                import(front, "{\"species\": \"cat\", \"name\": \"A\",\n"
                              "\"price\": \"1\"}\n{\"species\": \"cat\", "
                              "\"name\": \"B\", \"price\": \"2\", "
                              "\"status\": \"SOLD\"}"));
    EXPECT_IN(front->result.err, "standard input:3: entry 2: status: only");
}

/* A request has no currency with which the shop could notice. */
static void
expect_bounds(struct front *front)
{
    EXPECT_EXIT(front, 0, PETCTL(front, "list", "--max", "0"));
    EXPECT_OUT(front, "");
    EXPECT_EXIT(front, 2,
                PETCTL(front, "list", "--max", "900", "--currency", "JPY"));
    EXPECT_IN(front->result.err, "prices of this shop are in EUR");
    EXPECT_EXIT(front, 0,
                PETCTL(front, "list", "--max", "240", "--currency", "eur"));
    EXPECT_IN(front->result.out, "Leo");
    EXPECT_EXIT(front, 2, PETCTL(front, "list", "--max", "1.950"));
    EXPECT_IN(front->result.err, "--max 1.950: may be thousands or decimals");
}

/* A mark that nobody sees is no part of a password; and where it was made one,
 * the password is still good. */
static void
expect_passwords(struct front *front)
{
    static const char *const logins[][2] = {
        {"Ann ", "correct horse\n"},
        {"ann", MARK "correct horse\r\n"},
        {"old", MARK "correct horse\n"},
    };
    const char *const new_user[] = {"register", "ann", NULL};
    char argument[] = "password=" MARK "correct horse";
    size_t i;

    EXPECT_EXIT(front, 0,
                front_run(front, "PETCTL", MARK "correct horse\n", new_user));
    (void)setenv("RPCCTL_ADDRESS", front->petstored.address, 1);
    {
        const char *const words[] = {"call", "Register", "user=old", argument,
                                     NULL};

        EXPECT_EXIT(front, 0, front_run(front, "RPCCTL", NULL, words));
    }
    for (i = 0; i < sizeof(logins) / sizeof(logins[0]); i++) {
        const char *const words[] = {"login", logins[i][0], NULL};

        EXPECT_EXIT(front, 0, front_run(front, "PETCTL", logins[i][1], words));
    }
}

/* Servers speak of metadata and of fields: tools of their flags. */
static void
expect_flags(struct front *front)
{
    char path[FRONT_PATH_SIZE];

    (void)unsetenv("PAYCTL_TOKEN_FILE");
    EXPECT_EXIT(front, 64 + RPCRT_UNAUTHENTICATED, PAYCTL(front, "books"));
    EXPECT_IN(front->result.err, "a token is needed: --token-file FILE");
    EXPECT_EXIT(front, 64 + RPCRT_INVALID_ARGUMENT,
                PAYCTL(front, "list", "--token-file",
                       front_path(front, "operator", path)));
    EXPECT_IN(front->result.err, "--merchant NAME");
}

Test(forms, of_a_shop_are_taken_or_told_how_to_be, .timeout = 60)
{
    const char *const login[] = {"login", "sam", NULL};

    FRONT(front, true);
    EXPECT_EXIT(&front, 0,
                front_run(&front, "PETCTL", "keeper-of-the-keys\n", login));
    expect_sheets(&front);
    expect_lists(&front);
    expect_bounds(&front);
    expect_passwords(&front);
    expect_flags(&front);
}

Test(forms, words_too_many_are_pointed_out, .timeout = 60)
{
    const char *const flags[] = {"--engine", "memory", NULL};

    BARE_FRONT(front);
    cr_assert(front_store(&front, flags));
    EXPECT_EXIT(&front, 2, KVCTL(&front, "txn", "--then", "del a --to b c"));
    EXPECT_IN(front.result.err, "can't read 'del a --to b c'");
    EXPECT_EXIT(&front, 76, KVCTL(&front, "cluster", "status", "ipc://other"));
    EXPECT_IN(front.result.err, "'ipc://other' changes nothing");
}
