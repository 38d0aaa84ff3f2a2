/*
 * The tools as people use them: on a terminal, and with typing mistakes.
 */
#include "clients/front.h"
#include "support/terminal.h"

#include <stdio.h>
#include <stdlib.h>

#define EXPIRY "--expiry", "12/2098"
#define ID_SIZE 40u
#define SHORT(id) ((id) + 24)

static char screen[16384];

#define AT_TERMINAL(tool, ...)                                                 \
    terminal_run(tool, (const char *const[]){__VA_ARGS__, NULL}, NULL, NULL,   \
                 screen, sizeof(screen))
#define RUN(front, tool, ...)                                                  \
    front_run(front, tool, NULL, (const char *const[]){__VA_ARGS__, NULL})

TestSuite(people, .timeout = 60);

Test(people, are_told_what_they_may_have_meant)
{
    struct front front;

    EXPECT_EXIT(&front, 2, PETCTL(&front, "lst"));
    EXPECT_IN(front.result.err, "'lst' (did you mean list?); see --help");
    EXPECT_EXIT(&front, 2, KVCTL(&front, "gte"));
    EXPECT_IN(front.result.err, "(did you mean get?)");
    EXPECT_EXIT(&front, 2, PETCTL(&front, "list", "--specis=cat"));
    EXPECT_IN(front.result.err, "(did you mean --species?)");
    EXPECT_EXIT(&front, 2, PAYCTL(&front, "--Adress", "x"));
    EXPECT_IN(front.result.err, "(did you mean --address?)");
    EXPECT_EXIT(&front, 2, RUN(&front, "KVD", "--lsiten=x"));
    EXPECT_IN(front.result.err, "'--lsiten' (did you mean --listen?)");
    EXPECT_EXIT(&front, 2, PETCTL(&front, "juggle"));
    EXPECT_NOT_IN(front.result.err, "did you mean");
    EXPECT_EXIT(&front, 1, KVCTL(&front, "snapshot", "--keep", "0", "/"));
    EXPECT_IN(front.result.err, "--keep");
}

Test(people, get_examples_first)
{
    static const char *const programs[] = {
        "RPCCTL", "KVCTL", "PETCTL", "PAYCTL", "KVD", "PAYMENTD", "PETSTORED"};
    struct front front;

    for (size_t i = 0; i < sizeof(programs) / sizeof(programs[0]); i++) {
        EXPECT_EXIT(&front, 0, RUN(&front, programs[i], "--help"));
        cr_expect_eq(strstr(front.result.out, "\n\nExamples:\n  "),
                     strchr(front.result.out, '\n'), "%s", programs[i]);
    }
    EXPECT_EXIT(&front, 2, RUN(&front, "KVD", "--no-auth"));
    EXPECT_IN(front.result.err, "For example:\n  kvd --engine memory");
}

Test(people, see_a_red_error_and_no_empty_table)
{
    char address[FRONT_PATH_SIZE + 8];
    char path[FRONT_PATH_SIZE];

    BARE_FRONT(front);
    (void)snprintf(address, sizeof(address), "ipc://%s",
                   front_path(&front, "nobody", path));
    cr_assert_eq(setenv("TERM", "xterm", 1), 0);
    cr_assert_eq(unsetenv("NO_COLOR"), 0);
    cr_assert_eq(unsetenv("PAYCTL_TOKEN_FILE"), 0);
    cr_assert_geq(AT_TERMINAL("PAYCTL", "--address", address, "--timeout",
                              "100ms", "books"),
                  64, "%s", screen);
    EXPECT_IN(screen, "\033[31mpayctl: books: ");
    EXPECT_NOT_IN(screen, "OWNER");
    cr_assert_eq(setenv("NO_COLOR", "1", 1), 0);
    cr_assert_geq(AT_TERMINAL("PETCTL", "--address", address, "--timeout",
                              "100ms", "list"),
                  64, "%s", screen);
    EXPECT_NOT_IN(screen, "\033");
    EXPECT_NOT_IN(screen, "SPECIES");
}

/* U+009B begins an escape sequence, and U+202E reverses the text after it. */
#define TRICKY "a\xc2\x9b-\xe2\x80\xae-\033-\xff\r-\t\xc3\xa9\r\nz"
#define WATCH "watch", "k", "--revision", "1", "--until-revision", "1"

Test(people, get_no_control_characters_from_the_store_but_pipes_do)
{
    BARE_FRONT(front);
    cr_assert(
        front_store(&front, (const char *const[]){"--engine", "memory", NULL}));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "k", TRICKY));
    cr_assert_eq(AT_TERMINAL("KVCTL", WATCH), 0, "%s", screen);
    EXPECT_IN(screen, "k\ta--\\x1b-\\xff\\x0d-\\x09\xc3\xa9\\x0d\\x0az\t1\t1");
    cr_assert_eq(AT_TERMINAL("KVCTL", "get", "k"), 0, "%s", screen);
    EXPECT_IN(screen,
              "a\\xc2\\x9b-\\xe2\\x80\\xae-\\x1b-\\xff\\x0d-\t\xc3\xa9\r");
    EXPECT_NOT_IN(screen, "\\x0a");
    EXPECT_EXIT(&front, 0, KVCTL(&front, WATCH));
    EXPECT_IN(front.result.out, "k\ta\xc2\x9b-\xe2\x80\xae-\\x1b-");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "k"));
    EXPECT_OUT(&front, TRICKY);
}

static void
issue(struct front *front, const char *card)
{
    EXPECT_EXIT(front, 0,
                PAYCTL(front, "issue", card, EXPIRY, "--balance", "100.00",
                       "--currency", "EUR"));
}

Test(people, type_short_ids_of_payments_and_see_a_merchant_once)
{
    char merchant[FRONT_PATH_SIZE];
    char card[FRONT_PATH_SIZE];
    char ids[6][ID_SIZE];

    FRONT(front, false);
    issue(&front, front_at(&front, "good.card", card));
    (void)front_path(&front, "merchant", merchant);
    for (size_t i = 0; i < 6; i++) {
        EXPECT_EXIT(&front, 0,
                    PAYCTL(&front, "--token-file", merchant, "authorize", card,
                           EXPIRY, "--amount", "2", "--currency", "EUR",
                           "--json"));
        front_member(front.result.out, "id", ids[i], ID_SIZE);
        EXPECT_EXIT(&front, 0,
                    PAYCTL(&front, "--token-file", merchant, "capture",
                           SHORT(ids[i]), "--amount", "1"));
        EXPECT_IN(front.result.out, ids[i]);
    }
    cr_assert_eq(AT_TERMINAL("PAYCTL", "--token-file", merchant, "list"), 0);
    EXPECT_IN(screen, SHORT(ids[0]));
    EXPECT_NOT_IN(screen, ids[0]);
    EXPECT_EXIT(&front, 0, PAYCTL(&front, "--token-file", merchant, "list"));
    EXPECT_IN(front.result.out, ids[0]);
    EXPECT_EXIT(&front, 0,
                PAYCTL(&front, "show", "--merchant", "shop", SHORT(ids[1])));
    EXPECT_IN(front.result.out, ids[1]);

    cr_expect_neq(PAYCTL(&front, "show", SHORT(ids[1])), 0);
    EXPECT_IN(front.result.err, "--merchant NAME");

    /* The start of an id is not a short id, even if no other id has it. */
    ids[0][24] = '\0';
    cr_expect_geq(PAYCTL(&front, "--token-file", merchant, "refund", ids[0]),
                  64);

    cr_assert_eq(AT_TERMINAL("PAYCTL", "books"), 0);
    EXPECT_IN(screen, " 6.00 EUR");
    EXPECT_IN(screen, "MERCHANT");
    EXPECT_NOT_IN(strstr(screen, "MERCHANT") + 1, "MERCHANT");
}

Test(people, type_short_ids_of_orders)
{
    char card[FRONT_PATH_SIZE];
    char start[ID_SIZE];
    char id[ID_SIZE];

    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 0,
                PETCTL(&front, "add", "--id", "tom", "--species", "cat",
                       "--name", "Tom", "--price", "1"));
    EXPECT_EXIT(&front, 0, PETCTL(&front, "list", "--text", "Kittens"));
    EXPECT_IN(front.result.out, "Tom");
    EXPECT_EXIT(&front, 0, PETCTL(&front, "cart", "add", "tom"));
    (void)front_at(&front, "good.card", card); /* it isn't issued yet */
    cr_assert_geq(PETCTL(&front, "checkout", "--card", card, EXPIRY), 64);
    EXPECT_EXIT(&front, 0, PETCTL(&front, "orders", "--json"));
    front_member(front.result.out, "id", id, sizeof(id));
    cr_assert_eq(AT_TERMINAL("PETCTL", "orders"), 0);
    EXPECT_IN(screen, SHORT(id));
    EXPECT_NOT_IN(screen, id);
    issue(&front, card);
    EXPECT_EXIT(&front, 0,
                PETCTL(&front, "checkout", "--card", card, EXPIRY, "--order",
                       SHORT(id)));
    EXPECT_EXIT(&front, 0, PETCTL(&front, "order", "--any", SHORT(id)));
    EXPECT_IN(front.result.out, id);
    (void)snprintf(start, sizeof(start), "%.10s", id);
    cr_expect_geq(PETCTL(&front, "cancel", start), 64);
    EXPECT_EXIT(&front, 0, PETCTL(&front, "cancel", SHORT(id)));
    EXPECT_IN(front.result.out, "REFUNDED");
}
