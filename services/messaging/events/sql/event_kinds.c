/* SPDX-License-Identifier: Apache-2.0 */
/* event_kinds.c: event streams and projections as kinds of data. */
#include "index/model/data_kind.h"
#include "services/messaging/events/sql/projection.h"

static sdb_status check_event_record(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    const struct event_store store = {scope->db, scope->txn, scope->keyspace, NULL};
    struct event_record record;
    struct event_key event;

    TRY(sdb__events_decode(value, &record));
    if (kind_tag(key) != EVENTS_BY_POSITION) return SDB_OK;
    if (strlen(record.texts[0]) > SDB_EVENTS_NAME_MAX)
        return FAIL(SDB_CORRUPT, "a stream name in the event log is too long");
    key = sdb__events_key(&event, EVENTS_BY_STREAM, record.texts[0], record.numbers[0]);
    return sdb__events_get_existing(&store, key, NULL, &record);
}

const struct data_kind sdb__kind_events = {
    KIND_FACTS("events"), .keyspaces = KIND_NAMES(EVENTS_KEYSPACE),
    .catalog = {(const char[]){EVENTS_BY_STREAM}, 1}, .check = check_event_record};

static sdb_status drop_projection(struct kind_scope *scope, const char *name)
{
    return sdb_projection_drop(scope->sql, name);
}

const struct data_kind sdb__kind_projections = {
    KIND_TABLE_FACTS("projections"), .host = &sdb__kind_events,
    .catalog = {(const char[]){EVENTS_PROJECTIONS}, 1}, .drop = drop_projection};
