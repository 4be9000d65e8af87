/* SPDX-License-Identifier: Apache-2.0 */
/*
 * semantics_views.c: the semantics version that a maintained materialized view needs.
 *
 * It depends on the query and on the tables that the query may name. Those can have higher entry
 * numbers than the view, because ALTER TABLE creates a table again when it copies the rows.
 */
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/legacy/schema/entry_semantics.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"

struct view_version {
    const char *text;
    bool is_named[NAME_SLOTS];
    bool is_exact;
    int version; /* that the tables so far need */
};

static bool is_keyword(struct token token, const char *word)
{
    return token.size == strlen(word) && ascii_ncasecmp(token.text, word, token.size) == 0;
}

/* Returns false unless the entry is a maintained view. A snapshot is never out of date. */
static bool begin_view(const struct entry *entry, struct view_version *out)
{
    const char *at = entry->text, *end;
    bool has_lists, is_in_query = false;

    if (!at || !entry->keyspace || strcmp(entry->kind, "view") != 0) return false;
    end = at + strlen(at);
    has_lists = sdb__dialect_is_standard(at, end, false);
    *out = (struct view_version){.text = at};
    for (struct token token = next_word(&at, end), next; token.size; token = next) {
        next = sdb__next_word_in(&at, end, has_lists);
        if (is_in_query)
            out->is_named[sdb__semantics_name_slot(token)] = true;
        else if (is_keyword(token, "on") && is_keyword(next, "demand"))
            return false;
        is_in_query |= is_keyword(token, "as");
    }
    return true;
}

static void add_table(struct view_version *view, const struct entry *entry)
{
    if (!entry->text || strcmp(entry->kind, "table") != 0 ||
        !view->is_named[sdb__semantics_name_slot(
            (struct token){entry->name, (uint32_t)strlen(entry->name)})])
        return;
    if (sdb__semantics_reads_shape("view", view->text, entry->text) ||
        sdb__semantics_reads_shape(entry->kind, entry->text, entry->text))
        view->version = SEMANTICS_SHAPES;
    else if (!view->version && sdb__semantics_of_view(view->text, entry, view->is_exact))
        view->version = SEMANTICS_MODIFIERS;
}

sdb_status sdb__semantics_stored_view(sdb_db *db, sdb_txn *txn, const struct entry *entry, int *out)
{
    struct arena arena = {.allocator = sdb__db_allocator(db)};
    struct view_version view;
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_slice key, value;
    sdb_status status;

    *out = 0;
    if (!begin_view(entry, &view)) return SDB_OK;
    view.is_exact =
        !(sdb__txn_pending_features(txn) & FEATURE_SQL_3_54) && sdb__semantics_may_be_exact(db);
    TRY(sdb_keyspace_open(db, SCHEMA_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    TRY(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    for (status = sdb_cursor_last(cursor, &key, &value); status == SDB_OK;
         status = sdb_cursor_prev(cursor, &key, &value)) {
        struct entry other;

        if (key.size == sizeof other.id && !get_u32(key.data)) break; /* the schema version */
        sdb__arena_reset(&arena);
        status = sdb__entry_decode(key, value, &arena, &other);
        if (status != SDB_OK) break;
        add_table(&view, &other);
    }
    sdb_cursor_close(cursor);
    sdb__arena_done(&arena);
    *out = view.version;
    return status == SDB_END ? SDB_OK : status;
}

static int version_among(const struct made_list *list, const struct entry *entry, bool is_exact)
{
    struct view_version view;

    if (!begin_view(entry, &view)) return 0;
    view.is_exact = is_exact;
    for (size_t i = 0; i < list->count; i++) add_table(&view, &list->items[i].entry);
    return view.version;
}

void sdb__semantics_find_stale_views(sdb_db *db, struct schema *schema, int database)
{
    const struct made_list *list = &schema->made[database];

    for (size_t i = 0; schema->has_materialized && i < list->count; i++) {
        struct made *made = &list->items[i];
        const int needed =
            made->data_state == INDEX_STALE ? 0 : version_among(list, &made->entry, false);

        if (!needed || made->semantics >= needed) continue;
        made->has_exact_semantics =
            needed == SEMANTICS_MODIFIERS && sdb__semantics_may_be_exact(db);
        if (made->has_exact_semantics && !version_among(list, &made->entry, true)) continue;
        schema->stale_entries += !made_needs_migration(made);
        made->semantics_needed = needed;
        made->data_state = INDEX_STALE;
        if (made->table) made_set_table_state(made);
    }
}
