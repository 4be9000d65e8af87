/* SPDX-License-Identifier: Apache-2.0 */
/*
 * migrate.c: the one migration of SQL data.
 *
 * It has four stages: primary keys, generated columns, indexes and views. Each entry of a stage is
 * one atomic step, which compares the stored data, rewrites it if it differs, and marks the entry
 * as current. To load the schema less often, one step first marks all columns or indexes that are
 * equal. A step that changes rows also marks the indexes that depend on them as invalid. FTS
 * tables belong to the second stage.
 *
 * Invariants: I1 the file is sound between any two steps, and an entry whose step fails stays
 *   outdated. I2 no row is deleted, and no constraint or trigger runs. A key that now collides
 *   keeps all its rows: an index with the duplicates flag, and a primary key with exact parts.
 * Costs: one scan of its table for each outdated entry, and a second one if it differs.
 */
#include "sql-lite-frontend/legacy/api/migrate.h"

#include <assert.h>
#include <sdb/share.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/turns.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/api/table_step.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/legacy/api/migrate_keys.h"
#include "sql-lite-frontend/legacy/ddl/compare_stored.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"
#include "sql-lite-frontend/method/instance.h"

enum stage { STAGE_KEYS, STAGE_COLUMNS, STAGE_INDEXES, STAGE_VIEWS, STAGE_END };
enum { LOCK_WAIT_MS = 5000 };

struct migration {
    struct sdb_sql *sql;
    const struct statement *reindex; /* whose argument limits what is explicit; may be NULL */
    bool is_explicit;  /* failures are returned, and keys with equal rows are tried again */
    bool allows_equal; /* the step gives a key the form that holds equal rows */
    bool marks_equal;  /* the step is mark_equal_entries */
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

/* Marks generated columns or an index as current. */
static sdb_status store_as_current(const sdb_stmt *host, struct made made, bool has_duplicates)
{
    made.has_old_results = false;
    if (!made.index) return store_entry(host, made.table, &made);
    made.entry.has_time_mark |= made.is_time_unchecked;
    made.is_nocase_unchecked = false;
    made.is_flagged = has_duplicates;
    return store_entry(host, made.index->table, &made);
}

static sdb_status migrate_columns(sdb_stmt *host, const struct made *made)
{
    const struct table *table = made->table;
    sdb_status status = sdb__stored_compare(&host->run, table, NULL);

    if (status == SDB_CORRUPT) {
        status = sdb__ddl_pass(host, STATEMENT_WIDEN, NULL, table->database, table->name);
        for (const struct index *i = table->indexes; i && status == SDB_OK; i = i->next)
            if (index_may_use_generated(i)) status = invalidate_index(host, i);
    }
    if (status != SDB_OK)
        return sdb__status_add(status, "cannot recompute the generated columns of table \"%s\"",
                               table->name);
    return store_as_current(host, *made, false);
}

static sdb_status migrate_index(const struct migration *m, sdb_stmt *host, const struct made *made)
{
    const struct index *index = made->index;
    const sdb_status compared =
        m->allows_equal ? SDB_CORRUPT : sdb__stored_compare(&host->run, index->table, index);

    if (compared != SDB_OK && compared != SDB_CORRUPT)
        return sdb__status_add(compared, "cannot rebuild index \"%s\"", index->name);
    TRY(store_as_current(host, *made, m->allows_equal));
    if (compared == SDB_OK) return SDB_OK;
    return sdb__ddl_reindex(m->sql, index);
}

static sdb_status migrate_terms(sdb_stmt *host, const struct table *table, const struct made *made)
{
    struct method_ref ref = {.table = table, .index = made->index};
    const struct method *method = sdb__method_of(host->sql, ref_spec(&ref), ref.index != NULL);
    sdb_txn *txn = table_txn(&host->run, table);
    struct opened *opened;

    /* This fails while an earlier release has the file open, which spares the scan. */
    TRY(sdb__txn_need_feature(txn, sdb__schema_semantics_features(SQL_SEMANTICS_VERSION)));
    if (method && (!method->migrate || sdb__method_predates(method, table)))
        return store_as_current(host, *made, false);
    sdb_status status = sdb__instance_get(host->sql, &ref, false, &opened);

    if (status == SDB_OK) {
        struct instance *instance = &opened->instance;

        status = sdb__instance_begin_write(opened, txn);
        if (status == SDB_OK) status = instance->method->migrate(instance, &host->run);
        sdb__instance_put(opened);
    }
    if (status != SDB_OK)
        return sdb__status_add(status, "cannot update the terms of \"%s\"", made->entry.name);
    return store_as_current(host, *made, false);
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
    if (made_has_old_terms(made)) return migrate_terms(host, table, made);
    switch (m->stage) {
    case STAGE_KEYS: return migrate_keys(m, host, *made);
    case STAGE_COLUMNS: return migrate_columns(host, made);
    case STAGE_INDEXES: return migrate_index(m, host, made);
    default: return migrate_view(host, *made);
    }
}

static const struct table *table_of_entry(const struct made *made)
{
    return made->index ? made->index->table : made->table;
}

/* Adds an entry to `equal` if it needs only its mark. Its own step reports any failure. */
static sdb_status collect_if_equal(const struct migration *m, sdb_stmt *host,
                                   const struct made *made, struct buffer *equal)
{
    struct sdb_sql *sql = m->sql;

    if (made->state == DROPPED || !made_is_outdated(made) || made->is_flagged ||
        !needs_step(m, host->run.schema, made) || made_has_old_terms(made))
        return SDB_OK;
    const struct table *table = table_of_entry(made);
    const struct table *outer = sdb__hidden_work_begin(sql, table, !sdb__use_may_read(sql, table));
    sdb_status status = sdb__stored_compare(&host->run, table, made->index);

    status = sdb__hidden_work_end(sql, outer, status);
    if (status != SDB_OK) return step_ends_statement(status) ? status : SDB_OK;
    TRY(sdb__txn_claim(table_txn(&host->run, table), table->keyspace));
    return sdb__buffer_append(sql->allocator, equal, made, sizeof *made);
}

/* For the whole database of `first`. A mark makes the next comparison load the schema again. */
static sdb_status mark_equal_entries(sdb_stmt *host, const struct table *first, const void *context)
{
    const struct migration *m = context;
    const struct made_list *list = &host->run.schema->made[first->database];
    struct buffer equal = {0};
    sdb_status status = SDB_OK;

    for (size_t i = 0; i < list->count && status == SDB_OK; i++)
        status = collect_if_equal(m, host, &list->items[i], &equal);
    const struct made *entries = (const void *)equal.data;

    for (size_t i = 0; i < equal.size / sizeof *entries && status == SDB_OK; i++)
        status = store_as_current(host, entries[i], false);
    sdb__buffer_done(m->sql->allocator, &equal);
    return status;
}

static sdb_status run_step(struct migration m, const struct made *made)
{
    const struct table_step step = {m.marks_equal ? mark_equal_entries : migrate_entry, &m,
                                    .skips_sync = !m.is_explicit};
    struct sdb_sql *sql = m.sql;

    assert(!sql->is_migrating);
    m.id = made->entry.id;
    sql->is_migrating = true;
    sql->running_checks++; /* a query must not cause the side effects of a stored definition */
    const sdb_status status = sdb__table_step(sql, table_of_entry(made), &step);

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

/* Whether a REINDEX statement names the parsed entry, its table, or an index of that table. */
static bool reindex_concerns(const struct migration *m, const struct made *made)
{
    struct table *table = made->index ? made->index->table : made->table;
    const struct index results = {.name = table->name, .table = table, .has_expressions = true};

    for (const struct index *i = table->indexes; i; i = i->next)
        if ((!made->index || i == made->index) && sdb__reindex_selects(m->sql, m->reindex, i))
            return true;
    return !made->index && sdb__reindex_selects(m->sql, m->reindex, &results);
}

/* SDB_END: the entry needs no step in this stage. */
static sdb_status consider_entry(struct migration m, const struct schema *schema, int database,
                                 const struct made *made)
{
    struct table *table;

    if (made->state == DROPPED ||
        !(made_is_outdated(made) || (m.is_explicit && (made->is_flagged || made->has_equal_keys))))
        return SDB_END;
    TRY(sdb__schema_use(schema, database, made->entry.table, &table)); /* which parses it */
    if (!needs_step(&m, schema, made)) return SDB_END;
    if (m.marks_equal) return run_step(m, made);
    const bool is_ignored = m.reindex && !reindex_concerns(&m, made);
    const sdb_status status = migrate_keeping_rows(m, made);

    return is_ignored && !step_ends_statement(status) ? SDB_OK : status;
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
        for (size_t i = 0; i < list->count && status == SDB_OK; i++) {
            const sdb_status result = consider_entry(*m, schema, database, &list->items[i]);

            if (result == SDB_END) continue;
            status = sdb__step_note(outcome, result);
            if (m->marks_equal) break;
        }
    }
    sdb__schema_free(schema, sql->allocator);
    return status;
}

static sdb_status run_stages(struct migration m)
{
    struct step_outcome outcome = {0}, ignored = {0};

    for (m.stage = 0; m.stage < STAGE_END; m.stage++) {
        if (m.stage == STAGE_COLUMNS || m.stage == STAGE_INDEXES)
            TRY(run_stage(&(struct migration){.sql = m.sql, .marks_equal = true, .stage = m.stage},
                          &ignored));
        TRY(run_stage(&m, &outcome));
    }
    TRY(sdb__session_look(m.sql));
    return sdb__step_result(&outcome);
}

static bool has_outdated_entry(const struct schema *schema, int database)
{
    const struct made_list *list = &schema->made[database];

    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].state != DROPPED && made_is_outdated(&list->items[i])) return true;
    return false;
}

/*
 * A transaction that holds the write lock must not conflict, so the steps take turns with it.
 * SDB_END: one is open, and the statement does not need the migration yet.
 */
static sdb_status run_stages_in_turn(const struct sdb_stmt *stmt)
{
    struct sdb_sql *sql = stmt->sql;
    const bool writes = is_change(stmt) || is_definition(stmt), kept_lock = sdb__share_keeps_lock();
    bool has_taken[DATABASES_MOST] = {false}, is_busy = false;
    sdb_status status = SDB_END;

    for (int i = 0; i < DATABASES_MOST && !session_is_open(sql); i++) {
        sdb_db *db = sql->databases[i].db;

        if (!may_store(sql, i) || !has_outdated_entry(sql->schema, i) || sdb_share_has_lock(db))
            continue;
        const sdb_status locked = sdb_share_lock(db, writes ? LOCK_WAIT_MS : 0);

        has_taken[i] = locked == SDB_OK;
        is_busy |= locked == SDB_BUSY;
    }
    sdb__share_set_keeps_lock(true);
    if (!is_busy || (writes && stmt->steps)) status = run_stages((struct migration){.sql = sql});
    sdb__share_set_keeps_lock(kept_lock);
    for (int i = 0; i < DATABASES_MOST; i++)
        if (has_taken[i]) sdb_share_unlock(sql->databases[i].db);
    return status;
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
    /* Programs begin with pragmas, and some of them change results or forbid writes. */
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
    const sdb_status status = can_store ? run_stages_in_turn(stmt) : SDB_OK;

    if (step_ends_statement(status)) return status;
    if (status == SDB_END || (may_lead_later && !can_store)) return SDB_OK;
    sql->schema->migration_tried = sql->settings + 1;
    session_changed(sql);
    return SDB_OK; /* I1; PRAGMA integrity_check lists what is left, and REINDEX says why */
}

sdb_status sdb__migrate_all(struct sdb_sql *sql)
{
    return run_stages((struct migration){.sql = sql, .is_explicit = true});
}

sdb_status sdb__migrate_for_reindex(struct sdb_sql *sql, const struct statement *s)
{
    return run_stages((struct migration){.sql = sql, .reindex = s, .is_explicit = true});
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
