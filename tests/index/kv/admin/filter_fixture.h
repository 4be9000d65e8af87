/* SPDX-License-Identifier: Apache-2.0 */
/* filter_fixture.h: numbered entries, and a compaction filter that removes or changes 2 in 3. */
#ifndef SDB_TESTS_INDEX_KV_ADMIN_FILTER_FIXTURE_H
#define SDB_TESTS_INDEX_KV_ADMIN_FILTER_FIXTURE_H

#include <sdb/compaction_filter.h>

#include "tests/index/kv/kv_fixture.h"

/* Entry n has the key n in 5 digits, and the value of n % 3. */
static const char *const values_before[] = {"keep", "remove", "change"};
static const char *const values_after[] = {"keep", NULL, "changed"};

struct numbered_key {
    char text[12];
};

static inline struct numbered_key key_of(unsigned number)
{
    struct numbered_key key;

    (void)snprintf(key.text, sizeof key.text, "%05u", number);
    return key;
}

static inline void put_entries(sdb_keyspace *keyspace, unsigned count)
{
    sdb_txn *txn = kv_begin(keyspace->db, SDB_TXN_BATCH);

    for (unsigned n = 0; n < count; n++) {
        const struct numbered_key key = key_of(n);

        MUST(sdb_put(txn, keyspace, kv_slice(key.text), kv_slice(values_before[n % 3])));
    }
    OK(sdb_txn_commit(txn));
}

static inline void expect_entries_in(sdb_txn *txn, sdb_keyspace *keyspace, unsigned first,
                                     unsigned end, const char *const values[3])
{
    for (unsigned n = first; n < end; n++) {
        const struct numbered_key key = key_of(n);

        kv_expect_in(txn, keyspace, key.text, values[n % 3]);
    }
}

static inline void expect_entries(sdb_keyspace *keyspace, unsigned first, unsigned end,
                                  const char *const values[3])
{
    sdb_txn *txn = kv_begin(keyspace->db, SDB_TXN_READ);

    expect_entries_in(txn, keyspace, first, end, values);
    sdb_txn_abort(txn);
}

/* Does what the value says. `context` is NULL, or an atomic_uint that counts the calls. */
static inline sdb_status obey_value(void *context, sdb_txn *txn, sdb_slice key, sdb_slice value,
                                    sdb_compaction_decision *decision)
{
    (void)txn;
    (void)key;
    if (context) ++*(atomic_uint *)context;
    if (kv_is(value, "remove")) sdb_compaction_remove(decision);
    return kv_is(value, "change") ? sdb_compaction_change(decision, TEXT("changed")) : SDB_OK;
}

static inline sdb_compaction_filter_stats filter_stats(sdb_keyspace *keyspace)
{
    sdb_compaction_filter_stats stats = {.size = sizeof stats};

    MUST(sdb_compaction_filter_stat(keyspace, &stats));
    return stats;
}

#endif
