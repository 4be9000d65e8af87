/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_time_functions.c: any two texts, separated by a line feed, as a time or an interval and as
 * a format, a unit or the name of a zone.
 */
#include <stdlib.h>
#include <string.h>
#include <sdb/sdb.h>
#include <sdb/sql.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A query may refuse its input. A result must read back unchanged. */
#define READS_BACK(x, type) "SELECT x IS TRY_CAST(x || '' AS " type ") FROM (SELECT " x " x)"

static const char *const queries[] = {
    READS_BACK("?1::INTERVAL", "INTERVAL"),
    READS_BACK("?1::TIME", "TIME"),
    READS_BACK("?1::TIMESTAMPTZ", "TIMESTAMPTZ"),
    READS_BACK("?1::TIMESTAMP + ?2::INTERVAL", "TIMESTAMP"),
    READS_BACK("strptime(?1, ?2)", "TIMESTAMP"),
    READS_BACK("strftime(?1::TIMESTAMP, ?2) || ''", "TEXT"),
    READS_BACK("date_trunc(?2, ?1::TIMESTAMP)", "TIMESTAMP"),
    READS_BACK("timezone(?2, ?1::TIMESTAMP)", "TIMESTAMPTZ"),
    READS_BACK("timezone(?2, ?1::TIMESTAMPTZ)", "TIMESTAMP")};

static void check_query(sdb_sql *sql, const char *query, const sdb_slice texts[2])
{
    sdb_stmt *stmt;

    if (sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL) != SDB_OK) abort();
    for (unsigned i = 0; i < 2 && i < sdb_stmt_params(stmt); i++)
        if (sdb_stmt_bind_text(stmt, i + 1, texts[i].data, texts[i].size) != SDB_OK) abort();
    if (sdb_stmt_step(stmt) == SDB_OK && sdb_stmt_int(stmt, 0) != 1) abort();
    sdb_stmt_free(stmt);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *split = size ? memchr(data, '\n', size) : NULL;
    sdb_slice texts[2];
    sdb_sql *sql;
    sdb_db *db;

    if (!split) return 0;
    texts[0] = (sdb_slice){data, (size_t)(split - data)};
    texts[1] = (sdb_slice){split + 1, size - texts[0].size - 1};
    if (sdb_open(":memory:", NULL, &db) != SDB_OK || sdb_sql_open(db, NULL, &sql) != SDB_OK)
        abort();
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
        check_query(sql, queries[i], texts);
    sdb_sql_close(sql);
    if (sdb_close(db) != SDB_OK) abort();
    return 0;
}
