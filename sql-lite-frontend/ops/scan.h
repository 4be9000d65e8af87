/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan.h: reading a table (op_scan.c) or one row of it (op_lookup.c), the keys that a path leads to
 * (scan_keys.c), by several threads if there are many (scan_share.c).
 */
#ifndef SDB_SQL_SCAN_H
#define SDB_SQL_SCAN_H

#include "engine/base/arena_cleanup.h"
#include "sql-lite-frontend/exec/parallel.h"
#include "sql-lite-frontend/ops/scan_order.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/exec/sieve.h"
#include "sql-lite-frontend/types/spelled_keys.h"

/* What a part of a key begins with: at each place one of two bytes, which may be the same. */
struct spellings {
    uint8_t low[1 + BEGINNING_MOST], high[1 + BEGINNING_MOST];
    unsigned size;
};

/*
 * An equation on a key part that follows a converted one. A forward scan seeks by it within each
 * spelling of the earlier parts. It may still return other rows, so the term remains a filter.
 */
struct later_part {
    struct later_part *next;
    struct code *equal;
    uint8_t converts;             /* as in struct path */
    struct spelled_search search; /* if it does */
    size_t key_at, key_size;      /* otherwise: the part's bytes in the scan's `later_keys` */
};

enum { KEPT_BOUNDS_MAX = 512 }; /* bytes that stay allocated for the next execution */

struct scan_op {
    struct op op;
    const struct table *table;
    const char *name;          /* as the statement calls it */
    struct path path;
    struct scan_order order;
    size_t reordered_at;       /* in `head`, of the last part that `order` affects */
    uint8_t null_tag;          /* the key of NULL in an ascending part */
    struct code **filters;
    unsigned filter_count, sieve_count;
    struct sifting sieves[SIEVES_MOST];
    uint16_t *wanted;          /* columns of the record, rising */
    uint16_t *places;          /* the batch's columns that have them */
    struct value **at;         /* where the present row's go */
    unsigned wanted_count;
    int number;                /* the column that has the row's number; -1: nobody needs it */
    struct value *missing;
    int *parts;                /* by part of the index, the batch's column that has it; -1: none */
    unsigned part_count;       /* up to the last one that is wanted; parts NULL: rows are read */
    struct buffer lower, upper; /* of what stands behind the parts that are skipped */
    struct arena_cleanup cleanup; /* frees those two with the plan; a twin has none */
    bool has_lower, has_upper;
    size_t equal_size;         /* bytes of the parts that are known; behind them: */
    struct spellings spellings;
    struct spelled_search search; /* if path.converts */
    struct buffer target;      /* of a jump */
    struct buffer head;        /* the skipped parts for which `lower` and `upper` were computed, */
    bool has_searched_bounds;  /* if they depend on stored keys (exec/stored_key.h) */
    struct buffer later_keys;  /* see struct later_part */
    bool is_estimate;          /* there is no transaction to search in */
    bool has_index_columns;    /* which are NULL here (method/method.h) */
    bool omits_large;          /* large rows are read in parts (scan_large_rows.c) */
    uint64_t sized, valued;    /* as in struct outlined (exec/compile/row_outline.h) */
    struct code **guards;      /* by wanted column (value_guards.h); it and each may be NULL */
    const struct fact *facts;  /* of the source's columns */
    /* NULL unless the batch has references. Then the keys of those rows; the others' are empty. */
    sdb_slice *chunked_keys;
    sdb_keyspace *chunks;      /* NULL until a chunk has been read */
    bool is_skipping;          /* the batch is for an OFFSET, and will not be returned */
    bool resumes;              /* the cursor has gone beyond the row after `last` */
    bool done;                 /* nothing (more) is there */
    sdb_cursor *cursor;        /* NULL in a lookup, and if no row can fit */
    uint8_t rowid_key[ROW_NUMBER_SIZE]; /* of a lookup by rowid; other lookups have `lower` */
    struct buffer record;      /* of a lookup: fixed memory for a small row */
    unsigned size;             /* of the next batch */
    uint64_t given;            /* rows, since it was opened */
    bool has_entry;            /* its first row is of an entry that begins as all others do */
    bool lent;                 /* texts of the batch are the cursor's */
    bool full;                 /* and it is about to let go of them */
    size_t copied;             /* bytes of its other texts */
    unsigned fitting_rows; /* the limit on the next batch, after wide rows; 0: none */
    int64_t last;              /* the number of the last row that was read */
    struct effort effort;      /* by rows that were read */
    struct op *feed;           /* of a twin: a range of numbers; with an index, each of them */
};

/* Makes a key the first one after all that begin with it. It becomes empty if there is none. */
static inline void go_behind(struct buffer *key)
{
    while (key->size && ++key->data[key->size - 1] == 0) key->size--;
}

/* Does it go from the entries of an index to rows by their numbers? */
static inline bool scan_fetches(const struct scan_op *s)
{
    return s->path.index && !s->parts && !s->table->without_rowid && !s->order.has_wide_rows;
}

/* Does its cursor only step from each entry to the next, so that entries can be read in batches? */
static inline bool scan_steps(const struct scan_op *s)
{
    return !path_jumps(&s->path) && !s->order.moved_nulls && !s->order.has_wide_rows;
}

/* Can its cursor omit the records that are stored outside their pages? */
static inline bool scan_omits_records(const struct scan_op *s)
{
    return !s->wanted_count && !s->path.index;
}

/* Does it read rows in the order of their numbers? */
static inline bool scan_is_plain(const struct scan_op *s)
{
    return !s->path.index && !s->path.backwards && !s->table->without_rowid;
}

/* Points s->at to the batch's next row. */
static inline void aim_at_next_row(struct scan_op *s)
{
    for (unsigned i = 0; i < s->wanted_count; i++)
        s->at[i] = &s->op.bindings[s->places[i]].values[s->op.count];
}

/* Adds a row to the batch from its entry in a covering index. False: its record has to be read. */
bool sdb__scan_take_entry(struct scan_op *s, sdb_slice entry, sdb_slice key);
/* Adds a row to the batch from its record, which may be omitted or have references. */
SDB_MUST_USE sdb_status sdb__scan_take_row(struct scan_op *s, sdb_slice key, sdb_slice record);
/* Keeps the rows of the batch that pass its sieves and filters. */
SDB_MUST_USE sdb_status sdb__scan_filter(struct scan_op *s);
void sdb__scan_close(struct op *op);
void sdb__scan_describe(const struct op *op, struct sql_text *to);

extern const struct op_kind sdb__lookup_kind;
/* Completes an operator of that kind. A failure is planner->p's. */
void sdb__lookup_init(struct planner *planner, struct scan_op *s);

/* Computes what its path needs, and opens its cursor. */
SDB_MUST_USE sdb_status sdb__scan_begin(struct scan_op *s);
/* Sets s->lower to the key parts that the path's equations give, or s->done if none can match. */
SDB_MUST_USE sdb_status sdb__scan_equal_key(struct scan_op *s);
/* The same for an equation on the rowid. */
SDB_MUST_USE sdb_status sdb__scan_equal_rowid(struct scan_op *s, struct value value,
                                              int64_t *out_rowid);
/* Goes on from the entry where the cursor is to the first that fits a path that jumps. END. */
SDB_MUST_USE sdb_status sdb__scan_jump(struct scan_op *s, sdb_slice *key, sdb_slice *value);
/* Moves a loose index scan to the first entry of the next distinct prefix. END. */
SDB_MUST_USE sdb_status sdb__scan_next_distinct(struct scan_op *s, sdb_slice *key,
                                                sdb_slice *value);
/* Moves to the next entry in s->order. s->head has an earlier key, or is empty at first. END. */
SDB_MUST_USE sdb_status sdb__scan_next_in_order(struct scan_op *s, sdb_slice *key,
                                                sdb_slice *value);
/* Opens it for rows with the numbers from `low` to `high`. */
SDB_MUST_USE sdb_status sdb__scan_between(struct scan_op *s, int64_t low, int64_t high);
/* Of one that fetches: the keys of its next rows, up to `most`, unless s->done. */
SDB_MUST_USE sdb_status sdb__scan_numbers(struct scan_op *s, unsigned most,
                                          uint8_t (*keys)[ROW_NUMBER_SIZE], unsigned *out_count);

/* Decodes a record that sdb__record_get has refused into s->at, with its references. */
SDB_MUST_USE sdb_status sdb__scan_take_references(struct scan_op *s, sdb_slice key,
                                                  sdb_slice record);
/* Replaces the blobs of the batch's `sized` columns with their sizes. */
SDB_MUST_USE sdb_status sdb__scan_encode_sizes(struct scan_op *s);
/* Compiles the guards that belong to its columns. A failure is planner->p's. */
struct value_guard;
void sdb__scan_plan_guards(struct planner *planner, struct scan_op *s,
                           const struct value_guard *guards);
/* Resolves the batch's references, except those that can wait until its filters have run. */
SDB_MUST_USE sdb_status sdb__scan_load_for_filters(struct scan_op *s);
/* Resolves the remaining references in the rows that have passed. */
SDB_MUST_USE sdb_status sdb__scan_load_passed(struct scan_op *s, const uint16_t *rows,
                                              unsigned count);

/* Prepares the values of a filled batch for its filters. */
SDB_MUST_USE static inline sdb_status scan_complete_values(struct scan_op *s)
{
    const sdb_status status = s->sized && s->op.count ? sdb__scan_encode_sizes(s) : SDB_OK;

    return status == SDB_OK && s->chunked_keys ? sdb__scan_load_for_filters(s) : status;
}

/* Whether the scan may not need some large value of its table. */
bool sdb__scan_can_skip_values(const struct scan_op *s);
/*
 * Reads the wanted columns of an omitted record into s->at. `key` must not lie in the transaction.
 * SDB_END: the record has to be read whole.
 */
SDB_MUST_USE sdb_status sdb__scan_read_large_row(struct scan_op *s, sdb_slice key);

/* Has other threads go on with it, if they can: s->effort. */
void sdb__scan_share(struct scan_op *s);
struct op *sdb__scan_twin(const struct op *op, struct twin *t);
/* For a twin with a feed, what sdb__scan_begin and sdb__scan_numbers do for others. */
SDB_MUST_USE sdb_status sdb__scan_begin_fed(struct scan_op *s);
SDB_MUST_USE sdb_status sdb__scan_numbers_fed(struct scan_op *s, uint8_t (*keys)[ROW_NUMBER_SIZE],
                                              unsigned *out_count);

#endif
