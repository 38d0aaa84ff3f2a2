/*
 * The writers' threads, and their journal: see writers.h.
 */
#include "support/writers.h"
#include "support/roamer.h"
#include "support/stores.h"

#include "common/monitor.h"
#include "common/ids.h"
#include "kv/v1/kv.client.h"

#include <criterion/criterion.h>
#include <dirent.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRITES_MAX 400000u
#define AWAIT_MS 60000
/* Between tries that nobody answers. */
#define AGAIN_MS 5

struct writer {
    struct writers *writers;
    pthread_t thread;
    struct roamer roamer;
};

struct writers {
    unsigned set; /* apart from other writers of the test */
    unsigned n_writers;
    bool roam;
    struct writer writers[WRITERS_MAX];
    struct common_monitor monitor; /* guards what follows */
    bool stopping;
    unsigned n_acknowledged;
    unsigned n_started;
    uint8_t acknowledged[WRITES_MAX]; /* by number */
};

/* -- one write ------------------------------------------------------------- */

/* "If there is no such number, write it and the mark of this try." */
struct try {
    Kv__V1__TxnRequest txn;
    Kv__V1__Compare compare;
    Kv__V1__Compare *compares[1];
    Kv__V1__Operation ops[2];
    Kv__V1__Operation *list[2];
    Kv__V1__PutRequest puts[2];
    char keys[2][32];
};

static void
try_init(struct try *try, unsigned set, unsigned number, unsigned n)
{
    size_t i;

    kv__v1__txn_request__init(&try->txn);
    kv__v1__compare__init(&try->compare);
    (void)snprintf(try->keys[0], sizeof(try->keys[0]), "write/%u/%u", set,
                   number);
    (void)snprintf(try->keys[1], sizeof(try->keys[1]), "try/%u/%u/%u", set,
                   number, n);
    for (i = 0; i < 2; i++) {
        kv__v1__operation__init(&try->ops[i]);
        kv__v1__put_request__init(&try->puts[i]);
        try->puts[i].key = (ProtobufCBinaryData){strlen(try->keys[i]),
                                                 (uint8_t *)try->keys[i]};
        try->ops[i].kind_case = KV__V1__OPERATION__KIND_PUT;
        try->ops[i].put = &try->puts[i];
        try->list[i] = &try->ops[i];
    }
    try->compare.key = try->puts[0].key;
    try->compare.target_case = KV__V1__COMPARE__TARGET_VERSION;
    try->compares[0] = &try->compare;
    try->txn.compares = try->compares;
    try->txn.n_compares = 1;
    try->txn.then = try->list;
    try->txn.n_then = 2;
}

static bool
is_stopping(struct writers *writers)
{
    bool stopping;

    common_monitor_lock(&writers->monitor);
    stopping = writers->stopping;
    common_monitor_unlock(&writers->monitor);
    return stopping;
}

/* Try until it is answered; false: given up. That somebody has the number
 * already is an answer too, to an earlier try. */
static bool
writer_write(struct writer *writer, unsigned number)
{
    struct writers *writers = writer->writers;
    const Kv__V1__TxnReply *reply;
    struct try try;
    unsigned n;

    for (n = 0; !is_stopping(writers); n++) {
        try_init(&try, writers->set, number, n);
        if (kv_txn(roamer_call(&writer->roamer), &try.txn, &reply) ==
            RPCRT_OK) {
            cr_assert(reply->succeeded || n > 0, "write %u was there", number);
            return true;
        }
        if (writers->roam) {
            roamer_move(&writer->roamer);
        } else {
            (void)poll(NULL, 0, AGAIN_MS);
        }
    }
    return false;
}

/* -- threads --------------------------------------------------------------- */

static void *
writer_main(void *arg)
{
    struct writer *writer = arg;
    struct writers *writers = writer->writers;
    bool go_on = true;

    while (go_on) {
        unsigned number;
        bool acknowledged;

        common_monitor_lock(&writers->monitor);
        go_on = !writers->stopping && writers->n_started < WRITES_MAX;
        number = writers->n_started;
        writers->n_started += go_on;
        common_monitor_unlock(&writers->monitor);
        acknowledged = go_on && writer_write(writer, number);
        common_monitor_lock(&writers->monitor);
        if (acknowledged) {
            writers->acknowledged[number] = 1;
            writers->n_acknowledged++;
            common_monitor_signal(&writers->monitor);
        }
        common_monitor_unlock(&writers->monitor);
    }
    return NULL;
}

struct writers *
writers_start(const struct group *group, unsigned n_writers, unsigned member)
{
    static unsigned n_sets;
    struct writers *writers = calloc(1, sizeof(*writers));
    unsigned i;

    cr_assert(writers != NULL && common_monitor_init(&writers->monitor));
    writers->set = n_sets++;
    writers->n_writers = n_writers;
    writers->roam = member == WRITERS_ANYWHERE;
    for (i = 0; i < n_writers; i++) {
        struct writer *writer = &writers->writers[i];

        writer->writers = writers;
        roamer_open(&writer->roamer, group, writers->roam ? 0 : member);
        cr_assert_eq(pthread_create(&writer->thread, NULL, writer_main, writer),
                     0);
    }
    return writers;
}

void
writers_await(struct writers *writers, unsigned n)
{
    int64_t until_ms = common_monotonic_ms() + AWAIT_MS;
    unsigned until;

    common_monitor_lock(&writers->monitor);
    until = writers->n_acknowledged + n;
    while (writers->n_acknowledged < until) {
        (void)common_monitor_wait(&writers->monitor, 1000);
        cr_assert_lt(common_monotonic_ms(), until_ms,
                     "nothing is acknowledged any more");
    }
    common_monitor_unlock(&writers->monitor);
}

void
writers_stop(struct writers *writers)
{
    unsigned i;

    common_monitor_lock(&writers->monitor);
    writers->stopping = true;
    common_monitor_unlock(&writers->monitor);
    for (i = 0; i < writers->n_writers; i++) {
        cr_assert_eq(pthread_join(writers->writers[i].thread, NULL), 0);
    }
}

void
writers_free(struct writers *writers)
{
    unsigned i;

    for (i = 0; i < writers->n_writers; i++) {
        roamer_close(&writers->writers[i].roamer);
    }
    common_monitor_fini(&writers->monitor);
    free(writers);
}

/* -- the journal ----------------------------------------------------------- */

unsigned
writers_answered(struct writers *writers)
{
    unsigned n;

    common_monitor_lock(&writers->monitor);
    n = writers->n_acknowledged;
    common_monitor_unlock(&writers->monitor);
    return n;
}

/* The revision that made each write, and the tries that did. */
struct found {
    unsigned set;
    uint64_t revisions[WRITES_MAX];
    uint64_t tries[WRITES_MAX];
};

static bool
entry_note(void *arg, const struct kvs_entry *entry)
{
    static const char space[] = "default";
    struct found *found = arg;
    unsigned set;
    unsigned number;
    char key[64];

    if (entry->key.size <= sizeof(space) || entry->key.size >= sizeof(key) ||
        memcmp(entry->key.data, space, sizeof(space)) != 0) {
        return true;
    }
    (void)snprintf(key, sizeof(key), "%.*s",
                   (int)(entry->key.size - sizeof(space)),
                   (const char *)entry->key.data + sizeof(space));
    if (sscanf(key, "write/%u/%u", &set, &number) == 2 && set == found->set) {
        cr_assert(entry->version == 1, "write %u was made twice", number);
        found->revisions[number] = entry->mod_revision;
    }
    if (sscanf(key, "try/%u/%u/", &set, &number) == 2 && set == found->set) {
        cr_assert(entry->version == 1 && found->tries[number] == 0,
                  "two tries of write %u took effect", number);
        found->tries[number] = entry->mod_revision;
    }
    return true;
}

struct writers_count
writers_count(const struct writers *writers, const struct group *group,
              unsigned member)
{
    struct writers_count count = {.lost = 0};
    struct found *found = calloc(1, sizeof(*found));
    unsigned i;

    cr_assert_not_null(found);
    found->set = writers->set;
    (void)stores_scan(group, member, entry_note, found);
    for (i = 0; i < writers->n_started; i++) {
        cr_assert_eq(found->revisions[i], found->tries[i], "half of write %u",
                     i);
        count.acknowledged += writers->acknowledged[i];
        count.unknown += !writers->acknowledged[i];
        count.lost += writers->acknowledged[i] && found->revisions[i] == 0;
    }
    free(found);
    return count;
}

/* Whether a line tells of a write that was acknowledged. */
static bool
line_counts(const struct writers *writers, const char *line)
{
    const char *key = strstr(line, " put write/");
    unsigned set;
    unsigned number;

    return key != NULL && sscanf(key, " put write/%u/%u", &set, &number) == 2 &&
           set == writers->set && writers->acknowledged[number] != 0;
}

unsigned
writers_orphans(const struct writers *writers, const struct group *group,
                unsigned member)
{
    char path[512];
    char line[512];
    const struct dirent *entry;
    unsigned n = 0;
    DIR *dir;

    group_path(group, member, "", path, sizeof(path));
    dir = opendir(path);
    cr_assert_not_null(dir);
    while ((entry = readdir(dir)) != NULL) {
        FILE *file;

        if (strncmp(entry->d_name, "orphans-", 8) != 0) {
            continue;
        }
        group_path(group, member, entry->d_name, path, sizeof(path));
        file = fopen(path, "r");
        cr_assert_not_null(file);
        while (fgets(line, sizeof(line), file) != NULL) {
            n += line_counts(writers, line);
        }
        (void)fclose(file);
    }
    (void)closedir(dir);
    return n;
}
