/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_value.c: sqlite3_value, by which programs hand on a value whatever its type.
 *
 * Idea: an argument is read from its call when it is asked for. Any other value is a copy that has
 *   all its forms (integer, real, text), which sdb supplies unless it comes from a changeset.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "sql-lite-frontend/sqlite3/shim.h"

/* ---- what it is --------------------------------------------------------------------------- */

static sdb_type type_of(const sqlite3_value *value)
{
    return value->call ? sdb_arg_type(value->call, value->arg) : value->type;
}

sdb_slice shim_value_bytes(sqlite3_value *value)
{
    if (value->call) return sdb_arg_text(value->call, value->arg);
    return (sdb_slice){value->text.data, value->size};
}

int sqlite3_value_type(sqlite3_value *value)
{
    return shim_type(type_of(value));
}

sqlite3_int64 sqlite3_value_int64(sqlite3_value *value)
{
    return value->call ? sdb_arg_int(value->call, value->arg) : value->integer;
}

int sqlite3_value_int(sqlite3_value *value)
{
    return (int)sqlite3_value_int64(value);
}

double sqlite3_value_double(sqlite3_value *value)
{
    return value->call ? sdb_arg_real(value->call, value->arg) : value->real;
}

const unsigned char *sqlite3_value_text(sqlite3_value *value)
{
    sdb_slice text;

    if (type_of(value) == SDB_NULL) return NULL;
    text = shim_value_bytes(value);
    return (const unsigned char *)(value->call ? shim_keep(&value->text, text.data, text.size)
                                               : text.data);
}

const void *sqlite3_value_blob(sqlite3_value *value)
{
    sdb_slice text = shim_value_bytes(value);

    return text.size ? text.data : NULL;
}

int sqlite3_value_bytes(sqlite3_value *value)
{
    return (int)shim_value_bytes(value).size;
}

/* That in which it is at hand: there is no other. */
int sqlite3_value_encoding(sqlite3_value *value)
{
    (void)value;
    return SQLITE_UTF8;
}

const sdb_pointer *shim_value_pointer(const sqlite3_value *value)
{
    return value->call ? sdb_arg_pointer(value->call, value->arg) : value->pointer;
}

void *sqlite3_value_pointer(sqlite3_value *value, const char *type)
{
    const sdb_pointer *pointer = shim_value_pointer(value);

    return pointer && type && strcmp(pointer->type, type) == 0 ? pointer->object : NULL;
}

unsigned sqlite3_value_subtype(sqlite3_value *value)
{
    return value->call ? sdb_arg_subtype(value->call, value->arg) : value->subtype;
}

int sqlite3_value_frombind(sqlite3_value *value)
{
    return value->call ? sdb_arg_is_parameter(value->call, value->arg) : value->is_parameter;
}

/* ---- copies ------------------------------------------------------------------------------- */

/* False: there is no memory, and `to` is as it was. */
static bool fill(sqlite3_value *to, sdb_type type, int64_t integer, double real, sdb_slice text)
{
    if (!shim_keep(&to->text, text.data, text.size)) return false;
    to->call = NULL;
    to->type = type;
    to->integer = integer;
    to->real = real;
    to->size = text.size;
    return true;
}

/* The copy of a pointer is a plain NULL. */
static bool copy(sqlite3_value *to, sqlite3_value *from)
{
    to->subtype = shim_value_pointer(from) ? 0 : (unsigned char)sqlite3_value_subtype(from);
    to->is_parameter = sqlite3_value_frombind(from);
    return fill(to, type_of(from), sqlite3_value_int64(from), sqlite3_value_double(from),
                shim_value_bytes(from));
}

void sqlite3_value_free(sqlite3_value *value)
{
    if (value) shim_value_done(value);
    free(value);
}

sqlite3_value *sqlite3_value_dup(const sqlite3_value *value)
{
    sqlite3_value *own = value ? shim_new(sizeof *own) : NULL;

    if (own && copy(own, (sqlite3_value *)value)) return own;
    free(own);
    return NULL;
}

static sqlite3_value *new_value(sdb_type type, int64_t integer, double real, sdb_slice text)
{
    sqlite3_value *value = shim_new(sizeof *value);

    if (value && fill(value, type, integer, real, text)) return value;
    free(value);
    return NULL;
}

sqlite3_value *shim_value_of_integer(int64_t integer)
{
    char text[32];

    (void)sqlite3_snprintf(sizeof text, text, "%lld", (long long)integer);
    return new_value(SDB_INTEGER, integer, (double)integer, (sdb_slice){text, strlen(text)});
}

sqlite3_value *shim_value_of_real(double real)
{
    const int64_t integer = real >= 0x1p63 ? INT64_MAX : real > -0x1p63 ? (int64_t)real : INT64_MIN;
    char text[32];

    if (real != real) return new_value(SDB_NULL, 0, 0, (sdb_slice){"", 0});
    (void)sqlite3_snprintf(sizeof text, text, "%!.17g", real);
    return new_value(SDB_REAL, integer, real, (sdb_slice){text, strlen(text)});
}

sqlite3_value *shim_value_of_bytes(sdb_type type, sdb_slice bytes)
{
    sqlite3_value *value = new_value(type, 0, 0, bytes);
    char *end, after;

    if (!value) return NULL;
    /* Ending the text early keeps strtod from reading "inf" or a hexadecimal number. */
    end = value->text.data + strspn(value->text.data, " \t\n\v\f\r+-.0123456789eE");
    after = *end;
    *end = '\0';
    value->integer = strtoll(value->text.data, NULL, 10);
    value->real = c_strtod(value->text.data, NULL);
    *end = after;
    return value;
}

/* What a text is, if all of it but for blanks is one number; else SDB_TEXT. */
static sdb_type type_written(const char *text, const char *end)
{
    static const char digits[] = "0123456789", blanks[] = " \t\n\v\f\r";
    const char *at = text + strspn(text, blanks);
    size_t whole, part = 0;
    bool real = false;

    at += *at == '-' || *at == '+';
    at += whole = strspn(at, digits);
    if (*at == '.') {
        part = strspn(at + 1, digits);
        at += part + 1;
        real = true;
    }
    if (!whole && !part) return SDB_TEXT;
    if (*at == 'e' || *at == 'E') {
        at += 1 + (at[1] == '-' || at[1] == '+');
        if (!ascii_is_digit(*at)) return SDB_TEXT;
        at += strspn(at, digits);
        real = true;
    }
    if (at + strspn(at, blanks) != end) return SDB_TEXT;
    errno = 0;
    if (!real) (void)strtoll(text, NULL, 10);
    return real || errno == ERANGE ? SDB_REAL : SDB_INTEGER;
}

/* A text that is a number becomes that; for the callers of this value, not in its row. */
int sqlite3_value_numeric_type(sqlite3_value *value)
{
    if (type_of(value) == SDB_TEXT && (!value->call || copy(value, value)))
        value->type = type_written(value->text.data, value->text.data + value->size);
    return sqlite3_value_type(value);
}

/* ---- out of statements, and into them ----------------------------------------------------- */

/* One for each column, and a last one, which is NULL, for those that there are not. */
static sqlite3_value *keep_column(sqlite3_stmt *stmt, unsigned column)
{
    unsigned count = sdb_stmt_columns(stmt->stmt);
    const sdb_stmt *from = stmt->stmt;
    sqlite3_value *value;

    if (count >= stmt->value_count) {
        sqlite3_value *values = realloc(stmt->values, (count + 1) * sizeof *values);

        if (!values) return NULL;
        memset(values + stmt->value_count, 0, (count + 1 - stmt->value_count) * sizeof *values);
        stmt->values = values;
        stmt->value_count = count + 1;
    }
    value = &stmt->values[column < count ? column : count];
    value->pointer = sdb_stmt_pointer(from, column);
    value->subtype = (unsigned char)sdb_stmt_subtype(from, column);
    return fill(value, sdb_stmt_type(from, column), sdb_stmt_int(from, column),
                sdb_stmt_real(from, column), sdb_stmt_text(stmt->stmt, column)) ? value : NULL;
}

/* Programs do not look for NULL here: what fails gives a value that is nothing. */
sqlite3_value *sqlite3_column_value(sqlite3_stmt *stmt, int column)
{
    static sqlite3_value nothing = {.type = SDB_NULL}; /* no call writes to such a one */
    sqlite3_value *value;

    if (shim_refuses_stmt(stmt)) return &nothing;
    shim_lock(stmt->db);
    value = keep_column(stmt, (unsigned)column);
    if (!value) (void)shim_note(stmt->db, SDB_NOMEM);
    shim_unlock(stmt->db);
    return value ? value : &nothing;
}

int sqlite3_bind_value(sqlite3_stmt *stmt, int number, const sqlite3_value *value)
{
    sqlite3_value *from = (sqlite3_value *)value;
    sdb_type type = type_of(from);
    sdb_slice text;

    if (type == SDB_NULL) return sqlite3_bind_null(stmt, number);
    if (type == SDB_INTEGER) return sqlite3_bind_int64(stmt, number, sqlite3_value_int64(from));
    if (type == SDB_REAL) return sqlite3_bind_double(stmt, number, sqlite3_value_double(from));
    text = shim_value_bytes(from);
    if (!text.size) text.data = ""; /* NULL would bind nothing */
    if (type == SDB_BLOB)
        return sqlite3_bind_blob64(stmt, number, text.data, text.size, SQLITE_TRANSIENT);
    return sqlite3_bind_text64(stmt, number, text.data, text.size, SQLITE_TRANSIENT, SQLITE_UTF8);
}
