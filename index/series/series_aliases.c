/* SPDX-License-Identifier: Apache-2.0 */
/* series_aliases.c: see series_aliases.h. */
#include "index/series/series_aliases.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/series/series_store.h"

uint32_t sdb__series_alias_day(int64_t time)
{
    assert(time_is_valid(time));
    return (uint32_t)(((uint64_t)time - (uint64_t)TIME_MIN) / (uint64_t)TIME_DAY);
}

static void key_of_alias_day(struct store_key *k, uint32_t day)
{
    key_begin(k, PREFIX_ALIAS, (sdb_slice){"", 0});
    if (day != ALIAS_ANY_DAY) key_add_number(k, day, sizeof day);
}

sdb_status sdb__series_has_alias(sdb_txn *txn, sdb_keyspace *keyspace, uint32_t day, bool *out_has)
{
    struct store_key k;
    sdb_cursor *cursor;
    sdb_status status;

    key_of_alias_day(&k, day);
    TRY(sdb_cursor_open(txn, keyspace, &(sdb_range){.prefix = key_slice(&k)}, &cursor));
    status = sdb_cursor_first(cursor, &(sdb_slice){0}, NULL);
    sdb_cursor_close(cursor);
    *out_has = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__series_mark_alias(sdb_txn *txn, sdb_keyspace *keyspace, uint32_t day)
{
    struct store_key k;
    uint64_t number;

    sdb__random_fill(&number, sizeof number);
    key_of_alias_day(&k, day);
    key_add_number(&k, number, sizeof number);
    assert(txn && k.size == ALIAS_KEY_SIZE);
    return sdb_put(txn, keyspace, key_slice(&k), (sdb_slice){"", 0});
}
