/*
 * Parses a daemon's command line, which consists only of flags. Each flag can
 * also be set with an environment variable.
 */
#ifndef SERVICES_COMMON_FLAGS_H
#define SERVICES_COMMON_FLAGS_H

#include "common/error.h"
#include "text/flags.h"

#include <stdio.h>

/* A flag table entry for a flag with a string value. */
#define COMMON_TEXT_FLAG(flag, placeholder, text, variable)                    \
    {(flag), (placeholder), (text), RPCRT__FLAG_TEXT, .target = (variable)}

/* A flag table entry for a number from `least` to `most`. */
#define COMMON_NUMBER_FLAG(flag, text, variable, least, most)                  \
    {(flag), "N", (text), RPCRT__FLAG_NUMBER, (variable), (least), (most)}

/* A flag table entry for a number from `least` to `most`, with a chosen flag
 * kind (`of`) and a `placeholder` for the value in --help. */
#define COMMON_RANGE_FLAG(flag, placeholder, text, of, variable, least, most)  \
    {.name = (flag),                                                           \
     .value = (placeholder),                                                   \
     .help = (text),                                                           \
     .kind = (of),                                                             \
     .target = (variable),                                                     \
     .min = (least),                                                           \
     .max = (most)}

/* A program, as --help shows it. */
struct common_program {
    const char *name;    /* "kvd" */
    const char *summary; /* one line */
    const struct rpcrt__flag *flags;
    size_t n_flags;
    const char *example; /* an indented example command line, or NULL */
};

enum common_flags_action {
    COMMON_RUN,
    COMMON_HELP,   /* --help was given */
    COMMON_VERSION /* --version was given */
};

/*
 * Set the flags from the environment, and then from the arguments. Call this
 * once from main(), before starting threads. String values point into `argv` or
 * the environment.
 *
 * Returns OK, or INVALID_ARGUMENT with a message that names the flag or
 * variable.
 */
enum rpcrt_code common_flags_read(const struct common_program *program,
                                  int argc, char **argv,
                                  struct common_error *ret_error,
                                  enum common_flags_action *ret_action);

/* Return true if `path`, which may be NULL, is a pipe in the file system. */
bool common_is_named_pipe(const char *path);

/*
 * Find the next environment variable that has the program's prefix but matches
 * no flag, and so is probably misspelt. Variables that Kubernetes creates for a
 * service with the program's name are skipped. So are empty ones, which count as
 * unset, as they do for flags.
 *
 * Set `*at` to 0 before the first call. Returns `ret_name`, or NULL if there
 * are no more.
 */
const char *common_flags_misspelt(const struct common_program *program,
                                  size_t *at,
                                  char ret_name[RPCRT__FLAG_VARIABLE_SIZE]);

/* Write the text of --help. */
void common_flags_help(const struct common_program *program, FILE *out);

#endif
