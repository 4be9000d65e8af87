/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.c
 *
 * Idea: a merge that is due takes along what its run would make due. It may come late if all become
 *   one before as much again has come: what it wrote would be written again soon. So may that of
 *   the smallest runs if their keys are new: it frees nothing, and one filter answers for them all.
 * Invariants: I1 a merge takes the newest runs, without a gap: nothing older is ever above anything
 *   newer. Costs: a pass over the runs.
 * Not here: which runs are busy, how a merge is done (index/kv/lsm/lsm_merge.c).
 */
#include "index/lsm/plan.h"

enum { RATIO = 8 };
enum { IDLE_PART = 4 }; /* an idle lazy keyspace keeps less than 1/4 of overwritten data */

static const struct {
    unsigned most; /* so many runs of a level become one; */
    unsigned late; /* so many if all become one soon; */
    unsigned wide; /* so many of the smallest, if their keys are new */
    unsigned part; /* of the rest that may be there twice: 1/part; 0: whatever there is */
    bool by_size;  /* whatever the newer runs have counts as if it were there twice */
} strategies[LSM_STRATEGIES] = {
    [LSM_LAZY] = {RATIO, 2 * RATIO, 4 * RATIO, 2, false},
    [LSM_LEVELED] = {2, 2, 2, RATIO, true},
    [LSM_TIERED] = {RATIO, 2 * RATIO, 4 * RATIO, 0, false}};

unsigned sdb__lsm_level(uint64_t fill_bytes, uint64_t bytes)
{
    unsigned level = 1;

    /* half of it is enough: keys that several runs had are counted once now */
    for (bytes /= RATIO / 2; bytes >= fill_bytes && level + 1 < LSM_LEVELS; bytes /= RATIO) level++;
    return level;
}

/* How much of what comes is there twice soon; and how much there may be yet. */
struct room {
    double rate;
    uint64_t bytes;
};

/* False: there is more already. */
static bool find_room(const struct lsm_size *runs, size_t count, unsigned part, bool by_size,
                      struct room *out)
{
    uint64_t newer = 0, twice = 0, rest;

    for (size_t i = 0; i + 1 < count; i++) {
        newer += runs[i].bytes;
        twice += by_size ? runs[i].bytes : runs[i].again;
    }
    rest = (newer + runs[count - 1].bytes - twice) / part;
    if (count > 1 && twice >= rest) return false;
    *out = (struct room){newer ? (double)twice / (double)newer : 0, rest - twice};
    return true;
}

static size_t plan(enum lsm_strategy strategy, uint64_t fill_bytes, const struct lsm_size *runs,
                   size_t count, bool has_base, bool is_idle)
{
    struct room room = {0, UINT64_MAX};
    uint64_t taken_bytes = 0, bytes = 0, again = 0;
    size_t taken = 0, end = 0;

    if (count && has_base && is_idle && strategy == LSM_LAZY) {
        if (!find_room(runs, count, IDLE_PART, false, &room) ||
            !find_room(runs, count, 1, true, &room))
            return count;
    } else if (count && has_base && strategies[strategy].part) {
        if (!find_room(runs, count, strategies[strategy].part, strategies[strategy].by_size, &room))
            return count;
        if (strategies[strategy].by_size) count--;
    }
    for (unsigned level = 1; end < count; level++) {
        unsigned alike = taken && sdb__lsm_level(fill_bytes, taken_bytes) == level;
        unsigned most = strategies[strategy].most;

        for (; end < count && sdb__lsm_level(fill_bytes, runs[end].bytes) <= level; end++) {
            alike += sdb__lsm_level(fill_bytes, runs[end].bytes) == level;
            bytes += runs[end].bytes;
            again += runs[end].again;
        }
        if ((double)bytes * room.rate >= (double)room.bytes) most = strategies[strategy].late;
        if (level == 1 && !is_idle && again * RATIO < bytes) most = strategies[strategy].wide;
        if (alike < most) continue;
        taken = end;
        taken_bytes = bytes;
    }
    return taken;
}

size_t sdb__lsm_plan(enum lsm_strategy strategy, uint64_t fill_bytes, const struct lsm_size *runs,
                     size_t count, bool has_base)
{
    return plan(strategy, fill_bytes, runs, count, has_base, false);
}

size_t sdb__lsm_plan_idle(enum lsm_strategy strategy, uint64_t fill_bytes,
                          const struct lsm_size *runs, size_t count, bool has_base)
{
    return plan(strategy, fill_bytes, runs, count, has_base, true);
}
