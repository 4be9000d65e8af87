/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_parse_expr.c: expressions, by precedence climbing.
 *
 * A pattern predicate becomes an EXISTS subquery, and a pattern comprehension a COLLECT subquery.
 * Chains of AND, OR and XOR become one node, so their length does not count as depth.
 */
#include "sql-lite-frontend/models/cypher/syntax/cypher_parser.h"

enum precedence {
    P_NONE, P_OR, P_XOR, P_AND, P_NOT, P_COMPARE, P_PREDICATE, P_ADD, P_MULTIPLY, P_POWER, P_UNARY
};

static struct cy_expr *parse_above(struct cy_parser *p, enum precedence floor);

static void check_depth(struct cy_parser *p, unsigned depth)
{
    if (depth > CY_DEPTH_MAX)
        sdb__cy_stop(p->c, cy_peek(p, 0)->at, CY_E_LIMIT,
                     "expressions and subqueries may be nested at most %d levels deep",
                     CY_DEPTH_MAX);
    sdb__cy_need_stack(p->c, cy_peek(p, 0)->at, depth * (uint32_t)STACK_PER_STEP);
}

void sdb__cy_descend(struct cy_parser *p)
{
    check_depth(p, ++p->nesting);
}

static struct cy_expr *finish(struct cy_parser *p, struct cy_expr *x)
{
    check_depth(p, x->depth);
    if (p->max_depth < x->depth) p->max_depth = x->depth;
    x->end = cy_consumed(p);
    return x;
}

static struct cy_expr *node(struct cy_parser *p, enum cy_expr_kind kind)
{
    return sdb__cy_expr(p->c, kind, cy_peek(p, 0)->at, NULL, NULL);
}

static struct cy_expr *literal(struct cy_parser *p, struct value value)
{
    struct cy_expr *x = node(p, X_LITERAL);

    x->value = value;
    return x;
}

static void add_expr(struct cy_parser *p, struct cy_expr *x)
{
    sdb__cy_add_arg(p->c, x, sdb__cy_parse_expr(p));
}

static struct cy_expr *named_variable(struct cy_parser *p, const char *name, uint32_t at)
{
    struct cy_expr *x = sdb__cy_expr(p->c, X_VARIABLE, at, NULL, NULL);

    x->name = name;
    return x;
}

/* Expressions that commas separate, up to and including `closing`. */
static void parse_args(struct cy_parser *p, struct cy_expr *x, char closing)
{
    if (sdb__cy_accept(p, closing)) return;
    do add_expr(p, x);
    while (sdb__cy_accept(p, ','));
    sdb__cy_expect(p, closing);
}

/* ---- subqueries --------------------------------------------------------------------------- */

/* One pattern as a query. For X_COLLECT, WHERE and the projection of a comprehension follow. */
static struct cy_query *parse_pattern_query(struct cy_parser *p, enum cy_expr_kind kind)
{
    struct cy_query *query = sdb__cy_new(p->c, 1, sizeof *query);
    struct cy_clause *clause = sdb__cy_add_clause(p, query, C_MATCH, cy_peek(p, 0)->at);

    CY_APPEND(p->c, clause->parts, sdb__cy_parse_part(p));
    clause->is_predicate = kind == X_EXISTS;
    if (kind == X_EXISTS) return query;
    if (sdb__cy_accept_word(p, "WHERE")) clause->where = sdb__cy_parse_expr(p);
    sdb__cy_expect(p, '|');
    clause = sdb__cy_add_clause(p, query, C_RETURN, cy_peek(p, 0)->at);
    sdb__cy_add_item(p, clause, sdb__cy_parse_expr(p), "");
    sdb__cy_expect(p, ']');
    return query;
}

static struct cy_expr *parse_subquery(struct cy_parser *p, enum cy_expr_kind kind, bool in_braces)
{
    struct cy_expr *x = node(p, kind);
    const unsigned outer_depth = p->max_depth;

    p->max_depth = 0;
    if (in_braces || kind == X_COLLECT) p->next++;
    x->query = in_braces ? sdb__cy_parse_subquery(p) : parse_pattern_query(p, kind);
    x->flag = !in_braces && kind == X_EXISTS;
    x->depth = (uint16_t)(p->max_depth + 1);
    p->max_depth = outer_depth;
    return x;
}

/* ---- atoms -------------------------------------------------------------------------------- */

static struct cy_variable *parse_local(struct cy_parser *p)
{
    struct cy_variable *v = sdb__cy_variable(p->c, sdb__cy_parse_name(p, "a variable")->text,
                                             T_ANY);

    v->is_local = true;
    return v;
}

/* variable IN list */
static void parse_loop(struct cy_parser *p, struct cy_expr *x)
{
    x->variable = parse_local(p);
    sdb__cy_expect_word(p, "IN");
    add_expr(p, x);
}

static bool is_constant_word(const struct cy_parser *p, size_t ahead)
{
    return sdb__cy_is_word(p, ahead, "TRUE") || sdb__cy_is_word(p, ahead, "FALSE") ||
           sdb__cy_is_word(p, ahead, "NULL");
}

/* [x IN list …] is a comprehension, unless a comma shows that the IN is a list's first item. */
static bool at_comprehension(const struct cy_parser *p)
{
    if (!cy_is_name(cy_peek(p, 1)) || !sdb__cy_is_word(p, 2, "IN") || is_constant_word(p, 1))
        return false;
    for (size_t i = p->next + 3; i < cy_peek(p, 0)->partner; i++) {
        const int kind = p->tokens[i].kind;

        if (kind == ',') return false;
        if (kind == '(' || kind == '[' || kind == '{') i = p->tokens[i].partner;
    }
    return true;
}

static struct cy_expr *parse_list(struct cy_parser *p)
{
    const bool names_path = cy_is_name(cy_peek(p, 1)) && cy_peek(p, 2)->kind == '=';
    struct cy_expr *x;

    if (sdb__cy_at_pattern(p, names_path ? 3 : 1)) return parse_subquery(p, X_COLLECT, false);
    x = node(p, at_comprehension(p) ? X_COMPREHENSION : X_LIST);
    p->next++;
    if (x->kind == X_LIST) {
        parse_args(p, x, ']');
        return x;
    }
    parse_loop(p, x);
    sdb__cy_add_arg(p->c, x, sdb__cy_accept_word(p, "WHERE") ? sdb__cy_parse_expr(p)
                                                             : literal(p, cy_bool(true)));
    sdb__cy_add_arg(p->c, x, sdb__cy_accept(p, '|') ? sdb__cy_parse_expr(p)
                                                    : named_variable(p, x->variable->name, x->at));
    sdb__cy_expect(p, ']');
    return x;
}

/* An entry of a map. In a projection it may also be .key, .* or a variable. */
static void parse_entry(struct cy_parser *p, struct cy_expr *x)
{
    const uint32_t at = cy_peek(p, 0)->at;
    const bool is_selector = x->kind == X_PROJECTION && sdb__cy_accept(p, '.');
    struct cy_name *key;

    if (is_selector && sdb__cy_accept(p, '*')) {
        x->flag = true;
        return;
    }
    key = sdb__cy_parse_name(p, "a property key");
    CY_APPEND(p->c, x->names, key);
    if (is_selector) {
        struct cy_expr *lookup = sdb__cy_expr(p->c, X_PROPERTY, at,
                                              named_variable(p, x->args.at[0]->name, at), NULL);

        CY_APPEND(p->c, lookup->names, key);
        sdb__cy_add_arg(p->c, x, lookup);
    } else if (x->kind == X_PROJECTION && cy_peek(p, 0)->kind != ':') {
        sdb__cy_add_arg(p->c, x, named_variable(p, key->text, at));
    } else {
        sdb__cy_expect(p, ':');
        add_expr(p, x);
    }
}

static struct cy_expr *parse_map(struct cy_parser *p, struct cy_expr *x)
{
    sdb__cy_expect(p, '{');
    if (sdb__cy_accept(p, '}')) return x;
    do parse_entry(p, x);
    while (sdb__cy_accept(p, ','));
    sdb__cy_expect(p, '}');
    return x;
}

static struct cy_expr *parse_case(struct cy_parser *p)
{
    struct cy_expr *x = node(p, X_CASE);

    p->next++;
    x->flag = !sdb__cy_is_word(p, 0, "WHEN");
    if (x->flag) add_expr(p, x);
    sdb__cy_expect_word(p, "WHEN");
    do {
        add_expr(p, x);
        sdb__cy_expect_word(p, "THEN");
        add_expr(p, x);
    } while (sdb__cy_accept_word(p, "WHEN"));
    sdb__cy_add_arg(p->c, x, sdb__cy_accept_word(p, "ELSE") ? sdb__cy_parse_expr(p)
                                                            : literal(p, value_null()));
    sdb__cy_expect_word(p, "END");
    return x;
}

static struct cy_expr *parse_quantifier(struct cy_parser *p, enum cy_expr_kind kind)
{
    struct cy_expr *x = node(p, kind);

    p->next += 2;
    parse_loop(p, x);
    sdb__cy_expect_word(p, "WHERE");
    add_expr(p, x);
    sdb__cy_expect(p, ')');
    return x;
}

static struct cy_expr *parse_reduce(struct cy_parser *p)
{
    struct cy_expr *x = node(p, X_REDUCE), *initial;

    p->next += 2;
    x->accumulator = parse_local(p);
    sdb__cy_expect(p, '=');
    initial = sdb__cy_parse_expr(p);
    sdb__cy_expect(p, ',');
    parse_loop(p, x);
    sdb__cy_add_arg(p->c, x, initial);
    sdb__cy_expect(p, '|');
    add_expr(p, x);
    sdb__cy_expect(p, ')');
    return x;
}

/* exists(pattern), or the older exists(n.key). */
static struct cy_expr *parse_exists_call(struct cy_parser *p)
{
    struct cy_expr *x;

    p->next += 2;
    x = sdb__cy_parse_expr(p);
    sdb__cy_expect(p, ')');
    if (x->kind == X_PROPERTY || x->kind == X_INDEX)
        return sdb__cy_expr(p->c, X_IS_NOT_NULL, x->at, x, NULL);
    if (x->kind != X_EXISTS)
        sdb__cy_stop(p->c, x->at, CY_E_STATIC_TYPE, "exists() takes a pattern or a property");
    x->flag = false;
    return x;
}

/* `parts`: the tokens of the function's name, which may have a namespace. */
static struct cy_expr *parse_call(struct cy_parser *p, size_t parts)
{
    static const char *const quantifiers[] = {"ALL", "ANY", "NONE", "SINGLE"};
    const bool is_count = parts == 1 && sdb__cy_is_word(p, 0, "COUNT");
    struct cy_expr *x;
    char *name;

    for (int i = 0; i < 4 && parts == 1; i++)
        if (sdb__cy_is_word(p, 0, quantifiers[i]))
            return parse_quantifier(p, (enum cy_expr_kind)(X_ALL + i));
    if (parts == 1 && sdb__cy_is_word(p, 0, "REDUCE")) return parse_reduce(p);
    if (parts == 1 && sdb__cy_is_word(p, 0, "EXISTS")) return parse_exists_call(p);
    x = node(p, X_CALL);
    p->next += parts;
    name = sdb__cy_new(p->c, cy_consumed(p) - x->at + 1, 1);
    x->name = memcpy(name, p->text + x->at, cy_consumed(p) - x->at);
    p->next++;
    if (is_count && sdb__cy_accept(p, '*')) {
        sdb__cy_add_arg(p->c, x, literal(p, cy_bool(true)));
        sdb__cy_expect(p, ')');
        return x;
    }
    x->flag = sdb__cy_accept_word(p, "DISTINCT");
    parse_args(p, x, ')');
    return x;
}

/* shortestPath(pattern) as a value: head([p = shortestPath(pattern) | p]). */
static struct cy_expr *parse_path_value(struct cy_parser *p)
{
    const bool is_single = sdb__cy_is_word(p, 0, "SHORTESTPATH");
    struct cy_expr *x = parse_subquery(p, X_EXISTS, false);
    struct cy_part *part = x->query->clauses.at[0]->parts.at[0];

    part->name = " path";
    x->kind = X_COLLECT;
    x->flag = x->query->clauses.at[0]->is_predicate = false;
    sdb__cy_add_item(p, sdb__cy_add_clause(p, x->query, C_RETURN, x->at),
                     named_variable(p, part->name, x->at), "");
    x->end = cy_consumed(p);
    return is_single ? sdb__cy_expr(p->c, X_INDEX, x->at, x, literal(p, value_int(0))) : x;
}

static bool at_clause_word(const struct cy_parser *p)
{
    static const char *const words[] = {"MATCH", "RETURN", "WHERE", "WITH", "UNWIND", "CREATE",
                                        "MERGE", "DELETE", "UNION", "THEN", "ELSE", "WHEN", "AS"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (sdb__cy_is_word(p, 0, words[i])) return true;
    return false;
}

static struct cy_expr *parse_word(struct cy_parser *p)
{
    static const char *const subqueries[] = {"EXISTS", "COUNT", "COLLECT"};
    const uint32_t at = cy_peek(p, 0)->at;
    struct cy_expr *x;
    size_t parts = 1;

    if (is_constant_word(p, 0)) {
        x = literal(p, sdb__cy_is_word(p, 0, "NULL") ? value_null()
                                                     : cy_bool(sdb__cy_is_word(p, 0, "TRUE")));
        p->next++;
        return x;
    }
    if (at_clause_word(p)) sdb__cy_unexpected(p, "an expression");
    if (sdb__cy_is_word(p, 0, "CASE")) return parse_case(p);
    for (int i = 0; i < 3 && cy_peek(p, 1)->kind == '{'; i++)
        if (sdb__cy_is_word(p, 0, subqueries[i]))
            return parse_subquery(p, (enum cy_expr_kind)(X_EXISTS + i), true);
    if (cy_peek(p, 1)->kind == '(' &&
        (sdb__cy_is_word(p, 0, "SHORTESTPATH") || sdb__cy_is_word(p, 0, "ALLSHORTESTPATHS")))
        return parse_path_value(p);
    while (cy_peek(p, parts)->kind == '.' && cy_is_name(cy_peek(p, parts + 1))) parts += 2;
    if (cy_peek(p, parts)->kind == '(') return parse_call(p, parts);
    x = named_variable(p, sdb__cy_parse_name(p, "a variable")->text, at);
    if (cy_peek(p, 0)->kind != '{') return x;
    return parse_map(p, sdb__cy_expr(p->c, X_PROJECTION, at, x, NULL));
}

static struct cy_expr *parse_atom(struct cy_parser *p)
{
    const int kind = cy_peek(p, 0)->kind;
    struct cy_expr *x;

    switch (kind) {
    case TK_WORD:
    case TK_QUOTED: return parse_word(p);
    case '[': return parse_list(p);
    case '{': return parse_map(p, node(p, X_MAP));
    case '(':
        if (sdb__cy_at_pattern(p, 0)) return parse_subquery(p, X_EXISTS, false);
        p->next++;
        x = sdb__cy_parse_expr(p);
        sdb__cy_expect(p, ')');
        return x;
    case TK_PARAMETER:
        x = node(p, X_PARAMETER);
        x->value = value_int(sdb__cy_parse_parameter(p));
        return x;
    case TK_NUMBER:
    case TK_STRING:
        x = node(p, X_LITERAL);
        x->value = kind == TK_STRING ? sdb__cy_parse_string(p) : sdb__cy_parse_number(p, false);
        return x;
    default: sdb__cy_unexpected(p, "an expression");
    }
}

struct cy_expr *sdb__cy_parse_atom(struct cy_parser *p)
{
    return finish(p, parse_atom(p));
}

/* ---- operators ---------------------------------------------------------------------------- */

/* After the opening bracket: index], or from..to]. */
static struct cy_expr *parse_subscript(struct cy_parser *p, struct cy_expr *list)
{
    struct cy_expr *from = cy_peek(p, 0)->kind == TK_RANGE ? literal(p, value_int(0))
                                                           : sdb__cy_parse_expr(p);
    struct cy_expr *x = sdb__cy_expr(p->c, X_INDEX, list->at, list, from);

    if (sdb__cy_accept(p, TK_RANGE)) {
        x->kind = X_SLICE;
        sdb__cy_add_arg(p->c, x, cy_peek(p, 0)->kind == ']' ? literal(p, value_int(INT64_MAX))
                                                            : sdb__cy_parse_expr(p));
    }
    sdb__cy_expect(p, ']');
    return x;
}

struct cy_expr *sdb__cy_parse_operand(struct cy_parser *p)
{
    struct cy_expr *x = sdb__cy_parse_atom(p);

    for (;; finish(p, x)) {
        if (sdb__cy_accept(p, '.')) {
            x = sdb__cy_expr(p->c, X_PROPERTY, x->at, x, NULL);
            CY_APPEND(p->c, x->names, sdb__cy_parse_name(p, "a property key"));
        } else if (sdb__cy_accept(p, '[')) {
            x = parse_subscript(p, x);
        } else if (cy_peek(p, 0)->kind == ':') {
            x = sdb__cy_expr(p->c, X_LABELS, x->at, x, NULL);
            while (sdb__cy_accept(p, ':'))
                CY_APPEND(p->c, x->names, sdb__cy_parse_name(p, "a label"));
        } else {
            return x;
        }
    }
}

static struct cy_expr *parse_prefixed(struct cy_parser *p)
{
    const int kind = cy_peek(p, 0)->kind;
    const bool is_not = sdb__cy_is_word(p, 0, "NOT");
    struct cy_expr *x;

    if (!is_not && kind != '-' && kind != '+') return sdb__cy_parse_operand(p);
    x = node(p, is_not ? X_NOT : kind == '-' ? X_NEGATE : X_PLUS);
    p->next++;
    if (kind == '-' && cy_peek(p, 0)->kind == TK_NUMBER) { /* -2^63 has no positive counterpart */
        x->kind = X_LITERAL;
        x->value = sdb__cy_parse_number(p, true);
    } else {
        sdb__cy_add_arg(p->c, x, parse_above(p, is_not ? P_AND : P_POWER));
    }
    return finish(p, x);
}

struct infix {
    int token;
    char word[9]; /* of TK_WORD */
    uint8_t precedence, kind, comparison;
};

static const struct infix *peek_infix(const struct cy_parser *p)
{
    static const struct infix operators[] = {
        {TK_WORD, "OR", P_OR, X_OR, 0},
        {TK_WORD, "XOR", P_XOR, X_XOR, 0},
        {TK_WORD, "AND", P_AND, X_AND, 0},
        {'=', "", P_COMPARE, X_COMPARE, CY_EQ},
        {TK_NE, "", P_COMPARE, X_COMPARE, CY_NE},
        {'<', "", P_COMPARE, X_COMPARE, CY_LT},
        {TK_LE, "", P_COMPARE, X_COMPARE, CY_LE},
        {'>', "", P_COMPARE, X_COMPARE, CY_GT},
        {TK_GE, "", P_COMPARE, X_COMPARE, CY_GE},
        {TK_WORD, "IN", P_PREDICATE, X_IN, 0},
        {TK_WORD, "IS", P_PREDICATE, X_IS_NULL, 0},
        {TK_WORD, "STARTS", P_PREDICATE, X_STARTS_WITH, 0},
        {TK_WORD, "ENDS", P_PREDICATE, X_ENDS_WITH, 0},
        {TK_WORD, "CONTAINS", P_PREDICATE, X_CONTAINS, 0},
        {TK_REGEX, "", P_PREDICATE, X_REGEX, 0},
        {'+', "", P_ADD, X_ADD, 0},
        {'-', "", P_ADD, X_SUBTRACT, 0},
        {'*', "", P_MULTIPLY, X_MULTIPLY, 0},
        {'/', "", P_MULTIPLY, X_DIVIDE, 0},
        {'%', "", P_MULTIPLY, X_MODULO, 0},
        {'^', "", P_POWER, X_POWER, 0},
    };

    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
        const struct infix *op = &operators[i];

        if (op->token == cy_peek(p, 0)->kind && (!op->word[0] || sdb__cy_is_word(p, 0, op->word)))
            return op;
    }
    return NULL;
}

/* Parses the operators that bind more tightly than `floor`. */
static struct cy_expr *parse_above(struct cy_parser *p, enum precedence floor)
{
    struct cy_expr *x, *chain = NULL;
    const struct infix *op;

    sdb__cy_descend(p);
    for (x = parse_prefixed(p); (op = peek_infix(p)) && op->precedence > floor; finish(p, x)) {
        const bool chains = op->precedence <= P_COMPARE;

        p->next++;
        if (!chain || chain->kind != op->kind)
            x = sdb__cy_expr(p->c, (enum cy_expr_kind)op->kind, x->at, x, NULL);
        chain = chains ? x : NULL;
        if (op->kind == X_IS_NULL) {
            if (sdb__cy_accept_word(p, "NOT")) x->kind = X_IS_NOT_NULL;
            if (cy_peek(p, 0)->kind == ':' || sdb__cy_is_word(p, 0, "TYPED"))
                sdb__cy_stop(p->c, cy_peek(p, 0)->at, CY_E_UNSUPPORTED,
                             "the type predicate IS :: is not supported");
            sdb__cy_expect_word(p, "NULL");
            continue;
        }
        if (op->kind == X_STARTS_WITH || op->kind == X_ENDS_WITH) sdb__cy_expect_word(p, "WITH");
        if (op->kind == X_COMPARE) {
            x->ops = sdb__cy_grow(p->c, x->ops, x->args.count - 1, 1);
            x->ops[x->args.count - 1] = op->comparison;
        }
        sdb__cy_add_arg(p->c, x, parse_above(p, (enum precedence)op->precedence));
    }
    p->nesting--;
    return x;
}

struct cy_expr *sdb__cy_parse_expr(struct cy_parser *p)
{
    return parse_above(p, P_NONE);
}
