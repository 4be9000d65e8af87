/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_scan.c: the cursor of an fts5 table or fulltext index.
 *
 * A ranked scan asks the search for only as many rows as the statement is expected to read, which
 * lets it prune. If the statement reads on, the scan ranks again with a wider window and skips the
 * rows that it has returned. The reader is the same, so they are the same rows.
 */
#include <math.h>
#include <stdlib.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/text/fts_query.h"

enum {
    WINDOW_GROWTH = 8,
    WINDOW_MAX = 16384,        /* beyond this pruning saves little, so all rows are ranked */
    BATCH_TEXT_BYTES = 1 << 22 /* a batch ends once its text is larger */
};

enum row_source {
    SOURCE_NONE,   /* no more rows */
    SOURCE_LOOKUP, /* one rowid */
    SOURCE_ROWS,   /* the content, without a query */
    SOURCE_SEARCH, /* the matches, by rowid or by score */
    SOURCE_SORTED  /* the matches, by a rank function that is not a score */
};

struct sorted_row {
    int64_t rowid;
    struct value rank;
};

struct cursor {
    struct fts_table *table;
    struct method_scan scan;
    enum row_source source;
    struct fts_range range;
    struct buffer descriptor;
    struct fts_match *match; /* NULL if the scan has no text condition */
    bool has_query;
    struct arena arena;      /* of this scan */
    bool needs_text;
    bool *needed;            /* by column of the content */
    struct value *texts;     /* the text columns of the current row */

    struct fts_call rank;        /* FTS_NO_FUNCTION if the rank column is not computed */
    struct text_ranking ranking; /* of `rank`, if it is a score */

    struct fts_rows rows;
    struct fts_search search;
    struct text_search_options options;
    uint64_t position; /* rows taken from the search, or from `sorted` */
    struct sorted_row *sorted;
    size_t sorted_count, sorted_capacity;
    uint64_t sorted_bytes;
};

static const struct fts_plan *plan_of(const struct cursor *c)
{
    return c->scan.path->data;
}

/* ---- rowid bounds ------------------------------------------------------------------------- */

static void empty_range(struct fts_range *range)
{
    range->min = INT64_MAX;
    range->max = INT64_MIN;
}

static void narrow_by_integer(struct fts_range *range, enum term_op op, int64_t bound)
{
    if ((op == TERM_LT && bound == INT64_MIN) || (op == TERM_GT && bound == INT64_MAX)) {
        empty_range(range);
        return;
    }
    bound += (op == TERM_GT) - (op == TERM_LT);
    if (op != TERM_GT && op != TERM_GE && bound < range->max) range->max = bound;
    if (op != TERM_LT && op != TERM_LE && bound > range->min) range->min = bound;
}

/* Applies `rowid op bound`, exactly as SQL compares. */
static void narrow(struct fts_range *range, enum term_op op, const struct value *bound)
{
    const bool is_upper = op == TERM_LT || op == TERM_LE, is_lower = op == TERM_GT || op == TERM_GE;

    if (bound->type == VALUE_INT) {
        narrow_by_integer(range, op, bound->i);
    } else if (bound->type == VALUE_NULL) {
        empty_range(range);
    } else if (value_is_bytes(bound) || bound->r >= 0x1p63) {
        if (!is_upper) empty_range(range);
    } else if (bound->r < -0x1p63) {
        if (!is_lower) empty_range(range);
    } else if (floor(bound->r) == bound->r) {
        narrow_by_integer(range, op, (int64_t)bound->r);
    } else {
        if (!is_lower) narrow_by_integer(range, TERM_LE, (int64_t)floor(bound->r));
        if (!is_upper) narrow_by_integer(range, TERM_GT, (int64_t)floor(bound->r));
    }
}

/* ---- starting ----------------------------------------------------------------------------- */

/* Sets the range and the descriptor. *out_rank is the operand of `rank MATCH`, or NULL. */
static sdb_status read_terms(struct cursor *c, const struct value **out_rank)
{
    const struct method_path *path = c->scan.path;

    c->range = FTS_ALL_ROWS;
    c->range.descending = plan_of(c)->order == FTS_BY_ROWID_DESC;
    c->descriptor.size = 0;
    *out_rank = NULL;
    for (unsigned i = 0; i < path->term_count; i++)
        if (plan_of(c)->roles[i] == FTS_ROLE_LANGUAGE)
            TRY(sdb__fts_describe(c->table, &c->descriptor, FTS_LANGUAGE, 0,
                                  path->terms[i].args[0]));
    for (unsigned i = 0; i < path->term_count; i++) {
        const struct method_term *term = &path->terms[i];
        const enum fts_role role = plan_of(c)->roles[i];
        const enum fts_condition condition =
            role == FTS_ROLE_LIKE ? FTS_LIKE : role == FTS_ROLE_GLOB ? FTS_GLOB : FTS_MATCH;

        if (role == FTS_ROLE_ROWID)
            narrow(&c->range, term->op, term->args[0]);
        else if (role == FTS_ROLE_RANK)
            *out_rank = term->args[0];
        else if (role != FTS_ROLE_NONE && role != FTS_ROLE_LANGUAGE)
            TRY(sdb__fts_describe(c->table, &c->descriptor, condition, term->column,
                                  term->args[0]));
    }
    return SDB_OK;
}

static sdb_status make_ranking(struct cursor *c, const struct fts_call *call,
                               struct text_ranking *out)
{
    double *weights = sdb__arena_alloc(&c->arena, c->table->config.column_count * sizeof(double));

    if (!weights) return SDB_NOMEM;
    *out = sdb__fts_ranking(c->table, call, weights);
    return SDB_OK;
}

static sdb_status set_rank(struct cursor *c, const struct value *operand)
{
    const bool is_read = c->scan.needed[c->table->rank_column] || plan_of(c)->order == FTS_BY_RANK;
    struct fts_rank rank;

    if (operand || is_read) TRY(sdb__fts_rank_of(c->table, c->scan.txn, operand, &c->arena, &rank));
    if (!is_read) return SDB_OK;
    TRY(sdb__fts_rank_call(c->table, &rank, &c->arena, &c->rank));
    return fts_is_score(c->rank.function) ? make_ranking(c, &c->rank, &c->ranking) : SDB_OK;
}

static int compare_sorted(const void *a, const void *b)
{
    const struct sorted_row *x = a, *y = b;
    const int order = sdb__value_compare(&x->rank, &y->rank, ORDERED_BYTES);

    return order ? order : (x->rowid > y->rowid) - (x->rowid < y->rowid);
}

/* Evaluates the rank function for every match of the open search, and sorts. */
static sdb_status sort_matches(struct cursor *c)
{
    struct sorted_row row;
    sdb_status status;

    while ((status = sdb__text_search_next(c->search.cursor, &row.rowid)) == SDB_OK) {
        TRY(sdb__fts_evaluate(c->match, &c->rank, row.rowid, &c->arena, &row.rank));
        TRY(sdb__mem_reserve(c->arena.allocator, &c->sorted, &c->sorted_capacity,
                             c->sorted_count + 1, sizeof row));
        c->sorted[c->sorted_count++] = row;
        TRY(sdb__run_hold(c->scan.run, &c->sorted_bytes,
                          c->arena.used_bytes + c->sorted_capacity * sizeof row));
        TRY(run_check(c->scan.run));
    }
    if (status != SDB_END) return status;
    if (c->sorted_count) qsort(c->sorted, c->sorted_count, sizeof row, compare_sorted);
    c->source = SOURCE_SORTED;
    return SDB_OK;
}

static sdb_status start_search(struct cursor *c)
{
    const enum fts_order order = plan_of(c)->order;
    const bool sorts = order == FTS_BY_RANK && !fts_is_score(c->rank.function);
    struct text_search_options *options = &c->options;

    *options = TEXT_SEARCH_OPTIONS_INIT;
    options->min_rowid = c->range.min;
    options->max_rowid = c->range.max;
    options->order = c->range.descending ? TEXT_ORDER_ROWID_DESC : TEXT_ORDER_ROWID;
    if (fts_is_score(c->rank.function)) options->ranking = c->ranking;
    if (order == FTS_BY_CALL) {
        const struct method_term *term = c->scan.path->orders;
        const struct fts_call call =
            sdb__fts_call_named(c->table, term->function, term->args, term->arg_count);

        TRY(make_ranking(c, &call, &options->ranking));
    }
    if (order == FTS_BY_CALL || (order == FTS_BY_RANK && !sorts)) {
        options->order = TEXT_ORDER_RANK;
        options->limit = c->scan.limit ? c->scan.limit : c->scan.expected;
    }
    TRY(sdb__fts_search_open(&c->search, c->match, *options));
    if (sorts) return sort_matches(c);
    c->source = SOURCE_SEARCH;
    return SDB_OK;
}

/* Ends a scan. The match stays: the next scan, as in a join, often has the same query. */
static void stop(struct cursor *c)
{
    sdb__fts_rows_close(&c->rows);
    sdb__fts_search_close(&c->search);
    if (c->sorted_bytes) ASIDE(sdb__run_hold(c->scan.run, &c->sorted_bytes, 0));
    sdb__arena_reset(&c->arena);
    c->source = SOURCE_NONE;
    c->position = c->sorted_count = 0;
    c->rank.function = FTS_NO_FUNCTION;
}

sdb_status sdb__fts_start(struct instance *instance, const struct method_scan *scan, void **cursor)
{
    struct fts_table *table = instance->self;
    const unsigned column_count = table->config.column_count;
    const struct value *rank;
    struct cursor *c;

    TRY(sdb__fts_check_recursion(table));
    if (!*cursor) *cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    c = *cursor;
    if (!c) return SDB_NOMEM;
    c->table = table;
    c->arena.allocator = instance->allocator;
    stop(c);
    c->scan = *scan;
    c->texts = sdb__arena_alloc(&c->arena, (column_count + 1) * sizeof *c->texts);
    c->needed = sdb__arena_alloc(&c->arena, column_count + 1);
    if (!c->texts || !c->needed) return SDB_NOMEM;
    memcpy(c->needed, scan->needed, column_count);
    c->needed[column_count] = true; /* the language */
    c->needs_text = false;
    for (unsigned i = 0; i < column_count; i++) c->needs_text |= scan->needed[i];
    TRY(read_terms(c, &rank));
    if (c->descriptor.size)
        TRY(sdb__fts_match_acquire(table, scan->run,
                                   (sdb_slice){c->descriptor.data, c->descriptor.size}, true,
                                   &c->match));
    c->has_query = c->match && c->match->query;
    if (c->has_query && !table->config.fts3_version) TRY(set_rank(c, rank));
    if (c->range.min >= c->range.max) {
        if (c->range.min == c->range.max) c->source = SOURCE_LOOKUP;
        return SDB_OK;
    }
    if (c->has_query) return start_search(c);
    TRY(sdb__fts_rows_open(&c->rows, table, scan->run, c->range));
    c->source = SOURCE_ROWS;
    return SDB_OK;
}

void sdb__fts_close_cursor(void *cursor)
{
    struct cursor *c = cursor;
    const sdb_allocator *allocator = c->arena.allocator;

    stop(c);
    sdb__fts_match_release(c->match);
    sdb__buffer_done(allocator, &c->descriptor);
    sdb__arena_done(&c->arena);
    sdb__mem_free(allocator, c->sorted);
    sdb__mem_free(allocator, c);
}

/* ---- reading ------------------------------------------------------------------------------ */

/* Whether the ranked search has returned its whole window, and there may be more rows. */
static bool is_window_used_up(const struct cursor *c)
{
    return c->source == SOURCE_SEARCH && c->options.limit && c->position == c->options.limit;
}

static sdb_status widen(struct cursor *c)
{
    const uint64_t window = c->options.limit;
    int64_t rowid;

    c->options.limit = window <= WINDOW_MAX / WINDOW_GROWTH ? window * WINDOW_GROWTH : 0;
    TRY(sdb__fts_search_open(&c->search, c->match, c->options));
    for (uint64_t i = 0; i < window && !MUTANT(fts_widening_repeats_rows); i++)
        TRY(sdb__text_search_next(c->search.cursor, &rowid));
    return SDB_OK;
}

static sdb_status next_match(struct cursor *c, int64_t *out_rowid)
{
    bool is_found;

    if (c->source == SOURCE_SEARCH) {
        if (is_window_used_up(c)) TRY(widen(c));
        c->position++;
        return sdb__text_search_next(c->search.cursor, out_rowid);
    }
    if (c->source == SOURCE_SORTED) {
        if (c->position == c->sorted_count) return SDB_END;
        *out_rowid = c->sorted[c->position++].rowid;
        return SDB_OK;
    }
    if (c->position++) return SDB_END;
    *out_rowid = c->range.min;
    TRY(sdb__fts_match_find(c->match, *out_rowid, &is_found));
    return is_found ? SDB_OK : SDB_END;
}

/* The row with a given rowid, without a query. */
static sdb_status look_up(struct cursor *c, int64_t rowid, const struct fts_row *row)
{
    struct fts_table *table = c->table;
    bool is_found = true;
    sdb_status status;

    if (c->position++) return SDB_END;
    if (table->config.content == FTS_CONTENT_NONE)
        TRY(sdb__fts_row_exists(table, c->scan.txn, rowid, &is_found));
    status = is_found ? sdb__fts_content_get(table, c->scan.run, rowid, row) : SDB_NOTFOUND;
    return status == SDB_NOTFOUND ? SDB_END : status;
}

static sdb_status next_row(struct cursor *c, int64_t *out_rowid, const struct fts_row *row)
{
    if (c->source == SOURCE_ROWS) return sdb__fts_rows_next(&c->rows, out_rowid, row);
    if (!c->has_query) {
        *out_rowid = c->range.min;
        return look_up(c, *out_rowid, row);
    }
    for (;;) {
        sdb_status status;

        TRY(next_match(c, out_rowid));
        if (!c->needs_text) return SDB_OK;
        status = sdb__fts_content_get(c->table, c->scan.run, *out_rowid, row);
        if (status != SDB_NOTFOUND) return status;
        if (fts_may_lack_rows(c->table)) {
            for (unsigned i = 0; i < c->table->config.column_count; i++) c->texts[i] = value_null();
            return SDB_OK;
        }
        if (!fts_is_stale(c->match)) return sdb__fts_content_missing(c->table, *out_rowid);
    }
}

static sdb_status get_rank(struct cursor *c, int64_t rowid, struct arena *arena, struct value *out)
{
    double score;

    *out = c->table->config.fts3_version ? value_int(rowid) : value_null();
    if (c->rank.function == FTS_NO_FUNCTION) return SDB_OK;
    if (c->source == SOURCE_SORTED) {
        *out = c->sorted[c->position - 1].rank;
        return sdb__value_keep(arena, out);
    }
    if (c->source != SOURCE_SEARCH || !fts_is_score(c->rank.function))
        return sdb__fts_evaluate(c->match, &c->rank, rowid, arena, out);
    TRY(sdb__text_search_score(c->search.cursor,
                               plan_of(c)->order == FTS_BY_CALL ? &c->ranking : NULL, &score));
    *out = value_real(-score);
    return SDB_OK;
}

static sdb_status add_row(struct cursor *c, struct method_batch *batch)
{
    const struct fts_table *table = c->table;
    const struct fts_row row = {c->texts, c->needed, batch->texts, false};
    const int text_count = (int)table->config.column_count;
    struct value *const *columns = batch->columns;
    const unsigned at = batch->count;

    TRY(next_row(c, &batch->rowids[at], &row));
    for (int i = 0; c->needs_text && i < text_count; i++)
        if (columns[i]) columns[i][at] = c->texts[i];
    for (int i = text_count; i < table->rank_column; i++)
        if (columns[i])
            TRY(sdb__fts_query_value(table, &c->descriptor, batch->rowids[at], batch->texts,
                                     &columns[i][at]));
    if (table->config.language && columns[fts_language_column(table)])
        columns[fts_language_column(table)][at] =
            value_int(c->has_query ? c->match->language : fts_language_of(&c->texts[text_count]));
    if (columns[table->rank_column])
        TRY(get_rank(c, batch->rowids[at], batch->texts, &columns[table->rank_column][at]));
    batch->count++;
    return SDB_OK;
}

sdb_status sdb__fts_next(void *cursor, struct method_batch *batch)
{
    struct cursor *c = cursor;

    while (c->source != SOURCE_NONE && batch->count < batch->want) {
        sdb_status status;

        if (batch->count && (is_window_used_up(c) || batch->texts->used_bytes > BATCH_TEXT_BYTES))
            break;
        status = add_row(c, batch);
        if (status != SDB_OK) c->source = SOURCE_NONE;
        if (status != SDB_OK && status != SDB_END) return status;
    }
    return batch->count ? SDB_OK : SDB_END;
}
