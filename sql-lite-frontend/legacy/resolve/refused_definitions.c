/* SPDX-License-Identifier: Apache-2.0 */
/* refused_definitions.c: see refused_definitions.h. */
#include "sql-lite-frontend/legacy/resolve/refused_definitions.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/warning_list.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/resolve/generated_value.h"
#include "sql-lite-frontend/types/typing.h"

/* ---- stored definitions ------------------------------------------------------------------- */

struct refusal {
    struct function function; /* first, so that a call finds the rest */
    const struct table *table;
    const char *reason;
};

static sdb_status require_dump(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    const struct refusal *refusal = (const struct refusal *)call->function;
    const struct sdb_sql *sql = call->run->sql;

    (void)args;
    (void)count;
    *out = value_int(1);
    if (dump_is_loading(sql) && sdb__table_is_new(sql, refusal->table)) return SDB_OK;
    return FAIL(SDB_INVALID, "drop the CHECK, generated column, default or index of table \"%s\" "
                "that has this error, and define it again: %s", refusal->table->name,
                refusal->reason);
}

/* In SQLite's dialect, the table's times then are plain text. */
static struct expr *resolve_leniently(struct resolver *r, struct select *over, const struct expr *x)
{
    struct source *source = over->from.first;
    struct fact *typed = source->columns;
    struct fact *plain = sdb__parse_array(r->p, source->column_count, sizeof *plain);
    struct expr *resolved;

    if (!plain) return NULL;
    for (unsigned i = 0; i < source->column_count; i++) {
        plain[i] = typed[i];
        if (!x->is_standard && strict_is_temporal(plain[i].strict))
            plain[i].strict = strict_of(STRICT_TEXT);
    }
    source->columns = plain;
    r->is_lenient = true;
    resolved = sdb__resolve_definition(r, over, x);
    r->is_lenient = false;
    source->columns = typed;
    for (unsigned i = 0; i < source->column_count; i++) typed[i].used |= plain[i].used;
    return resolved;
}

struct expr *sdb__refused_definition(struct resolver *r, struct select *over, const struct expr *x,
                                     const char *reason)
{
    struct parse *p = r->p;
    struct refusal *refusal = sdb__parse_array(p, 1, sizeof *refusal);
    struct expr *old = resolve_leniently(r, over, x), *test;
    struct expr choice = {.kind = EXPR_CASE, .strict = strict_of(STRICT_ANY), .at = x->at};

    if (!refusal || !old) return NULL;
    *refusal = (struct refusal){{.name = " loads dump ", .purity = IMPURE, .scalar = require_dump},
                                over->from.first->table, reason};
    test = sdb__expr_clone(p, &(struct expr){.kind = EXPR_CALL, .name = refusal->function.name,
                                             .function = &refusal->function, .at = x->at});
    choice.list = sdb__parse_add(p, choice.list, test, (struct token){0});
    choice.list = sdb__parse_add(p, choice.list, old, (struct token){0});
    old = sdb__expr_clone(p, &choice);
    return p->status == SDB_OK ? old : NULL;
}

const char *sdb__refused_reason(const struct expr *x)
{
    const struct function *f = x && x->kind == EXPR_CASE ? x->list.first->expr->function : NULL;

    return f && f->scalar == require_dump ? ((const struct refusal *)f)->reason : NULL;
}

/* ---- finding them ------------------------------------------------------------------------- */

/*
 * `column` is the one that `x` generates, or NULL. Other errors, such as a missing function, are
 * left to the statements that need the expression.
 */
static const char *find_reason(struct parse *outer, const struct schema *schema,
                               const struct table *table, const struct column *column,
                               const struct expr *x)
{
    struct source source = {.schema = table->schema, .name = table->name, .reads_stored = true};
    struct parse p;
    struct resolver r = {.p = &p, .schema = schema};
    const struct expr *resolved = NULL;

    if (!x || x->kind == EXPR_VALUE || outer->status != SDB_OK) return NULL;
    parse_init(&p, outer->arena, outer->text);
    p.end = outer->end;
    struct select *over = sdb__resolve_table(&r, &source, NULL);

    if (p.status == SDB_OK)
        resolved = column ? sdb__resolve_generated(&r, over, column)
                          : sdb__resolve_definition(&r, over, x);
    if (p.status != SDB_INVALID) outer->status = p.status;
    return sdb__refused_reason(resolved);
}

bool sdb__refused_find(struct parse *p, const struct schema *schema, const struct table *table)
{
    for (const struct check *c = table->checks; c; c = c->next)
        if (find_reason(p, schema, table, NULL, c->expr)) return true;
    for (const struct column *c = table->columns; c < table->columns + table->column_count; c++)
        if (find_reason(p, schema, table, c, c->generated) ||
            find_reason(p, schema, table, NULL, c->standard))
            return true;
    for (const struct index *i = table->indexes; i; i = i->next) {
        if (find_reason(p, schema, table, NULL, i->where)) return true;
        for (unsigned k = 0; k < i->count; k++)
            if (find_reason(p, schema, table, NULL, i->parts[k].expr)) return true;
    }
    return false;
}

static sdb_status check_expr(struct sdb_stmt *stmt, const struct table *table,
                             const struct column *column, const struct expr *x)
{
    char what[WARNING_BYTES];
    struct parse p;

    parse_init(&p, &stmt->arena, stmt->text);
    p.end = stmt->text + stmt->size;
    const char *reason = find_reason(&p, stmt->sql->schema, table, column, x);

    if (!reason) return p.status;
    if (!sdb__dump_grants(stmt->sql, table)) {
        sdb__parse_fail(&p, SDB_INVALID, x->at, "%s", reason);
        return p.status;
    }
    (void)snprintf(what, sizeof what, "writes to it will fail: %s", reason);
    sdb__dump_warn(stmt->sql, table->name, what);
    return SDB_OK;
}

/* `name` is that of the column that has the constraints, or NULL. */
static sdb_status check_constraints(struct sdb_stmt *stmt, const struct table *table,
                                    const char *name, const struct constraint *first)
{
    for (const struct constraint *c = first; c; c = c->next) {
        const int column = c->kind == CONSTRAINT_GENERATED ? sdb__table_column(table, name) : -1;

        if (column >= 0 || c->kind == CONSTRAINT_CHECK || c->kind == CONSTRAINT_DEFAULT)
            TRY(check_expr(stmt, table, column < 0 ? NULL : &table->columns[column], c->expr));
    }
    return SDB_OK;
}

sdb_status sdb__refused_check_new(struct sdb_stmt *stmt, const struct definition *d,
                                  const char *table_name)
{
    const struct table *table = sdb__schema_table(stmt->sql->schema, d->database, table_name);

    /* A nested statement makes a stored definition again, as ALTER TABLE does. */
    if (stmt->sql->depth || !table) return SDB_OK;
    if (stmt->parse.statement->kind == STATEMENT_CREATE_INDEX) {
        for (const struct item *i = d->keys.first; i; i = i->next)
            TRY(check_expr(stmt, table, NULL, i->expr));
        return check_expr(stmt, table, NULL, d->where);
    }
    for (const struct column_definition *c = d->columns; c; c = c->next)
        TRY(check_constraints(stmt, table, c->name, c->constraints.first));
    return check_constraints(stmt, table, NULL, d->constraints.first);
}
