#include "kvctl/findings.h"
#include "kvctl/kvctl.h"
#include "text/service_phrases.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The percentage of its size limit at which a store counts as nearly full. */
#define NEARLY_FULL_PERCENT 85u
/* A disk is nearly full if its free space is below DISK_FREE_MIN bytes, or
 * below the store's size divided by DISK_FREE_PART. */
#define DISK_FREE_MIN (UINT64_C(64) << 20)
#define DISK_FREE_PART 8u
/* The number of commits needed to assess a disk, and the 99th percentile of the
 * sync time at which the disk counts as slow. */
#define COMMITS_MIN 100u
#define SYNC_SLOW_US 50000u
/* The age that a replica's data may have without being reported. */
#define BEHIND_MS_MAX 10000u
/* The number of revisions beyond the configured history that may be kept
 * without being reported. A running snapshot can delay their removal. */
#define HISTORY_HELD_MIN 10000u
/* The number of reads needed to assess a cache's hit rate. */
#define CACHE_READS_MIN 10000u
#define AGE_UNKNOWN UINT32_MAX
/* The time after which a replica counts as stalled. A replica acknowledges
 * whole messages, and each may take seconds on a slow link. */
#define REPLICA_STALL_MS_MAX 10000u

/* The kinds of finding, the most severe first. The order is roughly: problems
 * that block reads, that block writes, that lose data or serve stale data, and
 * then warnings of future problems. */
static const char *const ranks[] = {
    "no-answer", "store-away", "no-cluster", "removed", "no-leader", "stopped",
    "store-gone", "two-primaries", "diverged", "certificate-ended", "refused",
    "full", "replicas-missing", "other-store", "member-cloned", "member-away",
    "member-still", "store-still", "member-forgot", "replica-away",
    "replica-still", "no-primary", "member-full", "orphans", "weakened",
    "disk-nearly-full", "nearly-full", "not-reloaded", "certificate-ends",
    "member-behind", "replica-behind", "behind", "member-learns",
    "history-held", "cache-cut-off",
    /* The last N_SLOW kinds only make the server slower. */
    "cache-small", "slow-disk"};
#define N_RANKS (sizeof(ranks) / sizeof(ranks[0]))
#define N_SLOW 2u

static size_t
rank_of(const char *kind)
{
    size_t rank = 0;

    while (rank < N_RANKS && strcmp(ranks[rank], kind) != 0) {
        rank++;
    }
    return rank;
}

bool
kvctl_findings_are_slow(const struct kvctl_findings *findings)
{
    return findings->n_items > 0 &&
           rank_of(findings->items[0].kind) >= N_RANKS - N_SLOW;
}

/* Format a size for people, such as "1.5 GB". Returns `ret_text`. */
static const char *
size_text(uint64_t bytes, char ret_text[KVCTL_TEXT_SIZE])
{
    static const char *const units[] = {"bytes", "KB", "MB", "GB", "TB"};
    double number = (double)bytes;
    size_t i = 0;

    while (number >= 1000 && i + 1 < sizeof(units) / sizeof(units[0])) {
        number /= 1000;
        i++;
    }
    (void)snprintf(ret_text, KVCTL_TEXT_SIZE, "%.*f %s",
                   i > 0 && number < 100 ? 1 : 0, number, units[i]);
    return ret_text;
}

/* Remove the full stop after a quoted message that ends with punctuation of its own. */
static void
stops_trim(char *text)
{
    const char *from;
    char *to = text;

    for (from = text; *from != '\0'; from++) {
        if (*from != '.' || to == text || strchr(".?!", to[-1]) == NULL ||
            (from[1] != ' ' && from[1] != '\0')) {
            *to++ = *from;
        }
    }
    *to = '\0';
}

void
kvctl_findings_add(struct kvctl_findings *findings, const char *kind,
                   const char *format, ...)
{
    struct kvctl_finding *finding = findings->items;
    size_t rank = rank_of(kind);
    va_list args;

    if (findings->n_items == KVCTL_FINDINGS_MAX) {
        if (rank_of(findings->items[KVCTL_FINDINGS_MAX - 1].kind) <= rank) {
            return;
        }
        findings->n_items--;
    }
    while (finding < findings->items + findings->n_items &&
           rank_of(finding->kind) <= rank) {
        finding++;
    }
    memmove(finding + 1, finding,
            (size_t)(findings->items + findings->n_items - finding) *
                sizeof(*finding));
    finding->kind = kind;
    memcpy(finding->address, findings->address, sizeof(finding->address));
    va_start(args, format);
    (void)vsnprintf(finding->text, sizeof(finding->text), format, args);
    va_end(args);
    stops_trim(finding->text);
    findings->n_items++;
}

/* -- the store ------------------------------------------------------------- */

static bool
is_etcd(const Kv__V1__StatusReply *store)
{
    return strcmp(store->engine, "etcd") == 0;
}

/* Report an etcd store that is full or nearly full. Its capacity is that of the
 * etcd cluster, which all of etcd's users share. */
static void
check_etcd(const Kv__V1__StatusReply *store, struct kvctl_findings *findings)
{
    char size[KVCTL_TEXT_SIZE];

    if (store->full) {
        kvctl_findings_add(
            findings, "full",
            "etcd is full, it lets keys be deleted and nothing else. Keep what "
            "it has with 'etcdctl snapshot save FILE'. Then start its members "
            "with a larger --quota-backend-bytes, or 'etcdctl compact' the "
            "history and 'etcdctl defrag' each member; and 'etcdctl alarm "
            "disarm'.");
    } else if (store->size / NEARLY_FULL_PERCENT >= store->size_max / 100) {
        kvctl_findings_add(
            findings, "nearly-full",
            "etcd is nearly full: %s, unless its members have a larger "
            "--quota-backend-bytes than usual. 'etcdctl snapshot save FILE' "
            "keeps what it has; then 'etcdctl compact' gives its history up.",
            size_text(store->size, size));
    }
}

/* Return true if the server keeps its store on a local disk. A cache of another
 * server doesn't, although it reports that server's engine. */
static bool
has_disk(const Kv__V1__InspectReply *reply)
{
    return strcmp(reply->store->engine, "memory") != 0 &&
           !is_etcd(reply->store) &&
           (reply->cache == NULL || reply->cache->origin[0] == '\0');
}

static bool
disk_is_nearly_full(const Kv__V1__InspectReply *reply)
{
    /* A member's store leaves a margin for its log, which may have given back
     * some more since. */
    if (reply->store->full && strcmp(reply->store->engine, "raft") == 0 &&
        reply->disk_free < 2 * DISK_FREE_MIN) {
        return true;
    }
    return reply->disk_free < DISK_FREE_MIN ||
           reply->disk_free < reply->store->size / DISK_FREE_PART;
}

/* Return true if the disk is nearly full, and the store's file has so much unused
 * space that a new file would end that. */
static bool
file_holds_disk(const Kv__V1__InspectReply *reply)
{
    return has_disk(reply) && disk_is_nearly_full(reply) &&
           reply->file_size > reply->store->size + 2 * DISK_FREE_MIN &&
           reply->file_size - reply->store->size > reply->store->size / 4;
}

static void
report_large_file(const Kv__V1__InspectReply *reply,
                  struct kvctl_findings *findings)
{
    const Kv__V1__StatusReply *store = reply->store;
    char disk[KVCTL_TEXT_SIZE];
    char file[KVCTL_TEXT_SIZE];
    char size[KVCTL_TEXT_SIZE];

    kvctl_findings_add(
        findings, store->full ? "full" : "disk-nearly-full",
        "%s has only %s left, because kvd's own file holds %s, of which the "
        "store uses %s. The store reuses the rest, but deleting keys doesn't "
        "shrink the file. To get the space back, %s.",
        store->full ? "Writes fail: the disk" : "The disk",
        size_text(reply->disk_free, disk), size_text(reply->file_size, file),
        size_text(store->size, size),
        strcmp(store->engine, "raft") == 0
            ? "'kvctl cluster remove' this member, start it with an empty "
              "directory, and 'kvctl cluster add' it"
        : reply->member != NULL
            ? "start this server as a replica, with an empty directory"
            : "save 'kvctl snapshot FILE' on another disk, and start the "
              "server "
              "with an empty directory and --restore FILE");
}

/* Report a store that is full. check_etcd() reports a full etcd. */
static void
check_full(const Kv__V1__InspectReply *reply, struct kvctl_findings *findings)
{
    const Kv__V1__StatusReply *store = reply->store;
    char size[KVCTL_TEXT_SIZE];

    if (file_holds_disk(reply)) {
        report_large_file(reply, findings);
    } else if (!store->full || is_etcd(store)) {
        return;
    } else if (has_disk(reply) && disk_is_nearly_full(reply)) {
        kvctl_findings_add(
            findings, "full",
            "The store is full, it takes nothing that makes it grow: its disk "
            "has only %s left. Make room there%s.",
            size_text(reply->disk_free, size),
            store->size < DISK_FREE_MIN / 4 && reply->file_size > 0
                ? ": other files hold it"
                : "; or keep all with 'kvctl snapshot FILE' on another disk, "
                  "then delete keys");
    } else if (strcmp(store->engine, "raft") == 0 &&
               store->size < store->size_max / 4) {
        kvctl_findings_add(
            findings, "full",
            "The cluster takes nothing that makes it grow, because too many "
            "members have little room. 'kvctl cluster status' shows which: ask "
            "'kvctl doctor' there.");
    } else {
        kvctl_findings_add(
            findings, "full",
            "The store is full, it takes nothing that makes it grow. Keep all "
            "with 'kvctl snapshot FILE'. Then delete something in small steps, "
            "or start the server again with more than --map-size %s%s.",
            size_text(store->size_max, size),
            strcmp(store->engine, "memory") == 0 ? ", and --restore FILE"
                                                 : ", if the disk has it");
    }
}

static void
check_stopped(const Kv__V1__InspectReply *reply,
              struct kvctl_findings *findings)
{
    const Kv__V1__StatusReply *store = reply->store;

    if (store->stopped[0] != '\0' && strcmp(store->engine, "raft") == 0) {
        /* If the other members have lost changes, restarting this member won't
         * help, and it may hold the only copy. */
        bool alone = strstr(store->stopped, KVS_SAYS_COMMITTED_HERE) != NULL;

        kvctl_findings_add(
            findings, "stopped",
            "This member has stopped: %s. %s: 'kvctl snapshot --stale FILE' "
            "here. %s'kvctl cluster remove' it at another member, start it "
            "with a "
            "new directory, and 'kvctl cluster add' it.",
            store->stopped,
            alone ? "It may have changes that the others have lost: keep them"
                  : "Keep what it has",
            alone ? "Then "
                  : "If its disk is well, start it again. If it stops again, ");
    } else if (store->stopped[0] != '\0') {
        kvctl_findings_add(
            findings, "stopped",
            "The store has stopped, it takes no changes: %s. Take a snapshot "
            "while it can still be read, look after the disk, then start the "
            "server again.",
            store->stopped);
    }
}

/* Report a store or a disk that is nearly full. */
static void
check_capacity(const Kv__V1__InspectReply *reply,
               struct kvctl_findings *findings)
{
    const Kv__V1__StatusReply *store = reply->store;
    uint64_t kept = store->header->revision - store->oldest_revision;
    char size[KVCTL_TEXT_SIZE];
    char size_max[KVCTL_TEXT_SIZE];
    char disk[KVCTL_TEXT_SIZE];

    if (is_etcd(store)) {
        check_etcd(store, findings);
        return;
    }
    if (!store->full &&
        store->size / NEARLY_FULL_PERCENT >= store->size_max / 100) {
        kvctl_findings_add(
            findings, "nearly-full",
            "The store is nearly full: %s of %s. %s with a larger --map-size. "
            "Its history of %llu revisions is a part of "
            "that: if nobody needs it, 'kvctl compact %llu' gives it up; no "
            "snapshot has it.",
            size_text(store->size, size), size_text(store->size_max, size_max),
            strcmp(store->engine, "memory") == 0
                ? "It is in memory alone, so keep it with 'kvctl snapshot "
                  "FILE', and start the server again with --restore FILE, and"
                : "Start the server again",
            (unsigned long long)kept,
            (unsigned long long)store->header->revision);
    }
    if (!store->full && has_disk(reply) && disk_is_nearly_full(reply) &&
        !file_holds_disk(reply)) {
        kvctl_findings_add(
            findings, "disk-nearly-full",
            "The disk under the store has only %s left, the store has %s. Make "
            "room there: without it the store can't grow.",
            size_text(reply->disk_free, disk), size_text(store->size, size));
    }
}

static void
check_history(const Kv__V1__StatusReply *store, struct kvctl_findings *findings)
{
    uint64_t kept = store->header->revision - store->oldest_revision;

    if (kept > store->history + HISTORY_HELD_MIN) {
        kvctl_findings_add(
            findings, "history-held",
            "The store keeps %llu revisions instead of %llu, because a reader "
            "still uses the old ones. Look for a stalled snapshot or replica.",
            (unsigned long long)kept, (unsigned long long)store->history);
    }
}

static void
check_disk(const Kv__V1__InspectReply *reply, struct kvctl_findings *findings)
{
    if (reply->still_ms > KVCTL_STALL_MS_MAX) {
        kvctl_findings_add(
            findings, "store-still",
            "The disk hangs: the store has waited %u s for one write, and "
            "makes no change meanwhile. See what 'dmesg' says of that disk, "
            "and whether the server's log reports a lack of memory.",
            reply->still_ms / 1000);
    }
    if (reply->commits >= COMMITS_MIN && reply->sync_p99_us >= SYNC_SLOW_US) {
        kvctl_findings_add(
            findings, "slow-disk",
            "The disk is slow: one commit in a hundred takes %llu ms or more, "
            "half of them %.1f ms. Who waits for each answer can make about "
            "%llu changes a second; many at once share a commit. Look for "
            "other programs on the disk, or use a faster one.",
            (unsigned long long)reply->sync_p99_us / 1000,
            (double)reply->sync_p50_us / 1000,
            (unsigned long long)(1000000 / (reply->sync_p50_us + 1)));
    }
}

/* -- replicas -------------------------------------------------------------- */

static void
check_replica(const Kv__V1__Member *member, struct kvctl_findings *findings)
{
    const Kv__V1__Staleness *stale = member->stale;

    if (member->trouble[0] != '\0') {
        kvctl_findings_add(
            findings, "no-primary",
            "This replica has no connection to a primary (%s): %s. What it "
            "answers gets older and older. Run 'kvctl status' at the primary. "
            "If it is running, don't promote: check the network, and this "
            "replica's --peer-token-file and --peer-tls-ca. Only if it is "
            "lost, 'kvctl promote' a replica.",
            member->primary[0] == '\0' ? "it knows none" : member->primary,
            member->trouble);
    } else if (stale != NULL && (stale->age_ms > BEHIND_MS_MAX ||
                                 stale->behind > KVCTL_BEHIND_MAX)) {
        kvctl_findings_add(
            findings, "behind",
            "This replica is far behind its primary: %llu revisions. Its disk "
            "or the network is too slow for what is written.",
            (unsigned long long)stale->behind);
    }
}

static bool
makes_progress(const Kv__V1__Follower *follower)
{
    return follower->connected && follower->still_ms <= REPLICA_STALL_MS_MAX;
}

/* Return true if too few replicas are available to acknowledge a change. */
static bool
misses_replicas(const Kv__V1__Member *member)
{
    size_t n_available = 0;
    size_t n_unavailable = 0;
    size_t i;

    for (i = 0; i < member->n_followers; i++) {
        const Kv__V1__Follower *follower = member->followers[i];

        n_available += follower->counts && makes_progress(follower);
        n_unavailable += follower->counts && !makes_progress(follower);
    }
    return (member->acknowledge == KV__V1__ACKNOWLEDGE__ALL &&
            n_unavailable > 0) ||
           (member->acknowledge == KV__V1__ACKNOWLEDGE__SEMI_SYNC &&
            n_available == 0);
}

/* Return a sentence on how a replica's absence affects writes. */
static const char *
absence_meaning(const Kv__V1__Member *member, const Kv__V1__Follower *follower)
{
    if (!follower->counts) {
        return "Nobody waits for it";
    }
    switch (member->acknowledge) {
    case KV__V1__ACKNOWLEDGE__ALL:
        return "No change is acknowledged until it is back";
    case KV__V1__ACKNOWLEDGE__SEMI_SYNC:
        return misses_replicas(member)
                   ? "No change is possible until it or another one is back"
                   : "Changes are acknowledged as long as another one is there";
    default:
        return "Changes are acknowledged, and lost if this server is";
    }
}

/* Report a primary that knows of other servers but has no followers. After a
 * promotion without those servers, the primary neither waits for them nor lists
 * them as missing. */
static void
check_no_followers(const Kv__V1__Member *member,
                   struct kvctl_findings *findings)
{
    size_t i = 0;

    while (i < member->n_others &&
           strcmp(member->others[i], member->address) == 0) {
        i++;
    }
    if (member->n_followers == 0 && i < member->n_others) {
        kvctl_findings_add(
            findings, "replica-away",
            "No replica follows this primary, so changes are on one disk only. "
            "See whether %s runs. If it is lost, start another one with --role "
            "replica --of %s.",
            member->others[i], member->address);
    }
}

static void
check_mode(const Kv__V1__Member *member, struct kvctl_findings *findings)
{
    unsigned mode = (unsigned)member->acknowledge;
    unsigned wanted = (unsigned)member->wanted;

    if (mode < wanted && wanted <= KV__V1__ACKNOWLEDGE__ALL) {
        kvctl_findings_add(
            findings, "weakened",
            "This group was set up with --ack %s, but has used %s since a "
            "failover, so changes are on fewer disks when they are "
            "acknowledged. Once the other "
            "servers follow, go back with 'kvctl promote --ack %s', or accept "
            "it with 'kvctl promote --ack %s'.",
            kvctl_ack_names[wanted], kvctl_ack_names[mode],
            kvctl_ack_names[wanted], kvctl_ack_names[mode]);
    } else if (mode != KV__V1__ACKNOWLEDGE__ASYNC &&
               mode <= KV__V1__ACKNOWLEDGE__ALL &&
               member->n_replicas < member->wanted_replicas) {
        kvctl_findings_add(
            findings, "weakened",
            "Since a failover, only %zu of this group's %u replicas can "
            "confirm "
            "changes. Once all servers follow, run 'kvctl promote' with all of "
            "them, or accept the smaller group with 'kvctl promote --ack %s'.",
            member->n_replicas, (unsigned)member->wanted_replicas,
            kvctl_ack_names[mode]);
    }
}

static void
check_primary(const Kv__V1__Member *member, struct kvctl_findings *findings)
{
    uint64_t revision =
        member->position == NULL ? 0 : member->position->revision;
    size_t i;

    check_no_followers(member, findings);
    check_mode(member, findings);
    for (i = 0; i < member->n_followers; i++) {
        const Kv__V1__Follower *follower = member->followers[i];

        if (!follower->connected) {
            kvctl_findings_add(
                findings,
                follower->counts && misses_replicas(member) ? "replicas-missing"
                                                            : "replica-away",
                "The replica %s is not connected. %s. See whether it runs.",
                follower->address, absence_meaning(member, follower));
        } else if (!makes_progress(follower)) {
            kvctl_findings_add(
                findings, "replica-still",
                "The replica %s does not get on: it has been at revision %llu "
                "of %llu for %u s. %s. Ask 'kvctl doctor' there, and see "
                "whether its disk works.",
                follower->address, (unsigned long long)follower->revision,
                (unsigned long long)revision, follower->still_ms / 1000,
                absence_meaning(member, follower));
        } else if (follower->revision + KVCTL_BEHIND_MAX < revision) {
            kvctl_findings_add(
                findings, "replica-behind",
                "The replica %s is %llu revisions behind. Its disk or the "
                "network is too slow for what is written.",
                follower->address,
                (unsigned long long)(revision - follower->revision));
        }
    }
}

static void
check_member(const Kv__V1__Member *member, struct kvctl_findings *findings)
{
    if (member->n_divergences > 0) {
        /* The advice for a missing server would mislead here. */
        kvctl_findings_divergences(member, findings);
    } else if (member->role == KV__V1__MEMBER__ROLE__REPLICA) {
        check_replica(member, findings);
    } else if (member->role == KV__V1__MEMBER__ROLE__PRIMARY) {
        check_primary(member, findings);
    }
    if (member->n_orphans > 0) {
        kvctl_findings_add(
            findings, "orphans",
            "Changes that this server had acknowledged were lost when another "
            "one took its place. They are kept in %zu files of its directory, "
            "the first is %s. Move them to a place of their own, see what of "
            "them is still wanted, and write it again.",
            member->n_orphans, member->orphans[0]);
    }
}

/* -- the cache ------------------------------------------------------------- */

static void
check_cache(const Kv__V1__CacheState *cache, struct kvctl_findings *findings)
{
    char size[KVCTL_TEXT_SIZE];

    /* A cache that has had no reads may not have contacted its origin yet, so
     * it isn't reported. */
    if (cache->origin[0] != '\0' && cache->age_ms == AGE_UNKNOWN &&
        cache->hits + cache->misses > 0) {
        kvctl_findings_add(
            findings, "cache-cut-off",
            "The cache has lost %s, where it fetches from: nobody knows how "
            "old its answers are. See whether that server runs.",
            cache->origin);
    }
    if (cache->hits + cache->misses >= CACHE_READS_MIN && cache->evicted > 0 &&
        cache->misses > cache->hits) {
        kvctl_findings_add(
            findings, "cache-small",
            "The cache helps little: more than half of the reads miss it. %s "
            "are too small for what is read often.",
            size_text(cache->size_max, size));
    }
}

/* -- certificates ---------------------------------------------------------- */

const char *
kvctl_time_text(int64_t seconds, char ret_text[KVCTL_TEXT_SIZE])
{
    static const struct {
        int64_t seconds;
        const char *name;
    } units[] = {{86400, "days"}, {3600, "hours"}, {60, "minutes"}};
    size_t i = 0;

    while (i < 2 && seconds < 2 * units[i].seconds) {
        i++;
    }
    (void)snprintf(ret_text, KVCTL_TEXT_SIZE, "%lld %s",
                   (long long)(seconds / units[i].seconds), units[i].name);
    return ret_text;
}

static void
check_certificate(const Kv__V1__CertificateState *certificate,
                  struct kvctl_findings *findings)
{
    const char *which =
        certificate->authority ? "An authority in" : "The certificate in";
    const char *effect = certificate->authority
                             ? "certificates that it has signed are rejected"
                             : "new connections are refused";
    char left[KVCTL_TEXT_SIZE];

    if (certificate->left_s <= 0) {
        kvctl_findings_add(findings, "certificate-ended",
                           "%s %.300s has ended %s ago: %s. Put a "
                           "new one there.",
                           which, certificate->file,
                           kvctl_time_text(-certificate->left_s, left), effect);
    } else if (certificate->due) {
        kvctl_findings_add(findings, "certificate-ends",
                           "%s %.300s ends in %s, then %s. Put a "
                           "new one there.",
                           which, certificate->file,
                           kvctl_time_text(certificate->left_s, left), effect);
    }
}

/* Report problems that show only when the server restarts: deleted store files,
 * and a failed reload. */
static void
check_restart(const Kv__V1__InspectReply *reply,
              struct kvctl_findings *findings)
{
    if (reply->gone) {
        kvctl_findings_add(
            findings, "store-gone",
            "The files of the store were deleted or moved while the server "
            "runs: %s when it ends. Don't end it before 'kvctl snapshot FILE' "
            "has kept all. Then %s",
            strcmp(reply->store->engine, "raft") == 0
                ? "this member loses its data"
                : "it takes no changes, and loses its data",
            strcmp(reply->store->engine, "raft") == 0
                ? "put the folder back, or 'kvctl cluster remove' the member "
                  "and add it as a new one."
                : "move the folder back, or start the server with --restore "
                  "FILE and a new folder.");
    }
    if (reply->not_reloaded[0] != '\0') {
        kvctl_findings_add(
            findings, "not-reloaded",
            "The last SIGHUP has changed nothing, and the server may not start "
            "again: %.300s. Put that right, and send SIGHUP again.",
            reply->not_reloaded);
    }
}

void
kvctl_findings_make(const Kv__V1__InspectReply *reply,
                    struct kvctl_findings *findings)
{
    size_t i;

    for (i = 0; i < reply->n_certificates; i++) {
        check_certificate(reply->certificates[i], findings);
    }
    check_stopped(reply, findings);
    check_full(reply, findings);
    check_restart(reply, findings);
    if (reply->member != NULL) {
        check_member(reply->member, findings);
    }
    check_capacity(reply, findings);
    check_history(reply->store, findings);
    if (reply->cache != NULL) {
        check_cache(reply->cache, findings);
    }
    check_disk(reply, findings);
}
