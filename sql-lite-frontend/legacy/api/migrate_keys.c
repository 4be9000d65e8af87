/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_keys.c: see migrate_keys.h. A row that the scan meets again has its key already. */
#include "sql-lite-frontend/legacy/api/migrate_keys.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/stored_key.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/row_name.h"

struct rekeying {
    struct run *run;
    struct table table; /* with the wanted form of its key */
    bool may_move, has_moved;
    struct arena texts;      /* of one row */
    struct value *missing;   /* NULL for each column */
    struct buffer key, copy; /* the wanted key; the stored key and the record */
};

static sdb_status make_wanted_key(struct rekeying *k, struct chunked_row *row, sdb_slice record)
{
    const struct table *table = &k->table;
    struct value value, *const out = &value;

    k->key.size = 0;
    sdb__arena_reset(&k->texts);
    for (const struct part *part = table->key; part < table->key + table->key_count; part++) {
        const uint16_t column = (uint16_t)part->column;

        TRY(sdb__row_load(row, record, &(struct record_columns){&column, 1, k->missing, &out},
                          &k->texts));
        TRY(stored_key_add(k->run, table, table->keyspace, &k->key, part, &value));
    }
    return SDB_OK;
}

static sdb_status fail_equal_keys(const struct chunked_row *row, sdb_slice wanted)
{
    struct row_name names[2];

    TRY(sdb__row_name(row->txn, row->table, wanted, &names[0]));
    TRY(sdb__row_name(row->txn, row->table, row->key, &names[1]));
    return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: table '%s' has equal primary keys %s "
                "and %s; change or delete such rows, then run REINDEX", row->table->name,
                names[0].text, names[1].text);
}

static sdb_status rekey_row(struct rekeying *k, sdb_slice key, sdb_slice record)
{
    const sdb_allocator *allocator = k->run->allocator;
    struct chunked_row row = {.txn = table_txn(k->run, &k->table), .table = &k->table};

    TRY(run_check(k->run));
    k->copy.size = 0;
    TRY(sdb__buffer_append(allocator, &k->copy, key.data, key.size));
    TRY(sdb__buffer_append(allocator, &k->copy, record.data, record.size));
    row.key = (sdb_slice){k->copy.data, key.size};
    record.data = k->copy.data + key.size;
    TRY(make_wanted_key(k, &row, record));
    const sdb_slice wanted = {k->key.data, k->key.size};

    if (compare_bytes(row.key.data, row.key.size, wanted.data, wanted.size) == 0) return SDB_OK;
    if (!k->may_move) return FAIL(SDB_CORRUPT, "table %s has old keys", k->table.name);
    const sdb_status status = sdb_get(row.txn, k->table.keyspace, wanted, &(sdb_slice){0});

    if (status != SDB_NOTFOUND) return status == SDB_OK ? fail_equal_keys(&row, wanted) : status;
    k->has_moved = true;
    return sdb__row_move(&row, record, wanted, allocator);
}

static sdb_status rekey_rows(struct rekeying *k, struct arena *arena, enum key_form form)
{
    const bool is_exact = form == KEYS_EXACT;
    sdb_slice key, record;
    sdb_cursor *cursor;
    sdb_status status;

    k->missing = sdb__arena_alloc(arena, k->table.column_count * sizeof *k->missing);
    if (!k->missing) return SDB_NOMEM;
    for (unsigned i = 0; i < k->table.column_count; i++) k->missing[i] = value_null();
    TRY(sdb__key_set_exact(arena, &k->table,
                           is_exact && sdb__time_keys_are_possible(k->table.text, false),
                           is_exact));
    TRY(sdb_cursor_open(table_txn(k->run, &k->table), k->table.keyspace, NULL, &cursor));
    do {
        status = sdb_cursor_next(cursor, &key, &record);
        if (status == SDB_OK) status = rekey_row(k, key, record);
    } while (status == SDB_OK);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status run_rekeying(struct rekeying *k, enum key_form form)
{
    struct arena arena = {.allocator = k->run->allocator};

    k->texts = arena;
    const sdb_status status = rekey_rows(k, &arena, form);

    sdb__buffer_done(arena.allocator, &k->key);
    sdb__buffer_done(arena.allocator, &k->copy);
    sdb__arena_done(&k->texts);
    sdb__arena_done(&arena);
    return status;
}

sdb_status sdb__keys_move(struct run *run, const struct table *table, enum key_form form,
                          bool *out_has_moved)
{
    struct rekeying k = {.run = run, .table = *table, .may_move = true};
    const sdb_status status = run_rekeying(&k, form);

    *out_has_moved = k.has_moved;
    return status;
}

sdb_status sdb__keys_compare(struct run *run, const struct table *table)
{
    return run_rekeying(&(struct rekeying){.run = run, .table = *table}, KEYS_CURRENT);
}
