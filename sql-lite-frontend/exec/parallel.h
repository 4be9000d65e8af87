/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parallel.h: an operator whose work is done by several threads.
 *
 * Idea: one that has worked for a while (run.work) goes on by morsels. The statement's thread cuts
 *   them from what is left: a range of row numbers, numbers that an index gave, rows of a join's
 *   left side. Each is fed to a twin of the operator (twin.h), by a thread of the database's pool
 *   or by the statement's when it would wait; what that gives is kept, and given in the order in
 *   which they were cut. So nobody above can tell the difference, and while he works on some rows
 *   the next are being found.
 *   That is work in vain if he stops early, and who joins rows may find none for ever. So unless he
 *   will read all (run.drains), only scans without queries within are shared, whose morsels are
 *   bounded by their rows; later, and by few morsels at first.
 *
 *     morsels   | being given | done | running | waiting | waiting | free | free | free |
 *
 * Invariants: I1 what fails, in cutting too, fails when the reader comes there. I2 nothing runs
 *   while the statement does not (sdb__parallel_rest). I3 a morsel that has given MORSEL_BYTES
 *   stops, and is gone on with when the rest is wanted. I4 once a batch was many times that, no
 *   helper begins another until rows are smaller again.
 * Costs: rows are copied once more, their texts twice. Four twins for each thread, with half a
 *   megabyte of rows each; where rows are large, two batches for each thread. That does not count
 *   towards the statement's memory.
 * Source: Leis et al., Morsel-driven parallelism, SIGMOD 2014; but an operator at a time, and in
 *   order, as by the exchange of Graefe's Volcano, SIGMOD 1990: so sums of reals do not depend on
 *   the threads.
 * Not here: grouping, sorting and filling hash tables, which the statement's thread does meanwhile.
 */
#ifndef SDB_SQL_PARALLEL_H
#define SDB_SQL_PARALLEL_H

#include "sql-lite-frontend/exec/twin.h"

/* What run.work counts, in rows that are read in order, of some 50 ns each. */
enum { WORK_SEARCH = 16, WORK_FETCH = 8, WORK_MORSEL = 4096 };

struct parallel;
struct morsel;

/* How an operator's work is shared. */
struct sharing {
    /* Puts about `size`, in a measure of its own, of what is left into a morsel. END: no more. */
    sdb_status (*cut)(struct op *op, struct morsel *morsel, uint64_t size);
    /* Its twin, which does a morsel whenever it is opened: `feed` gives what was put there. */
    struct op *(*twin)(const struct op *op, struct twin *t, struct op *feed);
};

/* An operator's account since it was opened. Zeroed: it has done nothing. */
struct effort {
    uint64_t work;             /* run.work, without that of what it cuts morsels of */
    uint64_t size;             /* what that was for, in the measure of sharing.cut */
    bool alone;                /* it was refused help */
    struct parallel *parallel; /* which goes on for it; NULL: none does */
};

static inline bool effort_is_due(const struct effort *effort, const struct run *run)
{
    return effort->work / (run->drains ? 1 : 4) >= run->morsel_work && !run->is_twin &&
           !effort->alone;
}

/*
 * Has effort->parallel go on for an operator, with morsels of `width` columns; or sets
 * effort->alone, if for whatever reason it cannot.
 */
void sdb__parallel_begin(struct effort *effort, struct op *op, const struct sharing *how,
                         unsigned width);
/* The operator's next batch. END. */
SDB_MUST_USE sdb_status sdb__parallel_next(struct parallel *p);
/* Waits until none of a run's morsels is being worked on. CANCELLED, TIMEOUT. */
SDB_MUST_USE sdb_status sdb__parallel_rest(struct run *run);
void sdb__parallel_end(struct parallel *p);
/* In a child after fork(): aborts the workers' transactions, without touching the thread pool. */
void sdb__parallel_abandon(const struct run *run);

/* For an operator that is opened or closed. */
static inline void effort_end(struct effort *effort)
{
    if (effort->parallel) sdb__parallel_end(effort->parallel);
    *effort = (struct effort){0};
}

/* For sharing.cut: copies rows [from, from + count) of a batch in; and whether it has enough. */
SDB_MUST_USE sdb_status sdb__morsel_add(struct morsel *morsel, const struct binding *bindings,
                                        unsigned from, unsigned count);
bool sdb__morsel_is_full(const struct morsel *morsel);

#endif
