/*
 * Each file that must survive a power cut is synced before its rename or the
 * answer, and so is its folder. The suites `disk` and `raftlog` cut the power at
 * random moments; these tests see each sync once.
 */
#include "support/daemon.h"
#include "support/image.h"
#include "tests/kv/syncs/watch.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

TestSuite(syncs, .timeout = 120);

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define WORDS_MAX 16u

/* Copy `words` behind those in `arguments`. */
static void
words_append(const char *arguments[WORDS_MAX], const char *const *words)
{
    size_t n = 0;

    while (arguments[n] != NULL) {
        n++;
    }
    while ((arguments[n] = *words++) != NULL) {
        n++;
        cr_assert_lt(n, WORDS_MAX);
    }
}

/* Start kvd on the directory `data`, whose initial names its socket. */
static void
kvd_start(struct daemon *kvd, const struct watch *watch, const char *data,
          const char *const *flags)
{
    const struct daemon_options options = {.folder = watch->folder};
    char listen[128];
    const char *arguments[WORDS_MAX] = {"--no-auth", "--listen", listen,
                                        "--data", watch_path(watch, data)};

    (void)snprintf(listen, sizeof(listen), "ipc://%s/%c.socket", watch->folder,
                   data[0]);
    words_append(arguments, flags);
    cr_assert(daemon_start(kvd, "KVD", arguments, &options));
}

/* Start it in the same way, with a new journal. */
static void
watched_start(struct daemon *kvd, const struct watch *watch, const char *data,
              const char *const *flags)
{
    watch_include(watch, NULL);
    kvd_start(kvd, watch, data, flags);
    watch_exclude();
}

/* Stop the server before killing it, or it could leave half an event in the journal. */
static void
crash(struct daemon *kvd)
{
    daemon_pause(kvd);
    (void)daemon_end(kvd, SIGKILL);
}

static int
kvctl_try(const struct daemon *kvd, const char *const *words,
          struct daemon_result *ret_result)
{
    const char *arguments[WORDS_MAX] = {"--address", kvd->address, "--timeout",
                                        "60s"};

    words_append(arguments, words);
    daemon_run("KVCTL", arguments, NULL, ret_result);
    return ret_result->exit_code;
}

static void
kvctl(const struct daemon *kvd, const char *const *words)
{
    struct daemon_result result;

    cr_assert_eq(kvctl_try(kvd, words, &result), 0, "%s: %s", words[0],
                 result.err);
}

/* Check each file that matches `pattern`, of which there must be one. */
static void
expect_files_synced(const struct watch *watch, const char *pattern,
                    size_t moment)
{
    glob_t found;

    cr_assert_eq(glob(watch_path(watch, pattern), 0, NULL, &found), 0,
                 "there is no %s", pattern);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        watch_expect_file_synced(watch, found.gl_pathv[i], moment);
    }
    globfree(&found);
}

/* Put a value, end the server, and check its files as of the answer and as of the
 * end. Returns the moment of the answer. */
static size_t
put_and_end(struct daemon *kvd, const struct watch *watch, const char *value,
            int signal_number)
{
    size_t answered;

    kvctl(kvd, WORDS("put", "key", value));
    answered = watch_now(watch);
    if (signal_number == SIGTERM) {
        cr_assert_eq(daemon_end(kvd, SIGTERM), 0);
        watch_expect_synced(watch, WATCH_END);
    } else {
        crash(kvd);
    }
    cr_expect_lt(watch_first_write(watch, value), answered);
    watch_expect_synced(watch, answered);
    return answered;
}

/* -- a store --------------------------------------------------------------- */

static const char *const no_flags[] = {NULL};

Test(syncs, a_store_and_its_journal)
{
    struct daemon kvd;

    WATCH(watch);
    watched_start(&kvd, &watch, "data", no_flags);
    (void)put_and_end(&kvd, &watch, "in a new store", SIGKILL);
    watched_start(&kvd, &watch, "data", no_flags);
    (void)put_and_end(&kvd, &watch, "after a crash", SIGTERM);
}

Test(syncs, each_folder_that_a_store_makes)
{
    struct daemon kvd;

    WATCH(watch);
    watched_start(&kvd, &watch, "var/lib/kvd/data", no_flags);
    (void)put_and_end(&kvd, &watch, "four folders deep", SIGKILL);
}

/* The next start would find the folder, and never sync its name. */
Test(syncs, a_new_folder_is_removed_if_its_sync_fails)
{
    struct daemon_result result;
    struct stat status;
    char fail[32];

    WATCH(watch);
    (void)snprintf(fail, sizeof(fail), "1 %d", EIO);
    watch_include(&watch, fail);
    daemon_run_in(watch.folder, "KVD",
                  WORDS("--no-auth", "--listen", "ipc://socket", "--data",
                        watch_path(&watch, "var/data")),
                  NULL, &result);
    watch_exclude();
    cr_expect_eq(result.exit_code, 1, "%s", result.err);
    cr_expect_neq(stat(watch_path(&watch, "var"), &status), 0);
}

/* -- Raft ------------------------------------------------------------------ */

/* A member that starts may find entries that are only in the page cache, as after
 * a copy. It has to sync them before it counts them. */
Test(syncs, a_members_vote_and_segments)
{
    const char *const *flags =
        WORDS("--engine", "raft", "--peer-listen", "ipc://peer.socket");
    struct daemon kvd;
    size_t answered;

    WATCH(watch);
    watched_start(&kvd, &watch, "data", flags);
    answered = watch_now(&watch);
    kvctl(&kvd, WORDS("cluster", "found"));
    (void)put_and_end(&kvd, &watch, "in a new segment", SIGKILL);
    expect_files_synced(&watch, "data/log/member", answered);
    watched_start(&kvd, &watch, "data", flags);
    answered = put_and_end(&kvd, &watch, "in an old segment", SIGTERM);
    expect_files_synced(&watch, "data/*/*.log", answered);
}

/* -- a primary and its replica --------------------------------------------- */

static void
await_value(const struct daemon *kvd, const char *value)
{
    struct daemon_result result;

    while (kvctl_try(kvd, WORDS("get", "key", "--max-age", "1m"), &result) !=
               0 ||
           strstr(result.out, value) == NULL) {
    }
}

#define PRIMARY                                                                \
    WORDS("--role", "primary", "--ack", "async", "--advertise",                \
          "ipc://a.socket", "--replica", "ipc://b.socket")
#define REPLICA                                                                \
    WORDS("--role", "replica", "--advertise", "ipc://b.socket", "--of",        \
          "ipc://a.socket")

/* Start both, and end them when the primary has a write that the replica lacks. */
static void
pair_diverge(const struct watch *watch)
{
    struct daemon primary, replica;

    kvd_start(&primary, watch, "a", PRIMARY);
    kvd_start(&replica, watch, "b", REPLICA);
    kvctl(&primary, WORDS("put", "key", "shared"));
    await_value(&replica, "shared");
    crash(&replica);
    kvctl(&primary, WORDS("put", "key", "discarded"));
    crash(&primary);
}

Test(syncs, a_role_and_an_epoch)
{
    struct daemon replica;
    size_t answered;

    WATCH(watch);
    pair_diverge(&watch);
    watched_start(&replica, &watch, "b", REPLICA);
    kvctl(&replica, WORDS("promote", "--accept-loss", "--ack", "async"));
    answered = watch_now(&watch);
    crash(&replica);
    cr_expect_lt(watch_first_write(&watch, "role primary"), answered);
    watch_expect_synced(&watch, answered);
}

/* A server that can't make a new file overwrites the old one with its seal, although the promotion then fails. */
Test(syncs, a_role_that_is_overwritten)
{
    struct daemon_result result;
    struct daemon replica;
    size_t answered;

    WATCH(watch);
    pair_diverge(&watch);
    cr_assert_eq(mkdir(watch_path(&watch, "b/kvd.member.new"), 0700), 0);
    watched_start(&replica, &watch, "b", REPLICA);
    cr_expect_neq(
        kvctl_try(&replica, WORDS("promote", "--accept-loss"), &result), 0);
    answered = watch_now(&watch);
    crash(&replica);
    expect_files_synced(&watch, "b/kvd.member", answered);
}

/* The file is their only copy once the new primary's data has replaced them. */
Test(syncs, the_writes_that_a_former_primary_discards)
{
    struct daemon former, successor;

    WATCH(watch);
    pair_diverge(&watch);
    kvd_start(&successor, &watch, "b", REPLICA);
    kvctl(&successor, WORDS("promote", "--accept-loss", "--ack", "async"));
    kvctl(&successor, WORDS("put", "key", "of the successor"));
    watched_start(&former, &watch, "a", PRIMARY);
    await_value(&former, "of the successor");
    crash(&former);
    crash(&successor);
    expect_files_synced(&watch, "a/orphans-*",
                        watch_first_write(&watch, "of the successor"));
}

/* -- backups --------------------------------------------------------------- */

/* Take a backup with a new journal, and return kvctl's exit code. */
static int
back_up(const struct daemon *kvd, const struct watch *watch, const char *fail,
        const char *const *words)
{
    struct daemon_result result;

    watch_include(watch, fail);
    (void)kvctl_try(kvd, words, &result);
    watch_exclude();
    return result.exit_code;
}

Test(syncs, a_backup_and_the_store_that_it_restores)
{
    struct daemon kvd;
    size_t listening;

    WATCH(watch);
    cr_assert_eq(mkdir(watch_path(&watch, "backups"), 0700), 0);
    kvd_start(&kvd, &watch, "data", no_flags);
    kvctl(&kvd, WORDS("put", "key", "precious"));
    cr_assert_eq(back_up(&kvd, &watch, NULL,
                         WORDS("snapshot", watch_path(&watch, "backups/one"))),
                 0);
    watch_expect_synced(&watch, WATCH_END);
    cr_assert_eq(back_up(&kvd, &watch, NULL,
                         WORDS("snapshot", "--keep", "1",
                               watch_path(&watch, "backups"))),
                 0);
    watch_expect_synced(&watch, WATCH_END);
    crash(&kvd);
    watched_start(&kvd, &watch, "restored",
                  WORDS("--restore", "backups/one", "--restore-wait-ms=0"));
    listening = watch_now(&watch);
    crash(&kvd);
    cr_expect_lt(watch_first_write(&watch, "precious"), listening);
    expect_files_synced(&watch, "restored/data.mdb", listening);
}

/* Only the last operation, the sync of the folder, fails after the file is replaced. */
Test(syncs, a_backup_that_fails_leaves_the_last_good_one)
{
    struct daemon kvd;
    bool is_replaced = false;
    unsigned n;
    glob_t left;
    char fail[32];
    char good[128];
    char path[128];

    WATCH(watch);
    (void)snprintf(good, sizeof(good), "%s",
                   watch_path(&watch, "backups/good"));
    (void)snprintf(path, sizeof(path), "%s",
                   watch_path(&watch, "backups/next"));
    cr_assert_eq(mkdir(watch_path(&watch, "backups"), 0700), 0);
    daemon_file_write(good, "the last good backup");
    daemon_file_write(path, "the last good backup");
    kvd_start(&kvd, &watch, "data", no_flags);
    for (n = 1;; n++) {
        int code;

        (void)snprintf(fail, sizeof(fail), "%u %d", n, EIO);
        code = back_up(&kvd, &watch, fail, WORDS("snapshot", path));
        if (!watch_has_failed(&watch)) {
            cr_expect(code == 0 && n > 3, "exit code %d after %u operations",
                      code, n - 1);
            break;
        }
        cr_expect_neq(code, 0, "operation %u fails unreported", n);
        cr_expect_not(is_replaced, "operation %u loses the backup", n - 1);
        is_replaced = !image_files_equal(path, good);
    }
    cr_expect_eq(glob(watch_path(&watch, "backups/next.*"), 0, NULL, &left),
                 GLOB_NOMATCH);
    /* EINVAL comes from a file system that can't sync folders, and is no failure. */
    for (const int *error = (const int[]){EINVAL, ENOSPC, EDQUOT, 0};
         *error != 0; error++) {
        struct daemon_result result;

        (void)snprintf(fail, sizeof(fail), "%u %d", n - 1, *error);
        watch_include(&watch, fail);
        cr_expect_eq(kvctl_try(&kvd, WORDS("snapshot", path), &result),
                     *error != EINVAL);
        watch_exclude();
        cr_expect_eq(strstr(result.err, "can't sync its folder") != NULL,
                     *error != EINVAL, "%s", result.err);
    }
    crash(&kvd);
}
