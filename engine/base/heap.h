/* SPDX-License-Identifier: Apache-2.0 */
/*
 * heap.h: keeping the first of many at place 0, whatever they are and wherever they stand.
 *
 * A heap has places 0 … count-1; what is at a place comes before nothing that is below it: at
 * HEAP_WAYS * place + 1 and the next ones. The caller keeps them, and says by two functions how
 * they compare and how one is moved. To put one at a place, hold it beside the heap, as HEAP_HELD,
 * and ask heap_settle where it belongs.
 *
 * With functions that are known where it is called all of it is compiled in line.
 * Source: Williams, algorithm 232, 1964; four ways instead of two: Johnson 1975.
 */
#ifndef SDB_ENGINE_BASE_HEAP_H
#define SDB_ENGINE_BASE_HEAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HEAP_HELD SIZE_MAX

enum { HEAP_WAYS = 4 };

struct heap_rules {
    /* Does what is at place a come before what is at b? One of them may be HEAP_HELD. */
    bool (*before)(const void *context, size_t a, size_t b);
    void (*move)(void *context, size_t to, size_t from);
};

/* As heap_settle, for what does not belong above `at`. */
static inline __attribute__((always_inline)) size_t
heap_sink(const struct heap_rules *rules, void *context, size_t count, size_t at)
{
    for (;;) {
        size_t first = HEAP_WAYS * at + 1, end = first + HEAP_WAYS, least = first;

        if (end > count) end = count;
        if (first >= end) return at;
        for (size_t i = first + 1; i < end; i++)
            if (rules->before(context, i, least)) least = i;
        if (!rules->before(context, least, HEAP_HELD)) return at;
        rules->move(context, at, least);
        at = least;
    }
}

/* The place in a heap of `count` for what is held, where `at` is free; others make room for it. */
static inline __attribute__((always_inline)) size_t
heap_settle(const struct heap_rules *rules, void *context, size_t count, size_t at)
{
    while (at && rules->before(context, HEAP_HELD, (at - 1) / HEAP_WAYS)) {
        rules->move(context, at, (at - 1) / HEAP_WAYS);
        at = (at - 1) / HEAP_WAYS;
    }
    return heap_sink(rules, context, count, at);
}

#endif
