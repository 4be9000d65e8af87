/* SPDX-License-Identifier: Apache-2.0 */
/*
 * language.h: statements in a query language other than SQL.
 *
 * The language parses the text and builds the operators. The rest is as for SQL: transactions,
 * retries, statement atomicity, the deadline, parameters and result rows.
 */
#ifndef SDB_SQL_API_LANGUAGE_H
#define SDB_SQL_API_LANGUAGE_H

#include "sql-lite-frontend/api/session.h"

struct language {
    /*
     * Fills s->parse as sdb__parse_within does. The statement's kind is STATEMENT_NONE,
     * STATEMENT_SELECT if it only reads, or STATEMENT_UPDATE.
     */
    sdb_status (*parse)(struct sdb_stmt *s, const char *text, size_t size, uint32_t max_bytes,
                        size_t *out_size);
    /* Checks the statement and sets its columns. It has no transaction. Errors go to s->parse. */
    void (*check)(struct sdb_stmt *s);
    /*
     * Begins a run in s->run.txns, and sets s->rows if the statement only reads. SDB_END: the plan
     * is stale, or the schema was changed; the call is repeated after `parse` and `check`.
     */
    sdb_status (*begin)(struct sdb_stmt *s);
    /* Runs a statement that writes, and leaves its rows in s->returned. */
    sdb_status (*write)(struct sdb_stmt *s);
};

/* Stands for SQL in SQLite's dialect, whatever PRAGMA dialect says. It has no callbacks. */
extern const struct language sdb__sqlite_dialect;
/* Stands for the SQL of sdb_stmt_prepare_untrusted, in the same way. */
extern const struct language sdb__untrusted_sql;

/*
 * sdb_stmt_prepare for any language; NULL is SQL. `options` becomes s->options. It is one
 * allocation, which the statement frees if one is returned.
 */
SDB_MUST_USE sdb_status sdb__stmt_prepare(struct sdb_sql *sql, const struct language *language,
                                          void *options, const char *text, size_t size,
                                          sdb_stmt **out_stmt, size_t *out_size);

/* Begins a run with a plan that suits the transaction's schema. `replan` parses the text again. */
SDB_MUST_USE sdb_status sdb__language_refresh(struct sdb_stmt *s,
                                              sdb_status (*replan)(struct sdb_stmt *s));

static inline sdb_status stmt_parse(struct sdb_stmt *s, const char *text, size_t size,
                                    uint32_t max_bytes, size_t *out_size)
{
    if (s->language) return s->language->parse(s, text, size, max_bytes, out_size);
    return sdb__parse_within(&s->arena, text, size, max_bytes,
                             !s->ignores_dialect && s->sql->is_standard, &s->parse, out_size);
}

#endif
