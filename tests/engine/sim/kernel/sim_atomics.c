/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_atomics.c: switch points in code that calls no system function.
 *
 * The engine is compiled with -fno-inline-atomics, so each atomic operation is a call of one of
 * these functions. Memory is sequentially consistent. Copies and comparisons are switch points as
 * well, so an optimistic reader meets pages that change between two of its steps.
 */
#include <string.h>

#include "tests/engine/sim/kernel/kernel.h"

/* There is a switch point on each side, because plain accesses follow and precede it. */
#define ATOMIC(result_type, name, parameters, statement)                                           \
    result_type sys___atomic_##name parameters;                                                    \
    result_type sys___atomic_##name parameters                                                     \
    {                                                                                              \
        const char *const site = __builtin_return_address(0);                                      \
        result_type result;                                                                        \
                                                                                                   \
        switch_point(site);                                                                        \
        statement;                                                                                 \
        switch_point(site + 1);                                                                    \
        return result;                                                                             \
    }

/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are types and operators */
#define UPDATE(type, name, operator)                                                               \
    ATOMIC(type, name, (type * at, type value), result = *at; *at = (type)(result operator value))

/* The callers also pass memory orders, and ignore the result of a store. */
#define ATOMICS(type, size)                                                                        \
    ATOMIC(type, load_##size, (const type *at), result = *at)                                      \
    ATOMIC(type, store_##size, (type * at, type value), result = *at = value)                      \
    ATOMIC(type, exchange_##size, (type * at, type value), result = *at; *at = value)              \
    ATOMIC(bool, compare_exchange_##size, (type * at, type * expected, type value),                \
           result = *at == *expected;                                                              \
           if (result) *at = value; else *expected = *at)                                          \
    UPDATE(type, fetch_add_##size, +)                                                              \
    UPDATE(type, fetch_sub_##size, -)                                                              \
    UPDATE(type, fetch_and_##size, &)                                                              \
    UPDATE(type, fetch_or_##size, |)                                                               \
    UPDATE(type, fetch_xor_##size, ^)
/* NOLINTEND(bugprone-macro-parentheses) */

ATOMICS(uint8_t, 1)
ATOMICS(uint16_t, 2)
ATOMICS(uint32_t, 4)
ATOMICS(uint64_t, 8)

__typeof__(memcpy) sys_memcpy, sys_memmove;
__typeof__(memcmp) sys_memcmp;

void *sys_memcpy(void *restrict to, const void *restrict from, size_t size)
{
    const size_t first = size / 2;

    memcpy(to, from, first);
    SWITCH_POINT();
    memcpy((char *)to + first, (const char *)from + first, size - first);
    return to;
}

void *sys_memmove(void *to, const void *from, size_t size)
{
    memmove(to, from, size);
    SWITCH_POINT();
    return to;
}

/* The size of the C library's result depends on the processor. */
int sys_memcmp(const void *a, const void *b, size_t size)
{
    int order;

    SWITCH_POINT();
    order = memcmp(a, b, size);
    return (order > 0) - (order < 0);
}
