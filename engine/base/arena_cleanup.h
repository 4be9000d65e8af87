/* SPDX-License-Identifier: Apache-2.0 */
/* arena_cleanup.h: lets an arena own resources other than its memory. In mem.c. */
#ifndef SDB_ENGINE_BASE_ARENA_CLEANUP_H
#define SDB_ENGINE_BASE_ARENA_CLEANUP_H

#include "engine/base/mem.h"

struct arena_cleanup {
    void (*run)(struct arena_cleanup *self);
    struct arena_cleanup *next;
};

/* Runs `cleanup`, which is allocated in the arena, when the arena is reset or freed. */
void sdb__arena_add_cleanup(struct arena *arena, struct arena_cleanup *cleanup);
/* The latest one with that function, or NULL. */
struct arena_cleanup *sdb__arena_find_cleanup(const struct arena *arena,
                                              void (*run)(struct arena_cleanup *self));

#endif
