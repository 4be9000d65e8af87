/* SPDX-License-Identifier: Apache-2.0 */
/* table_step.c: see table_step.h. */
#include "sql-lite-frontend/api/table_step.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/exec/taken_messages.h"
#include "sql-lite-frontend/method/instance.h"

struct running_step {
    struct sdb_sql *sql;
    const struct table *table; /* of an earlier schema */
    const struct table_step *step;
};

static sdb_status run_in_host(const struct running_step *r)
{
    struct sdb_sql *sql = r->sql;
    struct run lender = {.sql = sql};
    sdb_stmt *host;

    TRY(sdb__session_schema(sql, sql->txns));
    TRY(sdb__schema_parse(sql->schema, NULL));
    const struct table *table =
        sdb__schema_table_by_id(sql->schema, r->table->database, r->table->id);

    if (!table || table->keyspace != r->table->keyspace) return SDB_OK;
    TRY(sdb__txn_claim(sql->txns[table->database], table->keyspace));
    memcpy((void *)lender.txns, (const void *)sql->txns, sizeof sql->txns);
    sql->depth++;
    sdb_status status = sdb__matview_open_host(&lender, sql->schema, &host);

    if (status == SDB_OK) {
        struct schema *schema = sql->schema; /* the step may read another */

        schema->uses++;
        status = r->step->run(host, table, r->step->context);
        nested_free(host);
        sdb__schema_free(schema, sql->allocator);
    }
    sql->depth--;
    sql->last_changer = NULL;
    return status;
}

static sdb_status run_in_own_txn(void *context, bool *out_again)
{
    const struct running_step *r = context;
    struct sdb_sql *sql = r->sql;
    sdb_txn *txns[DATABASES_MOST];
    sdb_status status;

    *out_again = true;
    session_doubt_schema(sql);
    TRY(sdb__txns_begin(sql, SDB_TXN_WRITE, sql->txns));
    if (r->step->skips_sync)
        sdb_txn_set_durability(sql->txns[r->table->database], SDB_DURABILITY_NONE);
    status = run_in_host(r);
    if (status == SDB_OK) status = sdb__methods_sync(sql);
    memcpy((void *)txns, (const void *)sql->txns, sizeof txns);
    memset((void *)sql->txns, 0, sizeof sql->txns);
    if (status == SDB_OK) status = sdb__txns_end(sql, txns);
    sdb__txns_abort(txns);
    sdb__methods_end_txn(sql, status == SDB_OK);
    if (sql->taken) sdb__taken_end_txn(sql, status == SDB_OK);
    session_doubt_schema(sql);
    sdb__session_settle(sql);
    return status;
}

static sdb_status run_in_open_txn(const struct running_step *r)
{
    struct sdb_sql *sql = r->sql;
    uint64_t savepoints[DATABASES_MOST];
    sdb_status status;

    TRY(sdb__methods_begin_statement(sql, true));
    status = sdb__txns_mark(sql->txns, savepoints);
    if (status == SDB_OK) {
        status = run_in_host(r);
        if (status != SDB_OK) ASIDE(sdb__txns_rollback(sql->txns, savepoints));
        sdb__txns_release(sql->txns, savepoints);
    }
    sdb__methods_end_statement(sql, status == SDB_OK);
    return status;
}

sdb_status sdb__table_step(struct sdb_sql *sql, const struct table *table,
                           const struct table_step *step)
{
    struct running_step r = {sql, table, step};

    TRY(sdb__session_may_write(sql));
    TRY(sdb__database_may_write(&sql->databases[table->database]));
    const struct table *outer = sdb__hidden_work_begin(sql, table, !sdb__use_may_read(sql, table));
    const sdb_status status =
        session_is_open(sql) ? run_in_open_txn(&r) : sdb__txn_try(run_in_own_txn, &r, 0);

    return sdb__hidden_work_end(sql, outer, status);
}

sdb_status sdb__step_note(struct step_outcome *outcome, sdb_status status)
{
    if (status == SDB_OK || step_ends_statement(status)) return status;
    outcome->status = status;
    (void)snprintf(outcome->message, sizeof outcome->message, "%s", sdb_errmsg());
    return SDB_OK;
}

sdb_status sdb__step_result(const struct step_outcome *outcome)
{
    return outcome->status == SDB_OK ? SDB_OK : FAIL(outcome->status, "%s", outcome->message);
}
