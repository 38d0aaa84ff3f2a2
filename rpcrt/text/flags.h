/*
 * Command-line flags for daemons and tools: "--listen ADDRESS" or
 * "--listen=ADDRESS", and the matching environment variables, such as
 * KVD_LISTEN.
 *
 * A flag for a secret should name a file that holds the secret, and end like
 * "tls-key" or "token-file": see flags.c. If its value looks like the secret itself,
 * it is replaced, so that no message shows it. A file for TLS may be a pipe.
 */
#ifndef RPCRT_TEXT_FLAGS_H
#define RPCRT_TEXT_FLAGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum rpcrt__flag_kind {
    RPCRT__FLAG_SWITCH, /* `target` is a bool; "=false" clears it */
    RPCRT__FLAG_TEXT,   /* `target` is a const char * */
    RPCRT__FLAG_LIST,   /* `target` is a struct rpcrt__flag_list */
    RPCRT__FLAG_NUMBER, /* `target` is a uint64_t: "17" */
    RPCRT__FLAG_BYTES,  /* a uint64_t of bytes: "65536", "64K", "2GiB", "1t" */
    RPCRT__FLAG_TIME, /* a uint64_t of milliseconds, given with a unit: "500ms",
                         "90s", "5m", "12h", "30d" */
    RPCRT__FLAG_MS    /* like RPCRT__FLAG_TIME, but a bare number means
                      milliseconds */
};

struct rpcrt__flag {
    const char
        *name; /* such as "listen"; a one-letter name takes a single dash */
    const char *value; /* the placeholder in the help, such as "ADDRESS"; NULL
                          for a switch */
    const char *help;  /* may have several lines */
    enum rpcrt__flag_kind kind;
    void *target; /* the variable to set; unchanged if the flag is absent */
    uint64_t min; /* the smallest valid number */
    uint64_t max; /* the largest valid number; 0 for no limit */
};

/* The values of a flag that may be repeated. In the environment, spaces or
 * commas separate them. Each item points into argv or into `words`. */
#define RPCRT__FLAG_LIST_MAX 128u
#define RPCRT__FLAG_WORDS_SIZE 2048u
struct rpcrt__flag_list {
    const char *items[RPCRT__FLAG_LIST_MAX];
    size_t n_items;
    bool inherited; /* the items came from the environment; the first flag
                       replaces them */
    char words[RPCRT__FLAG_WORDS_SIZE];
};

/* Return the flag that `argument` names, or NULL. Pass the argument without its
 * dashes. Any "=value" is ignored. */
const struct rpcrt__flag *rpcrt__flag_find(const struct rpcrt__flag *flags,
                                           size_t n_flags,
                                           const char *argument);

/* Set a flag from argv[*i]. If its value is the next argument, `*i` advances to
 * that. Returns false, with a message in `ret_problem` that names the flag, if
 * the value is missing or invalid. Only a flag whose placeholder is "TEXT" may
 * have an empty value. */
#define RPCRT__FLAG_PROBLEM_SIZE 256u
bool rpcrt__flag_take(const struct rpcrt__flag *flag, int argc, char **argv,
                      int *i, char ret_problem[RPCRT__FLAG_PROBLEM_SIZE]);

/* Set a flag from its environment variable, unless that is unset or empty.
 * Returns false, with a message in `ret_problem` that names the variable, if
 * the value is invalid. */
bool rpcrt__flag_inherit(const struct rpcrt__flag *flag, const char *program,
                         char ret_problem[RPCRT__FLAG_PROBLEM_SIZE]);

/* Write the name of a flag's environment variable: "kvd" and "tls-cert" give
 * KVD_TLS_CERT. */
#define RPCRT__FLAG_VARIABLE_SIZE 64u
void rpcrt__flag_variable(const char *program, const struct rpcrt__flag *flag,
                          char ret_name[RPCRT__FLAG_VARIABLE_SIZE]);

/* Parse a number with the units that `kind` allows. Returns false if the text
 * is invalid, or the number overflows. */
bool rpcrt__flag_number(const char *text, enum rpcrt__flag_kind kind,
                        uint64_t *ret_number);

#endif
