/*
 * kvctl del, where it could delete more than was meant.
 */
#include "clients/front.h"
#include "support/terminal.h"

static void
put_all(struct front *front, const char *const *keys)
{
    while (*keys != NULL) {
        EXPECT_EXIT(front, 0, KVCTL(front, "put", *keys++, "1"));
    }
}

/* Delete all keys on a terminal, with an answer; the exit code. */
static int
del_all(const char *answer)
{
    static const char *const words[] = {"del", "--prefix", "", NULL};
    char text[256];

    return terminal_run("KVCTL", words, "(yes/no) ", answer, text,
                        sizeof(text));
}

Test(del, takes_no_more_keys_than_were_meant, .timeout = 60)
{
    static const char *const keys[] = {"a", "b1", "b2", "b3", NULL};

    BARE_FRONT(front);
    cr_assert(
        front_store(&front, (const char *const[]){"--engine", "memory", NULL}));
    put_all(&front, keys);
    EXPECT_EXIT(&front, 1, KVCTL(&front, "del", "--prefix", "b", "--max", "2"));
    EXPECT_IN(front.result.err, "nothing was deleted");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "del", "--prefix", "b", "--max", "3"));
    EXPECT_OUT(&front, "deleted 3\n");
    cr_expect_eq(del_all("no"), 1);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "a"));
    cr_expect_eq(del_all("yes"), 0);
    EXPECT_EXIT(&front, 64 + RPCRT_NOT_FOUND, KVCTL(&front, "get", "a"));
    /* A program is not asked. */
    put_all(&front, keys);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "del", "--prefix", ""));
    EXPECT_OUT(&front, "deleted 4\n");
}
