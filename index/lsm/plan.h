/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.h: which runs of a log-structured merge tree are merged next.
 *
 * Words. A *run* is a sorted part of a keyspace that does not change any more; newer runs count
 * before older ones. Its *level* is how large it is: one of the next level has eight times as much.
 * The oldest run, which has most keys, is the *base*.
 *
 *     level 1 ·······           eight runs of a level become one, of the next level
 *     level 2 ── ──
 *     base    ──────────────    all become one when overwritten data reaches half of the rest
 *
 * A strategy is how many runs of a level there may be, and how much may be there twice: that takes
 * space, and whatever merges write again takes time. Keys that are new take no space but their own:
 * so a keyspace that is only filled is not merged whole again and again.
 *
 * Pure: sizes in, a number out; bench/lsm_sim.c runs it without data.
 * Source: Dayan & Idreos, Dostoevsky, SIGMOD 2018 (lazy leveling); the base's part is the size
 * amplification of RocksDB's universal compaction.
 */
#ifndef SDB_INDEX_LSM_PLAN_H
#define SDB_INDEX_LSM_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { LSM_LEVELS = 16 };

enum lsm_strategy { LSM_LAZY = 0, LSM_LEVELED = 1, LSM_TIERED = 2, LSM_STRATEGIES = 3 };

/* What is known of a run. */
struct lsm_size {
    uint64_t bytes;
    uint64_t again; /* of them, what older runs have, too, with other values */
};

/* The level of a run of that size, where the smallest have `fill_bytes`, about. Never 0. */
unsigned sdb__lsm_level(uint64_t fill_bytes, uint64_t bytes);

/*
 * How many of the runs of these sizes, newest first, are to become one; 0: nothing is due.
 * `has_base`: the last of them is the oldest there is.
 */
size_t sdb__lsm_plan(enum lsm_strategy strategy, uint64_t fill_bytes, const struct lsm_size *runs,
                     size_t count, bool has_base);
/* The same while nothing is written. It also merges to help readers, and reclaims space sooner. */
size_t sdb__lsm_plan_idle(enum lsm_strategy strategy, uint64_t fill_bytes,
                          const struct lsm_size *runs, size_t count, bool has_base);

#endif
