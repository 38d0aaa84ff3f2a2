/*
 * The places where rpcrt runs the program's code, and what the headers allow
 * there. kinds.txt maps the headers' callbacks to these rows.
 */
#include "table.h"

#define ANY (LIBRARY | WAITS | FREES_CALLS)
#define COMPLETION (LIBRARY | WAITS | TWIN | OWN_CHANNEL | OWN_CALL)
#define SERVED (ANY | OWN_SERVER | FOR_A_CALL)
#define TURN (ANY | OWN_SERVER | IN_A_TURN)

#define CALM BIT(HEALTHY)
#define ENDINGS (EARLY | LOST | BIT(REFUSED))
#define SOCKETS (BIT(TCP) | BIT(TLS) | HTTP)

/* clang-format off */
const struct place places[] = {
    /* A channel's callbacks */
    {"done",            client_reach, ON_DONE,         ENDINGS, COMPLETION | RESTARTS, 0, 0},
    {"call-event",      client_reach, ON_EVENT,        ENDINGS, COMPLETION, STREAM, 0},
    {"queue-ready",     client_reach, ON_READY,        CALM | BIT(KILLED), COMPLETION | RESTARTS | FREES_CALLS, 0, 0},
    {"client-begin",    client_reach, ON_BEGIN,        CALM, ANY | TWIN, 0, 0},
    {"client-end",      client_reach, ON_END,          ENDINGS, LIBRARY, 0, 0},
    {"client-message",  client_reach, ON_MESSAGE,      EARLY, LIBRARY, 0, 0},
    {"client-span",     client_reach, ON_SPAN,         ENDINGS, LIBRARY, 0, 0},
    {"client-log-line", client_reach, ON_LOG_LINE,     ENDINGS, LIBRARY, 0, 0},
    {"find-type",       client_reach, ON_FIND_TYPE,    EARLY, LIBRARY, 0, BIT(CONNECT)},
    {"json-warning",    client_reach, ON_JSON_WARNING, EARLY, LIBRARY, 0, BIT(CONNECT)},
    {"connect-socket",  client_reach, ON_CONNECT,      CALM | BIT(SHUTDOWN_MEANWHILE), ANY | TWIN, 0, SOCKETS},
    {"prepare-socket",  client_reach, ON_PREPARE,      CALM, LIBRARY, 0, SOCKETS},
    {"alloc",           client_reach, ON_ALLOC,        CALM, 0, 0, 0},
    {"free",            client_reach, ON_FREE,         BIT(SHUTDOWN), 0, 0, 0},

    /* A server's callbacks */
    {"handler",         server_reach, ON_HANDLER,      EARLY, SERVED, 0, 0},
    {"fast-handler",    server_reach, ON_HANDLER,      EARLY, SERVED, NONBLOCKING, 0},
    {"polled-handler",  server_reach, ON_HANDLER,      CALM | BIT(KILLED_MEANWHILE), SERVED, POLLED, 0},
    {"stream-handler",  server_reach, ON_HANDLER,      EARLY, SERVED, STREAM, 0},
    {"server-begin",    server_reach, ON_BEGIN,        EARLY, SERVED, NONBLOCKING, 0},
    {"token",           server_reach, ON_TOKEN,        CALM, SERVED, NONBLOCKING, 0},
    {"server-message",  server_reach, ON_MESSAGE,      CALM, SERVED, NONBLOCKING, 0},
    {"each-metadata",   server_reach, ON_METADATA,     CALM | BIT(KILLED_MEANWHILE), SERVED, 0, 0},
    {"prefetch",        server_reach, ON_PREFETCH,     CALM, SERVED, NONBLOCKING, NATIVE},
    {"status",          server_reach, ON_STATUS,       CALM | BIT(KILLED), SERVED, NONBLOCKING, 0},
    {"server-end",      server_reach, ON_END,          EARLY | LOST, SERVED, NONBLOCKING, 0},
    {"server-span",     server_reach, ON_SPAN,         CALM | BIT(KILLED), SERVED, NONBLOCKING, 0},
    {"logger",          server_reach, ON_LOGGER,       CALM | LOST, SERVED, 0, 0},
    {"server-log-line", server_reach, ON_LOG_LINE,     CALM | BIT(KILLED), ANY, NONBLOCKING, 0},
    {"log",             server_reach, ON_LOG,          EARLY, ANY, NONBLOCKING, 0},
    {"cancel",          server_reach, ON_CANCEL,       LOST, SERVED, 0, 0},
    {"polled-cancel",   server_reach, ON_CANCEL,       BIT(KILLED) | BIT(SHUTDOWN), SERVED, POLLED, 0},
    {"ctx-drain",       server_reach, ON_CTX_DRAIN,    BIT(SHUTDOWN), SERVED, 0, 0},
    {"gateway-done",    server_reach, ON_CHILD_DONE,   CALM | LOST, SERVED & ~FREES_CALLS, NONBLOCKING, 0},
    {"ctx-event",       server_reach, ON_EVENT,        EARLY | LOST, SERVED, STREAM, 0},
    {"fast-ctx-event",  server_reach, ON_EVENT,        EARLY | LOST, SERVED, STREAM | NONBLOCKING, 0},
    {"ctx-timer",       server_reach, ON_TIMER,        CALM | BIT(KILLED_MEANWHILE), SERVED, STREAM, 0},
    {"writable",        server_reach, ON_WRITABLE,     CALM, SERVED, STREAM, 0},
    {"not-serving",     server_reach, ON_NOT_SERVING,  BIT(SHUTDOWN), LIBRARY | OWN_SERVER, 0, 0},
    {"shutdown",        server_reach, ON_SHUTDOWN,     BIT(SHUTDOWN), ANY | OWN_SERVER, 0, 0},
    {"drain",           server_reach, ON_DRAIN,        BIT(SHUTDOWN), ANY | OWN_SERVER, 0, 0},
    {"page",            server_reach, ON_PAGE,         CALM | BIT(SHUTDOWN_MEANWHILE), SERVED, 0, BIT(GRPC)},
    {"own-metrics",     server_reach, ON_OWN_METRICS,  CALM | BIT(SHUTDOWN_MEANWHILE), SERVED, 0, BIT(GRPC)},
    {"page-reply",      server_reach, ON_PAGE_REPLY,   CALM | BIT(SHUTDOWN_MEANWHILE), SERVED, 0, BIT(GRPC)},
    {"route-error",     server_reach, ON_ROUTE_ERROR,  CALM | BIT(SHUTDOWN_MEANWHILE), SERVED, 0, BIT(GRPC)},

    /* Actors */
    {"turn",            server_reach, ON_TURN,         EARLY, TURN, ACTORS, 0},
    {"turn-reply",      server_reach, ON_TURN_REPLY,   CALM, TURN, ACTORS, BIT(TCP)},
    {"turn-timer",      server_reach, ON_TURN_TIMER,   CALM, TURN, ACTORS, BIT(TCP)},
    {"turn-end",        server_reach, ON_TURN_END,     CALM, TURN, ACTORS, BIT(TCP)},
    {"turn-log",        server_reach, ON_TURN_LOG,     CALM, ANY | IN_A_TURN, ACTORS, BIT(TCP)},
    {"durable-turn",    server_reach, ON_TURN,         EARLY, TURN, ACTORS | DURABLE, 0},
    {"durable-reply",   server_reach, ON_TURN_REPLY,   EARLY, TURN, ACTORS | DURABLE, BIT(TCP)},
    {"durable-timer",   server_reach, ON_TURN_TIMER,   CALM, TURN, ACTORS | DURABLE, BIT(TCP)},
    {"durable-end",     server_reach, ON_TURN_END,     CALM, TURN, ACTORS | DURABLE, BIT(TCP)},
    {"durable-log",     server_reach, ON_TURN_LOG,     CALM, ANY | IN_A_TURN, ACTORS | DURABLE, BIT(TCP)},

    /* Callbacks that run inside the function that takes them, and the exporter's */
    {"each-header",     direct_reach, ON_HEADER,       CALM, ANY | TWIN, 0, BIT(TCP) | BIT(GRPC)},
    {"each-trailer",    direct_reach, ON_METADATA,     CALM, ANY | TWIN, 0, BIT(TCP) | BIT(GRPC)},
    {"metrics-text",    direct_reach, ON_METRICS,      CALM, ANY | TWIN | OWN_CHANNEL, 0, 0},
    {"grpc-metrics",    server_reach, ON_GRPC_METRICS, CALM, ANY | OWN_SERVER, 0, BIT(GRPC)},
    {"worker-metrics",  server_reach, ON_METRICS,      CALM, ANY | OWN_SERVER, 0, BIT(TCP)},
    {"certificate",     direct_reach, ON_CERTIFICATE,  CALM, ANY, 0, BIT(TLS)},
    {"skipped-type",    direct_reach, ON_SKIPPED_TYPE, CALM, ANY, 0, BIT(CONNECT)},
    {"json-alloc",      direct_reach, ON_JSON_ALLOC,   CALM, ANY, 0, BIT(CONNECT)},
    {"unpack-alloc",    direct_reach, ON_UNPACK_ALLOC, CALM, ANY, 0, BIT(TCP)},
    {"pack-buffer",     direct_reach, ON_BUFFER,       CALM, ANY, 0, BIT(TCP)},
    {"exporter-log",    direct_reach, ON_EXPORTER_LOG, CALM | BIT(SHUTDOWN_MEANWHILE), ANY, 0, 0},
};
/* clang-format on */

const size_t n_places = COUNT(places);
