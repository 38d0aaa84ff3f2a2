/*
 * Recognises a key or a token that was passed in place of its file's name, so
 * that the error about the missing file doesn't show it.
 */
#ifndef RPCRT_TEXT_SECRET_PATH_H
#define RPCRT_TEXT_SECRET_PATH_H

#include <stdbool.h>

/* The text that messages have in place of such a name. */
#define RPCRT__SECRET_PATH                                                     \
    "(not shown: it looks like the secret, not a file's name)"

/* Return true if `path` is PEM text or looks random, and doesn't begin with a file
 * or folder that exists. A password that a person chose can't be told from a name. */
bool rpcrt__path_is_secret(const char *path);

#endif
