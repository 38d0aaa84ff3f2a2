/*
 * Outlets: the paths that a tool must write in place, and never replace or
 * delete. They are pipes, devices, and names of the process's own descriptors,
 * such as /dev/stdout and /dev/fd/3, whatever is behind those.
 */
#ifndef CLIENTS_LIB_OUTLET_H
#define CLIENTS_LIB_OUTLET_H

#include <stdbool.h>
#include <stddef.h>

/* Return true if `path` is an outlet, or a link to one. */
bool outlet_is(const char *path);

/* Open an outlet for secret data: a regular file behind it gets the mode 0600,
 * if we own it. Returns a new descriptor, or -1 with errno set. */
int outlet_open(const char *path);

/* Write all bytes, and wait if the descriptor doesn't block. Returns false with
 * errno set. */
bool outlet_write(int fd, const void *data, size_t size);

#endif
