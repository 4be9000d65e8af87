/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_warnings.c: see stmt_warnings.h. */
#include "sql-lite-frontend/exec/stmt_warnings.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/use_guard.h"

/* Returns NULL for NULL, or if memory is short. A warning is then reported but not remembered. */
static struct stmt_warnings *warnings_of(struct sdb_stmt *stmt)
{
    const sdb_allocator *allocator;

    if (!stmt) return NULL;
    if (stmt->warnings) return stmt->warnings;
    allocator = stmt->sql->allocator;
    ASIDE(stmt->warnings = sdb__mem_zalloc(allocator, 1, sizeof *stmt->warnings));
    if (stmt->warnings)
        stmt->warnings->planned.allocator = stmt->warnings->reported.allocator = allocator;
    return stmt->warnings;
}

/* The list has the newest statement first, and a nested one is newer than its caller. */
static struct sdb_stmt *warned_statement(const struct sdb_sql *sql)
{
    struct sdb_stmt *found = sql->planning;

    for (struct sdb_stmt *s = sql->stmts; s && sql->running; s = s->next)
        if (s->steps) found = s;
    return found;
}

static void report_warning(struct sdb_sql *sql, const char *line)
{
    struct stmt_warnings *warnings = warnings_of(warned_statement(sql));

    if (warnings) line = sdb__warnings_add(&warnings->reported, line);
    if (line && sql->warn) sql->warn(sql->warn_context, line);
}

void sdb_sql_warn(sdb_sql *sql, const char *message)
{
    struct stmt_warnings *warnings;
    char line[WARNING_BYTES], replacement[WARNING_BYTES];

    if (!sql || !message) return;
    if (sql->hidden_work) sdb__hidden_work_warning(sql, message, replacement, sizeof replacement);
    sdb__warning_clean(sql->hidden_work ? replacement : message, line);
    warnings = warnings_of(sql->planning);
    if (warnings) (void)sdb__warnings_add(&warnings->planned, line);
    report_warning(sql, line);
}

void sdb_sql_on_warning(sdb_sql *sql, sdb_warning_fn fn, void *context)
{
    sql->warn = fn;
    sql->warn_context = context;
}

void sdb__stmt_repeat_warnings(struct sdb_stmt *stmt)
{
    assert(stmt->warnings);
    for (const char *line = NULL; (line = sdb__warnings_next(&stmt->warnings->planned, line));)
        report_warning(stmt->sql, line);
}

void sdb__stmt_free_warnings(struct sdb_stmt *stmt)
{
    if (!stmt->warnings) return;
    sdb__warnings_clear(&stmt->warnings->planned);
    sdb__warnings_clear(&stmt->warnings->reported);
    sdb__mem_free(stmt->sql->allocator, stmt->warnings);
    stmt->warnings = NULL;
}
