/*
 * kvctl in the hands of who looks after a server: snapshots and what becomes of
 * them, compaction, checks.
 */
#include "clients/front.h"
#include "tests/support/damage.h"

#include "common/ids.h"
#include "kv/maintenance/maintenance.h"
#include "support/port.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* A store on disk, in the folder "data", with more flags. */
static void
store_start(struct front *front, const char *const *more)
{
    char data[FRONT_PATH_SIZE];
    const char *flags[8] = {"--data", front_path(front, "data", data)};
    size_t n = 2;

    for (; more != NULL && *more != NULL; more++) {
        flags[n++] = *more;
    }
    cr_assert(front_store(front, flags));
}

static void
store_stop(struct front *front)
{
    cr_assert_eq(daemon_end(&front->kvd, SIGTERM), 0);
    front->kvd.pid = 0;
}

/* -- snapshots ------------------------------------------------------------- */

/* What is no plain file stays what it is: only a user can tell what it is for.
 */
static void
expect_written_into(struct front *front, const char *snapshot)
{
    char link[FRONT_PATH_SIZE];
    char pipe[FRONT_PATH_SIZE];
    char got[64] = "";
    struct stat about;
    int fd;

    cr_assert_eq(symlink(snapshot, front_path(front, "link", link)), 0);
    EXPECT_EXIT(front, 0, KVCTL(front, "snapshot", link));
    cr_expect(lstat(link, &about) == 0 && S_ISLNK(about.st_mode));
    cr_assert_eq(mkfifo(front_path(front, "pipe", pipe), 0600), 0);
    fd = open(pipe, O_RDWR);
    EXPECT_EXIT(front, 0, KVCTL(front, "snapshot", pipe));
    cr_expect(lstat(pipe, &about) == 0 && S_ISFIFO(about.st_mode));
    cr_assert_gt(read(fd, got, sizeof(got) - 1), 20);
    EXPECT_IN(got + 3, "rpcrt kv snapshot");
    (void)close(fd);
}

Test(kvctl, keeps_a_store_in_a_file_and_kvd_makes_it_anew, .timeout = 60)
{
    char file[FRONT_PATH_SIZE];
    char again[FRONT_PATH_SIZE];
    char expected[2 * FRONT_PATH_SIZE];
    const char *const engines[][6] = {
        {"--restore", file, "--restore-wait-ms=0", "--engine", "memory", NULL},
        {"--restore", file, "--restore-wait-ms=0", "--data", again, NULL}};
    size_t i;

    BARE_FRONT(front);
    (void)front_path(&front, "snapshot", file);
    (void)front_path(&front, "again", again);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "b", "2"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "3"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "snapshot", file));
    (void)snprintf(expected, sizeof(expected), "%s: 2 keys, revision 3\n",
                   file);
    EXPECT_OUT(&front, expected);
    expect_written_into(&front, file);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "later"));
    for (i = 0; i < 2; i++) {
        store_stop(&front);
        cr_assert(front_store(&front, engines[i]));
        EXPECT_EXIT(&front, 0, KVCTL(&front, "range"));
        EXPECT_OUT(&front, "a\t3\t2\t3\nb\t2\t1\t2\n");
        EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "c", "4"));
    }
}

/* Turn a bit, so far from the beginning, or from the end if that is negative. */
static void
bit_flip(const char *path, long at)
{
    FILE *file = fopen(path, "r+");
    int byte;

    cr_assert_not_null(file);
    cr_assert_eq(fseek(file, at, at < 0 ? SEEK_END : SEEK_SET), 0);
    byte = getc(file);
    cr_assert_eq(fseek(file, -1, SEEK_CUR), 0);
    (void)putc(byte ^ 1, file);
    cr_assert_eq(fclose(file), 0);
}

/* A value larger than any buffer is written at once, and the error comes early. */
Test(kvctl, fails_if_a_value_can_not_be_written, .timeout = 60)
{
    static const char *const script[] = {
        "-c",
        "head -c 100000 /dev/zero | tr '\\0' x >$FOLDER/big\n"
        "$KVCTL put a @$FOLDER/big && ! $KVCTL get a >/dev/full",
        NULL};

    BARE_FRONT(front);
    store_start(&front, NULL);
    cr_assert_eq(setenv("SHELL", "/bin/sh", 1), 0);
    cr_assert_eq(setenv("FOLDER", front.folder, 1), 0);
    EXPECT_EXIT(&front, 0, front_run(&front, "SHELL", NULL, script));
    EXPECT_IN(front.result.err, "standard output");
}

Test(kvctl, tells_what_a_snapshot_has_and_that_it_is_whole, .timeout = 60)
{
    char file[FRONT_PATH_SIZE];

    BARE_FRONT(front);
    (void)front_path(&front, "snapshot", file);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "snapshot", file));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "snapshot", file));
    EXPECT_IN(front.result.out, "it has replaced an older file\n");
    store_stop(&front);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "snapshot", "status", file));
    EXPECT_IN(front.result.out, "keys\t1\nrevision\t1\n");
    bit_flip(file, 60);
    EXPECT_EXIT(&front, 1, KVCTL(&front, "snapshot", "status", file));
}

/* How many files there are in the folder. */
static unsigned
files_count(const struct front *front)
{
    DIR *dir = opendir(front->folder);
    const struct dirent *entry;
    unsigned n = 0;

    cr_assert_not_null(dir);
    while ((entry = readdir(dir)) != NULL) {
        n += entry->d_name[0] != '.';
    }
    (void)closedir(dir);
    return n;
}

/* A file that somebody has named or changed himself is his. */
Test(kvctl, keeps_the_latest_snapshots_and_all_other_files, .timeout = 60)
{
    char file[FRONT_PATH_SIZE];
    char first[2 * FRONT_PATH_SIZE];

    BARE_FRONT(front);
    cr_assert(
        front_store(&front, (const char *const[]){"--engine", "memory", NULL}));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(
        &front, 0,
        KVCTL(&front, "--json", "snapshot", "--keep", "2", front.folder));
    front_member(front.result.out, "file", first, sizeof(first));
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "snapshot", front_path(&front, "own", file)));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "2"));
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "snapshot", "--keep", "2", front.folder));
    cr_expect_eq(access(first, F_OK), 0);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "3"));
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "snapshot", "--keep", "2", front.folder));
    EXPECT_IN(front.result.out, "older ones deleted: 1\n");
    cr_expect_neq(access(first, F_OK), 0);
    cr_assert_eq(rename(file, first), 0); /* the same, but for its sum */
    bit_flip(first, -32);
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "snapshot", "--keep", "1", front.folder));
    EXPECT_IN(front.result.out, "older ones deleted: ");
    cr_expect_eq(access(first, F_OK), 0);
}

/* Run a shell script in the test's folder, and return its exit code. */
static int
script_run(struct front *front, const char *script)
{
    const char *const words[] = {"-ec",
                                 "KVCTL=$(realpath $KVCTL) KVD=$(realpath "
                                 "$KVD); cd $FOLDER; eval \"$0\"",
                                 script, NULL};

    cr_assert_eq(setenv("SHELL", "/bin/sh", 1), 0);
    cr_assert_eq(setenv("FOLDER", front->folder, 1), 0);
    return front_run(front, "SHELL", NULL, words);
}

/* Back up a change, go back to an older copy, run `after`, and back up two more changes. */
static void
expect_lost_change_kept(const char *after)
{
    BARE_FRONT(front);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "first"));
    store_stop(&front);
    EXPECT_EXIT(&front, 0, script_run(&front, "cp -a data copy; mkdir night"));
    store_start(&front, NULL);
    EXPECT_EXIT(
        &front, 0,
        script_run(&front,
                   "for v in 1 2 3 paid; do\n"
                   "    $KVCTL put a $v; $KVCTL snapshot --keep 1 night\n"
                   "done"));
    cr_expect_str_empty(front.result.err);
    store_stop(&front);
    EXPECT_EXIT(&front, 0, script_run(&front, "rm -r data; mv copy data"));
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, script_run(&front, after));
    EXPECT_EXIT(
        &front, 0,
        script_run(
            &front,
            "for v in newer newest; do\n"
            "    $KVCTL put a $v >/dev/null\n"
            "    $KVCTL snapshot --keep 1 night >/dev/null || echo $v: $?\n"
            "done\n"
            "cat night/*.diverged.snapshot | grep -ao paid\n"
            "cat night/* | grep -ao 'newe[rs]t*'"));
    EXPECT_OUT(&front, "newer: 1\npaid\nnewest\n");
    EXPECT_IN(front.result.err, "the store went back in time");
}

Test(backups, with_lost_changes_are_kept, .timeout = 60)
{
    expect_lost_change_kept(":");
    /* The store has passed the backup's revision again before the next night. */
    expect_lost_change_kept("for v in 1 2 3 4 5; do $KVCTL put a $v; done");
}

Test(backups, tell_their_time_and_count_no_key_for_a_restart, .timeout = 60)
{
    char file[FRONT_PATH_SIZE];
    time_t before = time(NULL);
    const char *member;
    long long taken;

    BARE_FRONT(front);
    (void)front_path(&front, "snapshot", file);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    store_stop(&front);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "2"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "snapshot", file));
    EXPECT_IN(front.result.out, ": 1 keys, revision 2\n");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "snapshot", "status", file));
    EXPECT_IN(front.result.out, "keys\t1\n");
    EXPECT_IN(front.result.out, "\ntaken\t2");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "--json", "snapshot", "status", file));
    member = strstr(front.result.out, "\"taken_s\":");
    cr_assert_not_null(member, "%s", front.result.out);
    taken = strtoll(strchr(member, ':') + 1, NULL, 10);
    cr_expect(taken >= before && taken <= time(NULL), "%s", member);
}

/* Back up "paid" in the file `night`, let `change` replace the directory, and
 * run `after` before the next backup. */
static void
expect_set_aside(const char *change, const char *after)
{
    BARE_FRONT(front);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "first"));
    store_stop(&front);
    EXPECT_EXIT(&front, 0, script_run(&front, "cp -a data copy"));
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0,
                script_run(&front, "$KVCTL put a paid; $KVCTL snapshot night"));
    store_stop(&front);
    EXPECT_EXIT(&front, 0, script_run(&front, change));
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, script_run(&front, after));
    EXPECT_EXIT(&front, 1, script_run(&front, "$KVCTL snapshot night"));
    EXPECT_IN(front.result.err, "night.earlier-");
    EXPECT_EXIT(&front, 0,
                script_run(&front, "$KVCTL snapshot night >/dev/null\n"
                                   "grep -ao paid night.earlier-*"));
    EXPECT_OUT(&front, "paid\n");
}

Test(backups, never_replace_a_better_one, .timeout = 60)
{
    const char *more = "for v in 1 2 3; do $KVCTL put a $v; done";

    expect_set_aside("rm -r data", ":");
    expect_set_aside("rm -r data", more);
    expect_set_aside("rm -r data; mv copy data", ":");
    expect_set_aside("rm -r data; mv copy data", more);
}

/* Also if the same backup is restored twice. */
Test(restore, keeps_fencing_tokens_growing, .timeout = 60)
{
    char file[FRONT_PATH_SIZE];
    const char *const flags[] = {"--restore", file, "--restore-wait-ms=0",
                                 NULL};
    const char *const bumped[] = {"--restore", file, "--restore-wait-ms=0",
                                  "--bump-revision=281474976710656", NULL};
    unsigned long long last = 0;

    BARE_FRONT(front);
    (void)front_path(&front, "snapshot", file);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "snapshot", file));
    for (int i = 0; i < 3; i++) {
        EXPECT_EXIT(
            &front, 0,
            script_run(&front,
                       "$KVCTL lock k -- printenv KVCTL_LOCK_REVISION"));
        cr_expect_gt(strtoull(front.result.out, NULL, 10), last);
        last = strtoull(front.result.out, NULL, 10);
        store_stop(&front);
        EXPECT_EXIT(&front, 0, script_run(&front, "rm -r data"));
        store_start(&front, flags);
        EXPECT_EXIT(&front, 0, KVCTL(&front, "range"));
        EXPECT_OUT(&front, "a\t1\t1\t1\n");
    }
    store_stop(&front);
    EXPECT_EXIT(&front, 0, script_run(&front, "rm -r data"));
    store_start(&front, bumped);
    EXPECT_EXIT(
        &front, 0,
        script_run(&front, "$KVCTL lock k -- printenv KVCTL_LOCK_REVISION"));
    cr_expect_gt(strtoull(front.result.out, NULL, 10), UINT64_C(1) << 48);
}

Test(restore, waits_and_can_be_repeated_if_it_is_killed, .timeout = 120)
{
    char file[FRONT_PATH_SIZE];
    const char *const flags[] = {"--restore", file, "--restore-wait-ms=500",
                                 NULL};
    int64_t began_ms;

    BARE_FRONT(front);
    (void)front_path(&front, "snapshot", file);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "snapshot", file));
    store_stop(&front);
    EXPECT_EXIT(&front, 0,
                script_run(&front,
                           "rm -r data\n"
                           "$KVD --no-auth --listen ipc://own --data data "
                           "--restore snapshot >log 2>&1 &\n"
                           "until grep -qs 'restore: waiting' log; do kill -0 "
                           "$!; sleep 0.05; done\n"
                           "kill -KILL $!; wait $! || ! grep listening log"));
    EXPECT_EXIT(
        &front, 1,
        script_run(&front, "$KVD --no-auth --listen ipc://own --data data"));
    EXPECT_IN(front.result.err, "a restore into it did not finish");
    began_ms = common_monotonic_ms();
    store_start(&front, flags);
    cr_expect_geq(common_monotonic_ms() - began_ms, 500);
    store_stop(&front);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "a"));
}

Test(kvd, takes_no_changes_while_its_files_are_gone, .timeout = 60)
{
    BARE_FRONT(front);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 0, script_run(&front, "mv data away"));
    while (KVCTL(&front, "put", "a", "2") == 0) {
    }
    EXPECT_IN(front.result.err, "its files were deleted or moved");
    EXPECT_EXIT(&front, 0,
                script_run(&front, "$KVCTL snapshot rescue; mv away data"));
    while (KVCTL(&front, "put", "a", "3") != 0) {
    }
}

Test(kvd, needs_the_role_of_its_directory_and_a_mode, .timeout = 60)
{
    char replica[FRONT_PATH_SIZE];
    const char *const primary[] = {"--role=primary", "--ack=async", "--replica",
                                   replica, NULL};

    BARE_FRONT(front);
    (void)snprintf(replica, sizeof(replica), "ipc://%s/replica", front.folder);
    EXPECT_EXIT(
        &front, 2,
        script_run(
            &front,
            "$KVD --no-auth --listen ipc://own --data data --role primary"));
    EXPECT_IN(front.result.err, "requires --ack");
    store_start(&front, primary);
    store_stop(&front);
    EXPECT_EXIT(
        &front, 1,
        script_run(&front, "$KVD --no-auth --listen ipc://own --data data"));
    EXPECT_IN(front.result.err, "start it with --role");
    EXPECT_EXIT(&front, 0, script_run(&front, "rm data/kvd.member"));
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
}

Test(kvctl, keeps_a_value_if_its_input_is_empty, .timeout = 60)
{
    BARE_FRONT(front);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 1, script_run(&front, "false | $KVCTL put a -"));
    EXPECT_EXIT(&front, 1, KVCTL(&front, "put", "a", "@/dev/null"));
    EXPECT_IN(front.result.err, "the input is empty");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "a"));
    EXPECT_OUT(&front, "1");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", ""));
}

Test(kvctl, leaves_the_old_snapshot_if_a_new_one_fails, .timeout = 60)
{
    char file[FRONT_PATH_SIZE];
    char text[64] = "";
    const char *nobody = port_refusing();
    FILE *stream;

    BARE_FRONT(front);
    front_write(&front, "snapshot", "the old one");
    (void)front_path(&front, "snapshot", file);
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                KVCTL(&front, "--address", nobody, "snapshot", file));
    stream = fopen(file, "r");
    cr_assert_not_null(stream);
    cr_assert_not_null(fgets(text, sizeof(text), stream));
    (void)fclose(stream);
    cr_expect_str_eq(text, "the old one");
    cr_expect_eq(files_count(&front), 1);
    EXPECT_EXIT(
        &front, 1,
        KVCTL(&front, "--address", nobody, "snapshot", "/nowhere/snapshot"));
    EXPECT_IN(front.result.err, "kvctl: snapshot: /nowhere/snapshot");
}

Test(kvd, restores_into_an_empty_store_only, .timeout = 60)
{
    char file[FRONT_PATH_SIZE];
    char data[FRONT_PATH_SIZE];
    const char *const words[] = {"--no-auth", "--listen", "tcp://127.0.0.1:0",
                                 "--data",    data,       "--restore",
                                 file,        NULL};

    BARE_FRONT(front);
    (void)front_path(&front, "snapshot", file);
    (void)front_path(&front, "data", data);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "snapshot", file));
    store_stop(&front);
    EXPECT_EXIT(&front, 1, front_run(&front, "KVD", NULL, words));
    EXPECT_IN(front.result.err, "the store is not empty");
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "a"));
}

/* -- files that are none ----------------------------------------------------
 */

struct bytes {
    uint8_t data[4096];
    size_t size;
};

/* Restore from these bytes; the code, with the text of a failure. */
static enum rpcrt_code
restore(const struct front *front, const struct bytes *bytes,
        struct common_error *ret_error)
{
    const struct kvs_engine_options options = {.history = 10};
    struct kvs_engine *engine = NULL;
    struct kvs_status status;
    char path[FRONT_PATH_SIZE];
    FILE *stream = fopen(front_path(front, "changed", path), "wb");
    enum rpcrt_code code;

    cr_assert_not_null(stream);
    cr_assert_eq(fwrite(bytes->data, 1, bytes->size, stream), bytes->size);
    cr_assert_eq(fclose(stream), 0);
    cr_assert_eq(
        kvs_engine_open(&kvs_memory_engine, &options, ret_error, &engine),
        RPCRT_OK);
    ret_error->text[0] = '\0';
    code = kvs_restore(engine, path, 0, NULL, NULL, ret_error, NULL);
    if (code != RPCRT_OK) {
        struct common_error error;

        cr_assert_eq(kvs_engine_status(engine, &error, &status), RPCRT_OK);
        cr_assert_eq(status.header.revision, 0);
        cr_assert_not_null(strstr(ret_error->text, path));
    }
    kvs_engine_close(engine);
    return code;
}

/* The file of a small store. */
static void
snapshot_make(struct front *front, struct bytes *ret_bytes)
{
    char file[FRONT_PATH_SIZE];
    FILE *stream;

    store_start(front, NULL);
    EXPECT_EXIT(front, 0, KVCTL(front, "put", "a", "1"));
    EXPECT_EXIT(front, 0, KVCTL(front, "put", "b", "2"));
    EXPECT_EXIT(front, 0,
                KVCTL(front, "snapshot", front_path(front, "snapshot", file)));
    stream = fopen(file, "rb");
    cr_assert_not_null(stream);
    ret_bytes->size =
        fread(ret_bytes->data, 1, sizeof(ret_bytes->data), stream);
    (void)fclose(stream);
    cr_assert_gt(ret_bytes->size, 100);
}

Test(restore, refuses_a_file_cut_off_or_altered_anywhere, .timeout = 120)
{
    struct bytes whole;
    struct bytes changed;
    struct common_error error;
    size_t i;

    BARE_FRONT(front);
    snapshot_make(&front, &whole);
    cr_assert_eq(restore(&front, &whole, &error), RPCRT_OK, "%s", error.text);
    for (i = 0; i < whole.size; i++) {
        changed = whole;
        changed.size = i;
        cr_assert_neq(restore(&front, &changed, &error), RPCRT_OK,
                      "cut off at %zu", i);
        changed = whole;
        changed.data[i] ^= 1;
        cr_assert_neq(restore(&front, &changed, &error), RPCRT_OK,
                      "altered at %zu", i);
    }
    changed = whole;
    changed.data[changed.size++] = 0;
    cr_assert_neq(restore(&front, &changed, &error), RPCRT_OK);
}

Test(restore, says_what_is_wrong_with_a_file, .timeout = 60)
{
    static const struct {
        const char *text;
        size_t size;
        const char *why;
    } files[] = {
        {"", 0, "not a snapshot"},
        {"#!/bin/sh\nexit 0\n", 17, "not a snapshot"},
        {"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", 10, "not a snapshot"},
        {"\xff\xff\xff\x7f", 4, "not a snapshot"},
        {"\x15\x0a\x11rpcrt kv snapshot\x10\x02", 22, "has format 2"},
        {"\x15\x0a\x11rpcrt kv snapshot\x10\x01", 22, "lost its end"},
        {"\x15\x0a\x11rpcrt kv snapshot\x10\x01\xff\xff\xff\x7f", 26,
         "is damaged"}};
    struct common_error error;
    struct bytes bytes;
    size_t i;

    BARE_FRONT(front);
    for (i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        memcpy(bytes.data, files[i].text, files[i].size);
        bytes.size = files[i].size;
        cr_expect_neq(restore(&front, &bytes, &error), RPCRT_OK);
        cr_expect_not_null(strstr(error.text, files[i].why), "%zu: %s", i,
                           error.text);
    }
}

/* -- history and damages --------------------------------------------------- */

Test(kvctl, forgets_history_when_told_so, .timeout = 60)
{
    BARE_FRONT(front);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "2"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "3"));
    /* An unset variable discards nothing, whether it is quoted or not. */
    EXPECT_EXIT(&front, 2, KVCTL(&front, "compact"));
    EXPECT_IN(front.result.err, "the latest is 3");
    EXPECT_EXIT(&front, 2, KVCTL(&front, "compact", ""));
    EXPECT_IN(front.result.err, "the latest is 3");
    EXPECT_EXIT(&front, 64 + RPCRT_INVALID_ARGUMENT,
                front_run(&front, "RPCCTL", "",
                          (const char *[]){front.kvd.address, "call", "Compact",
                                           "{}", NULL}));
    EXPECT_IN(front.result.err, "the latest is 3");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "a", "--revision", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "compact", "2"));
    EXPECT_OUT(&front, "oldest revision 2\n");
    EXPECT_EXIT(&front, 64 + RPCRT_OUT_OF_RANGE,
                KVCTL(&front, "get", "a", "--revision", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "a", "--revision", "2"));
    /* Of the oldest one the state is known, and not what led to it. */
    EXPECT_EXIT(&front, 64 + RPCRT_OUT_OF_RANGE,
                KVCTL(&front, "watch", "--revision", "2"));
    EXPECT_IN(front.result.err, "of revision 2 are no longer kept");
    EXPECT_IN(front.result.err, "only those from 3 on");
    EXPECT_EXIT(
        &front, 0,
        KVCTL(&front, "watch", "--revision", "3", "--until-revision", "3"));
    EXPECT_EXIT(&front, 64 + RPCRT_OUT_OF_RANGE, KVCTL(&front, "compact", "9"));
    EXPECT_EXIT(&front, 2, KVCTL(&front, "compact", "two"));
    EXPECT_IN(front.result.err, "'two' is no revision");
    EXPECT_EXIT(&front, 0, KVCTL(&front, "compact", "3", "--json"));
    EXPECT_IN(front.result.out,
              "\"revision\":3,\"oldest_revision\":3,\"wanted_revision\":3}\n");
}

Test(kvd, forgets_history_by_its_age, .timeout = 60)
{
    const char *const flags[] = {"--history-age", "100ms", NULL};

    BARE_FRONT(front);
    store_start(&front, flags);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "1"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "2"));
    /* The test's time limit ends this if it never comes. */
    do {
        EXPECT_EXIT(&front, 0, KVCTL(&front, "status", "--json"));
    } while (strstr(front.result.out, "\"oldest_revision\":2") == NULL);
}

Test(kvctl, names_what_is_damaged, .timeout = 60)
{
    char data[FRONT_PATH_SIZE];

    BARE_FRONT(front);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "a", "precious value"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "b", "2"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "check"));
    EXPECT_OUT(&front, "2 versions of keys, all as they were written\n");
    store_stop(&front);
    cr_assert_gt(
        damage_flip(front_path(&front, "data", data), "precious value"), 0);
    store_start(&front, NULL);
    EXPECT_EXIT(&front, 1, KVCTL(&front, "check"));
    EXPECT_OUT(&front, "namespace default, key 'a', revision 1: the checksum "
                       "of its value is wrong\n");
    EXPECT_EXIT(&front, 1, KVCTL(&front, "check", "--json"));
    EXPECT_IN(front.result.out, "{\"versions\":2,");
    EXPECT_IN(front.result.out, "\"damages\":[\"namespace default, key 'a'");
}
