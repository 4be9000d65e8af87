/* SPDX-License-Identifier: Apache-2.0 */
/* adopt.c: see adopt.h. */
#include "sql-lite-frontend/legacy/api/adopt.h"

#include <string.h>

#include "engine/base/status.h"
#include "index/kv/core/txn_base.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/legacy/api/migrate_keys.h"
#include "sql-lite-frontend/legacy/ddl/compare_stored.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"

struct adoption {
    struct run *run;
    struct schema *schema;
    bool has_adopted;
};

/* Sets *out_is_equal for the status of a comparison, and returns any other failure. */
static sdb_status judge_comparison(struct adoption *a, const struct table *table,
                                   sdb_status status, bool *out_is_equal)
{
    *out_is_equal = status == SDB_OK;
    if (*out_is_equal) {
        a->has_adopted = true;
        a->schema->sights[table->database] = sdb__txn_base(table_txn(a->run, table));
        a->schema->has_one_sight[table->database] = true;
    }
    return status == SDB_CORRUPT || status == SDB_INVALID || status == SDB_LIMIT ? SDB_OK : status;
}

/* A writer would add keys of today's form, which an earlier release does not find. */
static bool may_adopt_keys(const struct adoption *a, const struct table *table)
{
    return a->run->sql->databases[table->database].is_readonly;
}

static sdb_status adopt_index(struct adoption *a, struct index *index)
{
    const struct table *table = index->table;
    const struct made *made = sdb__lookup_entry(a->schema, table, index);
    bool is_equal;

    if (index->state != INDEX_STALE || made->semantics == SEMANTICS_INVALID || made->is_flagged ||
        (table->is_stale && index_may_use_generated(index)) ||
        (made->is_time_unchecked && !may_adopt_keys(a, table)))
        return SDB_OK;
    TRY(judge_comparison(a, table, sdb__stored_compare(a->run, table, index), &is_equal));
    if (is_equal) index->state = INDEX_READY;
    return SDB_OK;
}

static sdb_status adopt_table(struct adoption *a, struct table *table)
{
    const struct made *made = sdb__lookup_entry(a->schema, table, NULL);
    bool is_equal;

    if (table->has_exact_key && !made->has_equal_keys && may_adopt_keys(a, table)) {
        TRY(judge_comparison(a, table, sdb__keys_compare(a->run, table), &is_equal));
        if (is_equal) TRY(sdb__key_set_exact(&a->schema->parsed->arena, table, false, false));
    }
    if (table->is_stale && made->semantics != SEMANTICS_INVALID) {
        TRY(judge_comparison(a, table, sdb__stored_compare(a->run, table, NULL), &is_equal));
        table->is_stale = !is_equal;
    }
    for (struct index *i = table->indexes; i && !table->is_view; i = i->next)
        TRY(adopt_index(a, i));
    return SDB_OK;
}

static bool awaits_examination(const struct table *table, bool takes_all)
{
    if (table->is_examined || !(table->is_named || takes_all)) return false;
    for (const struct index *i = table->indexes; i; i = i->next)
        if (i->state == INDEX_STALE) return true;
    return table->is_stale || table->has_exact_key;
}

/* Views come after their tables. */
static sdb_status adopt_tables(struct adoption *a, bool takes_all)
{
    for (int is_view = 0; is_view < 2; is_view++)
        for (struct table *t = a->schema->tables; t; t = t->next) {
            if (t->is_view != is_view || !awaits_examination(t, takes_all)) continue;
            TRY(adopt_table(a, t));
            t->is_examined = true;
        }
    return SDB_OK;
}

sdb_status sdb__adopt_for(const struct sdb_stmt *stmt, sdb_txn *const *txns, bool has_plan,
                          bool *out_has_adopted)
{
    struct sdb_sql *sql = stmt->sql;
    struct adoption a = {.schema = sql->schema};
    const bool takes_all = is_change(stmt) || is_definition(stmt);
    struct run lender = {.sql = sql};
    const struct table *table;
    sdb_stmt *host;

    *out_has_adopted = false;
    if (sql->depth || stmt->caller || sql->is_migrating || stmt->planner.retry.reads_pipe ||
        (sql->has_outlived_sight && has_plan && !takes_all))
        return SDB_OK;
    if (takes_all) TRY(sdb__schema_parse(a.schema, NULL));
    for (table = a.schema->tables; table && !awaits_examination(table, takes_all);)
        table = table->next;
    if (!table) return SDB_OK;
    TRY(sdb__schema_parse(a.schema, NULL));
    memcpy((void *)lender.txns, (const void *)txns, sizeof lender.txns);
    sql->depth++;
    sql->running_checks++;
    a.schema->uses++;
    sdb_status status = sdb__matview_open_host(&lender, a.schema, &host);

    if (status == SDB_OK) {
        a.run = &host->run;
        status = adopt_tables(&a, takes_all);
        nested_free(host);
    }
    sdb__schema_free(a.schema, sql->allocator);
    sql->running_checks--;
    sql->depth--;
    if (a.has_adopted) session_expire_plans(sql);
    *out_has_adopted = a.has_adopted;
    return status;
}

sdb_status sdb__adopt_after_failure(const struct sdb_stmt *stmt)
{
    struct sdb_sql *sql = stmt->sql;
    sdb_txn *txns[DATABASES_MOST];
    bool has_adopted;
    sdb_status status;

    if (session_is_open(sql)) return sdb__adopt_for(stmt, sql->txns, false, &has_adopted);
    TRY(sdb__txns_begin(sql, SDB_TXN_READ, txns));
    status = sdb__session_schema(sql, txns);
    if (status == SDB_OK) status = sdb__adopt_for(stmt, txns, false, &has_adopted);
    sdb__txns_abort(txns);
    return status;
}
