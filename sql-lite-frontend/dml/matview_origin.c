/* SPDX-License-Identifier: Apache-2.0 */
/* matview_origin.c: see matview_origin.h. */
#include "sql-lite-frontend/dml/matview_origin.h"

#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/exec/use_record.h"

static const uint8_t uses_key = MATVIEW_USES;

sdb_status sdb__matview_fill_recorded(sdb_stmt *host, const struct matview_query *query,
                                      struct matview_writer *store)
{
    static const uint8_t one_row[] = {0, 2};
    struct use_recorder *recorder;
    struct buffer record = {0};

    TRY(sdb__use_recorder_new(host->sql, &recorder));
    session_expire_plans(host->sql); /* a kept statement reports its tables when it is prepared */
    sdb_status status = sdb__matview_encode_input(
        host, query, (struct matview_encoder){.take = sdb__matview_writer_add, .context = store});

    if (status == SDB_OK) status = sdb__use_recorder_write(recorder, &record);
    sdb__use_recorder_free(recorder);
    if (status == SDB_OK)
        status = sdb__matview_writer_add(
            store, &(struct matview_entry){{&uses_key, 1}, matview_slice(&record),
                                           {one_row, sizeof one_row}});
    sdb__buffer_done(host->sql->allocator, &record);
    return status;
}

static sdb_status judge_by_query(sdb_stmt *host, const struct table *view)
{
    const struct sql_use unknown = {SQL_USES_UNKNOWN, .name = view->name};
    uint64_t stored = 0, computed = 0;
    struct use_recorder *recorder;
    struct matview_query query;

    TRY(sdb__use_recorder_new(host->sql, &recorder));
    sdb_status status = sdb__matview_query(&host->arena, host->run.schema, view, &host->sql->guard,
                                           host->planner.next_source, &query);
    const bool has_indirect_use = recorder->has_indirect_use;

    sdb__use_recorder_free(recorder);
    if (status != SDB_OK || !has_indirect_use) return status;
    /* The recorder of an outer refresh accepts this, and so needs no run. */
    ASIDE(status = sdb__use_check(host->sql, &unknown));
    if (status == SDB_OK) return SDB_OK;
    TRY(sdb__matview_checksum(&host->run, table_txn(&host->run, view), view->keyspace, &stored));
    status = sdb__matview_encode_input(host, &query, (struct matview_encoder){
                                           .take = sdb__matview_add_to_checksum,
                                           .context = &computed});
    if (status != SDB_OK && status != SDB_DENIED && !matview_is_row_error(status)) return status;
    return status == SDB_OK && computed == stored ? SDB_OK : sdb__use_check(host->sql, &unknown);
}

static sdb_status check_unrecorded_origin(const struct run *run, const struct table *view)
{
    sdb_stmt *host;

    TRY(sdb__matview_open_host(run, run->schema, &host));
    const sdb_status status = judge_by_query(host, view);

    nested_free(host);
    return status;
}

static sdb_status check_view_origin(const struct run *run, const struct table *view)
{
    struct matview_reader reader = {.allocator = run->allocator};
    struct matview_entry entry;

    if (!sdb__use_guard_active(run->sql)) return SDB_OK;
    sdb_status status = sdb__matview_reader_start(&reader, table_txn(run, view), view->keyspace,
                                                  &(sdb_range){.prefix = {&uses_key, 1}}, false);

    if (status == SDB_OK) status = sdb__matview_reader_next(&reader, &entry);
    if (status == SDB_OK) status = sdb__use_record_check(run->sql, view->name, entry.record);
    sdb__matview_reader_done(&reader);
    return status == SDB_END ? check_unrecorded_origin(run, view) : status;
}

struct select *sdb__matview_resolve_guarded(struct resolver *r, const struct source *named,
                                            const struct table *view)
{
    struct select *output = sdb__matview_resolve(r, named, view);

    if (output && view->materialization == MATERIALIZED_ON_DEMAND)
        ((struct matview_store_table *)output->from.first->table)->check_origin = check_view_origin;
    return output;
}
