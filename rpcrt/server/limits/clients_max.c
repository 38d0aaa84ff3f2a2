/*
 * The clients_max option: derives other options' defaults from it, and checks
 * that the process has enough file descriptors and memory for that many
 * clients.
 */
#include "server/server.h"

#include "core/cgroup.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

/* File descriptors needed besides the connections: for the program, and for
 * connections that are opening or closing. */
#define SPARE_FDS 256u

/* The memory, in KiB and rounded up, that TLS adds to each client. */
#define TLS_KIB 40u

static void
raise_default(uint32_t *option, uint32_t usual, uint32_t needed)
{
    if (*option == 0 && needed > usual) {
        *option = needed;
    }
}

void
rpcrt__clients_max_defaults(struct rpcrt_server_options *options)
{
    uint32_t n = options->clients_max;
    uint32_t sessions = n + n / 8; /* a client may reconnect before its old
                                      session has closed */

    if (n == 0 || n > RPCRT__SESSIONS_LIMIT) {
        return;
    }
    if (sessions > RPCRT__SESSIONS_LIMIT) {
        sessions = RPCRT__SESSIONS_LIMIT;
    }
    raise_default(&options->sessions_max, RPCRT_DEFAULT_SESSIONS_MAX, sessions);
    raise_default(&options->streams_max, RPCRT_DEFAULT_STREAMS_MAX, sessions);
    raise_default(&options->handshakes_max, RPCRT_DEFAULT_HANDSHAKES_MAX,
                  sessions);
    raise_default(&options->server_calls_max, RPCRT_DEFAULT_SERVER_CALLS_MAX,
                  2 * n);
    raise_default(&options->stream_window, 0, RPCRT_CROWD_STREAM_WINDOW);
}

static void
raise_fd_limit(struct rpcrt_server *server)
{
    rlim_t wanted = (rlim_t)server->options.sessions_max + SPARE_FDS;
    unsigned needed = server->options.clients_max + SPARE_FDS;
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= wanted) {
        return;
    }
    files.rlim_cur = wanted < files.rlim_max ? wanted : files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < needed) {
        RPCRT__SERVER_WARN_HERE(
            server,
            "clients_max is %" PRIu32 ", but the process may "
            "open only %lu files: raise ulimit -Hn, or "
            "LimitNOFILE= for systemd, to %u",
            server->options.clients_max, (unsigned long)files.rlim_cur, needed);
    }
}

/* Return the memory that the process may use: the smallest of the physical
 * memory, ulimit -d and its own cgroup's memory.max (cgroup v2). */
static uint64_t
memory_bytes(void)
{
    uint64_t bytes =
        (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t limit = rpcrt__cgroup_memory_max();
    struct rlimit data;

    if (limit > 0 && limit < bytes) {
        bytes = limit;
    }
    if (getrlimit(RLIMIT_DATA, &data) == 0 && data.rlim_cur != RLIM_INFINITY &&
        data.rlim_cur < bytes) {
        bytes = data.rlim_cur;
    }
    return bytes;
}

void
rpcrt__clients_max_prepare(struct rpcrt_server *server,
                           const struct rpcrt__listener *listener)
{
    uint64_t n = server->options.clients_max;
    uint64_t needed_kib = n * (listener->port->protocol->client_kib +
                               (listener->identity != NULL ? TLS_KIB : 0));
    uint64_t available_kib;

    if (n == 0) {
        return;
    }
    if (listener == server->listeners) {
        raise_fd_limit(server);
    }
    available_kib = memory_bytes() >> 10;
    if (needed_kib > available_kib) {
        RPCRT__SERVER_WARN_HERE(
            server,
            "clients_max is %" PRIu64 ", which takes about "
            "%" PRIu64 " MiB on %s, but the process may use only "
            "%" PRIu64 " MiB",
            n, needed_kib >> 10, listener->address, available_kib >> 10);
    }
}
