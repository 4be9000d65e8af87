/* SPDX-License-Identifier: Apache-2.0 */
/* sample_series.c: a table-valued function. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sql/module/sample_modules.h"

enum { VALUE, START, STOP };
enum { HAS_STOP = SERIES_HAS_STOP, HAS_LIMIT = 2, DESCENDS = 4 };

struct series {
    sqlite3_vtab base;
    struct probe *probe;
};

struct series_cursor {
    sqlite3_vtab_cursor base;
    sqlite3_int64 start, stop, value, left;
    int step;
};

const char *probe_events(struct probe *probe)
{
    static char events[sizeof probe->events];

    memcpy(events, probe->events, sizeof events);
    probe->events[0] = '\0';
    return events;
}

static struct probe *probe_of(sqlite3_vtab *vtab)
{
    return ((struct series *)vtab)->probe;
}

static int connect_series(sqlite3 *db, void *context, int argc, const char *const *argv,
                          sqlite3_vtab **out, char **out_error)
{
    const int code =
        sqlite3_declare_vtab(db, "CREATE TABLE x(value INT, start HIDDEN, stop HIDDEN)");
    struct series *series = code == SQLITE_OK ? calloc(1, sizeof *series) : NULL;

    (void)argc, (void)argv, (void)out_error;
    if (!series) return SQLITE_NOMEM;
    series->probe = context;
    series->probe->tables++;
    *out = &series->base;
    return SQLITE_OK;
}

static int disconnect_series(sqlite3_vtab *vtab)
{
    probe_of(vtab)->tables--;
    free(vtab);
    return SQLITE_OK;
}

/* Records the constraints on `value` as "op collation literal", and the columns in use. */
static void record_plan(struct probe *probe, sqlite3_index_info *info)
{
    const int size = sizeof probe->plan;

    (void)sqlite3_snprintf(size, probe->plan, "columns %llu", info->colUsed);
    for (int i = 0; i < info->nConstraint; i++) {
        const int used = (int)strlen(probe->plan), op = info->aConstraint[i].op;
        sqlite3_value *literal;

        if (info->aConstraint[i].iColumn != VALUE || op == SQLITE_INDEX_CONSTRAINT_LIMIT ||
            op == SQLITE_INDEX_CONSTRAINT_OFFSET)
            continue;
        (void)sqlite3_snprintf(size - used, probe->plan + used, ", %d %s %s", op,
                               sqlite3_vtab_collation(info, i),
                               sqlite3_vtab_rhs_value(info, i, &literal) == SQLITE_OK
                                   ? (const char *)sqlite3_value_text(literal) : "?");
    }
}

static int plan_series(sqlite3_vtab *vtab, sqlite3_index_info *info)
{
    int found[] = {-1, -1, -1}, args = 0, others = 0, limit = -1;

    record_plan(probe_of(vtab), info);
    for (int i = 0; i < info->nConstraint; i++) {
        const struct sqlite3_index_constraint *c = &info->aConstraint[i];

        if (c->op == SQLITE_INDEX_CONSTRAINT_LIMIT) limit = i;
        else if (c->op != SQLITE_INDEX_CONSTRAINT_EQ || c->iColumn < START) others++;
        else if (!c->usable) return SQLITE_CONSTRAINT;
        else found[c->iColumn] = i;
    }
    if (found[START] < 0) {
        vtab->zErrMsg = sqlite3_mprintf("series needs a start");
        return SQLITE_ERROR;
    }
    info->orderByConsumed = info->nOrderBy == 1 && info->aOrderBy[0].iColumn == VALUE;
    if (others || (info->nOrderBy && !info->orderByConsumed)) limit = -1;
    info->aConstraintUsage[found[START]] = (struct sqlite3_index_constraint_usage){++args, 1};
    if (found[STOP] >= 0)
        info->aConstraintUsage[found[STOP]] = (struct sqlite3_index_constraint_usage){++args, 1};
    if (limit >= 0) info->aConstraintUsage[limit].argvIndex = ++args;
    info->idxNum = (found[STOP] >= 0 ? HAS_STOP : 0) | (limit >= 0 ? HAS_LIMIT : 0) |
                   (info->orderByConsumed && info->aOrderBy[0].desc ? DESCENDS : 0);
    info->estimatedCost = 10;
    return SQLITE_OK;
}

static int open_series(sqlite3_vtab *vtab, sqlite3_vtab_cursor **out)
{
    *out = sqlite3_malloc(sizeof(struct series_cursor));
    if (*out) memset(*out, 0, sizeof(struct series_cursor));
    probe_of(vtab)->cursors += *out != NULL;
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

static int close_series(sqlite3_vtab_cursor *cursor)
{
    probe_of(cursor->pVtab)->cursors--;
    sqlite3_free(cursor);
    return SQLITE_OK;
}

static int filter_series(sqlite3_vtab_cursor *cursor, int number, const char *text, int argc,
                         sqlite3_value **argv)
{
    struct series_cursor *c = (struct series_cursor *)cursor;
    struct probe *probe = probe_of(cursor->pVtab);

    (void)text;
    c->start = sqlite3_value_int64(argv[0]);
    c->stop = number & HAS_STOP ? sqlite3_value_int64(argv[1]) : LLONG_MAX;
    c->left = number & HAS_LIMIT ? sqlite3_value_int64(argv[argc - 1]) : -1;
    c->step = number & DESCENDS ? -1 : 1;
    c->value = number & DESCENDS ? c->stop : c->start;
    (void)sqlite3_snprintf(sizeof probe->events, probe->events, "step %d limit %lld", c->step,
                           c->left);
    return SQLITE_OK;
}

static int next_series(sqlite3_vtab_cursor *cursor)
{
    struct series_cursor *c = (struct series_cursor *)cursor;

    probe_of(cursor->pVtab)->steps++;
    c->value += c->step;
    c->left--;
    return SQLITE_OK;
}

static int series_has_ended(sqlite3_vtab_cursor *cursor)
{
    const struct series_cursor *c = (struct series_cursor *)cursor;

    return c->value < c->start || c->value > c->stop || !c->left;
}

static int read_series(sqlite3_vtab_cursor *cursor, sqlite3_context *context, int column)
{
    const struct series_cursor *c = (struct series_cursor *)cursor;

    if (c->value == -13) {
        sqlite3_result_error(context, "unlucky", -1);
        return SQLITE_ERROR;
    }
    sqlite3_result_int64(context,
                         column == VALUE ? c->value : column == START ? c->start : c->stop);
    return SQLITE_OK;
}

static int series_rowid(sqlite3_vtab_cursor *cursor, sqlite3_int64 *out)
{
    *out = ((struct series_cursor *)cursor)->value * 10;
    return SQLITE_OK;
}

const sqlite3_module series_module = {
    .xConnect = connect_series, .xBestIndex = plan_series, .xDisconnect = disconnect_series,
    .xOpen = open_series, .xClose = close_series, .xFilter = filter_series, .xNext = next_series,
    .xEof = series_has_ended, .xColumn = read_series, .xRowid = series_rowid};
