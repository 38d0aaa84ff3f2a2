/*
 * protoc-gen-c gets no comments, because Doxygen would skip what it makes of them. It
 * also drops a oneof's, and gives a list's to its count. This file lists the comments by
 * C name instead, and looks up each name that the header declares.
 */
#include "type_comments.h"

#include "emit.h"

#include <stdlib.h>
#include <string.h>

#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

struct word {
    const char *data;
    size_t size;
};

struct entry {
    struct word type;   /* a struct or an enum */
    struct word member; /* its member or value; empty for the type itself */
    const char *comment;
};

struct table {
    struct pool *pool;
    struct entry *entries;
    size_t n_entries;
    size_t capacity;
};

static const struct word no_word = {"", 0};

/* -- the table ------------------------------------------------------------- */

static int
compare_words(struct word a, struct word b)
{
    return a.size != b.size ? (a.size < b.size ? -1 : 1)
                            : memcmp(a.data, b.data, a.size);
}

static int
compare_entries(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    int order = compare_words(x->type, y->type);

    return order != 0 ? order : compare_words(x->member, y->member);
}

static void
add_entry(struct table *table, const char *type, const char *member,
          const char *comment)
{
    if (comment[0] == '\0') {
        return;
    }
    table->entries = pool_grow(table->pool, table->entries, table->n_entries,
                               &table->capacity, sizeof *table->entries);
    table->entries[table->n_entries++] =
        (struct entry){{type, strlen(type)}, {member, strlen(member)}, comment};
}

static void
list_field(struct table *table, const struct message *message,
           const struct field *field)
{
    const char *companion = model_companion(message, field);

    add_entry(table, message->c_type, field->member, field->comment);
    if (field->alias.name != NULL) {
        add_entry(table, message->c_type, field->alias.name, field->comment);
    }
    /* Without a comment of its own, n_x or has_x would seem to belong to the field above. */
    if (companion != NULL && field->comment[0] != '\0') {
        add_entry(table, message->c_type,
                  pool_format(table->pool, "%s%s", companion, field->c_name),
                  pool_format(table->pool,
                              companion[0] == 'n' ? "The length of `%s`."
                                                  : "Whether `%s` is set.",
                              field->c_name));
    }
}

static void
list_message(struct table *table, const struct message *message)
{
    add_entry(table, message->c_type, "", message->comment);
    for (size_t i = 0; i < message->n_fields; i++) {
        list_field(table, message, &message->fields[i]);
    }
    for (size_t i = 0; i < message->n_oneofs; i++) {
        const struct oneof *oneof = &message->oneofs[i];

        add_entry(table, message->c_type,
                  pool_format(table->pool, "%s_case", oneof->c_name),
                  oneof->comment);
    }
}

/* clang would give a value without a comment that of an earlier one. So such a value gets
 * its name in the .proto. */
static void
list_enum(struct table *table, const struct enumeration *item)
{
    bool follows_comment = false;

    add_entry(table, item->c_type, "", item->comment);
    for (size_t i = 0; i < item->n_values; i++) {
        const char *name = item->value_names[i],
                   *comment = item->value_comments[i];

        follows_comment |= comment[0] != '\0';
        if (follows_comment) {
            add_entry(table, item->c_type,
                      pool_format(table->pool, "%s__%s", item->c_upper, name),
                      comment[0] != '\0' ? comment : name);
        }
    }
}

/* -- the header ------------------------------------------------------------ */

/* Return the word after `start`, or an empty one if `line` begins differently. */
static struct word
word_after(const char *line, const char *start)
{
    size_t size = strlen(start);

    return strncmp(line, start, size) == 0
               ? (struct word){line + size, strspn(line + size, WORD)}
               : no_word;
}

/* Return the name in a line such as "  char **tags PROTOBUF_C__DEPRECATED;" or
 * "  TOY__SIZE__SMALL = 0,". It is empty for any other line. */
static struct word
declared_member(const char *line)
{
    static const char deprecated[] = " PROTOBUF_C__DEPRECATED";
    size_t end = strcspn(line, ";=}\n"), begin, tail = strlen(deprecated);

    if (line[0] != ' ' || (line[end] != ';' && line[end] != '=')) {
        return no_word;
    }
    if (line[end] == '=') {
        return word_after(line, "  ");
    }
    if (end > tail && memcmp(line + end - tail, deprecated, tail) == 0) {
        end -= tail;
    }
    for (begin = end; strchr(WORD, line[begin - 1]) != NULL;) {
        begin--; /* ends at the line's indentation */
    }
    return (struct word){line + begin, end - begin};
}

/* Return the comment for what `line` declares, or NULL. `*open` is the type whose body
 * the line is in, and is updated for the next line. A struct's typedef gets its comment too,
 * because programs use that name, and editors don't look behind it. */
static const char *
comment_for(const struct table *table, const char *line, struct word *open)
{
    struct entry key = {*open, no_word, NULL};
    const struct entry *found;

    if (line[0] == '}') {
        *open = no_word;
        return NULL;
    }
    if (open->size > 0) {
        key.member = declared_member(line);
        if (key.member.size == 0) {
            return NULL;
        }
    } else {
        *open =
            word_after(line, line[0] == 's' ? "struct  " : "typedef enum _");
        key.type = open->size > 0 ? *open : word_after(line, "typedef struct ");
    }
    found = bsearch(&key, table->entries, table->n_entries,
                    sizeof *table->entries, compare_entries);
    return found != NULL ? found->comment : NULL;
}

const char *
type_comments_add(struct pool *pool, const struct file *file,
                  const char *header)
{
    struct table table = {.pool = pool};
    struct word open = no_word;
    struct text text;

    for (size_t i = 0; i < file->n_messages; i++) {
        list_message(&table, &file->messages[i]);
    }
    for (size_t i = 0; i < file->n_enums; i++) {
        list_enum(&table, &file->enums[i]);
    }
    if (table.n_entries == 0) {
        return header;
    }
    qsort(table.entries, table.n_entries, sizeof *table.entries,
          compare_entries);
    text_init(&text, pool);
    while (*header != '\0') {
        const char *comment = comment_for(&table, header, &open);
        size_t size = strcspn(header, "\n");

        if (comment != NULL) {
            text_comment(&text, strspn(header, " "), comment, NULL);
        }
        if (word_after(header, "#ifndef PROTOBUF_C_").size > 0) {
            text_add(&text, EMIT_FILE_TAG);
        }
        size += header[size] == '\n';
        text_add_bytes(&text, header, size);
        header += size;
    }
    return text.data;
}
