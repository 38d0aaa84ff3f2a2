#include "client/connections/supplied.h"

#include <errno.h>

/* Return false, with errno set, if the program's functions may no longer run. */
static bool
enter(struct rpcrt_channel *channel)
{
    (void)pthread_rwlock_rdlock(&channel->supplying);
    if (atomic_load(&channel->takes_no_sockets)) {
        (void)pthread_rwlock_unlock(&channel->supplying);
        errno = ECANCELED;
        return false;
    }
    return true;
}

static void
leave(struct rpcrt_channel *channel)
{
    int error = errno;

    (void)pthread_rwlock_unlock(&channel->supplying);
    errno = error;
}

static int
prepare_socket(void *arg, int fd, const struct sockaddr *peer, size_t peer_size)
{
    struct rpcrt_channel *channel = arg;
    int result = -1;

    if (enter(channel)) {
        result = channel->options.prepare_socket(
            channel->options.prepare_socket_arg, fd, peer, peer_size);
        leave(channel);
    }
    return result;
}

static int
connect_socket(void *arg, const char *host, const char *port, int stop_fd)
{
    struct rpcrt_channel *channel = arg;
    int fd = -1;

    if (enter(channel)) {
        fd = channel->options.connect_socket(
            channel->options.connect_socket_arg, host, port, stop_fd);
        leave(channel);
    }
    return fd;
}

void
rpcrt__supplied_wrap(struct rpcrt__connection *connection)
{
    struct rpcrt__dial_options *options = &connection->end.dial_options;

    if (options->prepare != NULL) {
        options->prepare = prepare_socket;
        options->prepare_arg = connection->channel;
    }
    if (options->connect != NULL) {
        options->connect = connect_socket;
        options->connect_arg = connection->channel;
        options->is_supplied_unix = &connection->end.is_supplied_unix;
    }
}

void
rpcrt__supplied_wait(struct rpcrt_channel *channel)
{
    (void)pthread_rwlock_wrlock(&channel->supplying);
    (void)pthread_rwlock_unlock(&channel->supplying);
}
