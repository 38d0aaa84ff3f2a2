/*
 * Tools for AI clients, as an extension of the HTTP server.
 */
#ifndef RPCRT_HTTP_MCP_MCP_H
#define RPCRT_HTTP_MCP_MCP_H

#include "http/server/exchange.h"

extern const struct http_extension http_mcp_extension;

#endif
