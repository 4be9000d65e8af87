/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_prepare.c: prepares a statement, or takes it from the plan cache, and frees it. */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/language.h"
#include "sql-lite-frontend/api/sql_locking.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/exec/parallel.h"
#include "sql-lite-frontend/exec/stmt_warnings.h"
#include "sql-lite-frontend/legacy/api/adopt.h"
#include "sql-lite-frontend/legacy/api/migrate.h"

sdb_status sdb__stmt_set_text(struct sdb_stmt *s, const char *text, size_t size)
{
    char *copy = sdb__mem_alloc(s->sql->allocator, size + 1);

    if (!copy) return SDB_NOMEM;
    memcpy(copy, text, size);
    sdb__mem_free(s->sql->allocator, s->text);
    s->text = copy;
    s->text[size] = '\0';
    s->size = size;
    s->parse.text = s->text;
    s->parse.at = s->parse.end = s->text + size;
    return SDB_OK;
}

/* Any statement but the shortest outgrows an arena's first two blocks, so they are skipped. */
static sdb_status presize_arena(struct arena *arena, size_t text_size)
{
    enum { SHORT_TEXT = 32, FIRST_BLOCK = 4096 };

    if (text_size <= SHORT_TEXT) return SDB_OK;
    if (!sdb__arena_alloc(arena, FIRST_BLOCK)) return SDB_NOMEM;
    sdb__arena_reset(arena);
    return SDB_OK;
}

static sdb_status plan_first(struct sdb_stmt *s)
{
    if (!s->sql->schema->outdated_entries || s->sql->depth) return sdb__locking_plan(s);
    if (!session_is_open(s->sql)) TRY(sdb__migrate_before(s));
    const sdb_status status = sdb__locking_plan(s);

    if (status != SDB_INVALID || s->planner.retry.reads_pipe) return status;
    TRY(sdb__adopt_after_failure(s));
    return sdb__stmt_replan(s);
}

static sdb_status prepare(struct sdb_stmt *s, const char *text, size_t size, size_t *out_size)
{
    struct sdb_sql *sql = s->sql;
    uint32_t most_bytes = sql->depth ? UINT32_MAX : sql->limits[SDB_LIMIT_SQL_BYTES];
    sdb_status status = sdb__session_look(sql); /* which finds the dialect */

    s->parse.wrong_at = NOWHERE;
    if (status == SDB_OK) status = presize_arena(&s->arena, size);
    if (status == SDB_OK)
        status = size == SDB_SQL_WHOLE ? sdb__stmt_parse_prefix(s, text, most_bytes, out_size)
                                       : stmt_parse(s, text, size, most_bytes, out_size);
    if (status == SDB_OK) status = sdb__stmt_set_text(s, text, *out_size);
    s->run = (struct run){.sql = sql, .allocator = sql->allocator,
                          .memory_most = sql->options.memory_bytes, .random = &sql->random,
                          .watch = &sql->watch, .limits = sql->limits,
                          .morsel_work = sql->options.morsel_rows};
    if (status == SDB_OK) status = sdb__params_begin(s);
    s->may_be_cached = status == SDB_OK && !sql->depth && !s->parse.statement->explain &&
                       !s->parse.statement->analyze && !s->language && !s->is_untrusted &&
                       (s->parse.statement->kind == STATEMENT_SELECT || is_change(s));
    if (s->may_be_cached) sql_count(&sql->databases[DATABASE_MAIN].counters->plan_misses);
    if (status == SDB_OK) status = plan_first(s);
    sql->wrong_at = s->parse.wrong_at == NOWHERE ? SDB_SQL_WHOLE : s->parse.wrong_at;
    return status;
}

sdb_status sdb__stmt_prepare(struct sdb_sql *sql, const struct language *language, void *options,
                             const char *text, size_t size, sdb_stmt **out_stmt, size_t *out_size)
{
    const bool ignores_dialect = language == &sdb__sqlite_dialect;
    const bool is_untrusted = language == &sdb__untrusted_sql;
    struct sdb_stmt *s;
    size_t used;
    sdb_status status;

    if (!sql || !text || !out_stmt)
        return FAIL(SDB_INVALID, "sdb_stmt_prepare: an argument is NULL");
    TRY(session_check_process(sql));
    if (ignores_dialect || is_untrusted) language = NULL;
    if (size == SDB_SQL_WHOLE && (language || strnlen(text, PLAN_TEXT_MAX + 1) <= PLAN_TEXT_MAX))
        size = strlen(text);
    sql->wrong_at = SDB_SQL_WHOLE;
    status = language || is_untrusted ? SDB_NOTFOUND
                                      : sdb__plans_take(sql, text, size, ignores_dialect, &s);
    if (status < SDB_OK) return status;
    if (status == SDB_NOTFOUND) s = sdb__mem_zalloc(sql->allocator, 1, sizeof *s);
    if (!s) return SDB_NOMEM;
    s->sql = sql;
    s->language = language;
    s->options = options;
    s->ignores_dialect = ignores_dialect;
    s->is_untrusted = is_untrusted;
    s->arena.allocator = s->texts.allocator = sql->allocator;
    s->before = NULL;
    s->next = sql->stmts;
    if (s->next) s->next->before = s;
    sql->stmts = s;
    used = s->size;
    if (status == SDB_NOTFOUND) status = prepare(s, text, size, &used);
    if (status != SDB_OK || s->parse.statement->kind == STATEMENT_NONE) {
        sdb_stmt_free(s);
        s = NULL;
    }
    if (status != SDB_OK) return status;
    if (s) s->owns_options = true;
    *out_stmt = s;
    if (out_size) *out_size = used;
    return SDB_OK;
}

void sdb_stmt_free(sdb_stmt *stmt)
{
    if (!stmt) return;
    if (session_is_inherited(stmt->sql)) {
        if (sdb_is_inherited(stmt->sql->databases[DATABASE_MAIN].db)) return;
        sdb__parallel_abandon(&stmt->run);
        if (stmt->own_txns) sdb__txns_abort(stmt->run.txns);
        return;
    }
    sdb__stmt_stop(stmt, false);
    if (stmt->next) stmt->next->before = stmt->before;
    *(stmt->before ? &stmt->before->next : &stmt->sql->stmts) = stmt->next;
    sdb__plans_give(stmt);
}

void sdb__stmt_destroy(struct sdb_stmt *stmt)
{
    struct sdb_sql *sql = stmt->sql;

    sdb__stmt_unplan(stmt);
    sdb__arena_done(&stmt->arena);
    sdb__arena_done(&stmt->first_arena);
    sdb__arena_done(&stmt->texts);
    sdb__params_done(stmt);
    sdb__stmt_free_warnings(stmt);
    sdb__mem_free(sql->allocator, stmt->text);
    if (stmt->owns_options) sdb__mem_free(sql->allocator, stmt->options);
    sdb__mem_free(sql->allocator, stmt);
}
