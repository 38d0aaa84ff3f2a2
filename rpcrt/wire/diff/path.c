/*
 * Formats the path of a difference, and matches names against it. So each path that a
 * failure prints is also a name for rpcrt_test_ignore().
 */
#include "wire/diff/diff.h"

#include <stdio.h>
#include <string.h>

enum { PATH_SIZE = RPCRT__DIFF_PATH_SIZE };

/* -- formatting ------------------------------------------------------------ */

static void
format_step(const struct rpcrt__diff *diff, const struct rpcrt__diff_step *step,
            char text[PATH_SIZE])
{
    char key[RPCRT__DIFF_VALUE_SIZE];

    if (step->kind == RPCRT__DIFF_FIELD && step->field->name != NULL) {
        (void)snprintf(text, PATH_SIZE, ".%s", step->field->name);
    } else if (step->kind == RPCRT__DIFF_FIELD) {
        (void)snprintf(text, PATH_SIZE, ".%lu", (unsigned long)step->field->id);
    } else if (step->kind == RPCRT__DIFF_ITEM) {
        (void)snprintf(text, PATH_SIZE, "[%zu]", step->index);
    } else if (step->kind == RPCRT__DIFF_SOME) {
        (void)snprintf(text, PATH_SIZE, "[some]");
    } else if (step->kind == RPCRT__DIFF_ENTRY) {
        rpcrt__diff_show(diff, step->field, step->key, key);
        (void)snprintf(text, PATH_SIZE, "[%s]", key);
    } else {
        (void)snprintf(text, PATH_SIZE, ".(%s)", step->type->name);
    }
}

/* A path that gets too long keeps its end. */
bool
rpcrt__diff_prepend(struct rpcrt__diff *diff,
                    const struct rpcrt__diff_step *step)
{
    char text[PATH_SIZE];
    size_t size, n;

    if (diff->is_trial) {
        return true;
    }
    format_step(diff, step, text);
    size = strlen(diff->path) + 1;
    n = strlen(text);
    diff->path_is_cut |= n + size > PATH_SIZE;
    if (!diff->path_is_cut) {
        memmove(diff->path + n, diff->path, size);
        memcpy(diff->path, text, n);
    }
    return true;
}

/* -- matching -------------------------------------------------------------- */

/* Blanks and commas separate names, but not inside brackets, as in tags["a, b"]. */
bool
rpcrt__diff_next_name(const char **names, struct rpcrt__diff_name *ret_name)
{
    static const char separators[] = " ,\t\r\n";
    const char *start =
        *names != NULL ? *names + strspn(*names, separators) : "";
    const char *at = start;
    bool is_quoted = false;

    for (int depth = 0;
         *at != '\0' && (depth > 0 || strchr(separators, *at) == NULL); at++) {
        if (*at == '"') {
            is_quoted = !is_quoted;
        } else if (is_quoted) {
            at += *at == '\\' && at[1] != '\0';
        } else {
            depth += (*at == '[' || *at == '(') - (*at == ']' || *at == ')');
        }
    }
    *names = at;
    *ret_name = (struct rpcrt__diff_name){start, (size_t)(at - start)};
    return at > start;
}

/* Remove `text` from the end of a name. Returns false if the name ends otherwise. */
static bool
remove_end(struct rpcrt__diff_name *name, const char *text)
{
    size_t n = strlen(text);

    if (n > name->size || memcmp(name->text + name->size - n, text, n) != 0) {
        return false;
    }
    name->size -= n;
    return true;
}

/* Return true if a name is a type's, with or without the start of its package. */
static bool
is_type(struct rpcrt__diff_name name, const ProtobufCMessageDescriptor *type)
{
    size_t size = type->name != NULL ? strlen(type->name) : 0;

    return name.size > 0 && name.size <= size &&
           memcmp(type->name + size - name.size, name.text, name.size) == 0 &&
           (name.size == size || type->name[size - name.size - 1] == '.');
}

/* Remove a step from the end of a name. The first field of a name has no dot. */
static bool
remove_step(const struct rpcrt__diff *diff, const struct rpcrt__diff_step *step,
            struct rpcrt__diff_name *name)
{
    char text[PATH_SIZE];

    if (step->kind == RPCRT__DIFF_FIELD && step->field->name != NULL) {
        return remove_end(name, step->field->name) &&
               (name->size == 0 || (remove_end(name, ".") && name->size > 0));
    }
    /* Format only what may match. */
    if (step->kind != RPCRT__DIFF_FIELD &&
        strchr("])", name->text[name->size - 1]) == NULL) {
        return false;
    }
    format_step(diff, step, text);
    return remove_end(name, text) && name->size > 0;
}

/* Return true if a name is the end of the path to `step`. It may begin with any field,
 * with that field's type, or with the message's own name. Unless `is_last`, it may leave
 * out a step that is no field. */
static bool
matches(const struct rpcrt__diff *diff, struct rpcrt__diff_name name,
        const struct rpcrt__diff_step *step, bool is_last)
{
    struct rpcrt__diff_name rest = name;

    if (step == NULL) {
        return remove_end(&rest, diff->how->name) && rest.size == 0;
    }
    if (remove_step(diff, step, &rest) &&
        (rest.size == 0 ||
         (step->kind == RPCRT__DIFF_FIELD && is_type(rest, step->type)) ||
         matches(diff, rest, step->outer, false))) {
        return true;
    }
    return step->kind != RPCRT__DIFF_FIELD && !is_last &&
           matches(diff, name, step->outer, false);
}

static bool
is_named(const struct rpcrt__diff *diff, const char *names,
         const struct rpcrt__diff_step *step)
{
    struct rpcrt__diff_name name;

    while (rpcrt__diff_next_name(&names, &name)) {
        if (matches(diff, name, step, true)) {
            return true;
        }
    }
    return false;
}

static bool
is_list(const struct rpcrt__diff_step *step)
{
    return step->kind == RPCRT__DIFF_FIELD &&
           step->field->label == PROTOBUF_C_LABEL_REPEATED;
}

bool
rpcrt__diff_is_ignored(const struct rpcrt__diff *diff,
                       const struct rpcrt__diff_step *step)
{
    struct rpcrt__diff_probe *probe = diff->probe;

    if (probe == NULL) {
        return is_named(diff, diff->how->ignored, step);
    }
    probe->has_matched |= (!probe->needs_list || is_list(step)) &&
                          matches(diff, probe->name, step, true);
    return false;
}

bool
rpcrt__diff_is_unordered(const struct rpcrt__diff *diff,
                         const struct rpcrt__diff_step *step)
{
    return is_list(step) && is_named(diff, diff->how->unordered, step);
}
