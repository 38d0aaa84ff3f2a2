/*
 * Reads hand-written files line by line: tokens, secrets, passwords, cards and
 * server lists. A line ends with LF, CRLF, CR or the end of the file. decode.h
 * lists the encodings. A "blank" is ASCII white space, or one of the Unicode
 * spaces and invisible marks that get pasted from web pages and word
 * processors. A file may have 1 MiB.
 */
#ifndef RPCRT_TEXT_LINES_H
#define RPCRT_TEXT_LINES_H

#include "text/decode.h"

#include <stdbool.h>
#include <stdio.h>

/* A line reader. Initialise it with {.file = ...}. The caller chooses the
 * file's buffering: an unbuffered file leaves no copy of a secret in memory,
 * and consumes only the lines that are read, which matters for standard
 * input. */
struct rpcrt__lines {
    FILE *file;
    unsigned number; /* number of the line last read or attempted, from 1 */
    bool marked; /* the line last read began with the file's byte-order mark */
    const char *problem; /* why reading failed; NULL at a normal end */
    char too_long[48];   /* buffer for the "line too long" `problem` */
    const char *utf16;   /* see rpcrt__utf16_name() */
    size_t size;         /* the bytes read so far */
    bool after_cr;
};

/* Read the next line, without its line ending. Returns false at the end of the
 * file, if the line is unreadable or too long, or if the file is too large. After
 * an error, `lines->problem` has the reason and `lines->number` the line. */
bool rpcrt__lines_next(struct rpcrt__lines *lines, char *ret_line, size_t size);

/* Return the size in bytes of the blank at the start of `text`, or 0 if there
 * is none. */
size_t rpcrt__blank_size(const char *text);

/* Trim blanks from both ends of `text`, in place. Returns the new start. */
char *rpcrt__text_trim(char *text);

/* Split off and return the next blank-separated word, or NULL if there is none.
 * Modifies the line in place, and advances `*line` past the word. */
char *rpcrt__word_next(char **line);

#endif
