/*
 * Saves logs and stacks when a test fails or times out, and fails a test whose server has crashed;
 * see tests/failures.md. Every test program links this, and daemon.c reports the servers to it.
 */
#ifndef TESTS_SUPPORT_EVIDENCE_H
#define TESTS_SUPPORT_EVIDENCE_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

/* Choose the log file of a server, and keep it if the test fails. `wanted` may be NULL. */
void evidence_choose_log(const char *program, const char *wanted,
                         char ret_path[PATH_MAX]);

/* Watch a server until evidence_check_exit(), or until the test ends. */
void evidence_watch(pid_t pid, const char *log);

/* Fail the test if the server's log has a sanitizer's report, or if the server died of a signal
 * other than `sent`. `status` is from waitpid(). */
void evidence_check_exit(pid_t pid, int status, int sent);

/* Fail the test for a missed time limit, and go on. The test asks for a second try if nothing else
 * fails, and if evidence_confirm_health() follows. */
void evidence_report_late(const char *message);
bool evidence_is_late(void);

/* Record that all servers have answered a call and ended at SIGTERM. */
void evidence_confirm_health(void);

#endif
