/* SPDX-License-Identifier: Apache-2.0 */
#include "services/web/links/link_store.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/url.h"

enum { SCHEMA_VERSION = 1, BASE = 62, SLOT_RENEW_SECONDS = 3600 };

static const char digits[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/* Ids are never reused, so clicks that are still in memory cannot reach a later link. */
static const char schema[] =
    "CREATE TABLE short_link_state(version INTEGER NOT NULL, last_code INTEGER NOT NULL) STRICT;"
    "CREATE TABLE short_links(id INTEGER PRIMARY KEY AUTOINCREMENT, code TEXT NOT NULL UNIQUE,"
    " url TEXT NOT NULL CHECK (url LIKE 'http://%' OR url LIKE 'https://%'),"
    " status INTEGER NOT NULL DEFAULT 302 CHECK (status IN (301, 302)),"
    " created_ms INTEGER NOT NULL DEFAULT (unixepoch() * 1000), expires_ms INTEGER,"
    " clicks INTEGER NOT NULL DEFAULT 0) STRICT;"
    "CREATE TABLE short_link_clicks(time TIMESTAMP, link TEXT, referrer TEXT, clicks INTEGER)"
    " ENGINE = SERIES(duplicates = sum, retention = '400d');"
    "CREATE TABLE short_link_referrers(link INTEGER, referrer TEXT, seen INTEGER,"
    " PRIMARY KEY (link, referrer)) STRICT, WITHOUT ROWID;"
    "CREATE TABLE short_link_batches(sender INTEGER PRIMARY KEY, sequence INTEGER, seen INTEGER)"
    " STRICT";

static const char countries_schema[] =
    "CREATE TABLE short_link_countries(time TIMESTAMP, link TEXT, country TEXT, clicks INTEGER)"
    " ENGINE = SERIES(duplicates = sum, retention = '400d')";

static sdb_status bind_params(sdb_stmt *stmt, const struct link_param *param)
{
    for (unsigned number = 1; param && param->type != SDB_NULL; param++, number++) {
        if (param->type == SDB_INTEGER) TRY(sdb_stmt_bind_int(stmt, number, param->number));
        if (param->text) TRY(sdb_stmt_bind_text(stmt, number, param->text, strlen(param->text)));
    }
    return SDB_OK;
}

static sdb_status run_statement(sdb_stmt *stmt, const struct link_param *params,
                                link_row_fn *on_row, void *context)
{
    sdb_status status = bind_params(stmt, params);
    bool has_rows = false;

    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        has_rows = true;
        if (on_row) status = on_row(context, stmt);
    }
    if (status != SDB_END) return status;
    return on_row && !has_rows ? SDB_NOTFOUND : SDB_OK;
}

sdb_status sdb__link_sql(sdb_sql *sql, const char *text, const struct link_param *params,
                         link_row_fn *on_row, void *context)
{
    sdb_stmt *stmt;
    sdb_status status;

    TRY(sdb_stmt_prepare_sqlite(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    status = run_statement(stmt, params, on_row, context);
    sdb_stmt_free(stmt);
    return status;
}

static sdb_status execute(sdb_sql *sql, const char *text, const struct link_param *params)
{
    return sdb__link_sql(sql, text, params, NULL, NULL);
}

sdb_status sdb__link_read_int(void *context, sdb_stmt *row)
{
    *(int64_t *)context = sdb_stmt_int(row, 0);
    return SDB_OK;
}

sdb_status sdb__link_schema_check(sdb_sql *sql)
{
    static const char query[] = "SELECT version FROM short_link_state";
    int64_t version = 0;

    /* The catalog is scanned only to tell a missing table from other failures. */
    if (sdb__link_sql(sql, query, NULL, sdb__link_read_int, &version) != SDB_OK) {
        TRY(sdb__link_sql(sql, "SELECT 0 FROM sqlite_schema WHERE name = 'short_link_state'", NULL,
                          sdb__link_read_int, &version));
        TRY(sdb__link_sql(sql, query, NULL, sdb__link_read_int, &version));
    }
    if (version == SCHEMA_VERSION) return SDB_OK;
    return FAIL(SDB_INVALID, "the short link tables have version %" PRId64 ", but this server "
                "reads version %d", version, SCHEMA_VERSION);
}

sdb_status sdb__link_schema_ensure(sdb_sql *sql)
{
    const sdb_status status = sdb__link_schema_check(sql);

    if (status != SDB_NOTFOUND) return status;
    TRY(sdb_sql_exec_sqlite(sql, schema, NULL, NULL));
    return execute(sql, "INSERT INTO short_link_state VALUES (?, 0)",
                   PARAMS(PARAM_INT(SCHEMA_VERSION)));
}

sdb_status sdb__link_look_up(sdb_sql *sql, sdb_stmt **stmt, const char *code, link_row_fn *on_row,
                             void *context)
{
    static const char query[] = "SELECT id, url, status, expires_ms FROM short_links "
                                "WHERE code = ? AND (SELECT version FROM short_link_state) = ?";
    sdb_status status = *stmt ? SDB_OK : sdb_stmt_prepare_sqlite(sql, query, SDB_SQL_WHOLE, stmt,
                                                                 NULL);

    if (status == SDB_OK) {
        status = run_statement(*stmt, PARAMS(PARAM_TEXT(code), PARAM_INT(SCHEMA_VERSION)), on_row,
                               context);
        sdb_stmt_reset(*stmt);
    }
    if (status != SDB_OK) TRY(sdb__link_schema_check(sql));
    return status;
}

bool sdb__link_code_is_valid(sdb_slice code)
{
    const char *text = code.data;

    for (size_t i = 0; i < code.size; i++)
        if (!ascii_is_alnum(text[i]) && text[i] != '-' && text[i] != '_') return false;
    return code.size > 0 && code.size <= LINK_CODE_MAX;
}

sdb_status sdb__link_parse_target(sdb_slice text, struct web_url *out_url)
{
    TRY(sdb__web_url_parse(text.data, text.size, NULL, out_url));
    /* In https://bank.example@other.example, the first name only disguises the second. */
    if (out_url->has_credentials)
        return FAIL(SDB_INVALID, "the URL must not contain a user name or password");
    return SDB_OK;
}

void sdb__link_random_code(size_t length, char out_code[LINK_CODE_MAX + 1])
{
    uint32_t random[LINK_CODE_MAX];

    sdb__random_fill(random, length * sizeof *random);
    for (size_t i = 0; i < length; i++) out_code[i] = digits[random[i] % BASE];
    out_code[length] = '\0';
}

sdb_status sdb__link_sequential_code(sdb_sql *sql, char out_code[LINK_CODE_MAX + 1])
{
    int64_t number = 0;
    size_t length = 1;

    TRY(sdb__link_sql(sql, "UPDATE short_link_state SET last_code = last_code + 1 "
                      "RETURNING last_code", NULL, sdb__link_read_int, &number));
    for (uint64_t rest = (uint64_t)number; rest >= BASE; rest /= BASE) length++;
    out_code[length] = '\0';
    for (uint64_t rest = (uint64_t)number; length--; rest /= BASE)
        out_code[length] = digits[rest % BASE];
    return SDB_OK;
}

sdb_status sdb__link_find_countries(sdb_sql *sql)
{
    return sdb__link_sql(sql, "SELECT 0 FROM sqlite_schema WHERE name = 'short_link_countries'",
                         NULL, sdb__link_read_int, &(int64_t){0});
}

sdb_status sdb__link_delete(sdb_sql *sql, int64_t id)
{
    const struct link_param *link = PARAMS(PARAM_INT(id));
    const sdb_status status = sdb__link_find_countries(sql);

    if (status != SDB_NOTFOUND) {
        TRY(status);
        TRY(execute(sql, "DELETE FROM short_link_countries WHERE link = CAST(? AS TEXT)", link));
    }
    TRY(execute(sql, "DELETE FROM short_link_clicks WHERE link = CAST(? AS TEXT)", link));
    TRY(execute(sql, "DELETE FROM short_link_referrers WHERE link = ?", link));
    return execute(sql, "DELETE FROM short_links WHERE id = ?", link);
}

/* ---- clicks ------------------------------------------------------------------------------- */

enum row_step {
    ADD_TOTAL, ADD_SAMPLE, ADD_COUNTRY, SLOT_AGE, COUNT_SLOTS, FREE_SLOTS, TAKE_SLOT, ROW_STEPS
};

static const char *const row_statements[ROW_STEPS] = {
    [ADD_TOTAL] = "UPDATE short_links SET clicks = clicks + ? WHERE id = ?",
    [ADD_SAMPLE] = "INSERT INTO short_link_clicks(time, link, referrer, clicks) "
                   "VALUES (datetime(?, 'unixepoch'), CAST(? AS TEXT), ?, ?)",
    [ADD_COUNTRY] = "INSERT INTO short_link_countries(time, link, country, clicks) "
                    "VALUES (datetime(?, 'unixepoch'), CAST(? AS TEXT), ?, ?)",
    [SLOT_AGE] = "SELECT unixepoch() - seen FROM short_link_referrers "
                 "WHERE link = ? AND referrer = ?",
    [COUNT_SLOTS] = "SELECT count(*) FROM short_link_referrers WHERE link = ?",
    [FREE_SLOTS] = "DELETE FROM short_link_referrers "
                   "WHERE link = ? AND seen < (SELECT unixepoch('now', '-30 days'))",
    [TAKE_SLOT] = "REPLACE INTO short_link_referrers VALUES (?, ?, unixepoch())"};

/* Planning costs more than running these statements, so a batch prepares each one once. */
struct batch_writer {
    sdb_sql *sql;
    sdb_stmt *statements[ROW_STEPS];
};

/* `out_number` receives the result of a query, and is NULL for a change. */
static sdb_status run_step(struct batch_writer *writer, enum row_step step,
                           const struct link_param *params, int64_t *out_number)
{
    sdb_stmt **stmt = &writer->statements[step];

    if (!*stmt) TRY(sdb_stmt_prepare_sqlite(writer->sql, row_statements[step], SDB_SQL_WHOLE, stmt,
                                            NULL));
    return run_statement(*stmt, params, out_number ? sdb__link_read_int : NULL, out_number);
}

/*
 * Visitors choose the referrer, and each one is a series. A link therefore has a fixed number of
 * slots, which can be reused after 30 days without a click. Without a slot, *referrer is replaced.
 */
static sdb_status limit_referrer(struct batch_writer *writer, int64_t link, const char **referrer)
{
    const struct link_param *key = PARAMS(PARAM_INT(link), PARAM_TEXT(*referrer));
    int64_t age = 0, used = 0;
    sdb_status status;

    if (strcmp(*referrer, REFERRER_DIRECT) == 0 || strcmp(*referrer, REFERRER_OTHER) == 0)
        return SDB_OK;
    status = run_step(writer, SLOT_AGE, key, &age);
    if (status == SDB_OK && age > SLOT_RENEW_SECONDS) return run_step(writer, TAKE_SLOT, key, NULL);
    if (status != SDB_NOTFOUND) return status;

    TRY(run_step(writer, COUNT_SLOTS, PARAMS(PARAM_INT(link)), &used));
    if (used >= LINK_REFERRERS_MAX) {
        TRY(run_step(writer, FREE_SLOTS, PARAMS(PARAM_INT(link)), NULL));
        used -= sdb_sql_changes(writer->sql);
    }
    if (used < LINK_REFERRERS_MAX || MUTANT(links_keeps_every_referrer))
        return run_step(writer, TAKE_SLOT, key, NULL);
    *referrer = REFERRER_OTHER;
    return SDB_OK;
}

static sdb_status add_click_row(void *context, sdb_stmt *row)
{
    struct batch_writer *writer = context;
    const int64_t link = sdb_stmt_int(row, 0), clicks = sdb_stmt_int(row, 3);
    const sdb_slice text = sdb_stmt_text(row, 2);
    char host[URL_HOST_MAX + 1];
    const char *referrer = host;

    /* This write also makes the batch conflict with a concurrent deletion of the link. */
    TRY(run_step(writer, ADD_TOTAL, PARAMS(PARAM_INT(clicks), PARAM_INT(link)), NULL));
    if (!sdb_sql_changes(writer->sql)) return SDB_OK;
    (void)snprintf(host, sizeof host, "%.*s", (int)text.size, (const char *)text.data);
    if (sdb_stmt_text(row, 4).size == 2) {
        char country[3] = "";

        memcpy(country, sdb_stmt_text(row, 4).data, 2);
        TRY(run_step(writer, ADD_COUNTRY,
                     PARAMS(PARAM_INT(sdb_stmt_int(row, 1)), PARAM_INT(link), PARAM_TEXT(country),
                            PARAM_INT(clicks)), NULL));
    }
    TRY(limit_referrer(writer, link, &referrer));
    return run_step(writer, ADD_SAMPLE,
                    PARAMS(PARAM_INT(sdb_stmt_int(row, 1)), PARAM_INT(link), PARAM_TEXT(referrer),
                           PARAM_INT(clicks)), NULL);
}

/* In a batch, only a country puts a quote before a bracket. */
static sdb_status prepare_countries(sdb_sql *sql, const char *batch)
{
    const sdb_status status = strstr(batch, "\"]") ? sdb__link_find_countries(sql) : SDB_OK;

    return status == SDB_NOTFOUND ? sdb_sql_exec_sqlite(sql, countries_schema, NULL, NULL) : status;
}

sdb_status sdb__link_add_clicks(sdb_sql *sql, const char *batch)
{
    const struct link_param *json = PARAMS(PARAM_TEXT(batch));
    struct batch_writer writer = {.sql = sql};
    sdb_status status = sdb__link_schema_check(sql);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status; /* no link is left */
    TRY(execute(sql, "INSERT INTO short_link_batches VALUES (?1->>'sender', ?1->>'sequence', "
                     "unixepoch()) ON CONFLICT DO UPDATE SET sequence = excluded.sequence, "
                     "seen = excluded.seen WHERE excluded.sequence > sequence", json));
    if (!sdb_sql_changes(sql) && !MUTANT(links_counts_batch_twice)) return SDB_OK;
    TRY(execute(sql, "DELETE FROM short_link_batches WHERE seen < unixepoch('now', '-30 days')",
                NULL));
    TRY(prepare_countries(sql, batch));
    status = sdb__link_sql(sql, "SELECT value->>0, value->>1, value->>2, value->>3, value->>4 FROM "
                           "json_each(?, '$.rows') ORDER BY 1", json, add_click_row, &writer);
    for (size_t i = 0; i < ROW_STEPS; i++) sdb_stmt_free(writer.statements[i]);
    return status;
}
