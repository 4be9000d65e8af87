/* SPDX-License-Identifier: Apache-2.0 */
/* series_aliases.c: see series_aliases.h. */
#include "index/series/series_aliases.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"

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
                                  spelling_fn *fn, void *context, struct marks_found *out)
{
    sdb_slice key, value;
    struct store_key k;
    sdb_cursor *cursor;
    sdb_status status;
    unsigned tracking;

    *out = (struct marks_found){0};
    key_of_mark(&k, day, 0);
    TRY(sdb_cursor_open(txn, keyspace, &(sdb_range){.prefix = {k.bytes, MARK_PREFIX_SIZE}},
                        &cursor));
    tracking = sdb__model_untracked_begin(txn);
    status = sdb_cursor_seek(cursor, key_slice(&k), &key, &value);
    while (status == SDB_OK && key_has_prefix(key, &k, MARK_DAY_END)) {
        status = sdb__series_mark_parse(value, fn, context);
        if (status == SDB_OK && sdb__txn_has_changed(txn))
            status = sdb__model_is_committed(txn, keyspace, key);
        if (status == SDB_NOTFOUND) {
            out->has_uncommitted = true;
            status = SDB_OK;
        }
        if (status == SDB_OK) status = sdb_cursor_next(cursor, &key, &value);
    }
    sdb__model_untracked_end(txn, tracking);
    sdb_cursor_close(cursor);
    out->has_later_day = status == SDB_OK;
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

/* No series key begins with 255, so these are apart from the locks of rows. */
static void key_of_spelling(struct store_key *k, bool is_alias, sdb_slice name, uint64_t spelling)
{
    key_begin(k, PREFIX_LOCK, (sdb_slice){(const uint8_t[]){UINT8_MAX, is_alias}, 2});
    key_add_number(k, sdb__digest(name.data, name.size, 0), 8);
    key_add_number(k, spelling, SPELLING_SIZE + 1);
}

struct mark_locks {
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    uint64_t suffix;
    sdb_status status;
};

static void lock_mark_entry(void *context, sdb_slice name, uint32_t spelling)
{
    struct mark_locks *locks = context;
    struct store_key k;

    key_of_spelling(&k, spelling != SPELLING_OWN, name, spelling);
    key_add_number(&k, locks->suffix, 8);
    if (locks->status == SDB_OK)
        locks->status = sdb__model_lock_key(locks->txn, locks->keyspace, key_slice(&k));
}

sdb_status sdb__series_mark_put(sdb_txn *txn, sdb_keyspace *keyspace, uint32_t day,
                                struct buffer *entries)
{
    const sdb_slice value = {entries->data, entries->size};
    struct mark_locks locks = {txn, keyspace, 0, SDB_OK};
    struct store_key k;

    if (!value.size) return SDB_OK;
    assert(txn);
    sdb__random_fill(&locks.suffix, sizeof locks.suffix);
    TRY(sdb__series_mark_parse(value, lock_mark_entry, &locks));
    TRY(locks.status);
    key_of_mark(&k, day, (int64_t)(locks.suffix >> 2)); /* 62 bits are a valid time */
    entries->size = 0;
    return sdb_put(txn, keyspace, key_slice(&k), value);
}

sdb_status sdb__series_guard_aliases(sdb_txn *txn, sdb_keyspace *keyspace)
{
    static const uint8_t first[] = {PREFIX_LOCK, UINT8_MAX, 1};
    static const uint8_t last[] = {PREFIX_LOCK, UINT8_MAX, 2};

    return sdb__model_guard(txn, keyspace, (sdb_slice){first, sizeof first},
                            (sdb_slice){last, sizeof last});
}

/* The range excludes the spelling `end`, because its lock keys have a suffix. */
static sdb_status guard_spelling_range(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice name,
                                       uint64_t start, uint64_t end)
{
    struct store_key first, last;

    assert(start <= end);
    key_of_spelling(&first, start != SPELLING_OWN, name, start);
    key_of_spelling(&last, start != SPELLING_OWN, name, end);
    return sdb__model_guard(txn, keyspace, key_slice(&first), key_slice(&last));
}

sdb_status sdb__series_guard_spelling(sdb_txn *txn, sdb_keyspace *keyspace, const char *name,
                                      uint32_t spelling)
{
    const sdb_slice text = {name, strlen(name)};

    if (spelling != SPELLING_OWN) {
        TRY(guard_spelling_range(txn, keyspace, text, SPELLING_OWN, SPELLING_SEVERAL));
        TRY(guard_spelling_range(txn, keyspace, text, SPELLING_SEVERAL, spelling));
    }
    return guard_spelling_range(txn, keyspace, text, (uint64_t)spelling + 1, UINT64_C(1) << 32);
}

sdb_status sdb__series_guard_series(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice series)
{
    struct store_key first, last;

    key_begin(&first, PREFIX_PENDING, series);
    key_begin(&last, PREFIX_PENDING, series);
    key_add_number(&last, 1, 2); /* the raw rows are level 0 */
    return sdb__model_guard(txn, keyspace, key_slice(&first), key_slice(&last));
}
