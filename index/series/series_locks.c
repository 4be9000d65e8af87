/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_locks.c: row locks, and span locks for many rows.
 *
 * A row lock is larger than a compressed row. So a flush with many rows of a series writes one span
 * lock for each week instead, whose key is the series, the week and the last time in it.
 *
 * Of two transactions with a common row, the later commit fails:
 *   - if both wrote row locks, because they wrote the same key;
 *   - if only the earlier one did, because the later one guards the row locks of its time range;
 *   - otherwise, because it guards the span locks from its first time to the end of its last week.
 */
#include "index/series/series_locks.h"

#include <assert.h>

#include "engine/base/status.h"

enum { ROW_LOCKS_MAX = 16, SPAN_LOCKS = 3 /* series_aliases.c has 0 to 2 */ };
#define SPAN_WIDTH (7 * TIME_DAY)

static void key_of_row_lock(struct store_key *k, sdb_slice series, int64_t time)
{
    key_begin(k, PREFIX_LOCK, series);
    key_add_time(k, time);
}

/* No series key begins with 255. */
static void key_of_span_lock(struct store_key *k, sdb_slice series, int64_t week, int64_t last)
{
    key_begin(k, PREFIX_LOCK, (sdb_slice){(const uint8_t[]){UINT8_MAX, SPAN_LOCKS}, 2});
    memcpy(k->bytes + k->size, series.data, series.size);
    k->size += series.size;
    key_add_time(k, week);
    key_add_time(k, last);
}

sdb_status sdb__series_lock_row(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice series,
                                int64_t time)
{
    struct store_key k;

    key_of_row_lock(&k, series, time);
    return sdb__model_lock_key(txn, keyspace, key_slice(&k));
}

static sdb_status lock_spans(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice series,
                             const int64_t *times, size_t count)
{
    struct store_key k;

    for (size_t i = 0; i < count; i++) {
        const int64_t week = time_floor(times[i], SPAN_WIDTH);

        while (i + 1 < count && times[i + 1] < week + SPAN_WIDTH) i++;
        key_of_span_lock(&k, series, week, times[i]);
        TRY(sdb__model_lock_key(txn, keyspace, key_slice(&k)));
    }
    return SDB_OK;
}

sdb_status sdb__series_lock_times(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice series,
                                  const int64_t *times, size_t count)
{
    struct store_key first, last;

    if (!count) return SDB_OK;
    assert(times[0] <= times[count - 1]);
    key_of_span_lock(&first, series, time_floor(times[0], SPAN_WIDTH), times[0]);
    key_of_span_lock(&last, series, time_floor(times[count - 1], SPAN_WIDTH), INT64_MAX);
    TRY(sdb__model_guard(txn, keyspace, key_slice(&first), key_slice(&last)));
    if (count <= ROW_LOCKS_MAX) {
        for (size_t i = 0; i < count; i++)
            TRY(sdb__series_lock_row(txn, keyspace, series, times[i]));
        return SDB_OK;
    }
    key_of_row_lock(&first, series, times[0]);
    key_of_row_lock(&last, series, times[count - 1]);
    TRY(sdb__model_guard(txn, keyspace, key_slice(&first), key_slice(&last)));
    return lock_spans(txn, keyspace, series, times, count);
}
