/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_events.c: the SQL functions of the event store and its projections
 * (docs/messaging/events.md).
 */
#include <stdio.h>

#include "index/model/data_kind.h"
#include "sql-lite-frontend/api/session.h"
#include "services/messaging/events/sql/projection.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/expr/sql_feature.h"

static sdb_status optional_text(sdb_call *call, unsigned arg, const char **out_text)
{
    *out_text = NULL;
    return sdb_arg_type(call, arg) == SDB_NULL ? SDB_OK : sdb__builtin_text(call, arg, out_text);
}

/* ---- events ------------------------------------------------------------------------------- */

/* The handlers of projections name the tables of the main database. */
static sdb_status refuse_inline(struct event_store *store, void *context)
{
    const sdb_event_batch *batch = context;
    bool has_inline;

    TRY(sdb__events_has_inline(store, batch->stream, &has_inline));
    if (!has_inline) return SDB_OK;
    return FAIL(SDB_INVALID, "stream \"%s\" has an inline projection, which cannot run in an "
                "attached database; open that file as the main database", batch->stream);
}

static sdb_status append_to_attached(sdb_call *call, sdb_event_batch *batch,
                                     sdb_append_result *out_result)
{
    TRY(sdb__events_writing(sdb__builtin_db(call), sdb__builtin_txn(call), refuse_inline, batch));
    return sdb_events_append(sdb__builtin_db(call), sdb__builtin_txn(call), batch, out_result);
}

static sdb_status append_event(sdb_call *call)
{
    sdb_event_data event;
    sdb_event_batch batch = {NULL, SDB_EVENTS_ANY, &event, 1};
    uint64_t expected = UINT64_MAX;
    sdb_append_result result;

    TRY(sdb__builtin_text(call, 0, &batch.stream));
    TRY(sdb__builtin_text(call, 1, &event.type));
    TRY(optional_text(call, 2, &event.data));
    TRY(sdb__builtin_number(call, 3, 0, INT64_MAX, &expected));
    TRY(optional_text(call, 4, &event.id));
    TRY(optional_text(call, 5, &event.metadata));
    if (expected != UINT64_MAX) batch.expected_version = (int64_t)expected;
    TRY(sdb__builtin_database(call) == DATABASE_MAIN
            ? sdb_events_append_sql(sdb_call_sql(call), &batch, &result)
            : append_to_attached(call, &batch, &result));
    sdb_give_int(call, (int64_t)result.version);
    return SDB_OK;
}

static sdb_status store_snapshot(sdb_call *call)
{
    const char *stream, *state;
    uint64_t version = 0;

    TRY(sdb__builtin_text(call, 0, &stream));
    TRY(sdb__builtin_number(call, 1, 1, INT64_MAX, &version));
    TRY(sdb__builtin_text(call, 2, &state));
    return sdb_events_snapshot(sdb__builtin_db(call), sdb__builtin_txn(call), stream, version,
                               state);
}

static sdb_status delete_events(sdb_call *call)
{
    uint64_t expected = UINT64_MAX, count;
    const char *stream;

    TRY(sdb__builtin_text(call, 0, &stream));
    TRY(sdb__builtin_number(call, 1, 0, INT64_MAX, &expected));
    TRY(sdb_events_delete(sdb__builtin_db(call), sdb__builtin_txn(call), stream,
                          expected == UINT64_MAX ? SDB_EVENTS_ANY : (int64_t)expected, &count));
    sdb_give_int(call, (int64_t)count);
    return SDB_OK;
}

static sdb_status give_head(sdb_call *call)
{
    const char *stream = NULL;
    uint64_t head;

    if (sdb_call_args(call)) TRY(sdb__builtin_text(call, 0, &stream));
    TRY(sdb_events_head(sdb__builtin_db(call), sdb__builtin_txn(call), stream, &head));
    sdb_give_int(call, (int64_t)head);
    return SDB_OK;
}

static sdb_status read_options(sdb_call *call, unsigned arg, sdb_event_query *query)
{
    struct json_field fields[] = {{.name = "after"}, {.name = "to"}, {.name = "until_ms"},
                                  {.name = "backward"}, {.name = "snapshot"}, {.name = "type"}};
    bool is_backward = false, from_snapshot = false;
    struct json options;

    TRY(sdb__builtin_object(call, arg, &options));
    TRY(sdb__fields_find(options, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_number(&fields[0], 0, INT64_MAX, &query->after));
    TRY(sdb__field_number(&fields[1], 1, INT64_MAX, &query->to));
    TRY(sdb__field_number(&fields[2], 1, INT64_MAX, &query->until_ms));
    TRY(sdb__field_flag(&fields[3], &is_backward));
    TRY(sdb__field_flag(&fields[4], &from_snapshot));
    TRY(sdb__field_text(&fields[5], sdb__builtin_arena(call), &query->type));
    if (is_backward) query->flags |= SDB_EVENTS_BACKWARD;
    if (from_snapshot) query->flags |= SDB_EVENTS_FROM_SNAPSHOT;
    return SDB_OK;
}

#define EVENT_COLUMNS "position, stream, version, type, data, metadata, id, time_ms"

static sdb_status give_event(sdb_call *call, const sdb_event *event)
{
    if (event->position) sdb_give_int(call, (int64_t)event->position);
    else sdb_give_null(call);
    sdb__builtin_give_string(call, event->stream);
    sdb_give_int(call, (int64_t)event->version);
    sdb__builtin_give_string(call, event->type);
    sdb__builtin_give_string(call, event->data);
    sdb__builtin_give_string(call, event->metadata);
    sdb__builtin_give_string(call, event->id);
    sdb_give_int(call, (int64_t)event->time_ms);
    return sdb_give_row(call);
}

struct event_scan {
    struct event_reader reader;
    char stream[SDB_EVENTS_NAME_MAX + 2]; /* one more, so that a long name stays too long */
    char type[SDB_EVENTS_NAME_MAX + 1];
};

static sdb_status start_scan(sdb_call *call, struct event_scan *scan, bool has_stream)
{
    sdb_event_query query = {.size = sizeof query};
    struct event_store store;

    if (has_stream) {
        TRY(sdb__builtin_text(call, 0, &query.stream));
        (void)snprintf(scan->stream, sizeof scan->stream, "%s", query.stream);
        query.stream = scan->stream;
    }
    TRY(read_options(call, has_stream, &query));
    (void)snprintf(scan->type, sizeof scan->type, "%s", query.type ? query.type : "");
    TRY(sdb__events_open(sdb__builtin_txn(call), &store));
    return sdb__events_reader_init(&scan->reader, &store, &query);
}

static sdb_status scan_events(sdb_call *call, bool has_stream)
{
    struct event_scan *scan = sdb_call_state(call, sizeof *scan);
    sdb_event event;
    sdb_status status;

    if (!scan) return SDB_NOMEM;
    if (!scan->reader.store.db) TRY(start_scan(call, scan, has_stream));
    status = sdb__events_reader_next(&scan->reader, &event);
    while (status == SDB_OK && !event_is_selected(&event, *scan->type ? scan->type : NULL)) {
        status = sdb__builtin_check(call);
        if (status == SDB_OK) status = sdb__events_reader_next(&scan->reader, &event);
    }
    if (status == SDB_OK) status = give_event(call, &event);
    sdb__arena_done(&scan->reader.arena); /* a scan may be abandoned after any row */
    return status;
}

static sdb_status scan_stream(sdb_call *call)
{
    return scan_events(call, true);
}

static sdb_status scan_log(sdb_call *call)
{
    return scan_events(call, false);
}

static sdb_status scan_names(sdb_call *call)
{
    char *name = sdb_call_state(call, SDB_EVENTS_NAME_MAX + 1);
    struct event_store store;
    uint64_t version;
    bool is_live;

    if (!name) return SDB_NOMEM;
    TRY(sdb__events_open(sdb__builtin_txn(call), &store));
    do {
        TRY(sdb__builtin_check(call));
        TRY(sdb__events_next_name(&store, EVENTS_BY_STREAM, name));
        TRY(sdb__events_head(&store, name, &version));
        TRY(sdb__events_is_live(&store, name, version, &is_live));
    } while (!is_live);
    sdb__builtin_give_string(call, name);
    sdb_give_int(call, (int64_t)version);
    return sdb_give_row(call);
}

/* ---- projections -------------------------------------------------------------------------- */

static sdb_status scan_projections(sdb_call *call)
{
    struct projection *projection = sdb_call_state(call, sizeof *projection);
    struct event_store store;
    sdb_projection_info info;

    if (!projection) return SDB_NOMEM;
    TRY(sdb__events_open(sdb__builtin_txn(call), &store));
    TRY(sdb__projection_next(&store, projection));
    TRY(sdb__projection_describe(&store, projection, sdb__builtin_arena(call), &info));
    sdb__builtin_give_string(call, info.name);
    sdb__builtin_give_string(call, info.is_building ? "building" : "live");
    sdb_give_int(call, info.is_inline);
    sdb_give_int(call, (int64_t)info.position);
    sdb_give_int(call, (int64_t)info.lag);
    sdb__builtin_give_string(call, info.error);
    sdb__builtin_give_string(call, info.definition);
    return sdb_give_row(call);
}

static sdb_status run_named_command(sdb_call *call)
{
    const char *verb = strchr(call->call->function->name, '_') + 1, *name, *definition;
    sdb_sql *sql = sdb_call_sql(call);

    if (strcmp(verb, "run") == 0) return sdb__projections_catch_up(sql);
    TRY(sdb__builtin_text(call, 0, &name));
    if (strcmp(verb, "rebuild") == 0) return sdb_projection_rebuild(sql, name);
    if (strcmp(verb, "retry") == 0) return sdb_projection_retry(sql, name);
    if (strcmp(verb, "skip") == 0) return sdb_projection_skip(sql, name);
    if (strcmp(verb, "drop") == 0) return sdb_projection_drop(sql, name);
    TRY(sdb__builtin_text(call, 1, &definition));
    return sdb_projection_define(sql, name, definition);
}

/* These change the schema, which is safe only while no statement is changing a table. */
static sdb_status manage_projection(sdb_call *call)
{
    const sdb_sql *sql = sdb_call_sql(call);
    sdb_stmt *caller = sql->stmts;
    sdb_status status;

    while (caller && !caller->steps) caller = caller->next;
    if (!caller || sql->running > 1 || caller->parse.statement->kind != STATEMENT_SELECT)
        return FAIL(SDB_INVALID, "%s() can be used only in a top-level SELECT",
                    call->call->function->name);
    caller->calls_method = true; /* allows CREATE INDEX */
    status = run_named_command(call);
    caller->calls_method = false;
    return status;
}

static const struct builtin events_functions[] = {
    BUILTIN_SCALAR("events_append", 2, 6, BUILTIN_WRITES, append_event),
    BUILTIN_SCALAR("events_snapshot", 3, 3, BUILTIN_WRITES, store_snapshot),
    BUILTIN_SCALAR("events_delete", 1, 2, BUILTIN_WRITES, delete_events),
    BUILTIN_SCALAR("events_head", 0, 1, BUILTIN_READS, give_head),
    BUILTIN_TABLE("events_read", 1, 2, BUILTIN_READS, scan_stream, EVENT_COLUMNS),
    BUILTIN_TABLE("events_log", 0, 1, BUILTIN_READS, scan_log, EVENT_COLUMNS),
    BUILTIN_TABLE("events_streams", 0, 0, BUILTIN_READS, scan_names, "stream, version"),
    BUILTIN_TABLE("projections_list", 0, 0, BUILTIN_READS, scan_projections,
                  "name, state, inline, position, lag, error, definition"),
    BUILTIN_SCALAR("projections_run", 0, 0, BUILTIN_WRITES, manage_projection),
    BUILTIN_SCALAR("projection_define", 2, 2, BUILTIN_WRITES, manage_projection),
    BUILTIN_SCALAR("projection_rebuild", 1, 1, BUILTIN_WRITES, manage_projection),
    BUILTIN_SCALAR("projection_retry", 1, 1, BUILTIN_WRITES, manage_projection),
    BUILTIN_SCALAR("projection_skip", 1, 1, BUILTIN_WRITES, manage_projection),
    BUILTIN_SCALAR("projection_drop", 1, 1, BUILTIN_WRITES, manage_projection),
    BUILTIN_END};

extern const struct data_kind sdb__kind_events, sdb__kind_projections;

const struct sql_feature sdb__feature_events = {
    .txn_functions = events_functions,
    .kinds = FEATURE_KINDS(&sdb__kind_events, &sdb__kind_projections),
};
