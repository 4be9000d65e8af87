/* SPDX-License-Identifier: Apache-2.0 */
/* schema_header.c: key 0 of the schema's keyspace, which has its version and the dialect. */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/schema/schema_entry.h"

enum { HEADER_VERSION_SIZE = 8, HEADER_STANDARD = 1 };

static const sdb_slice header_key = {"\0\0\0\0", 4};

bool sdb__schema_header_is_standard(sdb_slice key, sdb_slice value)
{
    return key.size == header_key.size && memcmp(key.data, header_key.data, key.size) == 0 &&
           value.size == HEADER_VERSION_SIZE + 1 &&
           ((const uint8_t *)value.data)[HEADER_VERSION_SIZE] == HEADER_STANDARD;
}

sdb_status sdb__schema_header(sdb_db *db, sdb_txn *txn, uint64_t *out_version,
                              bool *out_is_standard)
{
    const bool had_read = sdb__txn_has_read(txn);
    sdb_keyspace *keyspace;
    sdb_slice value;
    sdb_status status = sdb_keyspace_open(db, SCHEMA_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace);

    *out_version = 0;
    *out_is_standard = false;
    if (status == SDB_OK) status = sdb_get(txn, keyspace, header_key, &value);
    if (!had_read) sdb__txn_disregard_reads(txn); /* see api/sql_locking.h */
    if (status == SDB_NOTFOUND) return SDB_OK;
    TRY(status);
    *out_is_standard = sdb__schema_header_is_standard(header_key, value);
    if (value.size != HEADER_VERSION_SIZE && !*out_is_standard)
        return FAIL(SDB_CORRUPT, "the schema version is corrupt; run sdb check");
    *out_version = get_u64(value.data);
    return SDB_OK;
}

sdb_status sdb__schema_version(sdb_db *db, sdb_txn *txn, uint64_t *out_version)
{
    return sdb__schema_header(db, txn, out_version, &(bool){false});
}

/*
 * Writes a version above `version`. None is used twice while the database is open, because a
 * connection may have read a schema that was rolled back.
 */
static sdb_status write_next_header(sdb_db *db, sdb_txn *txn, uint64_t version, bool is_standard)
{
    uint8_t value[HEADER_VERSION_SIZE + 1] = {[HEADER_VERSION_SIZE] = HEADER_STANDARD};
    sdb_keyspace *keyspace;

    if (version >= INT64_MAX)
        return FAIL(SDB_CORRUPT, "the schema version is corrupt and cannot be incremented; copy "
                    "the tables into a new database");
    TRY(sdb_keyspace_open(db, SCHEMA_KEYSPACE, 0, &keyspace));
    (void)sdb__schema_stirred(true);
    put_u64(value, sdb__db_next_schema(db, version));
    return sdb_put(txn, keyspace, header_key,
                   (sdb_slice){value, is_standard ? sizeof value : HEADER_VERSION_SIZE});
}

sdb_status sdb__schema_raise_version(sdb_db *db, sdb_txn *txn)
{
    uint64_t version;
    bool is_standard;

    TRY(sdb__schema_header(db, txn, &version, &is_standard));
    return write_next_header(db, txn, version, is_standard);
}

sdb_status sdb__schema_set_dialect(sdb_db *db, sdb_txn *txn, bool is_standard)
{
    uint64_t version;

    TRY(sdb__schema_version(db, txn, &version));
    if (is_standard) TRY(sdb__txn_need_feature(txn, FEATURE_SQL_STANDARD));
    return write_next_header(db, txn, version, is_standard);
}
