/*
 * kvctl del, where it could delete more than was meant.
 */
#include "clients/front.h"
#include "kv/v1/kv.server.h"
#include "support/probe.h"

static void
put_all(struct front *front, const char *const *keys)
{
    while (*keys != NULL) {
        EXPECT_EXIT(front, 0, KVCTL(front, "put", *keys++, "1"));
    }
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
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "a"));
}

Test(del, names_the_flag_for_more_keys_than_fit_one_step, .timeout = 240)
{
    static const char *const fill[] = {
        "-c",
        "for i in $(seq 101); do\n"
        "  seq -f \"--then=put k$i-%g 1\" 100 | xargs -d '\\n' $KVCTL txn "
        ">/dev/null || exit\n"
        "done",
        NULL};

    BARE_FRONT(front);
    cr_assert(
        front_store(&front, (const char *const[]){"--engine", "memory", NULL}));
    cr_assert_eq(setenv("SHELL", "/bin/sh", 1), 0);
    EXPECT_EXIT(&front, 0, front_run(&front, "SHELL", NULL, fill));
    cr_assert_neq(KVCTL(&front, "del", "--prefix", "k"), 0);
    EXPECT_IN(front.result.err, "nothing was deleted; with --max N");
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "del", "--prefix", "k", "--max", "20000"));
    EXPECT_OUT(&front, "deleted 10100\n");
}

/* An unset variable gives an empty KEY, or none if it has no quotes. */
Test(del, takes_all_keys_only_with_all, .timeout = 60)
{
    static const char *const keys[] = {"a", "b", NULL};
    static const struct {
        const char *words[5];
        int exit_code;
        const char *message; /* NULL: none */
        const char *left;
    } cases[] = {
        {{"del", "--all"}, 0, NULL, "deleted 0\n"},
        {{"del", "--all", "--max", "2"}, 0, NULL, "deleted 0\n"},
        {{"del", "--all", "--max", "1"}, 1, "nothing was", "deleted 2\n"},
        {{"del", "--prefix", "a"}, 0, NULL, "deleted 1\n"},
        {{"del", "--prefix", ""}, 2, "use --all", "deleted 2\n"},
        {{"del", "--from", ""}, 2, "use --all", "deleted 2\n"},
        {{"del", "", "--to", "b"}, 2, "use --all", "deleted 2\n"},
        {{"del", "a", "--to", ""}, 2, "--to is empty", "deleted 2\n"},
        {{"del", "a", "--to", "b"}, 0, NULL, "deleted 1\n"},
        {{"del", "a", "--to=b", "--from"}, 2, "exclude", "deleted 2\n"},
        {{"del", "a", "b"}, 2, "KEY --to END", "deleted 2\n"},
        {{"txn", "--then", "del a --to b"}, 0, NULL, "deleted 1\n"},
        {{"txn", "--then", "del  --to b"}, 2, "can't read", "deleted 2\n"},
        {{"txn", "--then", "del a --to "}, 2, "can't read", "deleted 2\n"},
        {{"txn", "--then", "del a b"}, 2, "[--to END]", "deleted 2\n"},
        {{"del"}, 2, "expected KEY", "deleted 2\n"},
        {{"del", "--prefix"}, 2, "expected KEY", "deleted 2\n"},
        {{"del", "--all", "a"}, 2, "excludes", "deleted 2\n"},
        {{"del", "--all", "--prefix"}, 2, "excludes", "deleted 2\n"}};

    BARE_FRONT(front);
    cr_assert(
        front_store(&front, (const char *const[]){"--engine", "memory", NULL}));
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        put_all(&front, keys);
        EXPECT_EXIT(&front, cases[i].exit_code,
                    front_run(&front, "KVCTL", NULL, cases[i].words));
        if (cases[i].message != NULL) {
            EXPECT_IN(front.result.err, cases[i].message);
        } else {
            cr_expect_str_empty(front.result.err);
        }
        EXPECT_EXIT(&front, 0, KVCTL(&front, "del", "a", "--to", "z"));
        EXPECT_OUT(&front, cases[i].left);
    }
}

static Kv__V1__Header header = KV__V1__HEADER__INIT;

static enum rpcrt_code
find_none(void *self, struct rpcrt_ctx *ctx,
          const Kv__V1__RangeRequest *request, Kv__V1__RangeReply *reply)
{
    (void)self, (void)ctx, (void)request;
    reply->header = &header;
    return RPCRT_OK;
}

static enum rpcrt_code
delete_two(void *self, struct rpcrt_ctx *ctx,
           const Kv__V1__DeleteRangeRequest *request,
           Kv__V1__DeleteRangeReply *reply)
{
    (void)self, (void)ctx, (void)request;
    reply->header = &header;
    reply->deleted = 2;
    return RPCRT_OK;
}

/* Serve a store that gains two keys just after they were counted. */
static enum rpcrt_code
serve_growing(struct rpcrt_server *server, void *self)
{
    static const struct kv_service growing = {.range = find_none,
                                              .delete_range = delete_two};

    return kv_serve(server, &growing, self);
}

/* With --max, keys that are added after the count are kept, even if the count
 * found none. */
Test(del, keeps_keys_that_come_after_the_count, .timeout = 60)
{
    BARE_FRONT(front);
    BED_WITH(bed, "ipc", serve_growing, NULL);
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "--address", bed.address, "del", "--prefix", "b",
                      "--max", "1"));
    EXPECT_OUT(&front, "deleted 0\n");
}
