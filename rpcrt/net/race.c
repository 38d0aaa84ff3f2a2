/*
 * Tries a host's addresses in parallel, as in RFC 8305 ("Happy Eyeballs").
 */
#include "net/race.h"

#include "core/alloc.h"
#include "core/ascii.h"
#include "core/clock.h"
#include "core/thread.h"
#include "text/loopback.h"
#include "net/names.h"
#include "net/sockets.h"
#include "text/phrases.h"
#include <errno.h>
#include <poll.h>
#include <rpcrt/limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

/* The most connection attempts in progress at once. Beyond that, the oldest is
 * abandoned. */
#define PARALLEL_MAX 16u
/* While no address answers, the name is looked up again at this interval, because
 * its server may have moved. At most LISTS_MAX different results count. */
#define LOOKUP_AGAIN_NS (1000 * RPCRT__MS)
#define LISTS_MAX 8u

/* -- name lookup ----------------------------------------------------------- */

/* A name lookup on its own thread. The system's resolver can't be interrupted,
 * so the thread outlives an abandoned dial. The last of the two to finish frees
 * this struct. */
struct lookup {
    atomic_uint refs;
    int done; /* an eventfd, written when the lookup ends */
    int failed;
    struct addrinfo *found;
    char *port;
    char host[];
};

static void
lookup_unref(struct lookup *lookup)
{
    if (atomic_fetch_sub(&lookup->refs, 1) == 1) {
        if (lookup->found != NULL) {
            freeaddrinfo(lookup->found);
        }
        (void)close(lookup->done);
        rpcrt__free(lookup);
    }
}

static void *
run(void *arg)
{
    struct lookup *lookup = arg;
    const uint64_t one = 1;

    rpcrt__thread_name("rpcrt:lookup");
    lookup->failed =
        rpcrt__names_get(lookup->host, lookup->port, &lookup->found);
    if (write(lookup->done, &one, sizeof one) < 0) {
        lookup->failed = EAI_SYSTEM; /* not expected to happen */
    }
    lookup_unref(lookup);
    return NULL;
}

/* Start a lookup thread. Returns NULL if out of memory, file descriptors or
 * threads. */
static struct lookup *
start_lookup(const char *host, const char *port)
{
    size_t size = strlen(host) + 1;
    struct lookup *lookup =
        rpcrt__calloc(1, sizeof *lookup + size + strlen(port) + 1);
    pthread_t thread;

    if (lookup == NULL) {
        return NULL;
    }
    lookup->port = lookup->host + size;
    memcpy(lookup->host, host, size);
    memcpy(lookup->port, port, strlen(port) + 1);
    atomic_init(&lookup->refs, 2);
    lookup->done = eventfd(0, EFD_CLOEXEC);
    if (lookup->done < 0 ||
        !rpcrt__thread_start(&thread, run, lookup, RPCRT__THREAD_LINGERING)) {
        atomic_store(&lookup->refs, 1);
        lookup_unref(lookup);
        return NULL;
    }
    (void)pthread_detach(thread);
    return lookup;
}

/* Wait for a lookup, and take over its result. Returns false if `stop` became
 * readable first. */
static bool
await_lookup(struct lookup *lookup, int stop, int *ret_failed,
             struct addrinfo **ret_found)
{
    struct pollfd files[] = {{.fd = lookup->done, .events = POLLIN},
                             {.fd = stop, .events = POLLIN}};
    uint64_t n;

    while (poll(files, 2, -1) < 0 && errno == EINTR) {
    }
    if (files[0].revents == 0 ||
        read(lookup->done, &n, sizeof n) != (ssize_t)sizeof n) {
        return false;
    }
    *ret_failed = lookup->failed;
    *ret_found = lookup->found;
    lookup->found = NULL;
    return true;
}

static enum rpcrt_code
find(const char *host, const char *port, int stop, struct rpcrt__error *ret_why,
     struct addrinfo **ret_found)
{
    int failed = 0;

    if (rpcrt__names_is_number(host)) {
        failed = rpcrt__names_get(host, port, ret_found);
    } else {
        struct lookup *lookup = start_lookup(host, port);
        bool finished;

        if (lookup == NULL) {
            return rpcrt__error_set(ret_why, RPCRT_RESOURCE_EXHAUSTED,
                                    "no memory, descriptor or thread to look "
                                    "the name up");
        }
        finished = await_lookup(lookup, stop, &failed, ret_found);
        lookup_unref(lookup);
        if (!finished) {
            return rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE,
                                    "the name is still being looked up");
        }
    }
    *ret_why = (struct rpcrt__error){.code = RPCRT_OK};
    return failed == 0
               ? RPCRT_OK
               : rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE, "%s",
                                  failed == EAI_NONAME ? "no such address"
                                                       : gai_strerror(failed));
}

/* -- connection attempts --------------------------------------------------- */

struct race {
    const char *host;
    const char *port;
    struct addrinfo *lists[LISTS_MAX]; /* the lookups' results */
    unsigned n_lists;
    struct lookup *lookup;       /* a further lookup that is running, or NULL */
    uint64_t lookup_ns;          /* when to begin one */
    const struct addrinfo *next; /* the next address to try, or NULL */
    uint64_t next_ns; /* when to try `next`; a failure brings this forward */
    bool several;
    const struct rpcrt__dial_options *options;
    struct rpcrt__error *why;
    unsigned n;                            /* attempts in progress */
    struct pollfd files[PARALLEL_MAX + 2]; /* `n` sockets, `stop`, `lookup` */
    const struct addrinfo *tried[PARALLEL_MAX];
};

/* Append the reason why an address failed to `race->why`. */
static void
add_reason(struct race *race, const struct addrinfo *info, enum rpcrt_code code,
           const char *reason)
{
    char host[NI_MAXHOST] = "?";
    struct rpcrt__error so_far = *race->why;

    if (race->several) {
        (void)getnameinfo(info->ai_addr, info->ai_addrlen, host, sizeof host,
                          NULL, 0, NI_NUMERICHOST);
    }
    (void)rpcrt__error_set(race->why, code, "%s%s%s%s%s", so_far.text,
                           so_far.text[0] != '\0' ? "; " : "",
                           race->several ? host : "", race->several ? ": " : "",
                           reason);
}

/* Append an errno as the reason, or 0 if there was no response. */
static void
add_failure(struct race *race, const struct addrinfo *info, int error)
{
    char scratch[RPCRT__ERRNO_SIZE];
    char reason[128];

    (void)snprintf(reason, sizeof reason, "%s",
                   error != 0 ? rpcrt__errno_text(error, scratch)
                              : "no answer");
    reason[0] = rpcrt__ascii_lower(reason[0]);
    add_reason(race, info,
               error == EMFILE || error == ENFILE || error == ENOMEM
                   ? RPCRT_RESOURCE_EXHAUSTED
                   : RPCRT_UNAVAILABLE,
               reason);
}

static void
forget(struct race *race, unsigned i)
{
    race->n--;
    memmove(&race->files[i], &race->files[i + 1],
            (race->n - i) * sizeof race->files[0]);
    memmove(&race->tried[i], &race->tried[i + 1],
            (race->n - i) * sizeof race->tried[0]);
}

/* Close attempt `i`, and record `error` as its reason. */
static void
drop(struct race *race, unsigned i, int error)
{
    add_failure(race, race->tried[i], error);
    (void)close(race->files[i].fd);
    forget(race, i);
}

/* Return a socket that is connecting to an address, or record why there is none
 * and return -1. */
static int
start_attempt(struct race *race, const struct addrinfo *info)
{
    struct rpcrt__error why;
    int fd;

    if (race->options->loopback_only && !rpcrt__is_loopback(info->ai_addr)) {
        add_reason(race, info, RPCRT_UNAVAILABLE, RPCRT__SAYS_PLAINTEXT_LEAVES);
        return -1;
    }
    fd = socket(info->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        add_failure(race, info, errno);
        return -1;
    }
    if (!rpcrt__socket_prepare(race->options, fd, info->ai_addr,
                               info->ai_addrlen, &why)) {
        add_reason(race, info, why.code, why.text);
    } else if (connect(fd, info->ai_addr, info->ai_addrlen) != 0 &&
               errno != EINPROGRESS) {
        add_failure(race, info, errno);
    } else {
        return fd;
    }
    (void)close(fd);
    return -1;
}

/* Return the first address from `info` on that none of the first `n` lists has. */
static const struct addrinfo *
skip_known(const struct race *race, unsigned n, const struct addrinfo *info)
{
    for (; info != NULL; info = info->ai_next) {
        bool is_known = false;

        for (unsigned i = 0; i < n; i++) {
            for (const struct addrinfo *old = race->lists[i]; old != NULL;
                 old = old->ai_next) {
                is_known |=
                    old->ai_addrlen == info->ai_addrlen &&
                    memcmp(old->ai_addr, info->ai_addr, info->ai_addrlen) == 0;
            }
        }
        if (!is_known) {
            break;
        }
    }
    return info;
}

/* Begin a further lookup if one is due, or add the new addresses that it found. */
static void
look_up_again(struct race *race, uint64_t now_ns)
{
    struct addrinfo *found = NULL;
    int failed = 0;

    if (race->lookup == NULL) {
        if (race->next == NULL && race->n > 0 && now_ns >= race->lookup_ns) {
            race->lookup = start_lookup(race->host, race->port);
            race->lookup_ns = now_ns + LOOKUP_AGAIN_NS;
        }
        return;
    }
    if (poll(&(struct pollfd){race->lookup->done, POLLIN, 0}, 1, 0) <= 0) {
        return;
    }
    (void)await_lookup(race->lookup, -1, &failed, &found);
    lookup_unref(race->lookup);
    race->lookup = NULL;
    race->next = skip_known(race, race->n_lists, found);
    if (race->next != NULL) {
        race->lists[race->n_lists++] = found;
        race->several = true;
        race->lookup_ns =
            race->n_lists < LISTS_MAX ? race->lookup_ns : RPCRT__NEVER;
    } else if (found != NULL) {
        freeaddrinfo(found);
    }
}

static void
try_next(struct race *race, uint64_t now_ns)
{
    const struct addrinfo *info = race->next;
    int fd = start_attempt(race, info);

    race->next = skip_known(race, race->n_lists - 1, info->ai_next);
    race->next_ns = now_ns + RPCRT_DIAL_STAGGER_MS * RPCRT__MS;
    if (fd < 0) {
        race->next_ns = now_ns;
        return;
    }
    if (race->n == PARALLEL_MAX) {
        drop(race, 0, 0);
    }
    race->files[race->n] = (struct pollfd){.fd = fd, .events = POLLOUT};
    race->tried[race->n++] = info;
}

/* Detect a socket that the kernel has connected to itself, which can happen if
 * no server listens on a port in the ephemeral range. Make close() reset such a
 * socket, or TIME_WAIT would keep the server from the port. */
static bool
reset_if_self_connected(int fd)
{
    const struct linger reset = {.l_onoff = 1};
    struct sockaddr_storage own = {0};
    struct sockaddr_storage peer = {0};
    socklen_t size = sizeof own;

    if (getsockname(fd, (struct sockaddr *)&own, &size) != 0 ||
        getpeername(fd, (struct sockaddr *)&peer, &size) != 0 ||
        memcmp(&own, &peer, size) != 0) {
        return false;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    return true;
}

/* Remove and return a socket that has connected, or -1 if none has yet. Closes
 * the failed attempts that it finds. */
static int
take_winner(struct race *race, uint64_t now_ns)
{
    for (unsigned i = race->n; i-- > 0;) {
        socklen_t size = sizeof errno;
        int fd = race->files[i].fd;
        int error = 0;

        if (race->files[i].revents == 0) {
            continue;
        }
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
        if (error == 0 && reset_if_self_connected(fd)) {
            error = ECONNREFUSED;
        }
        if (error == 0) {
            forget(race, i);
            return fd;
        }
        drop(race, i, error);
        race->next_ns = now_ns;
    }
    return -1;
}

/* Wait for a socket event, or until the next address or lookup is due. Returns false if
 * `stop` is readable. */
static bool
await(struct race *race, int stop, uint64_t now_ns)
{
    uint64_t due_ns = race->next != NULL                    ? race->next_ns
                      : race->n > 0 && race->lookup == NULL ? race->lookup_ns
                                                            : RPCRT__NEVER;
    int ms = race->n > 0 ? -1 : 0; /* don't wait if every attempt has already
                                      failed */

    if (due_ns != RPCRT__NEVER) {
        ms = due_ns > now_ns ? (int)((due_ns - now_ns) / RPCRT__MS) + 1 : 0;
    }
    race->files[race->n] = (struct pollfd){.fd = stop, .events = POLLIN};
    race->files[race->n + 1] = (struct pollfd){
        .fd = race->lookup != NULL ? race->lookup->done : -1, .events = POLLIN};
    if (poll(race->files, race->n + 2, ms) < 0) {
        for (unsigned i = 0; i <= race->n; i++) {
            race->files[i].revents = 0;
        }
    }
    return race->files[race->n].revents == 0;
}

static int
run_race(struct race *race, int stop)
{
    int fd = -1;

    while (fd < 0 && (race->n > 0 || race->next != NULL)) {
        uint64_t now_ns = rpcrt__now_ns();

        look_up_again(race, now_ns);
        if (race->next != NULL && (race->n == 0 || race->next_ns <= now_ns)) {
            try_next(race, now_ns);
        }
        if (!await(race, stop, now_ns)) {
            break;
        }
        fd = take_winner(race, now_ns);
    }
    while (race->n > 0) {
        drop(race, 0, 0);
    }
    if (race->lookup != NULL) {
        lookup_unref(race->lookup);
    }
    while (race->n_lists > 0) {
        freeaddrinfo(race->lists[--race->n_lists]);
    }
    return fd;
}

enum rpcrt_code
rpcrt__race(const char *host, const char *port, int stop,
            const struct rpcrt__dial_options *options,
            struct rpcrt__error *ret_why, int *ret_fd)
{
    struct addrinfo *found = NULL;
    struct race race = {
        .host = host, .port = port, .why = ret_why, .options = options};
    int fd;

    if (find(host, port, stop, ret_why, &found) != RPCRT_OK) {
        return ret_why->code;
    }
    race.lists[race.n_lists++] = found;
    race.lookup_ns = rpcrt__names_is_number(host)
                         ? RPCRT__NEVER
                         : rpcrt__now_ns() + LOOKUP_AGAIN_NS;
    race.next = found;
    race.several = found->ai_next != NULL;
    fd = run_race(&race, stop);
    if (fd < 0) {
        return ret_why->code;
    }
    ret_why->code = RPCRT_OK;
    *ret_fd = fd;
    return RPCRT_OK;
}
