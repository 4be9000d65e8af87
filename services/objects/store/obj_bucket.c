/* SPDX-License-Identifier: Apache-2.0 */
/* obj_bucket.c: buckets, their configuration documents and their usage counters. */
#include "engine/base/ascii.h"
#include "services/objects/store/obj_store.h"

enum { AT_VERSIONING = 1, AT_STORAGE = 2, AT_CREATED = 3, RECORD_SIZE = 11, MIN_NAME = 3 };
enum { USAGE_OBJECTS, USAGE_BYTES, USAGE_COUNTERS };

static bool is_bucket_name(const char *name)
{
    const size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.");

    return !name[size] && size >= MIN_NAME && size <= SDB_BUCKET_NAME_MAX &&
           ascii_is_alnum(*name) && ascii_is_alnum(name[size - 1]) && !strstr(name, "..");
}

sdb_status sdb__obj_load_bucket(struct obj_store *store, bool will_write)
{
    const char *name = store->name.bucket;
    const size_t size = strlen(name);
    struct obj_key buffer;
    const uint8_t *value;
    sdb_status status;
    sdb_slice key;

    if (size > SDB_BUCKET_NAME_MAX) return FAIL(SDB_NOTFOUND, "there is no bucket \"%.64s\"", name);
    memcpy(store->bucket.name, name, size + 1);
    store->bucket.storage = SDB_STORAGE_DATABASE;
    if (store->name.is_private) return SDB_OK;
    key = obj_bucket_key(&buffer, OBJ_BUCKETS, store);
    status = sdb__obj_get(store, key);
    if (status == SDB_NOTFOUND) return FAIL(status, "there is no bucket \"%s\"", name);
    TRY(status);
    value = store->value.data;
    if (store->value.size != RECORD_SIZE || value[0] != OBJ_FORMAT ||
        value[AT_VERSIONING] > SDB_VERSIONING_SUSPENDED || value[AT_STORAGE] > SDB_STORAGE_ERASURE)
        return obj_damaged();
    store->bucket.versioning = value[AT_VERSIONING];
    store->bucket.storage = value[AT_STORAGE];
    store->bucket.created_ms = get_u64(value + AT_CREATED);
    return will_write ? sdb__model_guard(store->txn, store->keyspace, key, key) : SDB_OK;
}

static sdb_status with_bucket(sdb_db *db, sdb_txn *txn, const char *bucket, unsigned flags,
                              obj_fn *fn, void *context)
{
    return sdb__obj_with(db, txn, &(sdb_object_name){.bucket = bucket}, flags | OBJ_BUCKET, fn,
                         context);
}

static sdb_status update_bucket(struct obj_store *store, void *context)
{
    const sdb_bucket *change = context, *old = &store->bucket;
    uint8_t value[RECORD_SIZE] = {OBJ_FORMAT};
    struct obj_key key;

    TRY(sdb__obj_check_storage(change->storage));
    if ((unsigned)change->versioning > SDB_VERSIONING_SUSPENDED)
        return FAIL(SDB_INVALID, "unknown versioning state %d", (int)change->versioning);
    value[AT_VERSIONING] = (uint8_t)(change->versioning ? change->versioning : old->versioning);
    value[AT_STORAGE] = (uint8_t)(change->storage ? change->storage : old->storage);
    put_u64(value + AT_CREATED, old->created_ms);
    return obj_put(store, obj_bucket_key(&key, OBJ_BUCKETS, store),
                   (sdb_slice){value, sizeof value});
}

sdb_status sdb_bucket_update(sdb_db *db, sdb_txn *txn, const char *bucket,
                             sdb_versioning versioning, sdb_storage_class storage)
{
    return with_bucket(db, txn, bucket, OBJ_WRITE, update_bucket,
                       &(sdb_bucket){.versioning = versioning, .storage = storage});
}

static sdb_status create_bucket(struct obj_store *store, void *settings)
{
    const sdb_status status = sdb__obj_load_bucket(store, false);

    if (status == SDB_OK)
        return FAIL(SDB_EXISTS, "bucket \"%s\" already exists", store->bucket.name);
    store->bucket.created_ms = store->now_ms;
    return status == SDB_NOTFOUND ? update_bucket(store, settings) : status;
}

sdb_status sdb_bucket_create(sdb_db *db, sdb_txn *txn, const char *bucket,
                             sdb_storage_class storage)
{
    if (!bucket || !is_bucket_name(bucket))
        return FAIL(SDB_INVALID, "a bucket name has 3 to 63 lower-case letters, digits, hyphens "
                                 "and single dots, and begins and ends with a letter or digit");
    return sdb__obj_with(db, txn, &(sdb_object_name){.bucket = bucket}, OBJ_WRITE | OBJ_CREATE,
                         create_bucket, &(sdb_bucket){.storage = storage});
}

static sdb_status drop_bucket(struct obj_store *store, void *context)
{
    static const enum obj_table tables[] = {OBJ_UPLOADS, OBJ_CONFIGS, OBJ_USAGE, OBJ_BUCKETS};
    struct obj_key key;
    sdb_status status;

    (void)context;
    TRY(sdb__obj_guard_prefix(store, obj_bucket_key(&key, OBJ_LATEST, store)));
    status = sdb__obj_seek(store, &key, key.size);
    if (status == SDB_OK)
        return FAIL(SDB_CONSTRAINT, "bucket \"%s\" is not empty", store->bucket.name);
    if (status != SDB_END) return status;
    TRY(sdb__obj_drop_parts(store, obj_bucket_key(&key, OBJ_PARTS, store)));
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        TRY(sdb_del_range(store->txn, store->keyspace,
                          &(sdb_range){.prefix = obj_bucket_key(&key, tables[i], store)}));
    return SDB_OK;
}

sdb_status sdb_bucket_drop(sdb_db *db, sdb_txn *txn, const char *bucket)
{
    return with_bucket(db, txn, bucket, OBJ_WRITE, drop_bucket, NULL);
}

static sdb_status copy_bucket(struct obj_store *store, void *out_bucket)
{
    if (out_bucket) *(sdb_bucket *)out_bucket = store->bucket;
    return SDB_OK;
}

sdb_status sdb_bucket_get(sdb_db *db, sdb_txn *txn, const char *bucket, sdb_bucket *out_bucket)
{
    return with_bucket(db, txn, bucket, 0, copy_bucket, out_bucket);
}

static sdb_status next_bucket(struct obj_store *store, void *context)
{
    sdb_bucket *bucket = context;
    struct obj_key key;

    (void)obj_table_key(&key, OBJ_BUCKETS);
    (void)obj_key_add(&key, bucket->name, strnlen(bucket->name, SDB_BUCKET_NAME_MAX));
    (void)obj_key_add(&key, "\1", 1);
    TRY(sdb__obj_seek(store, &key, 1));
    if (key.bytes[key.size - 1]) return obj_damaged();
    return sdb_bucket_get(store->db, store->txn, (const char *)key.bytes + 1, bucket);
}

sdb_status sdb_bucket_next(sdb_db *db, sdb_txn *txn, sdb_bucket *bucket)
{
    const sdb_status status = sdb__obj_with(db, txn, NULL, 0, next_bucket, bucket);

    return status == SDB_NOTFOUND ? SDB_END : status;
}

/* ---- usage -------------------------------------------------------------------------------- */

static sdb_slice usage_key(struct obj_key *key, const struct obj_store *store, size_t counter)
{
    (void)obj_bucket_key(key, OBJ_USAGE, store);
    return obj_key_number(key, counter);
}

/* Merges do not conflict with each other. */
sdb_status sdb__obj_count(struct obj_store *store, const struct obj_record *record, int sign)
{
    const uint64_t amounts[USAGE_COUNTERS] = {1, record->size};

    if (record->is_marker || store->name.is_private) return SDB_OK;
    for (size_t i = 0; i < USAGE_COUNTERS; i++) {
        const uint64_t operand = htole64(sign < 0 ? -amounts[i] : amounts[i]);
        struct obj_key key;

        TRY(sdb_merge(store->txn, store->keyspace, SDB_MERGE_ADD, usage_key(&key, store, i),
                      (sdb_slice){&operand, sizeof operand}));
    }
    return SDB_OK;
}

static sdb_status read_usage(struct obj_store *store, void *context)
{
    uint64_t *counters = context;

    for (size_t i = 0; i < USAGE_COUNTERS; i++) {
        struct obj_key key;
        const sdb_status status = sdb__obj_seek(store, &key, usage_key(&key, store, i).size);

        if (status == SDB_END) continue;
        TRY(status);
        if (store->value.size != sizeof *counters) return obj_damaged();
        counters[i] = get_u64(store->value.data);
    }
    return SDB_OK;
}

sdb_status sdb_bucket_usage(sdb_db *db, sdb_txn *txn, const char *bucket, uint64_t *out_objects,
                            uint64_t *out_bytes)
{
    uint64_t counters[USAGE_COUNTERS] = {0};

    TRY(with_bucket(db, txn, bucket, 0, read_usage, counters));
    *out_objects = counters[USAGE_OBJECTS];
    *out_bytes = counters[USAGE_BYTES];
    return SDB_OK;
}

/* ---- configuration ------------------------------------------------------------------------ */

struct config_access {
    const char *name;
    sdb_slice *value;
    bool is_write;
};

static sdb_status access_config(struct obj_store *store, void *context)
{
    const struct config_access *access = context;
    struct obj_key buffer;
    sdb_status status;
    sdb_slice key;

    if (!access->name || strlen(access->name) > SDB_BUCKET_NAME_MAX)
        return FAIL(SDB_INVALID, "a configuration name has at most %d bytes", SDB_BUCKET_NAME_MAX);
    (void)obj_bucket_key(&buffer, OBJ_CONFIGS, store);
    key = obj_key_add(&buffer, access->name, strlen(access->name));
    if (access->is_write) {
        if (!access->value->size) return obj_delete(store, key);
        if (strcmp(access->name, SDB_BUCKET_LIFECYCLE) == 0)
            TRY(sdb__obj_check_lifecycle(&store->arena, *access->value));
        return obj_put(store, key, *access->value);
    }
    status = sdb_get(store->txn, store->keyspace, key, access->value);
    if (status != SDB_NOTFOUND) return status;
    *access->value = (sdb_slice){"", 0};
    return SDB_OK;
}

sdb_status sdb_bucket_config_set(sdb_db *db, sdb_txn *txn, const char *bucket, const char *name,
                                 sdb_slice value)
{
    if (value.size > SDB_BUCKET_CONFIG_MAX)
        return FAIL(SDB_LIMIT, "a configuration has at most %d bytes", SDB_BUCKET_CONFIG_MAX);
    return with_bucket(db, txn, bucket, OBJ_WRITE, access_config,
                       &(struct config_access){name, &value, true});
}

sdb_status sdb_bucket_config_get(sdb_db *db, sdb_txn *txn, const char *bucket, const char *name,
                                 sdb_slice *out_value)
{
    if (!txn) return FAIL(SDB_INVALID, "sdb_bucket_config_get needs a transaction");
    return with_bucket(db, txn, bucket, 0, access_config,
                       &(struct config_access){name, out_value, false});
}
