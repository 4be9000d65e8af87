/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_text16.c: the same in UTF-16, for programs such as Qt's: texts are turned into the other
 * form at the door. What is no character in one form is U+FFFD in the other.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/text/utf8.h"
#include "sql-lite-frontend/sqlite3/shim.h"

enum { REPLACEMENT = 0xfffd };

/* ---- from one form to the other ----------------------------------------------------------- */

/* Reads a character of UTF-8; *at < end. */
static uint32_t read_char(const uint8_t **at, const uint8_t *end)
{
    static const uint32_t least[] = {0, 0x80, 0x800, 0x10000};
    uint32_t c = *(*at)++;
    unsigned more = c < 0xc2 ? 0 : c < 0xe0 ? 1 : c < 0xf0 ? 2 : c < 0xf5 ? 3 : 0, left = more;

    if (!more) return c < 0x80 ? c : REPLACEMENT;
    for (c &= 0x3fu >> more; left && *at < end && (**at & 0xc0) == 0x80; left--)
        c = c << 6 | (*(*at)++ & 0x3f);
    return left || c < least[more] || c > 0x10ffff || c - 0xd800 < 0x800 ? REPLACEMENT : c;
}

/* How many units a text of UTF-8 has; writes them, if `to` is not NULL. */
static size_t to_16(const char *text, size_t size, uint16_t *to)
{
    const uint8_t *at = (const uint8_t *)text, *end = at + size;
    size_t count = 0;

    while (at < end) {
        uint32_t c = read_char(&at, end);

        if (to && c < 0x10000) to[count] = (uint16_t)c;
        if (to && c >= 0x10000) {
            to[count] = (uint16_t)(0xd7c0 + (c >> 10));
            to[count + 1] = (uint16_t)(0xdc00 + (c & 0x3ff));
        }
        count += c < 0x10000 ? 1 : 2;
    }
    return count;
}

/* Units up to one that is 0, `most` at most. */
static size_t count_units(const uint16_t *text, size_t most)
{
    size_t count = 0;

    while (count < most && text[count]) count++;
    return count;
}

/* As a program tells them: below 0, up to a NUL. */
static size_t bytes_of(const void *text, int bytes)
{
    return bytes < 0 && text ? 2 * count_units(text, SIZE_MAX) : (size_t)bytes;
}

/* The text need not be aligned. */
static uint32_t unit_at(const void *text, size_t i, int encoding)
{
    const uint8_t *at = (const uint8_t *)text + 2 * i;
    uint16_t unit;

    if (encoding == SQLITE_UTF16LE) return (uint32_t)at[1] << 8 | at[0];
    if (encoding == SQLITE_UTF16BE) return (uint32_t)at[0] << 8 | at[1];
    memcpy(&unit, at, sizeof unit);
    return unit;
}

/* Owned: free. */
static char *to_8(const void *text, size_t count, int encoding, size_t *out_size)
{
    size_t size = 0;
    char *to;

    to = malloc(3 * count + 1);
    for (size_t i = 0; to && i < count; i++) {
        uint32_t c = unit_at(text, i, encoding);

        if (c - 0xd800 < 0x400 && i + 1 < count && unit_at(text, i + 1, encoding) - 0xdc00u < 0x400)
            c = 0x10000 + ((c - 0xd800) << 10) + (unit_at(text, ++i, encoding) - 0xdc00u);
        else if (c - 0xd800 < 0x800)
            c = REPLACEMENT;
        size += utf8_put((uint8_t *)to + size, c);
    }
    if (to) to[size] = '\0';
    *out_size = size;
    return to;
}

/* The same of a value: a mark at its start says the order of its bytes, and is no part of it. */
static char *value_to_8(const void *text, size_t count, int encoding, size_t *out_size)
{
    uint32_t first = count ? unit_at(text, 0, SQLITE_UTF16BE) : 0;

    if (first != 0xfeff && first != 0xfffe) return to_8(text, count, encoding, out_size);
    return to_8((const char *)text + 2, count - 1,
                first == 0xfeff ? SQLITE_UTF16BE : SQLITE_UTF16LE, out_size);
}

/* The same of one that ends with a NUL; NULL also if it is NULL. */
static char *word_to_8(const void *word)
{
    size_t size;

    return word ? to_8(word, count_units(word, SIZE_MAX), SQLITE_UTF16, &size) : NULL;
}

const void *shim_keep_16(struct shim_text *to, sdb_slice text, int encoding, size_t *out_bytes)
{
    size_t count = text.size ? to_16(text.data, text.size, NULL) : 0;
    uint16_t *units;

    if (to->capacity < 2 * count + 2) {
        char *larger = realloc(to->data, 4 * count + 4);

        if (!larger) return NULL;
        to->data = larger;
        to->capacity = 4 * count + 4;
    }
    units = (uint16_t *)(void *)to->data;
    if (count) (void)to_16(text.data, text.size, units);
    for (size_t i = 0; encoding != SQLITE_UTF16 && i < count; i++)
        units[i] = (uint16_t)unit_at(units, i, encoding); /* turns it if that is not the host's */
    units[count] = 0;
    *out_bytes = 2 * count;
    return units;
}

static const void *keep_16(struct shim_text *to, const char *text, size_t size, int encoding)
{
    return shim_keep_16(to, (sdb_slice){text, size}, encoding, &size);
}

/* ---- statements --------------------------------------------------------------------------- */

int sqlite3_prepare16_v3(sqlite3 *db, const void *text, int bytes, unsigned flags,
                         sqlite3_stmt **out, const void **tail)
{
    size_t size, most = bytes < 0 ? SIZE_MAX : (size_t)bytes / 2;
    char *own = db && text && out ? to_8(text, count_units(text, most), SQLITE_UTF16, &size) : NULL;
    const char *end = own;
    int code;

    if (!db || !text || !out) return SQLITE_MISUSE;
    if (!own) return shim_note(db, SDB_NOMEM);
    code = sqlite3_prepare_v3(db, own, -1, flags, out, &end);
    if (tail) *tail = (const uint16_t *)text + to_16(own, (size_t)(end - own), NULL);
    free(own);
    return code;
}

int sqlite3_prepare16(sqlite3 *db, const void *text, int bytes, sqlite3_stmt **out,
                      const void **tail)
{
    const int code = sqlite3_prepare16_v2(db, text, bytes, out, tail);

    if (code == SQLITE_OK && *out) (*out)->is_legacy = true;
    return code;
}

int sqlite3_prepare16_v2(sqlite3 *db, const void *text, int bytes, sqlite3_stmt **out,
                         const void **tail)
{
    return sqlite3_prepare16_v3(db, text, bytes, 0, out, tail);
}

int sqlite3_complete16(const void *text)
{
    char *own = word_to_8(text);
    int whole = own ? sqlite3_complete(own) : SQLITE_NOMEM;

    free(own);
    return whole;
}

sdb_status shim_bind_16(sdb_stmt *stmt, unsigned number, const void *text, size_t bytes,
                        int encoding)
{
    sdb_status status;
    size_t size;
    char *own;

    if (bytes > INT32_MAX) return sdb_stmt_bind_text(stmt, number, text, bytes); /* refused */
    own = value_to_8(text, bytes / 2, encoding, &size);
    status = own ? sdb_stmt_bind_text(stmt, number, own, size) : SDB_NOMEM;
    free(own);
    return status;
}

int sqlite3_bind_text16(sqlite3_stmt *stmt, int number, const void *text, int bytes,
                        sqlite3_free_fn done)
{
    return sqlite3_bind_text64(stmt, number, text, bytes_of(text, bytes), done, SQLITE_UTF16);
}

/* What is kept of a column in this form. */
enum wide { WIDE_TEXT, WIDE_NAME, WIDE_DECLARED, WIDE_TABLE, WIDE_DATABASE, WIDE_ORIGIN, WIDES };

static const void *keep_wide(sqlite3_stmt *stmt, int column, enum wide what, const char *text,
                             size_t size)
{
    unsigned count = stmt ? WIDES * sdb_stmt_columns(stmt->stmt) : 0, at;
    const void *wide;

    if (!text) return NULL;
    shim_lock(stmt->db);
    if (count > stmt->wide_count) {
        struct shim_text *wides = realloc(stmt->wides, count * sizeof *wides);

        if (wides) {
            memset(wides + stmt->wide_count, 0, (count - stmt->wide_count) * sizeof *wides);
            stmt->wides = wides;
            stmt->wide_count = count;
        }
    }
    at = WIDES * (unsigned)column + what;
    wide = at < stmt->wide_count ? keep_16(&stmt->wides[at], text, size, SQLITE_UTF16) : NULL;
    shim_unlock(stmt->db);
    return wide;
}

static const void *keep_word(sqlite3_stmt *stmt, int column, enum wide what, const char *word)
{
    return word ? keep_wide(stmt, column, what, word, strlen(word)) : NULL;
}

const void *sqlite3_column_text16(sqlite3_stmt *stmt, int column)
{
    const char *text = (const char *)sqlite3_column_text(stmt, column);

    return keep_wide(stmt, column, WIDE_TEXT, text, (size_t)sqlite3_column_bytes(stmt, column));
}

int sqlite3_column_bytes16(sqlite3_stmt *stmt, int column)
{
    const char *text = (const char *)sqlite3_column_text(stmt, column);

    return text ? 2 * (int)to_16(text, (size_t)sqlite3_column_bytes(stmt, column), NULL) : 0;
}

const void *sqlite3_column_name16(sqlite3_stmt *stmt, int column)
{
    return keep_word(stmt, column, WIDE_NAME, sqlite3_column_name(stmt, column));
}

const void *sqlite3_column_decltype16(sqlite3_stmt *stmt, int column)
{
    return keep_word(stmt, column, WIDE_DECLARED, sqlite3_column_decltype(stmt, column));
}

const void *sqlite3_column_table_name16(sqlite3_stmt *stmt, int column)
{
    return keep_word(stmt, column, WIDE_TABLE, sqlite3_column_table_name(stmt, column));
}

const void *sqlite3_column_database_name16(sqlite3_stmt *stmt, int column)
{
    return keep_word(stmt, column, WIDE_DATABASE, sqlite3_column_database_name(stmt, column));
}

const void *sqlite3_column_origin_name16(sqlite3_stmt *stmt, int column)
{
    return keep_word(stmt, column, WIDE_ORIGIN, sqlite3_column_origin_name(stmt, column));
}

/* ---- functions ---------------------------------------------------------------------------- */

static const void *value_16(sqlite3_value *value, int encoding)
{
    const char *text = (const char *)sqlite3_value_text(value);

    return text ? keep_16(&value->wide, text, shim_value_bytes(value).size, encoding) : NULL;
}

const void *sqlite3_value_text16(sqlite3_value *value)
{
    return value_16(value, SQLITE_UTF16);
}

const void *sqlite3_value_text16le(sqlite3_value *value)
{
    return value_16(value, SQLITE_UTF16LE);
}

const void *sqlite3_value_text16be(sqlite3_value *value)
{
    return value_16(value, SQLITE_UTF16BE);
}

int sqlite3_value_bytes16(sqlite3_value *value)
{
    sdb_slice text = shim_value_bytes(value);

    if (!text.size || sqlite3_value_type(value) == SQLITE_BLOB) return (int)text.size;
    return 2 * (int)to_16(text.data, text.size, NULL);
}

void shim_result_16(sqlite3_context *context, const void *text, size_t bytes, int encoding)
{
    size_t size;
    char *own = value_to_8(text, bytes / 2, encoding, &size);

    if (own)
        sqlite3_result_text64(context, own, size, free, SQLITE_UTF8);
    else
        sqlite3_result_error_nomem(context);
}

void sqlite3_result_text16(sqlite3_context *context, const void *text, int bytes,
                           sqlite3_free_fn done)
{
    sqlite3_result_text64(context, text, bytes_of(text, bytes), done, SQLITE_UTF16);
}

void sqlite3_result_text16le(sqlite3_context *context, const void *text, int bytes,
                             sqlite3_free_fn done)
{
    sqlite3_result_text64(context, text, bytes_of(text, bytes), done, SQLITE_UTF16LE);
}

void sqlite3_result_text16be(sqlite3_context *context, const void *text, int bytes,
                             sqlite3_free_fn done)
{
    sqlite3_result_text64(context, text, bytes_of(text, bytes), done, SQLITE_UTF16BE);
}

void sqlite3_result_error16(sqlite3_context *context, const void *text, int bytes)
{
    size_t size;
    char *own = to_8(text, text ? bytes_of(text, bytes) / 2 : 0, SQLITE_UTF16, &size);

    if (own)
        sqlite3_result_error(context, own, -1);
    else
        sqlite3_result_error_nomem(context);
    free(own);
}

int sqlite3_create_function16(sqlite3 *db, const void *name, int args, int flags, void *context,
                              sqlite3_call_fn each, sqlite3_call_fn step, sqlite3_outcome_fn finish)
{
    char *own = word_to_8(name);
    int code = db && name && !own
                   ? shim_note(db, SDB_NOMEM)
                   : sqlite3_create_function(db, own, args, flags, context, each, step, finish);

    free(own);
    return code;
}

int sqlite3_create_collation16(sqlite3 *db, const void *name, int encoding, void *context,
                               int (*compare)(void *, int, const void *, int, const void *))
{
    char *own = word_to_8(name);
    int code = db && name && !own ? shim_note(db, SDB_NOMEM)
                                  : sqlite3_create_collation(db, own, encoding, context, compare);

    free(own);
    return code;
}

/* ---- connections -------------------------------------------------------------------------- */

int sqlite3_open16(const void *name, sqlite3 **out)
{
    char *own = word_to_8(name);
    int code = name && !own ? SQLITE_NOMEM : sqlite3_open(own, out);

    free(own);
    return code;
}

const void *sqlite3_errmsg16(sqlite3 *db)
{
    const char *message = sqlite3_errmsg(db);
    static const uint16_t nothing[1];
    const void *wide = db ? keep_16(&db->wide_message, message, strlen(message), SQLITE_UTF16)
                          : NULL;

    return wide ? wide : nothing;
}
