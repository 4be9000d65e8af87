/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_plan.h: the kinds of statements, and their plans. */
#ifndef SDB_SQL_STMT_PLAN_H
#define SDB_SQL_STMT_PLAN_H

#include "sql-lite-frontend/api/session.h"

enum { PLAN_TEXT_MAX = 8192 }; /* the plan of a longer statement is not cached */

static inline bool is_definition(const struct sdb_stmt *s)
{
    return s->parse.statement->kind >= STATEMENT_CREATE_TABLE &&
           s->parse.statement->kind <= STATEMENT_ANALYZE;
}

/* The `name` of a SELECT is that of a function of messaging/builtin.h through which it writes. */
static inline bool is_writing_select(const struct sdb_stmt *s)
{
    const struct statement *statement = s->parse.statement;

    return statement->kind == STATEMENT_SELECT && statement->name && !statement->explain;
}

/* VACUUM INTO */
static inline bool is_copy(const struct sdb_stmt *s)
{
    return s->parse.statement->kind == STATEMENT_VACUUM && s->parse.statement->select;
}

static inline bool is_attachment(const struct sdb_stmt *s)
{
    return s->parse.statement->kind == STATEMENT_ATTACH || is_copy(s) ||
           s->parse.statement->kind == STATEMENT_DETACH;
}

/* Whether the connection would cache the plan of a statement of `size` bytes (plan_cache.c). */
bool sdb__plans_want(const struct sdb_sql *sql, size_t size);
/* Copies the statement's own part of a text, whose rest may be a long script (stmt_prepare.c). */
SDB_MUST_USE sdb_status sdb__stmt_set_text(struct sdb_stmt *s, const char *text, size_t size);
/* Plans the parsed statement for sql->schema. */
SDB_MUST_USE sdb_status sdb__stmt_plan(struct sdb_stmt *s);
/* Parses and plans it again (stmt_checks.c). */
SDB_MUST_USE sdb_status sdb__stmt_replan(struct sdb_stmt *s);
/* Plans it again if it is not running and the types of its parameters have changed. */
SDB_MUST_USE sdb_status sdb__stmt_follow_params(struct sdb_stmt *stmt);
/* Runs a statement of which is_attachment is true. `status` is that of beginning to read. */
SDB_MUST_USE sdb_status sdb__stmt_attach(struct sdb_stmt *s, sdb_status status);
/* Frees the plan and the syntax tree. */
void sdb__stmt_unplan(struct sdb_stmt *s);

/* Parses the first statement of a NUL-terminated text, without measuring the whole text. */
SDB_MUST_USE sdb_status sdb__stmt_parse_prefix(struct sdb_stmt *s, const char *text,
                                               uint32_t most_bytes, size_t *out_size);

/*
 * Whether a statement that has just failed should start again. If so, its next plan avoids vectors.
 * `effects` is sql->effects as of its start.
 */
bool sdb__stmt_should_retry(struct sdb_stmt *s, sdb_status status, uint64_t effects);

/* What the nesting of a statement, and of the definitions that it may meet, takes of the stack. */
static inline uint32_t stmt_stack(const struct sdb_stmt *s)
{
    const uint32_t stored = s->sql->schema ? s->sql->schema->parsed->stack_bytes : 0;

    if (stored <= s->parse.stack_bytes) return s->parse.stack_bytes;
    const unsigned kind = s->parse.statement->kind;
    const bool names_its_tables =
        kind == STATEMENT_SELECT || (kind >= STATEMENT_BEGIN && kind <= STATEMENT_ROLLBACK_TO);

    return names_its_tables ? s->parse.stack_bytes : stored;
}

#endif
