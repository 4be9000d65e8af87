/* SPDX-License-Identifier: Apache-2.0 */
/*
 * migrate_keys.c: finds the data that earlier releases stored under other rules for equal keys.
 *
 * Releases up to 0.2.0 compared the bytes after a NUL in NOCASE, where SQLite compares only the
 * lengths. Releases up to 0.3.0 kept the trailing zeros of a TIMESTAMP in keys. Most keys are the
 * same under both rules, so each is read once, and only what is affected is rebuilt. Until then,
 * exec/stored_key.c finds old NOCASE keys, and the planner does not rely on their order.
 * schema/time_keys.h describes old TIMESTAMP keys.
 */
#include "sql-lite-frontend/legacy/resolve/migrate_keys.h"

#include <assert.h>
#include <stdlib.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/row_name.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/schema/time_keys.h"

struct key_check {
    const sdb_allocator *allocator;
    sdb_db *db;
    sdb_txn *txn;
    const struct table *table;
    const struct part *parts; /* of the keys that are being read */
    unsigned part_count;
    uint8_t collation;        /* whose rule they are checked for: NOCASE or TIMESTAMP */
    bool is_found;
    struct value *nulls;      /* one for each column */
    struct buffer key, scratch;
};

/* Sets c->is_found if the entry is affected. SDB_END ends the scan. */
typedef sdb_status (*key_visit_fn)(struct key_check *c, sdb_slice key, sdb_slice value);

static bool is_nocase_part(const struct part *part)
{
    return part->collation == ORDERED_NOCASE && !part->own_collation;
}

static bool is_checked_part(const struct key_check *c, const struct part *part)
{
    return c->collation == ORDERED_NOCASE ? is_nocase_part(part) : part->is_old_time;
}

/* Builds the current encoding of a key in c->key. */
static sdb_status encode_key_again(struct key_check *c, sdb_slice key, bool *out_differs)
{
    const uint8_t *at = key.data, *end = at + key.size;

    c->key.size = c->scratch.size = 0;
    TRY(sdb__buffer_reserve(c->allocator, &c->scratch, key.size));
    for (const struct part *part = c->parts; part < c->parts + c->part_count && at < end; part++) {
        const size_t size = sdb__ordered_size(at, (size_t)(end - at), part->descending);
        struct ordered_value read;

        if (size > (size_t)(end - at))
            return FAIL(SDB_CORRUPT, "table \"%s\" has a corrupt key", c->table->name);
        if (is_checked_part(c, part) &&
            sdb__ordered_read(at, size, part->descending, c->scratch.data, &read) == ORDERED_TEXT) {
            const struct value text = value_text(c->scratch.data, read.size);
            const struct part current = {.collation = c->collation, .descending = part->descending};

            TRY(key_add(c->allocator, &c->key, &current, &text));
        } else {
            TRY(sdb__buffer_append(c->allocator, &c->key, at, size));
        }
        at += size;
    }
    TRY(sdb__buffer_append(c->allocator, &c->key, at, (size_t)(end - at)));
    *out_differs = compare_bytes(key.data, key.size, c->key.data, c->key.size) != 0;
    return SDB_OK;
}

static sdb_status find_old_key(struct key_check *c, sdb_slice key, sdb_slice value)
{
    (void)value;
    TRY(encode_key_again(c, key, &c->is_found));
    return c->is_found ? SDB_END : SDB_OK;
}

/* The row under `old_key` cannot move to `new_key`, which another row has. */
static sdb_status fail_equal_keys(const struct key_check *c, sdb_slice old_key, sdb_slice new_key)
{
    struct row_name names[2];

    if (c->collation == ORDERED_NOCASE)
        return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: table '%s' has NOCASE primary keys "
                    "that differ only after a NUL; delete such rows and run REINDEX, or copy the "
                    "table into one with a BINARY key", c->table->name);
    TRY(sdb__row_name(c->txn, c->table, new_key, &names[0]));
    TRY(sdb__row_name(c->txn, c->table, old_key, &names[1]));
    return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: table '%s' has equal primary keys %s "
                "and %s; change or delete such rows, then run REINDEX", c->table->name,
                names[0].text, names[1].text);
}

/* c->scratch has the row's key, of `key_size` bytes, and then its record. c->key is the new key. */
static sdb_status move_copied_row(struct key_check *c, size_t key_size)
{
    struct chunked_row row = {.txn = c->txn, .table = c->table, .key = {c->scratch.data, key_size}};

    return sdb__row_move(&row, (sdb_slice){c->scratch.data + key_size, c->scratch.size - key_size},
                         (sdb_slice){c->key.data, c->key.size}, c->allocator);
}

static sdb_status move_row_of_old_key(struct key_check *c, sdb_slice key, sdb_slice row)
{
    sdb_keyspace *rows = c->table->keyspace;
    sdb_slice new_key, other;
    sdb_status status;
    bool differs;

    TRY(encode_key_again(c, key, &differs));
    if (!differs) return SDB_OK;
    if (parts_have_labels(c->parts, c->table->key_count)) /* they depend on the earlier parts */
        return FAIL(SDB_CONSTRAINT, "the primary key of table '%s' has a TIMESTAMP and a "
                    "user-defined collation, and cannot be migrated; copy its rows into a new "
                    "table", c->table->name);
    c->is_found = true;
    new_key = (sdb_slice){c->key.data, c->key.size};
    TRY(sdb__buffer_append(c->allocator, &c->scratch, key.data, key.size));
    TRY(sdb__buffer_append(c->allocator, &c->scratch, row.data, row.size));
    status = sdb_get(c->txn, rows, new_key, &other);
    if (status == SDB_OK)
        return fail_equal_keys(c, (sdb_slice){c->scratch.data, key.size}, new_key);
    if (status != SDB_NOTFOUND) return status;
    return move_copied_row(c, key.size);
}

static sdb_status find_text_with_nul(struct key_check *c, sdb_slice key, sdb_slice record)
{
    struct chunked_row row = {.txn = c->txn, .table = c->table, .key = key};
    struct arena arena = {.allocator = c->allocator};
    struct value value, *const out = &value;
    sdb_status status = SDB_OK;

    for (uint16_t i = 0; i < c->table->column_count && !c->is_found && status == SDB_OK; i++) {
        status = sdb__row_load(&row, record, &(struct record_columns){&i, 1, c->nulls, &out},
                               &arena); /* the record is the cursor's, so it stays valid */
        c->is_found = status == SDB_OK && value.type == VALUE_TEXT && value.size &&
                      memchr(value.data, 0, value.size);
    }
    sdb__arena_done(&arena);
    return c->is_found ? SDB_END : status;
}

static sdb_status visit_keyspace(struct key_check *c, sdb_keyspace *keyspace,
                                 key_visit_fn visit, bool *out_found)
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

/* Selects an index, or the primary key if it is NULL. False: `collation` has no old keys there. */
static bool select_old_parts(struct key_check *c, const struct index *index,
                             enum ordered_text collation)
{
    const unsigned count = index ? index->count : c->table->key_count;

    c->parts = index ? index->parts : c->table->key;
    c->part_count = (index ? index->spec : c->table->spec) ? 0 : count;
    c->collation = (uint8_t)collation;
    while (c->part_count && !is_checked_part(c, &c->parts[c->part_count - 1])) c->part_count--;
    return c->part_count && (collation != ORDERED_NOCASE || !parts_have_labels(c->parts, count));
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

static bool is_unchecked_entry(const struct made *made, enum ordered_text collation)
{
    return made &&
           (collation == ORDERED_NOCASE ? made->is_nocase_unchecked : made->is_time_unchecked);
}

static bool is_unchecked_table(const struct schema *schema, const struct table *table,
                               enum ordered_text collation)
{
    for (const struct index *i = table->indexes; i; i = i->next)
        if (is_unchecked_entry(sdb__lookup_entry(schema, table, i), collation)) return true;
    return is_unchecked_entry(sdb__lookup_entry(schema, table, NULL), collation);
}

bool sdb__keys_are_unchecked(const struct schema *schema, const struct table *table,
                             bool with_times)
{
    return is_unchecked_table(schema, table, ORDERED_NOCASE) ||
           (with_times && is_unchecked_table(schema, table, ORDERED_TIMESTAMP));
}

/* Stores the result for an index, or for the table if that is NULL. */
static sdb_status record_check(const struct key_check *c, const struct schema *schema,
                               const struct index *index, bool is_stale, bool with_times)
{
    struct made made = *sdb__lookup_entry(schema, c->table, index);
    const bool marks_times = made.is_time_unchecked && with_times;

    if (!is_stale && !made.is_nocase_unchecked && !marks_times) return SDB_OK;
    if (marks_times) TRY(sdb__time_keys_need_feature(c->txn, c->table, index));
    if (is_stale) {
        made.data_state = INDEX_STALE;
        made.semantics = -1;
    }
    made.is_nocase_unchecked = false;
    made.entry.has_time_mark |= marks_times;
    return sdb__schema_write(c->db, c->txn, &made);
}

static sdb_status check_table_keys(struct key_check *c, const struct schema *schema,
                                   bool with_times)
{
    const struct table *table = c->table;
    const bool checks_nocase = is_unchecked_table(schema, table, ORDERED_NOCASE);
    bool has_moved_texts = false, has_moved_times = false, has_nul = false;

    if (checks_nocase && select_old_parts(c, NULL, ORDERED_NOCASE))
        TRY(visit_keyspace(c, table->keyspace, move_row_of_old_key, &has_moved_texts));
    if (checks_nocase && !table->spec && may_store_comparisons(table))
        TRY(visit_keyspace(c, table->keyspace, find_text_with_nul, &has_nul));
    if (has_moved_texts || has_nul) TRY(sdb__txn_need_feature(c->txn, FEATURE_SQL_TYPES));
    if (with_times && select_old_parts(c, NULL, ORDERED_TIMESTAMP))
        TRY(visit_keyspace(c, table->keyspace, move_row_of_old_key, &has_moved_times));
    for (const struct index *i = table->indexes; i; i = i->next) {
        bool is_stale =
            has_moved_texts || has_moved_times || (has_nul && (i->has_expressions || i->where));

        if (!is_stale && checks_nocase && select_old_parts(c, i, ORDERED_NOCASE))
            TRY(visit_keyspace(c, i->keyspace, find_old_key, &is_stale));
        if (!is_stale && with_times && select_old_parts(c, i, ORDERED_TIMESTAMP))
            TRY(visit_keyspace(c, i->keyspace, find_old_key, &is_stale));
        TRY(record_check(c, schema, i, is_stale, with_times));
    }
    return record_check(c, schema, NULL, has_nul && stores_generated_values(table), with_times);
}

/* Needs c->table. */
static sdb_status init_key_check(struct key_check *c, const struct sdb_sql *sql)
{
    c->allocator = sql->allocator;
    c->db = sql->databases[c->table->database].db;
    c->nulls = sdb__mem_zalloc(c->allocator, c->table->column_count + 1, sizeof *c->nulls);
    return c->nulls ? SDB_OK : SDB_NOMEM;
}

static void end_key_check(struct key_check *c)
{
    sdb__mem_free(c->allocator, c->nulls);
    sdb__buffer_done(c->allocator, &c->key);
    sdb__buffer_done(c->allocator, &c->scratch);
}

sdb_status sdb__keys_check(struct sdb_sql *sql, const struct schema *schema,
                           const struct table *table, bool with_times)
{
    struct key_check c = {.txn = sql->txns[table->database], .table = table};
    sdb_status status;

    TRY(sdb__database_may_write(&sql->databases[table->database]));
    TRY(sdb__txn_claim(c.txn, table->keyspace));
    TRY(init_key_check(&c, sql));
    status = check_table_keys(&c, schema, with_times);
    end_key_check(&c);
    return status;
}

/* Moves a row to the key that spells its timestamps as the row does. */
static sdb_status move_row_to_spelled_key(struct key_check *c, sdb_slice key, sdb_slice row)
{
    const struct table *table = c->table;
    const uint8_t *at = key.data, *end = at + key.size;

    c->key.size = c->scratch.size = 0;
    for (const struct part *part = table->key; part < table->key + table->key_count; part++) {
        const size_t size = sdb__ordered_size(at, (size_t)(end - at), part->descending);
        struct value time, *const out = &time;

        if (size > (size_t)(end - at) ||
            (sdb__part_is_time(table, part) && /* which is too short to be in chunks */
             !sdb__record_get(row.data, row.size, &(uint16_t){(uint16_t)part->column}, 1, c->nulls,
                              &out)))
            return FAIL(SDB_CORRUPT, "table \"%s\" has a corrupt row", table->name);
        TRY(sdb__part_is_time(table, part)
                ? key_add(c->allocator, &c->key, &(struct part){.descending = part->descending},
                          &time)
                : sdb__buffer_append(c->allocator, &c->key, at, size));
        at += size;
    }
    if (compare_bytes(key.data, key.size, c->key.data, c->key.size) == 0) return SDB_OK;
    c->is_found = true;
    TRY(sdb__buffer_append(c->allocator, &c->scratch, key.data, key.size));
    TRY(sdb__buffer_append(c->allocator, &c->scratch, row.data, row.size));
    return move_copied_row(c, key.size);
}

static sdb_status restore_zeros(struct key_check *c, const struct schema *schema,
                                const struct index *index)
{
    struct made made = *sdb__lookup_entry(schema, c->table, index);
    bool has_moved = false;

    assert(made.entry.has_time_mark);
    if (!index) TRY(visit_keyspace(c, c->table->keyspace, move_row_to_spelled_key, &has_moved));
    for (const struct index *i = c->table->indexes; i && has_moved; i = i->next)
        TRY(record_check(c, schema, i, true, false));
    made.entry.has_time_mark = false;
    made.semantics = -1;
    if (index) made.data_state = INDEX_STALE;
    return sdb__schema_write(c->db, c->txn, &made);
}

sdb_status sdb__keys_restore_zeros(struct sdb_sql *sql, const struct schema *schema,
                                   const struct table *table, const struct index *index)
{
    struct key_check c = {.txn = sql->txns[table->database], .table = table};
    sdb_status status;

    TRY(init_key_check(&c, sql));
    status = restore_zeros(&c, schema, index);
    end_key_check(&c);
    return status;
}

/* ---- planning before the check ------------------------------------------------------------ */

enum nocase_finding { NOCASE_UNREAD, NOCASE_ABSENT, NOCASE_POSSIBLE };

/* Scans the last commit, which says nothing about a schema of another version. */
static bool may_find_in_keyspace(struct key_check *c, const struct schema *schema,
                                 sdb_keyspace *keyspace, key_visit_fn visit)
{
    const int database = c->table->database;
    bool is_found = true;
    uint64_t version;

    sdb__status_aside_begin();
    if (init_key_check(c, schema->sql) == SDB_OK &&
        sdb_txn_begin(c->db, SDB_TXN_READ, &c->txn) == SDB_OK) {
        if (sdb__schema_version(c->db, c->txn, &version) == SDB_OK &&
            version == schema->versions[database] &&
            visit_keyspace(c, keyspace, visit, &is_found) != SDB_OK)
            is_found = true;
        sdb_txn_abort(c->txn);
    }
    end_key_check(c);
    sdb__status_aside_end();
    return is_found;
}

static bool awaits_nocase_check(const struct schema *schema, const struct table *table)
{
    return schema->stale_entries && schema->sql && table->keyspace &&
           is_unchecked_table(schema, table, ORDERED_NOCASE);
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
    struct key_check c = {.table = table};
    const struct index *index;
    struct made *made;

    if (!is_nocase_part(part) || !awaits_nocase_check(schema, table)) return false;
    index = index_with_part(table, part);
    made = sdb__lookup_entry(schema, table, index);
    if (!made || !select_old_parts(&c, index, ORDERED_NOCASE)) return false;
    if (made->old_keys == NOCASE_UNREAD)
        made->old_keys = may_find_in_keyspace(&c, schema, made->keyspace, find_old_key)
                             ? NOCASE_POSSIBLE : NOCASE_ABSENT;
    return made->old_keys == NOCASE_POSSIBLE;
}

bool sdb__nocase_may_search(struct planner *planner, const struct table *table,
                            const struct part *part)
{
    if (planner->retry.is_second_plan)
        return !sdb__nocase_has_old_order(planner->schema, table, part);
    if (is_nocase_part(part) && awaits_nocase_check(planner->schema, table))
        planner->retry.searches_old_nocase = true;
    return true;
}

bool sdb__nocase_has_old_results(const struct schema *schema, const struct index *index)
{
    const struct table *table = index->table;
    struct key_check c = {.table = table};
    struct made *made;

    if ((!index->has_expressions && !index->where) || index->spec || table->spec ||
        !awaits_nocase_check(schema, table))
        return false;
    made = sdb__lookup_entry(schema, table, NULL);
    assert(made);
    if (made->nul_texts == NOCASE_UNREAD)
        made->nul_texts = may_find_in_keyspace(&c, schema, table->keyspace, find_text_with_nul)
                              ? NOCASE_POSSIBLE : NOCASE_ABSENT;
    return made->nul_texts == NOCASE_POSSIBLE;
}
