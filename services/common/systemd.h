/*
 * Integration with systemd, through environment variables and datagrams:
 * sd_notify(3), sd_listen_fds(3) and sd_watchdog_enabled(3). Without systemd,
 * there are no notifications and no watchdog.
 */
#ifndef SERVICES_COMMON_SYSTEMD_H
#define SERVICES_COMMON_SYSTEMD_H

#include "common/error.h"
#include "common/log.h"
#include "common/flags.h"

#include <rpcrt/server.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* -- the watchdog ---------------------------------------------------------- */

struct common_watchdog;

/* Start sending watchdog notifications for a server that listens and serves
 * health checks. Sets `*ret_watchdog` to NULL if systemd expects none. Returns
 * OK, or an error if the watchdog can't start. */
enum rpcrt_code common_watchdog_start(struct rpcrt_server *server,
                                      struct common_error *ret_error,
                                      struct common_watchdog **ret_watchdog);

/* Stop and free `watchdog`, which may be NULL. Call this before freeing the
 * server. */
void common_watchdog_stop(struct common_watchdog *watchdog);

/* Send `state`, such as "READY=1", to systemd. This expects no reply, but may
 * block for up to 10 seconds if systemd's queue is full. */
void common_systemd_notify(const char *state);

/* Notify systemd that a reload has begun. Send "READY=1" when it ends. */
void common_systemd_notify_reload(void);

/* Return the time within which systemd expects each "WATCHDOG=1", in
 * milliseconds, or 0 if the watchdog is off. */
uint32_t common_systemd_watchdog_ms(void);

/*
 * Replace the names of inherited sockets in `list` with their file descriptors.
 * "fd://shop" or "http+fd://shop" becomes one address for each socket with that
 * name (FileDescriptorName= in the socket unit). Call this from main(), once
 * for each list. Another address that no longer fits in the list is left out,
 * with a warning in `log`, which may be NULL.
 *
 * Returns OK, NOT_FOUND if no socket has the name, or RESOURCE_EXHAUSTED if a
 * socket doesn't fit in the list.
 */
enum rpcrt_code common_systemd_sockets(struct rpcrt__flag_list *list,
                                       const struct common_log *log,
                                       struct common_error *ret_error);

/* Return true if `fd` is connected to the systemd journal. */
bool common_systemd_is_journal(int fd);

#endif
