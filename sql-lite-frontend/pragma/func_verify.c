/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_verify.c: what PRAGMA statements ask of the database.
 *
 * integrity_check: whether the file is sound, and each row in the indexes of its table, once and as
 * it should be, and has its chunks. A line for each problem; of a table the first one, or those of
 * its chunks. quick_check leaves the file out.
 * setting: those that are told when the statement runs (settings.c).
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/legacy/ddl/compare_stored.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/method/drift.h"
#include "sql-lite-frontend/schema/chunk_audit.h"

static void add_problem(void *context, const char *problem)
{
    struct sql_text *t = context;

    if (t->buffer.size) sdb__text_add(t, "\n");
    sdb__text_add(t, problem);
}

/* Reports a stale table that a migration (legacy/api/migrate.h) would fail on. */
static sdb_status report_stale(struct run *run, const struct table *table,
                               struct sql_text *problems)
{
    const struct sdb_sql *sql = run->sql;
    sdb_status status;

    if (sql->pragmas.query_only || sql->databases[table->database].is_readonly) return SDB_OK;
    status = table->is_stale ? sdb__stored_compare(run, table, NULL) : SDB_OK;
    for (const struct index *i = table->indexes; i; i = i->next)
        if (i->state == INDEX_STALE && (status == SDB_OK || status == SDB_CORRUPT))
            status = sdb__stored_compare(run, table, i);
    if (status != SDB_INVALID) return status == SDB_CORRUPT ? SDB_OK : status;
    add_problem(problems, table->is_view ? "rows of " : "indexes or generated columns of ");
    sdb__text_add(problems, table->name);
    sdb__text_add(problems, " are out of date, and cannot be recomputed (");
    sdb__text_add(problems, sdb_errmsg());
    sdb__text_add(problems, "): correct that, and run REINDEX");
    return SDB_OK;
}

/* SDB_CORRUPT: a problem was added. Without a chunk keyspace, reading the rows finds any. */
static sdb_status verify_chunks(struct run *run, const struct table *table,
                                struct sql_text *problems)
{
    sdb_txn *txn = run->txns[table->database];

    if (table->is_view || table->spec || !sdb__chunk_keyspace(txn, table->keyspace)) return SDB_OK;
    return sdb__table_check_chunks(txn, table, &run->sql->watch, add_problem, problems);
}

static sdb_status verify_tables(struct run *run, const char *name, struct sql_text *problems)
{
    TRY(sdb__schema_parse(run->schema, NULL));
    for (const struct table *i = run->schema->tables; i; i = i->next) {
        sdb_status status = SDB_OK;

        if (!i->keyspace || (*name && sdb__name_compare(i->name, name) != 0)) continue;
        if (run->sql->drift_check != DRIFT_CHECK_ONLY) {
            TRY(report_stale(run, i, problems));
            status = verify_chunks(run, i, problems);
        }
        if (status == SDB_CORRUPT) continue;
        TRY(status);
        status = i->is_view ? sdb__matview_check(run, i)
                 : i->spec  ? SDB_OK : sdb__ddl_pass_apart(run, run->schema, STATEMENT_VERIFY, i);
        if (status == SDB_OK) status = sdb__method_check(run, i);
        if (status == SDB_CORRUPT) add_problem(problems, sdb_errmsg());
        if (status != SDB_OK && status != SDB_CORRUPT) return status;
    }
    return problems->status;
}

static sdb_status verify_files(const struct sdb_sql *sql, struct sql_text *problems)
{
    for (int i = 0; i < DATABASES_MOST; i++) {
        sdb_db *db = sql->databases[i].db;
        sdb_status status = db ? sdb_check(db, add_problem, NULL, problems, NULL) : SDB_OK;

        if (status != SDB_OK && status != SDB_CORRUPT) return status;
    }
    return SDB_OK;
}

/* Of a table, or of all; and whether of the file, too. */
static sdb_status f_integrity(const struct call *call, const struct value *const *args,
                              unsigned count, struct value *out)
{
    struct sql_text problems = {.allocator = call->run->allocator};
    const char *name = "";
    sdb_status status = SDB_OK;

    (void)count;
    if (args[0]->type == VALUE_TEXT && args[0]->size)
        name = sdb__string_keep(call->arena, args[0]->data, args[0]->size);
    if (!name) return SDB_NOMEM;
    call->run->sql->running_checks++;
    if (!*name && sdb__value_truth(args[1]) == 1)
        status = verify_files(call->run->sql, &problems);
    call->run->is_quick_check = sdb__value_truth(args[1]) != 1;
    if (status == SDB_OK) status = verify_tables(call->run, name, &problems);
    call->run->sql->running_checks--;
    *out = problems.buffer.size ? value_text(problems.buffer.data, problems.buffer.size)
                                : value_text("ok", 2);
    if (status == SDB_OK) status = sdb__value_keep(call->arena, out);
    sdb__buffer_done(problems.allocator, &problems.buffer);
    return status;
}

sdb_status sdb__setting_read(const struct run *run, int64_t place, sdb_slice name,
                             struct value *out)
{
    sdb_keyspace *keyspace;
    sdb_slice value;
    uint64_t number;
    sdb_status status;

    *out = value_int(0);
    if (place < 0 || place >= DATABASES_MOST || !run->txns[place]) return SDB_OK;
    status = sdb_keyspace_open(run->sql->databases[place].db, SQL_SETTINGS,
                               SDB_KEYSPACE_MUST_EXIST, &keyspace);
    if (status == SDB_OK) status = sdb_get(run->txns[place], keyspace, name, &value);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (value.size != sizeof number) return FAIL(SDB_CORRUPT, "a stored PRAGMA setting is corrupt");
    memcpy(&number, value.data, sizeof number);
    *out = value_int((int64_t)le64toh(number));
    return SDB_OK;
}

/* setting(name, place) */
static sdb_status f_setting(const struct call *call, const struct value *const *args,
                            unsigned count, struct value *out)
{
    (void)count;
    if (args[0]->type != VALUE_TEXT) return FAIL(SDB_INVALID,
                                                 "the argument of setting() must be TEXT");
    return sdb__setting_tell(call->run, sdb__value_integer(args[1]),
                             (sdb_slice){args[0]->data, args[0]->size}, out);
}

const struct function sdb__functions_verify[] = {
    {.name = "setting", 2, 2, IMPURE, f_setting, .needs = NEEDS_CONNECTION},
    {.name = "integrity_check", 2, 2, IMPURE, f_integrity, .needs = NEEDS_CONNECTION},
    {.name = NULL},
};
