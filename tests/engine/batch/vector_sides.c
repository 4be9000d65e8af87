/* SPDX-License-Identifier: Apache-2.0 */
/* vector_sides.c: rows are compared by their digests. */
#include "tests/engine/batch/vector_sides.h"

#include <stdarg.h>

#include "engine/base/bytes.h"

enum { SMALL_BUDGET = 1200 << 10 };

static struct kv_folder folder;
sdb_db *dbs[2];
sdb_sql *sides[2], *small;
uint64_t seed;
struct random_query query;

static sdb_sql *open_connection(sdb_db *db, uint64_t memory_bytes)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_sql *sql;

    options.morsel_rows = db == dbs[TYPED] ? 64 : 0;
    options.memory_bytes = memory_bytes;
    OK(sdb_sql_open(db, &options, &sql));
    return sql;
}

void open_sides(void)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.scan_threads = 3;
    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, "columns.sdb"), &options, &dbs[TYPED]));
    OK(sdb_open(":memory:", NULL, &dbs[ROWS_ONLY]));
    for (int i = 0; i < 2; i++) sides[i] = open_connection(dbs[i], 0);
    small = open_connection(dbs[TYPED], SMALL_BUDGET);
}

void close_sides(void)
{
    sdb_sql_close(small);
    for (int i = 0; i < 2; i++) {
        sdb_sql_close(sides[i]);
        OK(sdb_close(dbs[i]));
    }
    kv_folder_remove(&folder);
}

void run_on_both(const char *text)
{
    for (int i = 0; i < 2; i++) MUST(sdb_sql_exec(sides[i], text, NULL, NULL));
}

void create_table(const char *definition, bool is_strict)
{
    for (int i = 0; i < 2; i++) {
        char text[400];

        (void)snprintf(text, sizeof text, "CREATE TABLE %s %s%s%s", definition,
                       is_strict ? "STRICT" : "", is_strict && i == TYPED ? ", " : "",
                       i == TYPED ? "ENGINE = COLUMN" : "");
        MUST(sdb_sql_exec(sides[i], text, NULL, NULL));
    }
}

/* ---- comparing ---------------------------------------------------------------------------- */

struct digests {
    uint64_t *rows;
    size_t count, capacity;
    bool ignores_zero_sign;
};

static int digest_row(void *context, sdb_stmt *stmt)
{
    struct digests *d = context;
    uint64_t digest = 0;

    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const sdb_type type = sdb_stmt_type(stmt, i);
        /* Sums may differ in their last bit. The factor moves round numbers away from ties. */
        float real = type == SDB_REAL ? (float)(sdb_stmt_real(stmt, i) * (1 + 3.7e-13)) : 0;
        const sdb_slice bytes =
            type == SDB_REAL ? (sdb_slice){&real, sizeof real} : sdb_stmt_text(stmt, i);

        if (d->ignores_zero_sign && real == 0) real = 0;
        digest = sdb__digest(bytes.size ? bytes.data : "", bytes.size, digest + (uint64_t)type);
    }
    if (sdb__mem_reserve(&sdb__mem_default, (void *)&d->rows, &d->capacity, d->count + 1,
                         sizeof digest) != SDB_OK)
        return 1;
    d->rows[d->count++] = digest;
    return 0;
}

bool agrees(sdb_sql *typed, const char *text)
{
    /* 0.0 and -0.0 are equal, so either is right at a rank that they share. */
    const struct digests none = {.ignores_zero_sign = strstr(text, "quantile_disc(") != NULL};
    struct digests got[2] = {none, none};
    bool overflows = false;
    size_t same = 0;

    for (int i = 0; i < 2; i++) {
        const sdb_status status =
            sdb_sql_exec(i ? sides[ROWS_ONLY] : typed, text, digest_row, &got[i]);

        if (status == SDB_LIMIT && strstr(sdb_errmsg(), "integer overflow"))
            overflows = true;
        else if (status != SDB_OK)
            ck_abort_msg("%s: %s: %s", i ? "rows" : "typed", sdb_errmsg(), text);
    }
    while (same < got[0].count && same < got[1].count && got[0].rows[same] == got[1].rows[same])
        same++;
    ck_assert_msg(overflows || (same == got[0].count && same == got[1].count),
                  "row %zu of %zu and %zu differs: %s", same, got[0].count, got[1].count, text);
    for (int i = 0; i < 2; i++) sdb__mem_free(&sdb__mem_default, got[i].rows);
    return !overflows;
}

const char *plan_of(sdb_sql *sql, const char *how, const char *text)
{
    static char explain[QUERY_SIZE_MAX + 32];

    (void)snprintf(explain, sizeof explain, "EXPLAIN %s %s", how, text);
    return sql_rows(sql, explain);
}

void check_error(const char *text)
{
    const sdb_status expected = sdb_sql_exec(sides[ROWS_ONLY], text, NULL, NULL);
    char message[200];

    (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    ck_assert_int_lt(expected, SDB_OK);
    ck_assert_int_eq(sdb_sql_exec(sides[TYPED], text, NULL, NULL), expected);
    ck_assert_str_eq(sdb_errmsg(), message);
}

/* ---- queries and tables ------------------------------------------------------------------- */

void put(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    query.size +=
        (size_t)vsnprintf(query.text + query.size, sizeof query.text - query.size, format, args);
    va_end(args);
    if (query.size >= sizeof query.text) ck_abort_msg("the query is too long");
}

void insert_flavor(unsigned first, unsigned count, unsigned flavor)
{
    run_on_both("BEGIN");
    for (unsigned row = first; row < first + count; row += 20) {
        query.size = 0;
        put("INSERT INTO t VALUES ");
        for (unsigned i = 0; i < 20; i++) {
            if (i) put(",");
            random_row(&query, &seed, row + i, flavor);
        }
        run_on_both(query.text);
    }
    run_on_both("COMMIT");
}

void fill_log(unsigned rows)
{
    create_table("log(id INTEGER, at TIMESTAMP, day DATE, who INTEGER, path TEXT, cost REAL, "
                 "price DECIMAL(18, 2))", true);
    for (unsigned part = 0; part < 4; part++) {
        query.size = 0;
        put("WITH RECURSIVE n(i) AS (SELECT %u UNION ALL SELECT i + 1 FROM n WHERE i + 1 < %u) "
            "INSERT INTO log SELECT i, datetime(1700000000 + i / 2 * 61, 'unixepoch'), "
            "date(1700000000 + i * 7919 %% 400 * 86400, 'unixepoch'), i * 7919 %% 211, "
            "'/a/long/common/prefix/' || (i * 104729 %% 5003) || substr('xxxxxxxxx', 1, i %% 9), "
            "iif(i %% 97, (i * 15485863 %% 100003 - 30000) / 100.0, NULL), "
            "iif(i %% 10, printf('%%d.%%02d', i * 31 %% 500, i %% 100), NULL) FROM n",
            rows / 4 * part, rows / 4 * (part + 1));
        run_on_both(query.text);
    }
}
