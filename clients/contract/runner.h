/*
 * The runner of rpcrt-contract: runs each rule in a child process, manages the
 * server that --start launches, and scores and reports the results. rule.h has
 * the interface for writing rules.
 */
#ifndef CLIENTS_CONTRACT_RUNNER_H
#define CLIENTS_CONTRACT_RUNNER_H

#include "contract/rule.h"

#include <stdio.h>

#define N_OF(array) (sizeof(array) / sizeof((array)[0]))

#define RUNNER_MEMBERS_MAX 64

/* The rules of kv, payment and petstore (sets.c). */
extern const struct rule_set rule_sets[];

/* -- running rules (run_rule.c) -------------------------------------------- */

/* Allocate a report in shared memory, so that a child process can fill it in.
 * Returns NULL if out of memory. */
struct rule_report *runner_report_new(void);

/* Return the time limit for one rule, in seconds. */
unsigned runner_timeout_s(const struct rule_server *server);

/* Run a rule in a child process, and fill in `report`. A rule that times out or
 * crashes counts as broken. The report's strings are escaped, so they are safe
 * to print. */
void runner_run_rule(const struct rule *rule, const struct rule_server *server,
                     struct rule_report *report);

/* Return true if every member of the server responds. Otherwise `report` has
 * the reason. */
bool runner_probe(const struct rule_set *set, const struct rule_server *server,
                  struct rule_report *report);
/* Return true if member `i` of the server responds. Otherwise `report` has the
 * reason. */
bool runner_probe_member(const struct rule_set *set,
                         const struct rule_server *server, size_t i,
                         struct rule_report *report);

/* -- the server that --start launches (start.c) ---------------------------- */

/* Start the server with a shell command, and wait until it responds. On
 * failure, returns false with the reason in `report`, which must stay valid
 * until runner_stop_server(). The server is killed if SIGHUP, SIGINT, SIGPIPE
 * or SIGTERM ends the runner. With `each`, the command runs once per member,
 * with the member's number (from 1) in $SERVER. */
bool runner_start_server(const char *command, bool each,
                         const struct rule_set *set,
                         const struct rule_server *server,
                         struct rule_report *report);
void runner_stop_server(void);
/* Kill every server, and start them again. On failure, returns false with the
 * reason in the report of runner_start_server(). */
bool runner_restart_server(void);

/* Create the control socket pair, over which a rule's process asks the runner
 * to kill, start, pause or resume a server. Call this before the fork. Does
 * nothing without --start. */
void runner_control_open(int ret_control[2]);
/* In the child process, keep the child's end of `control`, and set
 * `server->restart` or `server->fault` to use it. Does nothing if `control` is
 * not open. */
void runner_control_attach(const int control[2], struct rule_server *server);
/* In the runner, carry out the child's requests on `control` until the child
 * exits. Does nothing if `control` is not open. */
void runner_control_serve(const int control[2]);

/* -- the output of those servers (server_log.c) ---------------------------- */

/* Create a log for each of `n` servers. Returns false, with errno set, on failure. */
bool runner_logs_open(size_t n);
int runner_log_fd(size_t i);
/* Delete the logs, unless a report has named one. A signal handler may call this. */
void runner_logs_remove(void);

/* Note that a rule begins. */
void runner_logs_mark(void);
/* Print the path of each log that isn't empty, and its last lines: those since the
 * mark, or regardless of it. */
void runner_logs_print_rule(FILE *out);
void runner_logs_print_last(FILE *out);

/* -- levels (level.c) ------------------------------------------------------ */

#define RUNNER_LEVELS 5
/* the points for all the rules that one level adds */
#define RUNNER_LEVEL_POINTS 20u

/* The parsed value of --level. */
struct runner_level {
    enum {
        RUNNER_ALL,
        RUNNER_BASIC,
        RUNNER_REPLICA,
        RUNNER_CACHE,
        RUNNER_LISTING,
        RUNNER_STORED,
        RUNNER_TOGETHER,
        RUNNER_FAULTS,
        RUNNER_NUMBER
    } kind;
    unsigned own;    /* the flag of the rules that only this level has, or 0 */
    unsigned number; /* 1 to 5 with RUNNER_NUMBER; otherwise 0 */
    unsigned
        faults; /* with RUNNER_FAULTS: which of OUTAGE and ELECTIONS count */
};

/* Parse the value of --level. A NULL `text` means "all". Returns false if there
 * is no such level. */
bool runner_level_parse(const char *text, struct runner_level *ret_level);
bool runner_level_has(const struct runner_level *level,
                      const struct rule *rule);

/* Return the name of the only level that has `rule`, or NULL if it is no such rule. */
const char *runner_level_owner(const struct rule *rule);

/* Return the number in the LEVEL() flag of `rule`, or RUNNER_LEVELS if the rule
 * has no such flag. */
unsigned runner_level_of(const struct rule *rule);

/* Counts of the rules that one level adds to the level below. */
struct runner_tally {
    unsigned n_rules;
    unsigned n_kept;
    unsigned n_broken;
};

struct runner_score {
    unsigned n_levels; /* the number of levels scored; 0: no score */
    struct runner_tally levels[RUNNER_LEVELS];
};

/* Add a rule to the score. Call this first with a NULL `report`, so that a rule
 * that never runs costs points, and again with the report once the rule has
 * run. */
void runner_score_add(struct runner_score *score, const struct rule *rule,
                      const struct rule_report *report);

/* Print the score as one line on standard output. */
void runner_score_print(const struct runner_score *score);
/* Write the score to `out` as JUnit XML properties. */
void runner_score_junit(const struct runner_score *score, FILE *out);

/* -- reporting (report.c) -------------------------------------------------- */

/* The output settings and the totals of one test run. */
struct runner_summary {
    const struct rule_set *set;
    const char *address;
    bool json;
    bool colour;
    unsigned n_kept;
    unsigned n_broken;
    unsigned n_left_out;
    unsigned n_without_secret; /* of those, for lack of a token or a password */
    struct runner_score score;
    const char *problem; /* why the server was unreachable or didn't start;
                            otherwise NULL */
    FILE *cases;         /* memory stream of the JUnit test cases; NULL without
                            --junit */
    char *text;          /* the buffer of `cases` */
    size_t size;
};

/* Make the strings of `report` safe for terminals and XML: replace invalid
 * UTF-8 and control characters with \xHH. */
void runner_escape_report(struct rule_report *report);

/* Print a rule's result, with details if the rule is broken, and add the result
 * to `sum`. */
void runner_report_rule(struct runner_summary *sum, const struct rule *rule,
                        const struct rule_report *report, double seconds);

/* Print the recorded calls of `report`, then the expected and the actual
 * result. Each line begins with `indent`. */
void runner_print_details(FILE *out, const struct rule_report *report,
                          const char *indent);

/* Write the JUnit report to `out`, and close `out`. Returns false with errno
 * set on failure. */
bool runner_write_junit(struct runner_summary *sum, FILE *out);

#endif
