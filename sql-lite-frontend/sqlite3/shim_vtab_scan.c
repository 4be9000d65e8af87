/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_vtab_scan.c: xBestIndex and the cursors of a program's virtual tables.
 *
 * xBestIndex sees the terms of an sdb_scan_plan that SQLite would offer. A LIMIT constraint
 * includes the rows of OFFSET, which is never offered, so a module that honors either is correct.
 */
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim_vtab.h"

/* What SQLite presets. */
#define DEFAULT_COST 5e98
enum { DEFAULT_ROWS = 25, LAST_COLUMN_BIT = 63 };

/* ---- xBestIndex --------------------------------------------------------------------------- */

struct constraint_origin {
    sdb_term *term;
    unsigned char *wants_list; /* NULL: it is not IN */
    sqlite3_value operand;
};

struct request {
    sqlite3_index_info info; /* first, so that the sqlite3_vtab_* functions find the rest */
    struct constraint_origin *origins;
    int count; /* of constraints; the module could overwrite info.nConstraint */
};

static const struct constraint_origin *origin_of(const sqlite3_index_info *info, int constraint)
{
    const struct request *r = (const struct request *)info;

    return constraint >= 0 && constraint < r->count ? &r->origins[constraint] : NULL;
}

const char *sqlite3_vtab_collation(sqlite3_index_info *info, int constraint)
{
    const struct constraint_origin *origin = origin_of(info, constraint);

    return origin ? origin->term->collation : NULL;
}

int sqlite3_vtab_rhs_value(sqlite3_index_info *info, int constraint, sqlite3_value **out)
{
    const struct constraint_origin *origin = origin_of(info, constraint);

    *out = NULL;
    if (!origin) return SQLITE_MISUSE;
    if (!origin->term->is_literal) return SQLITE_NOTFOUND;
    *out = &((struct request *)info)->origins[constraint].operand;
    return SQLITE_OK;
}

/* An order is always wanted in full. */
int sqlite3_vtab_distinct(sqlite3_index_info *info)
{
    (void)info;
    return 0;
}

int sqlite3_vtab_in(sqlite3_index_info *info, int constraint, int handle)
{
    const struct constraint_origin *origin = origin_of(info, constraint);

    if (!origin || !origin->wants_list) return 0;
    if (handle >= 0) *origin->wants_list = handle != 0;
    return 1;
}

/* Reads the first value of a list that xFilter got, or the one after the last that was read. */
static int read_list(sqlite3_value *list, bool is_first, sqlite3_value **out)
{
    sdb_call *values = list && list->call ? sdb_arg_list(list->call, list->arg) : NULL;
    unsigned at;

    *out = NULL;
    if (!values) return SQLITE_MISUSE;
    at = is_first || !list->item ? 0 : list->item->arg + 1;
    if (at >= sdb_call_args(values)) return SQLITE_DONE;
    if (!list->item) list->item = shim_new(sizeof *list->item);
    if (!list->item) return SQLITE_NOMEM;
    shim_value_done(list->item);
    *list->item = (sqlite3_value){.call = values, .arg = at};
    *out = list->item;
    return SQLITE_OK;
}

int sqlite3_vtab_in_first(sqlite3_value *list, sqlite3_value **out)
{
    return read_list(list, true, out);
}

int sqlite3_vtab_in_next(sqlite3_value *list, sqlite3_value **out)
{
    return read_list(list, false, out);
}

/* Returns SQLite's operator for a term, 0 if it has none, or -1 if there is no memory. */
static int operator_of(struct shim_vtab *table, const sdb_term *term)
{
    static const int ops[] = {
        [SDB_TERM_EQ] = SQLITE_INDEX_CONSTRAINT_EQ, [SDB_TERM_NE] = SQLITE_INDEX_CONSTRAINT_NE,
        [SDB_TERM_LT] = SQLITE_INDEX_CONSTRAINT_LT, [SDB_TERM_LE] = SQLITE_INDEX_CONSTRAINT_LE,
        [SDB_TERM_GT] = SQLITE_INDEX_CONSTRAINT_GT, [SDB_TERM_GE] = SQLITE_INDEX_CONSTRAINT_GE,
        [SDB_TERM_IS] = SQLITE_INDEX_CONSTRAINT_IS,
        [SDB_TERM_IS_NOT] = SQLITE_INDEX_CONSTRAINT_ISNOT,
        [SDB_TERM_IS_NULL] = SQLITE_INDEX_CONSTRAINT_ISNULL,
        [SDB_TERM_NOT_NULL] = SQLITE_INDEX_CONSTRAINT_ISNOTNULL,
        [SDB_TERM_LIMIT] = SQLITE_INDEX_CONSTRAINT_LIMIT};
    static const char *const infix[] = {"match", "like", "glob", "regexp"};
    const struct shim_overload *overload;

    if (term->op != SDB_TERM_CALL) return ops[term->op];
    for (int i = 0; i < (int)(sizeof infix / sizeof *infix); i++)
        if (strcmp(term->function, infix[i]) == 0) return SQLITE_INDEX_CONSTRAINT_MATCH + i;
    overload = shim_vtab_overload(table, term->function, 2);
    if (!overload) return -1;
    return overload->result >= SQLITE_INDEX_CONSTRAINT_FUNCTION ? overload->result : 0;
}

static sdb_status add_constraints(struct request *r, struct shim_vtab *table, sdb_call *call,
                                  const sdb_scan_plan *plan)
{
    for (unsigned i = 0; i < plan->term_count; i++) {
        sdb_term *term = &plan->terms[i];
        const int op = operator_of(table, term);

        if (op < 0) return SDB_NOMEM;
        if (op == 0 || (term->op == SDB_TERM_LIMIT && (unsigned)r->count != i)) continue;
        r->origins[r->count] = (struct constraint_origin){
            term, plan->is_list[i] ? &plan->wants_list[i] : NULL, {.call = call, .arg = i}};
        r->info.aConstraint[r->count++] = (struct sqlite3_index_constraint){
            .iColumn = term->column, .op = (unsigned char)op, .usable = term->usable != 0};
    }
    r->info.nConstraint = r->count;
    return SDB_OK;
}

static sdb_status init_request(struct request *r, struct shim_vtab *table, sdb_call *call,
                               const sdb_scan_plan *plan)
{
    const size_t terms = (size_t)plan->term_count + 1;
    sqlite3_index_info *info = &r->info;

    *r = (struct request){.info = {.estimatedCost = DEFAULT_COST, .estimatedRows = DEFAULT_ROWS,
                                   .nOrderBy = (int)plan->order_count}};
    r->origins = shim_new(terms * sizeof *r->origins);
    info->aConstraint = shim_new(terms * sizeof *info->aConstraint);
    info->aConstraintUsage = shim_new(terms * sizeof *info->aConstraintUsage);
    info->aOrderBy = shim_new((plan->order_count + 1) * sizeof *info->aOrderBy);
    if (!r->origins || !info->aConstraint || !info->aConstraintUsage || !info->aOrderBy)
        return SDB_NOMEM;
    for (unsigned i = 0; i < plan->order_count; i++)
        info->aOrderBy[i] = (struct sqlite3_index_orderby){plan->orders[i].column,
                                                           plan->orders[i].descending != 0};
    for (unsigned i = 0; i < plan->column_count; i++)
        if (plan->needed[i]) info->colUsed |= 1ULL << (i < LAST_COLUMN_BIT ? i : LAST_COLUMN_BIT);
    return add_constraints(r, table, call, plan);
}

static void free_request(struct request *r)
{
    for (int i = 0; i < r->count; i++) shim_value_done(&r->origins[i].operand);
    free(r->origins);
    free(r->info.aConstraint);
    free(r->info.aConstraintUsage);
    free(r->info.aOrderBy);
    if (r->info.needToFreeIdxStr) sqlite3_free(r->info.idxStr);
}

static sdb_status take_answer(const struct request *r, struct shim_vtab *table, sdb_scan_plan *plan)
{
    const sqlite3_index_info *info = &r->info;

    for (int i = 0; i < r->count; i++) {
        const struct sqlite3_index_constraint_usage *usage = &info->aConstraintUsage[i];

        r->origins[i].term->arg = usage->argvIndex > 0 ? (unsigned)usage->argvIndex : 0;
        r->origins[i].term->exact = usage->omit;
    }
    plan->sorted = info->orderByConsumed;
    plan->cost = info->estimatedCost;
    plan->rows = info->idxFlags & SQLITE_INDEX_SCAN_UNIQUE ? 1 : (double)info->estimatedRows;
    plan->number = info->idxNum;
    if (!info->idxStr) return SDB_OK;
    /* SQLite passes the pointer on, so modules such as GDAL's allocate binary data for it. */
    if (info->needToFreeIdxStr) plan->text_size = (size_t)sqlite3_msize(info->idxStr);
    plan->text = shim_keep(&table->plan_text, info->idxStr,
                           plan->text_size ? plan->text_size : strlen(info->idxStr));
    return plan->text ? SDB_OK : SDB_NOMEM;
}

static sdb_status plan_scan(void *self, sdb_call *call, sdb_scan_plan *plan)
{
    struct shim_vtab *table = self;
    struct request r;
    sdb_status status = init_request(&r, table, call, plan);

    if (status == SDB_OK) {
        int code;

        shim_vtab_enter(table);
        code = table->methods->xBestIndex(table->vtab, &r.info);
        plan->impossible = code == SQLITE_CONSTRAINT;
        if (code != SQLITE_OK && code != SQLITE_NOMEM)
            code = plan->impossible ? SQLITE_OK : SQLITE_ERROR; /* as SQLite reports it */
        status = shim_vtab_result(table, code);
    }
    if (status == SDB_OK && !plan->impossible) status = take_answer(&r, table, plan);
    free_request(&r);
    return status;
}

/* ---- cursors ------------------------------------------------------------------------------ */

struct shim_cursor {
    const struct shim_vtab *table;
    sqlite3_vtab_cursor *cursor;
    bool is_before_first; /* xFilter has already moved to the first row */
    /* Of xFilter. Modules keep pointers to their text, which SQLite does not free either. */
    struct shim_args args;
};

static sdb_status open_cursor(const struct shim_vtab *table, void **out)
{
    struct shim_cursor *c = shim_new(sizeof *c);
    sdb_status status;

    if (!c) return SDB_NOMEM;
    c->table = table;
    shim_vtab_enter(table);
    status = shim_vtab_result(table, table->methods->xOpen(table->vtab, &c->cursor));
    if (status != SDB_OK) {
        free(c);
        return status;
    }
    c->cursor->pVtab = table->vtab;
    *out = c;
    return SDB_OK;
}

static sdb_status start_scan(void *self, sdb_call *call, int number, const char *text,
                             void **cursor)
{
    const struct shim_vtab *table = self;
    sdb_status status = *cursor ? SDB_OK : open_cursor(table, cursor);
    struct shim_cursor *c = *cursor;

    if (status != SDB_OK) return status;
    shim_args_done(&c->args);
    status = shim_args_init(&c->args, call);
    if (status != SDB_OK) return status;
    c->is_before_first = true;
    shim_vtab_enter(table);
    return shim_vtab_result(table, table->methods->xFilter(c->cursor, number, text,
                                                           (int)c->args.count, c->args.pointers));
}

static sdb_status next_row(void *cursor)
{
    struct shim_cursor *c = cursor;
    const sqlite3_module *methods = c->table->methods;
    sdb_status status;
    bool at_end;
    int code;

    shim_vtab_enter(c->table);
    code = c->is_before_first ? SQLITE_OK : methods->xNext(c->cursor);
    at_end = code == SQLITE_OK && methods->xEof(c->cursor);
    status = shim_vtab_result(c->table, code);
    c->is_before_first = false;
    return at_end ? SDB_END : status;
}

static sdb_status read_column(void *cursor, sdb_call *call, unsigned column)
{
    const struct shim_cursor *c = cursor;
    const struct shim_vtab *table = c->table;
    struct sqlite3_context context = {.call = call, .db = table->db};
    int code;

    shim_vtab_enter(table);
    code = table->methods->xColumn(c->cursor, &context, (int)column);
    if (context.status == SDB_OK) return shim_vtab_result(table, code);
    (void)shim_vtab_result(table, SQLITE_OK); /* the message of sqlite3_result_error wins */
    return code == SQLITE_OK ? context.status : shim_fail_callback(code, sdb_errmsg());
}

static sdb_status read_rowid(void *cursor, int64_t *out_rowid)
{
    const struct shim_cursor *c = cursor;
    sqlite3_int64 rowid = 0;
    int code;

    shim_vtab_enter(c->table);
    code = c->table->methods->xRowid(c->cursor, &rowid);
    *out_rowid = rowid;
    return shim_vtab_result(c->table, code);
}

static void close_cursor(void *cursor)
{
    struct shim_cursor *c = cursor;

    shim_vtab_enter(c->table);
    (void)c->table->methods->xClose(c->cursor);
    (void)shim_vtab_result(c->table, SQLITE_OK);
    shim_args_done(&c->args);
    free(c);
}

void shim_vtab_fill_scan(sdb_module *out)
{
    out->plan = plan_scan;
    out->start = start_scan;
    out->next = next_row;
    out->column = read_column;
    out->rowid = read_rowid;
    out->close_cursor = close_cursor;
}
