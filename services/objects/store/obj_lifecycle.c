/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_lifecycle.c: applies lifecycle rules.
 *
 * Short read transactions scan a bucket up to the next entry that is due. The action then runs in
 * its own transaction, and is skipped if the entry has changed meanwhile.
 */
#include <inttypes.h>
#include <stdio.h>

#include "services/objects/store/obj_blob.h"
#include "services/objects/store/obj_rules.h"

enum { ENTRIES_PER_SCAN = 1000 };

struct lifecycle {
    sdb_db *db;
    sdb_objects_task *task;
    uint64_t now_ms;
    sdb_listing what;
    struct arena arena;
    const struct obj_rule *rules;
    uint64_t rules_digest;
    sdb_status failure; /* of an action; the run continues */
    char message[400];

    /* The entry at which the scan has stopped. */
    sdb_object_name name;
    char key[SDB_OBJECT_KEY_MAX + 1], version[SDB_OBJECT_ID_SIZE];
    struct obj_record record; /* without its attributes */
    uint64_t attributes_digest, noncurrent;
    struct obj_verdict verdict;
    unsigned scanned;
    sdb_object_writer *writer;
};

static uint64_t digest_of(sdb_slice bytes)
{
    return sdb__digest(bytes.data, bytes.size, 0);
}

static sdb_status inspect(void *context, const sdb_object *entry, const struct obj_record *record)
{
    struct lifecycle *run = context;
    struct obj_candidate candidate = {entry, run->what == SDB_LIST_UPLOADS, entry->modified_ms, 0};

    if (entry->is_latest) {
        run->noncurrent = 0;
    } else {
        candidate.since_ms = run->record.modified_ms;
        candidate.newer_noncurrent = run->noncurrent++;
    }
    run->verdict = sdb__obj_evaluate(run->rules, &candidate, run->now_ms);
    run->record = *record;
    run->attributes_digest = digest_of(record->attributes);
    (void)snprintf(run->key, sizeof run->key, "%s", entry->key);
    (void)snprintf(run->version, sizeof run->version, "%016" PRIx64, record->sequence);
    return ++run->scanned == ENTRIES_PER_SCAN || run->verdict.is_expired || run->verdict.transition
               ? SDB_END : SDB_OK;
}

/* The rules are read for each scan, so that removing one stops its effect at once. */
static sdb_status scan_entries(struct obj_store *store, void *context)
{
    struct lifecycle *run = context;
    char key[sizeof run->key], version[sizeof run->version];
    const sdb_list_options options = {.what = run->what, .after = key, .after_version = version};
    sdb_slice json;

    memcpy(key, run->key, sizeof key);
    memcpy(version, run->version, sizeof version);
    TRY(sdb_bucket_config_get(run->db, store->txn, run->name.bucket, SDB_BUCKET_LIFECYCLE, &json));
    if (!run->rules || digest_of(json) != run->rules_digest) {
        sdb__arena_reset(&run->arena);
        run->rules_digest = digest_of(json);
        TRY(sdb__obj_parse_rules(&run->arena, json, &run->rules));
    }
    run->scanned = 0;
    if (run->rules) TRY(sdb__obj_list(store, &options, inspect, run));
    return run->scanned ? SDB_OK : SDB_END;
}

static sdb_status find_unchanged(struct obj_store *store, const struct lifecycle *run,
                                 struct obj_record *out_record)
{
    TRY(sdb__obj_find(store, out_record));
    return out_record->is_latest == run->record.is_latest &&
                   memcmp(&out_record->content, &run->record.content, OBJ_ID_BYTES) == 0 &&
                   digest_of(out_record->attributes) == run->attributes_digest
               ? SDB_OK : SDB_END;
}

static sdb_status expire_version(struct obj_store *store, void *run)
{
    sdb_object_name name = store->name;
    struct obj_record record;
    struct obj_key key;

    TRY(find_unchanged(store, run, &record));
    if (record.is_latest && record.is_marker) {
        const sdb_status older =
            sdb__obj_seek(store, &key, obj_object_key(&key, OBJ_NONCURRENT, store).size);

        if (older != SDB_END) return older == SDB_OK ? SDB_END : older;
    } else if (record.is_latest) {
        name.version = NULL;
    }
    return sdb_object_delete(store->db, store->txn, &name, NULL, NULL);
}

static sdb_status switch_class(struct obj_store *store, void *context)
{
    const struct lifecycle *run = context;
    struct obj_record record;
    sdb_object object;

    TRY(find_unchanged(store, run, &record));
    TRY(sdb__obj_describe(&store->arena, "", &record, &object));
    object.attributes.label = run->verdict.transition->label;
    if (run->verdict.transition->storage) record.storage = run->verdict.transition->storage;
    TRY(sdb__obj_encode_attributes(&store->arena, &object.attributes, &record.attributes));
    if (run->writer) TRY(sdb__obj_replace_data(store, run->writer, &record));
    return sdb__obj_update(store, &record);
}

static sdb_status copy_data(struct lifecycle *run, sdb_object_reader *reader)
{
    sdb_slice data;

    TRY(sdb_object_writer_open(run->db, run->verdict.transition->storage, &run->writer));
    for (uint64_t offset = 0; offset < run->record.size; offset += data.size) {
        TRY(sdb__obj_poll(run->task));
        TRY(sdb_object_read(reader, offset, &data));
        TRY(sdb_object_write(run->writer, data.data, data.size));
    }
    return sdb_object_writer_finish(run->writer, NULL);
}

static sdb_status change_entry(struct lifecycle *run, obj_fn *fn, uint64_t *counter)
{
    TRY(sdb__obj_with(run->db, NULL, &run->name, OBJ_KEY | OBJ_WRITE | OBJ_NO_SYNC, fn, run));
    ++*counter;
    return SDB_OK;
}

static sdb_status transition_version(struct lifecycle *run)
{
    const sdb_storage_class storage = run->verdict.transition->storage;
    sdb_status status = SDB_OK;
    sdb_object_reader *reader;

    if (storage && storage != run->record.storage && !run->record.is_inline) {
        TRY(sdb_object_open(run->db, NULL, &run->name, 0, &reader));
        status = copy_data(run, reader);
        sdb_object_close(reader);
    }
    if (status == SDB_OK) status = change_entry(run, switch_class, &run->task->transitioned);
    sdb_object_writer_close(run->writer);
    run->writer = NULL;
    return status;
}

static sdb_status apply_verdict(struct lifecycle *run)
{
    if (run->verdict.transition) return transition_version(run);
    if (!run->verdict.is_expired) return SDB_OK;
    if (run->what != SDB_LIST_UPLOADS)
        return change_entry(run, expire_version, &run->task->expired);
    TRY(sdb_multipart_abort(run->db, NULL, &run->name));
    run->task->aborted_uploads++;
    return SDB_OK;
}

static sdb_status apply_to_bucket(struct lifecycle *run, sdb_listing what)
{
    run->what = what;
    *run->key = 0;
    for (;;) {
        sdb_status status;

        TRY(sdb__obj_poll(run->task));
        status = sdb__obj_with(run->db, NULL, &run->name, OBJ_BUCKET, scan_entries, run);
        if (status != SDB_OK) return status < SDB_OK ? status : SDB_OK;
        status = apply_verdict(run);
        if (status == SDB_CANCELLED) return status;
        if (status >= SDB_OK) continue;
        run->failure = status;
        (void)snprintf(run->message, sizeof run->message, "%s/%.100s: %s", run->name.bucket,
                       run->key, sdb_errmsg());
    }
}

sdb_status sdb_objects_apply_lifecycle(sdb_db *db, sdb_objects_task *task)
{
    sdb_bucket bucket = {0};
    struct lifecycle run = {db, task, .name = {bucket.name, run.key, run.version, false}};
    sdb_status status;

    TRY(sdb__obj_check_task(db, task));
    run.now_ms = task->now_ms ? task->now_ms : sdb__db_now_ms(db);
    run.arena.allocator = db->allocator;
    do {
        status = sdb_bucket_next(db, NULL, &bucket);
        if (status == SDB_OK) status = apply_to_bucket(&run, SDB_LIST_VERSIONS);
        if (status == SDB_OK) status = apply_to_bucket(&run, SDB_LIST_UPLOADS);
    } while (status == SDB_OK);
    sdb__arena_done(&run.arena);
    if (status != SDB_END) return status;
    return run.failure ? FAIL(run.failure, "%s", run.message) : SDB_OK;
}
