/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_table_scan.c: reading an rtree virtual table.
 *
 * There are three paths: a lookup by id, a search of the tree for comparisons on coordinates, and
 * a scan of the rows by id. A comparison becomes a bound on the stored coordinate that holds for
 * exactly the same rows, so SQL does not test it again. MATCH adds a region (sdb/region.h) to the
 * search.
 */
#include <math.h>

#include "engine/base/status.h"
#include "engine/value/record.h"
#include "index/geo/spatial/rtree_region.h"
#include "sql-lite-frontend/models/spatial/rtree_table.h"
#include "sql-lite-frontend/plan/cost.h"

enum table_path { PATH_BY_ID, PATH_BY_BOX, PATH_ALL_ROWS };

struct table_cursor {
    const sdb_allocator *allocator;
    const struct rtree_table *table;
    struct rtree_io io;
    enum table_path path;
    bool is_done, needs_box, needs_payload;
    int64_t id;
    struct rtree_cursor *search;
    struct region_search *in_region; /* NULL: the search has no MATCH */
    const struct method_path *plan;
    sdb_cursor *rows;
    int64_t ids[ROWS];
    int32_t boxes[ROWS * RTREE_COLUMNS_MAX];
};

/* ---- planning ----------------------------------------------------------------------------- */

static bool is_id(int column) { return column == 0 || column == ROWID; }

static bool is_bound(const struct rtree_table *table, const struct method_term *term)
{
    return term->usable && term->column > 0 && term->column <= (int)table->coordinates &&
           (term->op == TERM_EQ || term->op == TERM_LT || term->op == TERM_LE ||
            term->op == TERM_GT || term->op == TERM_GE);
}

static bool is_region(const struct method_term *term)
{
    return term->op == TERM_CALL && term->arg_count == 1 && term->position == 1 &&
           strcmp(term->function, "match") == 0;
}

static sdb_status choose(struct method_path *path, enum table_path choice, double rows, double cost)
{
    static const enum table_path paths[] = {PATH_BY_ID, PATH_BY_BOX, PATH_ALL_ROWS};
    static const char *const descriptions[] = {"id=?", "box", NULL};

    path->verdict = PATH_FOUND;
    path->data = &paths[choice];
    path->description = descriptions[choice];
    path->rows = rows;
    path->cost = cost;
    return SDB_OK;
}

sdb_status sdb__rtree_table_plan(struct instance *instance, struct method_path *path)
{
    enum { SELECTIVITY = 4 };
    const struct rtree_table *table = instance->self;
    double rows = path->table_rows;
    bool has_bound = false;

    for (unsigned i = 0; i < path->term_count; i++) {
        if (!is_region(&path->terms[i]) || path->terms[i].column > (int)table->coordinates)
            continue;
        if (!path->terms[i].usable) {
            path->verdict = PATH_IMPOSSIBLE;
            return SDB_OK;
        }
        path->terms[i].used = path->terms[i].exact = has_bound = true;
        rows /= SELECTIVITY;
    }
    for (unsigned i = 0; i < path->term_count && !has_bound; i++) {
        struct method_term *term = &path->terms[i];

        if (!term->usable || term->op != TERM_EQ || !is_id(term->column)) continue;
        term->used = term->exact = true;
        return choose(path, PATH_BY_ID, 1, SEEK_COST);
    }
    for (unsigned i = 0; i < path->term_count; i++) {
        if (!is_bound(table, &path->terms[i])) continue;
        path->terms[i].used = path->terms[i].exact = has_bound = true;
        rows /= SELECTIVITY;
    }
    if (has_bound) return choose(path, PATH_BY_BOX, rows + 1, RTREE_SEARCH_COST + rows / 2);
    if (path->order_count && path->orders[0].op == TERM_COLUMN && is_id(path->orders[0].column) &&
        !path->orders[0].descending)
        path->sorted = 1;
    return choose(path, PATH_ALL_ROWS, rows, SEEK_COST + rows);
}

/* ---- comparisons -------------------------------------------------------------------------- */

/* The nearest coordinates at or below and at or above a number. They may be out of range. */
struct bracket {
    int64_t below, above;
};

static struct bracket bracket_number(const struct rtree_table *table, const struct value *number)
{
    double low = number->type == VALUE_INT ? (double)number->i : number->r, high = low;

    if (table->is_integer) {
        low = fmax(fmin(low, 0x1p32), -0x1p32);
        return (struct bracket){(int64_t)floor(low), (int64_t)ceil(low)};
    }
    if (number->type == VALUE_INT && fabs(low) >= 0x1p53) { /* the double may be inexact */
        struct value real = value_real(low);
        int order = sdb__value_compare(&real, number, ORDERED_BYTES);

        if (order > 0) low = nextafter(low, -INFINITY);
        if (order < 0) high = nextafter(high, INFINITY);
    }
    return (struct bracket){sdb__rtree_round_down(low), sdb__rtree_round_up(high)};
}

/* Returns false if no row can match. */
static bool add_bound(const struct rtree_table *table, const struct method_term *term,
                      struct rtree_filter *filter)
{
    const struct value *v = term->args[0];
    int64_t low = INT32_MIN, high = INT32_MAX;
    int column = term->column - 1;
    struct bracket nearest;

    if (v->type == VALUE_NULL) return false;
    if (!value_is_number(v)) return term->op == TERM_LT || term->op == TERM_LE;
    nearest = bracket_number(table, v);
    if (term->op == TERM_GE || term->op == TERM_EQ) low = nearest.above;
    if (term->op == TERM_LE || term->op == TERM_EQ) high = nearest.below;
    if (term->op == TERM_GT) low = nearest.below + 1;
    if (term->op == TERM_LT) high = nearest.above - 1;
    if (low > filter->high[column] || high < filter->low[column] || low > high) return false;
    if (low > filter->low[column]) filter->low[column] = (int32_t)low;
    if (high < filter->high[column]) filter->high[column] = (int32_t)high;
    return true;
}

/* ---- regions ------------------------------------------------------------------------------ */

/* NULL if the operand is something else. */
static const sdb_region *region_of(const struct method_term *term)
{
    const struct value *v = term->args[0];
    const sdb_pointer *pointer =
        v->type == VALUE_NULL && v->subtype == SUBTYPE_POINTER ? (const void *)v->data : NULL;

    return pointer && strcmp(pointer->type, SDB_REGION_TYPE) == 0 ? pointer->object : NULL;
}

static sdb_status test_all_regions(void *cursor, sdb_region_box *box)
{
    const struct method_path *path = ((const struct table_cursor *)cursor)->plan;
    const sdb_region_box given = *box;

    box->within = SDB_FULLY_WITHIN;
    box->score = INFINITY;
    for (unsigned i = 0; i < path->term_count && box->within != SDB_NOT_WITHIN; i++) {
        const struct method_term *term = &path->terms[i];
        const sdb_region *region = term->used && term->op == TERM_CALL ? region_of(term) : NULL;
        sdb_region_box answer = given;

        if (!region) continue;
        TRY(region->test(region->context, &answer));
        if (answer.within < box->within) box->within = answer.within;
        box->score = fmin(box->score, answer.score);
    }
    return SDB_OK;
}

/* ---- scanning ----------------------------------------------------------------------------- */

static sdb_status start_search(struct table_cursor *c, const struct method_path *path)
{
    struct rtree_filter filter;
    bool has_region = false;

    sdb__rtree_filter_all(&filter);
    for (unsigned i = 0; i < path->term_count && !c->is_done; i++) {
        const struct method_term *term = &path->terms[i];

        if (!term->used) continue;
        if (term->op != TERM_CALL) c->is_done = !add_bound(c->table, term, &filter);
        else if (region_of(term)) has_region = true;
        else return FAIL(SDB_INVALID, "MATCH on an rtree table needs a geometry function");
    }
    if (c->is_done) return SDB_OK;
    if (!c->search) TRY(sdb__rtree_cursor_new(c->io.tree, &c->search));
    TRY(sdb__rtree_search(c->search, &c->io, &filter));
    if (!has_region) return SDB_OK;
    c->plan = path;
    sdb__region_search_free(c->in_region);
    return sdb__region_search_new(c->search, (sdb_region){sizeof(sdb_region), test_all_regions, c},
                                  &c->in_region);
}

/* Fills c->ids and c->boxes. A region's callback is not run ahead of the row that is wanted. */
static sdb_status continue_search(struct table_cursor *c, unsigned want, unsigned *out_count)
{
    if (!c->in_region)
        return sdb__rtree_next(c->search, want, c->ids,
                               c->needs_box || c->needs_payload ? c->boxes : NULL, out_count);
    TRY(sdb__region_search_next(c->in_region, c->ids, c->boxes));
    *out_count = 1;
    return SDB_OK;
}

static void start_lookup(struct table_cursor *c, const struct method_path *path)
{
    const struct method_term *term = path->terms;
    struct value id;

    while (!term->used) term++;
    id = value_int(sdb__value_integer(term->args[0]));
    c->id = id.i;
    c->is_done = sdb__value_compare(&id, term->args[0], ORDERED_BYTES) != 0;
}

sdb_status sdb__rtree_table_start(struct instance *instance, const struct method_scan *scan,
                                  void **cursor)
{
    const struct rtree_table *table = instance->self;
    struct table_cursor *c = *cursor;

    if (!c) {
        c = *cursor = sdb__mem_alloc(instance->allocator, sizeof *c);
        if (!c) return SDB_NOMEM;
        c->allocator = instance->allocator;
        c->search = NULL;
        c->in_region = NULL;
        c->rows = NULL;
    }
    c->table = table;
    c->io = instance_io(instance, scan->txn, scan->run);
    c->path = *(const enum table_path *)scan->path->data;
    c->is_done = false;
    c->needs_box = memchr(scan->needed + 1, true, table->coordinates) != NULL;
    c->needs_payload = memchr(scan->needed + 1 + table->coordinates, true, table->auxiliaries);
    if (c->path == PATH_BY_BOX) return start_search(c, scan->path);
    if (c->path == PATH_BY_ID) {
        start_lookup(c, scan->path);
        return SDB_OK;
    }
    sdb_cursor_close(c->rows);
    c->rows = NULL;
    return sdb__box_table_scan(&c->io, &c->rows);
}

/* Sets the auxiliary columns of one row of the batch. */
static sdb_status put_payload(const struct table_cursor *c, sdb_slice payload,
                              const struct method_batch *batch, unsigned row)
{
    static const struct value missing[RTREE_TABLE_COLUMNS_MAX];
    struct value *const *columns = batch->columns + 1 + c->table->coordinates;
    struct value *places[RTREE_TABLE_COLUMNS_MAX];
    uint16_t wanted[RTREE_TABLE_COLUMNS_MAX];
    unsigned count = 0;

    for (unsigned i = 0; i < c->table->auxiliaries; i++) {
        if (!columns[i]) continue;
        places[count] = &columns[i][row];
        wanted[count++] = (uint16_t)i;
    }
    if (!count) return SDB_OK;
    if (!sdb__record_get(payload.data, payload.size, wanted, count, missing, places))
        return FAIL(SDB_CORRUPT, "the auxiliary columns of an rtree row are corrupt");
    for (unsigned i = 0; i < count; i++) TRY(sdb__value_keep(batch->texts, places[i]));
    return SDB_OK;
}

static sdb_status add_row(struct table_cursor *c, const struct box_row *row,
                          struct method_batch *batch)
{
    size_t coordinates = c->table->coordinates;

    c->ids[batch->count] = row->id;
    memcpy(c->boxes + batch->count * coordinates, row->box, coordinates * sizeof *row->box);
    if (c->needs_payload) TRY(put_payload(c, row->payload, batch, batch->count));
    batch->count++;
    return SDB_OK;
}

/* Reads the rows of the ids that a search found. One that has been deleted since is skipped. */
static sdb_status read_found_rows(struct table_cursor *c, struct method_batch *batch)
{
    while (!batch->count) {
        unsigned count;

        TRY(continue_search(c, batch->want, &count));
        for (unsigned i = 0; i < count; i++) {
            struct box_row row;
            sdb_status status = sdb__box_table_get(&c->io, c->ids[i], &row);

            if (status == SDB_NOTFOUND) continue;
            TRY(status);
            memcpy(row.box, c->boxes + (size_t)i * c->table->coordinates,
                   c->table->coordinates * sizeof *row.box); /* the box that matched */
            TRY(add_row(c, &row, batch));
        }
    }
    return SDB_OK;
}

/* Fills c->ids, c->boxes and the auxiliary columns. */
static sdb_status read_rows(struct table_cursor *c, struct method_batch *batch)
{
    struct box_row row;
    sdb_status status = SDB_OK;

    if (c->path == PATH_BY_BOX && c->needs_payload) return read_found_rows(c, batch);
    if (c->path == PATH_BY_BOX) return continue_search(c, batch->want, &batch->count);
    if (c->path == PATH_BY_ID) {
        c->is_done = true;
        status = sdb__box_table_get(&c->io, c->id, &row);
        if (status == SDB_OK) return add_row(c, &row, batch);
        return status == SDB_NOTFOUND ? SDB_END : status;
    }
    while (batch->count < batch->want &&
           (status = sdb__box_table_next(&c->io, c->rows, &row)) == SDB_OK)
        TRY(add_row(c, &row, batch));
    return status == SDB_END && batch->count ? SDB_OK : status;
}

sdb_status sdb__rtree_table_next(void *cursor, struct method_batch *batch)
{
    struct table_cursor *c = cursor;
    size_t coordinates = c->table->coordinates;

    if (c->is_done) return SDB_END;
    TRY(read_rows(c, batch));
    if (batch->needs_rowids) memcpy(batch->rowids, c->ids, batch->count * sizeof *c->ids);
    for (unsigned i = 0; batch->columns[0] && i < batch->count; i++)
        batch->columns[0][i] = value_int(c->ids[i]);
    for (size_t k = 0; k < coordinates; k++) {
        struct value *column = batch->columns[1 + k];

        for (size_t i = 0; column && i < batch->count; i++) {
            int32_t v = c->boxes[i * coordinates + k];

            column[i] = c->table->is_integer ? value_int(v) : value_real(rtree_to_float(v));
        }
    }
    return SDB_OK;
}

void sdb__rtree_table_close_cursor(void *cursor)
{
    struct table_cursor *c = cursor;

    sdb__region_search_free(c->in_region);
    sdb__rtree_cursor_free(c->search);
    sdb_cursor_close(c->rows);
    sdb__mem_free(c->allocator, c);
}
