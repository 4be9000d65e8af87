/* SPDX-License-Identifier: Apache-2.0 */
/* extended_nodes.c: builds the syntax tree of the extended syntax, mostly from ordinary nodes. */
#include <sdb/sql.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/parse/extended.h"

const char sdb__grouping_sets[] = "GROUPING SETS";

static uint32_t offset_of_token(const struct parse *p, struct token token)
{
    return (uint32_t)(token.text - p->text);
}

static bool token_ends_with(struct token token, const char *word)
{
    const size_t size = strlen(word);

    return token.size >= size && ascii_ncasecmp(token.text + token.size - size, word, size) == 0;
}

static bool token_spells(struct token token, const char *word)
{
    return token.size == strlen(word) && token_ends_with(token, word);
}

/* ---- expressions -------------------------------------------------------------------------- */

struct expr *sdb__parse_constant(struct parse *p, struct value value, uint32_t at)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    *x = (struct expr){.kind = EXPR_VALUE, .value = value, .at = at};
    return x;
}

struct expr *sdb__parse_named_call(struct parse *p, const char *name, struct items args,
                                   uint32_t at)
{
    struct expr *x;

    if (p->status != SDB_OK) args = (struct items){0};
    x = sdb__parse_list(p, EXPR_CALL, (struct token){p->text + at, 0}, NULL, args);
    x->name = name;
    return x;
}

struct expr *sdb__parse_cast_to(struct parse *p, enum expr_op op, struct expr *x,
                                struct token type)
{
    return sdb__parse_typed_cast(p, op, x, sdb__parse_type(p, type));
}

struct expr *sdb__parse_interval(struct parse *p, struct token word, struct expr *count,
                                 struct token unit)
{
    char *suffix = sdb__parse_array(p, unit.size + 1, 1);
    struct expr *text;

    if (!suffix) return count;
    suffix[0] = ' ';
    memcpy(suffix + 1, unit.text, unit.size);
    text = sdb__parse_constant(p, value_text(suffix, unit.size + 1), offset_of_token(p, unit));
    return sdb__parse_cast_to(p, OP_CAST, sdb__parse_binary(p, OP_CONCAT, count, text), word);
}

struct expr *sdb__parse_trim(struct parse *p, struct token head, struct expr *characters,
                             struct expr *x)
{
    const char *name = token_ends_with(head, "leading")    ? "ltrim"
                       : token_ends_with(head, "trailing") ? "rtrim" : "trim";
    struct items args = items_of_one(p, x);

    if (characters) args = items_with(p, args, characters);
    return sdb__parse_named_call(p, name, args, offset_of_token(p, head));
}

struct expr *sdb__parse_keyword_call(struct parse *p, struct call_head head, struct expr *from,
                                     struct expr *length)
{
    const struct token name = head.name;
    const uint32_t at = offset_of_token(p, name);
    struct expr *x = head.first->expr;
    struct items first = items_of_one(p, x);

    if (head.first->next) parse_reject(p, name);
    if (token_spells(name, "substring")) {
        first = items_with(p, first, from ? from : sdb__parse_constant(p, value_int(1), at));
        return sdb__parse_call(p, name, length ? items_with(p, first, length) : first);
    }
    if (!length && token_spells(name, "trim"))
        return sdb__parse_trim(p, name, x, from);
    if (!length && token_spells(name, "extract")) {
        if (x->kind == EXPR_NAME && !x->table)
            x = sdb__parse_constant(p, value_text(x->name, strlen(x->name)), x->at);
        return sdb__parse_named_call(p, "date_part", items_with(p, items_of_one(p, x), from), at);
    }
    parse_reject(p, name);
    return x;
}

/* The quantile functions count a negative fraction from the top; 0 from the top is 1. */
static struct expr *fraction_from_top(struct parse *p, struct token at, struct expr *fraction)
{
    struct items args = items_of_one(p, sdb__parse_unary(p, OP_NEGATE, at, fraction));

    args = items_with(p, args, sdb__parse_constant(p, value_int(0), fraction->at));
    args = items_of_one(p, sdb__parse_named_call(p, "nullif", args, fraction->at));
    args = items_with(p, args, sdb__parse_constant(p, value_int(1), fraction->at));
    return sdb__parse_named_call(p, "coalesce", args, fraction->at);
}

struct expr *sdb__parse_within_group(struct parse *p, struct token name, struct items args,
                                     struct items order)
{
    const uint32_t at = offset_of_token(p, name);
    const bool is_continuous = token_spells(name, "percentile_cont");
    struct expr *x = order.first->expr;

    if (order.count == 1 && !args.count && token_spells(name, "mode")) {
        x = sdb__parse_call(p, name, sdb__parse_append(items_of_one(p, x), order));
        x->sorted = 1; /* the order breaks ties */
        return x;
    }
    if (order.count == 1 && args.count == 1 &&
        (is_continuous || token_spells(name, "percentile_disc"))) {
        struct expr *fraction = args.first->expr;

        if (order.first->descending) fraction = fraction_from_top(p, name, fraction);
        return sdb__parse_named_call(p, is_continuous ? "quantile_cont" : "quantile_disc",
                                     items_with(p, items_of_one(p, x), fraction), at);
    }
    sdb__parse_fail(p, SDB_INVALID, at, "WITHIN GROUP needs percentile_cont(f), percentile_disc(f) "
                    "or mode(), and one term; for other aggregates use f(x ORDER BY y)");
    return x;
}

/* x < ALL (s) is NOT x >= ANY (s), and x = ANY (s) is x IN (s). */
struct expr *sdb__parse_quantified(struct parse *p, struct expr *x, enum expr_op op,
                                   struct token quantifier, struct select *select)
{
    static const enum expr_op negations[] = {[OP_EQ] = OP_NE, [OP_NE] = OP_EQ, [OP_LT] = OP_GE,
                                             [OP_LE] = OP_GT, [OP_GT] = OP_LE, [OP_GE] = OP_LT};
    const bool is_all = token_spells(quantifier, "all");
    struct expr *any = sdb__parse_select(p, EXPR_IN, quantifier, x, select);

    if (is_all) op = negations[op];
    if (op != OP_EQ) any->column = (int)op;
    return sdb__parse_not(p, is_all, any);
}

/* ---- sources ------------------------------------------------------------------------------ */

struct select *sdb__parse_select_source(struct parse *p, struct source *source)
{
    return sdb__parse_all_of(p, (struct token){p->text + source->at, 0},
                             (struct sources){source, source, 1});
}

struct select *sdb__parse_select_query(struct parse *p, struct select *select,
                                       enum inspection inspection, uint32_t at)
{
    struct source *source = sdb__parse_alloc(p, sizeof *source);

    *source = (struct source){.select = select, .inspection = (uint8_t)inspection, .at = at};
    return sdb__parse_select_source(p, source);
}

/* Whether an unresolved expression, which may be NULL, may read a column. */
static bool may_name_column(const struct expr *x)
{
    if (!x) return false;
    if (x->kind == EXPR_NAME || x->select || x->op == OP_AND || x->sorted) return true;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (may_name_column(i->expr)) return true;
    return may_name_column(x->left) || may_name_column(x->right);
}

/* A table moves into a subquery, because its indexes refer to its columns by their own names. */
struct source *sdb__parse_column_aliases(struct parse *p, struct source *source, struct items names)
{
    if (!source->select) {
        struct source *table = source;

        source = sdb__parse_alloc(p, sizeof *source);
        source->select = sdb__parse_select_source(p, table);
        source->alias = table->alias;
        source->at = table->at;
        source->lateral = may_name_column(&(struct expr){.kind = EXPR_ROW, .list = table->args});
    }
    source->column_aliases = names.first;
    return source;
}

int sdb__parse_join_match(struct parse *p, struct token word, int kind)
{
    const enum join_match match = sdb__join_match_of(word);

    if (kind & (JOIN_RIGHT | JOIN_CROSS) || (match == JOIN_ASOF && kind & JOIN_NATURAL))
        sdb__parse_fail(p, SDB_INVALID, offset_of_token(p, word), "unsupported join type; use "
                        "ASOF JOIN, ASOF LEFT JOIN, SEMI JOIN or ANTI JOIN");
    if (match != JOIN_ASOF) kind &= ~JOIN_LEFT;
    return kind | (int)match << JOIN_MATCH_SHIFT;
}

struct select *sdb__parse_union_by_name(struct parse *p, struct select *left, enum compound how,
                                        struct select *right)
{
    struct select *both = sdb__parse_select_query(p, right, INSPECT_NONE, right->at);

    both->before = sdb__parse_select_query(p, left, INSPECT_NONE, left->at);
    both->compound = (uint8_t)how;
    both->by_name = true;
    both->place = 1;
    return sdb__parse_select_query(p, both, INSPECT_NONE, left->at);
}

static void refuse_pivot_stars(struct parse *p, const struct items *list)
{
    for (const struct item *i = list->first; i; i = i->next)
        if (i->expr->kind == EXPR_NAME && i->expr->star)
            sdb__parse_fail(p, SDB_INVALID, i->expr->at, "PIVOT and UNPIVOT do not take *");
}

struct source *sdb__parse_pivot(struct parse *p, struct source *input, struct pivot pivot,
                                struct token alias)
{
    struct source *source = sdb__parse_source(p, (struct token){0}, (struct token){0}, alias);
    struct pivot *kept = sdb__parse_alloc(p, sizeof *kept);

    if (!pivot.list.count)
        sdb__parse_fail(p, SDB_INVALID, pivot.column->at, "PIVOT needs its values, because a "
                        "statement's columns cannot depend on the data: write ON %s IN (...)",
                        pivot.column->name);
    refuse_pivot_stars(p, &pivot.list);
    refuse_pivot_stars(p, &pivot.aggregates);
    *kept = pivot;
    source->pivot = kept;
    source->select = sdb__parse_select_source(p, input);
    source->at = input->at;
    return source;
}
