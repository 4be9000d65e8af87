/* SPDX-License-Identifier: Apache-2.0 */
/* format_level.c: the table of format levels. See format_level.h. */
#include "index/kv/core/format_level.h"

#include <assert.h>
#include <stdatomic.h>

static const struct {
    const char *release;
    uint32_t features; /* that it adds; the oldest level has all that no later row lists */
} levels[] = {
    [FORMAT_LEVEL_0_6] = {"0.6.0", 0},
    [FORMAT_LEVEL_0_7] = {"0.7.0", FEATURES_OF_0_7},
};
_Static_assert(sizeof levels / sizeof *levels >= FORMAT_LEVEL_END, "each level needs a row");

static _Atomic unsigned own_level = FORMAT_LEVEL_CURRENT;
static _Atomic uint32_t next_features;

unsigned sdb__format_level_of(uint32_t features)
{
    unsigned level = FORMAT_LEVEL_CURRENT;

    if (features & atomic_load_explicit(&next_features, memory_order_relaxed))
        return FORMAT_LEVEL_END;
    while (level > FORMAT_LEVEL_OLDEST && !(levels[level].features & features)) level--;
    return level;
}

const char *sdb__format_level_release(unsigned level)
{
    if (level < FORMAT_LEVEL_OLDEST) return "older";
    return level < FORMAT_LEVEL_END ? levels[level].release : "newer";
}

unsigned sdb__format_level_own(void)
{
    return atomic_load_explicit(&own_level, memory_order_relaxed);
}

void sdb__format_level_set_next(uint32_t features)
{
    atomic_store(&next_features, features);
}

void sdb__format_level_set_own(unsigned level)
{
    assert(level <= FORMAT_LEVEL_END);
    atomic_store(&own_level, level);
}
