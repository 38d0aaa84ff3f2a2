#include "rpcrt/random-calls/upsets.h"

#include "core/clock.h"
#include "rpcrt/random-calls/servers.h"
#include "support/probe.h"
#include "support/suspension.h"
#include "support/tunnel.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Outlast the idle timeouts of channels, and the shorter one of the HTTP port. */
#define PAUSE_MS 120u
#define DESCRIPTORS_MAX 200

static int first_descriptor;
static _Atomic uint64_t pause_end_ns;

void
upsets_begin(void)
{
    for (int fd = 0; fd < DESCRIPTORS_MAX; fd++) {
        if (fcntl(fd, F_GETFD) >= 0) {
            first_descriptor = fd + 1;
        }
    }
}

/* -- connections ----------------------------------------------------------- */

static bool
is_connected(long fd)
{
    struct sockaddr_storage peer;
    socklen_t size = sizeof peer;

    return syscall(SYS_getpeername, fd, &peer, &size) == 0;
}

/* Break a third of the round's connections. Use syscall(), because TSan rightly reports the use
 * of another thread's descriptor. Use a copy, because a listener could take its number. */
static void
cut_connections(uint64_t *random)
{
    for (int fd = first_descriptor; fd < DESCRIPTORS_MAX; fd++) {
        long copy = is_connected(fd) && draw(random, 3) == 0
                        ? syscall(SYS_dup, fd)
                        : -1;

        if (copy < 0) {
            continue;
        }
        if (is_connected(copy)) {
            (void)syscall(SYS_shutdown, copy, SHUT_RDWR);
        }
        (void)syscall(SYS_close, copy);
    }
}

/* Return true, with errno set, if this dial is to fail. */
static bool
dial_fails(void)
{
    static atomic_uint n_dials;

    errno = ENETUNREACH;
    return setup.dial_interval > 0 && history_is_loading() &&
           ADD(n_dials, 1) % setup.dial_interval == 0;
}

int
upsets_prepare_socket(void *arg, int fd, const struct sockaddr *peer,
                      size_t peer_size)
{
    int buffer = (int)setup.socket_buffer;

    (void)peer;
    REQUIRE(arg == setup.channel.prepare_socket_arg && peer_size > 0);
    if (buffer > 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer, sizeof buffer);
    }
    return dial_fails() ? -1 : 0;
}

int
upsets_connect_socket(void *arg, const char *host, const char *port,
                      int stop_fd)
{
    REQUIRE(arg == setup.channel.connect_socket_arg && stop_fd >= 0 &&
            strcmp(host, "127.0.0.1") == 0);
    return dial_fails() ? -1 : tunnel_dial(port);
}

/* -- addresses ------------------------------------------------------------- */

/* Replace the file of addresses with the servers whose bits are in `mask`. */
static void
write_addresses(unsigned id, unsigned mask)
{
    char path[128], temporary[128];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/servers", setup.folder);
    (void)snprintf(temporary, sizeof temporary, "%s/%u", setup.folder, id);
    file = fopen(temporary, "we");
    REQUIRE(file != NULL);
    for (unsigned i = 0; i < setup.n_servers; i++) {
        (void)fprintf(file, "%s%s\n", (mask >> i & 1) != 0 ? "" : "# ",
                      servers_address(i));
    }
    REQUIRE(fclose(file) == 0 && rename(temporary, path) == 0);
}

const char *
upsets_target(void)
{
    static char target[SERVERS_MAX * 128];
    size_t used = 0;

    if (setup.changes_addresses) {
        write_addresses(0, ~0u);
        (void)snprintf(target, sizeof target, "file://%s/servers",
                       setup.folder);
        return target;
    }
    for (unsigned i = 0; i < setup.n_servers; i++) {
        used += (size_t)snprintf(target + used, sizeof target - used, "%s%s",
                                 i > 0 ? "," : "", servers_address(i));
    }
    return target;
}

/* -- the schedule ---------------------------------------------------------- */

void
upsets_before_call(unsigned id)
{
    uint64_t random = plan_random(FOR_UPSET, id);

    if (setup.cut_interval > 0 && id % setup.cut_interval == 0) {
        cut_connections(&random);
    }
    if (setup.suspends && id % 37 == 0) {
        suspend_for_s(100);
    }
    if (setup.changes_addresses && id % 41 == 0) {
        write_addresses(id, 1 + draw(&random, (1u << setup.n_servers) - 1));
    }
    /* A client that waits here also stops reading its streams. */
    if (setup.pauses && id % (setup.n_calls / 3 + 1) == 0) {
        atomic_store_explicit(&pause_end_ns,
                              rpcrt__deadline_ns(rpcrt__now_ns(), PAUSE_MS),
                              memory_order_relaxed);
    }
    while (rpcrt__now_ns() < LOAD(pause_end_ns)) {
        bed_sleep_ms(5);
    }
}
