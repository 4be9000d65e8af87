/* SPDX-License-Identifier: Apache-2.0 */
/* translate_expr.c: the operators, literals and casts of a definition (translate.h). */
#include "sql-lite-frontend/ddl/translate.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/schema/standard_table.h"

enum { LOOKUP_DEPTH_MAX = 200, VISITS_MAX = 5000000 };

static bool is_any(unsigned kind) { return (kind & KIND_ANY) == KIND_ANY; }

static bool is_number(unsigned kind) { return kind && kind_is_within(kind, KIND_NUMBER); }

static unsigned predicate_kind(const struct expr *x)
{
    return x->is_standard ? KIND_TYPED : KIND_BOOLEAN;
}

/* 0.1 would be a DECIMAL, and 0.1e0 is the real that it was. */
static void keep_literal_real(const struct translator *t, const struct expr *x)
{
    struct edited_token *token;

    while (x && x->kind == EXPR_UNARY && (x->op == OP_NEGATE || x->op == OP_PLUS)) x = x->left;
    if (!x || x->kind != EXPR_VALUE || x->value.type != VALUE_REAL || !x->spelling ||
        strpbrk(x->spelling, "eExX"))
        return;
    token = sdb__translate_token(t, x);
    if (token && sdb__edits_is(token, "-")) token++;
    if (token) token->suffix = "e0";
}

static unsigned translate_name(struct translator *t, const struct name_scope *scope,
                               const struct expr *x)
{
    struct edited_token *token = sdb__translate_token(t, x);
    unsigned kind;
    const enum name_lookup_result result =
        sdb__translate_lookup(t, scope, x->table, x->name, &kind);

    if (token_becomes_string(token)) return KIND_TEXT;
    if (result == NAME_FOUND) return kind;
    if (sdb__name_is_rowid(x->name)) return KIND_INT;
    if (x->quoted && result == NAME_MISSING) {
        /* It may name a computed column, such as "max(day)". */
        if (t->subject->kind >= SUBJECT_VIEW) return KIND_ANY | KIND_OTHER;
        sdb__translate_requote(t, token, '\'');
        return KIND_TEXT;
    }
    if (!x->table && !x->quoted &&
        (sdb__name_compare(x->name, "true") == 0 || sdb__name_compare(x->name, "false") == 0))
        return predicate_kind(x);
    return KIND_ANY;
}

/* ---- comparisons and choices -------------------------------------------------------------- */

/* Whether a column that becomes a time compares with `other` as its text did. */
static bool keeps_time_order(enum expr_op op, unsigned kind, const struct expr *other)
{
    const unsigned form = other ? sdb__translate_time_form(other) : 0;

    if (form == kind) return true;
    /* The text of a date sorts directly before the timestamps of that day. */
    return kind == KIND_TIMESTAMP && form == KIND_DATE && (op == OP_GE || op == OP_LT);
}

static bool is_integer_text(const struct expr *x)
{
    struct value number;

    return x && x->kind == EXPR_VALUE && x->value.type == VALUE_TEXT &&
           sdb__numeral_read(x->value.data, x->value.size, &number) == NUMERAL_WHOLE &&
           number.type == VALUE_INT;
}

static bool may_be_json_value(const struct translator *t, const struct expr *x, unsigned kind)
{
    if (x->kind != EXPR_NAME || !is_any(kind) || !sdb__words_contain("key value atom", x->name))
        return false;
    for (const struct edited_token *i = t->subject->edits.tokens; i->token.size; i++)
        if (sdb__edits_is(i, "json_each json_tree jsonb_each jsonb_tree")) return true;
    return false;
}

void sdb__translate_comparison(struct translator *t, enum expr_op op, const struct expr *a,
                               unsigned a_kind, const struct expr *b, unsigned b_kind)
{
    const unsigned both = a_kind | b_kind;

    if (!a_kind || !b_kind || (is_number(a_kind) && is_number(b_kind))) return;
    if (both & KIND_RETYPED) {
        const enum expr_op mirrored = op == OP_LE ? OP_GE : op == OP_GT ? OP_LT : OP_EQ;

        if ((a_kind == b_kind && !(both & KIND_ANY)) || keeps_time_order(op, a_kind, b) ||
            keeps_time_order(mirrored, b_kind, a))
            return;
        sdb__translate_retyped(t, a, SEVERITY_CHANGE, "the comparison converts its operands by "
                                                      "the new type of one");
    } else if ((a_kind == KIND_TEXT && is_number(b_kind)) ||
               (b_kind == KIND_TEXT && is_number(a_kind))) {
        if (a->kind == EXPR_NAME && is_integer_text(b)) return; /* the column's affinity did that */
        sdb__translate_differs(t, a, SEVERITY_CHANGE,
                               "text that is compared with a number must be a number");
    } else if (b && ((a_kind == KIND_TEXT && may_be_json_value(t, b, b_kind)) ||
                     (b_kind == KIND_TEXT && may_be_json_value(t, a, a_kind)))) {
        sdb__translate_differs(t, a, SEVERITY_NOTE,
                               "a number from json_each() or json_tree() is compared as text");
    }
}

unsigned sdb__translate_choice(struct translator *t, const struct expr *x, unsigned kind)
{
    const unsigned retyped = kind & KIND_RETYPED;

    if (is_number(kind) && !(kind & KIND_BOOLEAN && kind & (KIND_REAL | KIND_DECIMAL))) {
        const bool is_mixed = kind & KIND_INT && kind & (KIND_REAL | KIND_DECIMAL);

        return is_mixed ? kind | KIND_WIDENED : kind;
    }
    if (retyped && (kind != retyped || retyped & (retyped - 1)))
        sdb__translate_retyped(t, x, SEVERITY_CHANGE,
                               "values of different types are converted to a common one");
    else if (!is_any(kind) && kind & KIND_TEXT && kind & KIND_NUMBER)
        sdb__translate_differs(t, x, SEVERITY_CHANGE,
                               "text and numbers are converted to a common type");
    return kind;
}

void sdb__translate_condition(struct translator *t, const struct name_scope *scope,
                              const struct expr *x)
{
    const unsigned kind = sdb__translate_exact(t, scope, x);

    if (kind & KIND_RETYPED & ~(unsigned)KIND_NUMBER)
        sdb__translate_retyped(t, x, SEVERITY_CHANGE, "a value of the new type is no condition");
    else if (kind & (KIND_TEXT | KIND_BLOB) && !is_any(kind))
        sdb__translate_differs(t, x, SEVERITY_CHANGE, "text as a condition must be a BOOLEAN");
}

static unsigned translate_case(struct translator *t, const struct name_scope *scope,
                               const struct expr *x)
{
    const unsigned base = sdb__translate_exact(t, scope, x->left);
    unsigned kind = sdb__translate_expr(t, scope, x->right);

    for (const struct item *i = x->list.first; i && i->next; i = i->next->next) {
        if (x->left)
            sdb__translate_comparison(t, OP_EQ, x->left, base, i->expr,
                                      sdb__translate_exact(t, scope, i->expr));
        else
            sdb__translate_condition(t, scope, i->expr);
        kind |= sdb__translate_expr(t, scope, i->next->expr);
    }
    return sdb__translate_choice(t, x, kind);
}

static void translate_compared(struct translator *t, const struct name_scope *scope,
                               enum expr_op op, const struct expr *a, const struct expr *b)
{
    if (a->kind == EXPR_ROW && b->kind == EXPR_ROW) {
        for (const struct item *i = a->list.first, *k = b->list.first; i && k;
             i = i->next, k = k->next)
            translate_compared(t, scope, OP_EQ, i->expr, k->expr);
    } else {
        const unsigned a_kind = sdb__translate_exact(t, scope, a);

        sdb__translate_comparison(t, op, a, a_kind, b, sdb__translate_exact(t, scope, b));
    }
}

static unsigned translate_in(struct translator *t, const struct name_scope *scope,
                             const struct expr *x)
{
    const unsigned kind = sdb__translate_exact(t, scope, x->left);

    if (x->select)
        sdb__translate_comparison(t, OP_EQ, x->left, kind, NULL,
                                  sdb__translate_select(t, scope, x->select));
    for (const struct item *i = x->list.first; i; i = i->next)
        sdb__translate_comparison(t, OP_EQ, x->left, kind, i->expr,
                                  sdb__translate_exact(t, scope, i->expr));
    return predicate_kind(x);
}

/* ---- arithmetic and text ------------------------------------------------------------------ */

static bool is_nonzero_literal(const struct expr *x)
{
    const struct value value = sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_null();

    return value_is_number(&value) && sdb__value_double(&value) != 0;
}

/* `//` truncates only integers, and returns NULL for a divisor of 0, as SQLite's `/` does. */
static void translate_division(struct translator *t, const struct expr *x, unsigned a, unsigned b)
{
    const bool is_real = a == KIND_REAL || b == KIND_REAL;
    struct edited_token *slash = sdb__translate_token(t, x->right);

    if (!is_real && (a | b) & (KIND_DECIMAL | KIND_WIDENED))
        sdb__translate_retyped(t, x, SEVERITY_CHANGE, "a whole number is no longer an integer "
                                                      "here, so the division keeps its fraction");
    if (!slash || !a || !b) return;
    if ((is_real || a == KIND_TYPED) && is_nonzero_literal(x->right)) return;
    while (slash > t->subject->edits.tokens && !sdb__edits_is(slash, "/")) slash--;
    if (sdb__edits_is(slash, "/")) slash->replacement = "//";
}

static unsigned translate_arithmetic(struct translator *t, const struct name_scope *scope,
                                     const struct expr *x)
{
    const unsigned a = sdb__translate_exact(t, scope, x->left);
    const unsigned b = sdb__translate_exact(t, scope, x->right), both = a | b;
    const bool is_real = a == KIND_REAL || b == KIND_REAL;

    if (x->right && x->op != OP_DIV && !(both & (KIND_DECIMAL | KIND_TYPED))) {
        if (b != KIND_REAL || sdb__expr_is_literal(x->right)) keep_literal_real(t, x->left);
        if (a != KIND_REAL) keep_literal_real(t, x->right);
    }
    if (both & (KIND_TIME | KIND_JSON | KIND_OTHER))
        sdb__translate_retyped(t, x, SEVERITY_CHANGE, "arithmetic follows the operand's new type");
    else if (both & (KIND_TEXT | KIND_BLOB))
        sdb__translate_differs(t, x, SEVERITY_CHANGE, "arithmetic fails on text that is not a "
                                                      "number, and binds before ||");
    else if (x->op == OP_SHIFT_LEFT)
        sdb__translate_differs(t, x, SEVERITY_CHANGE, "<< fails on overflow or a negative operand");
    else if (x->op >= OP_REM && x->op <= OP_BIT_NOT && both & (KIND_REAL | KIND_DECIMAL))
        sdb__translate_differs(t, x, SEVERITY_CHANGE, "the operands are no longer truncated");
    else if (both & KIND_DECIMAL && x->right && x->op != OP_DIV)
        sdb__translate_retyped(t, x, SEVERITY_NOTE, "arithmetic on a DECIMAL becomes exact");
    if (x->op == OP_DIV) translate_division(t, x, a, b);
    if (both & KIND_TYPED) return KIND_TYPED;
    if (x->op >= OP_BIT_AND && x->op <= OP_BIT_NOT) return KIND_INT;
    if (both & KIND_DECIMAL && x->op != OP_DIV) return KIND_DECIMAL;
    if (is_real || both & KIND_DECIMAL || (x->op == OP_DIV && (!a || !b))) return KIND_REAL;
    return KIND_INT | (both & KIND_WIDENED) |
           (kind_is_within(both, KIND_INT | KIND_BOOLEAN) ? 0 : KIND_REAL);
}

void sdb__translate_as_text(struct translator *t, const struct expr *x, unsigned kind)
{
    if (kind & (KIND_BOOLEAN | KIND_DECIMAL | KIND_WIDENED | KIND_OTHER))
        sdb__translate_retyped(t, x, SEVERITY_CHANGE, "the value has another text in its new type");
    else if (kind & KIND_REAL && !is_any(kind))
        sdb__translate_differs(t, x, SEVERITY_CHANGE, "the text of a real has up to 17 digits");
}

static unsigned translate_operator(struct translator *t, const struct name_scope *scope,
                                   const struct expr *x)
{
    if (x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        translate_compared(t, scope, (enum expr_op)x->op, x->left, x->right);
    } else if (x->op == OP_CONCAT) {
        sdb__translate_as_text(t, x->left, sdb__translate_expr(t, scope, x->left));
        sdb__translate_as_text(t, x->right, sdb__translate_expr(t, scope, x->right));
        return KIND_TEXT;
    } else if (x->op == OP_PLUS) {
        return sdb__translate_exact(t, scope, x->left);
    } else if (x->op >= OP_ADD && x->op <= OP_NEGATE) {
        return translate_arithmetic(t, scope, x);
    } else if (x->op == OP_IS_NULL || x->op == OP_NOT_NULL) {
        (void)sdb__translate_exact(t, scope, x->left);
    } else {
        sdb__translate_condition(t, scope, x->left);
        sdb__translate_condition(t, scope, x->right);
    }
    return predicate_kind(x);
}

static unsigned translate_cast(struct translator *t, const struct name_scope *scope,
                               const struct expr *x)
{
    static const unsigned kinds[] = {[AFFINITY_BLOB] = KIND_BLOB, [AFFINITY_TEXT] = KIND_TEXT,
                                     [AFFINITY_NUMERIC] = KIND_INT | KIND_REAL,
                                     [AFFINITY_INTEGER] = KIND_INT, [AFFINITY_REAL] = KIND_REAL};
    const unsigned from = sdb__translate_expr(t, scope, x->left);
    const struct integer_range *range = NULL;
    struct strict type = {0};
    const bool is_known =
        x->name && sdb__strict_find_alias(sdb__standard_type_name(x->name, &range), &type);
    const unsigned to = x->op && (!is_known || strict_is_own(type)) ? KIND_TYPED
                        : kinds[x->op ? sdb__strict_affinity(type) : x->affinity];

    if (to == KIND_TEXT) sdb__translate_as_text(t, x, from);
    if (x->op || (to == KIND_TEXT && !(from & KIND_BLOB && !is_any(from)))) return to;
    if (!range && !strict_is_own(type) && to != KIND_TEXT &&
        kind_is_within(from, to == KIND_REAL  ? KIND_NUMBER
                             : to == KIND_INT ? KIND_INT | KIND_BOOLEAN : KIND_BLOB))
        return to;
    sdb__translate_differs(t, x, SEVERITY_CHANGE, "CAST converts to the named type, rounds, and "
                                                  "fails on a value that does not convert");
    return to;
}

/* ---- subqueries --------------------------------------------------------------------------- */

static bool is_not_aggregate(void *context, struct expr *x)
{
    const struct translator *t = context;
    const struct function *f;
    bool exists;

    if (x->kind != EXPR_CALL || x->window) return true;
    f = sdb__function_find(t->z->sql->functions, x->name, expr_arg_count(x), &exists);
    return !f || f->scalar;
}

static bool has_one_row_at_most(struct translator *t, const struct select *select)
{
    if (select->limit)
        return select->limit->kind == EXPR_VALUE && select->limit->value.type == VALUE_INT &&
               select->limit->value.i == 1;
    if (select->before || select->group.count) return false;
    if (select->values) return !select->values->next;
    return !select->from.first || !sdb__expr_walk(select->result.first->expr, is_not_aggregate, t);
}

/* SQLite takes the first row of a scalar subquery, where several would be an error. */
static unsigned translate_subquery(struct translator *t, const struct name_scope *scope,
                                   const struct expr *x)
{
    const unsigned kind = sdb__translate_select(t, scope, x->select);
    struct edited_token *open = sdb__translate_token(t, x);

    if (open && t->status == SDB_OK && !has_one_row_at_most(t, x->select)) {
        if (x->select->limit || x->select->values || !sdb__edits_is(open, "("))
            sdb__translate_differs(t, x, SEVERITY_CHANGE,
                                   "a scalar subquery fails if it has several rows");
        else
            sdb__edits_seek(open + 1, "")->prefix = " LIMIT 1";
    }
    return kind;
}

/* ---- any expression ----------------------------------------------------------------------- */

static unsigned translate_node(struct translator *t, const struct name_scope *scope,
                               const struct expr *x)
{
    static const unsigned of_values[] = {0, KIND_INT, KIND_REAL, KIND_TEXT, KIND_BLOB};
    unsigned kind = 0;

    switch (x->kind) {
    case EXPR_VALUE: return of_values[x->value.type];
    case EXPR_NAME: return x->star ? 0 : translate_name(t, scope, x);
    case EXPR_UNARY:
    case EXPR_BINARY: return translate_operator(t, scope, x);
    case EXPR_IN:
    case EXPR_ANY: return translate_in(t, scope, x);
    case EXPR_CASE: return translate_case(t, scope, x);
    case EXPR_CAST: return translate_cast(t, scope, x);
    case EXPR_COLLATE: return sdb__translate_exact(t, scope, x->left);
    case EXPR_CALL: return sdb__translate_call(t, scope, x);
    case EXPR_SELECT: return translate_subquery(t, scope, x);
    case EXPR_EXISTS: (void)sdb__translate_select(t, scope, x->select); return predicate_kind(x);
    default:
        for (const struct item *i = x->list.first; i; i = i->next)
            kind |= sdb__translate_exact(t, scope, i->expr);
        return kind;
    }
}

unsigned sdb__translate_exact(struct translator *t, const struct name_scope *scope,
                              const struct expr *x)
{
    const bool is_lookup = t->lookups != 0;
    unsigned kind;

    if (t->status == SDB_OK && ++t->visits > VISITS_MAX)
        t->status = FAIL(SDB_LIMIT, "the definition is too complex to be translated");
    if (!x || t->status != SDB_OK) return 0;
    if (t->depth > LOOKUP_DEPTH_MAX) return KIND_ANY | KIND_OTHER;
    t->depth += is_lookup;
    kind = translate_node(t, scope, x);
    t->depth -= is_lookup;
    return kind;
}

unsigned sdb__translate_expr(struct translator *t, const struct name_scope *scope,
                             const struct expr *x)
{
    keep_literal_real(t, x);
    return sdb__translate_exact(t, scope, x);
}
