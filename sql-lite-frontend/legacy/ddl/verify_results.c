/* SPDX-License-Identifier: Apache-2.0 */
/* verify_results.c: compares stored results with current ones (legacy/resolve/stale_results.h). */
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/dml/matview.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/txn_base.h"
#include "sql-lite-frontend/legacy/ddl/verify_results.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/legacy/resolve/stale_results.h"

/* SDB_CORRUPT: they differ. SDB_INVALID: the current ones cannot be computed. */
static sdb_status compare_results(struct run *run, const struct table *table,
                                  const struct index *index)
{
    const struct method *method;

    if (table->is_view) return sdb__matview_compare(run, table);
    if (!index || !index->spec) return sdb__ddl_compare_results(run, table, index);
    method = sdb__method_of(run->sql, index->spec, true);
    return method && method->check ? sdb__method_check(run, table) : SDB_CORRUPT;
}

static bool is_verdict_valid(const struct run *run, const struct assumption *a,
                             const struct verdict *verdict)
{
    const sdb_txn *txn = table_txn(run, a->table);

    if (verdict->results != RESULTS_CURRENT) return verdict->results == RESULTS_DIFFER;
    return verdict->epoch == sdb__txn_epoch(txn) &&
           (!db_is_follower(run->sql->databases[a->table->database].db) ||
            (verdict->commit && verdict->commit == sdb__txn_base(txn)));
}

static sdb_status verify_assumption(struct run *run, const struct assumption *a)
{
    struct verdict *verdict = a->index ? &a->index->verdict : &a->table->verdict;

    if (!is_verdict_valid(run, a, verdict)) {
        const sdb_txn *txn = table_txn(run, a->table);
        sdb_status status;

        /* The queries of the comparison must not assume what it is to find out. */
        *verdict = (struct verdict){RESULTS_DIFFER, sdb__txn_epoch(txn), sdb__txn_base(txn)};
        status = compare_results(run, a->table, a->index);
        if (status == SDB_OK) {
            verdict->results = RESULTS_CURRENT;
        } else if (status != SDB_CORRUPT && status != SDB_INVALID) {
            verdict->results = RESULTS_UNKNOWN;
            return status;
        }
    }
    return verdict->results == RESULTS_CURRENT ? SDB_OK : SDB_END;
}

sdb_status sdb__results_verify(struct run *run)
{
    for (const struct assumption *a = run->assumptions; a; a = a->next)
        TRY(verify_assumption(run, a));
    return SDB_OK;
}

sdb_status sdb__results_are_computable(struct run *run, const struct table *table, bool *out)
{
    sdb_status status = table->is_stale ? compare_results(run, table, NULL) : SDB_OK;

    for (const struct index *i = table->indexes; i; i = i->next)
        if (i->state == INDEX_STALE && (status == SDB_OK || status == SDB_CORRUPT))
            status = compare_results(run, table, i);
    *out = status != SDB_INVALID;
    return status == SDB_CORRUPT || status == SDB_INVALID ? SDB_OK : status;
}
