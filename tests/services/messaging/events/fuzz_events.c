/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_events.c: the input is read as a stored record, as the body of an append, and as the
 * definition of a projection. An event must read back as one line of JSON, and a projection must
 * leave nothing in the schema once it is refused or dropped.
 */
#include <stdlib.h>

#include "engine/text/json.h"
#include "services/messaging/events/http/events_service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int check_event(void *context, const sdb_event *event)
{
    struct text_writer out = {.allocator = &sdb__mem_default};
    struct json value;

    (void)context;
    sdb__events_write_json(&out, event);
    if (!sdb__json_whole(out.buffer.data, out.buffer.size, &value) ||
        memchr(out.buffer.data, '\n', out.buffer.size))
        abort();
    writer_done(&out);
    return 0;
}

static int fail_on_row(void *context, sdb_stmt *row)
{
    (void)context;
    (void)row;
    abort();
}

static void use_database(const sdb_event_batch *batch, const char *definition)
{
    const sdb_sql_options options = {sizeof options, .memory_bytes = 1 << 24, .time_ms = 2000};
    const sdb_event_query query = {.size = sizeof query};
    sdb_sql *sql;
    sdb_db *db;

    if (sdb_open(":memory:", NULL, &db) || sdb_sql_open(db, &options, &sql) ||
        sdb_sql_set_limit(sql, SDB_LIMIT_ATTACHED, 0))
        abort();
    (void)!sdb_events_append(db, NULL, batch, NULL);
    if (sdb_events_read(db, NULL, &query, check_event, NULL)) abort();
    if (sdb_projection_define(sql, "p", definition) == SDB_OK) {
        (void)!sdb_projections_run(sql);
        if (sdb_projection_drop(sql, "p")) abort();
    }
    if (sdb_sql_exec(sql, "SELECT 1 FROM sqlite_schema WHERE name <> 'sqlite_sequence'",
                     fail_on_row, NULL))
        abort();
    sdb_sql_close(sql);
    if (sdb_close(db)) abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const sdb_event_data event = {.type = "T"};
    sdb_event_batch batch = {"s", 0, &event, 1};
    struct arena arena = {.allocator = &sdb__mem_default};
    char *text = strndup(size ? (const char *)data : "", size);
    struct event_record record;

    (void)sdb__events_decode((sdb_slice){data, size}, &record);
    (void)sdb__events_parse_batch((sdb_slice){data, size}, &arena, &batch);
    if (sdb__events_check_json("input", text) == SDB_OK) use_database(&batch, text);
    sdb__arena_done(&arena);
    free(text);
    return 0;
}
