/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stack.h: refuses input that is nested too deeply for the calling thread's stack.
 *
 * Shallow input is never checked, because it fits in the 48 KiB that docs/engine/host.md asks for.
 * On a stack that the system does not know, such as a coroutine's, every check passes.
 */
#ifndef SDB_ENGINE_SYNC_STACK_H
#define SDB_ENGINE_SYNC_STACK_H

#include <stdbool.h>
#include <stddef.h>
#include <sdb/status.h>

enum {
    STACK_UNCHECKED = 8 << 10,    /* what nesting may take without a check */
    STACK_FOR_VALUES = 10 << 10,  /* below the deepest level of a value: a buffer, or a message */
    STACK_FOR_STORAGE = 24 << 10, /* below the deepest level of a statement: a function, or I/O */
    STACK_UNCHECKED_LEVELS = 16
};

/* By how much this build multiplies each size: without optimization, frames are larger. */
size_t sdb__stack_scale(void);
/* Whether the calling thread has `bytes` left, after that. */
bool sdb__stack_has(size_t bytes);
/* Returns SDB_LIMIT, with a message that names the stack's size. */
sdb_status sdb__stack_fail(void) __attribute__((cold));

/* Counts this thread's calls of sdb__stack_fail, to tell them from other causes of SDB_LIMIT. */
unsigned sdb__stack_refusals(void);

/* For the pass that first meets some nesting: `bytes` is the most that any pass takes for it. */
static inline bool stack_admits(size_t bytes, size_t below)
{
    return bytes <= STACK_UNCHECKED || sdb__stack_has(bytes + below);
}

static inline sdb_status stack_check(size_t bytes, size_t below)
{
    return stack_admits(bytes, below) ? SDB_OK : sdb__stack_fail();
}

/* For a recursion over a value that asks at each level. A negative depth is unknown. */
static inline bool stack_admits_level(int depth)
{
    return (unsigned)depth < STACK_UNCHECKED_LEVELS || sdb__stack_has(STACK_FOR_VALUES);
}

static inline sdb_status stack_check_level(int depth)
{
    return stack_admits_level(depth) ? SDB_OK : sdb__stack_fail();
}

#endif
