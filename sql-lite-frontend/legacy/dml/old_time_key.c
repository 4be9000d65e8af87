/* SPDX-License-Identifier: Apache-2.0 */
/*
 * old_time_key.c: uniqueness in a primary key or an index with an old TIMESTAMP (time_keys.h).
 *
 * Such a key may hold an instant in several spellings, and accepts no further ones: a writer looks
 * for its key under each stored spelling. That costs one seek if there is none.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/exec/stored_key.h"
#include "sql-lite-frontend/legacy/dml/old_time_key.h"
#include "sql-lite-frontend/legacy/schema/old_time_keys.h"
#include "sql-lite-frontend/schema/row_name.h"

enum { SPELLING_KEY_MAX = TIME_SPELLING_MAX + 3 }; /* with the tag and the end of a text */

/* A search for a row, other than `own`, whose key equals that of w->row. */
struct time_search {
    struct writer *w;
    const struct index *index; /* NULL: the primary key */
    const struct part *parts;
    unsigned count;
    sdb_keyspace *keyspace;
    int64_t number;
    sdb_slice own;
    sdb_cursor *cursor;
    struct buffer *key;
};

static struct time_search time_search_for(struct writer *w, const struct index *index,
                                          int64_t number, sdb_slice own)
{
    return (struct time_search){w, index, index ? index->parts : w->table->key,
                                index ? index->count : w->table->key_count,
                                index ? index->keyspace : w->table->keyspace, number, own, NULL,
                                &w->record};
}

static bool begins_with_bytes(sdb_slice key, const uint8_t *prefix, size_t size)
{
    return key.size >= size && (!size || memcmp(key.data, prefix, size) == 0);
}

static bool is_own_row(const struct time_search *s, sdb_slice row)
{
    return compare_bytes(s->own.data, s->own.size, row.data, row.size) == 0;
}

static sdb_status part_value(const struct time_search *s, unsigned at, struct value *out)
{
    if (s->index) return sdb__entry_value(s->w, s->index, at, s->number, out);
    *out = s->w->row[s->parts[at].column];
    return SDB_OK;
}

static sdb_status add_key_part(const struct time_search *s, unsigned at, const struct value *v)
{
    return stored_key_add(s->w->eval.run, s->w->table, s->keyspace, s->key, &s->parts[at], v);
}

/* Finds another row among the keys that begin with s->key. SDB_END: there is none. */
static sdb_status find_other_row(const struct time_search *s)
{
    sdb_slice key, value;

    TRY(sdb_cursor_seek(s->cursor, (sdb_slice){s->key->data, s->key->size}, &key, &value));
    while (begins_with_bytes(key, s->key->data, s->key->size)) {
        const sdb_slice row = s->index ? entry_row_key(key, value) : key;

        if (!is_own_row(s, row)) {
            s->w->other_key.size = 0;
            return sdb__buffer_append(s->w->eval.run->allocator, &s->w->other_key, row.data,
                                      row.size);
        }
        TRY(sdb_cursor_next(s->cursor, &key, &value));
    }
    return SDB_END;
}

/* Replaces s->key from byte `from` on with the next stored spelling of `time`. SDB_END: none. */
static sdb_status next_spelling(const struct time_search *s, const struct part *part, size_t from,
                                const struct value *time)
{
    uint8_t text[SPELLING_KEY_MAX];
    struct ordered_value read;
    struct value stored;
    const uint8_t *at;
    sdb_slice key;
    size_t size;

    TRY(sdb_cursor_seek(s->cursor, (sdb_slice){s->key->data, s->key->size}, &key, NULL));
    if (key.size == from || !begins_with_bytes(key, s->key->data, from)) return SDB_END;
    at = (const uint8_t *)key.data + from;
    size = sdb__ordered_size(at, key.size - from, part->descending);
    if (size > sizeof text || size > key.size - from ||
        sdb__ordered_read(at, size, part->descending, text, &read) != ORDERED_TEXT)
        return SDB_END;
    stored = value_text(text, read.size);
    if (sdb__value_compare(&stored, time, ORDERED_TIMESTAMP) != 0) return SDB_END;
    s->key->size = from;
    return sdb__buffer_append(s->w->eval.run->allocator, s->key, at, size);
}

/* Completes s->key from part `at` on, until it leads to another row. SDB_END: it does not. */
/* NOLINTNEXTLINE(misc-no-recursion): one level for each part of the key */
static sdb_status complete_equal_key(const struct time_search *s, unsigned at)
{
    const size_t from = s->key->size;
    uint8_t room[TIME_SPELLING_MAX + 1];
    struct value v, first;

    if (at == s->count) return find_other_row(s);
    TRY(part_value(s, at, &v));
    if (!s->parts[at].is_old_time || v.type != VALUE_TEXT) {
        TRY(add_key_part(s, at, &v));
        return complete_equal_key(s, at + 1);
    }
    first = sdb__time_spelling(&s->parts[at], &v, false, room);
    TRY(add_key_part(s, at, &first));
    for (;;) {
        size_t size;
        sdb_status status;

        TRY(next_spelling(s, &s->parts[at], from, &v));
        size = s->key->size;
        status = complete_equal_key(s, at + 1);
        if (status != SDB_END) return status;
        s->key->size = size;
        s->key->data[size - 1]++; /* a text ends with 01 or fe, so this is just past the spelling */
    }
}

sdb_status sdb__old_time_key_find(struct writer *w, const struct index *index, int64_t number,
                                  sdb_slice own, bool *out_found)
{
    struct time_search s = time_search_for(w, index, number, own);
    sdb_status status;

    s.key->size = 0;
    TRY(sdb_cursor_open(writer_txn(w), s.keyspace, NULL, &s.cursor));
    status = complete_equal_key(&s, 0);
    sdb_cursor_close(s.cursor);
    *out_found = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

/* Whether the row is stored with the key `spelled` already, and so adds no duplicate. */
static sdb_status keeps_its_key(const struct time_search *s, sdb_slice spelled, bool *out)
{
    const sdb_allocator *a = s->w->eval.run->allocator;
    sdb_slice value;
    sdb_status status;

    *out = !s->index && is_own_row(s, spelled);
    if (!s->index || !s->own.size) return SDB_OK;
    s->key->size = 0;
    TRY(sdb__buffer_append(a, s->key, spelled.data, spelled.size));
    if (s->index->state == INDEX_DUPLICATES)
        TRY(sdb__buffer_append(a, s->key, s->own.data, s->own.size));
    status = sdb_get(writer_txn(s->w), s->keyspace, (sdb_slice){s->key->data, s->key->size},
                     &value);
    *out = status == SDB_OK && (s->index->state == INDEX_DUPLICATES || is_own_row(s, value));
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* Writes and deletes the key without zeros, so that two transactions that add it conflict. */
static sdb_status lock_trimmed_key(const struct time_search *s, sdb_slice spelled)
{
    sdb_txn *txn = writer_txn(s->w);
    sdb_slice key;
    sdb_status status;

    s->key->size = 0;
    for (unsigned at = 0; at < s->count; at++) {
        struct value v;

        TRY(part_value(s, at, &v));
        if (v.type == VALUE_TEXT && s->parts[at].is_old_time)
            v.size = (uint32_t)ordered_timestamp_size(v.data, v.size);
        TRY(add_key_part(s, at, &v));
    }
    key = (sdb_slice){s->key->data, s->key->size};
    if (compare_bytes(key.data, key.size, spelled.data, spelled.size) == 0 &&
        (!s->index || s->index->state != INDEX_DUPLICATES))
        return SDB_OK; /* the row itself writes it */
    status = sdb_get(txn, s->keyspace, key, &(sdb_slice){0});
    if (status != SDB_NOTFOUND) return status; /* the row has it now, and deletes it */
    TRY(sdb_put(txn, s->keyspace, key, (sdb_slice){NULL, 0}));
    return sdb_del(txn, s->keyspace, key);
}

sdb_status sdb__old_time_key_collides(struct writer *w, const struct index *index, int64_t number,
                                      sdb_slice own, bool *out)
{
    const struct time_search s = time_search_for(w, index, number, own);
    const struct buffer *key = index ? &w->entry : &w->key;
    bool keeps_key;

    *out = false;
    if (!index) TRY(sdb__writer_key(w, w->row, 0, &w->key));
    TRY(keeps_its_key(&s, (sdb_slice){key->data, key->size}, &keeps_key));
    if (keeps_key) return SDB_OK;
    TRY(sdb__old_time_key_find(w, index, number, own, out));
    if (*out) sdb__arena_reset(&w->other_texts);
    return *out ? SDB_OK : lock_trimmed_key(&s, (sdb_slice){key->data, key->size});
}

sdb_status sdb__old_time_key_verify(struct writer *w)
{
    const sdb_slice own = {w->key.data, w->key.size};
    struct row_name names[2];
    bool is_found;

    TRY(sdb__old_time_key_find(w, NULL, 0, own, &is_found));
    if (!is_found) return SDB_OK;
    TRY(sdb__row_name(writer_txn(w), w->table, own, &names[0]));
    TRY(sdb__row_name(writer_txn(w), w->table, (sdb_slice){w->other_key.data, w->other_key.size},
                      &names[1]));
    return FAIL(SDB_CORRUPT, "table %s has equal primary keys %s and %s; change or delete such "
                "rows, then run REINDEX", w->table->name, names[0].text, names[1].text);
}
