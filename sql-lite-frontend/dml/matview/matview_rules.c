/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_rules.c: which queries can be maintained.
 *
 * Each input row must be a function of one row of each base table, and the same function on every
 * connection and at any time. Otherwise a delete could not subtract what the insert has added.
 */
#include "engine/base/ascii.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/dml/matview/matview_query.h"
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/method_resolve.h"

void sdb__matview_refuse(struct parse *p, const char *what, const char *name)
{
    if (p->status != SDB_OK) return;
    p->status = FAIL(SDB_INVALID, "cannot keep the view current, because it uses %s%s%s; change "
                     "the query, or write REFRESH ON DEMAND before AS", what, *name ? ": " : "",
                     name);
}

static const char *unsupported_clause(const struct select *select)
{
    if (select->with) return "WITH";
    if (select->before) return "UNION, INTERSECT or EXCEPT";
    if (select->qualify) return "QUALIFY";
    if (select->distinct_on) return "DISTINCT ON";
    if (select->rolled) return "ROLLUP, CUBE or GROUPING SETS";
    if (!select->from.first) return "no table";
    for (const struct source *s = select->from.first; s; s = s->next) {
        if (s->join & JOIN_FULL) return "an outer join";
        if (s->match != JOIN_MATCHES_ALL) return "an ASOF, SEMI or ANTI join";
        if (s->is_call) return "a table-valued function";
        if (s->indexed_by) return "INDEXED BY";
        if (!s->name) return "a subquery in FROM";
    }
    return NULL;
}

void sdb__matview_check_syntax(const struct resolver *r, struct select *select)
{
    const char *clause = sdb__select_has_unnest(r, select) ? "unnest" : unsupported_clause(select);

    if (clause) sdb__matview_refuse(r->p, clause, "");
}

struct connection_check {
    struct parse p;
    struct sdb_sql *sql;
    const char *view;
};

static bool check_connection_call(void *context, struct expr *x)
{
    struct connection_check *c = context;
    bool exists;

    if (x->kind != EXPR_CALL || !x->name) return true;
    if (sdb__function_own(c->sql->schema->functions, x->name, expr_arg_count(x), false, &exists))
        sdb__matview_refuse(&c->p, "a function that this connection defines", x->name);
    if (c->sql->pragmas.exact_like && !x->is_standard && sdb__name_compare(x->name, "like") == 0)
        sdb__matview_refuse(&c->p, "LIKE under PRAGMA case_sensitive_like", "");
    /* This is not among the rules for a stored view, whose tables must stay writable. */
    if (sdb__name_compare(x->name, "time_bucket_gapfill") == 0) {
        if (sdb__dump_grants(c->sql, NULL))
            sdb__dump_warn(c->sql, c->view, "a maintained view cannot fill gaps");
        else
            sdb__matview_refuse(&c->p, "gap filling", "");
    }
    return c->p.status == SDB_OK;
}

sdb_status sdb__matview_check_connection(struct sdb_stmt *stmt)
{
    struct connection_check c = {.sql = stmt->sql, .view = stmt->parse.statement->definition->name};

    (void)sdb__select_walk(stmt->parse.statement->definition->select, NULL, check_connection_call,
                           &c);
    return c.p.status;
}

static void check_base_table(struct parse *p, const struct source *source)
{
    const struct table *table = source->table;
    unsigned uses = 0;

    if (!table || table->spec || strncmp(table->name, "sqlite_", strlen("sqlite_")) == 0) {
        sdb__matview_refuse(p, "a source that is not an ordinary row table", source->name);
        return;
    }
    if (table->is_stale) sdb__matview_refuse(p, "a table that needs REINDEX", table->name);
    for (unsigned i = table->column_count + 1; i < source->column_count; i++)
        if (source->columns[i].used)
            sdb__matview_refuse(p, "a column of an index", source->columns[i].name);
    for (const struct source *s = source; s; s = s->next) uses += s->table == table;
    static_assert(MATVIEW_SELF_JOINS_MAX == 4, "the message names the limit");
    if (uses > MATVIEW_SELF_JOINS_MAX)
        sdb__matview_refuse(p, "a table more than 4 times", table->name);
}

static bool is_text_word(const struct expr *x, const char *word)
{
    return x->kind == EXPR_VALUE && value_is_bytes(&x->value) && x->value.size >= strlen(word) &&
           ascii_ncasecmp((const char *)x->value.data, word, strlen(word)) == 0;
}

/*
 * Of the functions that may read the clock, SQLite's date functions need not. A column that holds
 * 'now' is caught when the row is written, but nothing would catch a computed 'localtime'.
 */
static const char *clock_dependence(const struct expr *call)
{
    const struct function *f = call->function;
    const bool has_modifiers = f->most == ARGS_MOST;
    const unsigned fixed = has_modifiers ? (unsigned)f->least + 1 : call->list.count;
    unsigned position = 0;

    if (has_modifiers ? call->list.count < fixed : strcmp(f->name, "timediff") != 0)
        return "a function of the current time";
    for (const struct item *i = call->list.first; i; i = i->next, position++) {
        if (is_text_word(i->expr, "now")) return "a function of the current time";
        if (is_text_word(i->expr, "localtime") || is_text_word(i->expr, "utc"))
            return "a function of the local time zone";
        if (position >= fixed && i->expr->kind != EXPR_VALUE)
            return "a function with a computed date modifier";
    }
    return NULL;
}

static const char *unsupported_call(const struct expr *call)
{
    if (call->function == &sdb__function_lambda_parameter) return NULL;
    if (call->window) return "a window function";
    if (sdb__function_is_method(call->function)) return "a function of an index";
    if (call->function->purity == IMPURE) return "a non-deterministic function";
    return call->function->purity == PURE ? NULL : clock_dependence(call);
}

static bool check_view_expr(void *context, struct expr *x)
{
    struct parse *p = context;
    const char *call = x->kind == EXPR_CALL && x->function ? unsupported_call(x) : NULL;

    if (call) sdb__matview_refuse(p, call, x->function->name);
    if (x->select) sdb__matview_refuse(p, "a subquery", "");
    if (x->is_unknown || collation_is_own(x->collation))
        sdb__matview_refuse(p, "a user-defined collation", "");
    return p->status == SDB_OK;
}

void sdb__matview_check_resolved(const struct resolver *r, struct select *select)
{
    struct parse *p = r->p;
    const char *clause = unsupported_clause(select); /* the resolver may have rewritten it */

    if (clause) sdb__matview_refuse(p, clause, "");
    for (const struct source *s = select->from.first; s && p->status == SDB_OK; s = s->next)
        check_base_table(p, s);
    if (p->status == SDB_OK) (void)sdb__select_walk(select, NULL, check_view_expr, p);
}

/* ---- JSON: the store does not keep the subtype that tells it from text -------------------- */

static bool is_not_json_call(void *context, struct expr *x)
{
    const char *name = x->function ? x->function->name : "";

    (void)context;
    return x->kind != EXPR_CALL ||
           (strncmp(name, "json", strlen("json")) != 0 && strcmp(name, "->") != 0 &&
            strcmp(name, "subtype") != 0 && x->strict.type != STRICT_JSON);
}

static bool is_not_stored_json(void *context, struct expr *x)
{
    const struct matview_query *query = context;
    const int keys = (int)query->layout.key_count;
    const int input = x->column < keys ? x->column : keys + (x->column - keys) / STATE_RESULTS;

    return x->kind != EXPR_COLUMN ||
           (input >= keys && query->layout.states[input - keys] != STATE_EXTREME) ||
           sdb__expr_walk(result_at(query->input, input), is_not_json_call, NULL);
}

static bool needs_no_subtype(void *query, struct expr *x)
{
    return is_not_json_call(NULL, x) || sdb__expr_walk(x, is_not_stored_json, query);
}

void sdb__matview_check_split(struct parse *p, struct matview_query *query)
{
    if (p->status == SDB_OK && !sdb__select_walk(query->output, NULL, needs_no_subtype, query))
        sdb__matview_refuse(p, "a JSON function of a group key, minimum or maximum that another "
                            "JSON function computes", "");
}
