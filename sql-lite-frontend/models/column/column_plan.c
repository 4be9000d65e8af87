/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_plan.c: chooses the predicates that a scan evaluates itself, and estimates its rows.
 *
 * Estimates come from the zone maps of the last commit, and assume uniform, independent columns.
 */
#include <math.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/models/column/column_method.h"
#include "sql-lite-frontend/plan/cost.h"

#define DEFAULT_EQUAL 0.1   /* selectivities without statistics */
#define DEFAULT_RANGE 0.33

/* An error is left for the scan to report. */
static const struct column_view *recent_view(struct instance *instance)
{
    struct column_instance *self = instance->self;
    const uint64_t commits = 1 + sdb__keyspace_commits(instance->keyspaces[0]);
    sdb_status status;
    sdb_txn *txn;

    if (self->recent_commits == commits) return &self->recent;
    self->recent_commits = commits;
    sdb__column_view_close(&self->recent);
    ASIDE(status = sdb_txn_begin(instance->db, SDB_TXN_READ, &txn));
    if (status != SDB_OK) return &self->recent;
    ASIDE(status = sdb__column_view_open(&self->recent, self->model, txn, 1, INT64_MAX));
    sdb_txn_abort(txn);
    if (status != SDB_OK) sdb__column_view_close(&self->recent);
    return &self->recent;
}

uint64_t sdb__column_estimate(struct instance *instance)
{
    const struct column_instance *self = instance->self;

    return recent_view(instance)->rows + sdb__column_inserted(self->writer);
}

bool sdb__column_statistics(struct instance *instance, int column, struct vector_bounds *out)
{
    const struct column_view *view = recent_view(instance);

    /* Until an ALTER TABLE commits, the view has the old columns. Its row count still holds. */
    if (view->layout.count != instance->column_count) return false;
    return sdb__column_view_statistics(view, column, out);
}

/* The place of a number or a date on an axis; NAN: it has none. */
static double coordinate(const struct value *v)
{
    int64_t days;

    if (v && value_is_number(v)) return sdb__value_double(v);
    return v && v->type == VALUE_TEXT && sdb__vector_date_parse(v->data, v->size, &days)
               ? (double)days : NAN;
}

static double selectivity(struct instance *instance, const struct method_term *term)
{
    struct vector_bounds bounds = {.has_nulls = true};
    const bool is_known = sdb__column_statistics(instance, term->column, &bounds);
    const double equal = is_known ? 1 / (double)bounds.distinct : DEFAULT_EQUAL;
    const double low = coordinate(&bounds.min), range = coordinate(&bounds.max) - low;
    double below;

    switch (term->op) {
    case TERM_EQ: return equal;
    case TERM_NE: return 1 - equal / 2;
    case TERM_IS_NULL: return bounds.has_nulls ? DEFAULT_EQUAL : 0;
    case TERM_NOT_NULL: return bounds.has_nulls ? 1 - DEFAULT_EQUAL : 1;
    default: break;
    }
    below = range > 0 ? (coordinate(term->args[0]) - low) / range : NAN;
    if (isnan(below)) return DEFAULT_RANGE;
    return fmin(fmax(term->op <= TERM_LE ? below : 1 - below, equal), 1);
}

static bool can_push(const struct method_term *term)
{
    if (!term->usable) return false;
    if (term->op == TERM_IS_NULL || term->op == TERM_NOT_NULL) return true;
    return term->op <= TERM_GE && !term->converts_column &&
           (term->collation == ORDERED_BYTES || term->collation == ORDERED_TIMESTAMP);
}

sdb_status sdb__column_plan(struct instance *instance, struct method_path *path)
{
    double scanned = path->table_rows, share = 1;
    const char *description = "COLUMNS";

    for (unsigned i = 0; i < path->term_count; i++) {
        struct method_term *term = &path->terms[i];

        term->used = term->exact = can_push(term);
        if (!term->used) continue;
        if (term->column == ROWID && term->op == TERM_EQ) {
            scanned = 1;
            description = "COLUMNS BY ROWID";
        } else {
            share *= selectivity(instance, term);
            if (scanned > 1) description = "COLUMNS WITH ZONE MAPS";
        }
    }
    path->verdict = PATH_FOUND;
    path->rows = fmax(scanned * share, 1);
    path->cost = SEGMENT_SCAN_COST + path->rows + (share < 1 ? scanned * PREDICATE_COST : 0);
    path->description = description;
    if (path->order_count && path->orders[0].op == TERM_COLUMN && path->orders[0].column == ROWID)
        path->sorted = !path->orders[0].descending;
    return SDB_OK;
}
