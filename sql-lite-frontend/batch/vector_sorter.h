/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_sorter.h: sorts a stream within the memory budget, for ORDER BY and for windows.
 *
 * Each thread collects rows in a buffer. If all fit, they become one table, which all threads sort.
 * Otherwise a thread sorts its full buffer and writes it to the database file as a run. The result
 * then comes in slices: each is a range of keys, which is read from all runs and sorted in memory
 * again. So rows are never merged one by one. A slice divides a window's partition only if
 * that is too large.
 *
 * Rows that tie stay in the order of the input. Where that is lost, in runs and under a LIMIT, the
 * rows carry their sequence numbers as one more column and term.
 */
#ifndef SDB_SQL_BATCH_VECTOR_SORTER_H
#define SDB_SQL_BATCH_VECTOR_SORTER_H

#include "engine/batch/memory_pool.h"
#include "engine/batch/table_sort.h"
#include "sql-lite-frontend/batch/few_rows.h"
#include "sql-lite-frontend/batch/vector_stream.h"

/* A sequence number is a morsel's number, and then a count of rows in this many bits. */
enum { SEQUENCE_ROW_BITS = 40 };

struct sort_plan {
    struct sort_order order; /* `terms` has one more, for the sequence numbers */
    unsigned width;
    bool has_partitions;     /* of a window: breaks are needed */
    unsigned split_count;    /* slices may end between rows that differ in so many terms; 0: no */
    uint32_t overlap_rows;   /* and then each slice also has so many rows of its neighbours */
    size_t extra_row_bytes;  /* what the user of a slice allocates for each row */
};

struct sorted_rows {
    struct row_table table;
    uint32_t *rows;  /* by position */
    uint8_t *breaks; /* by position: enum sort_break; NULL unless the plan has partitions */
    uint32_t count;  /* of positions */
};

/* Rows of one run that are written together. */
struct run_block {
    struct run_block *next; /* in its run */
    const struct vector_sorter *sorter;
    uint64_t id, bytes;     /* in the file; in memory while they are sorted */
    struct value last[];    /* the terms of its last row, and that row's sequence number */
};

struct sorted_run {
    struct sorted_run *next;
    struct run_block *first;
    struct run_block *block; /* the first that has rows left */
    unsigned row;            /* the first of those */
};

/* What one thread has collected. */
struct sorter_seat {
    struct row_buffer buffer;
    uint64_t rows_read;
    struct sorted_run *runs;
    size_t block_count;
    struct arena arena;        /* the runs */
    struct value *threshold;   /* like `last` above: later rows are not needed. May be NULL */
    struct arena threshold_texts;
    struct vector *vectors;    /* by column, and one more */
    bool *is_read;             /* by column */
    uint16_t kept[VECTOR_ROWS], tied[VECTOR_ROWS];
};

struct vector_sorter {
    const struct sort_plan *plan;
    struct run *run;
    uint64_t most;       /* rows that are wanted; 0: all */
    struct memory_pool pool;
    uint64_t counted;    /* in run->memory */
    uint64_t max_bytes;  /* what it tries to stay within */
    const struct vector_stream *input; /* while it is read */
    struct sorter_seat *seats[STREAM_SEATS_MAX];
    unsigned seat_count;
    struct spill_file *file; /* NULL: it cannot spill */
    sdb_workers *threads;    /* NULL: there are few rows */
    uint64_t rows;           /* that were kept */
    /* After it has spilled: the last block of each slice. */
    const struct run_block **slice_ends;
    size_t slice_count;
    unsigned cut_count;      /* rows of different slices differ in so many leading terms */
    bool is_split;           /* those are more than the terms of the partitions */
    bool needs_pages;        /* they are more than the plan allows: see window/window_pages.h */
    bool keeps_blocks;       /* the slices will be read again */
    struct sorted_rows slice;
};

/*
 * Opens `child`, reads all of it, and closes it. Unless slice_count is then set, `slice` has all
 * rows. The sorter must not move, and needs sdb__vector_sorter_done even after a failure.
 * SDB_END: `few`, which may be NULL, has all rows instead, unsorted and in `arena`.
 */
SDB_MUST_USE sdb_status sdb__vector_sorter_load(struct vector_sorter *sorter,
                                                const struct sort_plan *plan, struct op *child,
                                                uint64_t most, struct few_rows *few,
                                                struct arena *arena);
/* A zeroed sorter is allowed. */
void sdb__vector_sorter_done(struct vector_sorter *sorter);
/* Adds the memory in use to the statement's. No other thread may be using the sorter. */
void sdb__vector_sorter_count(struct vector_sorter *sorter);

/* Sorts the rows of some buffers, which become empty. *out needs sdb__sorted_rows_done. */
SDB_MUST_USE sdb_status sdb__sort_buffers(const struct vector_sorter *sorter,
                                          struct row_buffer *const *buffers, unsigned count,
                                          bool is_numbered, sdb_workers *threads,
                                          struct sorted_rows *out);
void sdb__sorted_rows_done(struct sorted_rows *sorted);
/* Sets `key` to the terms and the sequence number of a position, with their text in `texts`. */
SDB_MUST_USE sdb_status sdb__sorted_key(const struct sort_plan *plan,
                                        const struct sorted_rows *sorted, uint32_t position,
                                        struct arena *texts, struct value *key);
/* Copies positions from `first` to before `end`, which have numbers, into a seat's buffer. */
SDB_MUST_USE sdb_status sdb__sorted_append(const struct sorted_rows *sorted, uint32_t first,
                                           uint32_t end, struct sorter_seat *seat);
/* Sets a vector for each column of the table to `count` positions, from `first` on. */
void sdb__sorted_gather(const struct sorted_rows *sorted, uint32_t first, unsigned count,
                        struct vector_buffer *buffers, struct vector *out);

/* ---- vector_sort_spill.c ------------------------------------------------------------------ */

/* The text of a row, which a block holds once for each row even if a dictionary has it once. */
size_t sdb__sorted_text_bytes(const struct sorted_rows *sorted, uint32_t position);
/* Writes the buffer of a seat as a run. */
SDB_MUST_USE sdb_status sdb__sorter_write_run(struct vector_sorter *sorter, unsigned seat);
/* The bytes to keep in memory instead of `usual`, if the connection has set a small cache. */
uint64_t sdb__sorter_spill_bytes(const struct vector_sorter *sorter, uint64_t usual);
/* Divides the runs into slices. */
SDB_MUST_USE sdb_status sdb__sorter_plan_slices(struct vector_sorter *sorter);
/* Replaces sorter->slice, which may become empty. Slices are read in their order. */
SDB_MUST_USE sdb_status sdb__sorter_read_slice(struct vector_sorter *sorter, size_t number);
/* Starts the last reading, after one with keeps_blocks. */
void sdb__sorter_rewind(struct vector_sorter *sorter);

/* ---- vector_top.c: a sort with a LIMIT ---------------------------------------------------- */

/* Narrows a batch to the rows that may be among the first. It notes the columns that it reads. */
SDB_MUST_USE sdb_status sdb__top_narrow(const struct vector_sorter *sorter,
                                        struct stream_batch *batch, uint64_t first_number);
/* Drops the rows of a seat that are not among its first, and sets its threshold. */
SDB_MUST_USE sdb_status sdb__top_compact(struct vector_sorter *sorter, unsigned seat);
/* Whether the zone map shows that all rows of a morsel are after the seat's threshold. */
bool sdb__top_skips(void *sorter, uint64_t morsel, unsigned seat);
/* Lists the morsels with the most promising first, or sets *out to NULL. */
SDB_MUST_USE sdb_status sdb__top_order_morsels(struct vector_sorter *sorter, uint64_t **out);

#endif
