/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_check.c: compares a view with its query.
 *
 * The check needs no memory for rows. It sums each counter times a hash of its entry and slot,
 * which gives the same number for the input rows as for the entries that they add up to.
 */
#include "engine/base/bytes.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/matview/matview_inputs.h"
#include "sql-lite-frontend/dml/matview_index.h"
#include "sql-lite-frontend/dml/matview_origin.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/method/drift.h"

sdb_status sdb__matview_add_to_checksum(void *checksum, const struct matview_entry *entry)
{
    const uint64_t seed = sdb__digest(entry->record.data, entry->record.size,
                                      sdb__digest(entry->key.data, entry->key.size, 0));
    sdb_slice counters = entry->counters;
    uint64_t *sum = checksum;

    for (struct view_counter c; sdb__counters_next(&counters, &c);)
        *sum += (sdb__digest(&c.slot, sizeof c.slot, seed) | 1) * (uint64_t)c.value;
    return SDB_OK;
}

sdb_status sdb__matview_checksum(const struct run *run, sdb_txn *txn, sdb_keyspace *keyspace,
                                 uint64_t *checksum)
{
    static const uint8_t tags[] = {MATVIEW_EXTREME, MATVIEW_GROUP + 1};
    const sdb_slice lower = {&tags[0], 1}, upper = {&tags[1], 1};
    struct matview_reader reader = {.allocator = run->allocator};
    struct matview_entry entry;
    sdb_status status = sdb__matview_reader_start(
        &reader, txn, keyspace, &(sdb_range){.lower = &lower, .upper = &upper}, false);

    while (status == SDB_OK && (status = sdb__matview_reader_next(&reader, &entry)) == SDB_OK) {
        status = sdb__matview_add_to_checksum(checksum, &entry);
        if (status == SDB_OK) status = run_check(run);
    }
    sdb__matview_reader_done(&reader);
    return status == SDB_END ? SDB_OK : status;
}

/* What a view's input rows add up to. */
struct input_sums {
    uint64_t entries, identities;
};

static sdb_status sum_inputs(sdb_stmt *host, const struct table *view,
                             const struct matview_query *query, bool are_recorded,
                             struct input_sums *out)
{
    struct matview_inputs inputs = {host->run.allocator, query, table_txn(&host->run, view),
                                    view->keyspace, .checksum = &out->identities};
    struct matview_encoder encoder = {
        .arena.allocator = host->run.allocator, .take = sdb__matview_add_to_checksum,
        .context = &out->entries, .record_input = query->drift ? sdb__matview_inputs_add : NULL,
        .inputs = &inputs};
    const sdb_status status = are_recorded
                                  ? sdb__matview_inputs_replay(&inputs, &host->run, &encoder)
                                  : sdb__matview_encode_input(host, query, encoder);

    sdb__matview_encoder_done(&encoder);
    sdb__matview_inputs_done(&inputs);
    return status;
}

static sdb_status fail_as_different(void)
{
    return FAIL(SDB_CORRUPT, "its rows differ from its query; run REFRESH MATERIALIZED VIEW");
}

/*
 * A view that records its input rows must be their sum, and unless its filter may drift, they must
 * come from the same base rows as the query's. Without them, drift cannot be told from damage.
 */
static sdb_status compare_with_query(sdb_stmt *host, const struct table *view,
                                     const struct matview_query *query, uint64_t stored,
                                     bool allows_drift)
{
    struct input_sums computed = {0}, recorded = {0};
    bool is_recorded = false;

    TRY(sum_inputs(host, view, query, false, &computed));
    if (query->drift)
        TRY(sdb__matview_is_recorded(table_txn(&host->run, view), view->keyspace, &is_recorded));
    if (is_recorded) TRY(sum_inputs(host, view, query, true, &recorded));
    const bool has_other_rows = is_recorded && recorded.identities != computed.identities;

    if (is_recorded && recorded.entries != stored) return fail_as_different();
    if (stored == computed.entries && !has_other_rows) return SDB_OK;
    if (!query->drift || !allows_drift || (has_other_rows && !(query->drift & DRIFT_FILTER)))
        return fail_as_different();
    return sdb__drift_fail("materialized view", view->name, "run REINDEX");
}

static sdb_status check_entries(sdb_stmt *host, const struct table *view, bool compares)
{
    const bool checks_indexes = view->indexes && (compares || !view->is_stale);
    struct matview_query query;
    uint64_t stored = 0;
    sdb_status status;

    TRY(sdb__matview_checksum(&host->run, table_txn(&host->run, view), view->keyspace, &stored));
    if (!compares && !checks_indexes) return SDB_OK;
    status = sdb__matview_query(&host->arena, host->run.schema, view, NULL,
                                host->planner.next_source, &query);
    if (status == SDB_INVALID && !compares) { /* it needs a function that this connection lacks */
        for (const struct index *i = view->indexes; i; i = i->next)
            TRY(sdb__matview_checksum(&host->run, table_txn(&host->run, view), i->keyspace,
                                      &stored));
        return SDB_OK;
    }
    TRY(status);
    if (compares) TRY(compare_with_query(host, view, &query, stored, !view->is_stale));
    return checks_indexes ? sdb__matview_run_indexer(host, view, &query, NULL, MATVIEW_CHECK_ONLY)
                          : SDB_OK;
}

static sdb_status check_in_host(const struct run *run, const struct table *view, bool compares)
{
    sdb_status status;
    sdb_stmt *host;

    TRY(sdb__matview_open_host(run, run->schema, &host));
    status = matview_named(check_entries(host, view, compares), view);
    nested_free(host);
    return status;
}

sdb_status sdb__matview_check(const struct run *run, const struct table *view)
{
    const sdb_status status =
        check_in_host(run, view, view->materialization == MATERIALIZED_CURRENT && !view->is_stale);

    return status == SDB_INVALID ? SDB_CORRUPT : status; /* such as a lost base table */
}

sdb_status sdb__matview_compare(const struct run *run, const struct table *view)
{
    sdb_status status;

    if (sdb__matview_reads_stale_table(run->schema, view))
        return matview_named(FAIL(SDB_CORRUPT, "one of its tables needs REINDEX"), view);
    status = check_in_host(run, view, true);
    return matview_is_row_error(status) ? SDB_INVALID : status;
}
