/*
 * An intrusive, circular, doubly linked list: no allocation, and removal in
 * constant time. A node that is in no list points to itself.
 */
#ifndef RPCRT_CORE_LIST_H
#define RPCRT_CORE_LIST_H

#include <stdbool.h>
#include <stddef.h>

struct rpcrt__list {
    struct rpcrt__list *next;
    struct rpcrt__list *prev;
};

/* Return the struct of `type` whose field `member` is at `node`
 * (container_of). */
#define RPCRT__ELEMENT(node, type, member)                                     \
    ((type *)(void *)((char *)(node) - offsetof(type, member)))

/* Iterate over the elements of a list. The loop may remove the current
 * element. */
#define RPCRT__EACH(type, element, member, list)                               \
    for (type *element = RPCRT__ELEMENT((list)->next, type, member),           \
              *element##_next =                                                \
                  RPCRT__ELEMENT(element->member.next, type, member);          \
         &element->member != (list); element = element##_next,                 \
              element##_next = RPCRT__ELEMENT(element->member.next, type,      \
                                              member))

/* Iterate over the nodes of a list. The loop may remove the current `node`;
 * `following` is a scratch variable. */
#define RPCRT__LIST_EACH(node, following, list)                                \
    for ((node) = (list)->next, (following) = (node)->next; (node) != (list);  \
         (node) = (following), (following) = (node)->next)

static inline void
rpcrt__list_init(struct rpcrt__list *list)
{
    list->next = list;
    list->prev = list;
}

static inline bool
rpcrt__list_empty(const struct rpcrt__list *list)
{
    return list->next == list;
}

static inline void
rpcrt__list_append(struct rpcrt__list *list, struct rpcrt__list *node)
{
    node->prev = list->prev;
    node->next = list;
    list->prev->next = node;
    list->prev = node;
}

static inline void
rpcrt__list_prepend(struct rpcrt__list *list, struct rpcrt__list *node)
{
    rpcrt__list_append(list->next, node);
}

/* Remove a node from its list. Does nothing if it is in no list. */
static inline void
rpcrt__list_remove(struct rpcrt__list *node)
{
    node->prev->next = node->next;
    node->next->prev = node->prev;
    rpcrt__list_init(node);
}

/* Remove and return the first node, or NULL if the list is empty. */
static inline struct rpcrt__list *
rpcrt__list_take(struct rpcrt__list *list)
{
    struct rpcrt__list *node = list->next;

    if (node == list) {
        return NULL;
    }
    rpcrt__list_remove(node);
    return node;
}

/* Remove and return the first element, or NULL if the list is empty. `offset`
 * is the offset of the node within an element. */
static inline void *
rpcrt__list_take_at(struct rpcrt__list *list, size_t offset)
{
    struct rpcrt__list *node = rpcrt__list_take(list);

    return node == NULL ? NULL : (char *)node - offset;
}

#define RPCRT__TAKE(type, member, list)                                        \
    ((type *)rpcrt__list_take_at(list, offsetof(type, member)))

/* Move all nodes of one list to the end of another. */
static inline void
rpcrt__list_move(struct rpcrt__list *from, struct rpcrt__list *to)
{
    if (rpcrt__list_empty(from)) {
        return;
    }
    from->next->prev = to->prev;
    to->prev->next = from->next;
    from->prev->next = to;
    to->prev = from->prev;
    rpcrt__list_init(from);
}

#endif
