/* SPDX-License-Identifier: Apache-2.0 */
/* shim_bind.c: values into statements, and out of them. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/inline.h"
#include "engine/value/value.h"
#include "sql-lite-frontend/sqlite3/shim.h"

/* ---- parameters --------------------------------------------------------------------------- */

/* There is no such parameter, or the statement runs. */
static APART int note_failure(sqlite3_stmt *stmt, int number, sdb_status status)
{
    sqlite3 *db = stmt->db;

    shim_lock(db);
    (void)shim_note(db, status);
    if (stmt->has_row)
        (void)shim_fail(db, SQLITE_MISUSE, sqlite3_errstr(SQLITE_MISUSE));
    else if (number < 1 || (unsigned)number > sdb_stmt_params(stmt->stmt))
        (void)shim_fail(db, SQLITE_RANGE, "column index out of range");
    else if (status == SDB_INVALID)
        db->code = SQLITE_MISUSE;
    shim_unlock(db);
    return shim_code(db);
}

/* What binding answers. */
static inline int note(sqlite3_stmt *stmt, int number, sdb_status status)
{
    if (status != SDB_OK)
        return shim_refuses_stmt(stmt) ? SQLITE_MISUSE : note_failure(stmt, number, status);
    if (stmt->bound) shim_release_parameter(stmt, number);
    return SQLITE_OK;
}

/* The bytes have been copied, but a program may use them until SQLite would have released them. */
static INLINE int note_bytes(sqlite3_stmt *stmt, int number, sdb_status status, const void *data,
                             sqlite3_free_fn done)
{
    const int code = note(stmt, number, status);

    if (code != SQLITE_OK) shim_done(done, data);
    else if (data && done != SQLITE_STATIC && done != SQLITE_TRANSIENT)
        shim_hold_parameter(stmt, number, data, done);
    return code;
}

int sqlite3_bind_null(sqlite3_stmt *stmt, int number)
{
    if (shim_refuses_stmt(stmt)) return SQLITE_MISUSE;
    return note(stmt, number, sdb_stmt_bind_null(stmt->stmt, (unsigned)number));
}

int sqlite3_bind_int64(sqlite3_stmt *stmt, int number, sqlite3_int64 value)
{
    if (shim_refuses_stmt(stmt)) return SQLITE_MISUSE;
    return note(stmt, number, sdb_stmt_bind_int(stmt->stmt, (unsigned)number, value));
}

int sqlite3_bind_int(sqlite3_stmt *stmt, int number, int value)
{
    return sqlite3_bind_int64(stmt, number, value);
}

int sqlite3_bind_double(sqlite3_stmt *stmt, int number, double value)
{
    if (shim_refuses_stmt(stmt)) return SQLITE_MISUSE;
    return note(stmt, number, sdb_stmt_bind_real(stmt->stmt, (unsigned)number, value));
}

static INLINE int bind_text(sqlite3_stmt *stmt, int number, const char *text, sqlite3_uint64 size,
                            sqlite3_free_fn done, unsigned char encoding)
{
    sdb_status status;

    if (shim_refuses_stmt(stmt))
        status = SDB_INVALID;
    else if (!text)
        status = sdb_stmt_bind_null(stmt->stmt, (unsigned)number);
    else if (encoding >= SQLITE_UTF16LE && encoding <= SQLITE_UTF16)
        status = shim_bind_16(stmt->stmt, (unsigned)number, text, size, encoding);
    else
        status = sdb_stmt_bind_text(stmt->stmt, (unsigned)number, text, size);
    return note_bytes(stmt, number, status, text, done);
}

int sqlite3_bind_text64(sqlite3_stmt *stmt, int number, const char *text, sqlite3_uint64 size,
                        sqlite3_free_fn done, unsigned char encoding)
{
    return bind_text(stmt, number, text, size, done, encoding);
}

int sqlite3_bind_text(sqlite3_stmt *stmt, int number, const char *text, int size,
                      sqlite3_free_fn done)
{
    return bind_text(stmt, number, text, size < 0 && text ? strlen(text) : (sqlite3_uint64)size,
                     done, SQLITE_UTF8);
}

int sqlite3_bind_blob64(sqlite3_stmt *stmt, int number, const void *data, sqlite3_uint64 size,
                        sqlite3_free_fn done)
{
    sdb_status status = shim_refuses_stmt(stmt) ? SDB_INVALID
                        : data ? sdb_stmt_bind_blob(stmt->stmt, (unsigned)number, data, size)
                               : sdb_stmt_bind_null(stmt->stmt, (unsigned)number);

    return note_bytes(stmt, number, status, data, done);
}

int sqlite3_bind_blob(sqlite3_stmt *stmt, int number, const void *data, int size,
                      sqlite3_free_fn done)
{
    return sqlite3_bind_blob64(stmt, number, data, size < 0 ? 0 : (sqlite3_uint64)size, done);
}

int sqlite3_bind_zeroblob64(sqlite3_stmt *stmt, int number, sqlite3_uint64 size)
{
    void *zeros;
    int code;

    if (shim_refuses_stmt(stmt)) return SQLITE_MISUSE;
    if (size > sdb_sql_limit(stmt->db->sql, SDB_LIMIT_VALUE_BYTES)) {
        shim_lock(stmt->db);
        (void)shim_fail(stmt->db, SQLITE_TOOBIG, sqlite3_errstr(SQLITE_TOOBIG));
        shim_unlock(stmt->db);
        return SQLITE_TOOBIG;
    }
    zeros = shim_new(size + 1);
    if (!zeros) return note(stmt, number, SDB_NOMEM);
    code = sqlite3_bind_blob64(stmt, number, zeros, size, SQLITE_TRANSIENT);
    free(zeros);
    return code;
}

int sqlite3_bind_zeroblob(sqlite3_stmt *stmt, int number, int size)
{
    return sqlite3_bind_zeroblob64(stmt, number, size < 0 ? 0 : (sqlite3_uint64)size);
}

int sqlite3_bind_parameter_count(sqlite3_stmt *stmt)
{
    return stmt ? (int)sdb_stmt_params(stmt->stmt) : 0;
}

/* Returns the text after the string, quoted name or comment at `at`, or after its first byte. */
static const char *skip_quoted(const char *at)
{
    static const char *const pairs[][2] = {{"'", "'"}, {"\"", "\""}, {"`", "`"}, {"[", "]"},
                                           {"--", "\n"}, {"/*", "*/"}};

    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        const char *end;

        if (strncmp(at, pairs[i][0], strlen(pairs[i][0])) != 0) continue;
        end = strstr(at + strlen(pairs[i][0]), pairs[i][1]);
        return end ? end + strlen(pairs[i][1]) : at + strlen(at);
    }
    return at + 1;
}

/* In SQLite, "?5" is the name of parameter 5. sdb knows only its number, so the text is read. */
static const char *numbered_name(sqlite3_stmt *stmt, unsigned long number)
{
    const unsigned count = sdb_stmt_params(stmt->stmt);

    if (number < 1 || number > count) return NULL;
    shim_lock(stmt->db);
    if (!stmt->numbered && (stmt->numbered = shim_new(count * sizeof *stmt->numbered))) {
        for (const char *at = stmt->text; *at; at = skip_quoted(at)) {
            const unsigned long found =
                *at == '?' && ascii_is_digit(at[1]) ? strtoul(at + 1, NULL, 10) : 0;

            if (found >= 1 && found <= count)
                (void)sqlite3_snprintf(sizeof *stmt->numbered, stmt->numbered[found - 1], "?%lu",
                                       found);
        }
    }
    shim_unlock(stmt->db);
    return stmt->numbered && *stmt->numbered[number - 1] ? stmt->numbered[number - 1] : NULL;
}

int sqlite3_bind_parameter_index(sqlite3_stmt *stmt, const char *name)
{
    unsigned long number;

    if (!stmt || !name) return 0;
    if (*name != '?') return (int)sdb_stmt_param(stmt->stmt, name);
    number = strtoul(name + 1, NULL, 10);
    return sqlite3_stricmp(numbered_name(stmt, number), name) == 0 ? (int)number : 0;
}

const char *sqlite3_bind_parameter_name(sqlite3_stmt *stmt, int number)
{
    const char *name;

    if (!stmt || number < 1) return NULL;
    name = sdb_stmt_param_name(stmt->stmt, (unsigned)number);
    return name ? name : numbered_name(stmt, (unsigned)number);
}

/* A running statement still reads its values, so they are cleared when it ends or is reset. */
int sqlite3_clear_bindings(sqlite3_stmt *stmt)
{
    int count = sqlite3_bind_parameter_count(stmt), code = SQLITE_OK;

    if (!stmt) return SQLITE_OK;
    if (shim_refuses(stmt->db)) return SQLITE_MISUSE;
    shim_lock(stmt->db);
    stmt->must_clear = stmt->has_row || stmt->stepping;
    for (int i = 1; i <= count && code == SQLITE_OK && !stmt->must_clear; i++)
        code = sqlite3_bind_null(stmt, i);
    shim_unlock(stmt->db);
    return code;
}

/* ---- columns ------------------------------------------------------------------------------ */

static APART bool grow_text(struct shim_text *text, size_t size)
{
    char *larger = realloc(text->is_borrowed ? NULL : text->data, 2 * size + 16);

    if (larger) *text = (struct shim_text){.data = larger, .capacity = 2 * size + 16};
    return larger != NULL;
}

const char *shim_keep(struct shim_text *to, const void *data, size_t size)
{
    if (size >= to->capacity && !grow_text(to, size)) return NULL;
    to->data[size] = '\0';
    return size ? memcpy(to->data, data, size) : to->data;
}

static APART bool reserve_columns(sqlite3_stmt *stmt, unsigned count)
{
    struct shim_column *columns = realloc(stmt->columns, count * sizeof *columns);

    if (!columns) return false;
    memset(columns + stmt->column_count, 0, (count - stmt->column_count) * sizeof *columns);
    stmt->columns = columns;
    stmt->column_count = count;
    return true;
}

static inline void copy_text(struct shim_column *column, sdb_slice text)
{
    if (!shim_keep(&column->text, text.data, text.size)) return;
    column->size = text.size;
    atomic_store_explicit(&column->has_text, true, memory_order_release);
}

/* Several threads may read one row, and one of them may be copying a text under the lock. */
static inline bool has_text(const struct shim_column *column)
{
    return atomic_load_explicit(&column->has_text, memory_order_acquire);
}

/*
 * Reading sdb's row takes the lock, because another thread may end the transaction and so move the
 * row. A program makes two or three calls for each column, and the copy costs less than one lock.
 * What is not copied here, also for lack of memory, is read when the program asks for it.
 */
void shim_copy_row(sqlite3_stmt *stmt)
{
    enum { SHORT_TEXT_MAX = 512, VALUES_AT_ONCE = 16 };
    struct value values[VALUES_AT_ONCE];
    unsigned count = 0, got;

    do {
        got = sdb__stmt_values(stmt->stmt, count, values, VALUES_AT_ONCE);
        if (SELDOM(count + got > stmt->column_count) &&
            !reserve_columns(stmt, sdb_stmt_columns(stmt->stmt)))
            return;
        for (const struct value *value = values; value < values + got; value++) {
            struct shim_column *column = &stmt->columns[count++];

            column->type = (sdb_type)value->type;
            column->integer = value->i; /* or the real */
            atomic_store_explicit(&column->has_text, false, memory_order_relaxed);
            if (value_is_bytes(value) && value->size <= SHORT_TEXT_MAX)
                copy_text(column, (sdb_slice){value->data, value->size});
        }
    } while (got == VALUES_AT_ONCE);
    atomic_store_explicit(&stmt->row_columns, count, memory_order_release);
}

/* NULL unless the column is part of a row that shim_copy_row has copied. */
static inline const struct shim_column *copied_column(const sqlite3_stmt *stmt, int column)
{
    return (unsigned)column < atomic_load_explicit(&stmt->row_columns, memory_order_acquire)
               ? &stmt->columns[column] : NULL;
}

int sqlite3_column_count(sqlite3_stmt *stmt)
{
    return stmt ? (int)sdb_stmt_columns(stmt->stmt) : 0;
}

int sqlite3_data_count(sqlite3_stmt *stmt)
{
    return stmt && stmt->has_row ? sqlite3_column_count(stmt) : 0;
}

const char *sqlite3_column_name(sqlite3_stmt *stmt, int column)
{
    return stmt ? sdb_stmt_name(stmt->stmt, (unsigned)column) : NULL;
}

const char *sqlite3_column_decltype(sqlite3_stmt *stmt, int column)
{
    return stmt ? sdb_stmt_sqlite_declared(stmt->stmt, (unsigned)column) : NULL;
}

int sqlite3_column_type(sqlite3_stmt *stmt, int column)
{
    const struct shim_column *copy;
    int type;

    if (shim_refuses_stmt(stmt)) return SQLITE_NULL;
    copy = copied_column(stmt, column);
    if (copy) return shim_type(copy->type);
    shim_lock(stmt->db);
    type = shim_type(sdb_stmt_type(stmt->stmt, (unsigned)column));
    shim_unlock(stmt->db);
    return type;
}

sqlite3_int64 sqlite3_column_int64(sqlite3_stmt *stmt, int column)
{
    const struct shim_column *copy;
    sqlite3_int64 value;

    if (shim_refuses_stmt(stmt)) return 0;
    copy = copied_column(stmt, column);
    if (copy && copy->type == SDB_INTEGER) return copy->integer;
    shim_lock(stmt->db);
    value = sdb_stmt_int(stmt->stmt, (unsigned)column);
    shim_unlock(stmt->db);
    return value;
}

int sqlite3_column_int(sqlite3_stmt *stmt, int column)
{
    return (int)sqlite3_column_int64(stmt, column);
}

double sqlite3_column_double(sqlite3_stmt *stmt, int column)
{
    const struct shim_column *copy;
    double value;

    if (shim_refuses_stmt(stmt)) return 0;
    copy = copied_column(stmt, column);
    if (copy && copy->type == SDB_REAL) return copy->real;
    shim_lock(stmt->db);
    value = sdb_stmt_real(stmt->stmt, (unsigned)column);
    shim_unlock(stmt->db);
    return value;
}

static APART const struct shim_column *copy_column_text(sqlite3_stmt *stmt, unsigned column)
{
    struct shim_column *copy = NULL;
    unsigned count;

    shim_lock(stmt->db);
    count = sdb_stmt_columns(stmt->stmt);
    if (column < count && sdb_stmt_type(stmt->stmt, column) != SDB_NULL &&
        (count <= stmt->column_count || reserve_columns(stmt, count))) {
        copy = &stmt->columns[column];
        if (!copied_column(stmt, (int)column)) atomic_store(&copy->has_text, false);
        if (!has_text(copy)) copy_text(copy, sdb_stmt_text(stmt->stmt, column));
        if (!has_text(copy)) copy = NULL;
    }
    shim_unlock(stmt->db);
    return copy;
}

/* A column with its text or bytes and a NUL, which stay until the next step. NULL: it has none. */
static inline const struct shim_column *column_with_text(sqlite3_stmt *stmt, int column)
{
    const struct shim_column *copy;

    if (shim_refuses_stmt(stmt)) return NULL;
    copy = copied_column(stmt, column);
    return copy && has_text(copy) ? copy : copy_column_text(stmt, (unsigned)column);
}

const unsigned char *sqlite3_column_text(sqlite3_stmt *stmt, int column)
{
    const struct shim_column *copy = column_with_text(stmt, column);

    return copy ? (const unsigned char *)copy->text.data : NULL;
}

const void *sqlite3_column_blob(sqlite3_stmt *stmt, int column)
{
    const struct shim_column *copy = column_with_text(stmt, column);

    return copy && copy->size ? copy->text.data : NULL;
}

int sqlite3_column_bytes(sqlite3_stmt *stmt, int column)
{
    const struct shim_column *copy;
    int size;

    if (shim_refuses_stmt(stmt)) return 0;
    copy = copied_column(stmt, column);
    if (copy && has_text(copy)) return (int)copy->size;
    shim_lock(stmt->db);
    size = (int)sdb_stmt_text(stmt->stmt, (unsigned)column).size;
    shim_unlock(stmt->db);
    return size;
}
