/*
 * A daemon that serves a message of the day from etcd, with no lock and no thread of
 * its own. motd_poll.c and motd_libuv.c each add a loop. See rpcrt/docs/event-loop.md.
 */
#ifndef MOTD_H
#define MOTD_H

#include <rpcrt/queue.h>
#include <rpcrt/rpcrt.h>
#include <sys/queue.h>

#define DISPATCH_MS 5
#define DRAIN_MS 10000

struct motd {
    struct rpcrt_server *server;
    struct rpcrt_queue *queue; /* all calls to etcd */
    int server_fd;
    int queue_fd;
    struct rpcrt_channel *etcd;
    struct rpcrt_call *read;
    struct rpcrt_call *watch;
    bool syncing; /* `read` or `watch` is running */
    char *text;
    int64_t revision;
    int64_t read_after; /* `revision` when `read` was started */
    LIST_HEAD(, follower) followers;
};

/* Read the message from etcd, listen, and print the address. This blocks, so call it
 * before the loop. On failure, print the reason and return false. */
bool motd_open(struct motd *motd, int argc, char **argv);

/* Call this once a second. It restarts a watch that has ended. */
void motd_tick(struct motd *motd);

void motd_close(struct motd *motd);

#endif
