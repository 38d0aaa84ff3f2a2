/*
 * kvctl snapshot --keep: names the snapshots in a folder, and deletes the oldest.
 */
#include "kvctl/snapshot.h"

#include <dirent.h>
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* kvd-STORE-REVISION-TIME-SUM.snapshot, with so many bytes of the sum. Sorted by
 * their names, which no clock can disturb, those of a store are in order. */
#define NAME_FORMAT "kvd-%s-%020llu-%s-%s.snapshot"
#define SUM_BYTES 8u
#define SUM_DIGITS (2 * SUM_BYTES)
#define TIME_SIZE 17u /* 20261231T235959Z */

static void
sum_write(const uint8_t *sum, char ret_digits[SUM_DIGITS + 1])
{
    (void)sodium_bin2hex(ret_digits, SUM_DIGITS + 1, sum, SUM_BYTES);
}

bool
kvctl_snapshot_name(const struct cli *cli,
                    const struct kvctl_snapshot *snapshot, const char *folder,
                    char ret_path[KVCTL_PATH_SIZE])
{
    const char *id = snapshot->store_id;
    char digits[SUM_DIGITS + 1];
    char when[TIME_SIZE] = "";
    time_t now = time(NULL);
    struct tm parts;

    sum_write(snapshot->sum, digits);
    if (id[0] == '\0' || strspn(id, "0123456789abcdef") != strlen(id) ||
        gmtime_r(&now, &parts) == NULL ||
        strftime(when, sizeof(when), "%Y%m%dT%H%M%SZ", &parts) == 0 ||
        snprintf(ret_path, KVCTL_PATH_SIZE, "%s/" NAME_FORMAT, folder, id,
                 (unsigned long long)snapshot->revision, when,
                 digits) >= (int)KVCTL_PATH_SIZE) {
        (void)cli_fail(cli, "%s: no name can be made for the snapshot", folder);
        return false;
    }
    return true;
}

/* Whether a name is one of those above, of the same store; with its sum. */
static bool
name_read(const char *name, const char *store_id,
          char ret_digits[SUM_DIGITS + 1])
{
    unsigned long long revision;
    char again[256];
    char when[TIME_SIZE];
    char id[40];

    return sscanf(name, "kvd-%39[0-9a-f]-%20llu-%16[0-9TZ]-%16[0-9a-f]", id,
                  &revision, when, ret_digits) == 4 &&
           strcmp(id, store_id) == 0 &&
           snprintf(again, sizeof(again), NAME_FORMAT, id, revision, when,
                    ret_digits) < (int)sizeof(again) &&
           strcmp(again, name) == 0;
}

/* Whether a file ends with the sum in its name. */
static bool
file_fits(const char *path, const char *digits)
{
    uint8_t sum[KVCTL_SNAPSHOT_SUM_SIZE];
    char found[SUM_DIGITS + 1];
    FILE *file = fopen(path, "rbe");
    bool read = file != NULL &&
                fseek(file, -(long)sizeof(sum), SEEK_END) == 0 &&
                fread(sum, 1, sizeof(sum), file) == sizeof(sum);

    if (file != NULL) {
        (void)fclose(file);
    }
    if (!read) {
        return false;
    }
    sum_write(sum, found);
    return strcmp(found, digits) == 0;
}

bool
kvctl_snapshot_thin(const struct cli *cli,
                    const struct kvctl_snapshot *snapshot, const char *folder,
                    const char *path, uint64_t keep, uint64_t *ret_deleted)
{
    struct dirent **entries = NULL;
    int n = scandir(folder, &entries, NULL, alphasort);
    char digits[SUM_DIGITS + 1];
    char other[KVCTL_PATH_SIZE];
    uint64_t n_others = 0;
    bool ok = n >= 0 || cli_fail(cli, "%s: %s", folder, strerror(errno)) == 0;

    *ret_deleted = 0;
    while (n-- > 0) {
        (void)snprintf(other, sizeof(other), "%s/%s", folder,
                       entries[n]->d_name);
        if (strcmp(other, path) != 0 &&
            name_read(entries[n]->d_name, snapshot->store_id, digits) &&
            file_fits(other, digits) && ++n_others >= keep) {
            if (unlink(other) == 0) {
                ++*ret_deleted;
            } else {
                ok = cli_fail(cli, "%s: %s", other, strerror(errno)) == 0;
            }
        }
        free(entries[n]);
    }
    free(entries);
    return ok;
}
