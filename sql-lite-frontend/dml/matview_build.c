/* SPDX-License-Identifier: Apache-2.0 */
/* matview_build.c: runs the whole input query of a view, to fill the view. */
#include <stdio.h>

#include "engine/pager/superblock.h"
#include "engine/text/warning_list.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/matview/matview_inputs.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/dml/matview_index.h"
#include "sql-lite-frontend/dml/matview_origin.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/method/uncommitted_rows.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/method/drift.h"

sdb_status sdb__matview_open_host(const struct run *run, const struct schema *schema,
                                  sdb_stmt **out)
{
    static const char text[] = "SELECT 1";
    sdb_stmt *host;

    TRY(sdb__nested_text(run->sql, text, strlen(text), &host));
    ((struct schema *)schema)->uses++;
    sdb__schema_free((struct schema *)host->planner.schema, run->sql->allocator);
    host->planner.schema = host->run.schema = schema;
    host->planner.retry.is_impossible = true;
    host->may_be_cached = false;
    memcpy(host->run.txns, run->txns, sizeof run->txns);
    host->run.deadline_ns = run->deadline_ns;
    host->run.runs++;
    *out = host;
    return SDB_OK;
}

sdb_status sdb__matview_encode_input(sdb_stmt *host, const struct matview_query *query,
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

/* ---- rows from a dump or a backup --------------------------------------------------------- */

/* Stops at a subquery. */
static bool inline_parameter(void *context, struct expr *x)
{
    const struct run *run = context;

    if (x->kind == EXPR_PARAM)
        *x = (struct expr){.kind = EXPR_VALUE, .value = run->params[x->column - 1], .at = x->at};
    return !x->select;
}

/* Makes the VALUES of the statement the input of the view. */
static sdb_status resolve_given_rows(sdb_stmt *stmt, sdb_stmt *host, struct matview_query *query)
{
    struct parse p = stmt->parse;
    struct resolver r = {.p = &p, .schema = host->run.schema, .next_source = query->next_source,
                         .guard = session_guard(stmt->sql)};

    if (*query->layout.shape != MATVIEW_SNAPSHOT)
        return FAIL(SDB_INVALID, "INSERT VALUES requires a view that is REFRESH ON DEMAND");
    p.arena = &host->arena;
    query->input = sdb__select_copy(&p, p.statement->select);
    TRY(p.status);
    if (!sdb__select_walk(query->input, NULL, inline_parameter, &stmt->run))
        return FAIL(SDB_INVALID, "INSERT VALUES cannot have a subquery");
    sdb__resolve_select(&r, query->input, NULL, NULL);
    TRY(p.status);
    query->next_source = r.next_source;
    if (query->input->column_count == query->layout.key_count) return SDB_OK;
    return FAIL(SDB_INVALID, "expected %u values but got %u", query->layout.key_count,
                query->input->column_count);
}

/* The position after the last stored row. */
static sdb_status find_end_position(const struct run *run, const struct table *view, int64_t *out)
{
    static const uint8_t tag = MATVIEW_GROUP;
    struct matview_reader reader = {.allocator = run->allocator};
    struct ordered_value last = {.whole = -1};
    struct matview_entry entry;
    sdb_status status = sdb__matview_reader_start(&reader, table_txn(run, view), view->keyspace,
                                                  &(sdb_range){.prefix = {&tag, 1}}, true);

    if (status == SDB_OK) status = sdb__matview_reader_next(&reader, &entry);
    if (status == SDB_OK &&
        (entry.key.size < 2 ||
         !sdb__ordered_number((const uint8_t *)entry.key.data + 1, entry.key.size - 1, false,
                              &last) || last.whole < 0 || last.whole > INT64_MAX / 2))
        status = sdb__matview_corrupt();
    sdb__matview_reader_done(&reader);
    if (status != SDB_END) TRY(status);
    *out = last.whole + 1;
    return SDB_OK;
}

/* ---- filling ------------------------------------------------------------------------------ */

sdb_status sdb__matview_run_indexer(sdb_stmt *host, const struct table *view,
                                    const struct matview_query *query, const struct index *only,
                                    int64_t position)
{
    struct matview_indexer indexer;
    sdb_status status;

    host->run.exact_like = false;
    status = sdb__matview_indexer_plan(&host->planner, view, query, only, &indexer);
    if (status == SDB_OK)
        status = position == MATVIEW_CHECK_ONLY ? sdb__matview_indexer_check(&indexer)
                                                : sdb__matview_indexer_fill(&indexer, position);
    sdb__matview_indexer_done(&indexer);
    return status;
}

/* No transaction may commit a change of the view's rows that has not seen this one's. */
static sdb_status claim_sources(sdb_stmt *host, const struct matview_query *query)
{
    if (*query->layout.shape == MATVIEW_SNAPSHOT) return SDB_OK;
    for (const struct source *s = query->input->from.first; s; s = s->next)
        TRY(sdb__ddl_claim(host, s->table));
    return SDB_OK;
}

static sdb_status fill_maintained(sdb_stmt *host, const struct matview_query *query,
                                  struct matview_writer *store, sdb_keyspace *keyspace)
{
    struct matview_inputs inputs = {store->allocator, query, store->txn, .keyspace = keyspace};
    struct matview_encoder encoder = {.take = sdb__matview_writer_add, .context = store,
                                      .inputs = &inputs};
    sdb_status status;

    if (query->drift) {
        TRY(sdb__matview_begin_recording(store->txn, keyspace));
        encoder.record_input = sdb__matview_inputs_add;
    }
    status = sdb__matview_encode_input(host, query, encoder);
    sdb__matview_inputs_done(&inputs);
    return status;
}

/*
 * Only stored rows need the names of release 0.6.0. Those of a maintained view must go on matching
 * its query, also after a refresh, a migration or a dump.
 */
static bool may_compute_old_names(const sdb_stmt *stmt, const struct table *view)
{
    return view->materialization == MATERIALIZED_CURRENT &&
           (!stmt || stmt->parse.statement->kind != STATEMENT_CREATE_VIEW ||
            dump_is_loading(stmt->sql));
}

/* `stmt` is NULL in a migration, which no authorizer sees. */
static sdb_status fill_view(sdb_stmt *stmt, sdb_stmt *host, const struct table *view,
                            struct matview_writer *store)
{
    struct matview_encoder encoder = {.take = sdb__matview_writer_add, .context = store};
    const struct select *given = stmt ? stmt->parse.statement->select : NULL;
    struct matview_query query;

    TRY(sdb__matview_query(&host->arena, host->run.schema, view,
                           stmt ? session_guard(host->sql) : NULL, host->planner.next_source,
                           &query));
    if (query.refusal) return FAIL(SDB_INVALID, "%s", query.refusal);
    if (query.name_error && !given && !may_compute_old_names(stmt, view))
        return FAIL(SDB_INVALID, "%s", query.name_error);
    TRY(claim_sources(host, &query));
    TRY(sdb__matview_writer_begin(store, table_txn(&host->run, view), view->keyspace));
    if (!given) {
        TRY(sdb__matview_writer_clear(store));
    } else {
        if (!given->values) return SDB_OK; /* CREATE DEFERRED */
        TRY(resolve_given_rows(stmt, host, &query));
        TRY(sdb__ddl_claim(host, view));
        TRY(find_end_position(&host->run, view, &encoder.position));
        store->writes_bases = true;
    }
    if (given)
        TRY(sdb__matview_encode_input(host, &query, encoder));
    else if (*query.layout.shape != MATVIEW_SNAPSHOT)
        TRY(fill_maintained(host, &query, store, view->keyspace));
    else
        TRY(sdb__matview_fill_recorded(host, &query, store));
    sdb__uncommitted_add(host->sql, view, store->growth);
    return sdb__matview_run_indexer(host, view, &query, NULL, encoder.position);
}

static sdb_status fill_in_host(sdb_stmt *stmt, const struct run *run, const struct schema *schema,
                               const struct table *view)
{
    struct matview_writer store = {
        .allocator = sdb__db_allocator(run->sql->databases[view->database].db)};
    sdb_status status;
    sdb_stmt *host;

    TRY(sdb__matview_open_host(run, schema, &host));
    status = fill_view(stmt, host, view, &store);
    sdb__matview_writer_done(&store);
    nested_free(host);
    return status;
}

sdb_status sdb__matview_refill(struct sdb_stmt *stmt, const struct table *view)
{
    assert(view->materialization == MATERIALIZED_CURRENT);
    return matview_named(fill_in_host(NULL, &stmt->run, stmt->sql->schema, view), view);
}

/* Runs the query without any effect. */
static sdb_status compute_view(sdb_stmt *host, const struct table *view, bool as_new)
{
    uint64_t checksum = 0;
    struct matview_query query;

    TRY(sdb__matview_query(&host->arena, host->run.schema, view, NULL, host->planner.next_source,
                           &query));
    if (query.refusal) return FAIL(SDB_INVALID, "%s", query.refusal);
    if (query.name_error && as_new) return FAIL(SDB_INVALID, "%s", query.name_error);
    return sdb__matview_encode_input(host, &query, (struct matview_encoder){
                            .take = sdb__matview_add_to_checksum, .context = &checksum});
}

static sdb_status try_computing(const struct run *run, const struct table *view, bool as_new)
{
    sdb_status status;
    sdb_stmt *host;

    if (view->materialization != MATERIALIZED_CURRENT) return SDB_OK;
    TRY(sdb__matview_open_host(run, run->sql->schema, &host));
    status = compute_view(host, view, as_new);
    nested_free(host);
    return status;
}

sdb_status sdb__matview_check_as_new(const struct run *run, const struct table *view)
{
    return try_computing(run, view, true);
}

sdb_status sdb__matview_start_recording(const struct run *run, const struct schema *schema,
                                        const struct table *view)
{
    sdb_status status;
    sdb_stmt *host;

    TRY(sdb__matview_open_host(run, schema, &host));
    status = compute_view(host, view, false);
    nested_free(host);
    if (status != SDB_OK) return matview_is_row_error(status) ? SDB_END : status;
    return fill_in_host(NULL, run, schema, view);
}

static bool has_no_drift(void *sql, struct expr *x)
{
    return x->kind != EXPR_CALL || !sdb__expr_may_drift(sql, x);
}

bool sdb__matview_may_drift(const struct schema *schema, const struct table *view)
{
    struct arena arena = {.allocator = schema->sql->allocator};
    struct matview_query query = {0};
    sdb_status status = SDB_END;

    if (view->materialization == MATERIALIZED_CURRENT)
        ASIDE(status = sdb__matview_query(&arena, schema, view, NULL, 0, &query));
    const bool may_drift =
        status == SDB_OK &&
        (query.drift ||
         (view->indexes && !sdb__select_walk(query.output, NULL, has_no_drift, schema->sql)));

    sdb__arena_done(&arena);
    return may_drift || status == SDB_NOMEM;
}

/* A dump may have a view whose query is now refused. It stays empty, and reading it fails. */
static sdb_status fill_from_dump(struct sdb_stmt *stmt, const struct table *view)
{
    struct sdb_sql *sql = stmt->sql;
    const sdb_status status = try_computing(&stmt->run, view, false);
    char what[WARNING_BYTES];

    if (status == SDB_OK) return fill_in_host(stmt, &stmt->run, sql->schema, view);
    if (status != SDB_INVALID) return status;
    (void)snprintf(what, sizeof what, "it cannot be computed: %s", sdb_errmsg());
    sdb__dump_warn(sql, view->name, what);
    return sdb__schema_mark(sql->databases[view->database].db, table_txn(&stmt->run, view),
                            sql->schema, view->database, view->id, INDEX_STALE);
}

sdb_status sdb__matview_build(struct sdb_stmt *stmt, const struct table *view)
{
    const bool is_new = stmt->parse.statement->kind == STATEMENT_CREATE_VIEW;
    const struct database *database = &stmt->sql->databases[view->database];

    TRY(sdb__database_may_write(database));
    TRY(sdb__ddl_judge_callers(stmt));
    if (is_new && view->materialization == MATERIALIZED_CURRENT &&
        !stmt->sql->pragmas.bears_mistakes)
        TRY(matview_named(sdb__matview_check_connection(stmt), view));
    if (is_new && dump_is_loading(stmt->sql))
        TRY(matview_named(fill_from_dump(stmt, view), view));
    else
        TRY(matview_named(fill_in_host(stmt, &stmt->run, stmt->sql->schema, view), view));
    return is_new ? sdb__txn_need_feature(table_txn(&stmt->run, view), FEATURE_SQL_STANDARD)
                  : SDB_OK;
}

static sdb_status fill_index(sdb_stmt *host, const struct index *index)
{
    const struct table *view = index->table;
    struct matview_query query;

    TRY(sdb__matview_query(&host->arena, host->run.schema, view, NULL, host->planner.next_source,
                           &query));
    TRY(claim_sources(host, &query));
    TRY(sdb__ddl_claim(host, view));
    return sdb__matview_run_indexer(host, view, &query, index, 0);
}

sdb_status sdb__matview_build_index(struct sdb_stmt *stmt, int database, const char *name)
{
    const struct schema *schema = stmt->sql->schema;
    const struct index *index = sdb__schema_index(schema, database, name);
    const struct table *view = index->table;
    sdb_db *db = stmt->sql->databases[database].db;
    sdb_txn *txn = table_txn(&stmt->run, view);
    sdb_status status;
    sdb_stmt *host;

    if (view->is_stale && dump_is_loading(stmt->sql)) /* see fill_from_dump */
        return sdb__txn_need_feature(txn, FEATURE_SQL_3_54);
    TRY(sdb__matview_open_host(&stmt->run, schema, &host));
    status = view->is_stale ? sdb__matview_refill(stmt, view)
                            : matview_named(fill_index(host, index), view);
    if (status == SDB_OK && view->is_stale)
        status = sdb__schema_mark(db, txn, schema, database, view->id, INDEX_READY);
    if (status == SDB_OK) status = sdb__txn_need_feature(txn, FEATURE_SQL_3_54);
    nested_free(host);
    return status;
}

sdb_status sdb__matviews_rebuild(struct sdb_stmt *stmt, const struct table *table)
{
    const struct table *view;
    size_t position = 0;
    sdb_status status;

    TRY(sdb__session_schema(stmt->sql, stmt->run.txns));
    while ((status = sdb__matviews_next(stmt->sql->schema, table, &position, &view)) == SDB_OK)
        TRY(sdb__matview_build(stmt, view));
    return status == SDB_END ? SDB_OK : status;
}
