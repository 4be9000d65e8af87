/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compat_list.c: prints the logical contents of a database or a filter, one fact a line.
 *
 * Every release's archive holds listings in this format, so the format must not change. A line
 * begins with its scope ("main" or "snapshot/NAME") and its kind. The listing shows nothing that a
 * format migration may alter: no page counts, and no raw entries of the "sql/" keyspaces.
 */
#include "tests/compat/compat.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sdb/filter.h>
#include <sdb/sql.h>
#include <sdb/tuple.h>

enum { SHOWN_BYTES = 24 };

/* Prints up to SHOWN_BYTES bytes. Longer strings also get their size and FNV-1a hash. */
static void print_bytes(FILE *out, sdb_slice slice)
{
    const unsigned char *bytes = slice.data;
    uint32_t hash = 2166136261u;

    (void)fputs(" \"", out);
    for (size_t i = 0; i < slice.size && i < SHOWN_BYTES; i++) {
        int is_plain = bytes[i] >= ' ' && bytes[i] <= '~' && bytes[i] != '\\' && bytes[i] != '"';

        (void)fprintf(out, is_plain ? "%c" : "\\x%02x", bytes[i]);
    }
    (void)fputc('"', out);
    if (slice.size <= SHOWN_BYTES) return;
    for (size_t i = 0; i < slice.size; i++) hash = (hash ^ bytes[i]) * 16777619u;
    (void)fprintf(out, "...%zu:%08" PRIx32, slice.size, hash);
}

static void print_row(FILE *out, sdb_stmt *stmt)
{
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        sdb_type type = sdb_stmt_type(stmt, i);

        if (type == SDB_NULL) (void)fputs(" NULL", out);
        else if (type == SDB_INTEGER) (void)fprintf(out, " %" PRId64, sdb_stmt_int(stmt, i));
        else if (type == SDB_REAL) (void)fprintf(out, " real %.17g", sdb_stmt_real(stmt, i));
        else {
            if (type == SDB_BLOB) (void)fputs(" blob", out);
            print_bytes(out, sdb_stmt_text(stmt, i));
        }
    }
    (void)fputc('\n', out);
}

void compat_run_sql(sdb_db *db, const char *path, const char *scope, FILE *out)
{
    size_t size = 0, used = 0;
    char *text = compat_read_file(path, &size);
    sdb_sql *sql = NULL;
    unsigned number = 1;

    MUST(sdb_sql_open(db, NULL, &sql));
    for (size_t at = 0; at < size; at += used, number++) {
        sdb_stmt *stmt = NULL;
        sdb_status status;

        compat_must(sdb_stmt_prepare(sql, text + at, size - at, &stmt, &used), path);
        if (!stmt) break;
        while ((status = sdb_stmt_step(stmt)) == SDB_OK) {
            if (!out) continue;
            (void)fprintf(out, "%s sql %u", scope, number);
            print_row(out, stmt);
        }
        if (status == SDB_CONSTRAINT && out)
            (void)fprintf(out, "%s sql %u violates a constraint\n", scope, number);
        else if (status != SDB_END) compat_must(status, path);
        sdb_stmt_free(stmt);
    }
    sdb_sql_close(sql);
    free(text);
}

/* A point lookup uses the filters of an LSM keyspace, which a scan does not read. */
static void check_lookup(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, sdb_slice value)
{
    sdb_slice found = {NULL, 0};

    MUST(sdb_get(txn, keyspace, key, &found));
    if (found.size != value.size || (value.size && memcmp(found.data, value.data, value.size) != 0))
        compat_fail(sdb_keyspace_name(keyspace), "a lookup and a scan return different values");
}

/* Prints the fields of a key, which must encode to the same bytes. change() adds a plain key. */
static void print_tuple(FILE *out, sdb_slice key)
{
    sdb_tuple_field fields[TUPLE_FIELDS];
    char strings[TUPLE_BYTES], encoded[TUPLE_BYTES];
    size_t count = 0, size = 0;

    if (key.size > TUPLE_BYTES) compat_fail(TUPLE_KEYSPACE, "a key is too long");
    if (sdb_tuple_decode(key, strings, fields, TUPLE_FIELDS, &count) != SDB_OK) {
        (void)fputs(" no tuple", out);
        return;
    }
    for (const sdb_tuple_field *field = fields; field < fields + count; field++) {
        (void)fprintf(out, " %s type=%d", field->descending ? "desc" : "asc", (int)field->type);
        if (field->type == SDB_TUPLE_INTEGER) (void)fprintf(out, " %" PRId64, field->integer);
        else if (field->type == SDB_TUPLE_REAL) (void)fprintf(out, " %.17g", field->real);
        else if (field->type != SDB_TUPLE_NULL) print_bytes(out, field->bytes);
    }
    MUST(sdb_tuple_encode(fields, count, encoded, sizeof encoded, &size));
    if (size != key.size || memcmp(encoded, key.data, size) != 0)
        compat_fail(TUPLE_KEYSPACE, "a key now has another encoding");
}

static void list_keyspace(sdb_db *db, const char *scope, const char *name, FILE *out)
{
    sdb_keyspace *keyspace = compat_keyspace(db, name);
    sdb_keyspace_stats stats = {.size = sizeof stats};
    sdb_txn *txn = NULL;
    sdb_cursor *cursor = NULL;
    sdb_slice key, value;
    sdb_status status;
    uint64_t ttl_ms = 0, expiry_ms = 0;

    MUST(sdb_keyspace_ttl(keyspace, &ttl_ms));
    MUST(sdb_keyspace_stat(keyspace, &stats));
    (void)fprintf(out, "%s keyspace %s ttl=%" PRIu64 "\n", scope, name, ttl_ms);
    (void)fprintf(out, "%s storage %s engine=%d compression=%d level=%u dictionary=%" PRIu64 "\n",
                  scope, name, (int)stats.engine, (int)stats.compression, stats.level,
                  stats.dictionary_bytes);
    MUST(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    MUST(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, &value)) != SDB_END) {
        MUST(status);
        (void)fprintf(out, "%s entry %s", scope, name);
        print_bytes(out, key);
        print_bytes(out, value);
        if (strcmp(name, TUPLE_KEYSPACE) == 0) print_tuple(out, key);
        check_lookup(txn, keyspace, key, value);
        MUST(sdb_expiry_get(txn, keyspace, key, &expiry_ms));
        (void)fprintf(out, " expiry=%" PRIu64 "\n", expiry_ms);
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

static void list_scope(sdb_db *db, const char *scope, FILE *out)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1], previous[sizeof name];
    sdb_status status;

    for (const char *after = NULL; (status = sdb_keyspace_next(db, after, name)) != SDB_END;
         after = memcpy(previous, name, sizeof name)) {
        MUST(status);
        if (strncmp(name, "sql/", 4) != 0) list_keyspace(db, scope, name, out);
    }
    compat_run_sql(db, "queries.sql", scope, out);
}

void compat_list(sdb_db *db, FILE *out)
{
    sdb_snapshot_info info = {.size = sizeof info};
    char previous[sizeof info.name], scope[sizeof "snapshot/" + sizeof info.name];
    sdb_status status;

    list_scope(db, "main", out);
    for (const char *after = NULL; (status = sdb_snapshot_next(db, after, &info)) != SDB_END;
         after = memcpy(previous, info.name, sizeof previous)) {
        sdb_db *snapshot = NULL;

        MUST(status);
        (void)snprintf(scope, sizeof scope, "snapshot/%s", info.name);
        (void)fprintf(out, "%s created commit=%" PRIu64 " time=%" PRIu64 "\n", scope, info.commit,
                      info.made_ms);
        MUST(sdb_snapshot_open(db, info.name, &snapshot));
        list_scope(snapshot, scope, out);
        MUST(sdb_close(snapshot));
    }
}

void compat_list_filter(const char *path, FILE *out)
{
    size_t size = 0;
    char *bytes = compat_read_file(path, &size), key[32];
    sdb_filter *filter = NULL;
    sdb_status status;

    MUST(sdb_filter_load(NULL, (sdb_slice){bytes, size}, &filter));
    (void)fprintf(out, "count %" PRIu64 "\n", sdb_filter_count(filter));
    /* Keys from FILTER_KEYS on were never added: those that appear are the false positives. */
    for (int i = 0; i < 10 * FILTER_KEYS; i++) {
        (void)snprintf(key, sizeof key, "key%d", i);
        if (sdb_filter_has(filter, compat_text(key))) (void)fprintf(out, "has %s\n", key);
        else if (i < FILTER_KEYS) compat_fail(path, "a key that was added is missing");
    }
    status = sdb_filter_add(filter, compat_text("later"));
    (void)fprintf(out, "add status=%d has=%d\n", (int)status,
                  sdb_filter_has(filter, compat_text("later")));
    sdb_filter_free(filter);
    free(bytes);
}
