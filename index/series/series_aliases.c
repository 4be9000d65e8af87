/* SPDX-License-Identifier: Apache-2.0 */
/* series_aliases.c: see series_aliases.h. */
#include "index/series/series_aliases.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"

enum { MARK_PREFIX_SIZE = 12, MARK_DAY_END = 20, SPELLING_SIZE = 4 };

static void key_of_mark(struct store_key *k, uint32_t day, int64_t number)
{
    const struct pending mark = {.level = UINT16_MAX, .first = day, .last = day + number};

    sdb__series_pending_key(k, (sdb_slice){"", 1}, &mark);
}

void sdb__series_key_after_marks(struct store_key *k)
{
    key_of_mark(k, ALIAS_NO_DAY, 0);
    k->size = MARK_PREFIX_SIZE;
    k->bytes[k->size - 1]++;
}

uint32_t sdb__series_alias_day(int64_t time)
{
    assert(time_is_valid(time));
    return 1 + (uint32_t)(((uint64_t)time - (uint64_t)TIME_MIN) / (uint64_t)TIME_DAY);
}

uint32_t sdb__series_alias_hash(sdb_slice name, bool is_tag)
{
    return (uint32_t)sdb__digest(name.data, name.size, is_tag) | UINT32_C(1) << 31;
}

sdb_status sdb__series_mark_parse(sdb_slice value, spelling_fn *fn, void *context)
{
    for (size_t at = 0; at < value.size;) {
        const uint8_t *name = (const uint8_t *)value.data + at;
        const size_t size = strnlen((const char *)name, value.size - at);

        at += size + 1 + SPELLING_SIZE;
        if (at > value.size) return sdb__series_corrupt("a spelling mark is truncated");
        if (fn) fn(context, (sdb_slice){name, size}, get_u32(name + size + 1));
    }
    return SDB_OK;
}

sdb_status sdb__series_marks_read(sdb_txn *txn, sdb_keyspace *keyspace, uint32_t day,
                                  spelling_fn *fn, void *context, bool *out_has_later)
{
    sdb_slice key, value;
    struct store_key k;
    sdb_cursor *cursor;
    sdb_status status;
    unsigned tracking;

    key_of_mark(&k, day, 0);
    TRY(sdb_cursor_open(txn, keyspace, &(sdb_range){.prefix = {k.bytes, MARK_PREFIX_SIZE}},
                        &cursor));
    tracking = sdb__model_untracked_begin(txn);
    status = sdb_cursor_seek(cursor, key_slice(&k), &key, &value);
    while (status == SDB_OK && key_has_prefix(key, &k, MARK_DAY_END)) {
        status = sdb__series_mark_parse(value, fn, context);
        if (status == SDB_OK) status = sdb_cursor_next(cursor, &key, &value);
    }
    sdb__model_untracked_end(txn, tracking);
    sdb_cursor_close(cursor);
    *out_has_later = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__series_mark_append(const sdb_allocator *allocator, struct buffer *entries,
                                   const char *name, uint32_t spelling)
{
    uint8_t bytes[SPELLING_SIZE];

    put_u32(bytes, spelling);
    TRY(sdb__buffer_append(allocator, entries, name, strlen(name) + 1));
    return sdb__buffer_append(allocator, entries, bytes, sizeof bytes);
}

sdb_status sdb__series_mark_put(sdb_txn *txn, sdb_keyspace *keyspace, uint32_t day,
                                struct buffer *entries)
{
    const sdb_slice value = {entries->data, entries->size};
    struct store_key k;
    uint64_t number;

    if (!value.size) return SDB_OK;
    assert(txn);
    sdb__random_fill(&number, sizeof number);
    key_of_mark(&k, day, (int64_t)(number >> 2)); /* 62 bits are a valid time */
    entries->size = 0;
    return sdb_put(txn, keyspace, key_slice(&k), value);
}
