/* SPDX-License-Identifier: Apache-2.0 */
/* obj_blob.c: the records, reference counts and pins of blobs, and the content of versions. */
#include "services/objects/store/obj_blob.h"

enum { AT_STORAGE = 1, AT_SIZE = 2, AT_REFERENCES = 10, AT_TIME = 18, AT_DRIVES = 26 };
enum { BLOB_BYTES = AT_DRIVES + OBJ_SHARDS, LATE_KEY_FORMAT = 2 };

static sdb_status decode_blob(sdb_slice value, struct obj_blob *blob)
{
    const uint8_t *at = value.data;

    if (value.size != BLOB_BYTES || (at[0] != OBJ_FORMAT && at[0] != LATE_KEY_FORMAT) ||
        at[AT_STORAGE] > SDB_STORAGE_ERASURE)
        return obj_damaged();
    blob->uses_late_key = at[0] == LATE_KEY_FORMAT;
    blob->storage = at[AT_STORAGE];
    blob->size = get_u64(at + AT_SIZE);
    blob->references = get_u64(at + AT_REFERENCES);
    blob->time_ms = get_u64(at + AT_TIME);
    memcpy(blob->drives, at + AT_DRIVES, OBJ_SHARDS);
    return SDB_OK;
}

sdb_status sdb__obj_load_blob(struct obj_store *store, enum obj_table table, struct obj_blob *blob)
{
    struct obj_key key;

    TRY(sdb__obj_get(store, obj_id_key(&key, table, blob->id)));
    return decode_blob(obj_value(store), blob);
}

sdb_status sdb__obj_reload_blob(sdb_keyspace *keyspace, enum obj_table table, struct obj_blob *blob)
{
    uint8_t value[BLOB_BYTES];
    struct obj_key key;
    size_t size;

    TRY(sdb_get_copy(keyspace, obj_id_key(&key, table, blob->id), value, sizeof value, &size));
    return decode_blob((sdb_slice){value, size}, blob);
}

struct blob_scan {
    enum obj_table table;
    struct obj_blob *blob;
};

static sdb_status next_blob(struct obj_store *store, void *context)
{
    const struct blob_scan *scan = context;
    struct obj_key key;

    (void)obj_id_key(&key, scan->table, scan->blob->id);
    (void)obj_key_add(&key, "", 1);
    TRY(sdb__obj_seek(store, &key, 1));
    if (key.size != 1 + OBJ_ID_BYTES) return obj_damaged();
    memcpy(&scan->blob->id, key.bytes + 1, OBJ_ID_BYTES);
    return decode_blob(obj_value(store), scan->blob);
}

sdb_status sdb__obj_next_blob(sdb_db *db, enum obj_table table, struct obj_blob *blob)
{
    const sdb_status status =
        sdb__obj_with(db, NULL, NULL, 0, next_blob, &(struct blob_scan){table, blob});

    return status == SDB_NOTFOUND ? SDB_END : status;
}

sdb_status sdb__obj_save_blob(struct obj_store *store, enum obj_table table,
                              const struct obj_blob *blob)
{
    uint8_t value[BLOB_BYTES] = {blob->uses_late_key ? LATE_KEY_FORMAT : OBJ_FORMAT,
                                 (uint8_t)blob->storage};
    struct obj_key key;

    put_u64(value + AT_SIZE, blob->size);
    put_u64(value + AT_REFERENCES, blob->references);
    put_u64(value + AT_TIME, store->now_ms);
    memcpy(value + AT_DRIVES, blob->drives, OBJ_SHARDS);
    return obj_put(store, obj_id_key(&key, table, blob->id), (sdb_slice){value, sizeof value});
}

sdb_status sdb__obj_reference(struct obj_store *store, sdb_slice manifest, int sign)
{
    const struct obj_segment *segments = manifest.data;

    for (size_t i = 0; i < manifest.size / sizeof *segments; i++) {
        struct obj_blob blob = {.id = segments[i].blob};
        const sdb_status status = sdb__obj_load_blob(store, OBJ_BLOBS, &blob);
        struct obj_key key;

        TRY(status == SDB_NOTFOUND ? obj_damaged() : status);
        blob.references += (uint64_t)sign;
        if (!blob.references) TRY(obj_delete(store, obj_id_key(&key, OBJ_BLOBS, blob.id)));
        TRY(sdb__obj_save_blob(store, blob.references ? OBJ_BLOBS : OBJ_RELEASED, &blob));
    }
    return SDB_OK;
}

/* ---- content ------------------------------------------------------------------------------ */

sdb_status sdb__obj_load_content(struct obj_store *store, const struct obj_record *record,
                                 sdb_slice *out_content)
{
    struct obj_key key;
    const sdb_status status = sdb__obj_get(store, obj_id_key(&key, OBJ_CONTENTS, record->content));
    const size_t size = store->value.size;
    void *copy;

    TRY(status == SDB_NOTFOUND ? obj_damaged() : status);
    if (record->is_inline ? size != record->size : !size || size % sizeof(struct obj_segment))
        return obj_damaged();
    copy = sdb__arena_alloc(&store->arena, size + 1);
    if (!copy) return SDB_NOMEM;
    if (size) memcpy(copy, store->value.data, size);
    *out_content = (sdb_slice){copy, size};
    return SDB_OK;
}

sdb_status sdb__obj_save_content(struct obj_store *store, struct obj_record *record,
                                 sdb_slice content)
{
    struct obj_key key;

    record->content = sdb__obj_new_id(store->now_ms);
    return obj_put(store, obj_id_key(&key, OBJ_CONTENTS, record->content), content);
}

sdb_status sdb__obj_release_content(struct obj_store *store, const struct obj_record *record)
{
    struct obj_key key;
    sdb_slice manifest;

    if (record->is_marker) return SDB_OK;
    if (!record->is_inline) {
        TRY(sdb__obj_load_content(store, record, &manifest));
        TRY(sdb__obj_reference(store, manifest, -1));
    }
    return obj_delete(store, obj_id_key(&key, OBJ_CONTENTS, record->content));
}

/* ---- state of the database handle --------------------------------------------------------- */

struct handle_state {
    struct obj_pin *pins;
    _Atomic uint64_t shard_errors;
};

static const struct model_type store_model = {.name = "object store",
                                              .state_size = sizeof(struct handle_state)};

static struct handle_state *state_of(const struct model *model)
{
    return model->state;
}

static struct model *find_model(sdb_db *db)
{
    struct model *model = NULL;
    sdb_keyspace *keyspace;

    ASIDE(sdb_keyspace_open(db, OBJ_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace) == SDB_OK &&
          sdb__model_open(keyspace, &store_model, &model) == SDB_OK);
    return model;
}

sdb_status sdb__obj_pin(sdb_keyspace *keyspace, struct obj_pin *pin)
{
    TRY(sdb__model_open(keyspace, &store_model, &pin->model));
    pthread_mutex_lock(&pin->model->lock);
    pin->next = state_of(pin->model)->pins;
    if (pin->next) pin->next->previous = pin;
    state_of(pin->model)->pins = pin;
    pthread_mutex_unlock(&pin->model->lock);
    return SDB_OK;
}

void sdb__obj_unpin(struct obj_pin *pin)
{
    if (!pin->model) return;
    pthread_mutex_lock(&pin->model->lock);
    if (pin->next) pin->next->previous = pin->previous;
    *(pin->previous ? &pin->previous->next : &state_of(pin->model)->pins) = pin->next;
    pthread_mutex_unlock(&pin->model->lock);
}

bool sdb__obj_is_pinned(sdb_db *db, struct obj_id id)
{
    struct model *model = find_model(db);
    bool is_pinned = false;

    if (!model) return true;
    pthread_mutex_lock(&model->lock);
    for (const struct obj_pin *pin = state_of(model)->pins; pin && !is_pinned; pin = pin->next)
        for (size_t i = 0; i < pin->count; i++)
            is_pinned |= memcmp(&pin->blobs[i].id, &id, sizeof id) == 0;
    pthread_mutex_unlock(&model->lock);
    return is_pinned;
}

void sdb__obj_count_shard_error(sdb_db *db)
{
    const struct model *model = find_model(db);

    if (model) state_of(model)->shard_errors++;
}

uint64_t sdb__obj_shard_errors(sdb_db *db)
{
    const struct model *model = find_model(db);

    return model ? state_of(model)->shard_errors : 0;
}
