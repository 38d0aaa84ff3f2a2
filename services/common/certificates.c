#include "common/certificates.h"
#include "core/lock.h"

#include <pthread.h>
#include <rpcrt/http.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define DAY_S 86400
#define DUE_BEFORE_S (14 * DAY_S)

struct watched {
    /* Its `ends_s` is 0 if the file is unreadable or is a large CA bundle. */
    struct common_certificate certificate;
    int64_t logged_s; /* time of the last warning; 0: never */
    struct stat seen; /* the file's status just before it was last read */
    struct watched *next;
    char file[];
};

/* The list of tracked files, which only grows. [locked] means its lock. */
static struct {
    pthread_mutex_t lock;
    struct watched *first;
} all = {.lock = PTHREAD_MUTEX_INITIALIZER};

int64_t
common_certificate_due(int64_t begins_s, int64_t ends_s)
{
    int64_t third_s = (ends_s - begins_s) / 3;

    return ends_s - (third_s < DUE_BEFORE_S ? third_s : DUE_BEFORE_S);
}

/* -- reading --------------------------------------------------------------- */

struct reading {
    struct common_certificate *first; /* the earliest expiry so far */
    size_t n;
    int64_t begins_s, ends_s; /* of the file's first certificate */
};

static void
note_expiry(void *arg, const struct rpcrt_http_certificate *certificate)
{
    struct reading *reading = arg;

    if (reading->n == 0) {
        reading->begins_s = certificate->begins_s;
        reading->ends_s = certificate->ends_s;
    }
    if (reading->n++ == 0 || certificate->ends_s < reading->first->ends_s) {
        reading->first->ends_s = certificate->ends_s;
        reading->first->due_s =
            common_certificate_due(certificate->begins_s, certificate->ends_s);
    }
}

/* Read a file's expiry, unless `now_s` is given and the file's own certificate isn't
 * valid then. The lock is released meanwhile, because /metrics takes it and must not
 * wait for a disk. [locked] */
static void
watched_read(struct watched *watched, const int64_t *now_s)
{
    struct common_certificate first = watched->certificate;
    struct reading reading = {.first = &first};
    struct stat seen = {.st_ino = 0};

    RPCRT__HOLDS(&all.lock);
    first.ends_s = 0;
    (void)pthread_mutex_unlock(&all.lock);
    (void)stat(watched->file, &seen);
    if (rpcrt_http_read_certificates(watched->file, note_expiry, &reading) !=
            RPCRT_OK ||
        (first.authority && reading.n > COMMON_AUTHORITIES_MAX)) {
        first.ends_s = 0;
    }
    (void)pthread_mutex_lock(&all.lock);
    if (now_s == NULL || first.authority ||
        (reading.begins_s <= *now_s && *now_s <= reading.ends_s)) {
        watched->certificate = first;
        watched->seen = seen;
        watched->logged_s = 0;
    }
}

static void
file_track(const char *file, bool authority)
{
    struct watched **link = &all.first;
    size_t size = file == NULL ? 0 : strlen(file) + 1;
    struct watched *watched;

    if (size == 0) {
        return;
    }
    (void)pthread_mutex_lock(&all.lock);
    while (*link != NULL && strcmp((*link)->file, file) != 0) {
        link = &(*link)->next;
    }
    watched = *link == NULL ? calloc(1, sizeof(*watched) + size) : NULL;
    if (watched != NULL) {
        memcpy(watched->file, file, size);
        watched->certificate.file = watched->file;
        watched->certificate.authority = authority;
        *link = watched;
        watched_read(watched, NULL);
    }
    (void)pthread_mutex_unlock(&all.lock);
}

void
common_certificates_track(const struct rpcrt_tls *tls)
{
    if (tls != NULL) {
        file_track(tls->cert_file, false);
        file_track(tls->ca_file, true);
    }
}

void
common_certificates_reload(void)
{
    struct watched *watched;

    (void)pthread_mutex_lock(&all.lock);
    for (watched = all.first; watched != NULL; watched = watched->next) {
        watched_read(watched, NULL);
    }
    (void)pthread_mutex_unlock(&all.lock);
}

/* Return true if a file has changed since it was read, but not in the last second.
 * [locked; unlocks meanwhile] */
static bool
is_renewed(const struct watched *watched, int64_t now_s)
{
    struct stat seen = watched->seen, file;
    bool exists;

    (void)pthread_mutex_unlock(&all.lock);
    exists = stat(watched->file, &file) == 0;
    (void)pthread_mutex_lock(&all.lock);
    return exists && llabs(now_s - file.st_ctime) > 1 &&
           (file.st_ino != seen.st_ino ||
            file.st_ctim.tv_sec != seen.st_ctim.tv_sec ||
            file.st_ctim.tv_nsec != seen.st_ctim.tv_nsec);
}

void
common_certificates_follow(bool (*are_usable)(void *arg), void *arg,
                           int64_t now_s)
{
    struct watched *watched;
    bool is_checked = false;

    (void)pthread_mutex_lock(&all.lock);
    for (watched = all.first; watched != NULL; watched = watched->next) {
        if (!is_renewed(watched, now_s)) {
            continue;
        }
        (void)pthread_mutex_unlock(&all.lock);
        is_checked = is_checked || are_usable(arg);
        (void)pthread_mutex_lock(&all.lock);
        if (!is_checked) {
            break;
        }
        watched_read(watched, &now_s);
    }
    (void)pthread_mutex_unlock(&all.lock);
}

/* -- reporting --------------------------------------------------------------- */

void
common_certificates_each(common_certificate_fn *fn, void *arg)
{
    const struct watched *watched;

    (void)pthread_mutex_lock(&all.lock);
    for (watched = all.first; watched != NULL; watched = watched->next) {
        if (watched->certificate.ends_s != 0) {
            fn(arg, &watched->certificate);
        }
    }
    (void)pthread_mutex_unlock(&all.lock);
}

int64_t
common_certificates_first_due(int64_t now_s)
{
    const struct watched *watched;
    int64_t first_s = 0;

    (void)pthread_mutex_lock(&all.lock);
    for (watched = all.first; watched != NULL; watched = watched->next) {
        const struct common_certificate *one = &watched->certificate;

        if (one->ends_s != 0 && now_s >= one->due_s &&
            (first_s == 0 || one->ends_s < first_s)) {
            first_s = one->ends_s;
        }
    }
    (void)pthread_mutex_unlock(&all.lock);
    return first_s;
}

static void
log_due(const struct common_log *log, const struct common_certificate *one,
        int64_t now_s)
{
    bool ended = one->ends_s <= now_s;
    time_t ends_s = (time_t)one->ends_s;
    struct tm utc = {0};
    char date[32];

    (void)gmtime_r(&ends_s, &utc);
    (void)strftime(date, sizeof(date), "%Y-%m-%d %H:%M UTC", &utc);
    common_log_format(
        log, ended ? RPCRT_LOG_ERROR : RPCRT_LOG_WARNING, "%s %s %s on %s: %s",
        one->authority ? "an authority in" : "the certificate in", one->file,
        ended ? "has ended" : "ends", date,
        one->authority
            ? "certificates that it has signed are rejected from then on; "
              "replace it, or remove it if it is unused"
            : "connections are refused then; renew it");
}

void
common_certificates_log_due(const struct common_log *log, int64_t now_s)
{
    struct watched *watched;

    (void)pthread_mutex_lock(&all.lock);
    for (watched = all.first; watched != NULL; watched = watched->next) {
        const struct common_certificate *one = &watched->certificate;

        /* Also log if the clock has been set back since the last warning. */
        if (one->ends_s != 0 && now_s >= one->due_s &&
            (watched->logged_s == 0 || now_s < watched->logged_s ||
             now_s - watched->logged_s >= DAY_S)) {
            watched->logged_s = now_s;
            log_due(log, one, now_s);
        }
    }
    (void)pthread_mutex_unlock(&all.lock);
}

struct column {
    struct rpcrt_http_metrics *page;
    const char *name;
    bool due;
};

static void
add_one(void *arg, const struct common_certificate *one)
{
    const struct column *column = arg;

    common_metric_value(column->page, column->name, "file", one->file,
                        (double)(column->due ? one->due_s : one->ends_s));
}

void
common_certificates_metrics(struct rpcrt_http_metrics *page)
{
    struct column ends = {page, "rpcrt_certificate_expiry_timestamp_seconds",
                          false};
    struct column due = {page, "rpcrt_certificate_renewal_timestamp_seconds",
                         true};

    common_metric_begin(page, ends.name, "gauge",
                        "When the first certificate of a file ends, in seconds "
                        "since 1970.");
    common_certificates_each(add_one, &ends);
    common_metric_begin(page, due.name, "gauge",
                        "When it should be renewed: a third of its life "
                        "before, at most two weeks.");
    common_certificates_each(add_one, &due);
}
