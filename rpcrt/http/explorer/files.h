/*
 * The embedded files of the explorer, the page at /rpc. embed.sh generates
 * the table from the folder page/.
 */
#ifndef RPCRT_HTTP_EXPLORER_FILES_H
#define RPCRT_HTTP_EXPLORER_FILES_H

#include <stddef.h>
#include <stdint.h>

struct http_explorer_file {
    const char *name; /* NULL ends the table */
    const char *type;
    const uint8_t *gzip;
    size_t size;
};

extern const struct http_explorer_file http_explorer_files[];

#endif
