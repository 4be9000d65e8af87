/* SPDX-License-Identifier: Apache-2.0 */
/*
 * session_record.c: sessions, which record a connection's changes and write them as a changeset.
 *
 * When a primary key is first touched, the session notes its original state: a delete with the row,
 * or an insert with only the key if there was no row. A changeset is the difference between those
 * notes and the rows as they are now. Rollbacks therefore need no attention.
 */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/ext/shim_preupdate.h"
#include "sql-lite-frontend/sqlite3/session/change_index.h"
#include "sql-lite-frontend/sqlite3/session/session_table.h"
#include "sql-lite-frontend/sqlite3/vtab_copy.h"

struct sqlite3_session {
    sqlite3 *db;
    struct row_observer observer;
    struct change_index originals;
    struct change_index virtuals; /* the names of the virtual tables that have changed */
    struct change_bytes record;
    bool is_enabled, is_indirect, attaches_all, reports_size, records_rowids;
    sqlite3_filter_fn filter;
    void *filter_context;
    int code; /* the first error while recording, after which there is no changeset */
    char schema[];
};

/* ---- recording ---------------------------------------------------------------------------- */

static int open_recorded_table(const sqlite3_session *s, struct session_table *t,
                               const char *schema, const char *name)
{
    TRY_CODE(shim_table_open(t, s->db, schema, name));
    return s->records_rowids ? shim_table_key_by_rowid(t) : SQLITE_OK;
}

/* Columns have been added. The rows that were noted before had their defaults. */
static int widen_notes(sqlite3_session *s, struct indexed_table *table, struct session_table *now)
{
    const struct indexed_table wide = {.header = now->header};

    if (table->has_rowid != now->has_rowid ||
        !shim_change_table_extends(now->header, table->header))
        return SQLITE_SCHEMA;
    if (now->header->columns == table->header->columns) return SQLITE_OK;
    TRY_CODE(shim_table_read_defaults(now, table->header->columns));
    for (struct indexed_row *row = table->rows; row && s->code == SQLITE_OK; row = row->next) {
        if (!row->change) continue;
        (void)shim_change_decode(table->header, row->change);
        shim_change_widen(table->header, now->header, now->row.data, &now->header->change);
        s->code = shim_index_store(&s->originals, &wide, row, &now->header->change);
    }
    return s->code;
}

/* Reads the columns of a table for the first time, or again. */
static int load_columns(sqlite3_session *s, struct indexed_table *table)
{
    struct session_table t;
    int code = open_recorded_table(s, &t, s->schema, table->name);

    if (code == SQLITE_OK && table->rows) code = widen_notes(s, table, &t);
    if (code == SQLITE_OK) {
        free(table->header);
        free(table->is_generated);
        table->header = t.header;
        table->is_generated = t.is_generated.data;
        table->all_columns = t.is_generated.size;
        table->has_rowid = t.has_rowid;
        t.header = NULL;
        t.is_generated.data = NULL;
    }
    shim_table_close(&t);
    return code;
}

/* Notes that `record` was there, or that its key was not, unless the key has a note already. */
static int note_original(sqlite3_session *s, struct indexed_table *table, const uint8_t *record,
                         bool existed, bool is_indirect)
{
    struct change_table *header = table->header;
    struct row_change *note = &header->change;
    struct indexed_row *row;

    (void)shim_record_decode(record, header->columns, note->old);
    for (size_t i = 0; i < header->columns; i++) {
        if (header->key[i] && *note->old[i] == SQLITE_NULL) return SQLITE_OK; /* as in SQLite */
        note->new[i] = header->key[i] ? note->old[i] : NULL;
    }
    note->op = existed ? SQLITE_DELETE : SQLITE_INSERT;
    TRY_CODE(shim_index_row(&s->originals, table, note->old, true, &row));
    if (row->change) { /* one direct change makes it direct */
        (void)shim_change_decode(header, row->change);
        if (is_indirect || !note->is_indirect) return SQLITE_OK;
    }
    note->is_indirect = is_indirect;
    return shim_index_store(&s->originals, table, row, note);
}

static int note_hook_row(sqlite3_session *s, struct indexed_table *table, sdb_call *row,
                         int64_t rowid, bool existed, bool is_indirect)
{
    if (sdb_call_args(row) != table->all_columns) return SQLITE_SCHEMA;
    s->record.size = 0;
    if (table->has_rowid) shim_field_encode(&s->record, SDB_INTEGER, rowid, 0, (sdb_slice){0});
    for (unsigned i = 0; i < table->all_columns; i++) {
        const sdb_type type = sdb_arg_type(row, i);

        if (table->is_generated[i]) continue;
        if (type == SDB_INTEGER || type == SDB_REAL)
            shim_field_encode(&s->record, type, sdb_arg_int(row, i), sdb_arg_real(row, i),
                              (sdb_slice){NULL, 0});
        else
            shim_field_encode(&s->record, shim_table_field_type(table->header, i, type), 0, 0,
                              sdb_arg_text(row, i));
    }
    TRY_CODE(s->record.code);
    return note_original(s, table, s->record.data, existed, is_indirect);
}

static int note_update(sqlite3_session *s, const sdb_row_update *update)
{
    const bool is_indirect = s->is_indirect || update->depth;
    struct indexed_table *table;

    /* Applying the changeset runs the triggers again, which repeats their changes. */
    if (shim_is_virtual_update(update))
        return shim_index_table(&s->virtuals, update->table, !update->depth, &table);
    TRY_CODE(shim_index_table(&s->originals, update->table, false, &table));
    if (!table && s->attaches_all && (!s->filter || s->filter(s->filter_context, update->table)))
        TRY_CODE(shim_index_table(&s->originals, update->table, true, &table));
    if (!table) return SQLITE_OK;
    if (!table->header ||
        sdb_call_args(update->old_row ? update->old_row : update->new_row) > table->all_columns)
        TRY_CODE(load_columns(s, table));
    if (!shim_table_has_key(table->header)) return SQLITE_OK;
    if (update->old_row)
        TRY_CODE(note_hook_row(s, table, update->old_row, update->old_rowid, true, is_indirect));
    if (update->new_row)
        TRY_CODE(note_hook_row(s, table, update->new_row, update->new_rowid, false, is_indirect));
    return SQLITE_OK;
}

static void observe_update(void *session, const sdb_row_update *update)
{
    sqlite3_session *s = session;

    if (s->is_enabled && s->code == SQLITE_OK && sqlite3_stricmp(update->database, s->schema) == 0)
        s->code = note_update(s, update);
}

/* ---- virtual tables, whose changes cannot be recorded -------------------------------------- */

/* The suffix of the shadow table in which SQLite keeps a module's index. */
static const char *index_shadow_suffix(const char *module)
{
    static const char *const suffixes[][2] = {
        {"fts5", "_data"}, {"fts_", "_segdir"}, {"rtree%", "_node"}, {"geopoly", "_node"}};

    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        if (sqlite3_strlike(suffixes[i][0], module, 0) == 0) return suffixes[i][1];
    return "";
}

static int refuse_if_attached(sqlite3_session *s, const char *table, const char *suffix,
                              bool asks_filter)
{
    char *name = sqlite3_mprintf("%s%s", table, suffix);
    struct indexed_table *attached = NULL;
    int code = name ? shim_index_table(&s->originals, name, false, &attached) : SQLITE_NOMEM;

    if (code == SQLITE_OK &&
        (attached || (asks_filter && (!s->filter || s->filter(s->filter_context, name)))))
        code = shim_failf(s->db, SQLITE_ERROR, "a session cannot record the changes to virtual "
                          "table %s; exclude %s from the session", table, name);
    sqlite3_free(name);
    return code;
}

/* A program's module stores its data in ordinary tables, which are recorded. */
static int refuse_builtin_table(sqlite3_session *s, const char *name, const char *definition)
{
    struct vtab_copy copy = {.schema = s->schema, .name = name, .source = s->db->sql};
    int code = definition && vtab_copy_init(&copy, definition) ? SQLITE_OK : SQLITE_NOMEM;

    if (code == SQLITE_OK && !shim_has_module(s->db, copy.module)) {
        code = refuse_if_attached(s, name, index_shadow_suffix(copy.module), s->attaches_all);
        if (code == SQLITE_OK) code = refuse_if_attached(s, name, "_content", false);
    }
    vtab_copy_done(&copy);
    return code;
}

static int refuse_virtual_changes(sqlite3_session *s)
{
    for (const struct indexed_table *t = s->virtuals.tables; t; t = t->next) {
        char *definition = NULL;
        sqlite3_stmt *query;
        bool exists;
        int code;

        TRY_CODE(shim_prepare_internal(s->db, &query, "SELECT sql FROM \"%w\".sqlite_schema WHERE "
                                       "type = 'table' AND NOT rootpage AND name = %Q", s->schema,
                                       t->name));
        exists = sqlite3_step(query) == SQLITE_ROW;
        if (exists) definition = sqlite3_mprintf("%s", sqlite3_column_text(query, 0));
        code = sqlite3_finalize(query);
        if (code == SQLITE_OK && exists) code = refuse_builtin_table(s, t->name, definition);
        sqlite3_free(definition);
        TRY_CODE(code);
    }
    return SQLITE_OK;
}

/* ---- changesets --------------------------------------------------------------------------- */

/* A key that is equal only by its collation, such as 'A' for 'a', is another row's. */
static int find_exact_key(struct session_table *t, const change_field *record, bool *out_found)
{
    TRY_CODE(shim_table_find(t, record, out_found));
    for (size_t i = 0; *out_found && i < t->header->columns; i++)
        *out_found = !t->header->key[i] || shim_field_equals(record[i], t->header->change.new[i]);
    return SQLITE_OK;
}

static int write_table_changes(const struct indexed_table *table, struct session_table *now,
                               struct change_writer *writer)
{
    if (!shim_change_tables_match(table->header, now->header)) return SQLITE_SCHEMA;
    writer->has_header = false;
    for (const struct indexed_row *row = table->rows; row; row = row->next) {
        struct row_change change;
        bool exists, differs;

        if (!row->change) return SQLITE_NOMEM; /* it could not be stored */
        (void)shim_change_decode(table->header, row->change);
        change = table->header->change;
        TRY_CODE(find_exact_key(now, change_key_record(&change), &exists));
        change.new = now->header->change.new;
        differs = change.op == SQLITE_INSERT
                      ? exists : !exists || shim_change_minimize(table->header, &change);
        if (differs) TRY_CODE(shim_writer_add(writer, now->header, &change));
    }
    return SQLITE_OK;
}

/* Makes the following reads one snapshot. *out_began: end_snapshot must end a transaction. */
static int begin_snapshot(sqlite3 *db, bool *out_began)
{
    *out_began = sqlite3_get_autocommit(db) && !db->steps;
    return *out_began ? shim_run_internal(db, NULL, "BEGIN") : SQLITE_OK;
}

static int end_snapshot(sqlite3 *db, bool began, int code)
{
    const int ended = began ? shim_run_internal(db, NULL, "COMMIT") : SQLITE_OK;

    return code == SQLITE_OK ? ended : code;
}

static int write_session(sqlite3_session *s, bool is_patchset, struct change_writer writer)
{
    struct indexed_table *table;
    bool began = false;
    int code;

    if (!writer.output && (!writer.out || !writer.out_size)) return SQLITE_MISUSE;
    shim_lock(s->db);
    code = s->code == SQLITE_OK ? refuse_virtual_changes(s) : s->code;
    if (code == SQLITE_OK) code = begin_snapshot(s->db, &began);
    for (table = s->originals.tables; table && code == SQLITE_OK; table = table->next) {
        struct session_table now;

        if (!table->rows) continue;
        code = open_recorded_table(s, &now, s->schema, table->name);
        if (code == SQLITE_OK && now.header->columns > table->header->columns)
            code = load_columns(s, table);
        if (code == SQLITE_OK) {
            now.header->is_patchset = is_patchset;
            code = write_table_changes(table, &now, &writer);
        }
        shim_table_close(&now);
    }
    code = end_snapshot(s->db, began, code);
    shim_unlock(s->db);
    return shim_writer_finish(&writer, code);
}

int sqlite3session_changeset(sqlite3_session *s, int *out_size, void **out)
{
    return write_session(s, false, (struct change_writer){.out_size = out_size, .out = out});
}

int sqlite3session_patchset(sqlite3_session *s, int *out_size, void **out)
{
    return write_session(s, true, (struct change_writer){.out_size = out_size, .out = out});
}

int sqlite3session_changeset_strm(sqlite3_session *s, sqlite3_output_fn output, void *sink)
{
    return write_session(s, false, (struct change_writer){.output = output, .sink = sink});
}

int sqlite3session_patchset_strm(sqlite3_session *s, sqlite3_output_fn output, void *sink)
{
    return write_session(s, true, (struct change_writer){.output = output, .sink = sink});
}

static int count_output(void *total, const void *data, int size)
{
    (void)data;
    *(sqlite3_int64 *)total += size;
    return SQLITE_OK;
}

sqlite3_int64 sqlite3session_changeset_size(sqlite3_session *s)
{
    sqlite3_int64 total = 0;

    if (s->reports_size) (void)sqlite3session_changeset_strm(s, count_output, &total);
    return total;
}

/* ---- sqlite3session_diff ------------------------------------------------------------------ */

/* Notes each row of `t` that `other` lacks, or has with other values. */
static int note_differences(sqlite3_session *s, struct indexed_table *table,
                            struct session_table *t, struct session_table *other, bool existed)
{
    for (;;) {
        bool found;

        TRY_CODE(shim_table_next(t, &found));
        if (!found) return SQLITE_OK;
        TRY_CODE(shim_table_find(other, t->header->change.new, &found));
        if (!found || t->row.size != other->row.size ||
            memcmp(t->row.data, other->row.data, t->row.size) != 0)
            TRY_CODE(note_original(s, table, t->row.data, existed, s->is_indirect));
    }
}

static bool have_same_columns(const struct session_table *a, const struct session_table *b)
{
    const char *first = (const char *)a->names.data, *second = (const char *)b->names.data;

    if (!shim_change_tables_match(a->header, b->header)) return false;
    for (size_t i = 0; i < a->header->columns; i++) {
        if (sqlite3_stricmp(first, second) != 0) return false;
        first = shim_behind(first);
        second = shim_behind(second);
    }
    return true;
}

static int diff_tables(sqlite3_session *s, struct session_table *from, struct session_table *to)
{
    struct indexed_table *table;

    if (!have_same_columns(from, to)) return SQLITE_SCHEMA;
    if (!shim_table_has_key(to->header)) return SQLITE_OK;
    TRY_CODE(shim_index_table(&s->originals, to->header->name, true, &table));
    TRY_CODE(load_columns(s, table));
    if (!shim_change_tables_match(table->header, to->header)) return SQLITE_SCHEMA;
    TRY_CODE(note_differences(s, table, from, to, true));
    return note_differences(s, table, to, from, false);
}

int sqlite3session_diff(sqlite3_session *s, const char *from, const char *table, char **error)
{
    struct session_table before = {0}, now = {0};
    bool began = false;
    int code;

    shim_lock(s->db);
    code = s->code == SQLITE_OK ? begin_snapshot(s->db, &began) : s->code;
    if (code == SQLITE_OK) code = open_recorded_table(s, &before, from, table);
    if (code == SQLITE_OK) code = open_recorded_table(s, &now, s->schema, table);
    if (code == SQLITE_OK) code = diff_tables(s, &before, &now);
    if (error) *error = code == SQLITE_SCHEMA ? strdup("table schemas do not match") : NULL;
    shim_table_close(&before);
    shim_table_close(&now);
    code = end_snapshot(s->db, began, code);
    shim_unlock(s->db);
    return code;
}

/* ---- sessions ----------------------------------------------------------------------------- */

int sqlite3session_create(sqlite3 *db, const char *schema, sqlite3_session **out)
{
    sqlite3_session *s;

    *out = NULL;
    if (shim_refuses(db) || !db->sql || !schema) return SQLITE_MISUSE;
    *out = s = shim_new(sizeof *s + strlen(schema) + 1);
    if (!s) return SQLITE_NOMEM;
    *s = (sqlite3_session){.db = db, .observer = {NULL, observe_update, s}, .is_enabled = true};
    memcpy(s->schema, schema, strlen(schema) + 1);
    shim_lock(db);
    shim_observe_rows(db, &s->observer, true);
    shim_unlock(db);
    return SQLITE_OK;
}

void sqlite3session_delete(sqlite3_session *s)
{
    if (!s) return;
    shim_lock(s->db);
    shim_observe_rows(s->db, &s->observer, false);
    shim_unlock(s->db);
    shim_index_done(&s->originals);
    shim_index_done(&s->virtuals);
    free(s->record.data);
    free(s);
}

int sqlite3session_attach(sqlite3_session *s, const char *table)
{
    struct indexed_table *attached;
    int code = SQLITE_OK;

    shim_lock(s->db);
    if (table) code = shim_index_table(&s->originals, table, true, &attached);
    else s->attaches_all = true;
    shim_unlock(s->db);
    return code;
}

void sqlite3session_table_filter(sqlite3_session *s, sqlite3_filter_fn fn, void *context)
{
    shim_lock(s->db);
    s->attaches_all = true;
    s->filter = fn;
    s->filter_context = context;
    shim_unlock(s->db);
}

/* A negative `on` only asks. */
static int switch_session(sqlite3_session *s, bool *setting, int on)
{
    shim_lock(s->db);
    if (on >= 0) *setting = on != 0;
    on = *setting;
    shim_unlock(s->db);
    return on;
}

int sqlite3session_enable(sqlite3_session *s, int on)
{
    return switch_session(s, &s->is_enabled, on);
}

int sqlite3session_indirect(sqlite3_session *s, int on)
{
    return switch_session(s, &s->is_indirect, on);
}

int sqlite3session_object_config(sqlite3_session *s, int what, void *argument)
{
    int *on = argument;
    bool *setting = what == SQLITE_SESSION_OBJCONFIG_SIZE ? &s->reports_size : &s->records_rowids;
    bool is_too_late;

    if (what != SQLITE_SESSION_OBJCONFIG_SIZE && what != SQLITE_SESSION_OBJCONFIG_ROWID)
        return SQLITE_MISUSE;
    is_too_late = *on >= 0 && s->originals.tables;
    *on = switch_session(s, setting, is_too_late ? -1 : *on);
    return is_too_late ? SQLITE_MISUSE : SQLITE_OK;
}

int sqlite3session_isempty(sqlite3_session *s)
{
    const struct indexed_table *table;

    shim_lock(s->db);
    table = s->originals.tables;
    while (table && !table->rows) table = table->next;
    if (!table && refuse_virtual_changes(s) != SQLITE_OK) table = s->virtuals.tables;
    shim_unlock(s->db);
    return !table;
}

sqlite3_int64 sqlite3session_memory_used(sqlite3_session *s)
{
    return (sqlite3_int64)s->originals.bytes;
}
