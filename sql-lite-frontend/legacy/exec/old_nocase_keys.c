/* SPDX-License-Identifier: Apache-2.0 */
/* old_nocase_keys.c: see old_nocase_keys.h. */
#include "sql-lite-frontend/legacy/exec/old_nocase_keys.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/schema/connection.h"

/*
 * A *legacy* part keeps bytes other than NUL after its first NUL. Among the texts that agree up to
 * that NUL, legacy parts are greater than all others. No new one is ever created.
 */

/* Makes the part in s->key the start of the text, in lower case, with all of its bytes. */
static sdb_status set_lowered_part(struct label_search *s, size_t size)
{
    struct value lowered;

    s->text.size = 0;
    TRY(sdb__buffer_append(s->allocator, &s->text, s->value->data, size));
    for (size_t i = 0; i < size; i++) s->text.data[i] = (uint8_t)ascii_to_lower(s->text.data[i]);
    lowered = value_text(s->text.data, size);
    s->key.size = s->part_at;
    return sdb__key_append_text(s, &lowered);
}

static sdb_status is_part_stored(struct label_search *s, bool *out)
{
    sdb_status status;
    sdb_slice key;

    TRY(sdb__key_open_prefix(s));
    status = sdb_cursor_next(s->cursor, &key, NULL);
    *out = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status fail_legacy_keys(const struct label_search *s)
{
    const struct table *table = s->site->table;

    return FAIL(SDB_INVALID, "cannot search table \"%s\" for this text: sdb 0.2.0 or earlier "
                "ordered NOCASE keys with a NUL differently; %s", table->name,
                s->site->keyspace == table->keyspace ? "copy its rows into a new table"
                                                     : "run REINDEX");
}

/* Keeps the key's part in s->low if it equals the text. SDB_END: no further key matters. */
static sdb_status visit_legacy_key(struct label_search *s, sdb_slice key, size_t nul_at)
{
    const uint8_t *part = (const uint8_t *)key.data + s->part_at;
    const size_t size = sdb__ordered_size(part, key.size - s->part_at, s->part->descending);
    struct ordered_value text;
    size_t at = nul_at;

    TRY(run_check(s->site->run));
    TRY(sdb__buffer_reserve(s->allocator, &s->text, size));
    if (sdb__ordered_read(part, size, s->part->descending, s->text.data, &text) != ORDERED_TEXT)
        return FAIL(SDB_CORRUPT, "table \"%s\" has a corrupt NOCASE key", s->site->table->name);
    while (at < text.size && !s->text.data[at]) at++;
    if (at >= text.size) return SDB_END;
    if (s->site->use == KEY_TO_END_RANGE) return fail_legacy_keys(s);
    if (text.size != s->value->size) return SDB_OK;
    if (s->low.size)
        return compare_bytes(part, size, s->low.data, s->low.size) ? fail_legacy_keys(s) : SDB_OK;
    TRY(sdb__buffer_append(s->allocator, &s->low, part, size));
    return s->site->use == KEY_TO_STORE ? SDB_END : SDB_OK;
}

/* Leaves the greatest legacy part that equals the text in s->low, if there is one. */
static sdb_status find_legacy_part(struct label_search *s)
{
    enum { TEXT_END_BYTES = 2 };
    const size_t nul_at = strnlen((const char *)s->value->data, s->value->size);
    const bool descends = s->part->descending;
    sdb_status status;
    sdb_slice key;

    TRY(set_lowered_part(s, nul_at + 1));
    s->key.size -= TEXT_END_BYTES;
    TRY(sdb__key_open_prefix(s));
    status = (descends ? sdb_cursor_first : sdb_cursor_last)(s->cursor, &key, NULL);
    while (status == SDB_OK && (status = visit_legacy_key(s, key, nul_at)) == SDB_OK)
        status = (descends ? sdb_cursor_next : sdb_cursor_prev)(s->cursor, &key, NULL);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__nocase_find_part(struct label_search *s)
{
    const struct key_site *site = s->site;
    bool is_stored;

    if (site->use == KEY_TO_STORE) { /* each legacy row keeps its own key, even among equal ones */
        TRY(set_lowered_part(s, s->value->size));
        TRY(is_part_stored(s, &is_stored));
        if (is_stored) return SDB_OK;
        /* Release 0.2.0 would not find this key. */
        TRY(sdb__txn_need_feature(table_txn(site->run, site->table), FEATURE_SQL_TYPES));
    }
    TRY(find_legacy_part(s));
    s->key.size = s->part_at;
    TRY(key_add(s->allocator, &s->key, s->part, s->value));
    if (!s->low.size) return SDB_OK;
    TRY(is_part_stored(s, &is_stored));
    if (is_stored) return site->use == KEY_TO_STORE ? SDB_OK : fail_legacy_keys(s);
    s->key.size = s->part_at;
    return sdb__buffer_append(s->allocator, &s->key, s->low.data, s->low.size);
}
