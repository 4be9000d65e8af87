/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extended.h: the syntax that sdb takes from DuckDB and PostgreSQL.
 *
 * A statement is first parsed with SQLite's keywords alone, so text that SQLite accepts keeps its
 * meaning and its cost. After a syntax error it is parsed again with contextual keywords. Every
 * rule of the extended syntax needs such a keyword, so the first pass never enters one.
 */
#ifndef SDB_SQL_PARSE_EXTENDED_H
#define SDB_SQL_PARSE_EXTENDED_H

#include "sql-lite-frontend/parse/parse.h"

/* ---- contextual keywords (extended_words.c) ----------------------------------------------- */

/* Reads the token at *at, after any blanks, and advances *at. Returns its code. */
int sdb__token_next(const char **at, const char *end, struct token *out);
/* If the tokens at `at` are the blank-separated `phrase`, returns their end. Otherwise NULL. */
const char *sdb__phrase_match(const char *at, const char *end, const char *phrase);
/* If a keyword starts at p->last, extends p->last over it and returns its code. Else `code`. */
int sdb__extended_keyword(struct parse *p, const void *engine, int code);
/* Returns how many of the tokens the parser would accept next. In grammar.y. */
unsigned sdb__grammar_accepts(const void *engine, const int *codes, unsigned count);

/* Bit 1 << JOIN_ASOF and so on, for the words ASOF, SEMI and ANTI in the statement of `p`. */
struct join_words {
    unsigned before_join, qualifiers;
};
struct join_words sdb__extended_join_words(const struct parse *p);
/* The join that ASOF, SEMI or ANTI names. JOIN_MATCHES_ALL for any other word. */
enum join_match sdb__join_match_of(struct token word);
/* Whether `name 'text'` is a typed literal. */
bool sdb__name_is_literal_type(const char *name);
bool sdb__name_is_pivot(const char *name);
/* The function that a spatial or vector operator calls. */
const char *sdb__operator_function(struct token symbol);

/* ---- errors (syntax_error.c) -------------------------------------------------------------- */

/* Reports a syntax error, given the tokens that the two passes rejected. */
void sdb__syntax_error(struct parse *p, struct token first, struct token second);

/* ---- nodes (extended_nodes.c) ------------------------------------------------------------- */

/* GROUPING SETS (…) is a call of this name. The pointer identifies it. */
extern const char sdb__grouping_sets[];

static inline struct items items_with(struct parse *p, struct items list, struct expr *x)
{
    return sdb__parse_add(p, list, x, (struct token){0});
}

static inline struct items items_of_one(struct parse *p, struct expr *x)
{
    return items_with(p, (struct items){0}, x);
}

static inline struct items items_with_name(struct parse *p, struct items list, struct expr *x,
                                           const char *name)
{
    list = items_with(p, list, x);
    list.last->name = name;
    return list;
}

/* GROUP BY ALL and ORDER BY ALL are lists of one star. */
static inline bool items_are_all(const struct items *list)
{
    return list->first && list->first->expr->kind == EXPR_NAME && list->first->expr->star;
}

struct expr *sdb__parse_constant(struct parse *p, struct value value, uint32_t at);
struct expr *sdb__parse_named_call(struct parse *p, const char *name, struct items args,
                                   uint32_t at);
/* x::type, TRY_CAST(x AS type), or the literal type 'x'. */
struct expr *sdb__parse_cast_to(struct parse *p, enum expr_op op, struct expr *x,
                                struct token type);
/* INTERVAL count unit */
struct expr *sdb__parse_interval(struct parse *p, struct token word, struct expr *count,
                                 struct token unit);

struct call_head {
    struct token name;
    struct item *first;
};

/* name(first FROM from FOR length), of EXTRACT, SUBSTRING or TRIM. The last two may be NULL. */
struct expr *sdb__parse_keyword_call(struct parse *p, struct call_head head, struct expr *from,
                                     struct expr *length);
/* TRIM(side characters FROM x). `head` ends with the side, and `characters` may be NULL. */
struct expr *sdb__parse_trim(struct parse *p, struct token head, struct expr *characters,
                             struct expr *x);
/* name(args) WITHIN GROUP (ORDER BY order) */
struct expr *sdb__parse_within_group(struct parse *p, struct token name, struct items args,
                                     struct items order);
/* x op ANY (select), or SOME or ALL. */
struct expr *sdb__parse_quantified(struct parse *p, struct expr *x, enum expr_op op,
                                   struct token quantifier, struct select *select);
/* SELECT * FROM source */
struct select *sdb__parse_select_source(struct parse *p, struct source *source);
/* SELECT * FROM (select), or from its description. */
struct select *sdb__parse_select_query(struct parse *p, struct select *select,
                                       enum inspection inspection, uint32_t at);
/* source AS alias(names) */
struct source *sdb__parse_column_aliases(struct parse *p, struct source *source,
                                         struct items names);
/* Adds ASOF, SEMI or ANTI to the result of sdb__parse_join_kind. */
int sdb__parse_join_match(struct parse *p, struct token word, int kind);
struct select *sdb__parse_union_by_name(struct parse *p, struct select *left, enum compound how,
                                        struct select *right);
struct source *sdb__parse_pivot(struct parse *p, struct source *input, struct pivot pivot,
                                struct token alias);

/* ---- statements (extended_statements.c) --------------------------------------------------- */

/* `select` is NULL if copy.table is set. */
struct statement *sdb__parse_copy(struct parse *p, struct copy copy, struct select *select);
/* DEFAULT as a value is a NULL with this name. The pointer identifies it. */
extern const char sdb__default_value[];
struct expr *sdb__parse_default(struct parse *p, struct token word, bool is_in_values);
/* Allows DEFAULT in the rows of an INSERT, if they are a VALUES list. */
void sdb__parse_take_defaults(struct parse *p, const struct select *rows);
/* Checks the clauses of a MERGE, and gives each action its own reference to the target. */
void sdb__parse_merge(struct parse *p, struct change *change);
/* Names an index after its table and columns, as PostgreSQL does. */
void sdb__parse_name_index(struct parse *p, struct definition *d);
/* `token` is the class and the parenthesis that follows it. */
void sdb__parse_operator_class(struct parse *p, struct method_spec *spec, struct token token);

#endif
