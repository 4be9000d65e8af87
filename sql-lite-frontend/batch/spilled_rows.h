/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spilled_rows.h: joins whose relations exceed the memory budget (a Grace hash join).
 *
 * A relation that outgrows the budget while it is loaded is spilled instead. If it drives the join,
 * it is read back in its own order. Otherwise its step divides the pipeline in two. The first part
 * writes its rows to partitions by the hash of the step's key, and the relation is partitioned in
 * the same way. Each morsel of the second part is one partition: a worker loads the relation's rows
 * into a table of its own, and probes that with the other rows.
 *
 * A partition that is still too large, because of a frequent key or because the join has no key, is
 * loaded in chunks. Each chunk is probed with all rows, and a bit for each row records its matches.
 *
 * Source: Kitsuregawa et al., Application of Hash to Data Base Machine and Its Architecture, 1983.
 */
#ifndef SDB_SQL_BATCH_SPILLED_ROWS_H
#define SDB_SQL_BATCH_SPILLED_ROWS_H

#include "sql-lite-frontend/batch/execution.h"
#include "sql-lite-frontend/batch/row_partitions.h"

/* A relation, a chunk, and a thread's partitions may always take this much memory. */
enum { JOIN_BYTES_MIN = 256 << 10 };

/* What one worker has added. */
struct spilled_seat {
    struct row_partitions *partitions;
    uint64_t rows;
    uint64_t key_classes; /* of the keys, as a set of bits */
    bool has_null_key;
    uint32_t hashes[VECTOR_ROWS];
    struct vector vectors[]; /* room for the columns of a batch */
};

/* The stored columns of some relations, in PARTITION_COUNT partitions. */
struct spilled_rows {
    struct spilled_rows *next; /* of its execution */
    struct memory_pool pool;
    struct spill_file *file;   /* NULL: it has been freed */
    uint64_t max_bytes;        /* in memory, for all seats */
    uint64_t relations;
    unsigned offsets[RELATIONS_MAX]; /* by relation: its first column */
    unsigned width;                  /* including a last column of join keys, if it has one */
    struct spilled_seat *seats[WORKERS_MAX];
    /* Set by sdb__spilled_finish. */
    unsigned seat_count;
    uint64_t rows;
    uint8_t key_class; /* enum key_class */
    bool has_null_key; /* such a row was left out */
};

/* Reads one partition: the blocks of all seats, by rising rank. */
struct spilled_cursor {
    const struct spilled_rows *rows;
    struct partition_cursor *seats, *current;
    struct vector_buffer *buffers;
    struct vector *vectors; /* of the current block */
    unsigned count;         /* its rows */
};

/* A worker's scan of spilled rows. */
struct spilled_scan {
    struct spilled_cursor probe, build;
    uint64_t first_row; /* of the current batch, in its partition */
    /* The chunk of the spilled step, if the pipeline begins with one. */
    struct memory_pool pool;
    struct vector_table table;
    struct build_side side;
    bool is_first_chunk, is_last_chunk;
    struct buffer matched; /* a bit for each probing row of the partition */
};

/* ---- spilled_rows.c ----------------------------------------------------------------------- */

/* On the connection's thread. The execution frees it, unless sdb__spilled_free has. */
SDB_MUST_USE sdb_status sdb__spilled_new(struct execution *e, uint64_t relations, bool has_keys,
                                         struct spilled_rows **out);
/* No scan of it may be open. It may be NULL, or be freed already. */
void sdb__spilled_free(struct spilled_rows *rows);
/* The seat of a worker, for that worker's thread. NULL: there is no memory. */
struct spilled_seat *sdb__spilled_seat(struct spilled_rows *rows, const struct worker *w);
/* Ends the input. */
SDB_MUST_USE sdb_status sdb__spilled_finish(struct spilled_rows *rows);

/* These are sdb__vector_begin_scan and so on, for a pipeline that reads spilled rows. */
SDB_MUST_USE sdb_status sdb__spilled_begin_scan(struct worker *w);
void sdb__spilled_end_scan(struct worker *w);
SDB_MUST_USE sdb_status sdb__spilled_seek(struct worker *w);
SDB_MUST_USE sdb_status sdb__spilled_next(struct worker *w);

static inline bool spilled_has_chunks(const struct spilled_scan *scan)
{
    return !scan->is_first_chunk || !scan->is_last_chunk;
}

/*
 * Takes the matches of some scanned rows in the current chunk, and changes them so that the step
 * returns each row once: a semi or ASOF join at its first match, the others at the last chunk if
 * unmatched.
 */
void sdb__spilled_merge_matches(struct worker *w, struct selection s, uint8_t *is_matched);
/* For an ASOF join: the rows of `s` that no earlier chunk has matched. They go to `room`. */
struct selection sdb__spilled_unmatched(const struct worker *w, struct selection s, uint16_t *room);

/* ---- vector_join_spill.c ------------------------------------------------------------------ */

/* Reads a relation into input->table, or into input->spilled if it does not fit. */
SDB_MUST_USE sdb_status sdb__vector_load(struct execution *e, unsigned relation);
/* Runs e->main up to its last spilled step, and makes the rest e->main. */
SDB_MUST_USE sdb_status sdb__vector_partition_joins(struct execution *e);
/* Frees all spilled rows. No pipeline may be open. */
void sdb__vector_end_spills(struct execution *e);

#endif
