/* SPDX-License-Identifier: Apache-2.0 */
/*
 * feed_tables.c: the tables that a change feed follows through schema changes.
 *
 * Neither a table's id nor its keyspace identifies it for long: a rebuild replaces both, and a
 * later table can get both after a DROP. So the feed reads the schema's entries as they pass in the
 * log. A name is bound to the row table that has it. Without one, it stays bound to its renamed
 * table, if the token may read the new name. Otherwise the feed ends with that commit.
 *
 * The first bindings come from a snapshot, which can be later than the feed's position. Before that
 * snapshot, an entry that contradicts a binding only suspends it, because the entry that made the
 * binding is still to come. The rows that the feed skips until then are reported as a change of the
 * whole table. The log does not say which name an entry has replaced. So the feed first previews
 * the log up to the snapshot, and a binding starts suspended if its table has an entry there.
 */
#include "services/protocols/live/feed_tables.h"

#include <assert.h>
#include <endian.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/model/model.h"
#include "sql-lite-frontend/schema/schema_entry.h"

/* 0 for the schema's version. */
static uint32_t entry_id_of(sdb_slice key)
{
    return key.size == sizeof(uint32_t) ? be32toh(get_u32(key.data)) : 0;
}

static bool is_table_entry(const struct entry *entry)
{
    return entry->kind && strcmp(entry->kind, "table") == 0 && entry->name && entry->keyspace &&
           entry->text;
}

static bool has_subscribed_name(const struct feed_table *table, const struct entry *entry)
{
    return is_table_entry(entry) && sdb__name_compare(entry->name, table->name) == 0;
}

static void unbind_name(struct feed_table *table)
{
    *table = (struct feed_table){.name = table->name, .is_changed = true};
}

/* A virtual table leaves the name unbound. */
static sdb_status bind_name(struct feed_table *table, const struct entry *entry,
                            struct arena *arena)
{
    const struct definition *definition;
    struct parse parse;
    size_t size;

    assert(has_subscribed_name(table, entry));
    unbind_name(table);
    parse_init(&parse, arena, entry->text);
    TRY(sdb__parse_statement(arena, entry->text, strlen(entry->text), &parse, &size));
    if (parse.statement->kind != STATEMENT_CREATE_TABLE)
        return FAIL(SDB_CORRUPT, "the schema's entry for %.100s defines no table", table->name);
    definition = parse.statement->definition;
    if (definition->method && !definition->method->is_engine) return SDB_OK;
    table->entry_id = entry->id;
    table->has_rowid = !definition->without_rowid;
    (void)snprintf(table->keyspace, sizeof table->keyspace, "%s", entry->keyspace);
    return SDB_OK;
}

/* ---- the snapshot ------------------------------------------------------------------------- */

static sdb_status bind_to_entries(struct feed_tables *tables, sdb_cursor *cursor,
                                  struct arena *arena)
{
    sdb_slice key, value;
    sdb_status status;

    for (status = sdb_cursor_first(cursor, &key, &value); status == SDB_OK;
         status = sdb_cursor_next(cursor, &key, &value)) {
        struct entry entry;

        if (!entry_id_of(key)) continue;
        sdb__arena_reset(arena);
        TRY(sdb__entry_decode(key, value, arena, &entry));
        for (size_t i = 0; i < tables->count; i++)
            if (has_subscribed_name(&tables->items[i], &entry))
                TRY(bind_name(&tables->items[i], &entry, arena));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status bind_to_snapshot(struct feed_tables *tables, sdb_txn *txn, struct arena *arena)
{
    sdb_keyspace *keyspace = NULL;
    sdb_cursor *cursor = NULL;
    sdb_status status = sdb__keyspace_seen(txn, SCHEMA_KEYSPACE, &keyspace);

    tables->snapshot = sdb__model_snapshot(txn);
    if (status != SDB_NOTFOUND) { /* otherwise the database has never had a table */
        TRY(status);
        TRY(sdb_cursor_open(txn, keyspace, NULL, &cursor));
        status = bind_to_entries(tables, cursor, arena);
        sdb_cursor_close(cursor);
        TRY(status);
    }
    for (size_t i = 0; i < tables->count; i++) {
        struct feed_table *table = &tables->items[i];

        keyspace = table->entry_id ? sdb__keyspace_find_seen(txn, table->keyspace) : NULL;
        if (!keyspace) return FAIL(SDB_INVALID, "no such row table: %.100s", table->name);
        table->snapshot_id = keyspace->tree.id;
        table->is_changed = false;
    }
    return SDB_OK;
}

sdb_status sdb__feed_tables_bind(struct feed_tables *tables, sdb_db *db)
{
    struct arena arena = {.allocator = db->allocator};
    sdb_txn *txn = NULL;
    sdb_status status;

    TRY(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    status = bind_to_snapshot(tables, txn, &arena);
    sdb_txn_abort(txn);
    sdb__arena_done(&arena);
    return status;
}

/* ---- the log ------------------------------------------------------------------------------ */

void sdb__feed_tables_preview(struct feed_tables *tables, const sdb_change *change)
{
    if (strcmp(change->keyspace_name, SCHEMA_KEYSPACE) != 0) return;
    for (size_t i = 0; i < tables->count; i++)
        if (change->kind == SDB_CHANGE_PUT && entry_id_of(change->key) == tables->items[i].entry_id)
            unbind_name(&tables->items[i]);
}

/* A deleted entry has only its id. `is_past`: the commit is part of the first snapshot. */
static sdb_status follow_entry(struct feed_table *table, const struct entry *entry, bool is_past,
                               const struct token_scope *scope, struct arena *arena)
{
    const bool has_rows = is_table_entry(entry) && strcmp(entry->keyspace, table->keyspace) == 0;

    if (has_subscribed_name(table, entry)) {
        if (!has_rows || table->is_renamed) return bind_name(table, entry, arena);
        table->entry_id = entry->id;
    } else if (has_rows && !is_past) {
        const struct scope_need need = {SCOPE_TABLE, .name = scope_name(entry->name)};

        table->entry_id = entry->id;
        table->is_changed |= !table->is_renamed;
        table->is_renamed = true;
        if (sdb__scope_allows(scope, need) || MUTANT(feed_follows_denied_rename)) return SDB_OK;
        unbind_name(table);
        table->is_denied = true;
    } else if (has_rows || entry->id == table->entry_id) {
        unbind_name(table);
    }
    return SDB_OK;
}

sdb_status sdb__feed_tables_follow(struct feed_tables *tables, sdb_db *db,
                                   const struct token_scope *scope, uint64_t commit,
                                   const sdb_change *change)
{
    if (!tables->count || strcmp(change->keyspace_name, SCHEMA_KEYSPACE) != 0) return SDB_OK;
    if (change->kind != SDB_CHANGE_PUT && change->kind != SDB_CHANGE_DEL) {
        for (size_t i = 0; i < tables->count; i++) unbind_name(&tables->items[i]);
        return SDB_OK;
    }
    struct arena arena = {.allocator = db->allocator};
    struct entry entry = {.id = entry_id_of(change->key)};
    sdb_status status = SDB_OK;

    if (!entry.id) return SDB_OK;
    if (change->kind == SDB_CHANGE_PUT)
        status = sdb__entry_decode(change->key, change->value, &arena, &entry);
    for (size_t i = 0; i < tables->count && status == SDB_OK; i++)
        status = follow_entry(&tables->items[i], &entry, commit <= tables->snapshot, scope, &arena);
    sdb__arena_done(&arena);
    return status;
}

const struct feed_table *sdb__feed_tables_find(const struct feed_tables *tables,
                                               const sdb_change *change)
{
    for (const struct feed_table *table = tables->items; table < tables->items + tables->count;
         table++)
        if (table->snapshot_id ? table->snapshot_id == change->keyspace
                               : table->entry_id && !strcmp(table->keyspace, change->keyspace_name))
            return table;
    return NULL;
}

/* Whether the table was renamed to another name of the feed, which then reports its rows. */
static bool has_moved_within_feed(const struct feed_tables *tables, const struct feed_table *table)
{
    for (size_t i = 0; table->is_renamed && i < tables->count; i++)
        if (!tables->items[i].is_renamed && tables->items[i].entry_id == table->entry_id)
            return true;
    return false;
}

sdb_status sdb__feed_tables_check(const struct feed_tables *tables, uint64_t commit)
{
    for (size_t i = 0; commit > tables->snapshot && i < tables->count; i++) {
        const struct feed_table *table = &tables->items[i];

        if (table->is_denied)
            return FAIL(SDB_DENIED, "table %.100s was renamed, and the token's scope does not "
                                    "include its new name", table->name);
        if (!table->entry_id || has_moved_within_feed(tables, table))
            return FAIL(SDB_INVALID, "no such row table: %.100s (it was dropped or renamed)",
                        table->name);
    }
    return SDB_OK;
}
