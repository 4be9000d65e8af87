/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_plan.c: chooses the planner for a parsed statement, and sets its result columns. */
#include "sql-lite-frontend/api/stmt_plan.h"

#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "sql-lite-frontend/api/language.h"
#include "sql-lite-frontend/api/plan_template.h"
#include "sql-lite-frontend/api/sql_locking.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/standardize.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/exec/stmt_warnings.h"
#include "sql-lite-frontend/exec/compile/varying_literals.h"
#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/pragma/catalog.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/types/type_param.h"

void sdb__stmt_unplan(struct sdb_stmt *s)
{
    sdb__plans_remove(s);
    sdb__change_close(s->changer);
    sdb__change_done(s->changer);
    sdb__ops_done(s->planner.ops);
    sdb__subqueries_close(s->planner.subqueries, &s->run);
    run_free_caches(&s->run);
    sdb__rowlist_done(&s->returned, &s->run);
    if (s->template) sdb__template_done(s->template);
    s->template = NULL;
    sdb__arena_done(&s->arena);
    s->arena = (struct arena){.allocator = s->sql->allocator};
    sdb__schema_free((struct schema *)s->planner.schema, s->sql->allocator);
    s->planner = (struct planner){0};
    if (!s->has_first_arena) s->inputs = NULL; /* otherwise they are the first plan's, and stay */
    s->changer = NULL;
    s->rows = s->databases = s->entries = NULL;
    s->columns = NULL;
    s->column_count = 0;
    s->is_planned = s->counts = false;
    s->checked_version = 0;
}

/* A select's plan, and what its columns are called. */
static void plan_select(struct sdb_stmt *s, struct resolver *r, struct select *select)
{
    sdb__resolve_select(r, select, NULL, NULL);
    if (s->parse.status != SDB_OK) return;
    s->planner.next_source = r->next_source;
    s->rows = sdb__plan_select(&s->planner, select, NULL, s->planner.next_source++);
    s->columns = select->columns;
    s->column_count = select->column_count;
}

/* Has the statement give its plan instead of running it. */
static void explain(struct sdb_stmt *s, struct resolver *r)
{
    const struct plan_line *lines = NULL;
    const char *json = NULL;
    struct select *select;
    unsigned count = 0;

    if (s->parse.statement->in_json)
        json = sdb__explain_json(&s->planner, false);
    else
        lines = sdb__explain(&s->planner, false, &count);
    if (lines && !count && s->parse.statement->kind == STATEMENT_SELECT) {
        static const struct plan_line constant = {0, "SCAN CONSTANT ROW", NULL};

        lines = &constant;
        count = 1;
    }
    select = lines ? sdb__catalog_plan(&s->parse, lines, count)
             : json ? sdb__catalog_text(&s->parse, "plan", json) : NULL;
    r->guard = NULL;
    sdb__change_done(s->changer);
    s->changer = NULL;
    s->parse.statement->kind = STATEMENT_SELECT;
    if (r->next_source < s->planner.next_source) r->next_source = s->planner.next_source;
    if (select) plan_select(s, r, select);
}

/* EXPLAIN ANALYZE: the statement is run, but what it gives is its plan. */
static void name_plan(struct sdb_stmt *s)
{
    struct fact *facts = sdb__parse_array(&s->parse, PLAN_WIDTH, sizeof *facts);

    for (unsigned i = 0; facts && i < PLAN_WIDTH; i++) facts[i].name = sdb__plan_names[i];
    if (facts && s->parse.statement->in_json) facts[0].name = "plan";
    s->columns = facts;
    s->column_count = s->parse.statement->in_json ? 1 : PLAN_WIDTH;
}

/* PRAGMA count_changes: a row that says how many were changed. */
static void plan_count(struct sdb_stmt *s)
{
    static const char *const names[] = {"rows inserted", "rows updated", "rows deleted"};
    struct fact *fact = sdb__parse_alloc(&s->parse, sizeof *fact);

    fact->name = names[s->parse.statement->kind - STATEMENT_INSERT];
    s->columns = fact;
    s->column_count = 1;
    s->counts = true;
}

static void refuse_comments(struct sdb_stmt *s)
{
    struct token token = {s->text, 0};
    const char *end = s->text + s->size;

    for (; token.text < end; token.text += token.size) {
        const int code = sdb__token_read(token.text, end, &token.size);

        if (!token.size) return;
        if (code != TOKEN_BLANK || (*token.text != '-' && *token.text != '/')) continue;
        sdb__parse_fail(&s->parse, SDB_INVALID, (uint32_t)(token.text - s->text),
                        "unrecognized token: \"%.*s\"; comments are disabled on this connection",
                        token_shown(token), token.text);
        return;
    }
}

static sdb_status plan_by_kind(struct sdb_stmt *s)
{
    const struct statement *statement = s->parse.statement;
    struct resolver r = {.p = &s->parse, .schema = s->sql->schema,
                         .guard = session_guard(s->sql), .is_definition = s->reads_index_keys};
    const unsigned heads = s->sql->plans.heads;
    const uint64_t effects = s->sql->effects;
    struct select *pragma;

    sdb__params_begin_plan(s);
    s->settings = s->sql->settings;
    s->run.exact_like = s->sql->pragmas.exact_like;
    s->run.memory_most = s->sql->options.memory_bytes;
    s->run.schema = s->sql->schema;
    s->planner = (struct planner){.p = &s->parse, .schema = s->sql->schema, .run = &s->run,
                                  .has_sqlite_order = !s->parse.is_standard,
                                  .retry.is_second_plan = s->avoids_vectors};
    s->avoids_vectors = false;
    s->sql->schema->uses++; /* it has the tables that the plan reads */
    if (!s->sql->depth) sdb__limits_hold(&s->parse, s->sql->limits);
    if (!session_has(s->sql, SDB_FEATURE_COMMENTS) && !s->sql->depth && !s->language)
        refuse_comments(s);
    s->parse.is_untrusted = s->is_untrusted;
    if (s->parse.status == SDB_OK) s->parse.status = stack_check(stmt_stack(s), STACK_FOR_STORAGE);
    if (is_definition(s) || is_copy(s) || (is_change(s) && s->sql->pragmas.references))
        (void)schema_complete(&s->parse, s->sql->schema);
    s->is_ignored = s->parse.status != SDB_OK ||
                    (!s->language && !sdb__ask_statement(&r, statement));
    if (s->is_ignored) {
        /* it will do nothing, if it may at all */
    } else if (s->language) {
        s->language->check(s);
    } else if (statement->kind == STATEMENT_SELECT) {
        plan_select(s, &r, statement->select);
    } else if (statement->kind == STATEMENT_PRAGMA) {
        r.guard = NULL;
        r.builtins_only = true;
        s->parse.limits = NULL; /* the query that answers it is not the program's */
        pragma = sdb__session_pragma(s->sql, &s->parse, statement);
        if (pragma) plan_select(s, &r, pragma);
    } else if (is_attachment(s)) {
        statement->select->is_part = true;
        plan_select(s, &r, statement->select);
        s->databases = s->rows;
        s->rows = NULL;
        s->column_count = 0;
    } else if (statement_standardizes(statement)) {
        sdb__standardize_plan(s);
    } else if (sdb__redefine_is_asked(s)) {
        s->entries = sdb__redefine_plan(s, &r);
        if (s->entries && s->sql->pragmas.count_changes) plan_count(s);
    } else if (is_change(s)) {
        s->changer = sdb__change_plan(&s->planner, &r, statement, NULL, NULL);
        if (s->changer && sdb__change_returning(s->changer)) {
            s->columns = sdb__change_returning(s->changer)->columns;
            s->column_count = sdb__change_returning(s->changer)->column_count;
        } else if (s->changer && s->sql->pragmas.count_changes && !s->sql->depth) {
            plan_count(s);
        }
    }
    if (statement->explain && s->parse.status == SDB_OK && !s->is_ignored) explain(s, &r);
    sdb__rowset_init(&s->returned.rows, &s->run, s->column_count);
    if (statement->analyze && s->parse.status == SDB_OK) name_plan(s);
    if (s->sql->plans.heads != heads) s->may_be_cached = false;
    s->planner.retry.reads_pipe = s->sql->effects != effects;
    s->is_planned = s->parse.status == SDB_OK;
    return s->parse.status;
}

/* A reader also leaves errors to its main connection, whose names may appear in their hints. */
static sdb_status plan_under_guard(struct sdb_stmt *s)
{
    const struct statement *statement = s->parse.statement;

    if (statement->kind == STATEMENT_PRAGMA || statement->explain || statement->analyze)
        sdb__guard_trip();
    if (is_change(s)) sdb__guard_triggers();
    const sdb_status status = plan_by_kind(s);

    if (status == SDB_INVALID && !s->sql->depth) sdb__guard_trip();
    if (status != SDB_OK || !sdb__guard_is_tripped()) return status;
    s->is_planned = false;
    return s->parse.status = FAIL(SDB_INVALID, "the statement needs the main connection");
}

sdb_status sdb__stmt_plan(struct sdb_stmt *s)
{
    struct sdb_sql *sql = s->sql;
    const struct database_uses outer = sql->locking.planned;
    const unsigned unread = sdb__locking_unread(sql);
    struct varying_literals *literals =
        s->may_be_cached && sdb__plans_want(sql, s->size) ? sdb__varying_mark(&s->parse) : NULL;
    sdb_status status;

    sql->locking.planned = (struct database_uses){0};
    if (s->warnings && !s->inputs) sdb__warnings_clear(&s->warnings->planned);
    if (!sql->planning) sql->planning = s;
    status = plan_under_guard(s);
    if (sql->planning == s) sql->planning = NULL;
    /* What a run resolves, as CREATE TABLE AS does, is not planned again and must report errors. */
    for (unsigned i = 0; i < s->run.param_count; i++) s->param_types[i].is_unbound = false;
    if (literals && status == SDB_OK && s->parse.limits)
        sdb__template_new(s, sdb__varying_settle(&s->parse, literals));
    s->uses = sql->locking.planned;
    sql->locking.planned = outer;
    sdb__locking_keep_unread(sql, unread);
    return status;
}
