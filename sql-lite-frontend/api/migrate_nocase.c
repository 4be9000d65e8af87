/* SPDX-License-Identifier: Apache-2.0 */
/*
 * migrate_nocase.c: finds the data that releases up to 0.2.0 stored under their NOCASE rule.
 *
 * They compared the bytes after a NUL, where SQLite compares only the lengths. Few tables have
 * such texts, so each one that uses NOCASE is read once, and only what is affected is rebuilt.
 * Until then, exec/stored_key.c finds the old keys, and the planner does not rely on their order.
 */
#include "sql-lite-frontend/api/migrate_nocase.h"

#include <assert.h>
#include <stdlib.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "engine/value/record.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/schema/schema_entry.h"

struct nocase_check {
    const sdb_allocator *allocator;
    sdb_db *db;
    sdb_txn *txn;
    const struct table *table;
    const struct part *parts; /* of the keys that are being read */
    unsigned part_count;
    bool is_found;
    struct value *nulls;      /* one for each column */
    struct buffer key, scratch;
};

/* Sets c->is_found if the entry is affected. SDB_END ends the scan. */
typedef sdb_status (*nocase_visit_fn)(struct nocase_check *c, sdb_slice key, sdb_slice value);

static bool is_nocase_part(const struct part *part)
{
    return part->collation == ORDERED_NOCASE && !part->own_collation;
}

/* Builds the current encoding of a key in c->key. */
static sdb_status encode_key_again(struct nocase_check *c, sdb_slice key, bool *out_differs)
{
    const uint8_t *at = key.data, *end = at + key.size;

    c->key.size = c->scratch.size = 0;
    TRY(sdb__buffer_reserve(c->allocator, &c->scratch, key.size));
    for (const struct part *part = c->parts; part < c->parts + c->part_count && at < end; part++) {
        const size_t size = sdb__ordered_size(at, (size_t)(end - at), part->descending);
        struct ordered_value read;

        if (size > (size_t)(end - at))
            return FAIL(SDB_CORRUPT, "table \"%s\" has a corrupt key", c->table->name);
        if (is_nocase_part(part) &&
            sdb__ordered_read(at, size, part->descending, c->scratch.data, &read) == ORDERED_TEXT) {
            const struct value text = value_text(c->scratch.data, read.size);

            TRY(key_add(c->allocator, &c->key, part, &text));
        } else {
            TRY(sdb__buffer_append(c->allocator, &c->key, at, size));
        }
        at += size;
    }
    TRY(sdb__buffer_append(c->allocator, &c->key, at, (size_t)(end - at)));
    *out_differs = compare_bytes(key.data, key.size, c->key.data, c->key.size) != 0;
    return SDB_OK;
}

static sdb_status find_old_key(struct nocase_check *c, sdb_slice key, sdb_slice value)
{
    (void)value;
    TRY(encode_key_again(c, key, &c->is_found));
    return c->is_found ? SDB_END : SDB_OK;
}

static sdb_status move_row_of_old_key(struct nocase_check *c, sdb_slice key, sdb_slice row)
{
    sdb_keyspace *rows = c->table->keyspace;
    sdb_slice new_key, other;
    sdb_status status;
    bool differs;

    TRY(encode_key_again(c, key, &differs));
    if (!differs) return SDB_OK;
    c->is_found = true;
    new_key = (sdb_slice){c->key.data, c->key.size};
    TRY(sdb__buffer_append(c->allocator, &c->scratch, key.data, key.size));
    TRY(sdb__buffer_append(c->allocator, &c->scratch, row.data, row.size));
    status = sdb_get(c->txn, rows, new_key, &other);
    if (status == SDB_OK)
        return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: table '%s' has NOCASE primary keys "
                    "that differ only after a NUL; delete such rows and run REINDEX, or copy the "
                    "table into one with a BINARY key", c->table->name);
    if (status != SDB_NOTFOUND) return status;
    TRY(sdb_del(c->txn, rows, (sdb_slice){c->scratch.data, key.size}));
    return sdb_put(c->txn, rows, new_key, (sdb_slice){c->scratch.data + key.size, row.size});
}

static sdb_status find_text_with_nul(struct nocase_check *c, sdb_slice key, sdb_slice row)
{
    struct value value, *const out = &value;

    (void)key;
    for (unsigned i = 0; i < c->table->column_count && !c->is_found; i++) {
        if (!sdb__record_get(row.data, row.size, &(uint16_t){(uint16_t)i}, 1, c->nulls, &out))
            return FAIL(SDB_CORRUPT, "table \"%s\" has a corrupt row", c->table->name);
        c->is_found = value.type == VALUE_TEXT && value.size && memchr(value.data, 0, value.size);
    }
    return c->is_found ? SDB_END : SDB_OK;
}

static sdb_status visit_keyspace(struct nocase_check *c, sdb_keyspace *keyspace,
                                 nocase_visit_fn visit, bool *out_found)
{
    sdb_cursor *cursor;
    sdb_slice key, value;
    sdb_status status = SDB_OK;

    c->is_found = false;
    TRY(sdb_cursor_open(c->txn, keyspace, NULL, &cursor));
    while (status == SDB_OK && (status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK)
        status = visit(c, key, value);
    sdb_cursor_close(cursor);
    *out_found = c->is_found;
    return status == SDB_END ? SDB_OK : status;
}

/* Makes these the parts to read. False: an earlier release stored no NOCASE text in them. */
static bool select_nocase_parts(struct nocase_check *c, const struct part *parts, unsigned count)
{
    c->parts = parts;
    c->part_count = count;
    while (c->part_count && !is_nocase_part(&parts[c->part_count - 1])) c->part_count--;
    return c->part_count && !parts_have_labels(parts, count);
}

static bool stores_generated_values(const struct table *table)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (table->columns[i].generated) return true;
    return false;
}

static bool may_store_comparisons(const struct table *table)
{
    for (const struct index *i = table->indexes; i; i = i->next)
        if (i->has_expressions || i->where) return true;
    return stores_generated_values(table);
}

static int compare_id_with_entry(const void *id, const void *made)
{
    const uint32_t a = *(const uint32_t *)id, b = ((const struct made *)made)->entry.id;

    return (a > b) - (a < b);
}

/* The entry of an index, or of the table if that is NULL. NULL: it is not stored. */
static struct made *entry_to_check(const struct schema *schema, const struct table *table,
                                   const struct index *index)
{
    const struct made_list *list = &schema->made[table->database];
    const uint32_t id = index ? index->id : table->id;

    if (!list->count) return NULL;
    return bsearch(&id, list->items, list->count, sizeof *list->items, compare_id_with_entry);
}

static bool is_unchecked_entry(const struct made *made)
{
    return made && made->is_nocase_unchecked;
}

bool sdb__nocase_is_unchecked(const struct schema *schema, const struct table *table)
{
    for (const struct index *i = table->indexes; i; i = i->next)
        if (is_unchecked_entry(entry_to_check(schema, table, i))) return true;
    return is_unchecked_entry(entry_to_check(schema, table, NULL));
}

static sdb_status check_nocase_table(struct nocase_check *c, const struct schema *schema)
{
    const struct table *table = c->table;
    bool has_moved_rows = false, has_nul = false;

    if (!table->spec && table->without_rowid &&
        select_nocase_parts(c, table->key, table->key_count))
        TRY(visit_keyspace(c, table->keyspace, move_row_of_old_key, &has_moved_rows));
    if (!table->spec && may_store_comparisons(table))
        TRY(visit_keyspace(c, table->keyspace, find_text_with_nul, &has_nul));
    if (has_moved_rows || has_nul) TRY(sdb__db_need_feature(c->db, FEATURE_SQL_TYPES));
    for (const struct index *i = table->indexes; i; i = i->next) {
        bool is_stale = has_moved_rows || (has_nul && (i->has_expressions || i->where));

        if (!is_stale && !i->spec && select_nocase_parts(c, i->parts, i->count))
            TRY(visit_keyspace(c, i->keyspace, find_old_key, &is_stale));
        TRY(sdb__schema_mark_checked(c->db, c->txn, entry_to_check(schema, table, i), is_stale));
    }
    return sdb__schema_mark_checked(c->db, c->txn, entry_to_check(schema, table, NULL),
                                    has_nul && stores_generated_values(table));
}

/* Needs c->table. */
static sdb_status init_nocase_check(struct nocase_check *c, const struct sdb_sql *sql)
{
    c->allocator = sql->allocator;
    c->db = sql->databases[c->table->database].db;
    c->nulls = sdb__mem_zalloc(c->allocator, c->table->column_count + 1, sizeof *c->nulls);
    return c->nulls ? SDB_OK : SDB_NOMEM;
}

static void end_nocase_check(struct nocase_check *c)
{
    sdb__mem_free(c->allocator, c->nulls);
    sdb__buffer_done(c->allocator, &c->key);
    sdb__buffer_done(c->allocator, &c->scratch);
}

sdb_status sdb__nocase_check(struct sdb_sql *sql, const struct schema *schema,
                             const struct table *table)
{
    struct nocase_check c = {.txn = sql->txns[table->database], .table = table};
    sdb_status status;

    TRY(sdb__database_may_write(&sql->databases[table->database]));
    TRY(sdb__txn_claim(c.txn, table->keyspace));
    TRY(init_nocase_check(&c, sql));
    status = check_nocase_table(&c, schema);
    end_nocase_check(&c);
    return status;
}

/* ---- planning before the check ------------------------------------------------------------ */

enum nocase_finding { NOCASE_UNREAD, NOCASE_ABSENT, NOCASE_POSSIBLE };

/* Scans the last commit, which says nothing about a schema of another version. */
static bool may_find_in_keyspace(struct nocase_check *c, const struct schema *schema,
                                 sdb_keyspace *keyspace, nocase_visit_fn visit)
{
    const bool aside = sdb__status_aside(true);
    const int database = c->table->database;
    bool is_found = true;
    uint64_t version;

    if (init_nocase_check(c, schema->sql) == SDB_OK &&
        sdb_txn_begin(c->db, SDB_TXN_READ, &c->txn) == SDB_OK) {
        if (sdb__schema_version(c->db, c->txn, &version) == SDB_OK &&
            version == schema->versions[database] &&
            visit_keyspace(c, keyspace, visit, &is_found) != SDB_OK)
            is_found = true;
        sdb_txn_abort(c->txn);
    }
    end_nocase_check(c);
    (void)sdb__status_aside(aside);
    return is_found;
}

static bool awaits_nocase_check(const struct schema *schema, const struct table *table)
{
    return schema->stale_entries && schema->sql && table->keyspace &&
           sdb__nocase_is_unchecked(schema, table);
}

/* The index that has a part, or NULL for the primary key. */
static const struct index *index_with_part(const struct table *table, const struct part *part)
{
    for (const struct index *i = table->indexes; i; i = i->next)
        for (unsigned k = 0; k < i->count; k++)
            if (part == &i->parts[k]) return i;
    return NULL;
}

bool sdb__nocase_has_old_order(const struct schema *schema, const struct table *table,
                               const struct part *part)
{
    struct nocase_check c = {.table = table};
    const struct index *index;
    struct made *made;

    if (!is_nocase_part(part) || !awaits_nocase_check(schema, table)) return false;
    index = index_with_part(table, part);
    made = entry_to_check(schema, table, index);
    if (!made || (index ? index->spec : table->spec) ||
        !select_nocase_parts(&c, index ? index->parts : table->key,
                             index ? index->count : table->key_count))
        return false;
    if (made->old_keys == NOCASE_UNREAD)
        made->old_keys = may_find_in_keyspace(&c, schema, made->keyspace, find_old_key)
                             ? NOCASE_POSSIBLE : NOCASE_ABSENT;
    return made->old_keys == NOCASE_POSSIBLE;
}

bool sdb__nocase_has_old_results(const struct schema *schema, const struct index *index)
{
    const struct table *table = index->table;
    struct nocase_check c = {.table = table};
    struct made *made;

    if ((!index->has_expressions && !index->where) || index->spec || table->spec ||
        !awaits_nocase_check(schema, table))
        return false;
    made = entry_to_check(schema, table, NULL);
    assert(made);
    if (made->nul_texts == NOCASE_UNREAD)
        made->nul_texts = may_find_in_keyspace(&c, schema, table->keyspace, find_text_with_nul)
                              ? NOCASE_POSSIBLE : NOCASE_ABSENT;
    return made->nul_texts == NOCASE_POSSIBLE;
}
