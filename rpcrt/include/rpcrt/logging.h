/*
 * Logging: a log for stderr, and client and server interceptors that write one
 * line per call.
 *
 *   served /kv.v1.Kv/Put code=NOT_FOUND us=142 in=31 out=0
 *   peer=tcp://127.0.0.1:40312 call_id=5f3a... msg="no key \"x\""
 *
 * Untrusted text is quoted and escaped as in JSON, so a peer can't forge a log
 * line.
 *
 * A server logs up to 10 refused or shed calls a second for each code. The next
 * line says how many it has left out. If a handler fails after its call has ended,
 * the server's own log gets a warning with the message.
 *
 * If a JSON request with a sensitive or debug_redact field can't be parsed, the
 * error names the offending field only to the client. The log shows its line
 * and column, because the name may be part of a password.
 */
#ifndef RPCRT_LOGGING_H
#define RPCRT_LOGGING_H

#include <rpcrt/interceptor.h>
#include <rpcrt/trace.h>

RPCRT_BEGIN_DECLS

/**
 * Write a line to stderr, after the time in UTC and the level. Use this as the log
 * of a server, actors or an exporter, as the fn of a logger, or for your own lines.
 *
 *   time=2026-01-31T12:00:00.123Z level=info served /kv.v1.Kv/Put code=OK ...
 *
 * It writes every level. Control characters are escaped as in JSON, and a line is cut
 * to fit 4096 bytes. Each line takes one write() to descriptor 2, so the lines of
 * several threads don't mix. That waits while a pipe is full. If it fails, the line is
 * lost; it raises no SIGPIPE, and keeps errno.
 *
 * arg  ignored
 */
RPCRT_API void rpcrt_log_stderr(void *arg, enum rpcrt_log_level level,
                                const char *line);

struct rpcrt_logger {
    rpcrt_log_fn *fn;
    void *arg;
    enum rpcrt_log_level level; /* less important calls are not logged: see
                                   rpcrt_code_level(). You may change it at any
                                   time with an atomic store */
};

/** Return the log level for a status code. Server faults rank above client
 * mistakes. */
RPCRT_API enum rpcrt_log_level rpcrt_code_level(enum rpcrt_code code);

/** Return a logging interceptor for a server or a channel. The logger must
 * outlive the server or channel. While a server drains, it logs UNAVAILABLE at
 * level info. */
RPCRT_API struct rpcrt_server_interceptor
rpcrt_logger_server(struct rpcrt_logger *logger);
RPCRT_API struct rpcrt_client_interceptor
rpcrt_logger_client(struct rpcrt_logger *logger);

/**
 * Return a server interceptor that logs in logfmt, with a key for each field:
 *
 *   call_id="5f3a..." method="/kv.v1.Kv/Put" peer="tcp://127.0.0.1:40312"
 *   code=NOT_FOUND us=142 in=31 out=0 msg="no key \"x\""
 *
 * failures_only  don't log calls that end with OK, which then cost almost
 *                nothing; see also lazy_call_ids in server.h
 */
RPCRT_API struct rpcrt_server_interceptor
rpcrt_logger_server_logfmt(struct rpcrt_logger *logger, bool failures_only);

/**
 * A logger of your own. It gets the records that rpcrt_logger_server() gets, and
 * may pass them to that interceptor's end. It may run on any thread.
 *
 * ctx  NULL for a refused call. The handler may still be running, so only read the
 *      call's method, kind, peer, metadata, caller, id and trace.
 */
typedef void rpcrt_call_logger_fn(void *arg, struct rpcrt_ctx *ctx,
                                  const struct rpcrt_call_record *record);

/** Add a logger of your own to a server's chain of interceptors. Returns the same
 * as rpcrt_server_add_interceptor(). */
RPCRT_API enum rpcrt_code rpcrt_server_add_logger(struct rpcrt_server *server,
                                                  rpcrt_call_logger_fn *fn,
                                                  void *arg);

/**
 * Log a span as one line of logfmt, at level info. Use this as the fn of a
 * struct rpcrt_tracer, with a logger as its arg. The parent is omitted if there
 * is none.
 *
 *   span="/kv.v1.Kv/Put" side=server trace=00-4bf9...-00f0...-01
 *   parent=a3ce929d0e0e4736 start_us=1767225600000000 us=142 code=OK
 */
RPCRT_API void rpcrt_logger_span(void *logger, const struct rpcrt_span *span);

RPCRT_END_DECLS

#endif
