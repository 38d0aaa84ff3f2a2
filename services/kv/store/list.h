/*
 * Intrusive doubly linked lists: each item embeds its node, so adding and
 * removing never allocate. A node that is all zero is in no list.
 */
#ifndef KV_STORE_LIST_H
#define KV_STORE_LIST_H

#include <stdbool.h>
#include <stddef.h>

struct kvs_list_node {
    struct kvs_list_node *previous;
    struct kvs_list_node *next;
};

/* A circular list, whose sentinel is both before the first node and after the
 * last. */
struct kvs_list {
    struct kvs_list_node sentinel;
};

/* Return the item of type `type` that embeds `node` as `member`. */
#define KVS_LIST_ITEM(node, type, member)                                      \
    ((type *)(void *)((char *)(node) - offsetof(type, member)))

/* Loop over the items of a list. The body may remove the current item. */
#define KVS_LIST_EACH(type, item, member, list)                                \
    for (type *item = KVS_LIST_ITEM((list)->sentinel.next, type, member),      \
              *item##_next = KVS_LIST_ITEM((item)->member.next, type, member); \
         &(item)->member != &(list)->sentinel; (item) = item##_next,           \
              item##_next = KVS_LIST_ITEM((item)->member.next, type, member))

static inline void
kvs_list_init(struct kvs_list *list)
{
    list->sentinel = (struct kvs_list_node){&list->sentinel, &list->sentinel};
}

/* Return the first node, or NULL if the list is empty. */
static inline struct kvs_list_node *
kvs_list_first(const struct kvs_list *list)
{
    return list->sentinel.next == &list->sentinel ? NULL : list->sentinel.next;
}

static inline void
kvs_list_append(struct kvs_list *list, struct kvs_list_node *node)
{
    *node = (struct kvs_list_node){list->sentinel.previous, &list->sentinel};
    node->previous->next = node;
    node->next->previous = node;
}

static inline bool
kvs_list_is_linked(const struct kvs_list_node *node)
{
    return node->next != NULL;
}

/* Remove a node from its list. Does nothing if it is in no list. */
static inline void
kvs_list_remove(struct kvs_list_node *node)
{
    if (node->next != NULL) {
        node->previous->next = node->next;
        node->next->previous = node->previous;
        *node = (struct kvs_list_node){NULL, NULL};
    }
}

#endif
