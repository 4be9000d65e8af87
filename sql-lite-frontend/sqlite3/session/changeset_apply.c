/* SPDX-License-Identifier: Apache-2.0 */
/*
 * changeset_apply.c: applies a changeset to the main database, and asks the program about conflicts
 * (sqlite.org/session/sqlite3changeset_apply.html).
 *
 * The changes of a table are in no particular order, so one may violate a UNIQUE constraint until
 * another has been made. It is postponed and retried after the table's last change, and is reported
 * only once no retry succeeds, not even as part of a cycle (update_cycles.h). Foreign keys are
 * checked at the very end.
 */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/session/changeset_iter.h"
#include "sql-lite-frontend/sqlite3/session/session_table.h"
#include "sql-lite-frontend/sqlite3/session/update_cycles.h"

struct applier {
    sqlite3 *db;
    sqlite3_filter_fn filter;
    sqlite3_change_filter_fn change_filter;
    sqlite3_conflict_fn handler;
    void *context;
    int flags;
    struct change_writer rebase; /* used if it has `out` */
    struct session_table target;
    struct change_table *header; /* of the input, for retries; NULL: the table is skipped */
    bool postpones;
    struct change_bytes postponed;
};

/* ---- conflicts ---------------------------------------------------------------------------- */

/* changeset_rebase.c describes the buffer. */
static int note_resolution(struct applier *a, const struct change_table *table, bool replaces)
{
    const struct row_change *change = &table->change;
    change_field *fields = a->target.header->change.old;
    const struct row_change resolution = {
        change->op == SQLITE_DELETE ? SQLITE_DELETE : SQLITE_INSERT, replaces, change->old, fields};

    if (!a->rebase.out || table->is_patchset) return SQLITE_OK;
    for (size_t i = 0; i < table->columns; i++)
        fields[i] = table->key[i] ? change_key_record(change)[i] : change->new[i];
    return shim_writer_add(&a->rebase, table, &resolution);
}

static int ask_handler(const struct applier *a, sqlite3_changeset_iter view)
{
    const int answer = a->handler ? a->handler(a->context, view.conflict_type, &view)
                                  : SQLITE_CHANGESET_ABORT;

    shim_iter_free_values(&view);
    return answer;
}

/* Is the database already as the change would leave it? */
static bool is_noop(const struct applier *a, const struct change_table *table, int type)
{
    const struct row_change *change = &table->change;

    if (change->op == SQLITE_DELETE) return type == SQLITE_CHANGESET_NOTFOUND;
    if (type != SQLITE_CHANGESET_DATA && type != SQLITE_CHANGESET_CONFLICT) return false;
    for (size_t i = 0; i < table->columns; i++)
        if (change->new[i] && !shim_field_equals(change->new[i], a->target.header->change.new[i]))
            return false;
    return true;
}

/* For DATA and CONFLICT, the target has just read the conflicting row. */
static int resolve_conflict(struct applier *a, struct change_table *table, int type,
                            bool *out_replaces)
{
    const bool has_row = type == SQLITE_CHANGESET_DATA || type == SQLITE_CHANGESET_CONFLICT;
    int answer;

    *out_replaces = false;
    if (type == SQLITE_CHANGESET_CONSTRAINT && a->postpones)
        return shim_change_encode(&a->postponed, table, &table->change);
    if (a->flags & SQLITE_CHANGESETAPPLY_IGNORENOOP && is_noop(a, table, type))
        return note_resolution(a, table, false);
    answer = ask_handler(a, (sqlite3_changeset_iter){
        .table = table, .has_change = true, .conflict_type = type,
        .conflicting_row = has_row ? a->target.header->change.new : NULL});
    *out_replaces = has_row && answer == SQLITE_CHANGESET_REPLACE;
    if (answer == SQLITE_CHANGESET_ABORT) return SQLITE_ABORT;
    if (answer != SQLITE_CHANGESET_OMIT && !*out_replaces) return SQLITE_MISUSE;
    return note_resolution(a, table, *out_replaces);
}

/* ---- one change --------------------------------------------------------------------------- */

/* *out_conflict: 0 if the change was made, else SQLITE_CHANGESET_NOTFOUND or _CONSTRAINT. */
static int try_change(struct applier *a, const struct row_change *change, bool checks_old,
                      int *out_conflict)
{
    const bool was_in_transaction = !sqlite3_get_autocommit(a->db);
    bool found = false;
    const int code = shim_table_write(&a->target, change, checks_old, &found);

    *out_conflict = found ? 0 : SQLITE_CHANGESET_NOTFOUND;
    /* After ON CONFLICT ROLLBACK, going on would commit only the later changes. */
    if (code != SQLITE_CONSTRAINT || (was_in_transaction && sqlite3_get_autocommit(a->db)))
        return code;
    *out_conflict = SQLITE_CHANGESET_CONSTRAINT;
    return SQLITE_OK;
}

/* Inserts in place of the row with the same key, which stays if that fails. */
static int try_replacement(struct applier *a, const struct row_change *insert, int *out_conflict)
{
    const struct row_change removal = {.op = SQLITE_DELETE, .old = insert->new};
    int code, released;

    TRY_CODE(shim_run_internal(a->db, NULL, "SAVEPOINT changeset_replace"));
    code = try_change(a, &removal, false, out_conflict);
    if (code == SQLITE_OK) code = try_change(a, insert, false, out_conflict);
    if (sqlite3_get_autocommit(a->db)) return code;
    if (code != SQLITE_OK || *out_conflict)
        TRY_CODE(shim_run_internal(a->db, NULL, "ROLLBACK TO changeset_replace"));
    released = shim_run_internal(a->db, NULL, "RELEASE changeset_replace");
    return code == SQLITE_OK ? released : code;
}

/* Has it all the values that its kind of change needs? */
static bool is_complete_change(const struct change_table *table)
{
    const struct row_change *change = &table->change;
    const change_field *fields = change->op == SQLITE_DELETE ? change->old : change->new;
    size_t defined = 0;

    for (size_t i = 0; i < table->columns; i++) defined += fields[i] != NULL;
    if (change->op == SQLITE_UPDATE) return defined > 0;
    return defined == table->columns || (change->op == SQLITE_DELETE && table->is_patchset);
}

/* A change whose key has a NULL could match many rows. Sessions never record one. */
static bool has_null_key(const struct change_table *table)
{
    for (size_t i = 0; i < table->columns; i++)
        if (table->key[i] && *table->change.old[i] == SQLITE_NULL) return true;
    return false;
}

/* Has the row just found exactly the inserted key, not only an equal one such as 'A' for 'a'? */
static bool found_identical_key(const struct applier *a, const struct change_table *table)
{
    const change_field *found = a->target.header->change.new;

    for (size_t i = 0; i < table->columns; i++)
        if (table->key[i] && !shim_field_equals(table->change.new[i], found[i])) return false;
    return true;
}

static int apply_change(struct applier *a, struct change_table *table)
{
    const struct row_change *change = &table->change;
    const bool inserts = change->op == SQLITE_INSERT;
    bool found = false, replaces;
    int conflict;

    /* SQLite's changegroups can produce a patchset with an update of no column. */
    if (!is_complete_change(table)) return change->op == SQLITE_UPDATE ? SQLITE_OK : SQLITE_CORRUPT;
    if (!inserts && has_null_key(table))
        return resolve_conflict(a, table, SQLITE_CHANGESET_NOTFOUND, &replaces);
    TRY_CODE(try_change(a, change, true, &conflict));
    if (!conflict) return SQLITE_OK;
    if (inserts || conflict == SQLITE_CHANGESET_NOTFOUND)
        TRY_CODE(shim_table_find(&a->target, change_key_record(change), &found));
    /* A later change may delete that row, which is a different one to a changeset. */
    if (found && inserts && a->postpones && !found_identical_key(a, table))
        return shim_change_encode(&a->postponed, table, change);
    if (found) conflict = inserts ? SQLITE_CHANGESET_CONFLICT : SQLITE_CHANGESET_DATA;
    TRY_CODE(resolve_conflict(a, table, conflict, &replaces));
    if (!replaces) return SQLITE_OK;
    TRY_CODE(inserts ? try_replacement(a, change, &conflict)
                     : try_change(a, change, false, &conflict));
    return conflict ? resolve_conflict(a, table, conflict, &replaces) : SQLITE_OK;
}

/* ---- one table ---------------------------------------------------------------------------- */

/*
 * Retries the postponed changes once, last first. Successive passes so alternate their direction,
 * and a chain in which each change waits for its neighbour needs only one or two.
 */
static int retry_backwards(struct applier *a, const struct change_bytes *changes)
{
    struct change_bytes starts = {0};
    const uint8_t *at = changes->data;
    int code;

    for (; at < changes->data + changes->size; at = shim_change_decode(a->header, at))
        (void)shim_bytes_add(&starts, (const void *)&at, sizeof at);
    for (code = starts.code; code == SQLITE_OK && starts.size;) {
        starts.size -= sizeof at;
        memcpy((void *)&at, starts.data + starts.size, sizeof at);
        (void)shim_change_decode(a->header, at);
        code = apply_change(a, a->header);
    }
    free(starts.data);
    return code;
}

static int end_table(struct applier *a, int code)
{
    while (code == SQLITE_OK && a->header && a->postponed.size) {
        const struct change_bytes changes = a->postponed;

        a->postponed = (struct change_bytes){0};
        code = retry_backwards(a, &changes);
        if (code == SQLITE_OK && a->postponed.size >= changes.size &&
            !(a->flags & SQLITE_CHANGESETAPPLY_NOUPDATELOOP))
            code = shim_apply_update_cycles(a->db, a->header, &a->postponed);
        a->postpones = a->postponed.size < changes.size;
        free(changes.data);
    }
    shim_table_close(&a->target);
    free(a->header);
    a->header = NULL;
    return code;
}

/* Why the changes of a table do not apply to the target; NULL if they do. */
static const char *find_mismatch(const struct change_table *input, const struct change_table *own)
{
    if (!own->columns) return "no such table:";
    if (own->columns < input->columns) return "too few columns in table";
    if (!shim_change_table_extends(own, input)) return "primary key mismatch for table";
    return shim_table_has_key(own) ? NULL : "no primary key in table";
}

static int begin_table(struct applier *a, const struct change_table *input)
{
    const char *mismatch;

    TRY_CODE(end_table(a, SQLITE_OK));
    if (a->filter && !a->filter(a->context, input->name)) return SQLITE_OK;
    TRY_CODE(shim_table_open(&a->target, a->db, "main", input->name));
    /* With fewer columns, the first one of the input could be a declared key instead. */
    if (input->columns == a->target.header->columns + 1)
        TRY_CODE(shim_table_key_by_rowid(&a->target));
    mismatch = find_mismatch(input, a->target.header);
    if (mismatch) { /* SQLite documents that this is no error */
        sqlite3_log(SQLITE_SCHEMA, "sqlite3changeset_apply(): %s %s", mismatch, input->name);
        return SQLITE_OK;
    }
    a->target.header->columns = input->columns; /* any others keep their values or defaults */
    a->postpones = true;
    a->rebase.has_header = false;
    a->header = shim_change_table_new(input->name, input->columns, input->key, input->is_patchset);
    return a->header ? SQLITE_OK : SQLITE_NOMEM;
}

/* ---- the changeset ------------------------------------------------------------------------ */

static int settle_foreign_keys(const struct applier *a)
{
    const sqlite3_changeset_iter view = {.conflict_type = SQLITE_CHANGESET_FOREIGN_KEY};
    const sdb_status status = sdb_sql_check_foreign_keys(a->db->sql);

    if (status != SDB_CONSTRAINT) return shim_note(a->db, status);
    if (ask_handler(a, view) != SQLITE_CHANGESET_OMIT) return SQLITE_CONSTRAINT;
    sdb_sql_waive_foreign_keys(a->db->sql);
    return SQLITE_OK;
}

static int apply_all_tables(struct applier *a, sqlite3_changeset_iter *iter)
{
    sqlite3_int64 was_deferring;
    int code, restored;

    TRY_CODE(shim_run_internal(a->db, &was_deferring, "PRAGMA defer_foreign_keys"));
    code = shim_run_internal(a->db, NULL, "PRAGMA defer_foreign_keys = 1");
    while (code == SQLITE_OK && sqlite3changeset_next(iter) == SQLITE_ROW) {
        if (iter->is_new_table) code = begin_table(a, iter->table);
        if (code == SQLITE_OK && a->header &&
            (!a->change_filter || a->change_filter(a->context, iter)))
            code = apply_change(a, iter->table);
    }
    code = end_table(a, code == SQLITE_OK ? iter->code : code);
    if (code == SQLITE_OK) code = settle_foreign_keys(a);
    restored = shim_run_internal(a->db, NULL, "PRAGMA defer_foreign_keys = %lld", was_deferring);
    return code == SQLITE_OK ? restored : code;
}

/* A transaction of its own takes the write lock first, so that it cannot have a stale snapshot. */
static int apply_atomically(struct applier *a, sqlite3_changeset_iter *iter)
{
    sqlite3 *db = a->db;
    const bool begins = sqlite3_get_autocommit(db);
    int code;

    TRY_CODE(shim_run_internal(db, NULL, begins ? "BEGIN IMMEDIATE" : "SAVEPOINT changeset_apply"));
    code = apply_all_tables(a, iter);
    if (code == SQLITE_OK)
        code = shim_run_internal(db, NULL, begins ? "COMMIT" : "RELEASE changeset_apply");
    if (code == SQLITE_OK || sqlite3_get_autocommit(db)) return code;
    (void)shim_run_internal(db, NULL, begins ? "ROLLBACK" : "ROLLBACK TO changeset_apply");
    if (!begins) (void)shim_run_internal(db, NULL, "RELEASE changeset_apply");
    return code;
}

static int apply_changeset(struct applier *a, sqlite3_changeset_iter iter)
{
    int code, had_actions;

    if (shim_refuses(a->db) || !a->db->sql) return SQLITE_MISUSE;
    iter.inverts = a->flags & SQLITE_CHANGESETAPPLY_INVERT;
    shim_lock(a->db);
    had_actions = sdb_sql_feature(a->db->sql, SDB_FEATURE_FOREIGN_KEY_ACTIONS, -1);
    if (a->flags & SQLITE_CHANGESETAPPLY_FKNOACTION)
        (void)sdb_sql_feature(a->db->sql, SDB_FEATURE_FOREIGN_KEY_ACTIONS, 0);
    code = a->flags & SQLITE_CHANGESETAPPLY_NOSAVEPOINT ? apply_all_tables(a, &iter)
                                                        : apply_atomically(a, &iter);
    (void)sdb_sql_feature(a->db->sql, SDB_FEATURE_FOREIGN_KEY_ACTIONS, had_actions);
    if (code != SQLITE_OK && a->db->code == SQLITE_OK)
        (void)shim_fail(a->db, code, sqlite3_errstr(code));
    shim_unlock(a->db);
    free(a->postponed.data);
    return shim_writer_finish(&a->rebase, shim_iter_done(&iter, code));
}

int sqlite3changeset_apply_v3(sqlite3 *db, int size, void *data, sqlite3_change_filter_fn filter,
                              sqlite3_conflict_fn handler, void *context, void **out_rebase,
                              int *out_rebase_size, int flags)
{
    struct applier a = {.db = db, .change_filter = filter, .handler = handler, .context = context,
                        .flags = flags, .rebase = {.out = out_rebase, .out_size = out_rebase_size}};

    return apply_changeset(&a, iter_of_bytes(size, data));
}

int sqlite3changeset_apply_v3_strm(sqlite3 *db, sqlite3_input_fn input, void *source,
                                   sqlite3_change_filter_fn filter, sqlite3_conflict_fn handler,
                                   void *context, void **out_rebase, int *out_rebase_size,
                                   int flags)
{
    struct applier a = {.db = db, .change_filter = filter, .handler = handler, .context = context,
                        .flags = flags, .rebase = {.out = out_rebase, .out_size = out_rebase_size}};

    return apply_changeset(&a, iter_of_stream(input, source));
}

int sqlite3changeset_apply_v2(sqlite3 *db, int size, void *data, sqlite3_filter_fn filter,
                              sqlite3_conflict_fn handler, void *context, void **out_rebase,
                              int *out_rebase_size, int flags)
{
    struct applier a = {.db = db, .filter = filter, .handler = handler, .context = context,
                        .flags = flags, .rebase = {.out = out_rebase, .out_size = out_rebase_size}};

    return apply_changeset(&a, iter_of_bytes(size, data));
}

int sqlite3changeset_apply_v2_strm(sqlite3 *db, sqlite3_input_fn input, void *source,
                                   sqlite3_filter_fn filter, sqlite3_conflict_fn handler,
                                   void *context, void **out_rebase, int *out_rebase_size,
                                   int flags)
{
    struct applier a = {.db = db, .filter = filter, .handler = handler, .context = context,
                        .flags = flags, .rebase = {.out = out_rebase, .out_size = out_rebase_size}};

    return apply_changeset(&a, iter_of_stream(input, source));
}

int sqlite3changeset_apply(sqlite3 *db, int size, void *data, sqlite3_filter_fn filter,
                           sqlite3_conflict_fn handler, void *context)
{
    return sqlite3changeset_apply_v2(db, size, data, filter, handler, context, NULL, NULL, 0);
}

int sqlite3changeset_apply_strm(sqlite3 *db, sqlite3_input_fn input, void *source,
                                sqlite3_filter_fn filter, sqlite3_conflict_fn handler,
                                void *context)
{
    return sqlite3changeset_apply_v2_strm(db, input, source, filter, handler, context, NULL, NULL,
                                          0);
}
