/*
 * The tools that a server offers, and how it introduces itself to AI clients.
 */
#ifndef RPCRT_HTTP_MCP_TOOLS_H
#define RPCRT_HTTP_MCP_TOOLS_H

#include "http/server/http_port.h"

/* A copy of the options of rpcrt_http_offer_tools(). The strings may be
 * NULL. */
struct http_offer {
    char *name;
    char *version;
    char *instructions;
    bool read_only;
};

/* The extension's state. */
struct http_mcp {
    struct http_offer *offer; /* NULL if no tools are offered */
    /* These are built when the port opens. */
    struct rpcrt__schema_tools tools;
    struct http_buffer identity;     /* {"name":"shop","version":"1"} */
    struct http_buffer instructions; /* a JSON string */
};

/* Copy the program's options into `mcp->offer`. Sets the last error on
 * failure. */
enum rpcrt_code http_tools_offer(struct http_mcp *mcp,
                                 const struct rpcrt_http_tools *options);

/* The functions of struct http_extension. Opening fails with INVALID_ARGUMENT
 * if two tools have the same name. */
enum rpcrt_code http_tools_open(void *state, struct http_port *port,
                                struct rpcrt__schema *schema,
                                struct rpcrt__error *ret_error);
void http_tools_warn(const void *state, const struct http_port *port);
void http_tools_close(void *state);
void http_tools_fini(void *state);

#endif
