/*
 * Run each row of cases.txt as a test named SECTION/ROW: ask the oracle, then
 * try every transport and engine in both roles.
 */
#include "rpcrt/tls/certificates/judges.h"

#include "support/matrix.h"
#include <criterion/criterion.h>
#include <criterion/options.h>
#include <mbedtls/version.h>
#include <regex.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct column {
    const char *name;
    const char *library; /* the key of a row that overrides its verdict */
    enum transport transport;
};

static const struct column oracle = {.name = "oracle", .library = "oracle"};
static const struct column https = {"https", "openssl", HTTP};
static const struct column native_mbedtls = {"mbedtls", "mbedtls", NATIVE};
static const struct column native_openssl = {"openssl", "openssl", NATIVE};

static bool
matches(const char *text, const char *pattern)
{
    regex_t regex;
    bool found;

    cr_assert_eq(regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB), 0, "%s",
                 pattern);
    found = regexec(&regex, text, 0, NULL, 0) == 0;
    regfree(&regex);
    return found;
}

/* Return whether a message has the common name of one of `names`, as in
 * "leaf|middle". "-" asks for no name. */
static bool
names_certificate(struct pki *pki, const char *message, char *names)
{
    for (const char *name; (name = strsep(&names, "|")) != NULL;) {
        const X509_NAME *subject;
        const ASN1_STRING *common_name;

        if (strcmp(name, "-") == 0) {
            return true;
        }
        subject = X509_get_subject_name(pki_cert(pki, name)->x509);
        common_name = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(
            subject, X509_NAME_get_index_by_NID(subject, NID_commonName, -1)));
        if (strstr(message, (const char *)ASN1_STRING_get0_data(common_name)) !=
            NULL) {
            return true;
        }
    }
    return false;
}

/* Return how an outcome departs from a verdict, or NULL. */
static const char *
find_fault(struct pki *pki, const struct outcome *outcome, const char *verdict,
           bool is_oracle)
{
    char copy[64];
    char *cause = copy;
    char *names;
    const char *pattern;

    if (is_oracle && strcmp(verdict, "either") == 0) {
        return NULL;
    }
    if (strcmp(verdict, "ok") == 0) {
        return outcome->accepted ? NULL : "rejected";
    }
    (void)snprintf(copy, sizeof copy, "%s", verdict);
    names = strsep(&cause, ":");
    pattern = cause != NULL
                  ? row_get(pki->row, is_oracle ? "oracle" : "rpcrt", cause)
                  : NULL;
    cr_assert_not_null(pattern, "%s: unknown verdict", verdict);
    if (outcome->accepted) {
        return "accepted";
    }
    if (!matches(outcome->message, pattern)) {
        return "wrong cause";
    }
    return is_oracle || names_certificate(pki, outcome->message, names)
               ? NULL
               : "certificate not named";
}

/* Return the verdict that a row expects of a judge. */
static const char *
expected(const struct row *row, const struct column *column)
{
    const char *library = column->library;
    unsigned major = strcmp(library, "mbedtls") == 0
                         ? mbedtls_version_get_number() >> 24
                         : OPENSSL_version_major();
    const char *verdict;
    char versioned[24];

    (void)snprintf(versioned, sizeof versioned, "%s%u", library, major);
    verdict = row_get(row, "", versioned);
    verdict = verdict != NULL ? verdict : row_get(row, "", column->name);
    verdict = verdict != NULL ? verdict : row_get(row, "", library);
    return verdict != NULL ? verdict : row->verdict;
}

/* Return whether an end judges a row in this run. Unless the row names one,
 * MATRIX=once chooses one of the two. */
static bool
is_judge(const struct row *row, bool as_client)
{
    return row_get(row, "", "judge") != NULL
               ? row_is(row, "judge", as_client ? "client" : "server")
               : matrix_has(row->name, as_client, 2);
}

static void
check_cell(struct pki *pki, const struct column *column, bool as_client)
{
    const struct row *row = pki->row;
    const char *verdict = expected(row, column);
    const char *resumes = row_get(row, "", "resumes");
    bool is_oracle = column == &oracle;
    struct outcome outcome = is_oracle ? ask_oracle(pki, as_client)
                             : as_client
                                 ? judge_as_client(pki, column->transport)
                                 : judge_as_server(pki, column->transport);
    const char *fault = find_fault(pki, &outcome, verdict, is_oracle);
    char cell[32];

    (void)snprintf(cell, sizeof cell, "%s-%s", column->name,
                   as_client ? "client" : "server");
    if (fault == NULL && resumes != NULL &&
        outcome.resumed != (strstr(resumes, cell) != NULL)) {
        fault = outcome.resumed ? "resumed" : "not resumed";
    }
    cr_expect_null(fault, "%s/%s: %s: expected %s, but %s: %s", row->section,
                   row->name, cell, verdict, fault, outcome.message);
    cr_log_info("%s: %s", cell,
                outcome.accepted ? "accepted" : outcome.message);
}

static void
check_column(struct pki *pki, const struct column *column)
{
    if (is_judge(pki->row, true)) {
        check_cell(pki, column, true);
    }
    if (is_judge(pki->row, false)) {
        check_cell(pki, column, false);
    }
}

static void
check_row(void)
{
    size_t n_rows;
    const struct row *row = table_read(&n_rows);

    while (strcmp(row->section, criterion_current_test->category) != 0 ||
           strcmp(row->name, criterion_current_test->name) != 0) {
        row++;
    }
    PKI(pki, row);
    check_column(&pki, &oracle);
    check_column(&pki, &https);
    check_column(&pki, &native_mbedtls);
    cr_assert_eq(rpcrt_tls_use_openssl(), RPCRT_OK, "%s", rpcrt_last_error());
    check_column(&pki, &native_openssl);
}

/* -- one test for each row ------------------------------------------------- */

/* Do what the macro Test() does around a test's body. */
static void
run_row(void)
{
    criterion_internal_test_setup();
    criterion_internal_test_main(check_row);
    criterion_internal_test_teardown();
}

struct row_test {
    struct criterion_test test;
    struct criterion_test_extra_data data;
    char identifier[96];
};

/* Export main(): criterion looks it up by name, to divert its workers. */
__attribute__((visibility("default"))) int
main(int argc, char **argv)
{
    struct criterion_test_set *all = criterion_initialize();
    size_t n_rows;
    const struct row *rows = table_read(&n_rows);
    struct row_test *tests = calloc(n_rows, sizeof *tests);
    bool passed = tests != NULL;

    /* The machine's openssl.cnf may change verdicts, or choose slow curves. */
    (void)setenv("OPENSSL_CONF", "/dev/null", 1);
    for (size_t i = 0; passed && i < n_rows; i++) {
        struct row_test *made = &tests[i];

        (void)snprintf(made->identifier, sizeof made->identifier, "%s/%s",
                       rows[i].section, rows[i].name);
        made->data =
            (struct criterion_test_extra_data){.identifier_ = made->identifier,
                                               .file_ = TABLE_PATH,
                                               .line_ = rows[i].line,
                                               .timeout = 60};
        made->test = (struct criterion_test){rows[i].name, rows[i].section,
                                             run_row, &made->data};
        criterion_register_test(all, &made->test);
    }
    if (passed && criterion_handle_args(argc, argv, true) != 0) {
        passed = criterion_run_all_tests(all) != 0;
    }
    criterion_finalize(all);
    free(tests);
    return passed ? 0 : 1;
}
