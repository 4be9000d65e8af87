/* SPDX-License-Identifier: Apache-2.0 */
/*
 * session_table.c: the SQL behind sessions and sqlite3changeset_apply.
 *
 * A statement's shape is a byte for each column, which says whether it is set and whether it is
 * compared, and then its kind. Prepared statements are cached by shape. Column i has its new value
 * in parameter 2i + 1, and its old value in the next.
 */
#include "sql-lite-frontend/sqlite3/session/session_table.h"

#include <stdlib.h>

enum { SHAPE_SET = 1, SHAPE_COMPARED = 2 };
enum { SHAPE_SELECT = 0 }; /* the other kinds are those of changes */

static bool is_statistics(const char *table)
{
    return sqlite3_stricmp(table, "sqlite_stat1") == 0;
}

sdb_type shim_table_field_type(const struct change_table *header, size_t column, sdb_type type)
{
    return type == SDB_NULL && column == 1 && is_statistics(header->name) ? SDB_BLOB : type;
}

bool shim_table_has_key(const struct change_table *header)
{
    for (size_t i = 0; i < header->columns; i++)
        if (header->key[i]) return true;
    return false;
}

/* ---- the columns -------------------------------------------------------------------------- */

static int read_table_info(struct session_table *t, sqlite3_stmt *info, struct change_bytes *key)
{
    enum { NAME = 1, KEY = 5, HIDDEN = 6 };

    while (sqlite3_step(info) == SQLITE_ROW) {
        const char *name = (const char *)sqlite3_column_text(info, NAME);
        const int position = sqlite3_column_int(info, KEY);
        const uint8_t key_byte = position < UINT8_MAX ? (uint8_t)position : UINT8_MAX;
        const uint8_t is_generated = sqlite3_column_int(info, HIDDEN) != 0;

        if (!name) return SQLITE_NOMEM;
        TRY_CODE(shim_bytes_add(&t->is_generated, &is_generated, 1));
        if (is_generated) continue;
        TRY_CODE(shim_bytes_add(&t->names, name, strlen(name) + 1));
        TRY_CODE(shim_bytes_add(key, &key_byte, 1));
    }
    return sqlite3_reset(info);
}

int shim_table_open(struct session_table *t, sqlite3 *db, const char *schema, const char *name)
{
    struct change_bytes key = {0};
    sqlite3_stmt *info;
    int code;

    *t = (struct session_table){.db = db, .schema = schema};
    TRY_CODE(shim_prepare_internal(db, &info, "PRAGMA \"%w\".table_xinfo(%Q)", schema, name));
    code = read_table_info(t, info, &key);
    (void)sqlite3_finalize(info);
    if (key.size > 2 && is_statistics(name)) {
        key.data[0] = 1;
        key.data[1] = 2;
    }
    t->header = shim_change_table_new(name, key.size, key.data, false);
    free(key.data);
    return t->header ? code : SQLITE_NOMEM;
}

static bool has_column_named(const struct session_table *t, const char *wanted)
{
    const char *name = (const char *)t->names.data;

    for (size_t i = 0; i < t->header->columns; i++, name = shim_behind(name))
        if (sqlite3_stricmp(name, wanted) == 0) return true;
    return false;
}

static int prepend_column(struct session_table *t, const char *name, uint8_t key_byte)
{
    struct change_bytes names = {0}, key = {0};
    struct change_table *header = NULL;

    (void)shim_bytes_add(&names, name, strlen(name) + 1);
    (void)shim_bytes_add(&key, &key_byte, 1);
    if (shim_bytes_add(&names, t->names.data, t->names.size) == SQLITE_OK &&
        shim_bytes_add(&key, t->header->key, t->header->columns) == SQLITE_OK)
        header = shim_change_table_new(t->header->name, key.size, key.data, false);
    free(key.data);
    if (!header) {
        free(names.data);
        return SQLITE_NOMEM;
    }
    free(t->names.data);
    free(t->header);
    t->names = names;
    t->header = header;
    t->has_rowid = true;
    return SQLITE_OK;
}

int shim_table_add_rowid(struct session_table *t, bool is_key)
{
    static const char *const names[] = {"_rowid_", "rowid", "oid"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (!has_column_named(t, names[i])) return prepend_column(t, names[i], is_key);
    return SQLITE_OK;
}

int shim_table_key_by_rowid(struct session_table *t)
{
    if (!t->header->columns || shim_table_has_key(t->header)) return SQLITE_OK;
    return shim_table_add_rowid(t, true);
}

void shim_table_close(struct session_table *t)
{
    for (unsigned i = 0; i < SESSION_STATEMENTS_MAX; i++) {
        (void)sqlite3_finalize(t->statements[i].stmt);
        free(t->statements[i].shape.data);
    }
    free(t->header);
    free(t->names.data);
    free(t->is_generated.data);
    free(t->row.data);
    free(t->shape.data);
    *t = (struct session_table){0};
}

/* ---- statements --------------------------------------------------------------------------- */

/* Lists the columns that have `use` in t->shape. `format` takes a name and a parameter number. */
static void add_column_list(sqlite3_str *sql, const struct session_table *t, int use,
                            const char *before, const char *format)
{
    const char *name = (const char *)t->names.data;

    for (size_t i = 0; i < t->header->columns; i++, name = shim_behind(name)) {
        if ((t->shape.data[i] & use) != use) continue;
        sqlite3_str_appendall(sql, before);
        sqlite3_str_appendf(sql, format, name, 2 * (int)i + (use == SHAPE_COMPARED ? 2 : 1));
        before = use == SHAPE_COMPARED ? " AND " : ", ";
    }
}

/* Writes are the program's own, so its authorizer and its trace see them. */
static int prepare_shape(const struct session_table *t, int kind, sqlite3_stmt **out)
{
    sqlite3_str *sql = sqlite3_str_new(NULL);
    char *text;
    int code;

    if (kind == SHAPE_SELECT) add_column_list(sql, t, 0, "SELECT ", "\"%w\"");
    sqlite3_str_appendall(sql, kind == SQLITE_INSERT   ? "INSERT INTO"
                               : kind == SQLITE_UPDATE ? "UPDATE"
                               : kind == SQLITE_DELETE ? "DELETE FROM" : " FROM");
    sqlite3_str_appendf(sql, " \"%w\".\"%w\"", t->schema, t->header->name);
    if (kind == SQLITE_INSERT) {
        add_column_list(sql, t, SHAPE_SET, "(", "\"%w\"");
        add_column_list(sql, t, SHAPE_SET, ") VALUES(", "%.0s?%d");
        sqlite3_str_appendall(sql, ")");
    } else {
        add_column_list(sql, t, SHAPE_SET, " SET ", "\"%w\" = ?%d");
        add_column_list(sql, t, SHAPE_COMPARED, " WHERE ", "\"%w\" IS ?%d");
    }
    text = sqlite3_str_finish(sql);
    if (!text) return SQLITE_NOMEM;
    code = kind == SHAPE_SELECT ? shim_prepare_internal(t->db, out, "%s", text)
                                : sqlite3_prepare_v2(t->db, text, -1, out, NULL);
    sqlite3_free(text);
    return code;
}

static int statement_of_shape(struct session_table *t, int kind, sqlite3_stmt **out)
{
    struct shaped_statement *s;

    for (s = t->statements; s < t->statements + SESSION_STATEMENTS_MAX; s++) {
        *out = s->stmt;
        if (s->stmt && memcmp(s->shape.data, t->shape.data, t->shape.size) == 0) return SQLITE_OK;
    }
    s = &t->statements[t->next_evicted++ % SESSION_STATEMENTS_MAX];
    (void)sqlite3_finalize(s->stmt);
    s->stmt = NULL;
    s->shape.size = 0;
    TRY_CODE(shim_bytes_add(&s->shape, t->shape.data, t->shape.size));
    TRY_CODE(prepare_shape(t, kind, &s->stmt));
    *out = s->stmt;
    return SQLITE_OK;
}

static int bind_column(const struct session_table *t, sqlite3_stmt *stmt, size_t column,
                       change_field field, int offset)
{
    const int number = 2 * (int)column + offset;

    if (field[0] == SQLITE_BLOB && !field[1] &&
        shim_table_field_type(t->header, column, SDB_NULL) == SDB_BLOB)
        return sqlite3_bind_null(stmt, number);
    return shim_field_bind(field, stmt, number);
}

/* Returns a statement with its parameters bound. `old` and `new` may be NULL. */
static int bound_statement(struct session_table *t, int kind, const change_field *old,
                           const change_field *new, bool checks_old, sqlite3_stmt **out)
{
    const struct change_table *header = t->header;

    t->shape.size = 0;
    TRY_CODE(shim_bytes_reserve(&t->shape, header->columns + 1));
    for (size_t i = 0; i < header->columns; i++) {
        const bool is_compared = old && old[i] && (checks_old || header->key[i]);

        t->shape.data[t->shape.size++] =
            (uint8_t)((new && new[i] ? SHAPE_SET : 0) | (is_compared ? SHAPE_COMPARED : 0));
    }
    t->shape.data[t->shape.size++] = (uint8_t)kind;
    TRY_CODE(statement_of_shape(t, kind, out));
    for (size_t i = 0; i < header->columns; i++) {
        if (new && new[i]) TRY_CODE(bind_column(t, *out, i, new[i], 1));
        if (old && old[i] && t->shape.data[i] & SHAPE_COMPARED)
            TRY_CODE(bind_column(t, *out, i, old[i], 2));
    }
    return SQLITE_OK;
}

/* ---- rows --------------------------------------------------------------------------------- */

static int step_to_row(struct session_table *t, sqlite3_stmt *select, bool *out_found)
{
    sdb_stmt *row = select->stmt;

    *out_found = sqlite3_step(select) == SQLITE_ROW;
    if (!*out_found) return sqlite3_reset(select);
    t->row.size = 0;
    for (unsigned i = 0; i < t->header->columns; i++) {
        const sdb_type type = sdb_stmt_type(row, i);

        if (type == SDB_INTEGER || type == SDB_REAL)
            shim_field_encode(&t->row, type, sdb_stmt_int(row, i), sdb_stmt_real(row, i),
                              (sdb_slice){NULL, 0});
        else
            shim_field_encode(&t->row, shim_table_field_type(t->header, i, type), 0, 0,
                              sdb_stmt_text(row, i));
    }
    TRY_CODE(t->row.code);
    (void)shim_record_decode(t->row.data, t->header->columns, t->header->change.new);
    return SQLITE_OK;
}

int shim_table_find(struct session_table *t, const change_field *record, bool *out_found)
{
    sqlite3_stmt *select;

    TRY_CODE(bound_statement(t, SHAPE_SELECT, record, NULL, false, &select));
    TRY_CODE(step_to_row(t, select, out_found));
    return sqlite3_reset(select);
}

static int list_defaults(const struct session_table *t, size_t first, sqlite3_str *sql)
{
    enum { DEFAULT = 4, HIDDEN = 6 };
    size_t column = t->has_rowid;
    sqlite3_stmt *info;

    TRY_CODE(shim_prepare_internal(t->db, &info, "PRAGMA \"%w\".table_xinfo(%Q)", t->schema,
                                   t->header->name));
    sqlite3_str_appendall(sql, t->has_rowid ? "SELECT NULL" : "SELECT ");
    while (sqlite3_step(info) == SQLITE_ROW) {
        const char *text = (const char *)sqlite3_column_text(info, DEFAULT);

        if (sqlite3_column_int(info, HIDDEN)) continue;
        sqlite3_str_appendf(sql, "%s(%s\n)", column ? ", " : "",
                            text && column >= first ? text : "NULL");
        column++;
    }
    TRY_CODE(sqlite3_finalize(info));
    return column < t->header->columns ? SQLITE_SCHEMA : sqlite3_str_errcode(sql);
}

int shim_table_read_defaults(struct session_table *t, size_t first)
{
    sqlite3_str *sql = sqlite3_str_new(NULL);
    sqlite3_stmt *select = NULL;
    bool found;
    int code = list_defaults(t, first, sql);

    if (code == SQLITE_OK)
        code = sqlite3_prepare_v3(t->db, sqlite3_str_value(sql), -1, SQLITE_PREPARE_FROM_DDL,
                                  &select, NULL);
    if (code == SQLITE_OK) code = step_to_row(t, select, &found);
    (void)sqlite3_finalize(select);
    sqlite3_str_free(sql);
    return code;
}

int shim_table_next(struct session_table *t, bool *out_found)
{
    sqlite3_stmt *select;

    TRY_CODE(bound_statement(t, SHAPE_SELECT, NULL, NULL, false, &select));
    return step_to_row(t, select, out_found);
}

int shim_table_write(struct session_table *t, const struct row_change *change, bool checks_old,
                     bool *out_found)
{
    sqlite3_stmt *stmt;
    int code;

    if (change->op == SQLITE_INSERT && is_statistics(t->header->name)) { /* it has no real key */
        TRY_CODE(shim_table_find(t, change->new, out_found));
        if (*out_found) return SQLITE_CONSTRAINT;
    }
    TRY_CODE(bound_statement(t, change->op, change->old, change->new, checks_old, &stmt));
    (void)sqlite3_step(stmt);
    code = sqlite3_reset(stmt);
    *out_found = change->op == SQLITE_INSERT || sqlite3_changes(t->db) > 0;
    return (code & 0xff) == SQLITE_CONSTRAINT ? SQLITE_CONSTRAINT : code;
}
