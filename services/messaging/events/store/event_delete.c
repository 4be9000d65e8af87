/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_delete.c: deletes a stream.
 *
 * Versions and positions must stay dense, because readers look them up and subscribers store them.
 * Each event therefore becomes a tombstone, which keeps only its numbers, and which reads skip.
 */
#include <inttypes.h>

#include "index/model/model.h"
#include "services/messaging/events/store/event_store.h"

struct stream_deletion {
    const char *stream;
    int64_t expected_version;
    uint64_t count;
};

static sdb_status delete_all_under(const struct event_store *store, enum event_table table,
                                   const char *stream)
{
    struct event_key key;
    const size_t size = sdb__events_key(&key, table, stream, 0).size - sizeof(uint64_t);

    return sdb_del_range(store->txn, store->keyspace, &(sdb_range){.prefix = {key.bytes, size}});
}

static sdb_status delete_stream(struct event_store *store, void *context)
{
    struct stream_deletion *deletion = context;
    uint64_t version = 0;

    TRY(sdb__events_head(store, deletion->stream, &version));
    if (deletion->expected_version >= 0 && (uint64_t)deletion->expected_version != version)
        return FAIL(SDB_CONSTRAINT, "wrong expected version: stream \"%s\" is at version %" PRIu64
                    ", not %" PRId64, deletion->stream, version, deletion->expected_version);
    if (deletion->expected_version >= 0 && version) { /* against a concurrent append */
        struct event_key room;
        const sdb_slice next =
            sdb__events_key(&room, EVENTS_BY_STREAM, deletion->stream, version + 1);

        TRY(sdb__model_guard(store->txn, store->keyspace, next, next));
    }
    for (deletion->count = 0; version; version--, deletion->count++) {
        struct event_key room;
        const sdb_slice key = sdb__events_key(&room, EVENTS_BY_STREAM, deletion->stream, version);
        struct event_record record;

        TRY(sdb__events_get_existing(store, key, NULL, &record));
        if (!strcmp(record.texts[0], EVENT_TOMBSTONE)) break; /* so are all before it */
        TRY(sdb__events_put(store, key, &(struct event_record){
                                            {record.numbers[0], record.numbers[1]},
                                            {EVENT_TOMBSTONE, "null"}}));
    }
    if (!deletion->count) return SDB_OK;
    TRY(delete_all_under(store, EVENTS_BY_ID, deletion->stream));
    return delete_all_under(store, EVENTS_SNAPSHOTS, deletion->stream);
}

sdb_status sdb_events_delete(sdb_db *db, sdb_txn *txn, const char *stream, int64_t expected_version,
                             uint64_t *out_count)
{
    struct stream_deletion deletion = {stream, expected_version, 0};

    TRY(sdb__events_check_name("a stream name", stream));
    if (expected_version < SDB_EVENTS_ANY)
        return FAIL(SDB_INVALID, "the expected version must not be negative");
    TRY(sdb__events_writing(db, txn, delete_stream, &deletion));
    if (out_count) *out_count = deletion.count;
    return SDB_OK;
}
