/* SPDX-License-Identifier: Apache-2.0 */
/* nested_syntax.c: see nested_syntax.h. */
#include "sql-lite-frontend/parse/nested_syntax.h"

#include "engine/base/ascii.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/parse/grammar.h"
#include "sql-lite-frontend/parse/sql_text.h"

const char sdb__lambda[] = "lambda";
const char sdb__in_parameter[] = "list_contains";
static const char lambda_functions[] = "list_transform array_transform list_apply array_apply "
                                       "list_filter array_filter list_reduce array_reduce";

/* `words` are separated by spaces. */
static bool token_is_among(struct token token, const char *words)
{
    while (*words) {
        const size_t size = strcspn(words, " ");

        if (size == token.size && ascii_ncasecmp(words, token.text, size) == 0) return true;
        words += size + (words[size] == ' ');
    }
    return false;
}

/* Consumes `sign` if the next token starts with it. */
static bool skip_sign(const char **at, const char *end, char sign)
{
    const char *ahead = *at;
    struct token token;

    if (sdb__token_next(&ahead, end, &token) == TOKEN_END || *token.text != sign) return false;
    *at = token.text + 1;
    return true;
}

struct token sdb__next_word_in(const char **at, const char *end, bool is_standard)
{
    struct token word = next_word(at, end);

    if (is_standard && word.size && *word.text == '[') word.size = 1;
    *at = word.text + word.size;
    return word;
}

struct token sdb__next_term(const char **at, const char *end, bool is_standard)
{
    const struct token first = sdb__next_word_in(at, end, is_standard);
    int depth = 0;

    for (struct token word = first; word.size; word = sdb__next_word_in(at, end, is_standard)) {
        depth += (*word.text == '{') - (*word.text == '}');
        if (is_standard) depth += (*word.text == '[') - (*word.text == ']');
        if (depth <= 0) break;
    }
    return (struct token){first.text, (uint32_t)(*at - first.text)};
}

/* ---- types -------------------------------------------------------------------------------- */

/* Moves past the sign that closes an open one. Returns whether two words were adjacent. */
static bool skip_enclosed(const char **at, const char *end, char open, char close)
{
    bool has_pair = false, follows_word = false;
    struct token token;

    for (size_t depth = 1; depth && sdb__token_next(at, end, &token) != TOKEN_END;) {
        const char first = *token.text;
        const bool is_word = !strchr("(),+-", first);

        if (first == ';') {
            *at = token.text;
            break;
        }
        if (first == open || first == close) *at = token.text + 1;
        depth = depth + (first == open) - (first == close);
        has_pair |= is_word && follows_word;
        follows_word = is_word;
    }
    return has_pair;
}

static bool skip_list_suffix(const char **at, const char *end)
{
    const char *ahead = *at;

    if (!skip_sign(&ahead, end, '[')) return false;
    if (ahead == *at + 1) /* x::INT [1] has an alias */
        while (ahead < end && ascii_is_digit(*ahead)) ahead++;
    if (!skip_sign(&ahead, end, ']')) return false;
    *at = ahead;
    return true;
}

const char *sdb__nested_type_end(const char *at, const char *end, bool *out_is_new)
{
    struct token first, word;
    bool is_nested = false, has_arguments = false;

    *out_is_new = false;
    (void)sdb__token_next(&at, end, &first);
    for (const char *ahead = at; sdb__token_next(&ahead, end, &word) > 0; at = ahead)
        if (!token_is_among(word, "precision varying with without time zone")) break;
    if (token_is_among(first, "array") && skip_sign(&at, end, '<')) {
        (void)skip_enclosed(&at, end, '<', '>');
        is_nested = *out_is_new = true;
    } else if (skip_sign(&at, end, '(')) {
        is_nested = token_is_among(first, "struct row");
        *out_is_new = skip_enclosed(&at, end, '(', ')');
        has_arguments = true;
    }
    for (; skip_list_suffix(&at, end); is_nested = true) *out_is_new |= has_arguments;
    return is_nested ? at : NULL;
}

bool sdb__type_name_is_nested(const char *name, bool any_spelling)
{
    bool is_new;

    return strpbrk(name, "[(<") && sdb__nested_type_end(name, name + strlen(name), &is_new) &&
           (any_spelling || is_new);
}

bool sdb__declares_nested_column(const char *text)
{
    const char *end = text + strlen(text);
    bool begins_column = false, has_nested = false, is_new = false;
    int depth = 0;

    for (struct token word; (word = sdb__next_term(&text, end, false)).size;) {
        if (!depth && token_is_among(word, "using")) return false; /* a module's arguments */
        if (!depth && has_nested && token_is_among(word, "strict")) return true;
        if (begins_column && sdb__nested_type_end(text, end, &is_new)) {
            if (is_new) return true;
            has_nested = true;
        }
        depth += (*word.text == '(') - (*word.text == ')');
        begins_column = depth == 1 && (*word.text == '(' || *word.text == ',');
    }
    return false;
}

/* ---- tokens ------------------------------------------------------------------------------- */

static bool parser_accepts(const void *engine, int code)
{
    return sdb__grammar_accepts(engine, &code, 1) != 0;
}

int sdb__end_token_at(struct parse *p, const char *end, int code)
{
    p->at = end;
    p->last.size = (uint32_t)(end - p->last.text);
    return code;
}

int sdb__bracket_code(const struct parse *p, struct token token)
{
    switch (token.size ? *token.text : 0) {
    case '{': return TK_LBRACE;
    case '}': return TK_RBRACE;
    case '[': return p->is_standard ? TK_LBRACKET : 0;
    case ']': return p->is_standard ? TK_RBRACKET : 0;
    default: return 0;
    }
}

static bool token_can_be_name(struct token token)
{
    return token.size && (ascii_is_alpha(*token.text) || *token.text == '_' ||
                          *token.text == '"' || (uint8_t)*token.text >= 0x80);
}

static bool skip_lambda_parameters(const char **at, const char *end)
{
    struct token name;

    do (void)sdb__token_next(at, end, &name);
    while (token_can_be_name(name) && skip_sign(at, end, ','));
    return token_can_be_name(name);
}

/* The end of the parameters of a lambda that starts at p->last, or NULL. */
static const char *lambda_head_end(const struct parse *p, int code)
{
    const char *at = p->at;

    if (token_is_among(p->last, sdb__lambda) && skip_lambda_parameters(&at, p->end))
        return skip_sign(&at, p->end, ':') ? at : NULL;
    if (!p->is_standard) return NULL; /* x -> y is SQLite's JSON operator */
    if (code == TK_LP ? !skip_lambda_parameters(&at, p->end) || !skip_sign(&at, p->end, ')')
                      : !token_can_be_name(p->last))
        return NULL;
    return sdb__phrase_match(at, p->end, "->");
}

/* Whether a parenthesis follows, and opens a query or not, as `is_query` says. */
static bool parenthesis_follows(const struct parse *p, bool is_query)
{
    const char *at = p->at;
    struct token word;
    size_t depth = 0;

    if (!skip_sign(&at, p->end, '(')) return false;
    while (sdb__token_next(&at, p->end, &word) == TK_LP) depth++;
    if (!token_is_among(word, "select with values from")) return !is_query;
    while (depth--) { /* an enclosed query may be the first operand of an expression */
        const char *ahead;

        (void)skip_enclosed(&at, p->end, '(', ')');
        ahead = at;
        (void)sdb__token_next(&ahead, p->end, &word);
        if (!token_is_among(word, ") union except intersect order limit offset fetch"))
            return !is_query;
    }
    return is_query;
}

/* Returns 0 for an ordinary word. */
static int nested_word_code(struct parse *p, const void *engine, const struct nested_tokens *state,
                            int code)
{
    const char *end = state->takes_fields & 1 ? sdb__phrase_match(p->at, p->end, ": =") : NULL;
    bool is_new;

    if (end) {
        p->at = end;
        return TK_FIELD_NAME;
    }
    if ((code == TK_ID || code == TK_ROW) && parser_accepts(engine, TK_NESTED_TYPE)) {
        end = sdb__nested_type_end(p->last.text, p->end, &is_new);
        if (end) return sdb__end_token_at(p, end, TK_NESTED_TYPE);
    }
    if (token_is_among(p->last, "array") && parser_accepts(engine, TK_ARRAY)) {
        end = p->at;
        if (p->is_standard && skip_sign(&end, p->end, '[')) return TK_ARRAY;
        if (parenthesis_follows(p, true) && !sdb__phrase_match(p->at, p->end, "( ("))
            return TK_ARRAY;
    }
    if (code == TK_ALL && parser_accepts(engine, TK_ANY) && parenthesis_follows(p, false))
        return TK_ID; /* like ANY(list), it is parsed as a call */
    return code == TK_IF && parser_accepts(engine, TK_LIST_IF) ? TK_LIST_IF : 0;
}

/* DuckDB's x[1:-:2] is not supported, and must not be read as having the parameter :2. */
static bool omits_slice_end(const struct parse *p, const char *at)
{
    return skip_sign(&at, p->end, '-') && skip_sign(&at, p->end, ':');
}

static int nested_token_code(struct parse *p, const void *engine,
                             const struct nested_tokens *state, int code)
{
    const char *second = p->last.text + 1;
    const int bracket = sdb__bracket_code(p, p->last);
    const char *head_end = state->takes_lambda & 1 && state->previous_code == TK_COMMA
                               ? lambda_head_end(p, code) : NULL;

    if (bracket) return sdb__end_token_at(p, second, bracket);
    if (head_end) return sdb__end_token_at(p, head_end, TK_LAMBDA);
    if (*p->last.text == ':' && second < p->end && *second != ':' &&
        parser_accepts(engine, TK_COLON))
        return sdb__end_token_at(p, second, omits_slice_end(p, second) ? TOKEN_WRONG : TK_COLON);
    if (code == TK_DOT && p->is_standard && !parser_accepts(engine, TK_DOT)) return TK_FIELD_DOT;
    return token_can_be_name(p->last) ? nested_word_code(p, engine, state, code) : 0;
}

int sdb__nested_token(struct parse *p, const void *engine, struct nested_tokens *state, int code)
{
    const int own = code == TOKEN_END ? 0 : nested_token_code(p, engine, state, code);

    code = own ? own : sdb__extended_keyword(p, engine, code);
    if (code == TK_LP || code == TK_QUERY_LP || code == TK_ALIASES_LP || code == TK_TRIM ||
        code == TK_ROW_CALL || code == TK_LBRACKET || code == TK_LBRACE) {
        state->takes_fields = state->takes_fields << 1 |
                              token_is_among(state->previous, "struct_pack struct_insert unnest");
        state->takes_lambda =
            state->takes_lambda << 1 | token_is_among(state->previous, lambda_functions);
    } else if (code == TK_RP || code == TK_RBRACKET || code == TK_RBRACE) {
        state->takes_fields >>= 1;
        state->takes_lambda >>= 1;
    }
    state->previous = p->last;
    state->previous_code = code;
    return code;
}

/* ---- names that a rename must not change -------------------------------------------------- */

static bool read_word(struct parse *p)
{
    p->last = sdb__next_word_in(&p->at, p->end, p->is_standard);
    return p->last.size != 0;
}

static bool token_spells(struct parse *p, struct token token, const char *name)
{
    const char *unquoted = sdb__parse_name(p, token);

    return unquoted && sdb__name_compare(unquoted, name) == 0;
}

bool sdb__has_lambda_parameter(struct parse *p, const char *name)
{
    struct token previous = {"", 0};
    const char *head_end = NULL;
    bool has_call = false;

    for (p->at = p->text; read_word(p); previous = p->last) {
        if (head_end && p->last.text >= head_end) head_end = NULL;
        if (has_call && !head_end && *previous.text == ',')
            head_end = lambda_head_end(p, *p->last.text == '(' ? TK_LP : TK_ID);
        if (p->is_standard && token_is_among(previous, "for"))
            head_end = sdb__phrase_match(p->at, p->end, "in");
        if (head_end && token_spells(p, p->last, name)) return true;
        has_call |= token_is_among(p->last, lambda_functions);
    }
    return false;
}

/* Reads the arguments of a call, after its parenthesis. The first `skipped` are not fields. */
static bool has_unnamed_argument(struct parse *p, const char *at, int skipped, const char *name)
{
    bool is_named = false, is_found = false;
    struct token word;

    for (int depth = 1; depth && (word = sdb__next_term(&at, p->end, p->is_standard)).size;) {
        depth += (*word.text == '(') - (*word.text == ')');
        if (!depth || (depth == 1 && *word.text == ',')) {
            if (skipped-- <= 0 && is_found) return true;
            is_named = is_found = false;
        }
        is_named |= sdb__phrase_match(at, p->end, ": =") != NULL;
        is_found |= !is_named && token_spells(p, word, name);
    }
    return false;
}

bool sdb__has_implicit_field(struct parse *p, const char *name)
{
    for (p->at = p->text; read_word(p);) {
        const char *at = p->at;
        bool extends;

        if (!skip_sign(&at, p->end, '(')) continue;
        extends = token_spells(p, p->last, "struct_insert");
        if ((extends || token_spells(p, p->last, "struct_pack")) &&
            has_unnamed_argument(p, at, extends, name))
            return true;
    }
    return false;
}

/* ---- nodes -------------------------------------------------------------------------------- */

struct expr *sdb__parse_lambda(struct parse *p, struct token head, struct expr *body)
{
    const char *at = head.text, *end = head.text + head.size;
    struct items parameters = {0};
    struct expr *lambda;
    struct token word;

    if (end[-1] == ':') at += strlen(sdb__lambda);
    while (sdb__token_next(&at, end, &word) != TOKEN_END)
        if (token_can_be_name(word))
            parameters =
                sdb__parse_add(p, parameters, sdb__parse_constant(p, value_null(), body->at), word);
    lambda = sdb__parse_list(p, EXPR_CALL, head, body, parameters);
    lambda->name = sdb__lambda;
    return lambda;
}

struct expr *sdb__parse_call_of_two(struct parse *p, const char *name, struct expr *first,
                                    struct expr *second)
{
    return sdb__parse_named_call(p, name, items_with(p, items_of_one(p, first), second), first->at);
}

struct expr *sdb__parse_field(struct parse *p, struct expr *x, const char *name)
{
    return sdb__parse_call_of_two(p, "struct_extract", x,
                                  sdb__parse_constant(p, value_text(name, strlen(name)), x->at));
}

/* A list with more elements than a call can have is concatenated from parts. */
struct expr *sdb__parse_list_literal(struct parse *p, struct items elements, uint32_t at)
{
    struct items parts = {0}, part = {0};

    if (elements.count <= ARGS_MOST) return sdb__parse_named_call(p, "list_value", elements, at);
    for (const struct item *i = elements.first; i; i = i->next) {
        part = items_with(p, part, i->expr);
        if (part.count < ARGS_MOST && i->next) continue;
        parts = items_with(p, parts, sdb__parse_list_literal(p, part, at));
        part = (struct items){0};
    }
    return sdb__parse_named_call(p, "list_concat", parts, at);
}

struct expr *sdb__parse_slice(struct parse *p, struct expr *x, struct expr *from, struct expr *to,
                              struct expr *step)
{
    struct items args = items_of_one(p, x);

    args = items_with(p, args, from ? from : sdb__parse_constant(p, value_int(1), x->at));
    args = items_with(p, args, to ? to : sdb__parse_constant(p, value_int(-1), x->at));
    if (step) args = items_with(p, args, step);
    return sdb__parse_named_call(p, "list_slice", args, x->at);
}

/* (SELECT list_concat(list(element)) FROM (select) AS t(element)): list() of no rows is NULL. */
struct expr *sdb__parse_array_query(struct parse *p, struct token word, struct select *select)
{
    struct select *outer = sdb__parse_select_query(p, select, INSPECT_NONE, select->at);
    const struct items *columns = select->values ? &select->values->items : &select->result;
    struct expr *x = sdb__parse_column(p, (struct token){0}, (struct token){0}, word);

    if (columns->count != 1 || items_are_all(columns))
        sdb__parse_fail(p, SDB_INVALID, select->at, "the query of ARRAY() must name one column");
    outer->from.first->alias = x->name;
    outer->from.first->column_aliases = items_with_name(p, (struct items){0}, NULL, x->name).first;
    x = sdb__parse_named_call(p, "list", items_of_one(p, x), x->at);
    outer->result.first->expr = sdb__parse_named_call(p, "list_concat", items_of_one(p, x), x->at);
    return sdb__parse_select(p, EXPR_SELECT, word, NULL, outer);
}
