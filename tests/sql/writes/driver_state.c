/* SPDX-License-Identifier: Apache-2.0 */
/* driver_state.c: prints values, the schema, and the rows of all tables. */
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "tests/sql/writes/write_driver.h"

enum { TABLES_MAX = 100, QUERY_MAX = 200, SHOWN_BYTES_MAX = 1000 };

/* The tables of the schema that was listed last. */
static struct {
    char prefix[QUERY_MAX], query[QUERY_MAX];
} tables[TABLES_MAX];
static int table_count;

/* Every step prints every row, so this avoids the cost of printf. */
static void put_text(const char *text)
{
    while (*text) putchar_unlocked(*text++);
}

void print_bytes(const unsigned char *bytes, int size, bool is_text)
{
    put_text(is_text ? " '" : " x'");
    if (size > SHOWN_BYTES_MAX) {
        printf("%d bytes: %llx'", size, (unsigned long long)XXH3_64bits(bytes, (size_t)size));
        return;
    }
    for (int i = 0; i < size; i++) {
        if (is_text && bytes[i] >= ' ')
            putchar_unlocked(bytes[i]);
        else
            printf(is_text ? "\\x%02x" : "%02x", bytes[i]);
    }
    putchar_unlocked('\'');
}

void print_value(sqlite3_value *value)
{
    int type = value ? sqlite3_value_type(value) : 0;

    if (type == SQLITE_INTEGER) {
        printf(" %lld", (long long)sqlite3_value_int64(value));
    } else if (type == SQLITE_FLOAT) {
        printf(" %.17gr", sqlite3_value_double(value));
    } else if (type == SQLITE_TEXT || type == SQLITE_BLOB) {
        const unsigned char *bytes = sqlite3_value_blob(value);

        print_bytes(bytes, sqlite3_value_bytes(value), type == SQLITE_TEXT);
    } else {
        put_text(value ? " NULL" : " -");
    }
}

static void print_row(sqlite3_stmt *stmt, const char *prefix)
{
    const int count = sqlite3_column_count(stmt);

    put_text(prefix);
    for (int i = 0; i < count; i++) print_value(sqlite3_column_value(stmt, i));
    putchar_unlocked('\n');
}

int print_rows(sqlite3_stmt *stmt, const char *prefix)
{
    int status;

    while ((status = sqlite3_step(stmt)) == SQLITE_ROW) print_row(stmt, prefix);
    sqlite3_reset(stmt);
    return status;
}

/* Virtual tables are named f1, f2, ... and b1, b2, ..., and no other table starts like that. */
bool is_shadow_table(const char *name)
{
    return sqlite3_strglob("[fb][0-9]*_*", name) == 0;
}

static void add_table(const char *schema, const char *name, const char *definition)
{
    bool is_sequence = strcmp(name, "sqlite_sequence") == 0;
    bool shows_rowid = !is_sequence && !strstr(definition, "WITHOUT ROWID");

    if (table_count == TABLES_MAX) driver_fail("more than 100 tables", name);
    sqlite3_snprintf(QUERY_MAX, tables[table_count].prefix, "%s\t%s.%s",
                     is_sequence ? name : "rows", schema, name);
    sqlite3_snprintf(QUERY_MAX, tables[table_count].query, "SELECT %s* FROM %s.%s NOT INDEXED",
                     shows_rowid ? "rowid, " : "", schema, name);
    table_count++;
}

static void list_schema(struct connection *c, const char *schema)
{
    char query[QUERY_MAX], prefix[QUERY_MAX];
    sqlite3_stmt *stmt;
    int status = SQLITE_ERROR;

    sqlite3_snprintf(QUERY_MAX, prefix, "schema\t%s", schema);
    sqlite3_snprintf(QUERY_MAX, query, "SELECT type, name, tbl_name, sql FROM %s.sqlite_master",
                     schema);
    stmt = driver_prepare(c, query);
    while (stmt && (status = sqlite3_step(stmt)) == SQLITE_ROW) {
        const char *name = (const char *)sqlite3_column_text(stmt, 1);
        const char *table = (const char *)sqlite3_column_text(stmt, 2);

        if (is_shadow_table(table) || sqlite3_strglob("sqlite_stat*", name) == 0) continue;
        if (strcmp((const char *)sqlite3_column_text(stmt, 0), "table") == 0)
            add_table(schema, name, (const char *)sqlite3_column_text(stmt, 3));
        print_row(stmt, prefix);
    }
    if (status != SQLITE_DONE) printf("%s failed: %s\n", prefix, sqlite3_errmsg(c->db));
    sqlite3_reset(stmt);
}

void print_state(struct connection *c, bool reads_schema)
{
    if (reads_schema) {
        table_count = 0;
        list_schema(c, "main");
        list_schema(c, "temp");
        if (sqlite3_db_readonly(c->db, "aux") >= 0) list_schema(c, "aux");
    }
    for (int i = 0; i < table_count; i++) {
        sqlite3_stmt *stmt = driver_prepare(c, tables[i].query);

        if (!stmt || print_rows(stmt, tables[i].prefix) != SQLITE_DONE)
            printf("%s failed: %s\n", tables[i].prefix, sqlite3_errmsg(c->db));
    }
}
