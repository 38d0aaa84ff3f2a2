/*
 * What a member has promised is in its file, whole, whatever happens.
 */
#include "kv/replica/member.h"
#include "support/daemon.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static struct kvs_member_state
load(const char *folder)
{
    struct kvs_member_state state;
    struct common_error error;

    cr_assert_eq(kvs_member_state_load(folder, &error, &state), RPCRT_OK, "%s",
                 error.text);
    return state;
}

static void
keep(const char *folder, enum kvs_role role, uint64_t epoch,
     const char *primary)
{
    struct kvs_member_state state = {.role = role, .epoch = epoch};
    struct common_error error;

    (void)snprintf(state.primary, sizeof(state.primary), "%s", primary);
    cr_assert_eq(kvs_member_state_save(folder, &state, &error), RPCRT_OK, "%s",
                 error.text);
}

static void
file_write(const char *folder, const char *name, const char *text)
{
    char path[128];
    FILE *file;

    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    file = fopen(path, "w");
    cr_assert_not_null(file);
    cr_assert_geq(fputs(text, file), 0);
    cr_assert_eq(fclose(file), 0);
}

Test(state, comes_back_as_it_was)
{
    struct kvs_member_state state;
    char address[KVS_ADDRESS_SIZE];

    DAEMON_FOLDER(folder);
    cr_assert_eq(load(folder).role, KVS_ROLE_NONE);
    memset(address, 'x', sizeof(address));
    address[sizeof(address) - 1] = '\0';
    keep(folder, KVS_ROLE_REPLICA, UINT64_MAX, address);
    state = load(folder);
    cr_assert_eq(state.role, KVS_ROLE_REPLICA);
    cr_assert_eq(state.epoch, UINT64_MAX);
    cr_assert_str_eq(state.primary, address);
    keep(folder, KVS_ROLE_PRIMARY, 3, "");
    state = load(folder);
    cr_assert_eq(state.role, KVS_ROLE_PRIMARY);
    cr_assert_eq(state.epoch, 3);
    cr_assert_str_eq(state.primary, "");
}

/* Half of the next one may lie beside it; but nothing is guessed. */
Test(state, is_whole_or_refused)
{
    static const char *const texts[] = {
        "", "role", "role king\nepoch 1\nprimary a\n", "role primary\nepoch x",
        "role primary\nepoch 5\n"};
    struct kvs_member_state state;
    struct common_error error;
    size_t i;

    DAEMON_FOLDER(folder);
    keep(folder, KVS_ROLE_REPLICA, 4, "a");
    file_write(folder, "kvd.member.new", "role pri");
    cr_assert_eq(load(folder).epoch, 4);
    for (i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        file_write(folder, "kvd.member", texts[i]);
        cr_assert_eq(kvs_member_state_load(folder, &error, &state),
                     RPCRT_DATA_LOSS, "'%s'", texts[i]);
    }
}

Test(state, that_cannot_be_written_is_none)
{
    const struct kvs_member_state state = {.role = KVS_ROLE_REPLICA,
                                           .epoch = 5};
    struct common_error error;
    char path[128];

    DAEMON_FOLDER(folder);
    keep(folder, KVS_ROLE_REPLICA, 4, "a");
    (void)snprintf(path, sizeof(path), "%s/kvd.member.new", folder);
    cr_assert_eq(mkdir(path, 0700), 0);
    cr_assert_eq(kvs_member_state_save(folder, &state, &error), RPCRT_INTERNAL);
    cr_assert_eq(load(folder).epoch, 4);
}

Test(state, is_overwritten_by_a_shorter_and_a_longer_one)
{
    static const struct kvs_member_state states[] = {
        {.role = KVS_ROLE_REPLICA, .epoch = 5},
        {.role = KVS_ROLE_REPLICA,
         .epoch = 1000005,
         .primary = "tcp://a-longer-name.example:7000"}};

    DAEMON_FOLDER(folder);
    cr_assert(!kvs_member_state_overwrite(folder, &states[0]));
    keep(folder, KVS_ROLE_PRIMARY, 4, "tcp://old.example:7000");
    for (size_t i = 0; i < 2; i++) {
        struct kvs_member_state state;

        cr_assert(kvs_member_state_overwrite(folder, &states[i]));
        state = load(folder);
        cr_expect_eq(state.role, KVS_ROLE_REPLICA);
        cr_expect_eq(state.epoch, states[i].epoch);
        cr_expect_str_eq(state.primary, states[i].primary);
    }
}

/* Promise one epoch after the other, and note each that is kept. */
static void
state_on(const char *folder, atomic_uint_least64_t *kept)
{
    struct kvs_member_state state = {.role = KVS_ROLE_REPLICA};
    struct common_error error;

    do {
        state.epoch = atomic_load(kept) + 1;
        if (kvs_member_state_save(folder, &state, &error) != RPCRT_OK) {
            _exit(1);
        }
        atomic_store(kept, state.epoch);
    } while (state.epoch < UINT64_MAX);
}

Test(state, survives_a_kill_at_any_moment, .timeout = 60)
{
    atomic_uint_least64_t *kept =
        mmap(NULL, sizeof(*kept), PROT_READ | PROT_WRITE,
             MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    unsigned i;

    cr_assert_neq(kept, MAP_FAILED);
    DAEMON_FOLDER(folder);
    srandom(1);
    for (i = 0; i < 100; i++) {
        pid_t pid = fork();
        uint64_t before = atomic_load(kept);

        cr_assert_geq(pid, 0);
        if (pid == 0) {
            state_on(folder, kept);
            _exit(0);
        }
        while (atomic_load(kept) == before) {
            (void)poll(NULL, 0, 1);
        }
        (void)usleep((useconds_t)(random() % 2000));
        cr_assert_eq(kill(pid, SIGKILL), 0);
        cr_assert_eq(waitpid(pid, NULL, 0), pid);
        cr_assert_geq(load(folder).epoch, atomic_load(kept));
        cr_assert_leq(load(folder).epoch, atomic_load(kept) + 1);
        atomic_store(kept, load(folder).epoch);
    }
    cr_assert_eq(munmap(kept, sizeof(*kept)), 0);
}
