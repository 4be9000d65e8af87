/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lock_order.c: checks that locks are always taken in one order.
 *
 * When a thread may wait for lock B while it holds lock A, the graph gets the edge A -> B. A cycle
 * is a deadlock under some schedule, even if this run does not meet it. Attempts that cannot wait,
 * or that time out, add no edge.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/engine/sim/kernel/kernel.h"

enum { LOCKS_MAX = 1 << 22, EDGE_BUCKETS = 1 << 14 };

struct edge {
    unsigned from, to;
    struct edge *next_from, *next_in_bucket;
    struct call_stack stack; /* where it was first seen */
};

struct lock {
    struct edge *edges;
    unsigned search;
};

static struct lock locks[LOCKS_MAX];
static struct edge *buckets[EDGE_BUCKETS];
static unsigned lock_count, search;

static void assign_id(unsigned *lock_id)
{
    if (*lock_id > lock_count) sim_fail("a lock is used before it is initialized");
    if (*lock_id) return;
    if (lock_count + 1 == LOCKS_MAX) sim_fail("there are more than %d locks", LOCKS_MAX);
    *lock_id = ++lock_count;
}

/* Prints the path, backward, if there is one. */
static bool reaches(unsigned from, unsigned to)
{
    if (from == to) return true;
    if (locks[from].search == search) return false;
    locks[from].search = search;
    for (const struct edge *edge = locks[from].edges; edge; edge = edge->next_from) {
        if (!reaches(edge->to, to)) continue;
        (void)printf("lock %u was taken under lock %u:\n", edge->to, edge->from);
        call_stack_print(&edge->stack);
        return true;
    }
    return false;
}

static void add_edge(unsigned from, unsigned to)
{
    struct edge **const bucket = &buckets[(from * 7919u + to) % EDGE_BUCKETS];
    struct edge *edge = *bucket;

    while (edge && (edge->from != from || edge->to != to)) edge = edge->next_in_bucket;
    if (edge) return;
    search++;
    if (reaches(to, from)) sim_fail("lock order: lock %u is now taken under lock %u", to, from);
    edge = sim_allocate(sizeof *edge);
    *edge = (struct edge){from, to, locks[from].edges, .next_in_bucket = *bucket};
    call_stack_capture(current, FRAMES_MAX, &edge->stack);
    locks[from].edges = *bucket = edge;
}

void lock_order_check(unsigned *lock_id)
{
    assign_id(lock_id);
    for (unsigned i = 0; i < current->held_count; i++)
        if (current->held[i] != *lock_id) add_edge(current->held[i], *lock_id);
}

void lock_order_acquired(unsigned *lock_id)
{
    assign_id(lock_id);
    if (current->held_count == HELD_LOCKS_MAX)
        sim_fail("a thread holds more than %d locks", HELD_LOCKS_MAX);
    current->held[current->held_count++] = *lock_id;
}

void lock_order_released(unsigned lock_id)
{
    for (unsigned i = current->held_count; i-- > 0;) {
        if (current->held[i] != lock_id) continue;
        current->held[i] = current->held[--current->held_count];
        return;
    }
    sim_fail("a lock is released by a thread that does not hold it");
}
