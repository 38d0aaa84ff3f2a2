#include "unions.h"

#include "edits.h"
#include "text.h"

#include <string.h>

#define INDENT "    "

/* This order holds with pointers of 32 and of 64 bits. */
enum width { WIDTH_32, WIDTH_POINTER, WIDTH_64, WIDTH_BYTES };

/* Rank a line such as "    char *name;". */
static enum width
width_of(const char *line)
{
    if (text_begins_with(line, INDENT "ProtobufCBinaryData ")) {
        return WIDTH_BYTES;
    }
    if (text_begins_with(line, INDENT "int64_t ") ||
        text_begins_with(line, INDENT "uint64_t ") ||
        text_begins_with(line, INDENT "double ")) {
        return WIDTH_64;
    }
    return line[strcspn(line, "*\n")] == '*' ? WIDTH_POINTER : WIDTH_32;
}

/* protoc-gen-c gets no comments, so each line from `first` on is a member. Stop at
 * one anyway, because its asterisks would rank as pointers. */
static void
move_widest(struct edits *edits, const char *first)
{
    const char *widest = first, *end;

    for (const char *line = first;
         text_begins_with(line, INDENT) && line[strlen(INDENT)] != '/' &&
         (end = strchr(line, '\n')) != NULL;
         line = end + 1) {
        if (width_of(line) > width_of(widest)) {
            widest = line;
        }
    }
    if (widest != first) {
        size_t size = strcspn(widest, "\n") + 1;
        char *moved = pool_copy(edits->pool, widest, size);
        char *deprecated = strstr(moved, " PROTOBUF_C__DEPRECATED;");

        /* clang would warn of a deprecated first member at each X__INIT. */
        if (deprecated != NULL) {
            memcpy(deprecated, ";\n", sizeof ";\n");
        }
        edits_add(edits, first, 0, moved);
        edits_add(edits, widest, size, "");
    }
}

const char *
unions_put_widest_first(struct pool *pool, const char *header)
{
    static const char start[] = "\n  union {\n";
    struct edits edits = {.pool = pool, .source = header};

    for (const char *at = header; (at = strchr(at, '\n')) != NULL; at++) {
        if (text_begins_with(at, start)) {
            move_widest(&edits, at + strlen(start));
        }
    }
    return edits_apply(&edits);
}
