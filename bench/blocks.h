/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blocks.h: contests between a building block of sdb's and others' of the same kind.
 *
 * A contest has up to OPS_MOST operations. A run does each of them work->count times, and says how
 * many nanoseconds one took. Peers are there if they were found by configure.
 */
#ifndef SDB_BENCH_BLOCKS_H
#define SDB_BENCH_BLOCKS_H

#include <stddef.h>
#include <stdint.h>
#include <sdb/db.h>

enum { OPS_MOST = 5, PEERS_MOST = 3, KEY_LONG = 24, KEY_TEXT = 16 };

struct work {
    uint64_t count;
    uint64_t *keys; /* as many again are asked for in vain; those of KEY_LONG bytes overlap */
    char (*texts)[KEY_TEXT + 1]; /* the same keys in letters */
    /* of what was found, so that nothing is left out; apart from what another thread reads */
    _Alignas(64) uint64_t sum;
};

typedef void (*run_fn)(struct work *work, double ns[OPS_MOST]);

struct contest {
    const char *name;
    const char *ops[OPS_MOST]; /* NULL: no more */
    run_fn ours;
    struct {
        const char *name;
        run_fn run; /* NULL: it was not found */
    } peers[PEERS_MOST];
};

/* Ended by one without a name. */
extern const struct contest key_contests[], cache_contests[], sync_contests[], lone_contests[];

/* Nanoseconds for each of the work's keys since *begin, which is then now. */
double blocks_since(const struct work *work, uint64_t *begin);
/* Runs `body` on two threads, each work->count times; nanoseconds for each time. */
double blocks_run_two(struct work *work, void *(*body)(void *work));
/* Ends the program, with the last sentence, unless `good`. */
void blocks_must(int good);

#endif
