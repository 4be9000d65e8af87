/* SPDX-License-Identifier: Apache-2.0 */
/* hrana_encode.c: the JSON of results. It has no newlines, because they separate cursor entries. */
#include "services/protocols/hrana/hrana_encode.h"

#include <sdb/connection.h>

#include "engine/base/status.h"
#include "engine/text/utf8.h"

const char *sdb__hrana_error_code(sdb_status status)
{
    switch (status) {
    case SDB_CONSTRAINT: return "SQLITE_CONSTRAINT";
    case SDB_BUSY:
    case SDB_CONFLICT: return "SQLITE_BUSY";
    case SDB_DENIED: return "SQLITE_AUTH";
    case SDB_READONLY: return "SQLITE_READONLY";
    case SDB_CANCELLED:
    case SDB_TIMEOUT: return "SQLITE_INTERRUPT";
    case SDB_NOMEM: return "SQLITE_NOMEM";
    case SDB_FULL: return "SQLITE_FULL";
    case SDB_IO: return "SQLITE_IOERR";
    case SDB_CORRUPT: return "SQLITE_CORRUPT";
    case SDB_IN_DOUBT: return "OUTCOME_UNKNOWN";
    default: return "SQLITE_ERROR";
    }
}

const char *sdb__hrana_call_error_code(sdb_status status)
{
    if (status == SDB_NOTFOUND) return "STREAM_EXPIRED";
    return status == SDB_INVALID ? "HRANA_PROTO_ERROR" : sdb__hrana_error_code(status);
}

const char *sdb__hrana_error_message(sdb_status status)
{
    return status == SDB_NOMEM ? "out of memory" : sdb_errmsg();
}

void sdb__hrana_write_error(struct text_writer *out, const char *code, const char *message)
{
    write_text(out, "{\"message\":");
    write_cstring(out, message);
    sdb__write_format(out, ",\"code\":\"%s\"}", code);
}

static void write_optional(struct text_writer *out, const char *text)
{
    if (text) write_cstring(out, text);
    else write_text(out, "null");
}

void sdb__hrana_write_columns(struct text_writer *out, const sdb_stmt *stmt)
{
    write_text(out, "\"cols\":[");
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const char *name = sdb_stmt_name(stmt, i), *type = sdb_stmt_sqlite_declared(stmt, i);

        write_text(out, i ? ",{\"name\":" : "{\"name\":");
        write_cstring(out, name ? name : "");
        write_text(out, ",\"decltype\":");
        write_optional(out, type && *type ? type : NULL);
        write_text(out, "}");
    }
    write_text(out, "]");
}

void sdb__hrana_write_parameters(struct text_writer *out, const sdb_stmt *stmt)
{
    write_text(out, "\"params\":[");
    for (unsigned i = 0; i < sdb_stmt_params(stmt); i++) {
        write_text(out, i ? ",{\"name\":" : "{\"name\":");
        write_optional(out, sdb_stmt_param_name(stmt, i + 1));
        write_text(out, "}");
    }
    write_text(out, "]");
}

/* libSQL's server sends no padding, so clients need not accept it. */
static void write_unpadded_base64(struct text_writer *out, sdb_slice bytes)
{
    const size_t padding = (3 - bytes.size % 3) % 3;

    sdb__write_base64(out, bytes.data, bytes.size);
    if (out->failed) return;
    out->buffer.size -= padding + 1;
    write_text(out, "\"");
}

static sdb_status write_typed_value(struct text_writer *out, sdb_stmt *stmt, unsigned column,
                                    size_t max_size)
{
    const sdb_type type = sdb_stmt_type(stmt, column);
    const sdb_slice bytes = type >= SDB_TEXT ? sdb_stmt_text(stmt, column) : (sdb_slice){NULL, 0};

    if (out->buffer.size + bytes.size > max_size) return SDB_LIMIT;
    switch (type) {
    case SDB_NULL: write_text(out, "{\"type\":\"null\""); break;
    case SDB_INTEGER:
        write_text(out, "{\"type\":\"integer\",\"value\":\"");
        sdb__write_int(out, sdb_stmt_int(stmt, column));
        write_text(out, "\"");
        break;
    case SDB_REAL:
        write_text(out, "{\"type\":\"float\",\"value\":");
        sdb__write_real(out, sdb_stmt_real(stmt, column));
        break;
    case SDB_TEXT:
        if (!utf8_is_valid(bytes.data, bytes.size))
            return FAIL(SDB_INVALID, "column %u has text that is not UTF-8; cast it to BLOB",
                        column + 1);
        write_text(out, "{\"type\":\"text\",\"value\":");
        sdb__write_string(out, bytes.data, bytes.size);
        break;
    case SDB_BLOB:
        write_text(out, "{\"type\":\"blob\",\"base64\":");
        write_unpadded_base64(out, bytes);
        break;
    }
    write_text(out, "}");
    return SDB_OK;
}

sdb_status sdb__hrana_write_row(struct text_writer *out, sdb_stmt *stmt, size_t max_size)
{
    write_text(out, "[");
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        if (i) write_text(out, ",");
        TRY(write_typed_value(out, stmt, i, max_size));
    }
    write_text(out, "]");
    if (out->failed) return SDB_NOMEM;
    return out->buffer.size > max_size ? SDB_LIMIT : SDB_OK;
}
