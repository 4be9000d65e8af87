/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_build.c: runs the whole input query of a view, to fill the view or to check it.
 *
 * The check needs no memory for rows. It sums each counter times a hash of its entry and slot,
 * which gives the same number for the input rows as for the entries that they add up to.
 */
#include "engine/base/bytes.h"
#include "sql-lite-frontend/api/nested.h"
#include "sql-lite-frontend/dml/matview_query.h"
#include "sql-lite-frontend/plan/plan_from.h"

/* A statement that lends its memory and its planner, and runs in the transactions of `run`. */
static sdb_status open_host(const struct run *run, const struct schema *schema, sdb_stmt **out)
{
    static const char text[] = "SELECT 1";
    sdb_stmt *host;

    TRY(sdb__nested_text(run->sql, text, strlen(text), &host));
    ((struct schema *)schema)->uses++;
    sdb__schema_free((struct schema *)host->planner.schema, run->sql->allocator);
    host->planner.schema = host->run.schema = schema;
    host->may_be_cached = false;
    memcpy(host->run.txns, run->txns, sizeof run->txns);
    host->run.deadline_ns = run->deadline_ns;
    host->run.runs++;
    *out = host;
    return SDB_OK;
}

static sdb_status encode_input(sdb_stmt *host, const struct matview_query *query,
                               struct matview_encoder encoder)
{
    const struct source result = {.number = query->store, .columns = query->input->columns,
                                  .column_count = query->input->column_count};
    sdb_status status;
    struct op *rows;

    if (*query->layout.shape != MATVIEW_SNAPSHOT) host->run.exact_like = false;
    host->planner.next_source = query->next_source;
    rows = sdb__plan_select(&host->planner, query->input, NULL, result.number);
    if (rows) rows = sdb__plan_real_affinity(&host->planner, &result, rows);
    TRY(host->parse.status);
    encoder.arena.allocator = host->run.allocator;
    status = sdb__matview_encode(&encoder, &query->layout, rows, 1);
    sdb__matview_encoder_done(&encoder);
    return status;
}

static sdb_status fill_view(sdb_stmt *host, const struct table *view, struct matview_writer *store)
{
    struct matview_query query;

    TRY(sdb__matview_query(&host->arena, host->run.schema, view, session_guard(host->sql),
                           host->planner.next_source, &query));
    if (*query.layout.shape != MATVIEW_SNAPSHOT)
        for (const struct source *s = query.input->from.first; s; s = s->next)
            TRY(sdb__ddl_claim(host, s->table));
    TRY(sdb__matview_writer_begin(store, table_txn(&host->run, view), view->keyspace));
    TRY(sdb__matview_writer_clear(store));
    return encode_input(host, &query, (struct matview_encoder){.take = sdb__matview_writer_add,
                                                               .context = store});
}

sdb_status sdb__matview_build(struct sdb_stmt *stmt, const struct table *view)
{
    const struct database *database = &stmt->sql->databases[view->database];
    struct matview_writer store = {.allocator = sdb__db_allocator(database->db)};
    sdb_status status;
    sdb_stmt *host;

    TRY(sdb__database_may_write(database));
    TRY(sdb__ddl_judge_callers(stmt));
    TRY(open_host(&stmt->run, stmt->sql->schema, &host));
    status = matview_named(fill_view(host, view, &store), view);
    sdb__matview_writer_done(&store);
    sdb_stmt_free(host);
    return status;
}

/* ---- checking ----------------------------------------------------------------------------- */

static sdb_status add_to_checksum(void *context, const struct matview_entry *entry)
{
    const uint64_t seed = sdb__digest(entry->record.data, entry->record.size,
                                      sdb__digest(entry->key.data, entry->key.size, 0));
    sdb_slice counters = entry->counters;
    uint64_t *checksum = context;

    for (struct view_counter c; sdb__counters_next(&counters, &c);)
        *checksum += (sdb__digest(&c.slot, sizeof c.slot, seed) | 1) * (uint64_t)c.value;
    return SDB_OK;
}

static sdb_status checksum_entries(const struct run *run, const struct table *view, uint8_t tag,
                                   uint64_t *checksum)
{
    struct matview_reader reader = {.allocator = run->allocator};
    struct matview_entry entry;
    sdb_status status = sdb__matview_reader_start(&reader, table_txn(run, view), view->keyspace,
                                                  (sdb_slice){&tag, 1}, false);

    while (status == SDB_OK && (status = sdb__matview_reader_next(&reader, &entry)) == SDB_OK) {
        (void)add_to_checksum(checksum, &entry);
        status = run_check(run);
    }
    sdb__matview_reader_done(&reader);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status compare_with_query(sdb_stmt *host, const struct table *view)
{
    uint64_t stored = 0, computed = 0;
    struct matview_query query;

    TRY(checksum_entries(&host->run, view, MATVIEW_EXTREME, &stored));
    TRY(checksum_entries(&host->run, view, MATVIEW_GROUP, &stored));
    if (view->materialization != MATERIALIZED_CURRENT) return SDB_OK;
    TRY(sdb__matview_query(&host->arena, host->run.schema, view, NULL, host->planner.next_source,
                           &query));
    TRY(encode_input(host, &query,
                     (struct matview_encoder){.take = add_to_checksum, .context = &computed}));
    if (stored == computed) return SDB_OK;
    return FAIL(SDB_CORRUPT, "its rows differ from its query; run REFRESH MATERIALIZED VIEW");
}

sdb_status sdb__matview_check(const struct run *run, const struct table *view)
{
    sdb_status status;
    sdb_stmt *host;

    TRY(open_host(run, run->schema, &host));
    status = matview_named(compare_with_query(host, view), view);
    sdb_stmt_free(host);
    return status == SDB_INVALID ? SDB_CORRUPT : status; /* such as a lost base table */
}
