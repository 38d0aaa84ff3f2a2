/*
 * The keywords are listed here; system_names.py collects the C library's names.
 */
#include "system_names.h"

#include "names.h"

enum kind { MEMBER = 1, FUNCTION = 2, TYPE = 4 };

static const struct row {
    unsigned kinds;
    /* The #if condition under which the words are free. If NULL, a word is free
     * unless it is defined as a macro. */
    const char *condition;
    const char *words;
} rows[] = {
    {MEMBER | FUNCTION, "!defined(__cplusplus) || __cplusplus <= 201703L",
     " char8_t co_await co_return co_yield concept consteval constinit "
     "requires "},
    {MEMBER | FUNCTION, "!defined(__cplusplus) || __cplusplus <= 202302L",
     " contract_assert "},
    {MEMBER | FUNCTION, "defined(__cplusplus) || __STDC_VERSION__ <= 201710L",
     " typeof_unqual "},
    {MEMBER, "!defined(__cplusplus)", " __cplusplus "},
    /* Only clang has <stddefer.h>. */
    {MEMBER, NULL, " defer "},
#include "system_names.inc"
};

static const struct row *
find(enum kind kind, const char *name)
{
    size_t i;

    for (i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if ((rows[i].kinds & kind) != 0 && name_is_among(name, rows[i].words)) {
            return &rows[i];
        }
    }
    return NULL;
}

static const char *
condition_of(struct pool *pool, enum kind kind, const char *name)
{
    const struct row *row = find(kind, name);

    if (row == NULL) {
        return NULL;
    }
    if (row->condition == NULL) {
        return pool_format(pool, "!defined(RPCRT_SAFE_NAMES) && !defined(%s)",
                           name);
    }
    return pool_format(pool, "!defined(RPCRT_SAFE_NAMES) && %s(%s)",
                       kind == FUNCTION
                           ? pool_format(pool, "!defined(%s) && \\\n    ", name)
                           : "",
                       row->condition);
}

const char *
system_member_condition(struct pool *pool, const char *name)
{
    return condition_of(pool, MEMBER, name);
}

const char *
system_function_condition(struct pool *pool, const char *name)
{
    return condition_of(pool, FUNCTION, name);
}

bool
system_has_type(const char *name)
{
    return find(TYPE, name) != NULL;
}
