/*
 * Reads the engine directly, at one revision: see census.h.
 */
#include "tests/outage/census.h"

#include "payment/books.h"
#include "petstore/record.pb-c.h"
#include "tests/support/stack.h"

#include <criterion/criterion.h>
#include <rpcrt/json.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINES_MAX 256u
#define TOTALS_MAX 8u
#define ID_DIGITS_MIN 12u
#define LENGTH(array) (sizeof(array) / sizeof((array)[0]))

/* The records of record.proto. A key with another prefix is listed without its
 * value. */
static const struct {
    const char *prefix;
    const ProtobufCMessageDescriptor *type;
} types[] = {
    {"payment card/", &payment__record__card__descriptor},
    {"payment payment/", &payment__record__payment__descriptor},
    {"payment entry/", &payment__record__entry__descriptor},
    {"payment repair/", &payment__record__repair__descriptor},
    {"payment idem/", &payment__record__once__descriptor},
    {"petstore pet/", &petstore__record__pet__descriptor},
    {"petstore picture/", &petstore__record__picture_part__descriptor},
    {"petstore user/", &petstore__record__user__descriptor},
    {"petstore session/", &petstore__record__session__descriptor},
    {"petstore cart/", &petstore__record__cart__descriptor},
    {"petstore kept/", &petstore__record__kept__descriptor},
    {"petstore order/", &petstore__record__order__descriptor},
    {"petstore idem/", &petstore__record__once__descriptor},
};

/* The keys that are left out: the store's own, and the actor runtime's. */
static const char *const ignored[] = {"!", "payment bank/",
                                      "petstore petstore/"};

/* The JSON members that are random, or that tell how a state was reached. */
static const char *const dropped[] = {
    "\"callId\":",     "\"clock\":",          "\"declinedRevision\":",
    "\"parameters\":", "\"passwordDigest\":", "\"repeated\":",
    "\"token\":"};

/* A merchant has many accounts, and a payment chooses one at random. So all
 * accounts with the same masked key make one line. */
struct total {
    char key[64];
    int64_t credits, debits, held;
};

struct census {
    char *lines[LINES_MAX];
    size_t n_lines;
    int64_t sum; /* of all accounts */
    struct total totals[TOTALS_MAX];
};

static bool
starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* -- masking --------------------------------------------------------------- */

static void
member_drop(char *text, const char *name)
{
    char *at;

    while ((at = strstr(text, name)) != NULL) {
        char *end = at + strcspn(at, ",}");

        if (at[-1] == ',') {
            at--;
        } else if (*end == ',') {
            end++;
        }
        memmove(at, end, strlen(end) + 1);
    }
}

void
census_mask(char *text)
{
    const char *start = text;
    char *to = text;

    for (size_t i = 0; i < LENGTH(dropped); i++) {
        member_drop(text, dropped[i]);
    }
    while (*text != '\0') {
        size_t n = strspn(text, "0123456789abcdef");
        bool is_account = to - start >= 4 && memcmp(to - 4, "EUR/", 4) == 0;

        if (n >= (is_account ? 1 : ID_DIGITS_MIN)) {
            *to++ = '#';
            text += n;
        } else {
            *to++ = *text++;
        }
    }
    *to = '\0';
}

void
census_print(const ProtobufCMessage *message, char ret_text[CENSUS_LINE_SIZE])
{
    struct rpcrt_json_error error;
    char *text = NULL;

    cr_assert_eq(rpcrt_json_print(message, NULL, NULL, &text, NULL, &error),
                 RPCRT_OK, "%s", error.text);
    cr_assert_lt(snprintf(ret_text, CENSUS_LINE_SIZE, "%s", text),
                 (int)CENSUS_LINE_SIZE);
    free(text);
}

/* -- records --------------------------------------------------------------- */

/* Name the user's password, since its hash has a random salt. */
static void
user_print(const Petstore__Record__User *user, char ret_text[CENSUS_LINE_SIZE])
{
    static const char *const known[] = {CENSUS_PASSWORD, STACK_PASSWORD,
                                        CENSUS_NEW_PASSWORD};
    const char *password = user->password;

    for (size_t i = 0; i < LENGTH(known) && password == user->password; i++) {
        if (crypto_pwhash_str_verify(user->password, known[i],
                                     strlen(known[i])) == 0) {
            password = known[i];
        }
    }
    (void)snprintf(ret_text, CENSUS_LINE_SIZE, "%s, staff %d, password '%s'",
                   user->name, user->staff, password);
}

static void
record_print(struct census *census, const ProtobufCMessageDescriptor *type,
             struct kvs_slice value, char ret_text[CENSUS_LINE_SIZE])
{
    ProtobufCMessage *record =
        protobuf_c_message_unpack(type, NULL, value.size, value.data);

    cr_assert_not_null(record, "a damaged %s", type->name);
    if (type == &payment__record__card__descriptor) {
        census->sum +=
            pay_account_posted(((Payment__Record__Card *)record)->account);
    }
    if (type == &petstore__record__user__descriptor) {
        user_print((Petstore__Record__User *)record, ret_text);
    } else {
        census_print(record, ret_text);
    }
    protobuf_c_message_free_unpacked(record, NULL);
}

static void
line_add(struct census *census, const char *line)
{
    cr_assert_lt(census->n_lines, LINES_MAX);
    census->lines[census->n_lines] = strdup(line);
    cr_assert_not_null(census->lines[census->n_lines]);
    census->n_lines++;
}

static void
account_add(struct census *census, const char *key, struct kvs_slice value)
{
    Payment__Record__Account *account =
        payment__record__account__unpack(NULL, value.size, value.data);
    struct total *total = census->totals;

    cr_assert_not_null(account, "%s is damaged", key);
    while (total->key[0] != '\0' && strcmp(total->key, key) != 0) {
        total++;
        cr_assert_lt(total, census->totals + TOTALS_MAX);
    }
    (void)snprintf(total->key, sizeof(total->key), "%.63s", key);
    total->credits += account->credits_posted;
    total->debits += account->debits_posted;
    total->held += account->debits_pending;
    census->sum += pay_account_posted(account);
    payment__record__account__free_unpacked(account, NULL);
}

static void
totals_print(struct census *census)
{
    char line[CENSUS_LINE_SIZE];

    for (size_t i = 0; i < TOTALS_MAX && census->totals[i].key[0] != '\0';
         i++) {
        const struct total *total = &census->totals[i];

        (void)snprintf(line, sizeof(line),
                       "%scredits %lld, debits %lld, held %lld", total->key,
                       (long long)total->credits, (long long)total->debits,
                       (long long)total->held);
        line_add(census, line);
    }
}

static bool
entry_visit(void *arg, const struct kvs_entry *entry)
{
    struct census *census = arg;
    char line[KVS_FULL_KEY_SIZE_MAX + 1 + CENSUS_LINE_SIZE];
    size_t size = entry->key.size;

    for (size_t i = 0; i < size; i++) {
        line[i] = (char)(entry->key.data[i] < ' ' ? ' ' : entry->key.data[i]);
    }
    line[size++] = ' ';
    line[size] = '\0';
    for (size_t i = 0; i < LENGTH(ignored); i++) {
        if (starts_with(line, ignored[i])) {
            return true;
        }
    }
    for (size_t i = 0; i < LENGTH(types); i++) {
        if (starts_with(line, types[i].prefix)) {
            record_print(census, types[i].type, entry->value, line + size);
        }
    }
    census_mask(line);
    if (starts_with(line, "payment account/")) {
        account_add(census, line, entry->value);
    } else {
        line_add(census, line);
    }
    return true;
}

static int
line_compare(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

void
census_take(struct kvs_engine *engine, char ret_text[CENSUS_SIZE])
{
    static const uint8_t first = 0;
    static const uint8_t end = 0xff;
    struct census census = {.n_lines = 0};
    const struct kvs_scan scan = {.span = {{&first, 1}, {&end, 1}, false},
                                  .visit = entry_visit,
                                  .arg = &census};
    struct common_error error;
    struct kvs_header header;
    size_t size = 1;

    cr_assert_eq(kvs_engine_scan(engine, &scan, &error, &header), RPCRT_OK);
    totals_print(&census);
    qsort(census.lines, census.n_lines, sizeof(char *), line_compare);
    memcpy(ret_text, "\n", 2);
    for (size_t i = 0; i < census.n_lines; i++) {
        size += (size_t)snprintf(ret_text + size, CENSUS_SIZE - size, "%s\n",
                                 census.lines[i]);
        cr_assert_lt(size, CENSUS_SIZE);
        free(census.lines[i]);
    }
    cr_assert_eq(census.sum, 0, "the books don't balance:%s", ret_text);
}

const char *
census_difference(const char *expected, const char *found)
{
    static char text[4 * CENSUS_SIZE];
    const char *at[2] = {expected, found};
    size_t size = 0;

    text[0] = '\0';
    while (*at[0] != '\0' || *at[1] != '\0') {
        size_t n[2] = {strcspn(at[0], "\n") + 1, strcspn(at[1], "\n") + 1};
        int order = strncmp(at[0], at[1], n[0]);
        int side = *at[0] == '\0' || (*at[1] != '\0' && order > 0);

        if (order == 0) {
            at[1] += n[1];
        } else {
            size +=
                (size_t)snprintf(text + size, sizeof(text) - size, "%c %.*s",
                                 "-+"[side], (int)n[side], at[side]);
        }
        at[side] += n[side];
    }
    return text;
}
