/* SPDX-License-Identifier: Apache-2.0 */
/*
 * requests.c: the table of idempotency keys.
 *
 * A request has two rows: its result under 'k' + key, and an empty row under 't' + time + key,
 * which orders the requests by age. A counter would make all requests conflict, so there is none:
 * about one request in TRIM_INTERVAL counts the rows and deletes the oldest.
 */
#include "services/cluster/node/requests.h"

#include <stdatomic.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"

#define KEYSPACE_NAME "sdb/requests"
#define MAX_AGE_MS (UINT64_C(24) * 3600 * 1000)

enum { RESULT_TAG = 'k', AGE_TAG = 't', AGE_PREFIX_BYTES = 9, VALUE_HEADER_BYTES = 16 };
enum { TRIM_INTERVAL = 512, MAX_TRIMMED = 8 * TRIM_INTERVAL };

sdb_status sdb__request_table_create(struct request_table *table)
{
    sdb_keyspace *keyspace = NULL;

    return sdb_keyspace_open(table->db, KEYSPACE_NAME, 0, &keyspace);
}

static sdb_status open_table(struct request_table *table, sdb_slice key,
                             sdb_keyspace **out_keyspace)
{
    sdb_status status;

    if (key.size == 0 || key.size > REQUEST_KEY_MAX)
        return FAIL(SDB_LIMIT, "an idempotency key must have 1 to %d bytes", REQUEST_KEY_MAX);
    status = sdb_keyspace_open(table->db, KEYSPACE_NAME, SDB_KEYSPACE_MUST_EXIST, out_keyspace);
    if (status == SDB_NOTFOUND)
        return FAIL(SDB_INVALID, "the keyspace " KEYSPACE_NAME " is missing");
    return status;
}

static sdb_slice result_key(sdb_slice key, uint8_t out[1 + REQUEST_KEY_MAX])
{
    out[0] = RESULT_TAG;
    memcpy(out + 1, key.data, key.size);
    return (sdb_slice){out, 1 + key.size};
}

sdb_status sdb__request_load(struct request_table *table, sdb_txn *txn, sdb_slice key,
                             uint64_t fingerprint, sdb_slice *out_result)
{
    uint8_t name[1 + REQUEST_KEY_MAX];
    sdb_keyspace *keyspace = NULL;
    const uint8_t *row;
    sdb_slice value;

    TRY(open_table(table, key, &keyspace));
    TRY(sdb_get(txn, keyspace, result_key(key, name), &value));
    if (value.size < VALUE_HEADER_BYTES)
        return FAIL(SDB_CORRUPT, "a row of " KEYSPACE_NAME " is damaged");
    row = value.data;
    if (MUTANT(node_snapshot_omits_dedupe) &&
        get_u64(row + 8) <= atomic_load(&table->last_restore_ms))
        return SDB_NOTFOUND;
    if (get_u64(row) != fingerprint)
        return FAIL(SDB_CONSTRAINT, "this idempotency key was used for a different request");
    *out_result = (sdb_slice){row + VALUE_HEADER_BYTES, value.size - VALUE_HEADER_BYTES};
    return SDB_OK;
}

/* Returns SDB_END if the oldest request must stay. */
static sdb_status delete_oldest(sdb_txn *txn, sdb_keyspace *keyspace, sdb_cursor *cursor,
                                bool is_surplus, uint64_t unix_ms)
{
    uint8_t row[AGE_PREFIX_BYTES + REQUEST_KEY_MAX];
    sdb_slice key;
    sdb_status status;

    TRY(sdb_cursor_next(cursor, &key, NULL));
    if (key.size <= AGE_PREFIX_BYTES || key.size > sizeof row)
        return FAIL(SDB_CORRUPT, "a row of " KEYSPACE_NAME " is damaged");
    memcpy(row, key.data, key.size);
    if (!is_surplus && __builtin_bswap64(get_u64(row + 1)) + MAX_AGE_MS > unix_ms) return SDB_END;
    TRY(sdb_del(txn, keyspace, (sdb_slice){row, key.size}));
    row[AGE_PREFIX_BYTES - 1] = RESULT_TAG;
    status = sdb_del(txn, keyspace,
                     (sdb_slice){row + AGE_PREFIX_BYTES - 1, key.size - AGE_PREFIX_BYTES + 1});
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status trim(sdb_txn *txn, sdb_keyspace *keyspace, uint64_t max_rows, uint64_t unix_ms)
{
    const uint8_t tag = AGE_TAG;
    const sdb_range range = {.prefix = {&tag, 1}};
    sdb_cursor *cursor = NULL;
    uint64_t count = 0;
    sdb_status status = SDB_OK;

    TRY(sdb_count(txn, keyspace, &range, &count));
    TRY(sdb_cursor_open(txn, keyspace, &range, &cursor));
    for (unsigned i = 0; status == SDB_OK && i < MAX_TRIMMED; i++)
        status = delete_oldest(txn, keyspace, cursor, count > max_rows + i, unix_ms);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__request_record(struct request_table *table, sdb_txn *txn, sdb_slice key,
                               uint64_t fingerprint, sdb_slice result, uint64_t unix_ms)
{
    const sdb_allocator *allocator = sdb__db_allocator(table->db);
    const uint64_t max_rows = table->max_rows ? table->max_rows : REQUEST_DEFAULT_ROWS;
    const uint64_t interval = max_rows < TRIM_INTERVAL ? max_rows : TRIM_INTERVAL;
    uint8_t name[AGE_PREFIX_BYTES + REQUEST_KEY_MAX];
    sdb_keyspace *keyspace = NULL;
    uint8_t *value;
    sdb_status status;

    TRY(open_table(table, key, &keyspace));
    if (result.size > REQUEST_RESULT_MAX)
        return FAIL(SDB_LIMIT, "a request with an idempotency key may return at most %d bytes",
                    REQUEST_RESULT_MAX);
    if (sdb__digest(key.data, key.size, unix_ms) % interval == 0)
        TRY(trim(txn, keyspace, max_rows, unix_ms));
    value = sdb__mem_alloc(allocator, VALUE_HEADER_BYTES + result.size);
    if (!value) return SDB_NOMEM;
    put_u64(value, fingerprint);
    put_u64(value + 8, unix_ms);
    if (result.size) memcpy(value + VALUE_HEADER_BYTES, result.data, result.size);
    status = sdb_put(txn, keyspace, result_key(key, name),
                     (sdb_slice){value, VALUE_HEADER_BYTES + result.size});
    sdb__mem_free(allocator, value);
    TRY(status);
    name[0] = AGE_TAG;
    put_u64(name + 1, __builtin_bswap64(unix_ms)); /* big-endian, so that it sorts */
    memcpy(name + AGE_PREFIX_BYTES, key.data, key.size);
    return sdb_put(txn, keyspace, (sdb_slice){name, AGE_PREFIX_BYTES + key.size},
                   (sdb_slice){"", 0});
}
