#include "edits.h"

#include <stdlib.h>
#include <string.h>

struct edit {
    const char *at;
    size_t size;
    const char *text;
    size_t order;
};

void
edits_add(struct edits *edits, const char *at, size_t size, const char *text)
{
    edits->items = pool_grow(edits->pool, edits->items, edits->n_items,
                             &edits->capacity, sizeof *edits->items);
    edits->items[edits->n_items] =
        (struct edit){at, size, text, edits->n_items};
    edits->n_items++;
}

static int
compare_edits(const void *a, const void *b)
{
    const struct edit *x = a, *y = b;

    if (x->at != y->at) {
        return x->at < y->at ? -1 : 1;
    }
    return (x->order < y->order) - (x->order > y->order);
}

const char *
edits_apply(struct edits *edits)
{
    const char *rest = edits->source;
    size_t size;
    char *edited, *end;

    if (edits->n_items == 0) {
        return rest;
    }
    qsort(edits->items, edits->n_items, sizeof *edits->items, compare_edits);
    size = strlen(rest);
    for (size_t i = 0; i < edits->n_items; i++) {
        size += strlen(edits->items[i].text);
    }
    end = edited = pool_alloc(edits->pool, size + 1);
    for (size_t i = 0; i < edits->n_items; i++) {
        const struct edit *edit = &edits->items[i];

        /* Edits may overlap if protoc-gen-c's output has an unknown form. */
        if (edit->at >= rest) {
            memcpy(end, rest, (size_t)(edit->at - rest));
            end += edit->at - rest;
            rest = edit->at + edit->size;
        }
        end = stpcpy(end, edit->text);
    }
    (void)stpcpy(end, rest);
    return edited;
}

static int
compare_lines(const void *a, const void *b)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;

    return strncmp(x, y, strcspn(x, "\n") + 1);
}

struct edits_index
edits_index(const struct edits *edits, const char *keyword)
{
    struct edits_index index = {NULL, 0};
    const char *at = edits->source;
    size_t capacity = 0;

    while ((at = strstr(at, keyword)) != NULL) {
        at += strlen(keyword);
        index.places = pool_grow(edits->pool, index.places, index.n_places,
                                 &capacity, sizeof *index.places);
        index.places[index.n_places++] = at;
    }
    if (index.n_places > 0) {
        qsort(index.places, index.n_places, sizeof *index.places,
              compare_lines);
    }
    return index;
}

static int
compare_name(const void *name, const void *place)
{
    return strncmp(name, *(const char *const *)place, strlen(name));
}

const char *
edits_find(struct edits_index index, const char *name)
{
    const char *const *found =
        index.n_places == 0 ? NULL
                            : bsearch(name, index.places, index.n_places,
                                      sizeof *index.places, compare_name);

    return found != NULL ? *found : NULL;
}
