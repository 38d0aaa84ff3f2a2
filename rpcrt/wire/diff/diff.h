/*
 * Finds the first difference between two parsed messages, for rpcrt/test.h.
 *
 *   report.c     the entry points, and the failure's text
 *   diff.c       compares messages, maps and lists
 *   unordered.c  compares lists in any order
 *   path.c       matches the names of ignored and unordered fields
 *   show.c       formats values
 *
 * Each rpcrt__diff_*() that takes two messages or values returns true at a difference. The
 * innermost one shows the two values, and each caller then puts its own step in front of
 * the path. `a` is the actual side, and `b` the expected one.
 */
#ifndef RPCRT_WIRE_DIFF_DIFF_H
#define RPCRT_WIRE_DIFF_DIFF_H

#include <rpcrt/test/compare.h>
#include <stdint.h>

enum { RPCRT__DIFF_VALUE_SIZE = 320, RPCRT__DIFF_PATH_SIZE = 512 };

/* One name from the list of rpcrt_test_ignore() or rpcrt_test_any_order(). */
struct rpcrt__diff_name {
    const char *text;
    size_t size;
};

/* A search for a field that a name matches. */
struct rpcrt__diff_probe {
    struct rpcrt__diff_name name;
    bool needs_list;
    bool has_matched;
};

struct rpcrt__diff {
    const struct rpcrt__test_comparison *how;
    struct rpcrt__diff_probe *probe; /* while it is set, nothing is ignored */
    unsigned depth;
    bool is_trial;     /* only the verdict counts, so format nothing */
    bool unknown_type; /* the values are redacted for lack of a .proto */
    bool path_is_cut;
    bool no_memory;
    size_t from; /* bytes left out at the start of two long strings */
    char path[RPCRT__DIFF_PATH_SIZE];
    char shown[2]
              [RPCRT__DIFF_VALUE_SIZE]; /* the actual and the expected value */
};

/* The path to the current value, linked from the innermost step outwards. */
struct rpcrt__diff_step {
    const struct rpcrt__diff_step *outer; /* NULL at the top-level message */
    enum {
        RPCRT__DIFF_FIELD,   /* .field of `type` */
        RPCRT__DIFF_ITEM,    /* [index] */
        RPCRT__DIFF_SOME,    /* [some], in a list that may be in any order */
        RPCRT__DIFF_ENTRY,   /* [key], where `field` is that of the key */
        RPCRT__DIFF_CONTENT, /* .(type), in an Any */
    } kind;
    const ProtobufCMessageDescriptor *type;
    const ProtobufCFieldDescriptor *field;
    size_t index;
    const void *key;
};

/* -- diff.c ---------------------------------------------------------------- */

/* Count a field's values. A scalar without presence always has one. */
size_t rpcrt__diff_count(const ProtobufCFieldDescriptor *field,
                         const ProtobufCMessage *message);

bool rpcrt__diff_is_nan(ProtobufCType type, const void *value);

/* Return true if the comparison checks a field of the expected message. */
bool rpcrt__diff_is_listed(const struct rpcrt__diff *diff,
                           const ProtobufCFieldDescriptor *field,
                           const ProtobufCMessage *b);

bool rpcrt__diff_is_any(const ProtobufCMessageDescriptor *type);

/* Unpack an Any. Returns NULL for other messages, unknown types and bad bytes. */
ProtobufCMessage *rpcrt__diff_unpack_any(const struct rpcrt__diff *diff,
                                         const ProtobufCMessage *any);

struct rpcrt__diff_entry {
    const ProtobufCFieldDescriptor *fields; /* the key's, then the value's */
    const void *key, *value;
    size_t position;
};

/* Sort a map by key. If a key occurs twice, its last entry counts. The result ends
 * with an entry without fields. Returns NULL and sets no_memory if out of memory. */
struct rpcrt__diff_entry *
rpcrt__diff_sort_map(struct rpcrt__diff *diff,
                     const ProtobufCFieldDescriptor *field,
                     const ProtobufCMessage *message);

bool rpcrt__diff_values(struct rpcrt__diff *diff,
                        const struct rpcrt__diff_step *step,
                        const ProtobufCFieldDescriptor *field, const void *a,
                        const void *b);

/* Compare one field of two messages, unless it is ignored or not listed. */
bool rpcrt__diff_field(struct rpcrt__diff *diff,
                       const struct rpcrt__diff_step *outer,
                       const ProtobufCFieldDescriptor *field,
                       const ProtobufCMessage *a, const ProtobufCMessage *b);

bool rpcrt__diff_messages(struct rpcrt__diff *diff,
                          const struct rpcrt__diff_step *step,
                          const ProtobufCMessage *a, const ProtobufCMessage *b);

/* -- unordered.c ----------------------------------------------------------- */

/* Hash a message, so that messages which don't differ in any field have one hash. This
 * asks rpcrt__diff_is_ignored() about every step in it. */
uint64_t rpcrt__diff_hash(struct rpcrt__diff *diff,
                          const struct rpcrt__diff_step *step,
                          const ProtobufCMessage *message);

/* Compare the lists of the field at `step` in any order. */
bool rpcrt__diff_unordered(struct rpcrt__diff *diff,
                           const struct rpcrt__diff_step *step,
                           const ProtobufCMessage *a,
                           const ProtobufCMessage *b);

/* -- path.c ---------------------------------------------------------------- */

/* Take the next name from a list, which may be NULL. Returns false at its end. */
bool rpcrt__diff_next_name(const char **names,
                           struct rpcrt__diff_name *ret_name);

bool rpcrt__diff_is_ignored(const struct rpcrt__diff *diff,
                            const struct rpcrt__diff_step *step);

bool rpcrt__diff_is_unordered(const struct rpcrt__diff *diff,
                              const struct rpcrt__diff_step *step);

/* Put a step in front of the path of a difference, and return true. */
bool rpcrt__diff_prepend(struct rpcrt__diff *diff,
                         const struct rpcrt__diff_step *step);

/* -- show.c ---------------------------------------------------------------- */

/* Return the table of a message's .proto, or NULL if the test's server lacks it. */
const struct rpcrt_file *rpcrt__diff_file_of(const struct rpcrt__diff *diff,
                                             const char *name);

/* Return the content of a string or of `bytes`; for other types, nothing. */
ProtobufCBinaryData rpcrt__diff_content(ProtobufCType type, const void *value);

/* Show a value, or "absent" for NULL. A long value is truncated, and ends in "...". */
void rpcrt__diff_show(const struct rpcrt__diff *diff,
                      const ProtobufCFieldDescriptor *field, const void *value,
                      char text[RPCRT__DIFF_VALUE_SIZE]);

/* Show two values that differ, without most of a long common beginning. One may be NULL. */
void rpcrt__diff_show_values(struct rpcrt__diff *diff,
                             const ProtobufCFieldDescriptor *field,
                             const void *a, const void *b);

/* Show value i of a field in both messages, one of which lacks it. */
void rpcrt__diff_show_fields(struct rpcrt__diff *diff,
                             const ProtobufCFieldDescriptor *field,
                             const ProtobufCMessage *a,
                             const ProtobufCMessage *b, size_t i);

/* If a field that differs is secret, drop the values, and also the path below it, which
 * may have the keys of a map. */
void rpcrt__diff_redact(struct rpcrt__diff *diff,
                        const struct rpcrt__diff_step *step);

#endif
