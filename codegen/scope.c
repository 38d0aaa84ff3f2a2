/*
 * Duplicates are found by sorting the names. A request has too many for that, so
 * hashing first removes most of the unique ones.
 */
#include "scope.h"

#include "names.h"

#include <stdlib.h>
#include <string.h>

#define HASH_FACTOR 0x9e3779b97f4a7c15u
#define BUCKETS_PER_NAME 16

struct symbol {
    const char *name;
    const struct element *owner;
    size_t order;
};

/* Two owners whose clash has already been reported. */
struct pair {
    const struct element *a;
    const struct element *b; /* NULL if `a` was reported for an unusable name */
};

struct pairs {
    struct pair *items;
    size_t n_items;
};

void
scope_init(struct scope *scope, struct pool *pool)
{
    memset(scope, 0, sizeof *scope);
    scope->pool = pool;
}

void
scope_add(struct scope *scope, const struct element *owner, const char *name,
          const char *ending)
{
    struct symbol *symbol;

    scope->items = pool_grow(scope->pool, scope->items, scope->n_items,
                             &scope->capacity, sizeof *scope->items);
    symbol = &scope->items[scope->n_items];
    symbol->name =
        ending[0] == '\0' ? name : pool_join(scope->pool, name, ending);
    symbol->owner = owner;
    symbol->order = scope->n_items++;
}

static int
compare(const void *a, const void *b)
{
    const struct symbol *x = a;
    const struct symbol *y = b;
    int order = strcmp(x->name, y->name);

    return order != 0 ? order : (x->order > y->order) - (x->order < y->order);
}

static void
sort(struct scope *scope)
{
    if (scope->n_items > 0) {
        qsort(scope->items, scope->n_items, sizeof *scope->items, compare);
    }
}

/* Return true if a name isn't a valid identifier, or is reserved in C or
 * C++. */
static bool
is_unusable(const struct symbol *symbol)
{
    return !name_is_identifier(symbol->name) || name_is_taken(symbol->name);
}

/* Hash eight bytes at a time, because names begin with long packages. */
static uint64_t
hash_of(const char *name)
{
    size_t size = strlen(name);
    uint64_t hash = 0, word;

    for (; size >= sizeof word; name += sizeof word, size -= sizeof word) {
        memcpy(&word, name, sizeof word);
        hash = (hash ^ word) * HASH_FACTOR;
        hash ^= hash >> 32;
    }
    word = 0;
    memcpy(&word, name, size);
    return (hash ^ word) * HASH_FACTOR >> 32;
}

/* Remove the usable names that are alone in their bucket of a hash table, and
 * so are unique. About one in BUCKETS_PER_NAME of those stays. */
static void
drop_most_unique(struct scope *scope)
{
    size_t n = scope->n_items, n_buckets = BUCKETS_PER_NAME * n;
    size_t *buckets = pool_array(scope->pool, n, sizeof *buckets);
    uint8_t *counts = pool_array(scope->pool, n, BUCKETS_PER_NAME);

    for (size_t i = 0; i < n; i++) {
        buckets[i] = (size_t)(hash_of(scope->items[i].name) % n_buckets);
        counts[buckets[i]] = counts[buckets[i]] == 0 ? 1 : 2;
    }
    scope->n_items = 0;
    for (size_t i = 0; i < n; i++) {
        if (counts[buckets[i]] > 1 || is_unusable(&scope->items[i])) {
            scope->items[scope->n_items++] = scope->items[i];
        }
    }
}

void
scope_keep_suspects(struct scope *scope)
{
    bool is_shared = false; /* this name equals the next one */
    size_t n, i;

    drop_most_unique(scope);
    sort(scope);
    n = scope->n_items;
    scope->n_items = 0;
    for (i = 0; i < n; i++) {
        struct symbol symbol = scope->items[i];
        bool was_shared = is_shared;

        is_shared =
            i + 1 < n && strcmp(symbol.name, scope->items[i + 1].name) == 0;
        if (was_shared || is_shared || is_unusable(&symbol)) {
            scope->items[scope->n_items++] = symbol;
        }
    }
}

/* Remember a pair of owners. Returns false if it was already known, in either
 * order. */
static bool
pairs_add(struct pairs *pairs, const struct element *a, const struct element *b)
{
    size_t i;

    for (i = 0; i < pairs->n_items; i++) {
        if ((pairs->items[i].a == a && pairs->items[i].b == b) ||
            (pairs->items[i].a == b && pairs->items[i].b == a)) {
            return false;
        }
    }
    pairs->items[pairs->n_items++] = (struct pair){a, b};
    return true;
}

static bool
is_in(const struct symbol *symbol, const char *file)
{
    return strcmp(symbol->owner->file, file) == 0;
}

void
scope_add_file(struct scope *scope, const struct scope *other, const char *file)
{
    size_t i;

    for (i = 0; i < other->n_items; i++) {
        if (is_in(&other->items[i], file)) {
            scope_add(scope, other->items[i].owner, other->items[i].name, "");
        }
    }
}

static bool
precedes(const struct element *a, const struct element *b)
{
    return a->line != b->line ? a->line < b->line : a->column < b->column;
}

/* Return advice on how to resolve a name clash between `a` and `b`. */
static const char *
remedy(const struct element *a, const struct element *b)
{
    if (strcmp(a->name, a->file) == 0 && strcmp(b->name, b->file) == 0) {
        return "rename one of the files";
    }
    if (a->service == NULL && b->service == NULL) {
        return strcmp(a->file, b->file) == 0
                   ? "rename one: binary messages stay the same"
                   : "rename one, or give a file's types another package in C: "
                     "--rpcrt_opt=c_package=FILE:NAME";
    }
    if (a->service != NULL && b->service != NULL &&
        strcmp(a->service, b->service) == 0) {
        return "rename one, or leave it out of a copy of the file";
    }
    return "give a service another (rpcrt.v1.c_prefix), or "
           "--rpcrt_opt=prefix=SERVICE:PREFIX";
}

/* Report a clash between the owners of `x` and `y`, at least one of which is
 * declared in `file`. */
static void
report_pair(const struct symbol *x, const struct symbol *y, const char *file,
            struct problems *problems)
{
    const struct element *at = y->owner;
    const struct element *other = x->owner;

    if (!is_in(y, file) || (is_in(x, file) && precedes(y->owner, x->owner))) {
        at = x->owner;
        other = y->owner;
    }
    problems_add(
        problems, at, "its name in C, '%s', is also needed for %s (%s:%d): %s",
        x->name, other->name, other->file, other->line, remedy(at, other));
}

/* Report a name that is invalid or reserved in C. */
static void
report_unusable(const struct symbol *symbol, struct problems *problems)
{
    if (!name_is_identifier(symbol->name)) {
        problems_add(problems, symbol->owner,
                     "'%s' can't be a name in C: rename it", symbol->name);
    } else {
        problems_add(problems, symbol->owner,
                     "'%s' means something else in C11, C++17 or their "
                     "standard headers: rename it, or give its file a package",
                     symbol->name);
    }
}

void
scope_check(struct scope *scope, const char *file, struct problems *problems)
{
    struct pairs pairs = {NULL, 0};
    size_t i, first = 0;

    pairs.items =
        pool_array(scope->pool, 2 * scope->n_items, sizeof *pairs.items);
    sort(scope);
    for (i = 0; i < scope->n_items; i++) {
        const struct symbol *symbol = &scope->items[i];

        if (is_in(symbol, file) && is_unusable(symbol) &&
            pairs_add(&pairs, symbol->owner, NULL)) {
            report_unusable(symbol, problems);
        }
        if (strcmp(symbol->name, scope->items[first].name) != 0) {
            first = i;
        }
        if (first == i || scope->items[first].owner == symbol->owner ||
            (!is_in(symbol, file) && !is_in(&scope->items[first], file))) {
            continue;
        }
        if (pairs_add(&pairs, scope->items[first].owner, symbol->owner)) {
            report_pair(&scope->items[first], symbol, file, problems);
        }
    }
}

/* Return true if there has been no warning yet about the files of `a` and
 * `b`. */
static bool
is_new_pair(const struct pairs *pairs, const struct element *a,
            const struct element *b)
{
    size_t i;

    for (i = 0; i < pairs->n_items; i++) {
        if (strcmp(pairs->items[i].a->file, a->file) == 0 &&
            strcmp(pairs->items[i].b->file, b->file) == 0) {
            return false;
        }
    }
    return true;
}

void
scope_warn(const struct scope *scope, struct problems *warnings)
{
    struct pairs pairs = {NULL, 0};
    size_t i;

    pairs.items = pool_array(scope->pool, scope->n_items, sizeof *pairs.items);
    for (i = 1; i < scope->n_items; i++) {
        const struct symbol *x = &scope->items[i - 1];
        const struct symbol *y = &scope->items[i];

        if (strcmp(x->name, y->name) != 0 || is_in(x, y->owner->file) ||
            !is_new_pair(&pairs, x->owner, y->owner)) {
            continue;
        }
        pairs.items[pairs.n_items++] = (struct pair){x->owner, y->owner};
        problems_add(warnings, y->owner,
                     "warning: its name in C, '%s', is also needed for %s "
                     "(%s:%d); if one program uses both, %s",
                     x->name, x->owner->name, x->owner->file, x->owner->line,
                     remedy(x->owner, y->owner));
    }
}
