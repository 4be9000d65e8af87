/* SPDX-License-Identifier: Apache-2.0 */
/* update_cycles.c: applies updates that block each other by deleting and inserting their rows. */
#include "sql-lite-frontend/sqlite3/session/update_cycles.h"

#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/session/session_table.h"

enum { CYCLE_ROUNDS_MAX = 16 };

struct blocked_update {
    size_t start, end; /* of its change */
    size_t row;        /* where its new row is in `rows` */
    bool is_excluded;
};

struct cycle_breaker {
    struct change_table *input;
    struct session_table target; /* all of its columns, after the rowid if that is hidden */
    size_t offset;               /* of the input's columns in it */
    struct change_bytes rows;
    struct blocked_update *updates;
    size_t count, included;
};

static int has_update_observers(sqlite3 *db, const char *table, sqlite3_int64 *out)
{
    return shim_run_internal(
        db, out,
        "SELECT 1 FROM main.sqlite_schema WHERE type = 'trigger' AND tbl_name = %Q COLLATE NOCASE "
        "UNION ALL SELECT 1 FROM temp.sqlite_schema "
        "WHERE type = 'trigger' AND tbl_name = %Q COLLATE NOCASE "
        "UNION ALL SELECT 1 FROM main.sqlite_schema s, pragma_foreign_key_list(s.name, 'main') k "
        "WHERE s.type = 'table' AND k.\"table\" = %Q COLLATE NOCASE AND k.on_update <> 'NO ACTION'",
        table, table, table);
}

static int open_cycle_target(struct cycle_breaker *b, sqlite3 *db)
{
    const char *name = b->input->name;
    sqlite3_int64 hides_rowid;

    TRY_CODE(shim_table_open(&b->target, db, "main", name));
    TRY_CODE(shim_table_key_by_rowid(&b->target));
    TRY_CODE(shim_run_internal(db, &hides_rowid, "SELECT 1 FROM pragma_table_list(%Q) t, "
                               "pragma_index_list(%Q, 'main') i WHERE t.schema = 'main' AND "
                               "NOT t.wr AND i.origin = 'pk'", name, name));
    if (!hides_rowid) return SQLITE_OK;
    TRY_CODE(shim_table_add_rowid(&b->target, false));
    b->offset = b->target.has_rowid;
    return SQLITE_OK;
}

/* Appends the row that the input's current change would leave to b->rows. */
static int compute_new_row(struct cycle_breaker *b, bool *out_found)
{
    const struct row_change *change = &b->input->change, *row = &b->target.header->change;

    for (size_t i = 0; i < b->input->columns; i++) row->old[b->offset + i] = change->old[i];
    TRY_CODE(shim_table_find(&b->target, row->old, out_found));
    if (!*out_found) return SQLITE_OK;
    for (size_t i = 0; i < b->input->columns; i++)
        if (change->new[i] && !b->input->key[i]) row->new[b->offset + i] = change->new[i];
    for (size_t i = 0; i < b->target.header->columns; i++) shim_field_add(&b->rows, row->new[i]);
    return b->rows.code;
}

static int list_blocked_updates(struct cycle_breaker *b, const struct change_bytes *changes)
{
    const uint8_t *end = changes->data + changes->size;
    size_t count = 0;

    for (const uint8_t *at = changes->data; at < end; count++)
        at = shim_change_decode(b->input, at);
    b->updates = shim_new(count * sizeof *b->updates);
    if (!b->updates) return SQLITE_NOMEM;
    for (size_t at = 0; b->count < count; b->count++) {
        struct blocked_update *update = &b->updates[b->count];
        bool found = false;

        *update = (struct blocked_update){.start = at, .row = b->rows.size};
        at = (size_t)(shim_change_decode(b->input, changes->data + at) - changes->data);
        update->end = at;
        if (b->input->change.op == SQLITE_UPDATE) TRY_CODE(compute_new_row(b, &found));
        update->is_excluded = !found;
        b->included += found;
    }
    return SQLITE_OK;
}

/* Deletes or inserts the rows of the included updates, and excludes those for which that fails. */
static int write_blocked_rows(struct cycle_breaker *b, int op)
{
    change_field *fields = b->target.header->change.old;
    const struct row_change change = {op, false, op == SQLITE_DELETE ? fields : NULL,
                                      op == SQLITE_INSERT ? fields : NULL};

    for (struct blocked_update *update = b->updates; update < b->updates + b->count; update++) {
        bool found = false;
        int code;

        if (update->is_excluded) continue;
        (void)shim_record_decode(b->rows.data + update->row, b->target.header->columns, fields);
        code = shim_table_write(&b->target, &change, false, &found);
        if (code != SQLITE_CONSTRAINT || sqlite3_get_autocommit(b->target.db)) TRY_CODE(code);
        if (code == SQLITE_OK && found && sqlite3_changes(b->target.db) == 1) continue;
        update->is_excluded = true;
        b->included--;
    }
    return SQLITE_OK;
}

/* *out_applied: the rows of all updates that were included have been replaced. */
static int try_cycle_round(struct cycle_breaker *b, bool *out_applied)
{
    sqlite3 *db = b->target.db;
    const size_t included = b->included;
    int code, released;

    *out_applied = false;
    TRY_CODE(shim_run_internal(db, NULL, "SAVEPOINT changeset_cycles"));
    code = write_blocked_rows(b, SQLITE_DELETE);
    if (code == SQLITE_OK) code = write_blocked_rows(b, SQLITE_INSERT);
    if (sqlite3_get_autocommit(db)) return code;
    *out_applied = code == SQLITE_OK && b->included == included;
    if (!*out_applied) TRY_CODE(shim_run_internal(db, NULL, "ROLLBACK TO changeset_cycles"));
    released = shim_run_internal(db, NULL, "RELEASE changeset_cycles");
    return code == SQLITE_OK ? released : code;
}

static int break_cycles(struct cycle_breaker *b, struct change_bytes *changes)
{
    bool is_applied = false;

    TRY_CODE(list_blocked_updates(b, changes));
    for (int round = 0; round < CYCLE_ROUNDS_MAX && b->included > 1 && !is_applied; round++)
        TRY_CODE(try_cycle_round(b, &is_applied));
    if (!is_applied) return SQLITE_OK;
    changes->size = 0;
    for (const struct blocked_update *u = b->updates; u < b->updates + b->count; u++) {
        if (!u->is_excluded) continue;
        memmove(changes->data + changes->size, changes->data + u->start, u->end - u->start);
        changes->size += u->end - u->start;
    }
    return SQLITE_OK;
}

int shim_apply_update_cycles(sqlite3 *db, struct change_table *input, struct change_bytes *changes)
{
    const int had_actions = sdb_sql_feature(db->sql, SDB_FEATURE_FOREIGN_KEY_ACTIONS, -1);
    struct cycle_breaker b = {.input = input};
    sqlite3_int64 is_observed;
    int code;

    if (!changes->size) return SQLITE_OK;
    TRY_CODE(has_update_observers(db, input->name, &is_observed));
    if (is_observed) return SQLITE_OK;
    (void)sdb_sql_feature(db->sql, SDB_FEATURE_FOREIGN_KEY_ACTIONS, 0);
    code = open_cycle_target(&b, db);
    if (code == SQLITE_OK && b.target.header->columns < b.offset + input->columns)
        code = SQLITE_SCHEMA; /* a callback has altered the table */
    if (code == SQLITE_OK) code = break_cycles(&b, changes);
    shim_table_close(&b.target);
    (void)sdb_sql_feature(db->sql, SDB_FEATURE_FOREIGN_KEY_ACTIONS, had_actions);
    free(b.rows.data);
    free(b.updates);
    return code;
}
