/*
 * The small parts of the store: records on disk, the ordered map, namespaces,
 * rules for requests, tokens, and what a member of a cluster knows of others.
 */
#include "kv/store/model.h"
#include "kv/lmdb/record.h"
#include "kv/raft/node_inner.h"
#include "kv/store/skiplist.h"
#include "kv/access/access.h"

#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* -- records --------------------------------------------------------------- */

static const struct kvs_log_pos place = {0x0102030405060708, 9};

static struct kvs_slice
record_make(uint8_t bytes[128], uint64_t lease)
{
    struct kvs_entry entry = {.key = kvs_slice_text("the key"),
                              .value = kvs_slice_text("the value"),
                              .create_revision = 77,
                              .version = 5,
                              .lease = lease};

    kvs_record_write(&entry, place, bytes);
    return (struct kvs_slice){bytes, kvs_record_size(&entry)};
}

static void
expect_record(uint64_t lease)
{
    uint8_t bytes[128];
    struct kvs_slice record = record_make(bytes, lease);
    struct kvs_entry entry;

    cr_assert(kvs_record_read(record, place, false, &entry));
    cr_expect_eq(entry.create_revision, 77);
    cr_expect_eq(entry.mod_revision, place.revision);
    cr_expect_eq(entry.version, 5);
    cr_expect_eq(kvs_slice_compare(entry.key, kvs_slice_text("the key")), 0);
    cr_expect_eq(kvs_slice_compare(entry.value, kvs_slice_text("the value")),
                 0);
    cr_expect_eq(entry.lease, lease);
    cr_assert(kvs_record_read(record, place, true, &entry));
    cr_expect_eq(entry.value.size, 0);
    cr_expect_eq(entry.lease, lease);
}

Test(record, is_read_as_it_was_written)
{
    expect_record(0);
    expect_record(0x1122334455667788);
}

Test(record, shows_every_flipped_bit)
{
    uint8_t bytes[128];
    struct kvs_slice record = record_make(bytes, 99);
    struct kvs_entry entry;
    size_t i;

    for (i = 0; i < record.size * 8; i++) {
        bytes[i / 8] ^= (uint8_t)(1u << i % 8);
        cr_assert_not(kvs_record_read(record, place, false, &entry), "bit %zu",
                      i);
        bytes[i / 8] ^= (uint8_t)(1u << i % 8);
    }
    cr_assert(kvs_record_read(record, place, false, &entry));
}

Test(record, shows_a_wrong_length_and_a_wrong_place)
{
    uint8_t bytes[128] = {0};
    struct kvs_slice record = record_make(bytes, 0);
    struct kvs_log_pos other = {place.revision, place.number + 1};
    struct kvs_entry entry;
    size_t size;

    for (size = 0; size < sizeof(bytes); size++) {
        struct kvs_slice part = {bytes, size};

        cr_assert_eq(kvs_record_read(part, place, false, &entry),
                     size == record.size);
    }
    cr_assert_not(kvs_record_read(record, other, false, &entry));
}

Test(pointer, sorts_new_versions_first)
{
    uint8_t old[KVS_POINTER_SIZE];
    uint8_t new[KVS_POINTER_SIZE];
    struct kvs_log_pos read = {0, 0};
    bool deleted = false;

    kvs_pointer_write((struct kvs_log_pos){255, 3}, false, old);
    kvs_pointer_write((struct kvs_log_pos){256, 4}, true, new);
    cr_expect_lt(memcmp(new, old, KVS_POINTER_SIZE), 0);
    cr_assert(kvs_pointer_read((struct kvs_slice){new, KVS_POINTER_SIZE}, &read,
                               &deleted));
    cr_expect_eq(read.revision, 256);
    cr_expect_eq(read.number, 4);
    cr_expect(deleted);
    cr_expect_not(
        kvs_pointer_read((struct kvs_slice){new, 12}, &read, &deleted));
}

Test(state, shows_every_flipped_bit)
{
    struct kvs_state state = {
        .epoch = 2, .revision = 300, .oldest_revision = 7, .pruned = {8, 1}};
    struct kvs_state read;
    uint8_t bytes[KVS_STATE_SIZE];
    struct kvs_slice slice = {bytes, sizeof(bytes)};
    size_t i;

    memset(state.store_id, 'a', KVS_ID_DIGITS);
    kvs_state_write(&state, bytes);
    cr_assert(kvs_state_read(slice, &read));
    cr_expect_str_eq(read.store_id, state.store_id);
    cr_expect_eq(read.epoch, 2);
    cr_expect_eq(read.revision, 300);
    cr_expect_eq(read.oldest_revision, 7);
    cr_expect_eq(read.pruned.revision, 8);
    cr_expect_eq(read.pruned.number, 1);
    for (i = 0; i < sizeof(bytes) * 8; i++) {
        bytes[i / 8] ^= (uint8_t)(1u << i % 8);
        cr_assert_not(kvs_state_read(slice, &read), "bit %zu", i);
        bytes[i / 8] ^= (uint8_t)(1u << i % 8);
    }
}

/* -- the ordered map ------------------------------------------------------- */

#define NODES 2000u

static struct kvs_skipnode *
insert(struct kvs_skiplist *list, const char *key)
{
    struct kvs_skipnode *node =
        kvs_skiplist_node_new(list, kvs_slice_text(key));

    cr_assert_not_null(node);
    kvs_skiplist_insert(list, node);
    return node;
}

/* The list is ordered, and the same in both directions. */
static size_t
check_order(const struct kvs_skiplist *list)
{
    const struct kvs_skipnode *node;
    const struct kvs_skipnode *before = NULL;
    size_t n = 0;

    for (node = list->first[0]; node != NULL; node = node->next[0]) {
        cr_assert(before == NULL ||
                  kvs_slice_compare(before->key, node->key) < 0);
        cr_assert_eq(node->prev, before);
        before = node;
        n++;
    }
    cr_assert_eq(list->last, before);
    return n;
}

Test(skiplist, keeps_its_order_while_nodes_come_and_go)
{
    static struct kvs_skipnode *nodes[NODES];
    struct kvs_skiplist list;
    char key[16];
    unsigned i;

    cr_assert(kvs_skiplist_init(&list));
    for (i = 0; i < NODES; i++) {
        (void)snprintf(key, sizeof(key), "%u", i * 7919u % NODES);
        nodes[i] = insert(&list, key);
    }
    cr_assert_eq(check_order(&list), NODES);
    for (i = 0; i < NODES; i += 2) {
        kvs_skiplist_remove(&list, nodes[i]);
    }
    cr_assert_eq(check_order(&list), NODES / 2);
    for (i = 0; i < NODES; i++) {
        struct kvs_skipnode *found = kvs_skiplist_find(&list, nodes[i]->key);

        cr_assert_eq(found, i % 2 == 0 ? NULL : nodes[i]);
    }
    for (i = 0; i < NODES; i += 2) {
        free(nodes[i]);
    }
    kvs_skiplist_fini(&list);
}

Test(skiplist, finds_neighbours)
{
    struct kvs_skiplist list;
    struct kvs_skipnode *b;
    struct kvs_skipnode *d;

    cr_assert(kvs_skiplist_init(&list));
    cr_expect_null(kvs_skiplist_find_from(&list, kvs_slice_text("")));
    cr_expect_null(kvs_skiplist_find_before(&list, kvs_slice_text("z")));
    b = insert(&list, "b");
    d = insert(&list, "d");
    cr_expect_eq(kvs_skiplist_find_from(&list, kvs_slice_text("a")), b);
    cr_expect_eq(kvs_skiplist_find_from(&list, kvs_slice_text("b")), b);
    cr_expect_eq(kvs_skiplist_find_from(&list, kvs_slice_text("c")), d);
    cr_expect_null(kvs_skiplist_find_from(&list, kvs_slice_text("e")));
    cr_expect_null(kvs_skiplist_find_before(&list, kvs_slice_text("b")));
    cr_expect_eq(kvs_skiplist_find_before(&list, kvs_slice_text("d")), b);
    cr_expect_eq(kvs_skiplist_find_before(&list, kvs_slice_text("e")), d);
    kvs_skiplist_fini(&list);
}

/* -- namespaces ------------------------------------------------------------ */

Test(space, names_are_plain_words)
{
    static const char *const good[] = {"a", "Shop-1", "x.y_z"};
    static const char *const bad[] = {"", "a b", "a/b", "\xc3\xa9", "a\n"};
    char longest[KVS_NAMESPACE_SIZE_MAX + 2];
    size_t i;

    for (i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        cr_expect(kvs_namespace_name_ok(kvs_slice_text(good[i])), "%s",
                  good[i]);
    }
    for (i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        cr_expect_not(kvs_namespace_name_ok(kvs_slice_text(bad[i])), "%s",
                      bad[i]);
    }
    memset(longest, 'a', sizeof(longest));
    cr_expect(kvs_namespace_name_ok(
        (struct kvs_slice){(uint8_t *)longest, KVS_NAMESPACE_SIZE_MAX}));
    cr_expect_not(kvs_namespace_name_ok(
        (struct kvs_slice){(uint8_t *)longest, KVS_NAMESPACE_SIZE_MAX + 1}));
}

/* -- rules for requests ---------------------------------------------------- */

/* Intervals with two ends are tried in tests/contract/kv. */
Test(check, sees_keys_that_are_deleted_and_put_at_once)
{
    static const struct {
        const char *first;
        const char *end; /* "": one zero byte, which means all that follow */
        const char *put;
        enum rpcrt_code code;
    } cases[] = {{"b", "", "c", RPCRT_INVALID_ARGUMENT},
                 {"", "", "c", RPCRT_INVALID_ARGUMENT},
                 {"b", "", "a", RPCRT_OK},
                 {"c", "b", "c", RPCRT_OK}};
    size_t i;

    for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *end = cases[i].end;
        const struct kvs_op del = {
            .kind = KVS_OP_DELETE,
            .range.span = {kvs_slice_text(cases[i].first),
                           {(const uint8_t *)end, 1},
                           false}};
        const struct kvs_op put = {.kind = KVS_OP_PUT,
                                   .key = kvs_slice_text(cases[i].put)};
        struct kvs_op ops[] = {del, put, del};
        size_t j;

        /* One before the other, and the other way round. */
        for (j = 0; j < 2; j++) {
            const struct kvs_txn txn = {.then = {ops + j, 2}};
            struct common_error error = {.text = ""};

            cr_expect_eq(kvs_check_txn(&txn, &error), cases[i].code, "%zu: %s",
                         i, error.text);
        }
    }
}

static enum rpcrt_code
check_counts(size_t n_compares, size_t n_then, size_t n_otherwise)
{
    static struct kvs_compare compares[KVS_COMPARES_MAX + 1];
    static struct kvs_op ops[KVS_OPS_MAX + 1];
    const struct kvs_txn txn = {.compares = compares,
                                .n_compares = n_compares,
                                .then = {ops, n_then},
                                .otherwise = {ops, n_otherwise}};
    struct common_error error;
    size_t i;

    for (i = 0; i <= KVS_COMPARES_MAX; i++) {
        compares[i].key = kvs_slice_text("a");
    }
    for (i = 0; i <= KVS_OPS_MAX; i++) {
        ops[i].kind = KVS_OP_RANGE;
        ops[i].range.span.first = kvs_slice_text("a");
    }
    return kvs_check_txn(&txn, &error);
}

/* The service counts too, before it takes memory for them. */
Test(check, counts_compares_and_operations)
{
    const size_t max = 128;

    cr_expect_eq(check_counts(max, max, max), RPCRT_OK);
    cr_expect_eq(check_counts(max + 1, 1, 1), RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_eq(check_counts(1, max + 1, 1), RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_eq(check_counts(1, 1, max + 1), RPCRT_RESOURCE_EXHAUSTED);
}

/* -- tokens ---------------------------------------------------------------- */

static char token_path[64];

/* Load a file with this text; `%H` stands for the hash of "secret". */
static enum rpcrt_code
load(const char *text, struct common_error *ret_error,
     struct common_tokens **ret_tokens)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    char digits[2 * sizeof(hash) + 1];
    enum rpcrt_code code;
    FILE *file;
    int fd;

    (void)crypto_hash_sha256(hash, (const uint8_t *)"secret", 6);
    (void)sodium_bin2hex(digits, sizeof(digits), hash, sizeof(hash));
    (void)snprintf(token_path, sizeof(token_path), "/tmp/rpcrt-tokens-XXXXXX");
    fd = mkstemp(token_path);
    cr_assert_geq(fd, 0);
    file = fdopen(fd, "w");
    cr_assert_not_null(file);
    for (; *text != '\0'; text++) {
        if (text[0] == '%' && text[1] == 'H') {
            (void)fputs(digits, file);
            text++;
        } else {
            (void)fputc(*text, file);
        }
    }
    cr_assert_eq(fclose(file), 0);
    *ret_error = (struct common_error){.text = ""};
    code = kvs_tokens_load(token_path, ret_error, ret_tokens);
    cr_assert_eq(unlink(token_path), 0);
    return code;
}

Test(tokens, open_their_namespace)
{
    struct common_tokens *tokens = NULL;
    struct kvs_access access;
    struct common_error error;

    cr_assert_eq(load("# comment\n\n  red \t %H\r\n", &error, &tokens),
                 RPCRT_OK, "%s", error.text);
    cr_assert(kvs_tokens_find(tokens, kvs_slice_text("secret"), &access));
    cr_expect_str_eq(access.space, "red");
    cr_expect_not(access.read_only);
    cr_expect_not(kvs_tokens_find(tokens, kvs_slice_text("Secret"), &access));
    cr_expect_not(kvs_tokens_find(tokens, kvs_slice_text(""), &access));
    common_tokens_free(tokens);
}

Test(tokens, may_be_read_only)
{
    struct common_tokens *tokens = NULL;
    struct kvs_access access;
    struct common_error error;

    cr_assert_eq(load("red %H read-only", &error, &tokens), RPCRT_OK, "%s",
                 error.text);
    cr_assert(kvs_tokens_find(tokens, kvs_slice_text("secret"), &access));
    cr_expect(access.read_only);
    common_tokens_free(tokens);
}

Test(tokens, must_be_there)
{
    struct common_tokens *tokens = NULL;
    struct common_error error;

    cr_expect_eq(load("# nobody yet\n", &error, &tokens),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_not_null(strstr(error.text, token_path), "%s", error.text);
}

Test(tokens, refuse_lines_by_number_without_repeating_them)
{
    static const char *const bad[] = {
        "red",
        "red 1234",
        "red %H00",
        "red %Hx",
        "re/d %H",
        "red %H maybe",
        "red %H read-only x",
        "red \xff%H",
        "secret-token-that-stands-in-the-wrong-file"};
    size_t i;

    for (i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct common_tokens *tokens = NULL;
        struct common_error error;
        char text[256];
        char where[80];

        (void)snprintf(text, sizeof(text), "# first\n%s\n", bad[i]);
        cr_expect_eq(load(text, &error, &tokens), RPCRT_INVALID_ARGUMENT, "%s",
                     bad[i]);
        (void)snprintf(where, sizeof(where), "%s:2: ", token_path);
        cr_expect_not_null(strstr(error.text, where), "%s", error.text);
        cr_expect_null(strstr(error.text, "secret"), "%s", error.text);
    }
}

Test(tokens, name_a_file_that_can_not_be_read)
{
    struct common_tokens *tokens = NULL;
    struct common_error error;

    cr_expect_eq(kvs_tokens_load("/nowhere/tokens", &error, &tokens),
                 RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(error.text, "/nowhere/tokens"));
}

/* -- other members --------------------------------------------------------- */

/* Else a leader forgets that it has said so, and says again and again that it does not hear
 * of two that were dead before. */
Test(peers, that_were_never_heard_are_known_apart)
{
    struct kvs_node *node = calloc(1, sizeof(*node));
    uint64_t id;

    cr_assert_not_null(node);
    for (id = 1; id < KVS_MEMBERS_MAX; id++) {
        kvs_node_peer_info(node, id)->silent = true;
    }
    for (id = 1; id < KVS_MEMBERS_MAX; id++) {
        cr_expect(kvs_node_peer_info(node, id)->silent, "%u", (unsigned)id);
    }
    free(node);
}

#define CANDIDATES 4u

/* The traits of a member, each of which counts for more than all later ones. */
enum {
    IS_VOTER = 16,
    IS_ALIVE = 8,
    IS_FIT = 4,
    IS_CURRENT = 2,
    IS_RECENT = 1,
    N_TRAITS = 5
};

static unsigned traits[CANDIDATES + 1]; /* by id */

static int64_t
an_hour_us(void *arg)
{
    (void)arg;
    return INT64_C(3600000000);
}

static uint64_t
match_of(const struct kvs_core *core, uint64_t id)
{
    (void)core;
    return (traits[id] & IS_CURRENT) != 0 ? 9 : 8;
}

/* Member 1 leads, and would be the best choice. Three others have every combination of traits. */
Test(peers, that_succeed_a_leader_are_the_best_living_voters)
{
    static const struct kvs_core_ops core = {.match = match_of};
    static struct kvs_configuration all = {.n = CANDIDATES};
    static struct kvs_node node = {
        .id = 1,
        .world.now_us = an_hour_us,
        .pace.slowdown = 1,
        .options = {.core = &core, .election_ms = 500},
        .state.configuration = &all};

    for (unsigned draw = 0; draw < 1u << 3 * N_TRAITS; draw++) {
        unsigned best = 0;
        uint64_t chosen;

        for (unsigned id = 1; id <= CANDIDATES; id++) {
            struct kvs_peer_info *info = &node.peers[id];
            unsigned own = (id == 1 ? ~0u : draw >> (id - 2) * N_TRAITS) %
                           (1u << N_TRAITS);

            traits[id] = own;
            all.members[id - 1] =
                (struct kvs_peer){.id = id, .voter = (own & IS_VOTER) != 0};
            info->id = id;
            info->full = (own & IS_FIT) == 0;
            info->heard_ms =
                ((own & IS_ALIVE) != 0 ? 3599000 : 1000) + (own & IS_RECENT);
            best = id != 1 && own > best ? own : best;
        }
        chosen = kvs_node_successor(&node);
        if (best >= (IS_VOTER | IS_ALIVE) ? chosen < 2 || traits[chosen] != best
                                          : chosen != 0) {
            cr_assert_fail("member %u of %#x, %#x and %#x", (unsigned)chosen,
                           traits[2], traits[3], traits[4]);
        }
    }
}
