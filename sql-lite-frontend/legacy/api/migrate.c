/* SPDX-License-Identifier: Apache-2.0 */
/*
 * migrate.c: the one migration of SQL data.
 *
 * It has four stages: primary keys, generated columns, indexes and views. Each entry of a stage is
 * one atomic step, which compares the stored data, rewrites it if it differs, and marks the entry
 * as current. A step that changes rows also marks the indexes that depend on them as invalid.
 *
 * Invariants: I1 the file is sound between any two steps, and an entry whose step fails stays
 *   outdated. I2 no row is deleted, and no constraint or trigger runs. A key that now collides
 *   keeps all its rows: an index with the duplicates flag, and a primary key with exact parts.
 * Costs: one scan of its table for each outdated entry, and a second one if it differs.
 */
#include "sql-lite-frontend/legacy/api/migrate.h"

#include <assert.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/api/table_step.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/legacy/api/migrate_keys.h"
#include "sql-lite-frontend/legacy/ddl/compare_stored.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"
#include "sql-lite-frontend/method/drift.h"

enum stage { STAGE_KEYS, STAGE_COLUMNS, STAGE_INDEXES, STAGE_VIEWS, STAGE_END };

struct migration {
    struct sdb_sql *sql;
    bool is_explicit;
    bool allows_equal; /* the step gives a key the form that holds equal rows */
    enum stage stage;
    uint32_t id; /* of the step's entry */
};

static bool has_unchecked_keys(const struct made *made)
{
    return (made->is_nocase_unchecked || made->is_time_unchecked) && !made->has_equal_keys;
}

/* For a parsed entry. An index waits for its table. */
static bool needs_step(const struct migration *m, const struct schema *schema,
                       const struct made *made)
{
    const bool is_table = made->table && !made->table->is_view;

    switch (m->stage) {
    case STAGE_KEYS:
        return made->table && (m->allows_equal || has_unchecked_keys(made) ||
                               (m->is_explicit && made->has_equal_keys));
    case STAGE_COLUMNS: return is_table && made->has_old_results && !has_unchecked_keys(made);
    case STAGE_INDEXES:
        return made->index && !made->index->table->is_view &&
               !made_is_outdated(sdb__lookup_entry(schema, made->index->table, NULL)) &&
               (m->allows_equal || made_is_outdated(made) || (m->is_explicit && made->is_flagged));
    default: return made->table && !is_table && made->has_old_results;
    }
}

/* ---- steps -------------------------------------------------------------------------------- */

static sdb_status store_entry(const sdb_stmt *host, const struct table *table,
                              const struct made *made)
{
    sdb_txn *txn = table_txn(&host->run, table);

    if (made->entry.has_time_mark) TRY(sdb__txn_need_feature(txn, FEATURE_SQL_TIME_KEYS));
    return sdb__schema_write(host->sql->databases[table->database].db, txn, made);
}

static sdb_status invalidate_index(const sdb_stmt *host, const struct index *index)
{
    struct made made = *sdb__lookup_entry(host->run.schema, index->table, index);

    made.semantics = SEMANTICS_INVALID;
    made.has_old_results = true;
    return store_entry(host, index->table, &made);
}

static sdb_status migrate_keys(const struct migration *m, sdb_stmt *host, struct made made)
{
    const struct table *table = made.table;
    bool has_moved = false;

    if (table->has_exact_key || m->allows_equal)
        TRY(sdb__keys_move(&host->run, table, m->allows_equal ? KEYS_EXACT : KEYS_CURRENT,
                           &has_moved));
    for (const struct index *i = table->indexes; i; i = i->next)
        if (has_moved || (made.is_nocase_unchecked && sdb__key_has_nocase(table, i)))
            TRY(invalidate_index(host, i));
    TRY(sdb__txn_need_feature(table_txn(&host->run, table), FEATURE_SQL_TYPES));
    made.has_equal_keys = m->allows_equal;
    made.is_nocase_unchecked = m->allows_equal && sdb__key_has_nocase(table, NULL);
    made.entry.has_time_mark =
        !m->allows_equal && (made.entry.has_time_mark || made.is_time_unchecked);
    return store_entry(host, table, &made);
}

static sdb_status migrate_columns(sdb_stmt *host, struct made made)
{
    const struct table *table = made.table;
    sdb_status status = sdb__stored_compare(&host->run, table, NULL);

    if (status == SDB_CORRUPT) {
        status = sdb__ddl_pass(host, STATEMENT_WIDEN, NULL, table->database, table->name);
        for (const struct index *i = table->indexes; i && status == SDB_OK; i = i->next)
            if (index_may_use_generated(i)) status = invalidate_index(host, i);
    }
    if (status != SDB_OK)
        return sdb__status_add(status, "cannot recompute the generated columns of table \"%s\"",
                               table->name);
    made.has_old_results = false;
    return store_entry(host, table, &made);
}

static sdb_status migrate_index(const struct migration *m, sdb_stmt *host, struct made made)
{
    struct sdb_sql *sql = m->sql;
    const struct index *index = made.index;
    const sdb_status compared =
        m->allows_equal ? SDB_CORRUPT : sdb__stored_compare(&host->run, index->table, index);

    if (compared != SDB_OK && compared != SDB_CORRUPT)
        return sdb__status_add(compared, "cannot rebuild index \"%s\"", index->name);
    made.entry.has_time_mark |= made.is_time_unchecked;
    made.has_old_results = made.is_nocase_unchecked = false;
    made.is_flagged = m->allows_equal;
    TRY(store_entry(host, index->table, &made));
    /* The check of an index method would take a corrected result for drift. */
    if (compared == SDB_OK && !(index->spec && sdb__index_drift(sql, index))) return SDB_OK;
    return sdb__ddl_reindex(sql, index);
}

static sdb_status migrate_view(sdb_stmt *host, struct made made)
{
    TRY(sdb__matview_refill(host, made.table));
    made.has_old_results = false;
    return store_entry(host, made.table, &made);
}

/* Another connection may have been faster. */
static sdb_status migrate_entry(sdb_stmt *host, const struct table *table, const void *context)
{
    const struct migration *m = context;
    const struct index *index = m->id == table->id ? NULL : table->indexes;

    while (index && index->id != m->id) index = index->next;
    const struct made *made = sdb__lookup_entry(host->run.schema, table, index);

    if (made->entry.id != m->id || !needs_step(m, host->run.schema, made)) return SDB_OK;
    switch (m->stage) {
    case STAGE_KEYS: return migrate_keys(m, host, *made);
    case STAGE_COLUMNS: return migrate_columns(host, *made);
    case STAGE_INDEXES: return migrate_index(m, host, *made);
    default: return migrate_view(host, *made);
    }
}

static sdb_status run_step(struct migration m, const struct made *made)
{
    const struct table_step step = {migrate_entry, &m, .skips_sync = !m.is_explicit};
    struct sdb_sql *sql = m.sql;

    assert(!sql->is_migrating);
    m.id = made->entry.id;
    sql->is_migrating = true;
    sql->running_checks++; /* a query must not cause the side effects of a stored definition */
    const sdb_status status =
        sdb__table_step(sql, made->index ? made->index->table : made->table, &step);

    sql->running_checks--;
    sql->is_migrating = false;
    return status;
}

/* After a collision the key takes the form that holds the rows, and the collision is returned. */
static sdb_status migrate_keeping_rows(struct migration m, const struct made *made)
{
    const sdb_status status = run_step(m, made);
    struct step_outcome collision = {0};

    if (status != SDB_CONSTRAINT || (m.stage != STAGE_KEYS && m.stage != STAGE_INDEXES))
        return status;
    if (made->index)
        (void)FAIL(status, "UNIQUE constraint failed: index '%s' has duplicate keys, and PRAGMA "
                   "integrity_check names the rows; change or delete them, then run REINDEX",
                   made->entry.name);
    TRY(sdb__step_note(&collision, status));
    m.allows_equal = true;
    if (made->index ? made_is_outdated(made) : !made->has_equal_keys) TRY(run_step(m, made));
    return sdb__step_result(&collision);
}

/* ---- stages ------------------------------------------------------------------------------- */

static bool may_store(const struct sdb_sql *sql, int database)
{
    const struct database *d = &sql->databases[database];

    return d->db && !d->is_readonly && !db_is_follower(d->db);
}

static sdb_status consider_entry(const struct migration *m, const struct schema *schema,
                                 int database, const struct made *made)
{
    struct table *table;

    if (made->state == DROPPED ||
        !(made_is_outdated(made) || (m->is_explicit && (made->is_flagged || made->has_equal_keys))))
        return SDB_OK;
    TRY(sdb__schema_use(schema, database, made->entry.table, &table)); /* which parses it */
    return needs_step(m, schema, made) ? migrate_keeping_rows(*m, made) : SDB_OK;
}

static sdb_status run_stage(const struct migration *m, struct step_outcome *outcome)
{
    struct sdb_sql *sql = m->sql;
    sdb_status status = SDB_OK;

    TRY(sdb__session_look(sql));
    struct schema *schema = sql->schema;

    schema->uses++;
    for (int database = 0; database < DATABASES_MOST; database++) {
        const struct made_list *list = &schema->made[database];

        if (!m->is_explicit && !may_store(sql, database)) continue;
        for (size_t i = 0; i < list->count && status == SDB_OK; i++)
            status = sdb__step_note(outcome, consider_entry(m, schema, database, &list->items[i]));
    }
    sdb__schema_free(schema, sql->allocator);
    return status;
}

static sdb_status run_stages(struct migration m)
{
    struct step_outcome outcome = {0};

    for (m.stage = 0; m.stage < STAGE_END; m.stage++) TRY(run_stage(&m, &outcome));
    TRY(sdb__session_look(m.sql));
    return sdb__step_result(&outcome);
}

/* Is this a good moment to write? */
static bool may_migrate_before(const struct sdb_stmt *stmt)
{
    const struct sdb_sql *sql = stmt->sql;
    const struct statement *s = stmt->parse.statement;

    if (sql->depth || sql->running > stmt->steps || sql->pragmas.query_only ||
        s->kind == STATEMENT_REINDEX || stmt->planner.retry.reads_pipe) /* it needs its one plan */
        return false;
    if (session_is_open(sql)) /* only a transaction that writes anyway */
        return !s->explain && (is_change(stmt) || is_definition(stmt));
    /* Programs begin with pragmas, and some of them change results: case_sensitive_like. */
    return s->kind != STATEMENT_PRAGMA || sdb__name_compare(s->name, "integrity_check") == 0 ||
           sdb__name_compare(s->name, "quick_check") == 0;
}

sdb_status sdb__migrate_before(const struct sdb_stmt *stmt)
{
    struct sdb_sql *sql = stmt->sql;
    bool can_store = false, may_lead_later = false;

    if (!migration_is_due(sql) || !may_migrate_before(stmt)) return SDB_OK;
    for (int i = 0; i < DATABASES_MOST; i++) {
        can_store |= i != DATABASE_TEMP && may_store(sql, i);
        may_lead_later |= sql->databases[i].db && db_is_follower(sql->databases[i].db);
    }
    const sdb_status status = can_store ? run_stages((struct migration){.sql = sql}) : SDB_OK;

    if (step_ends_statement(status)) return status;
    if (may_lead_later && !can_store) return SDB_OK;
    sql->schema->migration_tried = sql->settings + 1;
    session_changed(sql);
    return SDB_OK; /* I1; PRAGMA integrity_check lists what is left, and REINDEX says why */
}

sdb_status sdb__migrate_all(struct sdb_sql *sql)
{
    return run_stages((struct migration){.sql = sql, .is_explicit = true});
}

sdb_status sdb__migrate_allow_equal(struct sdb_sql *sql, int database, uint32_t id)
{
    struct migration m = {.sql = sql, .allows_equal = true};
    struct step_outcome outcome = {0};

    TRY(sdb__session_look(sql));
    struct schema *schema = sql->schema;
    const struct made *made = schema->made[database].items;

    TRY(sdb__schema_parse(schema, NULL));
    while (made->entry.id != id) made++;
    m.stage = made->index ? STAGE_INDEXES : STAGE_KEYS;
    schema->uses++;
    const sdb_status status = run_step(m, made);

    sdb__schema_free(schema, sql->allocator);
    TRY(status);
    TRY(run_stage(&(struct migration){.sql = sql, .stage = STAGE_INDEXES}, &outcome));
    return outcome.status == SDB_CONSTRAINT ? SDB_OK : sdb__step_result(&outcome);
}
