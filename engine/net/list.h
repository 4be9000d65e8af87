/* SPDX-License-Identifier: Apache-2.0 */
/* list.h: intrusive, circular, doubly linked lists. A link that is in no list points to itself. */
#ifndef SDB_ENGINE_NET_LIST_H
#define SDB_ENGINE_NET_LIST_H

#include <stdbool.h>
#include <stddef.h>

struct net_link {
    struct net_link *next, *previous;
};

#define NET_CONTAINER(pointer, type, member)                                                       \
    ((type *)(void *)((char *)(pointer) - offsetof(type, member)))

static inline void link_init(struct net_link *link) { link->next = link->previous = link; }

/* True for an empty list, and for a link that is in no list. */
static inline bool link_is_alone(const struct net_link *link) { return link->next == link; }

static inline void link_append(struct net_link *list, struct net_link *link)
{
    link->previous = list->previous;
    link->next = list;
    list->previous->next = link;
    list->previous = link;
}

static inline void link_remove(struct net_link *link)
{
    link->previous->next = link->next;
    link->next->previous = link->previous;
    link_init(link);
}

/* Removes and returns the first link, or returns NULL. */
static inline struct net_link *link_pop(struct net_link *list)
{
    struct net_link *first = list->next;

    if (first == list) return NULL;
    list->next = first->next;
    first->next->previous = list;
    link_init(first);
    return first;
}

#endif
