/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_checks.c: checks a statement against its connection, and plans it again if it must. */
#include "sql-lite-frontend/api/stmt_checks.h"

#include "sql-lite-frontend/api/language.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/legacy/api/adopt.h"
#include "sql-lite-frontend/legacy/api/migrate.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/types/type_param.h"

/* ---- planning again ----------------------------------------------------------------------- */

/* Stands in for the syntax tree of a statement that ran out of memory while it was parsed again. */
static const struct statement unparsed = {.kind = STATEMENT_NONE};

sdb_status sdb__stmt_plan_anew(struct sdb_stmt *s)
{
    size_t ignored;
    sdb_status status;

    sdb__stmt_unplan(s);
    session_changed(s->sql); /* a front end's checks, such as its locks, depend on the plan */
    status = stmt_parse(s, s->text, s->size, UINT32_MAX, &ignored);
    if (status == SDB_OK && !s->language && (unsigned)s->parse.params != s->run.param_count)
        status = FAIL(SDB_INVALID, "the dialect has changed, and with it the statement's "
                      "parameters; prepare it again");
    if (status == SDB_OK) return sdb__stmt_plan(s);
    s->parse.statement = (struct statement *)&unparsed;
    return status;
}

/* Copies the columns of the first plan, followed by one without a name. */
static sdb_status keep_first_columns(struct sdb_stmt *s)
{
    s->first_columns = sdb__arena_alloc(&s->arena, (s->column_count + 1) * sizeof *s->columns);
    if (!s->first_columns) return SDB_NOMEM;
    for (unsigned i = 0; i < s->column_count; i++) s->first_columns[i] = s->columns[i];
    s->first_columns[s->column_count] = (struct fact){0};
    return SDB_OK;
}

/* The type of a parameter can change the columns, because unnest() makes one of each field. */
static bool has_first_names(const struct sdb_stmt *s)
{
    const struct fact *first = s->first_columns;

    for (unsigned i = 0; i < s->column_count; i++, first++)
        if (!first->name || strcmp(first->name, s->columns[i].name) != 0) return false;
    return !first->name;
}

/* Plans again for the same schema. Column names that the caller has obtained stay valid. */
static sdb_status reoptimize(struct sdb_stmt *s)
{
    if (!s->has_first_arena) {
        TRY(keep_first_columns(s));
        s->first_arena = s->arena;
        s->arena = (struct arena){.allocator = s->sql->allocator};
        s->has_first_arena = true;
    }
    TRY(sdb__stmt_plan_anew(s));
    if (!has_first_names(s)) return SDB_OK;
    for (unsigned i = 0; i < s->column_count; i++)
        s->first_columns[i].strict = s->columns[i].strict;
    s->columns = s->first_columns;
    return SDB_OK;
}

sdb_status sdb__stmt_follow_params(struct sdb_stmt *stmt)
{
    if (stmt->state != STMT_READY || stmt->steps || !stmt_is_current(stmt) ||
        !sdb__params_change_plan(stmt))
        return SDB_OK;
    return reoptimize(stmt);
}

sdb_status sdb__stmt_replan(struct sdb_stmt *s)
{
    sdb_status status;

    s->has_first_arena = false;
    status = sdb__stmt_plan_anew(s);
    sdb__arena_done(&s->first_arena);
    return status;
}

/* A plan that has read a pipe cannot be made again. */
static bool has_changed_input(const struct sdb_stmt *s)
{
    const struct plan_input *input = s->inputs;

    while (input && !input->has_changed(input)) input = input->next;
    return input && !s->planner.retry.reads_pipe;
}

/* Makes the plan one for the schema that its transaction sees, and for its parameters. */
static sdb_status follow_schema(struct sdb_stmt *s)
{
    if (s->language) return sdb__language_refresh(s, sdb__stmt_plan_anew);
    TRY(sdb__session_schema(s->sql, s->run.txns));
    if (s->parse.status != SDB_OK && s->has_first_arena && stmt_has_current_schema(s))
        return reoptimize(s); /* the last parameters had a type that it could not plan for */
    if (!stmt_is_current(s) || s->parse.status != SDB_OK || has_changed_input(s))
        return sdb__stmt_replan(s);
    return !sdb__params_change_plan(s) && !sdb__planner_misled(&s->planner) &&
                   !s->avoids_vectors && !s->planner.retry.is_second_plan &&
                   ((s->run.runs + 1) % SIZED_EACH || !sdb__planner_outgrown(&s->planner))
               ? SDB_OK : reoptimize(s);
}

/* Plans again if outdated data turns out to be usable. `planned` is the status of the plan. */
static sdb_status follow_adoption(struct sdb_stmt *s, sdb_status planned)
{
    bool has_adopted;

    if (planned != SDB_OK && planned != SDB_INVALID) return planned;
    TRY(sdb__adopt_for(s, s->run.txns, planned == SDB_OK, &has_adopted));
    if (!has_adopted && planned == SDB_OK) return SDB_OK;
    return s->language || planned != SDB_OK ? follow_schema(s) : reoptimize(s);
}

/* ---- the checks --------------------------------------------------------------------------- */

static unsigned find_kind(const struct sdb_stmt *s)
{
    const struct statement *statement = s->parse.statement;

    if (statement->explain) return 0; /* it is no SELECT if planning has failed */
    if (is_change(s) && s->changer && !s->language && !s->is_ignored) return NEEDS_CHANGE;
    if (is_change(s) || is_definition(s) || is_writing_select(s)) return NEEDS_OTHER_WRITE;
    return statement->kind == STATEMENT_SELECT && !(s->is_ignored && s->is_planned) ? 0
                                                                                  : NEEDS_COMMAND;
}

/* Whether the plan can become outdated while the connection and the parameters' types stay. */
static bool needs_review(const struct sdb_stmt *s)
{
    const struct planner *planner = &s->planner;

    for (unsigned i = 0; i < s->run.param_count; i++)
        if (param_type_depends_on_value(&s->param_types[i])) return true;
    return s->language || s->inputs || planner->patterns || planner->probes ||
           planner->retry.is_second_plan;
}

static unsigned find_needs(const struct sdb_stmt *s)
{
    const struct sdb_sql *sql = s->sql;
    unsigned needs = find_kind(s);

    /* These may resolve expressions while they run, which adds to what the plan depends on. */
    if (needs & (NEEDS_OTHER_WRITE | NEEDS_COMMAND) || needs_review(s)) needs |= NEEDS_REVIEW;
    if (sql->blobs) needs |= NEEDS_BLOBS;
    if (s->parse.statement->analyze) needs |= NEEDS_MEASURES;
    if (migration_is_due(sql) && !s->caller) needs |= NEEDS_MIGRATION;
    if (sql->pragmas.query_only) needs |= NEEDS_REFUSAL;
    if (sql->has_quota) needs |= NEEDS_QUOTA;
    if (!session_has_only_main(sql)) needs |= NEEDS_ALL_DATABASES;
    return needs;
}

sdb_status sdb__stmt_check_connection(struct sdb_stmt *s)
{
    if (s->parse.statement == &unparsed) TRY(sdb__stmt_plan_anew(s));
    s->needs = find_needs(s);
    return SDB_OK;
}

sdb_status sdb__stmt_check_plan(struct sdb_stmt *s)
{
    const uint64_t process = process_version(); /* before the schema's version is read */

    s->checked_version = 0;
    sdb_status status = follow_schema(s);

    if (s->sql->schema && s->sql->schema->outdated_entries) status = follow_adoption(s, status);
    TRY(status);
    s->needs = find_needs(s);
    s->has_new_types = false;
    /* Planning may itself have changed a setting or the schema. */
    if (stmt_is_current(s) && s->sql->schema->attached == s->sql->attached &&
        (!session_is_open(s->sql) || s->sql->schema_stirred))
        s->checked_version = s->sql->version + process;
    return SDB_OK;
}

bool sdb__stmt_checks_agree(const struct sdb_stmt *s)
{
    const unsigned needs = find_needs(s);

    /* A review finds out by itself when it is no longer needed. */
    return !session_is_inherited(s->sql) && stmt_is_current(s) && !s->avoids_vectors &&
           s->sql->schema->attached == s->sql->attached &&
           s->needs == (needs | (s->needs & NEEDS_REVIEW));
}
