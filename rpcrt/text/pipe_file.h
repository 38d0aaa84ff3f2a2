/*
 * Lets a program take a pipe, such as <(vault read ...), for a file that it reads
 * more than once.
 */
#ifndef RPCRT_TEXT_PIPE_FILE_H
#define RPCRT_TEXT_PIPE_FILE_H

/* If `path` is a pipe, read it to its end, and return the name of a private file
 * in memory that has its text. That lasts as long as the process, and the same
 * pipe gives the same name again. Return any other `path` as it is. Returns NULL,
 * with errno set, on failure. Not thread-safe. */
const char *rpcrt__pipe_file(const char *path);

#endif
