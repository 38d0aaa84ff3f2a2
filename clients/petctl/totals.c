/*
 * The totals that petctl remembers, in a file beside the session file. A line
 * is "MINOR CURRENCY KEY", and the last one for a key counts. A line
 * "login USER ADDRESS" says whose totals follow, because each user of each shop has
 * their own keys. Lines are only appended, so that commands may run at the same time.
 */
#include "lib/outlet.h"
#include "petctl/petctl.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define LOCK_POLL_MS 5u
#define NONE "---" /* the currency of a total that is forgotten */
#define LOGIN "login "

/* Open the file. Returns -1 if that fails, or if the session has no file. */
static int
file_open(const struct cli *cli, int flags)
{
    char path[PATH_MAX];

    if (cli->token_file == NULL || outlet_is(cli->token_file) ||
        (size_t)snprintf(path, sizeof(path), "%s.totals", cli->token_file) >=
            sizeof(path)) {
        return -1;
    }
    return open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

/* The lock is on the session file, because the totals' file may not exist yet. */
void
petctl_total_lock(const struct cli *cli)
{
    uint64_t end_ms = cli_now_ms() + cli->timeout_ms;
    int fd = cli->token_file == NULL || outlet_is(cli->token_file)
                 ? -1
                 : open(cli->token_file, O_RDONLY | O_CLOEXEC);

    while (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 &&
           errno == EWOULDBLOCK && cli_now_ms() < end_ms) {
        cli_sleep_ms(LOCK_POLL_MS);
    }
}

void
petctl_total_login(const struct cli *cli, const char *user)
{
    int fd = file_open(cli, O_WRONLY | O_APPEND | O_CREAT);

    if (fd >= 0) {
        (void)dprintf(fd, LOGIN "%s %s\n", user, cli->address);
        (void)close(fd);
    }
    (void)petctl_total_save(cli, PETCTL_SHOWN, NULL);
}

bool
petctl_total_save(const struct cli *cli, const char *key,
                  const Petstore__V1__Money *total)
{
    bool is_known = total != NULL && strlen(total->currency) == 3 &&
                    strchr(total->currency, '\n') == NULL;
    int fd = file_open(cli, O_WRONLY | O_APPEND | (is_known ? O_CREAT : 0));
    char line[PETCTL_LINE_SIZE];
    bool ok;

    if (fd < 0) {
        return false;
    }
    /* The shop refuses a key that this would cut. */
    (void)snprintf(line, sizeof(line), "%" PRId64 " %s %.65s\n",
                   is_known ? total->minor : 0,
                   is_known ? total->currency : NONE, key);
    ok = outlet_write(fd, line, strlen(line));
    return close(fd) == 0 && ok;
}

static bool
is_login(const char *line)
{
    return strncmp(line, LOGIN, strlen(LOGIN)) == 0;
}

/* Copy the file's last login line, or "" if it has none, and rewind the file. */
static void
login_find(FILE *file, char ret_login[PETCTL_LINE_SIZE])
{
    char line[PETCTL_LINE_SIZE];

    ret_login[0] = '\0';
    while (fgets(line, sizeof(line), file) != NULL) {
        if (is_login(line)) {
            memcpy(ret_login, line, strlen(line) + 1);
        }
    }
    rewind(file);
}

bool
petctl_total_find(const struct cli *cli, const char *key,
                  Petstore__V1__Money *ret_total)
{
    static char currency[sizeof(NONE)];
    int fd = file_open(cli, O_RDONLY);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
    char line[PETCTL_LINE_SIZE];
    char login[PETCTL_LINE_SIZE];
    bool found = false;
    bool is_own;

    if (file == NULL) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return false;
    }
    login_find(file, login);
    is_own = login[0] == '\0';
    while (fgets(line, sizeof(line), file) != NULL) {
        char *rest;
        int64_t minor = strtoll(line, &rest, 10);

        if (is_login(line)) {
            is_own = strcmp(line, login) == 0;
            continue;
        }
        rest[strcspn(rest, "\n")] = '\0';
        if (is_own && strlen(rest) >= 5 && strcmp(rest + 5, key) == 0) {
            memcpy(currency, rest + 1, 3);
            ret_total->minor = minor;
            ret_total->currency = currency;
            found = strcmp(currency, NONE) != 0;
        }
    }
    (void)fclose(file);
    return found;
}
