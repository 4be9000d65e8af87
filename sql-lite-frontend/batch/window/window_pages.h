/* SPDX-License-Identifier: Apache-2.0 */
/*
 * window_pages.h: windows over partitions that fit neither into memory nor into slices.
 *
 * The sorted rows are written to the database file again, in pages of up to VECTOR_ROWS rows with a
 * block for each column. A call reads them by position, through a cache of a few pages for each
 * column: one for the current row, one for each end of the frame, and so on. The calls are computed
 * one after the other, on one thread, and the results of each become one more column.
 *
 * The state of a frame must be bounded too. min, max, quantiles and aggregates with `merge` keep
 * only the values that they will need first, and read the frame again when those have run out.
 */
#ifndef SDB_SQL_OPS_WINDOW_PAGES_H
#define SDB_SQL_OPS_WINDOW_PAGES_H

#include "sql-lite-frontend/batch/window/vector_window.h"

enum { CACHED_PAGES = 6 };

struct window_page {
    uint32_t first, end;  /* positions */
    bool has_start;       /* a partition begins in it */
    uint64_t blocks[];    /* by column */
};

struct page_cache {
    struct cached_page {
        uint32_t first, end; /* equal: it is free */
        uint64_t last_use;
        struct vector vector;
        struct buffer bytes;
    } slots[CACHED_PAGES];
    struct cached_page *last;
};

/* Its columns are those of the sort, the breaks, and the calls. The sorter owns all its memory. */
struct window_pages {
    struct vector_sorter *sorter;
    unsigned break_column, width;
    struct buffer pages; /* of struct window_page */
    size_t page_count;
    uint32_t rows;
    struct page_cache *caches; /* by column */
    uint64_t uses;
    /* The first failure to read a page. After it, values are NULL and partitions have one row. */
    sdb_status status;
    struct buffer written;
};

static inline struct window_page *window_page_at(const struct window_pages *p, size_t number)
{
    return (void *)(p->pages.data +
                    number * (sizeof(struct window_page) + p->width * sizeof(uint64_t)));
}

/* ---- window_pages.c ----------------------------------------------------------------------- */

/* Writes the slices of a sorter as pages. SDB_LIMIT: there are over ROW_TABLE_ROWS_MAX rows. */
SDB_MUST_USE sdb_status sdb__window_pages_load(struct window_pages *p, struct vector_sorter *sorter,
                                               unsigned call_count);
/* Writes one column of a page, whose values begin at position 0 of the vector. */
SDB_MUST_USE sdb_status sdb__window_pages_write(struct window_pages *p, size_t page,
                                                unsigned column, const struct vector *v);
/* Its text lasts until CACHED_PAGES other pages of the column have been read. */
struct value sdb__window_pages_value(struct window_pages *p, unsigned column, uint32_t position,
                                     uint8_t text[VECTOR_TEXT_MAX]);
/* An enum sort_break. */
uint8_t sdb__window_pages_break(struct window_pages *p, uint32_t position);
/* The first position from `at` on that begins a partition, or else the number of rows. */
uint32_t sdb__window_pages_next_partition(struct window_pages *p, uint32_t at);
/* Frees the cached pages. */
void sdb__window_pages_forget(struct window_pages *p);
/* The columns of the sort and then those of the calls, which must all have been written. */
struct vector_stream sdb__window_pages_stream(struct window_pages *p);

/* ---- window_paged_calls.c ----------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__window_pages_compute(struct window_pages *p,
                                                  const struct window_plan *plan);

/* ---- window_bounded.c, window_quantile.c -------------------------------------------------- */

/* An aggregate over a frame that moves forward. Its memory is in a pool, and is never freed. */
struct bounded_frame {
    const struct window_work *work;
    struct call call;   /* its arena is emptied for each result */
    struct window_args args;
    uint64_t max_bytes; /* for the values that the state keeps */
    uint32_t from, to;  /* the rows that the state covers */
    void *state;
};

struct bounded_aggregate {
    size_t state_size; /* it is zeroed at first */
    /* Makes the state that of no rows. */
    void (*clear)(struct bounded_frame *f);
    /* Moves f->from and f->to forward. `from` is at most f->to. *out lasts until the next call. */
    sdb_status (*move)(struct bounded_frame *f, uint32_t from, uint32_t to, struct value *out);
};

/* For min and max; for functions with `merge`; for median, percentiles and quantiles. */
extern const struct bounded_aggregate sdb__bounded_extreme, sdb__bounded_merge,
    sdb__bounded_quantile;

/* A value, and the position of its row. */
struct frame_entry {
    struct value value;
    uint32_t position;
};

/* Sets f->args to the arguments of a row. SDB_END: the call's FILTER rejects it. */
SDB_MUST_USE sdb_status sdb__bounded_read(struct bounded_frame *f, uint32_t position);

#endif
