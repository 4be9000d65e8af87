/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grammar.y: the statements that there are, for lemon. Their dialect is SQLite's, and the rules at
 * the end extend it (extended.h).
 *
 * Words that are not needed to tell statements apart may be names, too (%fallback). What a rule
 * builds comes from parse.h.
 */
%name sdb__grammar
%token_prefix TK_
%token_type {struct token}
%default_type {struct token}
%extra_argument {struct parse *p}
%stack_size 300

%include {
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wunused-parameter"
#pragma GCC diagnostic ignored "-Wmissing-prototypes"
#pragma GCC diagnostic ignored "-Wunused-variable"
#undef NDEBUG
#define NDEBUG /* lemon would check its own tables for each word, and offer to trace them */
#include <assert.h>
#include <string.h>
#include <sdb/sql.h>

#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/parse/grammar.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/parse/packed_rows.h"

#define NOTHING ((struct token){NULL, 0})
#define NEW(type) ((type *)sdb__parse_alloc(p, sizeof(type)))
#define PLACE(token) ((uint32_t)((token).text - p->text))

/* Is it that one, which is a word only here? */
static bool is_word(struct parse *p, struct token token, const char *word)
{
    return sdb__name_compare(sdb__parse_name(p, token), word) == 0;
}

/* What this makes stays as long as its schema, of thousands of tables: so it makes no source. */
static struct statement *new_table(struct parse *p, struct token schema, struct token name,
                                   bool temporary, bool lenient)
{
    struct source named;
    struct statement *s;

    sdb__parse_named(p, &named, schema, name);
    s = sdb__parse_definition(p, STATEMENT_CREATE_TABLE, &named, lenient);
    s->definition->temporary = temporary;
    return s;
}

/* `name`: the column or constraint. `added`: the first token of the constraint that is added. */
static struct statement *alter_constraint(struct parse *p, struct source *table,
                                          enum alter_kind kind, struct token name,
                                          struct token added)
{
    struct statement *s = sdb__parse_definition(p, STATEMENT_ALTER_TABLE, table, false);

    s->definition->alter = (uint8_t)kind;
    s->definition->old = sdb__parse_name(p, name);
    if (added.size) s->definition->constraint_at = PLACE(added);
    return s;
}

static struct token token_after(const struct parse *p, struct token token)
{
    const char *at = token.text + token.size;

    (void)sdb__token_next(&at, p->end, &token);
    return token;
}

static struct statement *add_constraint(struct parse *p, struct source *table, struct token name,
                                        struct constraint *constraint, struct token first)
{
    struct statement *s = alter_constraint(p, table, ALTER_ADD_CONSTRAINT, name, first);

    if (constraint->kind == CONSTRAINT_NULL) parse_reject(p, p->last); /* only a name */
    s->definition->constraints = (struct constraints){constraint, constraint};
    return s;
}

static bool may_be_inspection(const struct parse *p, struct token parenthesis)
{
    return sdb__phrase_match(parenthesis.text, p->end, "( show tables") ||
           sdb__phrase_match(parenthesis.text, p->end, "( describe") ||
           sdb__phrase_match(parenthesis.text, p->end, "( summarize");
}

static struct select *new_core(struct parse *p, struct select *clauses, struct token at,
                               struct items result, struct sources from)
{
    clauses->at = PLACE(at);
    clauses->is_standard = p->is_standard;
    clauses->result = result;
    clauses->from = from;
    return clauses;
}

/* SQLite accepts any text as such a type, so it declares no list or struct. */
static bool is_quoted_type(struct token type)
{
    return type.size && strchr("\"'`[", *type.text);
}

static struct expr *integer(struct parse *p, int value)
{
    return sdb__parse_constant(p, value_int(value), PLACE(p->last));
}
}

%syntax_error {
    (void)yymajor;
    parse_reject(p, TOKEN);
}
%stack_overflow {
    sdb__parse_fail(p, SDB_LIMIT, PLACE(p->last),
                    "Recursion limit; the statement is nested too deeply");
}

%fallback ID
    ABORT ACTION ADD AFTER ANALYZE ASC ATTACH BEFORE BEGIN BY CASCADE CAST COLUMN CONFLICT CURRENT CURRENT_TIME DATABASE DEFERRED DESC DETACH DO EACH END EXCLUDE EXCLUSIVE EXPLAIN FAIL FIRST FOLLOWING FOR GROUPS IF
    IGNORE IMMEDIATE INITIALLY INSTEAD ISOLATION KEY LAST LATERAL LIKE_KW MATERIALIZED NO NULLS OF OFFSET OTHERS PARTITION PLAN PRAGMA
    PRECEDING QUERY RAISE RANGE RECURSIVE ROWS TIES UNBOUNDED
    REINDEX RELEASE RENAME REPLACE RESTRICT ROLLBACK ROW SAVEPOINT TEMP TRIGGER VACUUM VIEW WITH WITHOUT.
%token SEMI.

%left OR.
%left AND.
%right NOT.
%left IS LIKE_KW REGEX BETWEEN IN ISNULL NOTNULL NE EQ.
%left GT LE LT GE.
%right ESCAPE.
%left BITAND BITOR LSHIFT RSHIFT SPATIAL_OPERATOR LOOSE_CONCAT.
%left PLUS MINUS.
%left STAR SLASH REM INTEGER_SLASH.
%left POWER.
%left CONCAT ARROW.
%left AT_TIME_ZONE.
%left COLLATE.
%right BITNOT.
%left DOUBLE_COLON LBRACKET FIELD_DOT.

// ---- the whole ----------------------------------------------------------------------------------

input ::= .
input ::= statement(S). { p->statement = S; }
input ::= EXPLAIN statement(S). { p->statement = S; S->explain = true; }
input ::= EXPLAIN QUERY PLAN statement(S). { p->statement = S; S->explain = true; }
input ::= EXPLAIN ANALYZE step(S). { p->statement = S; S->analyze = true; }
input ::= EXPLAIN LP plan_format RP statement(S). {
    p->statement = S;
    S->explain = S->in_json = true;
}
input ::= EXPLAIN LP ANALYZE COMMA plan_format RP step(S). {
    p->statement = S;
    S->analyze = S->in_json = true;
}
plan_format ::= name(F) name(J). {
    if (!is_word(p, F, "FORMAT") || !is_word(p, J, "JSON"))
        sdb__parse_fail(p, SDB_INVALID, PLACE(F),
                        "unknown EXPLAIN option; use (FORMAT JSON) or (ANALYZE, FORMAT JSON)");
}

%type statement {struct statement *}
%type step {struct statement *}
statement(A) ::= step(A). // what a trigger can do, too
step(A) ::= select(X). {
    A = NEW(struct statement);
    A->kind = STATEMENT_SELECT;
    A->select = X;
}

// ---- names --------------------------------------------------------------------------------------

name(A) ::= ID(A).
name(A) ::= INDEXED(A).
name(A) ::= STRING(A).
name(A) ::= NATURAL|LEFT|RIGHT|FULL|INNER|OUTER|CROSS(A). // but not as an alias without AS
%type names {struct items}
names(A) ::= name(N). { A = sdb__parse_add(p, (struct items){0}, NULL, N); }
names(A) ::= names(L) COMMA name(N). { A = sdb__parse_add(p, L, NULL, N); }
%type names_opt {struct items}
names_opt(A) ::= . { A = (struct items){0}; }
names_opt(A) ::= LP names(L) RP. { A = L; }

%type full_name {struct source *}
full_name(A) ::= name(N). { A = sdb__parse_source(p, NOTHING, N, NOTHING); }
full_name(A) ::= name(S) DOT name(N). { A = sdb__parse_source(p, S, N, NOTHING); }

// ---- SELECT -------------------------------------------------------------------------------------

%type select {struct select *}
%type compound {struct select *}
%type core {struct select *}
select(A) ::= with(W) compound(S) order_by(O) limit(L). {
    A = S;
    A->with = W;
    A->order = O;
    A->limit = L.count;
    A->offset = L.offset;
}

%type with {struct with *}
%type with_list {struct with *}
%type with_item {struct with *}
with(A) ::= . { A = NULL; }
with(A) ::= WITH with_list(L). { A = L; }
with(A) ::= WITH RECURSIVE with_list(L). { A = L; A->says_recursive = true; }
with_list(A) ::= with_item(A).
with_list(A) ::= with_list(L) COMMA with_item(X). { A = sdb__parse_with(p, L, X); }
with_item(A) ::= name(N) names_opt(L) AS materialized(M) LP select(S) RP. {
    A = NEW(struct with);
    A->keeping = M;
    A->name = sdb__parse_name(p, N);
    A->at = PLACE(N);
    A->columns = L;
    A->select = S;
}
%type materialized {uint8_t}
materialized(A) ::= . { A = KEEP_IF_SHARED; }
materialized(A) ::= MATERIALIZED. { A = KEEP_ALWAYS; }
materialized(A) ::= NOT MATERIALIZED. { A = KEEP_NEVER; }

compound(A) ::= core(A).
compound(A) ::= compound(B) compound_word(W) core(S). {
    if (p->is_standard && W == COMPOUND_INTERSECT && B->before && B->compound != W) {
        A = sdb__dialect_intersect(p, B, S);
    } else {
        A = S;
        A->before = B;
        A->compound = (uint8_t)W;
        A->place = B->place + 1;
    }
    sdb__parse_count(p, SDB_LIMIT_COMPOUND_TERMS, A->place + 1, A->at);
}
%type compound_word {int}
compound_word(A) ::= UNION. { A = COMPOUND_UNION; }
compound_word(A) ::= UNION ALL. { A = COMPOUND_UNION_ALL; }
compound_word(A) ::= EXCEPT. { A = COMPOUND_EXCEPT; }
compound_word(A) ::= INTERSECT. { A = COMPOUND_INTERSECT; }

core(A) ::= SELECT(T) distinct(D) result(R) from(F) clauses(C). {
    A = new_core(p, C, T, R, F);
    A->distinct = D;
}
%type clauses {struct select *}
clauses(A) ::= where(W) group_by(G) having(H) windows(X). {
    A = NEW(struct select);
    A->where = W;
    A->group = G;
    A->having = H;
    A->windows = X;
}
core(A) ::= VALUES(T) rows(R). {
    A = NEW(struct select);
    A->at = PLACE(T);
    A->values = R;
    A->is_standard = p->is_standard;
}
%type rows {struct rows *}
%type row_values {struct items}
row_values(A) ::= expr(X). { A = items_of_one(p, X); }
row_values(A) ::= row_values(L) COMMA expr(X). { A = items_with(p, L, X); }
rows(A) ::= LP row_values(L) RP. {
    A = NEW(struct rows);
    A->items = L;
    A->last = A;
}
rows(A) ::= rows(B) COMMA LP row_values(L) RP. {
    struct rows *row = NEW(struct rows);

    A = B;
    row->items = L;
    A->last->next = row;
    A->last = row;
}

%type distinct {int}
distinct(A) ::= . { A = false; }
distinct(A) ::= ALL. { A = false; }
distinct(A) ::= DISTINCT. { A = true; }

// The text of an expression is the name of its column: it begins where the next token stands.
%type result {struct items}
%type result_before {struct begun_items}
result_before(A) ::= . { A = (struct begun_items){{0}, PLACE(p->last)}; }
result_before(A) ::= result(L) COMMA. { A = (struct begun_items){L, PLACE(p->last)}; }
result(A) ::= result_before(L) expr(X) alias(N). {
    A = sdb__parse_add(p, L.items, X, N);
    A.last->at = L.at;
    A.last->size = PLACE(p->last) - L.at;
}
result(A) ::= result_before(L) STAR(T). {
    A = sdb__parse_add(p, L.items, sdb__parse_star(p, NOTHING, T), NOTHING);
}
result(A) ::= result_before(L) name(N) DOT STAR(T). {
    A = sdb__parse_add(p, L.items, sdb__parse_star(p, N, T), NOTHING);
}
alias(A) ::= . { A = NOTHING; }
alias(A) ::= AS name(N). { A = N; }
alias(A) ::= ID(A).
alias(A) ::= STRING(A).

%type from {struct sources}
%type sources {struct sources}
%type sources_before {struct sources}
%type source {struct source *}
%type join {int}
from(A) ::= . { A = (struct sources){0}; }
from(A) ::= FROM sources(L). { A = L; }
sources(A) ::= source(S) on(X). {
    // As in SQLite, parentheses around the first tables have no effect.
    if (source_is_group(S) && S->select->from.count > 1 && !S->alias && !p->is_standard)
        A = S->select->from;
    else
        A = sdb__parse_join(p, (struct sources){0}, S, JOIN_INNER);
    if (X && S->name && !p->is_extended && sdb__name_is_pivot(S->name))
        parse_reject(p, p->last); // (PIVOT t ON …) is for the second pass
    if (X) sdb__parse_fail(p, SDB_INVALID, X->at, "a JOIN clause is required before ON");
}
sources(A) ::= sources(L) join(J) source(S) on(X) using(U). {
    const char *alias = L.last->alias;

    if (alias && sdb__join_match_of((struct token){alias, (uint32_t)strlen(alias)}))
        p->has_join_word = true;
    A = sdb__parse_join(p, L, S, J);
    S->on = X;
    S->using = U;
    if (p->is_standard) sdb__dialect_check_join(p, &A);
}
source(A) ::= full_name(N) alias(L) indexed(I). {
    A = N;
    if (L.size) A->alias = sdb__parse_name(p, L);
    sdb__parse_indexed(p, A, I);
}
source(A) ::= full_name(N) LP exprs_opt(X) RP alias(L). {
    A = N;
    A->is_call = true;
    A->args = X;
    if (L.size) A->alias = sdb__parse_name(p, L);
}
source(A) ::= LP(T) select(S) RP alias(L). {
    A = sdb__parse_source(p, NOTHING, NOTHING, L);
    A->select = S;
    A->at = PLACE(T);
}
source(A) ::= LATERAL(T) LP select(S) RP alias(L). {
    A = sdb__parse_source(p, NOTHING, NOTHING, L);
    A->select = S;
    A->lateral = true;
    A->at = PLACE(T);
}
source(A) ::= LP(T) sources(L) RP alias(N). {
    // (DESCRIBE t) also reads as a table with an alias. The resolver decides by the parentheses.
    if (L.count == 1 && !(L.first->alias && may_be_inspection(p, T))) {
        A = L.first;
        if (N.size) A->alias = sdb__parse_name(p, N);
    } else {
        A = sdb__parse_source(p, NOTHING, NOTHING, N);
        A->select = sdb__parse_all_of(p, T, L);
        A->at = PLACE(T);
        A->select->grouped = true;
        A->select->is_standard = p->is_standard;
    }
}
%type indexed {struct word}
indexed(A) ::= . { A = (struct word){NOTHING, false}; }
indexed(A) ::= INDEXED BY name(N). { A = (struct word){N, false}; }
indexed(A) ::= NOT INDEXED. { A = (struct word){NOTHING, true}; }

join(A) ::= COMMA. { A = JOIN_INNER; }
join(A) ::= JOIN. { A = JOIN_INNER; }
join(A) ::= join_word(X) JOIN. { A = sdb__parse_join_kind(p, X, NOTHING, NOTHING); }
join(A) ::= join_word(X) join_word(Y) JOIN. { A = sdb__parse_join_kind(p, X, Y, NOTHING); }
join(A) ::= join_word(X) join_word(Y) join_word(Z) JOIN. { A = sdb__parse_join_kind(p, X, Y, Z); }
join_word(A) ::= NATURAL|LEFT|RIGHT|FULL|INNER|OUTER|CROSS(X). { A = X; }

%type on {struct expr *}
on(A) ::= . { A = NULL; }
on(A) ::= ON expr(X). { A = X; }
%type using {struct items}
using(A) ::= . { A = (struct items){0}; }
using(A) ::= USING LP names(L) RP. { A = L; }

%type where {struct expr *}
where(A) ::= . { A = NULL; }
where(A) ::= WHERE expr(X). { A = X; }
%type group_by {struct items}
group_by(A) ::= . { A = (struct items){0}; }
group_by(A) ::= GROUP BY group_terms(L). { A = L; }
%type having {struct expr *}
having(A) ::= . { A = NULL; }
having(A) ::= HAVING expr(X). { A = X; }
%type order_by {struct items}
order_by(A) ::= . { A = (struct items){0}; }
order_by(A) ::= ORDER BY terms(L). { A = L; }
%type terms {struct items}
terms(A) ::= expr(X) descending(D) nulls(N). {
    A = sdb__parse_add(p, (struct items){0}, X, NOTHING);
    A.last->descending = D;
    A.last->nulls_first = N == 1;
    A.last->nulls_last = N == 2;
}
terms(A) ::= terms(L) COMMA expr(X) descending(D) nulls(N). {
    A = sdb__parse_add(p, L, X, NOTHING);
    A.last->descending = D;
    A.last->nulls_first = N == 1;
    A.last->nulls_last = N == 2;
}
%type descending {int}
descending(A) ::= . { A = false; }
descending(A) ::= ASC. { A = false; }
descending(A) ::= DESC. { A = true; }
%type nulls {int}
nulls(A) ::= . { A = p->is_standard ? 2 : 0; }
nulls(A) ::= NULLS FIRST. { A = 1; }
nulls(A) ::= NULLS LAST. { A = 2; }

%type limit {struct limits}
limit(A) ::= . { A = (struct limits){NULL, NULL}; }
limit(A) ::= LIMIT expr(X). { A = (struct limits){X, NULL}; }
limit(A) ::= LIMIT expr(X) OFFSET expr(Y). { A = (struct limits){X, Y}; }
limit(A) ::= LIMIT expr(Y) COMMA expr(X). { A = (struct limits){X, Y}; }

// ---- expressions --------------------------------------------------------------------------------

%type exprs {struct items}
%type exprs_opt {struct items}
exprs(A) ::= expr(X). { A = sdb__parse_add(p, (struct items){0}, X, NOTHING); }
exprs(A) ::= exprs(L) COMMA expr(X). { A = sdb__parse_add(p, L, X, NOTHING); }
exprs_opt(A) ::= . { A = (struct items){0}; }
exprs_opt(A) ::= exprs(A).

%type expr {struct expr *}
expr(A) ::= term(A).
%type term {struct expr *}
term(A) ::= NULL|FLOAT|INTEGER|BLOB(T). { A = sdb__parse_literal(p, T); }
term(A) ::= STRING(T). { A = sdb__parse_literal(p, T); }
term(A) ::= VARIABLE(T). { A = sdb__parse_param(p, T); }
term(A) ::= INDEXED(N). { A = sdb__parse_column(p, NOTHING, NOTHING, N); }
term(A) ::= ID(N). { A = sdb__parse_column(p, NOTHING, NOTHING, N); }
term(A) ::= CURRENT_TIME(N). { A = sdb__parse_call(p, N, (struct items){0}); }
term(A) ::= NATURAL|LEFT|RIGHT|FULL|INNER|OUTER|CROSS(N). {
    A = sdb__parse_column(p, NOTHING, NOTHING, N);
}
term(A) ::= name(T) DOT name(N). { A = sdb__parse_column(p, NOTHING, T, N); }
term(A) ::= name(S) DOT name(T) DOT name(N). { A = sdb__parse_column(p, S, T, N); }
term(A) ::= LP expr(X) RP. { A = X; }
term(A) ::= LP(T) select(S) RP. { A = sdb__parse_select(p, EXPR_SELECT, T, NULL, S); }
term(A) ::= EXISTS(T) LP select(S) RP. { A = sdb__parse_select(p, EXPR_EXISTS, T, NULL, S); }
term(A) ::= LP(T) exprs(L) COMMA expr(X) RP. {
    A = sdb__parse_list(p, EXPR_ROW, T, NULL, sdb__parse_add(p, L, X, NOTHING));
}
term(A) ::= CAST(T) LP expr(X) AS type(Y) RP. {
    A = sdb__parse_cast(p, T, X, Y);
    if (!is_quoted_type(Y) && sdb__type_name_is_nested(A->name, false)) A->op = OP_CAST;
}
%type called {struct token}
called(A) ::= ID(A).
called(A) ::= INDEXED(A).
called(A) ::= NATURAL|LEFT|RIGHT|FULL|INNER|OUTER|CROSS(A).
term(A) ::= called(N) LP distinct(D) exprs_opt(L) RP filter(F) over(W). {
    sdb__parse_count(p, SDB_LIMIT_FUNCTION_ARGS, L.count, PLACE(N));
    A = sdb__parse_call(p, N, L);
    A->distinct = D;
    A->filter = F;
    A->window = W;
}
term(A) ::= called(N) LP distinct(D) exprs(L) ORDER BY terms(O) RP filter(F) over(W). {
    sdb__parse_count(p, SDB_LIMIT_FUNCTION_ARGS, L.count, PLACE(N));
    A = sdb__parse_call(p, N, sdb__parse_append(L, O));
    A->sorted = (uint16_t)O.count;
    A->distinct = D;
    A->filter = F;
    A->window = W;
}
term(A) ::= called(N) LP STAR RP filter(F) over(W). {
    A = sdb__parse_call(p, N, (struct items){0});
    A->star = true;
    A->filter = F;
    A->window = W;
}
%type filter {struct expr *}
filter(A) ::= . { A = NULL; }
filter(A) ::= FILTER LP WHERE expr(X) RP. { A = X; }

// ---- windows ------------------------------------------------------------------------------------

%type over {struct window *}
%type window {struct window *}
%type windows {struct window *}
%type window_list {struct window *}
%type named_window {struct window *}
%type frame {struct window *}
%type plain_window {struct window *}
%type frame_unit {int}
%type bound {struct bound}
%type exclude {int}
over(A) ::= . { A = NULL; }
over(A) ::= OVER name(N). {
    A = sdb__parse_window(p, N);
    A->base = sdb__parse_name(p, N);
    A->is_base = true;
}
over(A) ::= OVER LP window(W) RP. { A = W; }
windows(A) ::= . { A = NULL; }
windows(A) ::= WINDOW window_list(L). { A = L; }
window_list(A) ::= named_window(A).
window_list(A) ::= window_list(L) COMMA named_window(W). { W->next = L; A = W; }
named_window(A) ::= name(N) AS LP window(W) RP. {
    A = W;
    A->name = sdb__parse_name(p, N);
}
window(A) ::= plain_window(A).
window(A) ::= ID|STRING(N) plain_window(W). {
    A = W;
    A->base = sdb__parse_name(p, N);
}
// What may be a name as well has to stand where one could.
plain_window(A) ::= PARTITION BY exprs(P) order_by(O) frame(F). {
    A = F;
    A->partition = P;
    A->order = O;
}
plain_window(A) ::= ORDER BY terms(O) frame(F). {
    A = F;
    A->order = O;
}
plain_window(A) ::= frame(A).
frame(A) ::= . { A = sdb__parse_window(p, p->last); }
frame(A) ::= frame_unit(U) bound(B) exclude(E). {
    A = sdb__parse_frame(p, U, B, (struct bound){BOUND_CURRENT, NULL}, E);
}
frame(A) ::= frame_unit(U) BETWEEN bound(B) AND bound(C) exclude(E). {
    A = sdb__parse_frame(p, U, B, C, E);
}
frame_unit(A) ::= RANGE. { A = FRAME_RANGE; }
frame_unit(A) ::= ROWS. { A = FRAME_ROWS; }
frame_unit(A) ::= GROUPS. { A = FRAME_GROUPS; }
bound(A) ::= UNBOUNDED PRECEDING. { A = (struct bound){BOUND_FIRST, NULL}; }
bound(A) ::= UNBOUNDED FOLLOWING. { A = (struct bound){BOUND_LAST, NULL}; }
bound(A) ::= CURRENT ROW. { A = (struct bound){BOUND_CURRENT, NULL}; }
bound(A) ::= expr(X) PRECEDING. { A = (struct bound){BOUND_PRECEDING, X}; }
bound(A) ::= expr(X) FOLLOWING. { A = (struct bound){BOUND_FOLLOWING, X}; }
exclude(A) ::= . { A = EXCLUDE_NOTHING; }
exclude(A) ::= EXCLUDE NO OTHERS. { A = EXCLUDE_NOTHING; }
exclude(A) ::= EXCLUDE CURRENT ROW. { A = EXCLUDE_CURRENT; }
exclude(A) ::= EXCLUDE GROUP. { A = EXCLUDE_GROUP; }
exclude(A) ::= EXCLUDE TIES. { A = EXCLUDE_TIES; }

expr(A) ::= CASE(T) case_base(X) whens(L) else(Y) END. {
    A = sdb__parse_list(p, EXPR_CASE, T, X, L);
    A->right = Y;
    if (Y && Y->depth >= A->depth) A->depth = (uint16_t)(Y->depth + 1);
    sdb__parse_count(p, SDB_LIMIT_EXPR_DEPTH, A->depth, A->at);
}
%type case_base {struct expr *}
case_base(A) ::= . { A = NULL; }
case_base(A) ::= expr(A).
%type whens {struct items}
whens(A) ::= WHEN expr(X) THEN expr(Y). {
    A = sdb__parse_add(p, sdb__parse_add(p, (struct items){0}, X, NOTHING), Y, NOTHING);
}
whens(A) ::= whens(L) WHEN expr(X) THEN expr(Y). {
    A = sdb__parse_add(p, sdb__parse_add(p, L, X, NOTHING), Y, NOTHING);
}
%type else {struct expr *}
else(A) ::= . { A = NULL; }
else(A) ::= ELSE expr(X). { A = X; }

expr(A) ::= expr(X) COLLATE name(N). { A = sdb__parse_collate(p, X, N); }
expr(A) ::= expr(X) AND expr(Y). { A = sdb__parse_binary(p, OP_AND, X, Y); }
expr(A) ::= expr(X) OR expr(Y). { A = sdb__parse_binary(p, OP_OR, X, Y); }
expr(A) ::= expr(X) LT expr(Y). { A = sdb__parse_binary(p, OP_LT, X, Y); }
expr(A) ::= expr(X) LE expr(Y). { A = sdb__parse_binary(p, OP_LE, X, Y); }
expr(A) ::= expr(X) GT expr(Y). { A = sdb__parse_binary(p, OP_GT, X, Y); }
expr(A) ::= expr(X) GE expr(Y). { A = sdb__parse_binary(p, OP_GE, X, Y); }
expr(A) ::= expr(X) EQ expr(Y). { A = sdb__parse_binary(p, OP_EQ, X, Y); }
expr(A) ::= expr(X) NE expr(Y). { A = sdb__parse_binary(p, OP_NE, X, Y); }
expr(A) ::= expr(X) BITAND expr(Y). { A = sdb__parse_binary(p, OP_BIT_AND, X, Y); }
expr(A) ::= expr(X) BITOR expr(Y). { A = sdb__parse_binary(p, OP_BIT_OR, X, Y); }
expr(A) ::= expr(X) LSHIFT expr(Y). { A = sdb__parse_binary(p, OP_SHIFT_LEFT, X, Y); }
expr(A) ::= expr(X) RSHIFT expr(Y). { A = sdb__parse_binary(p, OP_SHIFT_RIGHT, X, Y); }
expr(A) ::= expr(X) PLUS expr(Y). { A = sdb__parse_binary(p, OP_ADD, X, Y); }
expr(A) ::= expr(X) MINUS expr(Y). { A = sdb__parse_binary(p, OP_SUB, X, Y); }
expr(A) ::= expr(X) STAR expr(Y). { A = sdb__parse_binary(p, OP_MUL, X, Y); }
expr(A) ::= expr(X) SLASH expr(Y). { A = sdb__parse_binary(p, OP_DIV, X, Y); }
expr(A) ::= expr(X) REM expr(Y). { A = sdb__parse_binary(p, OP_REM, X, Y); }
expr(A) ::= expr(X) ARROW(T) expr(Y). {
    A = sdb__parse_call(p, T, sdb__parse_add(p, sdb__parse_add(p, (struct items){0}, X, NOTHING),
                                             Y, NOTHING));
    if (p->is_standard && T.size == strlen("->>")) A->name = "json_extract_string";
}
expr(A) ::= expr(X) CONCAT expr(Y). { A = sdb__parse_binary(p, OP_CONCAT, X, Y); }
expr(A) ::= NOT(T) expr(X). { A = sdb__parse_unary(p, OP_NOT, T, X); }
expr(A) ::= BITNOT(T) expr(X). { A = sdb__parse_unary(p, OP_BIT_NOT, T, X); }
expr(A) ::= MINUS(T) expr(X). [BITNOT] { A = sdb__parse_unary(p, OP_NEGATE, T, X); }
expr(A) ::= PLUS(T) expr(X). [BITNOT] { A = sdb__parse_unary(p, OP_PLUS, T, X); }
expr(A) ::= expr(X) ISNULL(T). { A = sdb__parse_unary(p, OP_IS_NULL, T, X); }
expr(A) ::= expr(X) NOTNULL(T). { A = sdb__parse_unary(p, OP_NOT_NULL, T, X); }
expr(A) ::= expr(X) NOT NULL(T). { A = sdb__parse_unary(p, OP_NOT_NULL, T, X); }
expr(A) ::= expr(X) IS expr(Y). { A = sdb__parse_binary(p, OP_IS, X, Y); }
expr(A) ::= expr(X) IS NOT expr(Y). { A = sdb__parse_binary(p, OP_IS_NOT, X, Y); }
expr(A) ::= expr(X) IS DISTINCT FROM expr(Y). { A = sdb__parse_binary(p, OP_IS_NOT, X, Y); }
expr(A) ::= expr(X) IS NOT DISTINCT FROM expr(Y). { A = sdb__parse_binary(p, OP_IS, X, Y); }

%type like {struct word}
like(A) ::= LIKE_KW(T). { A = (struct word){T, false}; }
like(A) ::= NOT LIKE_KW(T). { A = (struct word){T, true}; }
expr(A) ::= expr(X) like(W) expr(Y). [LIKE_KW] { A = sdb__parse_like(p, W, X, Y, NULL); }
expr(A) ::= expr(X) like(W) expr(Y) ESCAPE expr(Z). [LIKE_KW] {
    A = sdb__parse_like(p, W, X, Y, Z);
}
%type between {int}
between(A) ::= BETWEEN. { A = false; }
between(A) ::= NOT BETWEEN. { A = true; }
expr(A) ::= expr(X) between(N) expr(Y) AND expr(Z). [BETWEEN] {
    A = sdb__parse_not(p, N, sdb__parse_between(p, X, Y, Z));
}
%type in {struct word}
in(A) ::= IN(T). { A = (struct word){T, false}; }
in(A) ::= NOT IN(T). { A = (struct word){T, true}; }
expr(A) ::= expr(X) in(W) LP exprs_opt(L) RP. [IN] {
    A = sdb__parse_not(p, W.negated, sdb__parse_in(p, W.token, X, L));
}
expr(A) ::= expr(X) in(W) LP select(S) RP. [IN] {
    A = sdb__parse_not(p, W.negated, sdb__parse_select(p, EXPR_IN, W.token, X, S));
}
%type in_source {struct source *}
in_source(A) ::= full_name(A).
in_source(A) ::= full_name(N) LP exprs_opt(X) RP. {
    A = N;
    A->is_call = true;
    A->args = X;
}
expr(A) ::= expr(X) in(W) in_source(F). [IN] {
    struct sources one = sdb__parse_join(p, (struct sources){0}, F, JOIN_INNER);

    A = sdb__parse_select(p, EXPR_IN, W.token, X, sdb__parse_all_of(p, W.token, one));
    A = sdb__parse_not(p, W.negated, A);
}

type(A) ::= . { A = NOTHING; }
type(A) ::= type_words(A).
type(A) ::= type_words(X) LP number RP(Y). { A = sdb__parse_span(X, Y); }
type(A) ::= type_words(X) LP number COMMA number RP(Y). { A = sdb__parse_span(X, Y); }
type_words(A) ::= ID(A).
type_words(A) ::= STRING(A).
type_words(A) ::= type_words(X) ID|STRING(Y). { A = sdb__parse_span(X, Y); }
number ::= INTEGER|FLOAT.
number ::= PLUS|MINUS INTEGER|FLOAT.
number ::= ID.

// ---- INSERT, UPDATE, DELETE ---------------------------------------------------------------------

%type conflict {int}
%type resolution {int}
conflict(A) ::= . { A = CONFLICT_DEFAULT; }
conflict(A) ::= OR resolution(R). { A = R; }
resolution(A) ::= ROLLBACK. { A = CONFLICT_ROLLBACK; }
resolution(A) ::= ABORT. { A = CONFLICT_ABORT; }
resolution(A) ::= FAIL. { A = CONFLICT_FAIL; }
resolution(A) ::= IGNORE. { A = CONFLICT_IGNORE; }
resolution(A) ::= REPLACE. { A = CONFLICT_REPLACE; }

%type insert {int}
insert(A) ::= INSERT conflict(C). { A = C; }
insert(A) ::= REPLACE. { A = CONFLICT_REPLACE; }
step(A) ::= with(W) insert(C) INTO full_name(F) alias_as(N) names_opt(L) select(S) upsert(U)
            returning(R). {
    A = sdb__parse_change(p, STATEMENT_INSERT, W, F, N);
    A->change->conflict = (uint8_t)C;
    A->change->columns = L;
    A->change->select = S;
    A->change->upsert = U;
    A->change->returning = R;
    if (p->stray_defaults) sdb__parse_take_defaults(p, S);
}
step(A) ::= with(W) insert(C) INTO full_name(F) alias_as(N) names_opt(L) DEFAULT VALUES
            returning(R). {
    A = sdb__parse_change(p, STATEMENT_INSERT, W, F, N);
    A->change->conflict = (uint8_t)C;
    A->change->columns = L;
    A->change->returning = R;
}
alias_as(A) ::= . { A = NOTHING; }
alias_as(A) ::= AS name(N). { A = N; }

%type upsert {struct upsert *}
upsert(A) ::= . { A = NULL; }
upsert(A) ::= ON_CONFLICT LP terms(L) RP where(X) DO UPDATE SET sets(S) where(Y) upsert(U). {
    A = NEW(struct upsert);
    *A = (struct upsert){U, L, X, S, Y};
}
upsert(A) ::= ON_CONFLICT LP terms(L) RP where(X) DO NOTHING upsert(U). {
    A = NEW(struct upsert);
    *A = (struct upsert){U, L, X, {0}, NULL};
}
upsert(A) ::= ON_CONFLICT DO NOTHING. { A = NEW(struct upsert); }
upsert(A) ::= ON_CONFLICT DO UPDATE SET sets(S) where(Y). {
    A = NEW(struct upsert);
    *A = (struct upsert){NULL, {0}, NULL, S, Y};
}

%type returning {struct items}
returning(A) ::= . { A = (struct items){0}; }
returning(A) ::= RETURNING result(L). { A = L; }

%type sets {struct items}
%type set {struct items}
set(A) ::= name(N) EQ expr(X). { A = sdb__parse_add(p, (struct items){0}, X, N); }
set(A) ::= LP names(L) RP EQ expr(X). { A = sdb__parse_set_row(p, L, X); }
sets(A) ::= set(A).
sets(A) ::= sets(L) COMMA set(S). { A = sdb__parse_append(L, S); }

step(A) ::= with(W) UPDATE conflict(C) full_name(F) alias_as(N) indexed(I) SET sets(S) from(Y)
            where(X) returning(R) order_by(O) limit(L). {
    A = sdb__parse_change(p, STATEMENT_UPDATE, W, F, N);
    sdb__parse_indexed(p, A->change->table, I);
    A->change->conflict = (uint8_t)C;
    A->change->columns = S;
    A->change->from = Y;
    A->change->where = X;
    A->change->returning = R;
    A->change->order = O;
    A->change->limit = L.count;
    A->change->offset = L.offset;
}
step(A) ::= with(W) DELETE FROM full_name(F) alias_as(N) indexed(I) where(X) returning(R)
            order_by(O) limit(L). {
    A = sdb__parse_change(p, STATEMENT_DELETE, W, F, N);
    sdb__parse_indexed(p, A->change->table, I);
    A->change->where = X;
    A->change->returning = R;
    A->change->order = O;
    A->change->limit = L.count;
    A->change->offset = L.offset;
}

// ---- definitions --------------------------------------------------------------------------------

%type temporary {int}
temporary(A) ::= . { A = false; }
temporary(A) ::= TEMP. { A = true; }
%type unless {int}
unless(A) ::= . { A = false; }
unless(A) ::= IF NOT EXISTS. { A = true; }
%type if_exists {int}
if_exists(A) ::= . { A = false; }
if_exists(A) ::= IF EXISTS. { A = true; }

%type table {struct statement *}
table(A) ::= CREATE temporary(X) TABLE unless(U) name(N). { A = new_table(p, NOTHING, N, X, U); }
table(A) ::= CREATE temporary(X) TABLE unless(U) name(S) DOT name(N). {
    A = new_table(p, S, N, X, U);
}
%type columns {struct column_list}
columns(A) ::= column(C). { A = (struct column_list){C, C}; }
columns(A) ::= columns(L) COMMA column(C). {
    L.last->next = C;
    A = (struct column_list){L.first, C};
}
%type column {struct column_definition *}
column(A) ::= name(N) type(T) constraints(L). {
    A = NEW(struct column_definition);
    A->name = sdb__parse_name(p, N);
    A->type = sdb__parse_type(p, T);
    A->has_quoted_type = is_quoted_type(T);
    A->at = PLACE(N);
    A->constraints = L;
    p->constraint_name = NULL;
}
%type constraints {struct constraints}
%type table_constraints {struct constraints}
%type constraint {struct constraint *}
%type table_constraint {struct constraint *}
constraints(A) ::= . { A = (struct constraints){0}; }
constraints(A) ::= constraints(L) constraint(C). { A = sdb__parse_constrain(L, C); }
constraint(A) ::= CONSTRAINT name(N). { A = sdb__parse_constraint_name(p, N); }
constraint(A) ::= PRIMARY(T) KEY descending(D) on_conflict(C) autoincrement(X). {
    A = sdb__parse_constraint(p, CONSTRAINT_PRIMARY, T, C);
    A->descending = D;
    A->autoincrement = X;
}
constraint(A) ::= UNIQUE(T) on_conflict(C). {
    A = sdb__parse_constraint(p, CONSTRAINT_UNIQUE, T, C);
}
constraint(A) ::= NOT(T) NULL on_conflict(C). {
    A = sdb__parse_constraint(p, CONSTRAINT_NOT_NULL, T, C);
}
constraint(A) ::= NULL(T) on_conflict. {
    A = sdb__parse_constraint(p, CONSTRAINT_NULL, T, CONFLICT_DEFAULT);
}
constraint(A) ::= CHECK(T) LP(B) expr(X) RP(E). {
    A = sdb__parse_constraint(p, CONSTRAINT_CHECK, T, CONFLICT_DEFAULT);
    A->expr = X;
    A->at = PLACE(B) + 1;
    A->size = PLACE(E) - A->at;
}
constraint(A) ::= DEFAULT(T) term(X). {
    A = sdb__parse_constraint(p, CONSTRAINT_DEFAULT, T, CONFLICT_DEFAULT);
    A->expr = sdb__parse_word(X);
    A->at += T.size;
    A->size = PLACE(p->last) - A->at;
}
constraint(A) ::= DEFAULT(T) term(X) DOUBLE_COLON cast_type(Y). {
    A = sdb__parse_constraint(p, CONSTRAINT_DEFAULT, T, CONFLICT_DEFAULT);
    A->expr = sdb__parse_cast_to(p, OP_CAST, sdb__parse_word(X), Y);
    A->at += T.size;
    A->size = PLACE(Y) + Y.size - A->at;
}
constraint(A) ::= DEFAULT(T) MINUS|PLUS(S) term(X). {
    A = sdb__parse_constraint(p, CONSTRAINT_DEFAULT, T, CONFLICT_DEFAULT);
    A->expr = sdb__parse_unary(p, *S.text == '-' ? OP_NEGATE : OP_PLUS, S, X);
    A->at += T.size;
    A->size = PLACE(p->last) - A->at;
}
// GENERATED ALWAYS before it was taken for a part of the type (parse.c).
constraint(A) ::= AS(T) LP expr(X) RP stored(S). {
    A = sdb__parse_constraint(p, CONSTRAINT_GENERATED, T, CONFLICT_DEFAULT);
    A->expr = X;
    A->stored = S;
}
%type stored {int}
stored(A) ::= . { A = 0; }
stored(A) ::= ID(N). { A = sdb__parse_stored(p, N); }
constraint(A) ::= COLLATE(T) name(N). {
    A = sdb__parse_constraint(p, CONSTRAINT_COLLATE, T, CONFLICT_DEFAULT);
    A->text = sdb__parse_name(p, N);
}
constraint(A) ::= REFERENCES(T) name(N) names_opt(L) actions(X). {
    A = sdb__parse_constraint(p, CONSTRAINT_REFERENCES, T, CONFLICT_DEFAULT);
    A->text = sdb__parse_name(p, N);
    A->target = L;
    A->actions = X;
}
constraint(A) ::= deferrable(D). {
    A = sdb__parse_constraint(p, CONSTRAINT_DEFERRABLE, p->last, CONFLICT_DEFAULT);
    A->actions.deferred = D;
}
%type deferrable {int}
deferrable(A) ::= NOT DEFERRABLE initially. { A = false; }
deferrable(A) ::= DEFERRABLE initially(D). { A = D; }
%type deferrable_opt {int}
deferrable_opt(A) ::= . { A = false; }
deferrable_opt(A) ::= deferrable(A).
%type initially {int}
initially(A) ::= . { A = false; }
initially(A) ::= INITIALLY DEFERRED. { A = true; }
initially(A) ::= INITIALLY IMMEDIATE. { A = false; }
%type actions {struct actions}
actions(A) ::= . { A = (struct actions){0, 0, 0}; }
actions(A) ::= actions(L) LIKE_KW name. { A = L; } // MATCH, which means nothing
actions(A) ::= actions(L) ON DELETE action(X). {
    A = L;
    A.on_delete = (uint8_t)X;
}
actions(A) ::= actions(L) ON UPDATE action(X). {
    A = L;
    A.on_update = (uint8_t)X;
}
%type action {int}
action(A) ::= NO ACTION. { A = ACTION_NONE; }
action(A) ::= RESTRICT. { A = ACTION_RESTRICT; }
action(A) ::= CASCADE. { A = ACTION_CASCADE; }
action(A) ::= SET NULL. { A = ACTION_SET_NULL; }
action(A) ::= SET DEFAULT. { A = ACTION_SET_DEFAULT; }

%type autoincrement {int}
autoincrement(A) ::= . { A = false; }
autoincrement(A) ::= AUTOINCR. { A = true; }
%type on_conflict {int}
on_conflict(A) ::= . { A = CONFLICT_DEFAULT; }
on_conflict(A) ::= ON_CONFLICT resolution(R). { A = R; }

table_constraints(A) ::= . { A = (struct constraints){0}; }
table_constraints(A) ::= COMMA table_constraint_list(L). { A = L; }
%type table_constraint_list {struct constraints}
table_constraint_list(A) ::= table_constraint(C). {
    A = sdb__parse_constrain((struct constraints){0}, C);
}
table_constraint_list(A) ::= table_constraint_list(L) comma_opt table_constraint(C). {
    A = sdb__parse_constrain(L, C);
}
table_constraint(A) ::= CONSTRAINT name(N). { A = sdb__parse_constraint_name(p, N); }
comma_opt ::= .
comma_opt ::= COMMA.
table_constraint(A) ::= PRIMARY(T) KEY LP terms(L) autoincrement(X) RP on_conflict(C). {
    A = sdb__parse_constraint(p, CONSTRAINT_PRIMARY, T, C);
    A->columns = L;
    A->autoincrement = X;
}
table_constraint(A) ::= FOREIGN(T) KEY LP names(C) RP REFERENCES name(N) names_opt(L) actions(X)
                        deferrable_opt(D). {
    A = sdb__parse_constraint(p, CONSTRAINT_REFERENCES, T, CONFLICT_DEFAULT);
    A->columns = C;
    A->text = sdb__parse_name(p, N);
    A->target = L;
    A->actions = X;
    A->actions.deferred = D;
}
table_constraint(A) ::= UNIQUE(T) LP terms(L) RP on_conflict(C). {
    A = sdb__parse_constraint(p, CONSTRAINT_UNIQUE, T, C);
    A->columns = L;
}
table_constraint(A) ::= CHECK(T) LP(B) expr(X) RP(E) on_conflict. {
    A = sdb__parse_constraint(p, CONSTRAINT_CHECK, T, CONFLICT_DEFAULT);
    A->expr = X;
    A->at = PLACE(B) + 1;
    A->size = PLACE(E) - A->at;
}

statement(A) ::= table(T) LP columns(C) table_constraints(L) RP options(O). {
    A = T;
    A->definition->columns = C.first;
    A->definition->constraints = L;
    sdb__parse_set_options(A->definition, O);
}
statement(A) ::= table(T) engine(O) AS select(S). {
    A = T;
    A->definition->select = S;
    sdb__parse_set_options(A->definition, O);
}
statement(A) ::= table(T) AS select(S). {
    A = T;
    A->definition->select = S;
}
%type options {struct table_options}
%type option {struct table_options}
%type engine {struct table_options}
options(A) ::= . { A = (struct table_options){0}; }
options(A) ::= option(A).
options(A) ::= options(X) COMMA(C) option(Y). { A = sdb__parse_join_options(p, X, C, Y); }
option(A) ::= WITHOUT ID(N). {
    A = (struct table_options){.without_rowid = sdb__parse_option(p, N, "rowid", 1)};
}
option(A) ::= ID(N). { A = sdb__parse_typing_option(p, N); }
option(A) ::= engine(A).
engine(A) ::= ID(N) EQ ID(E) arguments(R). { A = sdb__parse_engine(p, N, E, R); }
engine(A) ::= ID(N) EQ ID(E) WITH ARGUMENTS(R). { A = sdb__parse_engine(p, N, E, R); }

%type index {struct statement *}
index(A) ::= CREATE unique(Q) INDEX unless(U) full_name(F) ON name(N). {
    A = sdb__parse_definition(p, STATEMENT_CREATE_INDEX, F, U);
    A->definition->unique = Q;
    A->definition->on = sdb__parse_name(p, N);
}
index(A) ::= CREATE unique(Q) INDEX ON(T) name(N). {
    A = sdb__parse_definition(p, STATEMENT_CREATE_INDEX, &(struct source){.at = PLACE(T)}, false);
    A->definition->unique = Q;
    A->definition->is_unnamed = true;
    A->definition->on = sdb__parse_name(p, N);
}
statement(A) ::= index(I) LP terms(L) RP where(X). {
    A = I;
    A->definition->keys = L;
    A->definition->where = X;
    if (A->definition->is_unnamed) sdb__parse_name_index(p, A->definition);
}
statement(A) ::= index(I) USING name(M) LP(O) exprs(L) RP|OPERATOR_CLASS_RP(C) index_arguments(R)
                 where(X). {
    A = I;
    A->definition->keys = L;
    A->definition->where = X;
    A->definition->method = sdb__parse_method(p, M, R);
    sdb__parse_index_texts(p, A->definition->method, O, C);
    if (*C.text != ')') sdb__parse_operator_class(p, A->definition->method, C);
    if (A->definition->is_unnamed) sdb__parse_name_index(p, A->definition);
}
index_arguments(A) ::= . { A = NOTHING; }
index_arguments(A) ::= WITH ARGUMENTS(R). { A = R; }
statement(A) ::= CREATE VIRTUAL TABLE unless(U) full_name(F) USING name(M) arguments(R). {
    A = sdb__parse_definition(p, STATEMENT_CREATE_TABLE, F, U);
    A->definition->method = sdb__parse_method(p, M, R);
}
arguments(A) ::= . { A = NOTHING; }
arguments(A) ::= ARGUMENTS(A).
%type unique {int}
unique(A) ::= . { A = false; }
unique(A) ::= UNIQUE. { A = true; }

statement(A) ::= CREATE temporary(X) VIEW unless(U) full_name(F) names_opt(L) AS select(S). {
    A = sdb__parse_definition(p, STATEMENT_CREATE_VIEW, F, U);
    A->definition->temporary = X;
    A->definition->keys = L;
    A->definition->select = S;
}

statement(A) ::= CREATE MATERIALIZED VIEW unless(U) full_name(F) names_opt(L) materialization(M)
                 AS select(S). {
    A = sdb__parse_definition(p, STATEMENT_CREATE_VIEW, F, U);
    A->definition->materialization = M;
    A->definition->keys = L;
    A->definition->select = S;
}
// The `select` of these two statements has the rows to store in place of the query's.
statement(A) ::= CREATE DEFERRED MATERIALIZED VIEW unless(U) full_name(F) names_opt(L) ON_DEMAND
                 AS select(S). {
    A = sdb__parse_definition(p, STATEMENT_CREATE_VIEW, F, U);
    A->definition->materialization = MATERIALIZED_ON_DEMAND;
    A->definition->keys = L;
    A->definition->select = S;
    A->select = NEW(struct select);
}
statement(A) ::= REFRESH_VIEW full_name(F) INSERT VALUES(T) rows(R). {
    A = sdb__parse_definition(p, STATEMENT_DROP_VIEW, F, false);
    A->definition->materialization = MATERIALIZED_REFRESH;
    A->select = NEW(struct select);
    A->select->at = PLACE(T);
    A->select->values = R;
}
statement(A) ::= REFRESH_VIEW ID(W) full_name(F). {
    if (!sdb__phrase_match(W.text, W.text + W.size, "concurrently"))
        sdb__parse_fail(p, SDB_INVALID, PLACE(W), "expected one view name, or CONCURRENTLY");
    A = sdb__parse_definition(p, STATEMENT_DROP_VIEW, F, false);
    A->definition->materialization = MATERIALIZED_REFRESH;
}
%type materialization {uint8_t}
materialization(A) ::= . { A = MATERIALIZED_CURRENT; }
materialization(A) ::= ON_DEMAND. { A = MATERIALIZED_ON_DEMAND; }
statement(A) ::= DROP MATERIALIZED VIEW if_exists(U) full_name(F). {
    A = sdb__parse_definition(p, STATEMENT_DROP_VIEW, F, U);
    A->definition->materialization = MATERIALIZED_CURRENT;
}
statement(A) ::= REFRESH_VIEW full_name(F). {
    A = sdb__parse_definition(p, STATEMENT_DROP_VIEW, F, false);
    A->definition->materialization = MATERIALIZED_REFRESH;
}

statement(A) ::= DROP TABLE if_exists(U) full_name(F). {
    A = sdb__parse_definition(p, STATEMENT_DROP_TABLE, F, U);
}
statement(A) ::= DROP INDEX if_exists(U) full_name(F). {
    A = sdb__parse_definition(p, STATEMENT_DROP_INDEX, F, U);
}
statement(A) ::= DROP VIEW if_exists(U) full_name(F). {
    A = sdb__parse_definition(p, STATEMENT_DROP_VIEW, F, U);
}
statement(A) ::= ALTER TABLE full_name(F) RENAME TO name(N). {
    A = sdb__parse_definition(p, STATEMENT_ALTER_TABLE, F, false);
    A->definition->to = sdb__parse_name(p, N);
}
statement(A) ::= ALTER TABLE full_name(F) RENAME column_word name(O) TO name(N). {
    A = sdb__parse_definition(p, STATEMENT_ALTER_TABLE, F, false);
    A->definition->old = sdb__parse_name(p, O);
    A->definition->to = sdb__parse_name(p, N);
    A->definition->quoted = strchr("\"'`[", *N.text) != NULL;
}
statement(A) ::= ALTER TABLE full_name(F) ADD column_word column(C) more_columns(M). {
    A = sdb__parse_definition(p, STATEMENT_ALTER_TABLE, F, false);
    A->definition->columns = C;
    C->next = M.first;
}
%type more_columns { struct { struct column_definition *first, *last; } }
more_columns(A) ::= . { A.first = A.last = NULL; }
more_columns(A) ::= more_columns(A) COMMA ADD column_word column(C). {
    *(A.last ? &A.last->next : &A.first) = C;
    A.last = C;
}
statement(A) ::= ALTER TABLE full_name(F) DROP column_word name(O). {
    A = sdb__parse_definition(p, STATEMENT_ALTER_TABLE, F, false);
    A->definition->old = sdb__parse_name(p, O);
}
statement(A) ::= ALTER TABLE full_name(F) ALTER column_word name(N) SET NOT(T) NULL on_conflict. {
    A = alter_constraint(p, F, ALTER_SET_NOT_NULL, N, T);
}
statement(A) ::= ALTER TABLE full_name(F) ALTER column_word name(N) DROP NOT NULL. {
    A = alter_constraint(p, F, ALTER_DROP_NOT_NULL, N, NOTHING);
}
statement(A) ::= ALTER TABLE full_name(F) ALTER column_word name(N) TO column(C). {
    A = alter_constraint(p, F, ALTER_REDEFINE_COLUMN, N, NOTHING);
    A->definition->constraint_at = C->at;
}
statement(A) ::= ALTER TABLE full_name(F) ALTER column_word name(N) SET DEFAULT(T) expr(X). {
    A = alter_constraint(p, F, ALTER_SET_DEFAULT, N, token_after(p, T));
    A->definition->where = X;
}
statement(A) ::= ALTER TABLE full_name(F) ALTER column_word name(N) DROP DEFAULT. {
    A = alter_constraint(p, F, ALTER_DROP_DEFAULT, N, NOTHING);
}
statement(A) ::= ALTER TABLE full_name(F) ADD(T) table_constraint(C). {
    A = add_constraint(p, F, NOTHING, C, token_after(p, T));
}
statement(A) ::= ALTER TABLE full_name(F) ADD CONSTRAINT(T) name(N) table_constraint(C). {
    A = add_constraint(p, F, N, C, T);
}
statement(A) ::= ALTER TABLE full_name(F) DROP CONSTRAINT name(N). {
    A = alter_constraint(p, F, ALTER_DROP_CONSTRAINT, N, NOTHING);
}
column_word ::= .
column_word ::= COLUMN.

statement(A) ::= DROP TRIGGER if_exists(U) full_name(F). {
    A = sdb__parse_definition(p, STATEMENT_DROP_TRIGGER, F, U);
}

// Its text goes up to END: what stands between its steps does not end the statement.
statement(A) ::= trigger(T) when(X) BEGIN steps(S) END. {
    A = T;
    A->definition->where = X;
    A->definition->steps = S;
}
%type trigger {struct statement *}
trigger(A) ::= CREATE temporary(X) TRIGGER unless(U) full_name(F) time(W) event(E) ON full_name(N)
               for_each_row. {
    A = sdb__parse_definition(p, STATEMENT_CREATE_TRIGGER, F, U);
    A->definition->temporary = X;
    A->definition->time = (uint8_t)W;
    A->definition->event = E.kind;
    A->definition->keys = E.columns;
    A->definition->on_schema = N->schema;
    A->definition->on = N->name;
    p->in_trigger = true;
}
%type time {int}
time(A) ::= . { A = TRIGGER_BEFORE; }
time(A) ::= BEFORE. { A = TRIGGER_BEFORE; }
time(A) ::= AFTER. { A = TRIGGER_AFTER; }
time(A) ::= INSTEAD OF. { A = TRIGGER_INSTEAD; }
%type event {struct event}
event(A) ::= DELETE. { A = (struct event){STATEMENT_DELETE, {0}}; }
event(A) ::= INSERT. { A = (struct event){STATEMENT_INSERT, {0}}; }
event(A) ::= UPDATE. { A = (struct event){STATEMENT_UPDATE, {0}}; }
event(A) ::= UPDATE OF names(L). { A = (struct event){STATEMENT_UPDATE, L}; }
for_each_row ::= .
for_each_row ::= FOR EACH ROW.
%type when {struct expr *}
when(A) ::= . { A = NULL; }
when(A) ::= WHEN expr(X). { A = X; }
%type steps {struct statement *}
steps(A) ::= step(S) SEMI. { A = sdb__parse_step(p, NULL, S); }
steps(A) ::= steps(L) step(S) SEMI. { A = sdb__parse_step(p, L, S); }

term(A) ::= RAISE(T) LP IGNORE RP. { A = sdb__parse_raise(p, T, CONFLICT_IGNORE, NULL); }
term(A) ::= RAISE(T) LP resolution(R) COMMA expr(X) RP. { A = sdb__parse_raise(p, T, R, X); }

statement(A) ::= VACUUM into(S). {
    A = sdb__parse_plain(p, STATEMENT_VACUUM, NOTHING);
    A->select = S;
}
statement(A) ::= VACUUM name(N) into(S). {
    A = sdb__parse_plain(p, STATEMENT_VACUUM, N);
    A->select = S;
}
%type into {struct select *}
into(A) ::= . { A = NULL; }
into(A) ::= INTO expr(X). {
    A = NEW(struct select);
    A->result = sdb__parse_add(p, (struct items){0}, X, NOTHING);
}
statement(A) ::= ANALYZE. {
    struct source all = {0};

    A = sdb__parse_definition(p, STATEMENT_ANALYZE, &all, false);
}
statement(A) ::= ANALYZE full_name(F). {
    A = sdb__parse_definition(p, STATEMENT_ANALYZE, F, false);
}
statement(A) ::= REINDEX. { A = sdb__parse_plain(p, STATEMENT_REINDEX, NOTHING); }
statement(A) ::= REINDEX full_name(F). {
    A = sdb__parse_plain(p, STATEMENT_REINDEX, NOTHING);
    A->schema = F->schema;
    A->name = F->name;
}

// What they are told is a row of a SELECT, in which a name stands for itself.
%type attached {struct items}
attached(A) ::= expr(X). { A = sdb__parse_add(p, (struct items){0}, sdb__parse_word(X), NOTHING); }
statement(A) ::= ATTACH database attached(L) AS expr(Y). {
    A = sdb__parse_plain(p, STATEMENT_ATTACH, NOTHING);
    A->select = NEW(struct select);
    A->select->result = sdb__parse_add(p, L, sdb__parse_word(Y), NOTHING);
}
statement(A) ::= ATTACH database attached(L) AS expr(Y) KEY expr(K). {
    A = sdb__parse_plain(p, STATEMENT_ATTACH, NOTHING);
    A->select = NEW(struct select);
    L = sdb__parse_add(p, L, sdb__parse_word(Y), NOTHING);
    A->select->result = sdb__parse_add(p, L, sdb__parse_word(K), NOTHING);
}
statement(A) ::= DETACH database attached(L). {
    A = sdb__parse_plain(p, STATEMENT_DETACH, NOTHING);
    A->select = NEW(struct select);
    A->select->result = L;
}
database ::= .
database ::= DATABASE.

// ---- transactions -------------------------------------------------------------------------------

statement(A) ::= BEGIN begin_kind(K) begun(I). {
    A = sdb__parse_plain(p, STATEMENT_BEGIN, NOTHING);
    A->serializable = I;
    A->immediate = K;
}
%type begun {bool}
begun(A) ::= isolation(A).
begun(A) ::= TRANSACTION isolation(I). { A = I; }
begun(A) ::= TRANSACTION name. { A = false; }
%type isolation {bool}
isolation(A) ::= . { A = false; }
isolation(A) ::= ISOLATION name(L) name(X). {
    A = is_word(p, X, "SERIALIZABLE");
    if (!is_word(p, L, "LEVEL") || (!A && !is_word(p, X, "SNAPSHOT")))
        sdb__parse_fail(p, SDB_INVALID, PLACE(L),
                        "unknown isolation level; use ISOLATION LEVEL SNAPSHOT or SERIALIZABLE");
}
%type begin_kind {bool}
begin_kind(A) ::= . { A = false; }
begin_kind(A) ::= DEFERRED. { A = false; }
begin_kind(A) ::= IMMEDIATE|EXCLUSIVE. { A = true; }
transaction ::= .
transaction ::= TRANSACTION.
transaction ::= TRANSACTION name.
statement(A) ::= COMMIT|END transaction. { A = sdb__parse_plain(p, STATEMENT_COMMIT, NOTHING); }
statement(A) ::= ROLLBACK transaction. { A = sdb__parse_plain(p, STATEMENT_ROLLBACK, NOTHING); }
statement(A) ::= ROLLBACK transaction TO savepoint name(N). {
    A = sdb__parse_plain(p, STATEMENT_ROLLBACK_TO, N);
}
statement(A) ::= SAVEPOINT name(N). { A = sdb__parse_plain(p, STATEMENT_SAVEPOINT, N); }
statement(A) ::= RELEASE savepoint name(N). { A = sdb__parse_plain(p, STATEMENT_RELEASE, N); }
savepoint ::= .
savepoint ::= SAVEPOINT.
statement(A) ::= PREPARE_TRANSACTION STRING(N). { A = sdb__parse_plain(p, STATEMENT_PREPARE, N); }
statement(A) ::= COMMIT_PREPARED STRING(N). {
    A = sdb__parse_plain(p, STATEMENT_COMMIT_PREPARED, N);
}
statement(A) ::= ROLLBACK_PREPARED STRING(N). {
    A = sdb__parse_plain(p, STATEMENT_ROLLBACK_PREPARED, N);
}

// ---- pragmas ------------------------------------------------------------------------------------

statement(A) ::= PRAGMA full_name(F). {
    A = sdb__parse_plain(p, STATEMENT_PRAGMA, NOTHING);
    A->schema = F->schema;
    A->name = F->name;
}
statement(A) ::= PRAGMA full_name(F) EQ pragma_value(X). {
    A = sdb__parse_plain(p, STATEMENT_PRAGMA, NOTHING);
    A->schema = F->schema;
    A->name = F->name;
    A->expr = X;
}
statement(A) ::= PRAGMA full_name(F) LP pragma_value(X) RP. {
    A = sdb__parse_plain(p, STATEMENT_PRAGMA, NOTHING);
    A->schema = F->schema;
    A->name = F->name;
    A->expr = X;
}
%type pragma_value {struct expr *}
pragma_value(A) ::= expr(A).
pragma_value(A) ::= ON|DELETE|DEFAULT(T). { A = sdb__parse_column(p, NOTHING, NOTHING, T); }

// ---- extended syntax: expressions ---------------------------------------------------------------

expr(A) ::= expr(X) DOUBLE_COLON cast_type(T). {
    if (!p->is_standard && p->last.text == T.text + T.size && p->last.size && *p->last.text == '[')
        parse_reject(p, p->last); // a subscript, which would be taken for an alias
    A = sdb__parse_cast_to(p, OP_CAST, X, T);
}
cast_type(A) ::= ID|TYPE_NAME(A).
cast_type(A) ::= ID|TYPE_NAME(X) LP number RP(Y). { A = sdb__parse_span(X, Y); }
cast_type(A) ::= ID|TYPE_NAME(X) LP number COMMA number RP(Y). { A = sdb__parse_span(X, Y); }
term(A) ::= TRY_CAST LP expr(X) AS type(T) RP. { A = sdb__parse_cast_to(p, OP_TRY_CAST, X, T); }
term(A) ::= TYPE_NAME(T) STRING(S). {
    A = sdb__parse_cast_to(p, OP_CAST, sdb__parse_literal(p, S), T);
}
term(A) ::= INTERVAL(T) STRING(S). {
    A = sdb__parse_cast_to(p, OP_CAST, sdb__parse_literal(p, S), T);
}
term(A) ::= INTERVAL(T) unit_count(X) UNIT(U). { A = sdb__parse_interval(p, T, X, U); }
%type unit_count {struct expr *}
unit_count(A) ::= STRING(T). { A = sdb__parse_literal(p, T); }
unit_count(A) ::= INTEGER(T). { A = sdb__parse_literal(p, T); }
unit_count(A) ::= VARIABLE(T). { A = sdb__parse_param(p, T); }
unit_count(A) ::= LP expr(X) RP. { A = X; }

expr(A) ::= expr(X) SPATIAL_OPERATOR(T) expr(Y). {
    A = sdb__parse_named_call(p, sdb__operator_function(T), items_with(p, items_of_one(p, X), Y),
                              PLACE(T));
}
// ST_AsMVT(t.*) is ST_AsMVT(t).
term(A) ::= ROW_CALL(T) row_arguments(L) RP. {
    A = sdb__parse_named_call(p, "st_asmvt", L, PLACE(T));
}
%type row_arguments {struct items}
row_arguments(A) ::= ID(N) DOT STAR. {
    A = items_of_one(p, sdb__parse_column(p, NOTHING, NOTHING, N));
}
row_arguments(A) ::= row_arguments(L) COMMA expr(X). { A = items_with(p, L, X); }

expr(A) ::= expr(X) AT_TIME_ZONE(T) expr(Z). {
    A = sdb__parse_named_call(p, "timezone", items_with(p, items_of_one(p, Z), X), PLACE(T));
}

expr(A) ::= expr(X) EQ ANY(Q) LP select(S) RP. { A = sdb__parse_quantified(p, X, OP_EQ, Q, S); }
expr(A) ::= expr(X) NE ANY(Q) LP select(S) RP. { A = sdb__parse_quantified(p, X, OP_NE, Q, S); }
expr(A) ::= expr(X) LT ANY(Q) LP select(S) RP. { A = sdb__parse_quantified(p, X, OP_LT, Q, S); }
expr(A) ::= expr(X) LE ANY(Q) LP select(S) RP. { A = sdb__parse_quantified(p, X, OP_LE, Q, S); }
expr(A) ::= expr(X) GT ANY(Q) LP select(S) RP. { A = sdb__parse_quantified(p, X, OP_GT, Q, S); }
expr(A) ::= expr(X) GE ANY(Q) LP select(S) RP. { A = sdb__parse_quantified(p, X, OP_GE, Q, S); }

// In any other call, FROM follows a missing parenthesis, and is reported as SQLite does.
%type call_from {struct call_head}
call_from(A) ::= called(N) LP distinct exprs(L) ARGUMENT_FROM(T). {
    if (!is_word(p, N, "EXTRACT") && !is_word(p, N, "SUBSTRING") && !is_word(p, N, "TRIM"))
        parse_reject(p, T);
    A = (struct call_head){N, L.first};
}
term(A) ::= call_from(C) expr(X) RP. { A = sdb__parse_keyword_call(p, C, X, NULL); }
term(A) ::= call_from(C) expr(X) ARGUMENT_FOR expr(Y) RP. {
    A = sdb__parse_keyword_call(p, C, X, Y);
}
term(A) ::= called(N) LP distinct exprs(L) ARGUMENT_FOR expr(Y) RP. {
    A = sdb__parse_keyword_call(p, (struct call_head){N, L.first}, NULL, Y);
}
term(A) ::= TRIM(T) expr(C) FROM expr(X) RP. { A = sdb__parse_trim(p, T, C, X); }
term(A) ::= TRIM(T) FROM expr(X) RP. { A = sdb__parse_trim(p, T, NULL, X); }
term(A) ::= called(N) LP distinct(D) exprs_opt(L) RP WITHIN_GROUP LP ORDER BY terms(O) RP filter(F)
            over(W). {
    A = sdb__parse_within_group(p, N, L, O);
    A->distinct = D;
    A->filter = F;
    A->window = W;
}

// ---- the standard dialect (dialect.h) -----------------------------------------------------------

expr(A) ::= expr(X) LOOSE_CONCAT expr(Y). { A = sdb__parse_binary(p, OP_CONCAT, X, Y); }
expr(A) ::= expr(X) INTEGER_SLASH expr(Y). {
    A = sdb__parse_named_call(p, "divide", items_with(p, items_of_one(p, X), Y), X->at);
}
expr(A) ::= expr(X) POWER expr(Y). {
    A = sdb__parse_named_call(p, "pow", items_with(p, items_of_one(p, X), Y), X->at);
}
expr(A) ::= expr(X) REGEX(T) expr(Y). { A = sdb__dialect_regex(p, T, X, Y); }
constraint(A) ::= IDENTITY(T). { A = sdb__dialect_identity(p, T, NOTHING); }
constraint(A) ::= IDENTITY(T) LP(B) identity_options RP(E). {
    A = sdb__dialect_identity(p, T, sdb__parse_span(B, E));
}
identity_options ::= .
identity_options ::= identity_options ID|INTEGER|MINUS.

// ---- lists, structs and lambdas (nested_syntax.h) -----------------------------------------------

type_words(A) ::= NESTED_TYPE(A).
cast_type(A) ::= NESTED_TYPE(A).

%type list {struct expr *}
%type elements {struct items}
term(A) ::= list(A).
term(A) ::= ARRAY list(X). { A = X; }
term(A) ::= ARRAY(T) LP select(S) RP. { A = sdb__parse_array_query(p, T, S); }
list(A) ::= LBRACKET(T) elements(L) RBRACKET. { A = sdb__parse_list_literal(p, L, PLACE(T)); }
elements(A) ::= exprs_opt(A).
elements(A) ::= exprs(A) COMMA.
list(A) ::= LBRACKET expr(X) ARGUMENT_FOR ID(N) IN expr(L) list_condition(C) RBRACKET. {
    if (C) L = sdb__parse_call_of_two(p, "list_filter", L, sdb__parse_lambda(p, N, C));
    A = sdb__parse_call_of_two(p, "list_transform", L, sdb__parse_lambda(p, N, X));
}
%type list_condition {struct expr *}
list_condition(A) ::= . { A = NULL; }
list_condition(A) ::= LIST_IF expr(X). { A = X; }
expr(A) ::= expr(X) in(W) list(L). [IN] {
    A = sdb__parse_not(p, W.negated, sdb__parse_call_of_two(p, "list_contains", L, X));
}
expr(A) ::= expr(X) in(W) VARIABLE(T). [IN] {
    struct expr *list = sdb__parse_param(p, T);

    A = sdb__parse_not(p, W.negated, sdb__parse_call_of_two(p, sdb__in_parameter, list, X));
}

%type fields {struct items}
term(A) ::= LBRACE(T) fields(L) comma_opt RBRACE. {
    A = sdb__parse_named_call(p, "struct_pack", L, PLACE(T));
}
fields(A) ::= name(N) COLON expr(X). { A = sdb__parse_add(p, (struct items){0}, X, N); }
fields(A) ::= fields(L) COMMA name(N) COLON expr(X). { A = sdb__parse_add(p, L, X, N); }
exprs(A) ::= FIELD_NAME(N) expr(X). { A = sdb__parse_add(p, (struct items){0}, X, N); }
exprs(A) ::= exprs(L) COMMA FIELD_NAME(N) expr(X). { A = sdb__parse_add(p, L, X, N); }
exprs(A) ::= exprs(L) COMMA LAMBDA(T) expr(X). { A = items_with(p, L, sdb__parse_lambda(p, T, X)); }

expr(A) ::= expr(X) FIELD_DOT name(N). { A = sdb__parse_field(p, X, sdb__parse_name(p, N)); }
expr(A) ::= expr(X) LBRACKET expr(Y) RBRACKET. {
    A = sdb__parse_call_of_two(p, "list_extract", X, Y);
}
expr(A) ::= expr(X) LBRACKET slice_bound(F) COLON slice_bound(T) RBRACKET. {
    A = sdb__parse_slice(p, X, F, T, NULL);
}
expr(A) ::= expr(X) LBRACKET slice_bound(F) COLON slice_bound(T) COLON(C) expr(S) RBRACKET. {
    if (!F || !T) parse_reject(p, C); // its meaning would depend on the sign of the step
    A = sdb__parse_slice(p, X, F, T, S);
}
%type slice_bound {struct expr *}
slice_bound(A) ::= . { A = NULL; }
slice_bound(A) ::= expr(A).

// ---- extended syntax: queries -------------------------------------------------------------------

core(A) ::= SELECT(T) DISTINCT_ON LP exprs(L) RP result(R) from(F) clauses(C). {
    A = new_core(p, C, T, R, F);
    A->distinct_on = sdb__parse_list(p, EXPR_ROW, T, NULL, L);
}
core(A) ::= LEADING_FROM(T) sources(F) clauses(C). {
    A = new_core(p, C, T, items_of_one(p, sdb__parse_star(p, NOTHING, T)), F);
}
core(A) ::= LEADING_FROM(T) sources(F) SELECT distinct(D) result(R) clauses(C). {
    A = new_core(p, C, T, R, F);
    A->distinct = D;
}
core(A) ::= QUERY_LP(T) select(S) RP. { A = sdb__parse_select_query(p, S, INSPECT_NONE, PLACE(T)); }
clauses(A) ::= clauses(A) QUALIFY(T) expr(X). {
    if (A->qualify) parse_reject(p, T);
    A->qualify = X;
}

// A star's list has the columns that it modifies, as names (shorthands.c).
result(A) ::= result_before(L) STAR(T) modifiers(M). {
    A = items_with(p, L.items, sdb__parse_star(p, NOTHING, T));
    A.last->expr->list = M;
}
result(A) ::= result_before(L) name(N) DOT STAR(T) modifiers(M). {
    A = items_with(p, L.items, sdb__parse_star(p, N, T));
    A.last->expr->list = M;
}
%type modifiers {struct items}
%type modifier {struct items}
%type excluded {struct items}
%type replaced {struct items}
%type replacement {struct items}
%type renamed {struct items}
%type starred {struct expr *}
modifiers(A) ::= modifier(A).
modifiers(A) ::= modifiers(L) modifier(M). { A = sdb__parse_append(L, M); }
modifier(A) ::= STAR_EXCLUDE starred(X). { A = items_of_one(p, X); }
modifier(A) ::= STAR_EXCLUDE LP excluded(L) RP. { A = L; }
modifier(A) ::= STAR_REPLACE LP replaced(L) RP. { A = L; }
modifier(A) ::= STAR_RENAME LP renamed(L) RP. { A = L; }
excluded(A) ::= starred(X). { A = items_of_one(p, X); }
excluded(A) ::= excluded(L) COMMA starred(X). { A = items_with(p, L, X); }
replaced(A) ::= replacement(A).
replaced(A) ::= replaced(L) COMMA replacement(R). { A = sdb__parse_append(L, R); }
replacement(A) ::= expr(X) AS name(N). {
    A = sdb__parse_add(p, (struct items){0}, sdb__parse_column(p, NOTHING, NOTHING, N), N);
    A.last->expr->left = X;
}
renamed(A) ::= starred(X) AS name(N). { A = sdb__parse_add(p, (struct items){0}, X, N); }
renamed(A) ::= renamed(L) COMMA starred(X) AS name(N). { A = sdb__parse_add(p, L, X, N); }
starred(A) ::= name(N). { A = sdb__parse_column(p, NOTHING, NOTHING, N); }
starred(A) ::= name(T) DOT name(N). { A = sdb__parse_column(p, NOTHING, T, N); }

source(A) ::= source(S) ALIASES_LP(T) names(L) RP. {
    if (!S->alias || S->column_aliases) parse_reject(p, T);
    if (S->select) S->select->grouped = false;
    A = sdb__parse_column_aliases(p, S, L);
}
source(A) ::= LATERAL_CALL full_name(N) LP exprs_opt(X) RP alias(L). {
    A = N;
    A->is_call = true;
    A->args = X;
    A->alias = sdb__parse_name(p, L);
}
join(A) ::= ASOF(W) JOIN. { A = sdb__parse_join_match(p, W, JOIN_INNER); }
join(A) ::= ASOF(W) join_word(X) JOIN. {
    A = sdb__parse_join_match(p, W, sdb__parse_join_kind(p, X, NOTHING, NOTHING));
}
join(A) ::= ASOF(W) join_word(X) join_word(Y) JOIN. {
    A = sdb__parse_join_match(p, W, sdb__parse_join_kind(p, X, Y, NOTHING));
}
join(A) ::= SEMI_OR_ANTI(W) JOIN. { A = sdb__parse_join_match(p, W, JOIN_INNER); }
join(A) ::= join_word(X) SEMI_OR_ANTI(W) JOIN. {
    A = sdb__parse_join_match(p, W, sdb__parse_join_kind(p, X, NOTHING, NOTHING));
}

compound(A) ::= compound(B) compound_word(W) BY_NAME(T) core(S). {
    if (W != COMPOUND_UNION && W != COMPOUND_UNION_ALL) parse_reject(p, T);
    A = sdb__parse_union_by_name(p, B, (enum compound)W, S);
}

source(A) ::= source(S) PIVOT_CLAUSE LP result(G) ARGUMENT_FOR starred(C) IN LP result(L) RP
              pivot_group(Y) RP alias(N). {
    A = sdb__parse_pivot(p, S, (struct pivot){C, L, G, Y, NULL, false}, N);
}
core(A) ::= PIVOT source(S) ON starred(C) pivot_list(L) pivot_using(G) pivot_group(Y). {
    A = sdb__parse_select_source(
        p, sdb__parse_pivot(p, S, (struct pivot){C, L, G, Y, NULL, false}, NOTHING));
}
%type pivot_list {struct items}
%type pivot_using {struct items}
%type pivot_group {struct items}
pivot_list(A) ::= . { A = (struct items){0}; }
pivot_list(A) ::= IN LP result(L) RP. { A = L; }
pivot_using(A) ::= . { A = (struct items){0}; }
pivot_using(A) ::= USING result(L). { A = L; }
pivot_group(A) ::= . { A = (struct items){0}; }
pivot_group(A) ::= GROUP BY exprs(L). { A = L; }
source(A) ::= source(S) UNPIVOT_CLAUSE|UNPIVOT_WITH_NULLS(T) LP name(V) FOR starred(C) IN LP
              result(L) RP RP alias(N). {
    const struct pivot pivot = {C, L, .value_name = sdb__parse_name(p, V),
                                .keeps_nulls = @T == TK_UNPIVOT_WITH_NULLS};

    A = sdb__parse_pivot(p, S, pivot, N);
    (void)T;
}
core(A) ::= UNPIVOT source(S) ON result(L) unpivot_names(P). {
    P.list = L;
    A = sdb__parse_select_source(p, sdb__parse_pivot(p, S, P, NOTHING));
}
%type unpivot_names {struct pivot}
unpivot_names(A) ::= . {
    A = (struct pivot){NEW(struct expr), .value_name = "value"};
    A.column->name = "name";
}
unpivot_names(A) ::= INTO_NAME starred(C) ID(W) name(V). {
    if (!is_word(p, W, "VALUE")) parse_reject(p, W);
    A = (struct pivot){C, .value_name = sdb__parse_name(p, V)};
}

// ROLLUP and CUBE are parsed as calls (grouping_sets.c).
group_by(A) ::= GROUP BY ALL_COLUMNS(T). { A = items_of_one(p, sdb__parse_star(p, NOTHING, T)); }
%type group_terms {struct items}
%type group_term {struct expr *}
group_terms(A) ::= group_term(X). { A = items_of_one(p, X); }
group_terms(A) ::= group_terms(L) COMMA group_term(X). { A = items_with(p, L, X); }
group_term(A) ::= expr(A).
group_term(A) ::= EMPTY_SET(T). { A = sdb__parse_list(p, EXPR_ROW, T, NULL, (struct items){0}); }
group_term(A) ::= GROUPING_SETS(T) LP group_terms(L) RP. {
    A = sdb__parse_named_call(p, sdb__grouping_sets, L, PLACE(T));
}

select(A) ::= with(W) compound(S) ORDER BY ALL_COLUMNS(T) descending(D) nulls(N) limit(L). {
    A = S->values && !S->before ? sdb__parse_select_query(p, S, INSPECT_NONE, S->at) : S;
    A->with = W;
    A->order = items_of_one(p, sdb__parse_star(p, NOTHING, T));
    A->order.last->descending = D;
    A->order.last->nulls_first = N == 1;
    A->order.last->nulls_last = N != 1;
    A->limit = L.count;
    A->offset = L.offset;
}

limit(A) ::= fetch(X). { A = (struct limits){X, NULL}; }
limit(A) ::= fetch(X) skip(Y). { A = (struct limits){X, Y}; }
limit(A) ::= skip(Y). { A = (struct limits){integer(p, -1), Y}; }
limit(A) ::= skip(Y) fetch(X). { A = (struct limits){X, Y}; }
limit(A) ::= skip(Y) LIMIT expr(X). { A = (struct limits){X, Y}; }
%type fetch {struct expr *}
fetch(A) ::= LIMIT_ALL. { A = integer(p, -1); }
fetch(A) ::= FETCH ROWS_ONLY. { A = integer(p, 1); }
fetch(A) ::= FETCH expr(X) ROWS_ONLY. { A = X; }
%type skip {struct expr *}
skip(A) ::= LEADING_OFFSET expr(X). { A = X; }
skip(A) ::= LEADING_OFFSET expr(X) ROW|ROWS. { A = X; }

// ---- extended syntax: statements ----------------------------------------------------------------

select(A) ::= DESCRIBE(T) inspected(S). {
    A = sdb__parse_select_query(p, S, INSPECT_DESCRIBE, PLACE(T));
}
select(A) ::= SUMMARIZE(T) inspected(S). {
    A = sdb__parse_select_query(p, S, INSPECT_SUMMARIZE, PLACE(T));
}
select(A) ::= SHOW_TABLES(T). { A = sdb__parse_select_query(p, NULL, INSPECT_TABLES, PLACE(T)); }
%type inspected {struct select *}
inspected(A) ::= select(A).
inspected(A) ::= in_source(F). { A = sdb__parse_select_source(p, F); }
inspected(A) ::= TABLE full_name(F). { A = sdb__parse_select_source(p, F); }

row_values(A) ::= DEFAULT_VALUE(T). { A = items_of_one(p, sdb__parse_default(p, T, true)); }
row_values(A) ::= row_values(L) COMMA DEFAULT_VALUE(T). {
    A = items_with(p, L, sdb__parse_default(p, T, true));
}
set(A) ::= name(N) EQ DEFAULT_VALUE(T). {
    A = sdb__parse_add(p, (struct items){0}, sdb__parse_default(p, T, false), N);
}

step(A) ::= TRUNCATE full_name(F). { A = sdb__parse_change(p, STATEMENT_DELETE, NULL, F, NOTHING); }
step(A) ::= with(W) DELETE FROM full_name(F) target_alias(N) USING sources(Y) where(X)
            returning(R). {
    A = sdb__parse_change(p, STATEMENT_DELETE, W, F, N);
    A->change->from = Y;
    A->change->where = X;
    A->change->returning = R;
}
target_alias(A) ::= alias_as(A).
target_alias(A) ::= ALIAS_BEFORE_USING(A).

step(A) ::= with(W) MERGE_INTO full_name(F) target_alias(N) USING source(S) ON expr(X)
            merge_clauses(L) returning(R). {
    A = sdb__parse_change(p, STATEMENT_INSERT, W, F, N);
    A->change->from = sdb__parse_join(p, (struct sources){0}, S, JOIN_INNER);
    A->change->where = X;
    A->change->merge = L;
    A->change->returning = R;
    sdb__parse_merge(p, A->change);
}
%type merge_clauses {struct merge_clause *}
%type merge_clause {struct merge_clause *}
%type merge_match {uint8_t}
%type merge_condition {struct expr *}
%type merge_action {struct statement *}
merge_clauses(A) ::= merge_clause(A).
merge_clauses(A) ::= merge_clauses(A) merge_clause(C). {
    A->last->next = C;
    A->last = C;
}
merge_clause(A) ::= merge_match(M) merge_condition(X) THEN merge_action(S). {
    A = NEW(struct merge_clause);
    *A = (struct merge_clause){NULL, A, M, X, S};
}
merge_match(A) ::= WHEN_BOTH. { A = MERGE_BOTH; }
merge_match(A) ::= WHEN_SOURCE_ONLY. { A = MERGE_SOURCE_ONLY; }
merge_match(A) ::= WHEN_TARGET_ONLY. { A = MERGE_TARGET_ONLY; }
merge_condition(A) ::= . { A = NULL; }
merge_condition(A) ::= AND expr(X). { A = X; }
merge_action(A) ::= DO NOTHING. { A = NULL; }
merge_action(A) ::= DELETE. { A = sdb__parse_change(p, STATEMENT_DELETE, NULL, NULL, NOTHING); }
merge_action(A) ::= UPDATE SET sets(S). {
    A = sdb__parse_change(p, STATEMENT_UPDATE, NULL, NULL, NOTHING);
    A->change->columns = S;
}
merge_action(A) ::= INSERT DEFAULT VALUES. {
    A = sdb__parse_change(p, STATEMENT_INSERT, NULL, NULL, NOTHING);
}
merge_action(A) ::= INSERT names_opt(L) VALUES(T) LP row_values(V) RP. {
    struct select *select = NEW(struct select);

    select->at = PLACE(T);
    select->values = NEW(struct rows);
    select->values->items = V;
    sdb__parse_take_defaults(p, select);
    A = sdb__parse_change(p, STATEMENT_INSERT, NULL, NULL, NOTHING);
    A->change->columns = L;
    A->change->select = select;
}

statement(A) ::= ALTER TABLE full_name(F) ALTER column_word name(N) COLUMN_TYPE type(T)
                 conversion(X). {
    if (!T.size) parse_reject(p, p->last);
    A = alter_constraint(p, F, ALTER_TYPE, N, T);
    A->definition->conversion = X;
}
%type conversion {struct expr *}
conversion(A) ::= . { A = NULL; }
conversion(A) ::= USING expr(X). { A = X; }
statement(A) ::= ALTER TABLE full_name(F) ADD column_word IF_ABSENT column(C). {
    A = sdb__parse_definition(p, STATEMENT_ALTER_TABLE, F, true);
    A->definition->columns = C;
}
statement(A) ::= ALTER TABLE full_name(F) DROP column_word IF_PRESENT name(O). {
    A = sdb__parse_definition(p, STATEMENT_ALTER_TABLE, F, true);
    A->definition->old = sdb__parse_name(p, O);
}
statement(A) ::= ALTER TABLE full_name(F) DROP CONSTRAINT IF_PRESENT name(N). {
    A = alter_constraint(p, F, ALTER_DROP_CONSTRAINT, N, NOTHING);
    A->definition->lenient = true;
}

statement(A) ::= ALTER TABLE full_name(F) SET_DIALECT dialect_mode(M). {
    A = alter_constraint(p, F, M, NOTHING, NOTHING);
}
// The catalog's name stands for its whole database.
statement(A) ::= ALTER ALTERED_DATABASE(T) altered_name(N) SET_DIALECT dialect_mode(M). {
    struct source catalog = {.schema = N, .name = "sqlite_master", .at = PLACE(T)};

    A = alter_constraint(p, &catalog, M, NOTHING, NOTHING);
}
%type altered_name {const char *}
altered_name(A) ::= . { A = "main"; }
altered_name(A) ::= name(N). { A = sdb__parse_name(p, N); }
%type dialect_mode {enum alter_kind}
dialect_mode(A) ::= . { A = ALTER_DIALECT; }
dialect_mode(A) ::= FORCE. { A = ALTER_DIALECT_FORCE; }
dialect_mode(A) ::= DRY_RUN. { A = ALTER_DIALECT_DRY_RUN; }

statement(A) ::= COPY full_name(F) names_opt(L) TO|FROM(D) STRING(P) copy_options(O). {
    A = sdb__parse_copy(p, (struct copy){F, L, @D == TK_FROM, sdb__parse_name(p, P), O, NULL},
                        NULL);
}
statement(A) ::= COPY LP(B) select(S) RP(E) TO STRING(P) copy_options(O). {
    A = sdb__parse_copy(p, (struct copy){.path = sdb__parse_name(p, P), .options = O}, S);
    A->copy->query = sdb__parse_name(p, (struct token){B.text + 1, PLACE(E) - PLACE(B) - 1});
}
%type copy_options {struct items}
%type copy_list {struct items}
%type copy_words {struct items}
%type copy_value {struct expr *}
copy_options(A) ::= copy_with LP copy_list(L) RP. { A = L; }
copy_options(A) ::= copy_with copy_words(L). { A = L; }
copy_with ::= .
copy_with ::= WITH.
copy_name(A) ::= ID|NULL|ESCAPE(A).
copy_list(A) ::= copy_name(N) copy_value(X). { A = sdb__parse_add(p, (struct items){0}, X, N); }
copy_list(A) ::= copy_list(L) COMMA copy_name(N) copy_value(X). { A = sdb__parse_add(p, L, X, N); }
copy_value(A) ::= . { A = NULL; }
copy_value(A) ::= pragma_value(X). { A = sdb__parse_word(X); }
copy_words(A) ::= . { A = (struct items){0}; }
copy_words(A) ::= copy_words(L) copy_name(N). {
    A = sdb__parse_add(p, L, NULL, N);
    if (is_word(p, N, "CSV")) {
        A.last->expr = sdb__parse_constant(p, value_text("CSV", 3), PLACE(N));
        A.last->name = "FORMAT";
    }
}
copy_words(A) ::= copy_words(L) copy_name(N) STRING(S). {
    A = sdb__parse_add(p, L, sdb__parse_literal(p, S), N);
}

%code {
/* Runs the parser's automaton, without its actions, on a copy of its stack. */
unsigned sdb__grammar_accepts(const void *engine, const int *codes, unsigned count)
{
    const yyParser *parser = engine;
    YYACTIONTYPE states[YYSTACKDEPTH];
    int top = (int)(parser->yytos - parser->yystack);
    unsigned accepted = 0;

    for (int i = 0; i <= top; i++) states[i] = parser->yystack[i].stateno;
    while (accepted < count && codes[accepted] >= 0 && top + 1 < YYSTACKDEPTH) {
        YYACTIONTYPE action = yy_find_shift_action((YYCODETYPE)codes[accepted], states[top]);

        if (action >= YY_MIN_REDUCE) {
            top += yyRuleInfoNRhs[action - YY_MIN_REDUCE]; /* which is negative */
            action = yy_find_reduce_action(states[top], yyRuleInfoLhs[action - YY_MIN_REDUCE]);
        } else if (action <= YY_MAX_SHIFTREDUCE) {
            if (action > YY_MAX_SHIFT) action += YY_MIN_REDUCE - YY_MIN_SHIFTREDUCE;
            accepted++;
        } else {
            return action == YY_ACCEPT_ACTION ? count : accepted;
        }
        states[++top] = action;
    }
    return accepted;
}

/* The code of the next word behind `at`, which goes behind it. */
static int next_word(const struct parse *p, const char **at)
{
    uint32_t size;
    int code;

    do {
        code = sdb__token_read(*at, p->end, &size);
        *at += size;
    } while (code == TOKEN_BLANK);
    return code;
}

/* Is ON, which was just read, not a join's? Then CONFLICT goes with it. */
static bool is_conflict_clause(struct parse *p)
{
    const char *at = p->at, *behind;

    if (next_word(p, &at) != TK_CONFLICT) return false;
    behind = at;
    switch (next_word(p, &at)) {
    case TK_LP:
    case TK_DO:
    case TK_ROLLBACK:
    case TK_ABORT:
    case TK_FAIL:
    case TK_IGNORE:
    case TK_REPLACE: p->at = behind; return true;
    default: return false;
    }
}

/* f(…) OVER w or (…): otherwise it is the name of a column. */
static bool is_over_clause(const struct parse *p)
{
    const char *at = p->at;
    int code = next_word(p, &at);

    return code == TK_LP || code == TK_ID || code == TK_STRING;
}

/* WINDOW name AS: otherwise it is a name itself. */
static bool is_window_clause(const struct parse *p)
{
    const char *at = p->at;
    int code = next_word(p, &at);

    return code != TK_AS && code > 0 && next_word(p, &at) == TK_AS;
}

/* LATERAL (SELECT …), f(…) FILTER (WHERE …): otherwise they are names, too. */
static bool is_before_lp(const struct parse *p)
{
    const char *at = p->at;

    return next_word(p, &at) == TK_LP;
}

/* The statements in which a parenthesis may open the arguments of an access method. */
enum method_clause { CLAUSE_NONE, CLAUSE_VIRTUAL, CLAUSE_INDEX, CLAUSE_INDEX_USING };

/* Finds the arguments of ENGINE = name(…) in CREATE TABLE, outside its columns and its SELECT. */
struct engine_clause {
    bool is_table;
    unsigned depth, since_equals;
};

static int read_engine_clause(struct parse *p, int code, struct engine_clause *clause)
{
    clause->is_table = true;
    if (code == TK_LP && !clause->depth && clause->since_equals == 2) {
        clause->since_equals = 0;
        return sdb__parse_skip_arguments(p);
    }
    if (code == TK_LP) clause->depth++;
    if (code == TK_RP && clause->depth) clause->depth--;
    if (code == TK_AS && !clause->depth) clause->is_table = false;
    if (code == TK_WITH && clause->since_equals == 2) return code;
    clause->since_equals = code == TK_EQ ? 1 : clause->since_equals == 1 ? 2 : 0;
    return code;
}

static int read_method_clause(struct parse *p, int code, int last, enum method_clause *clause)
{
    if (code == TK_ID && last == TK_CREATE && p->last.size == strlen("VIRTUAL") &&
        is_word(p, p->last, "VIRTUAL")) {
        *clause = CLAUSE_VIRTUAL;
        return TK_VIRTUAL;
    }
    if (code == TK_INDEX && (last == TK_CREATE || last == TK_UNIQUE)) *clause = CLAUSE_INDEX;
    if (code == TK_USING && *clause == CLAUSE_INDEX) *clause = CLAUSE_INDEX_USING;
    if (code == TK_LP &&
        (*clause == CLAUSE_VIRTUAL || (*clause == CLAUSE_INDEX_USING && last == TK_WITH)))
        return sdb__parse_skip_arguments(p);
    return code;
}

static bool is_bare_word(struct parse *p, struct token token, const char *word)
{
    return token.size == strlen(word) && is_word(p, token, word);
}

/* The first two words of a two-phase statement form one token, so that neither is a keyword. */
static int read_two_phase(struct parse *p, int code)
{
    struct token next = {p->at, 0};
    int next_code;

    while ((next_code = sdb__token_read(next.text, p->end, &next.size)) == TOKEN_BLANK)
        next.text += next.size;
    if (code == TK_ID ? next_code != TK_TRANSACTION || !is_bare_word(p, p->last, "PREPARE")
                      : next_code != TK_ID || !is_bare_word(p, next, "PREPARED"))
        return code;
    p->at = next.text + next.size;
    if (code == TK_ID) return TK_PREPARE_TRANSACTION;
    return code == TK_COMMIT ? TK_COMMIT_PREPARED : TK_ROLLBACK_PREPARED;
}

static int code_in_context(struct parse *p, int code, int last)
{
    switch (code) {
    case TK_ON: return is_conflict_clause(p) ? TK_ON_CONFLICT : code;
    case TK_WINDOW: return is_window_clause(p) ? code : TK_ID;
    case TK_LATERAL: return is_before_lp(p) ? code : TK_ID;
    case TK_FILTER: return last == TK_RP && is_before_lp(p) ? code : TK_ID;
    case TK_OVER: return last == TK_RP && is_over_clause(p) ? code : TK_ID;
    case TK_SEMI: return !p->in_trigger || p->ended ? TOKEN_END : code;
    default: return code;
    }
}

static void read_words(struct parse *p, yyParser *engine)
{
    const yyStackEntry *deepest;
    enum method_clause clause = CLAUSE_NONE;
    struct engine_clause options = {0};
    struct nested_tokens nested = {0};
    struct row_packer packer = {0};
    int code, last = 0;
    bool ended, is_plain = false; /* a query or change in the first pass */

    static_assert(YYSTACKDEPTH == PARSER_DEPTH_MAX, "the limit starts at the stack's size");
    sdb__grammarInit(engine);
    deepest = engine->yytos;
    do {
        do {
            p->at += p->at < p->end && *p->at == ' '; /* the usual blank needs no call */
            p->last.text = p->at;
            code = sdb__token_read(p->at, p->end, &p->last.size);
            p->at += p->last.size;
        } while (code == TOKEN_BLANK);
        if (!is_plain) {
            if (p->is_standard) code = sdb__dialect_token(p, engine, code);
            if (p->is_extended) code = sdb__nested_token(p, engine, &nested, code);
            if (!last && (code == TK_ID || code == TK_COMMIT || code == TK_ROLLBACK))
                code = read_two_phase(p, code);
            if (clause || last == TK_CREATE || last == TK_UNIQUE)
                code = read_method_clause(p, code, last, &clause);
            if (options.is_table || (code == TK_TABLE && (last == TK_CREATE || last == TK_TEMP)))
                code = read_engine_clause(p, code, &options);
            if (!last && !p->is_extended) {
                packer.is_active = code == TK_INSERT || code == TK_REPLACE;
                is_plain = packer.is_active || code == TK_SELECT || code == TK_UPDATE ||
                           code == TK_DELETE;
            }
        }
        if ((size_t)(p->at - p->text) > p->most_bytes)
            sdb__limit_fail_at(p, SDB_LIMIT_SQL_BYTES, p->most_bytes, PLACE(p->last));
        if (code == TOKEN_WRONG) parse_reject(p, p->last);
        if (p->status != SDB_OK) break;
        if (packer.is_active && sdb__packer_note(&packer, p, code, last)) continue;
        ended = code == TK_END && last == TK_SEMI; /* a trigger ends with "; END" */
        code = code_in_context(p, code, last);
        p->ended = ended;
        last = code;
        sdb__grammar(engine, code, p->last, p);
        if (engine->yytos > deepest) {
            deepest = engine->yytos;
            sdb__parse_count(p, SDB_LIMIT_PARSER_DEPTH, (uint32_t)(deepest - engine->yystack),
                             PLACE(p->last));
        }
    } while (code != TOKEN_END && p->status == SDB_OK);
    sdb__grammarFinalize(engine);
    if (packer.packed && p->status == SDB_OK) p->statement->change->packed = packer.packed;
}

/* A rule cannot stop the rules behind it. They own nothing but the arena: so they are just left. */
static void run_pass(struct parse *p)
{
    HEAP_LOCAL(yyParser, engine, 1, p->arena->allocator);
    jmp_buf escape;

    if (!engine) {
        p->status = SDB_NOMEM;
        return;
    }
    p->escape = &escape;
    if (setjmp(escape) == 0) read_words(p, engine);
    p->escape = NULL;
}

static void run_extended_pass(struct parse *p)
{
    const struct join_words words = sdb__extended_join_words(p);
    const struct token first = p->rejected;
    const uint32_t most_bytes = p->most_bytes;
    const bool is_standard = p->is_standard;
    const char *end = p->end;

    if (!is_standard && !first.text && !(words.before_join & ~words.qualifiers)) return;
    parse_init(p, p->arena, p->text);
    p->end = end;
    p->most_bytes = most_bytes;
    p->is_extended = true;
    p->is_standard = is_standard;
    p->join_aliases = (uint8_t)words.qualifiers;
    run_pass(p);
    if (p->stray_defaults)
        sdb__parse_fail(p, SDB_INVALID, 0, "DEFAULT is allowed only in the VALUES of an INSERT, "
                        "or as the value of a SET");
    if (!p->rejected.text) return;
    p->status = SDB_OK;
    sdb__syntax_error(p, first, p->rejected);
}

void sdb__grammar_run(struct parse *p)
{
    if (!p->is_standard) run_pass(p);
    if (p->is_standard || p->rejected.text || (p->has_join_word && p->status == SDB_OK))
        run_extended_pass(p);
}
}
