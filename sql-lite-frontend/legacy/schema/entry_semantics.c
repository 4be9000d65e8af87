/* SPDX-License-Identifier: Apache-2.0 */
/* entry_semantics.c: the semantics version that a stored or loaded schema entry needs. */
#include "sql-lite-frontend/legacy/schema/entry_semantics.h"

#include <endian.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_features.h"
#include "index/kv/db/content_features.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"

/* The last version that changed a stored result, given the text of the table, which may be NULL. */
static int version_in_table(const struct entry *entry, const char *table_text, bool is_exact)
{
    if (sdb__semantics_reads_shape(entry->kind, entry->text, table_text)) return SEMANTICS_SHAPES;
    return sdb__semantics_corrections(entry, table_text, is_exact)
               ? SEMANTICS_MODIFIERS : sdb__semantics_before_corrections(entry, table_text);
}

bool sdb__semantics_may_be_exact(sdb_db *db)
{
    uint32_t features = 0;
    sdb_status status;

    ASIDE(status = sdb__db_content_features(db, &features));
    return status == SDB_OK && !(features & FEATURE_SQL_3_54);
}

/* The text of a table among the entries up to number `last`. *out stays if there is none. */
static sdb_status find_table_text(sdb_cursor *cursor, uint32_t last, const char *name,
                                  struct arena *arena, const char **out)
{
    struct entry entry;
    sdb_slice key, value;
    const uint32_t id = htobe32(last);
    sdb_status status = sdb_cursor_seek(cursor, (sdb_slice){&id, sizeof id}, &key, &value);

    if (status == SDB_END) status = sdb_cursor_last(cursor, &key, &value);
    for (; status == SDB_OK; status = sdb_cursor_prev(cursor, &key, &value)) {
        if (key.size == sizeof id && !get_u32(key.data)) break; /* the schema version */
        sdb__arena_reset(arena);
        TRY(sdb__entry_decode(key, value, arena, &entry));
        if (strcmp(entry.kind, "table") != 0 || sdb__name_compare(entry.name, name) != 0) continue;
        *out = entry.text;
        break;
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__semantics_stored(sdb_db *db, sdb_txn *txn, const struct entry *entry,
                                 bool is_to_store, int *out)
{
    struct arena arena = {.allocator = sdb__db_allocator(db)};
    const char *table_text = entry->text;
    const uint32_t pending = is_to_store ? sdb__txn_pending_features(txn) : 0;
    uint32_t features = 0;
    sdb_status status = SDB_OK;

    if (strcmp(entry->kind, "view") == 0) return sdb__semantics_stored_view(db, txn, entry, out);
    *out = sdb__semantics_needed(entry->kind, entry->text);
    if (!sdb__semantics_stores_expressions(entry->kind, entry->text)) return SDB_OK;
    if (strcmp(entry->kind, "index") == 0) {
        sdb_keyspace *keyspace;
        sdb_cursor *cursor;

        TRY(sdb_keyspace_open(db, SCHEMA_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace));
        TRY(sdb_cursor_open(txn, keyspace, NULL, &cursor));
        status = find_table_text(cursor, entry->id, entry->table, &arena, &table_text);
        sdb_cursor_close(cursor);
    }
    *out = version_in_table(entry, table_text, false);
    if (*out == SEMANTICS_MODIFIERS && !(pending & FEATURE_SQL_3_54) &&
        sdb__semantics_may_be_exact(db))
        *out = version_in_table(entry, table_text, true);
    if (status == SDB_OK && is_to_store &&
        sdb__semantics_compares_typed_column(entry, table_text)) {
        status = sdb__db_content_features(db, &features);
        features |= pending;
    }
    if (features & FEATURE_SQL_TIME_KEYS && *out < SEMANTICS_COMPARISONS)
        *out = SEMANTICS_COMPARISONS;
    sdb__arena_done(&arena);
    return status;
}

int sdb__semantics_loaded(const struct made_list *list, const struct entry *entry)
{
    if (!sdb__semantics_stores_expressions(entry->kind, entry->text))
        return strcmp(entry->kind, "table") == 0 ? 0
                                                 : sdb__semantics_needed(entry->kind, entry->text);
    return version_in_table(entry, sdb__semantics_table_text(list, entry), false);
}

void sdb__semantics_load(sdb_db *db, const struct made_list *list, const struct made *before,
                         struct made *made)
{
    const struct entry *entry = &made->entry;

    /* An exact answer ends with the feature bit, so it is not taken over. */
    made->semantics_needed = !before ? sdb__semantics_loaded(list, entry)
                             : before->has_exact_semantics ? SEMANTICS_MODIFIERS
                                                           : before->semantics_needed;
    if (made->semantics_needed < SEMANTICS_MODIFIERS) return;
    if (strcmp(entry->kind, "view") == 0) { /* sdb__semantics_find_stale_views decides again */
        made->semantics_needed = 0;
    } else if (made->semantics_needed == SEMANTICS_MODIFIERS && sdb__semantics_may_be_exact(db)) {
        made->semantics_needed =
            version_in_table(entry, sdb__semantics_table_text(list, entry), true);
        made->has_exact_semantics = true;
    }
}
