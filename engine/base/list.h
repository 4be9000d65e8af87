/* SPDX-License-Identifier: Apache-2.0 */
/* list.h: intrusive, circular, doubly linked lists. A link that is in no list points to itself. */
#ifndef SDB_ENGINE_BASE_LIST_H
#define SDB_ENGINE_BASE_LIST_H

#include <stdbool.h>
#include <stddef.h>

struct list_link {
    struct list_link *next, *previous;
};

#define CONTAINER_OF(pointer, type, member)                                                        \
    ((type *)(void *)((char *)(pointer) - offsetof(type, member)))

static inline void link_init(struct list_link *link) { link->next = link->previous = link; }

/* True for an empty list, and for a link that is in no list. */
static inline bool link_is_alone(const struct list_link *link) { return link->next == link; }

static inline void link_append(struct list_link *list, struct list_link *link)
{
    link->previous = list->previous;
    link->next = list;
    list->previous->next = link;
    list->previous = link;
}

static inline void link_remove(struct list_link *link)
{
    link->previous->next = link->next;
    link->next->previous = link->previous;
    link_init(link);
}

/* Removes and returns the first link, or returns NULL. */
static inline struct list_link *link_pop(struct list_link *list)
{
    struct list_link *first = list->next;

    if (first == list) return NULL;
    list->next = first->next;
    first->next->previous = list;
    link_init(first);
    return first;
}

#endif
