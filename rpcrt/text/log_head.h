/*
 * The start of a log line, which rpcrt_log_stderr() and the daemons share. A `level` is
 * an enum rpcrt_log_level.
 */
#ifndef RPCRT_TEXT_LOG_HEAD_H
#define RPCRT_TEXT_LOG_HEAD_H

#include "text/logfmt.h"

/* Return "error", "warning", "info" or "debug". Any higher level is "debug" too. */
const char *rpcrt__log_level_name(unsigned level);

/* Append "time=2026-01-31T12:00:00.123Z level=info", with the current time. */
void rpcrt__log_head_add(struct rpcrt__logfmt *line, unsigned level);

#endif
