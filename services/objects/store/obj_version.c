/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_version.c: the versions of one key: lookup, conditional writes, deletes and copies.
 *
 * Every change of a key writes its entry in OBJ_LATEST, so concurrent changes conflict.
 */
#include "services/objects/store/obj_blob.h"

static sdb_slice noncurrent_key(struct obj_key *key, const struct obj_store *store,
                                uint64_t sequence)
{
    (void)obj_object_key(key, OBJ_NONCURRENT, store);
    return obj_key_number(key, ~sequence);
}

static sdb_status fail_missing(const struct obj_store *store)
{
    return FAIL(SDB_NOTFOUND, "there is no %sobject \"%.300s\" in bucket \"%s\"",
                store->name.version ? "such version of " : "", store->name.key, store->bucket.name);
}

static sdb_status load_latest(struct obj_store *store, struct obj_record *out_record)
{
    struct obj_key key;

    TRY(sdb__obj_load(store, obj_object_key(&key, OBJ_LATEST, store), out_record));
    out_record->is_latest = true;
    return SDB_OK;
}

static sdb_status save_latest(struct obj_store *store, const struct obj_record *record)
{
    struct obj_key key;

    return sdb__obj_save(store, obj_object_key(&key, OBJ_LATEST, store), record);
}

static sdb_status touch_latest(struct obj_store *store)
{
    struct obj_record latest;

    TRY(load_latest(store, &latest));
    return save_latest(store, &latest);
}

static sdb_status find_version(struct obj_store *store, const char *version,
                               struct obj_record *out_record)
{
    const bool is_null = version && strcmp(version, "null") == 0;
    struct obj_key key;
    uint64_t sequence;

    TRY(load_latest(store, out_record));
    if (!version) return SDB_OK;
    sequence = out_record->null_sequence;
    if (!is_null && !sdb__obj_parse_sequence(version, &sequence)) return SDB_NOTFOUND;
    if (sequence != out_record->sequence)
        TRY(sdb__obj_load(store, noncurrent_key(&key, store, sequence), out_record));
    return is_null && !out_record->is_null ? SDB_NOTFOUND : SDB_OK;
}

sdb_status sdb__obj_find(struct obj_store *store, struct obj_record *out_record)
{
    const sdb_status status = find_version(store, store->name.version, out_record);

    return status == SDB_NOTFOUND ? fail_missing(store) : status;
}

sdb_status sdb__obj_find_object(struct obj_store *store, struct obj_record *out_record)
{
    TRY(sdb__obj_find(store, out_record));
    return out_record->is_marker ? fail_missing(store) : SDB_OK;
}

sdb_status sdb__obj_update(struct obj_store *store, const struct obj_record *record)
{
    struct obj_key key;

    if (record->is_latest) return save_latest(store, record);
    TRY(sdb__obj_save(store, noncurrent_key(&key, store, record->sequence), record));
    return touch_latest(store);
}

/* `current` is NULL if there is no version. */
static sdb_status check_conditions(const struct obj_store *store, const sdb_object_options *options,
                                   const struct obj_record *current)
{
    const char *wanted = options->if_match;
    sdb_object_result found;

    if (!current || current->is_marker) return wanted ? fail_missing(store) : SDB_OK;
    if (options->if_absent) return FAIL(SDB_CONSTRAINT, "the object already exists");
    if (!wanted || strcmp(wanted, "*") == 0) return SDB_OK;
    sdb__obj_result(current, &found);
    if (strcmp(wanted, found.etag) == 0) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "the object has another ETag");
}

/* The caller rewrites the entry of the latest version. */
static sdb_status discard_version(struct obj_store *store, const struct obj_record *record)
{
    struct obj_key key;

    if (!record->is_latest) TRY(obj_delete(store, noncurrent_key(&key, store, record->sequence)));
    TRY(sdb__obj_count(store, record, -1));
    return sdb__obj_release_content(store, record);
}

static sdb_status supersede(struct obj_store *store, const struct obj_record *latest, bool by_null)
{
    struct obj_record old_null;
    struct obj_key key;
    sdb_status status;

    if (by_null && latest->is_null) return discard_version(store, latest);
    TRY(sdb__obj_save(store, noncurrent_key(&key, store, latest->sequence), latest));
    status = by_null ? find_version(store, "null", &old_null) : SDB_NOTFOUND;
    if (status == SDB_OK) return discard_version(store, &old_null);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__obj_add_version(struct obj_store *store, const sdb_object_options *options,
                                struct obj_record *record)
{
    struct obj_record latest = {0};
    const sdb_status status = load_latest(store, &latest);

    if (status < SDB_OK) return status;
    TRY(check_conditions(store, options, status == SDB_OK ? &latest : NULL));
    record->is_null = store->bucket.versioning != SDB_VERSIONING_ENABLED;
    record->modified_ms = store->now_ms;
    record->sequence = sdb__obj_next_sequence(store->now_ms, latest.sequence);
    record->null_sequence = record->is_null ? record->sequence : latest.null_sequence;
    if (status == SDB_OK) TRY(supersede(store, &latest, record->is_null));
    TRY(sdb__obj_count(store, record, 1));
    return save_latest(store, record);
}

/* ---- deleting ----------------------------------------------------------------------------- */

static sdb_status remove_version(struct obj_store *store, const struct obj_record *record)
{
    struct obj_record previous;
    struct obj_key key;
    sdb_status status = SDB_END;

    TRY(discard_version(store, record));
    if (!record->is_latest) return touch_latest(store);
    if (store->bucket.versioning)
        status = sdb__obj_seek(store, &key, obj_object_key(&key, OBJ_NONCURRENT, store).size);
    if (status == SDB_END) return obj_delete(store, obj_object_key(&key, OBJ_LATEST, store));
    TRY(status);
    TRY(sdb__obj_decode(obj_value(store), &previous));
    previous.null_sequence = record->null_sequence;
    TRY(save_latest(store, &previous));
    return obj_delete(store, (sdb_slice){key.bytes, key.size});
}

struct deletion {
    sdb_object_options options;
    sdb_object_result result;
};

static sdb_status delete_object(struct obj_store *store, void *context)
{
    struct deletion *deletion = context;
    struct obj_record record = {.is_marker = true};

    deletion->result = (sdb_object_result){0};
    if (store->bucket.versioning && !store->name.version) {
        TRY(sdb__obj_add_version(store, &deletion->options, &record));
    } else {
        const sdb_status status = find_version(store, store->name.version, &record);

        if (status == SDB_NOTFOUND) return check_conditions(store, &deletion->options, NULL);
        TRY(status);
        TRY(check_conditions(store, &deletion->options, &record));
        TRY(remove_version(store, &record));
    }
    sdb__obj_result(&record, &deletion->result);
    return SDB_OK;
}

sdb_status sdb_object_delete(sdb_db *db, sdb_txn *txn, const sdb_object_name *name,
                             const sdb_object_options *options, sdb_object_result *out_result)
{
    struct deletion deletion;

    TRY(sdb__obj_copy_options(options, &deletion.options, sizeof *options));
    TRY(sdb__obj_with(db, txn, name, OBJ_KEY | OBJ_WRITE, delete_object, &deletion));
    if (out_result) *out_result = deletion.result;
    return SDB_OK;
}

/* ---- attributes and copies ---------------------------------------------------------------- */

static sdb_status set_attributes(struct obj_store *store, void *attributes)
{
    struct obj_record record;

    TRY(sdb__obj_find_object(store, &record));
    TRY(sdb__obj_encode_attributes(&store->arena, attributes, &record.attributes));
    return sdb__obj_update(store, &record);
}

sdb_status sdb_object_set_attributes(sdb_db *db, sdb_txn *txn, const sdb_object_name *name,
                                     const sdb_object_attributes *attributes)
{
    sdb_object_attributes copy = attributes ? *attributes : (sdb_object_attributes){0};

    return sdb__obj_with(db, txn, name, OBJ_KEY | OBJ_WRITE, set_attributes, &copy);
}

struct object_copy {
    const sdb_object_name *from, *to;
    sdb_object_options options;
    bool keeps_attributes;
    sdb_object_result *result;
    sdb_storage_class storage;
    struct obj_record record;
};

/* Returns SDB_END if the data cannot be shared. */
static sdb_status share_data(struct obj_store *store, void *context)
{
    struct object_copy *copy = context;
    struct obj_record *record = &copy->record;
    sdb_slice content;

    copy->storage = copy->options.storage ? copy->options.storage : store->bucket.storage;
    if (!record->is_inline && record->storage != copy->storage) return SDB_END;
    record->storage = copy->storage;
    record->upload = 0;
    if (!copy->keeps_attributes)
        TRY(sdb__obj_encode_attributes(&store->arena, &copy->options.attributes,
                                       &record->attributes));
    TRY(sdb__obj_load_content(store, record, &content));
    if (!record->is_inline) TRY(sdb__obj_reference(store, content, 1));
    TRY(sdb__obj_save_content(store, record, content));
    TRY(sdb__obj_add_version(store, &copy->options, record));
    sdb__obj_result(record, copy->result);
    return SDB_OK;
}

static sdb_status copy_from(struct obj_store *store, void *context)
{
    struct object_copy *copy = context;

    TRY(sdb__obj_find_object(store, &copy->record));
    return sdb__obj_with(store->db, store->txn, copy->to, OBJ_KEY | OBJ_WRITE, share_data, copy);
}

static sdb_status rewrite_data(sdb_db *db, sdb_txn *txn, struct object_copy *copy)
{
    sdb_object_writer *writer = NULL;
    sdb_object_reader *reader;
    sdb_status status;

    TRY(sdb_object_open(db, txn, copy->from, 0, &reader));
    copy->options.size = sizeof copy->options;
    if (copy->keeps_attributes) copy->options.attributes = sdb_object_info(reader)->attributes;
    status = sdb_object_writer_open(db, copy->storage, &writer);
    if (status == SDB_OK)
        status = sdb_object_write_from(writer, reader, 0, sdb_object_info(reader)->size);
    if (status == SDB_OK)
        status = sdb_object_writer_commit(writer, txn, copy->to, &copy->options, copy->result);
    sdb_object_writer_close(writer);
    sdb_object_close(reader);
    return status;
}

sdb_status sdb_object_copy(sdb_db *db, sdb_txn *txn, const sdb_object_name *from,
                           const sdb_object_name *to, const sdb_object_options *options,
                           sdb_object_result *out_result)
{
    struct object_copy copy = {from, to, .keeps_attributes = !options, .result = out_result};
    sdb_status status;

    TRY(sdb__obj_copy_options(options, &copy.options, sizeof *options));
    TRY(sdb__obj_check_storage(copy.options.storage));
    status = sdb__obj_with(db, txn, from, OBJ_KEY | OBJ_WRITE, copy_from, &copy);
    return status == SDB_END ? rewrite_data(db, txn, &copy) : status;
}
