/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dialect.h: the syntax of the standard dialect (docs/sql-dialect.md).
 *
 * A text has one dialect: that of its dialect comment, or else the one that the caller names. A
 * stored definition has the comment if it is standard, so its meaning follows from its text alone.
 * The parser marks each expression, SELECT and definition, because one plan can mix the nodes of a
 * statement with those of views, triggers and indexes in the other dialect.
 *
 * The standard dialect is parsed in one pass, with the contextual keywords of extended.h.
 */
#ifndef SDB_SQL_PARSE_DIALECT_H
#define SDB_SQL_PARSE_DIALECT_H

#include <stdbool.h>
#include <stddef.h>

#include "sql-lite-frontend/parse/token.h"

struct parse;
struct sources;

#define DIALECT_STANDARD "/* sdb:standard */"
#define DIALECT_SQLITE "/* sdb:sqlite */"
/* In the text of a table whose list and struct types an import has chosen, and so may change. */
#define INFERRED_TYPES_COMMENT "/* inferred */"

/* Goes before a nested statement, or before the name in a CREATE, to give it a dialect. */
static inline const char *dialect_comment(bool is_standard)
{
    return is_standard ? DIALECT_STANDARD " " : "";
}

/* The dialect of the last comment before the first word, or before the name in a CREATE. */
bool sdb__dialect_is_standard(const char *text, const char *end, bool otherwise);
/* As sdb_sql_is_whole, with the dialect of statements that have no dialect comment. */
bool sdb__sql_is_whole(const char *text, size_t size, bool is_standard);

/* ---- for the grammar ---------------------------------------------------------------------- */

/* Returns the code that p->last has in the standard dialect, and may change its length. */
int sdb__dialect_token(struct parse *p, const void *engine, int code);
/* Whether a parameter is $1, $2 and so on. */
bool sdb__dialect_numbers_param(struct token token);
/* `left` INTERSECT `right`, where INTERSECT binds more tightly than UNION and EXCEPT. */
struct select *sdb__dialect_intersect(struct parse *p, struct select *left, struct select *right);
/* Refuses a RIGHT or FULL JOIN after a comma, which SQLite's rules would apply to all before it. */
void sdb__dialect_check_join(struct parse *p, const struct sources *from);
/* x ~ pattern, x !~ pattern, x [NOT] SIMILAR TO pattern */
struct expr *sdb__dialect_regex(struct parse *p, struct token word, struct expr *x,
                                struct expr *pattern);
/* `words` is GENERATED … AS IDENTITY. `options` has the parentheses after it, or is empty. */
struct constraint *sdb__dialect_identity(struct parse *p, struct token words, struct token options);

#endif
