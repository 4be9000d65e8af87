/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spool.h: rows that find no room in the statement's memory. They wait in the free space of the
 * database file (index/kv/extras/sorter.h), and come back in the order of the keys that they were
 * given; those with the same key as they went.
 *
 * Half of memory_bytes is for whoever comes first; who is asked to keep more then, and holds a good
 * part of it, goes on in the file: run_is_short. What has no way to do that may take the rest.
 */
#ifndef SDB_SQL_SPOOL_H
#define SDB_SQL_SPOOL_H

#include "sql-lite-frontend/exec/op.h"

struct sorter;

struct spool {
    struct run *run;       /* NULL: it was never used */
    struct sorter *sorter; /* NULL: nothing was put in */
    struct buffer row;
    struct arena texts; /* what was read last */
    bool sorts;          /* the order counts, and not only that equal keys are together */
    bool is_distinct;    /* of rows with the same key, which is not empty, only the first comes */
    struct buffer only;  /* the key that was asked for; or, for those two, the last one */
    bool is_open, has_only, is_over;
    uint64_t counted;
};

/* Has the database a file that may be written? */
bool sdb__run_has_file(const struct run *run);

/* Is half of it gone? Then who has given his last row lets go of what he has. */
static inline bool run_is_tight(const struct run *run)
{
    return run->memory > run->memory_most / 2;
}

/* Shall an operator that holds `held` bytes put further rows into the file? */
static inline bool run_is_short(const struct run *run, uint64_t held)
{
    return run_is_tight(run) && held > run->memory_most / 16 && sdb__run_has_file(run);
}

/* Adds row `row` of a batch, or values. All rows have the same width. */
SDB_MUST_USE sdb_status sdb__spool_add(struct spool *s, struct run *run, sdb_slice key,
                                       const struct binding *bindings, unsigned width,
                                       unsigned row);
SDB_MUST_USE sdb_status sdb__spool_add_values(struct spool *s, struct run *run, sdb_slice key,
                                              const struct value *values, unsigned width);
/* Writes what is left to be written, which the first reading does otherwise. */
SDB_MUST_USE sdb_status sdb__spool_open(struct spool *s);
/*
 * The next row, borrowed with its key until the next call. Nothing may be added any more. END.
 */
SDB_MUST_USE sdb_status sdb__spool_next(struct spool *s, sdb_slice *out_key,
                                        const struct value **out_values);
/*
 * Has sdb__spool_read begin anew: with the rows that have this key, or with all of them, if it is
 * NULL.
 */
SDB_MUST_USE sdb_status sdb__spool_seek(struct spool *s, const sdb_slice *key);
/* Continues at the first row whose key is not less than `key`. The spool must have rows. */
SDB_MUST_USE sdb_status sdb__spool_seek_from(struct spool *s, sdb_slice key);
/* The next batch, into columns like those that were put in. END. */
SDB_MUST_USE sdb_status sdb__spool_read(struct spool *s, const struct binding *bindings,
                                        unsigned width, unsigned *out_count);
/* The same, as if `op` had given it. */
static inline sdb_status spool_fill(struct spool *s, struct op *op)
{
    return sdb__spool_read(s, op->bindings, op->width, &op->count);
}

void sdb__spool_done(struct spool *s);

/* Rows in the order in which they came: in memory, and behind those in the file. */
struct rowlist {
    struct rowset rows; /* sdb__rowset_init */
    struct spool rest;
    size_t at;
};

SDB_MUST_USE sdb_status sdb__rowlist_add(struct rowlist *list, struct run *run,
                                         const struct binding *bindings, unsigned row);
/* The next one, borrowed until the next call. Nothing may be added any more. END. */
SDB_MUST_USE sdb_status sdb__rowlist_next(struct rowlist *list, const struct value **out_row);
/* The same, without a call if the list is empty, as that of most statements is. */
static inline sdb_status rowlist_next(struct rowlist *list, const struct value **out_row)
{
    return !list->rows.count && !list->rest.sorter ? SDB_END : sdb__rowlist_next(list, out_row);
}
/* Has the first one come next. */
SDB_MUST_USE sdb_status sdb__rowlist_rewind(struct rowlist *list);
/* Leaves it empty. */
void sdb__rowlist_done(struct rowlist *list, struct run *run);

#endif
