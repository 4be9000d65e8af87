/* SPDX-License-Identifier: Apache-2.0 */
/*
 * equal_keys.c: looks for a key under each stored spelling of its exact parts.
 *
 * All spellings of a text share a prefix: a TIMESTAMP without its trailing zeros, or NOCASE text up
 * to its first NUL. The search seeks once for each distinct text with that prefix.
 */
#include "sql-lite-frontend/legacy/dml/equal_keys.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/stored_key.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/row_name.h"

enum { TEXT_END_BYTES = 2 };

struct key_search {
    struct writer *w;
    sdb_slice own;
    sdb_cursor *cursor;
    struct buffer *key; /* the parts so far */
};

static bool is_same_key(sdb_slice a, const struct buffer *b)
{
    return compare_bytes(a.data, a.size, b->data, b->size) == 0;
}

static sdb_status add_part(const struct key_search *s, const struct part *part,
                           const struct value *v)
{
    const struct table *table = s->w->table;

    return stored_key_add(s->w->eval.run, table, table->keyspace, s->key, part, v);
}

static sdb_status take_if_stored(const struct key_search *s)
{
    const sdb_slice wanted = {s->key->data, s->key->size};
    sdb_slice key;

    if (is_same_key(s->own, s->key)) return SDB_END;
    TRY(sdb_cursor_seek(s->cursor, wanted, &key, NULL));
    if (!is_same_key(key, s->key)) return SDB_END;
    s->w->other_key.size = 0;
    return sdb__buffer_append(s->w->eval.run->allocator, &s->w->other_key, key.data, key.size);
}

/* Replaces the part at byte `from` with the next stored one that has the first `shared` bytes. */
static sdb_status next_spelling(const struct key_search *s, const struct part *part, size_t from,
                                size_t shared, struct value *out)
{
    struct ordered_value read;
    sdb_slice key;

    TRY(run_check(s->w->eval.run));
    TRY(sdb_cursor_seek(s->cursor, (sdb_slice){s->key->data, s->key->size}, &key, NULL));
    if (key.size < shared || memcmp(key.data, s->key->data, shared) != 0) return SDB_END;
    const uint8_t *at = (const uint8_t *)key.data + from;
    const size_t size = sdb__ordered_size(at, key.size - from, part->descending);

    if (size > key.size - from) return sdb__row_fail_corrupt(s->w->table);
    sdb__arena_reset(&s->w->other_texts);
    uint8_t *text = sdb__arena_alloc(&s->w->other_texts, size);

    if (!text) return SDB_NOMEM;
    if (sdb__ordered_read(at, size, part->descending, text, &read) != ORDERED_TEXT)
        return sdb__row_fail_corrupt(s->w->table);
    *out = value_text(text, read.size);
    s->key->size = from;
    return sdb__buffer_append(s->w->eval.run->allocator, s->key, at, size);
}

/* Completes s->key from part `at` on, until it is another row's. SDB_END: it is not. */
/* NOLINTNEXTLINE(misc-no-recursion): one level for each part of the key */
static sdb_status complete_key(const struct key_search *s, unsigned at)
{
    if (at == s->w->table->key_count) return take_if_stored(s);
    const struct part *part = &s->w->table->key[at];
    const struct value *v = &s->w->row[part->column];
    const size_t from = s->key->size;
    struct value prefix = *v, stored;

    if (part->is_exact && v->type == VALUE_TEXT && v->size)
        prefix.size = (uint32_t)(part->collation == ORDERED_NOCASE
                                     ? strnlen((const char *)v->data, v->size)
                                     : ordered_timestamp_size(v->data, v->size));
    TRY(add_part(s, part, &prefix));
    if (!part->is_exact || v->type != VALUE_TEXT ||
        (part->collation == ORDERED_NOCASE && prefix.size == v->size))
        return complete_key(s, at + 1);
    const size_t shared = s->key->size -= TEXT_END_BYTES;

    for (;;) {
        TRY(next_spelling(s, part, from, shared, &stored));
        const size_t size = s->key->size;
        const sdb_status status = sdb__value_compare(&stored, v, part->collation) == 0
                                      ? complete_key(s, at + 1) : SDB_END;

        if (status != SDB_END) return status;
        s->key->size = size;
        s->key->data[size - 1]++; /* a text ends with 01 or fe, so this is just past the spelling */
    }
}

static sdb_status find_equal_key(struct writer *w, sdb_slice own, bool *out_found)
{
    struct key_search s = {w, own, NULL, &w->record};

    s.key->size = 0;
    TRY(sdb_cursor_open(writer_txn(w), w->table->keyspace, NULL, &s.cursor));
    const sdb_status status = complete_key(&s, 0);

    sdb_cursor_close(s.cursor);
    *out_found = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__equal_key_collides(struct writer *w, sdb_slice own, bool *out)
{
    *out = false;
    TRY(sdb__writer_key(w, w->row, 0, &w->key));
    return is_same_key(own, &w->key) ? SDB_OK : find_equal_key(w, own, out);
}

sdb_status sdb__equal_key_verify(struct writer *w)
{
    const sdb_slice own = {w->key.data, w->key.size};
    struct row_name names[2];
    bool is_found;

    TRY(find_equal_key(w, own, &is_found));
    if (!is_found) return SDB_OK;
    TRY(sdb__row_name(writer_txn(w), w->table, own, &names[0]));
    TRY(sdb__row_name(writer_txn(w), w->table, (sdb_slice){w->other_key.data, w->other_key.size},
                      &names[1]));
    return FAIL(SDB_CORRUPT, "table %s has equal primary keys %s and %s; change or delete such "
                "rows, then run REINDEX", w->table->name, names[0].text, names[1].text);
}
