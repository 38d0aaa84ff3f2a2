/*
 * Start the services as processes: see daemon_fixture.h.
 */
#include "support/daemon_fixture.h"

#include <criterion/criterion.h>
#include <stdarg.h>
#include <stdio.h>

void
daemon_fixture_switch(struct daemon_fixture *fixture, const char *flag)
{
    cr_assert_lt(fixture->n_words + 1,
                 sizeof(fixture->words) / sizeof(fixture->words[0]));
    fixture->words[fixture->n_words++] = flag;
}

void
daemon_fixture_flag(struct daemon_fixture *fixture, const char *flag,
                    const char *format, ...)
{
    char *value = fixture->values[fixture->n_words];
    va_list arguments;
    int length;

    va_start(arguments, format);
    length = vsnprintf(value, sizeof(fixture->values[0]), format, arguments);
    va_end(arguments);
    cr_assert(length >= 0 && (size_t)length < sizeof(fixture->values[0]));
    daemon_fixture_switch(fixture, flag);
    daemon_fixture_switch(fixture, value);
}

static void
add_file(struct daemon_fixture *fixture, const char *flag, const char *name)
{
    daemon_fixture_flag(fixture, flag, "%s/%s", fixture->folder, name);
}

static void
start(const struct daemon_fixture *fixture, const char *variable,
      struct daemon *ret_daemon)
{
    const struct daemon_options options = {.log = fixture->log};

    cr_assert(daemon_start(ret_daemon, variable, fixture->words, &options),
              "%s did not start, see %s", variable,
              fixture->log == NULL ? "its log" : fixture->log);
}

void
daemon_fixture_kv(struct daemon_fixture *fixture, struct daemon *ret_daemon)
{
    add_file(fixture, "--tokens", "kv-tokens");
    start(fixture, "KVD", ret_daemon);
}

void
daemon_fixture_payment(struct daemon_fixture *fixture,
                       struct daemon *ret_daemon)
{
    daemon_fixture_flag(fixture, "--kv", "%s", fixture->kv);
    add_file(fixture, "--kv-token-file", "kv-payment");
    add_file(fixture, "--tokens", "tokens");
    add_file(fixture, "--secrets", "secrets");
    start(fixture, "PAYMENTD", ret_daemon);
}

void
daemon_fixture_shop(struct daemon_fixture *fixture, struct daemon *ret_daemon)
{
    daemon_fixture_flag(fixture, "--kv", "%s", fixture->kv);
    add_file(fixture, "--kv-token-file", "kv-petstore");
    daemon_fixture_flag(fixture, "--payment", "%s", fixture->payment);
    add_file(fixture, "--payment-token-file", "merchant");
    add_file(fixture, "--staff", "staff");
    daemon_fixture_flag(fixture, "--hash-memory", "8K");
    daemon_fixture_flag(fixture, "--hash-passes", "1");
    start(fixture, "PETSTORED", ret_daemon);
}
