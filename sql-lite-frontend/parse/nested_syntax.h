/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nested_syntax.h: the tokens and nodes of lists, structs and lambdas, in the extended pass.
 *
 * All become calls: [a] is list_value(a), and x[i] is list_extract(x, i). Square brackets quote
 * names in SQLite, so outside a type they are brackets only in the standard dialect.
 */
#ifndef SDB_SQL_PARSE_NESTED_SYNTAX_H
#define SDB_SQL_PARSE_NESTED_SYNTAX_H

#include "sql-lite-frontend/parse/parse.h"

/* What the tokenizer remembers. The masks have a bit for each open bracket, innermost lowest. */
struct nested_tokens {
    struct token previous;
    int previous_code;
    uint64_t takes_lambda, takes_fields;
};

/* As sdb__extended_keyword, which it calls for all other tokens. */
int sdb__nested_token(struct parse *p, const void *engine, struct nested_tokens *state, int code);
/* Makes p->last end at `end`, and returns `code`. */
int sdb__end_token_at(struct parse *p, const char *end, int code);
/* The code of the bracket or brace that starts a token, or 0. */
int sdb__bracket_code(const struct parse *p, struct token token);
/*
 * Whether a type is written as a list or struct. SQLite's grammar also accepts INT[] and STRUCT(a),
 * which count only with `any_spelling`.
 */
bool sdb__type_name_is_nested(const char *name, bool any_spelling);
/* Whether a CREATE TABLE in SQLite's dialect has a list or struct column. */
bool sdb__declares_nested_column(const char *text);
/* The end of the nested type at `at`, or NULL. *out_is_new: SQLite would refuse its spelling. */
const char *sdb__nested_type_end(const char *at, const char *end, bool *out_is_new);

/* These scan all of p->text, and move p->at. An implicit field is the a of struct_pack(a). */
bool sdb__has_lambda_parameter(struct parse *p, const char *name);
bool sdb__has_implicit_field(struct parse *p, const char *name);

/* A lambda is a call of this name. `left` is its body, and its items are named for parameters. */
extern const char sdb__lambda[];
/* The name of the call that stands for x IN ?. Its address tells it from a written call. */
extern const char sdb__in_parameter[];
/* `head` is "x", "x ->", "(x, i) ->" or "lambda x, i:". */
struct expr *sdb__parse_lambda(struct parse *p, struct token head, struct expr *body);
struct expr *sdb__parse_call_of_two(struct parse *p, const char *name, struct expr *first,
                                    struct expr *second);
struct expr *sdb__parse_field(struct parse *p, struct expr *x, const char *name);
struct expr *sdb__parse_list_literal(struct parse *p, struct items elements, uint32_t at);
/* x[from:to:step]. The last three may be NULL. */
struct expr *sdb__parse_slice(struct parse *p, struct expr *x, struct expr *from, struct expr *to,
                              struct expr *step);
/* ARRAY(select) */
struct expr *sdb__parse_array_query(struct parse *p, struct token word, struct select *select);

#endif
