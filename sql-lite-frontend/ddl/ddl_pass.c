/* SPDX-License-Identifier: Apache-2.0 */
/* ddl_pass.c: passes over a table's rows that a definition needs, planned as changes. */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/dml/change.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/resolve/resolve.h"

static struct statement *new_change(struct sdb_stmt *stmt, enum statement_kind kind,
                                    const char *database, const char *table)
{
    struct statement *s = sdb__parse_plain(&stmt->parse, kind, (struct token){0});
    struct source *target = sdb__parse_alloc(&stmt->parse, sizeof *target);

    target->schema = database;
    target->name = table;
    s->change = sdb__parse_alloc(&stmt->parse, sizeof *s->change);
    s->change->table = target;
    return s;
}

/* Does what a definition needs beside its entry, for a schema that may have been read anew. */
static sdb_status run_change(struct sdb_stmt *stmt, const struct schema *schema,
                             const struct statement *s)
{
    struct resolver r = {.p = &stmt->parse, .schema = schema,
                         .guard = s->change->select ? session_guard(stmt->sql) : NULL};
    struct changer *changer;
    sdb_status status;

    TRY(stmt->parse.status);
    ((struct schema *)schema)->uses++;
    sdb__schema_free((struct schema *)stmt->planner.schema, stmt->sql->allocator);
    stmt->planner.schema = stmt->run.schema = schema;
    stmt->planner.retry.is_impossible = true;
    changer = sdb__change_plan(&stmt->planner, &r, s, NULL, NULL);
    if (!changer) return stmt->parse.status;
    status = sdb__change_run(changer, &stmt->returned);
    sdb__change_close(changer);
    sdb__change_done(changer);
    sdb__ops_close(stmt->planner.ops);
    return status;
}

static sdb_status run_apart(const struct run *run, const struct schema *schema,
                            enum statement_kind kind, const struct table *table, const char *name)
{
    struct statement *pass;
    sdb_stmt *stmt;
    sdb_status status;

    TRY(sdb__nested_text(run->sql, "SELECT 1", 8, &stmt)); /* for its memory and its plan */
    memcpy(stmt->run.txns, run->txns, sizeof run->txns);
    stmt->run.runs++;
    pass = new_change(stmt, kind, schema->names[table->database], table->name);
    pass->name = name;
    status = run_change(stmt, schema, pass);
    memset(stmt->run.txns, 0, sizeof stmt->run.txns);
    nested_free(stmt);
    return status;
}

sdb_status sdb__ddl_pass_apart(const struct run *run, const struct schema *schema,
                               enum statement_kind kind, const struct table *table)
{
    return run_apart(run, schema, kind, table, NULL);
}

sdb_status sdb__ddl_compare_results(const struct run *run, const struct table *table,
                                    const struct index *index)
{
    TRY(sdb__schema_parse(run->schema, NULL));
    return run_apart(run, run->schema, STATEMENT_VERIFY, table, index ? index->name : table->name);
}

sdb_status sdb__ddl_fill_table(struct sdb_stmt *stmt, const struct definition *d)
{
    const struct schema *schema = stmt->sql->schema;
    struct statement *insert =
        new_change(stmt, STATEMENT_INSERT, schema->names[d->database], d->name);

    insert->change->select = d->select;
    insert->change->is_new = true;
    return run_change(stmt, schema, insert);
}

sdb_status sdb__ddl_pass(struct sdb_stmt *stmt, enum statement_kind kind, const char *name,
                         int database, const char *table)
{
    struct statement *fill = new_change(stmt, kind, stmt->sql->schema->names[database], table);

    fill->name = name;
    return run_change(stmt, stmt->sql->schema, fill);
}
