/*
 * A chained hash table from 64-bit ids, such as call ids, to nodes that are
 * embedded in their owners. Adding never fails: without memory to grow, the
 * table only gets slower.
 */
#ifndef RPCRT_CORE_IDMAP_H
#define RPCRT_CORE_IDMAP_H

#include <stddef.h>
#include <stdint.h>

#define RPCRT__IDMAP_FIRST 4u

struct rpcrt__idnode {
    uint64_t id;
    struct rpcrt__idnode *next;
};

struct rpcrt__idmap {
    struct rpcrt__idnode **buckets;
    size_t n_buckets; /* a power of two */
    size_t n;
    struct rpcrt__idnode *first[RPCRT__IDMAP_FIRST];
};

/* Initialise an empty map. It must not be moved afterwards. */
void rpcrt__idmap_init(struct rpcrt__idmap *map);
/* Free the table, not the elements. */
void rpcrt__idmap_fini(struct rpcrt__idmap *map);

/* Add a node. Several may have the same id, as hashes of longer keys do. */
void rpcrt__idmap_add(struct rpcrt__idmap *map, struct rpcrt__idnode *node,
                      uint64_t id);
/* Return the node for `id`, or NULL if there is none. */
struct rpcrt__idnode *rpcrt__idmap_find(const struct rpcrt__idmap *map,
                                        uint64_t id);
/* Remove and return the node for `id`. Returns NULL if there is none. */
struct rpcrt__idnode *rpcrt__idmap_remove(struct rpcrt__idmap *map,
                                          uint64_t id);

/* Return the next node with the same id as `node`, or NULL. */
static inline struct rpcrt__idnode *
rpcrt__idmap_find_next(const struct rpcrt__idnode *node)
{
    struct rpcrt__idnode *next = node->next;

    while (next != NULL && next->id != node->id) {
        next = next->next;
    }
    return next;
}

/* Remove a node that is in the map. */
static inline void
rpcrt__idmap_unlink(struct rpcrt__idmap *map, struct rpcrt__idnode *node)
{
    struct rpcrt__idnode **link =
        &map->buckets[node->id & (map->n_buckets - 1)];

    while (*link != node) {
        link = &(*link)->next;
    }
    *link = node->next;
    map->n--;
}

#endif
