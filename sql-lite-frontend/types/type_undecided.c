/* SPDX-License-Identifier: Apache-2.0 */
/* type_undecided.c: see type_undecided.h. A search for a constant still uses an index. */
#include "sql-lite-frontend/types/type_undecided.h"

#include "engine/base/status.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/types/type_param.h"

/* The cell that an import has read a value from. A real was written in its shortest form. */
static sdb_status write_as_cell(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    TRY(sdb__real_to_shortest(call->arena, out));
    return sdb__value_to_text(call->arena, out, out);
}

/* What an import stores for a cell with this text, if that value has the same text again. */
static sdb_status read_as_imported(const struct call *call, const struct value *const *args,
                                   unsigned count, struct value *out)
{
    const struct value *cell = args[0];
    struct value number, text;

    (void)count;
    *out = *cell;
    if (cell->type != VALUE_TEXT) return SDB_OK;
    if (sdb__spelled_type(cell) == STRICT_BOOLEAN) *out = value_int(cell->size == strlen("true"));
    if (sdb__numeral_read(cell->data, cell->size, &number) != NUMERAL_WHOLE) return SDB_OK;
    TRY(write_as_cell(call, (const struct value *const[]){&number}, 1, &text));
    if (text.size == cell->size && memcmp(text.data, cell->data, text.size) == 0) *out = number;
    return SDB_OK;
}

/* Whether it is a text literal or a bound text that an import would not store as text. */
static bool spells_imported_value(const struct parse *p, const struct expr *x)
{
    return strict_is_number(strict_of(sdb__param_spelled_type(p, x)));
}

static struct expr *call_as_imported(struct parse *p, struct expr *x)
{
    static const struct function f = {.name = "as_imported", 1, 1, PURE, read_as_imported};

    return sdb__expr_internal_call(p, &f, x, strict_of(STRICT_ANY));
}

static void search_imported_values(struct parse *p, struct expr *in)
{
    struct item *item = in->list.first;

    for (size_t left = in->list.count; left-- && p->status == SDB_OK; item = item->next)
        if (spells_imported_value(p, item->expr))
            in->list = items_with(p, in->list, call_as_imported(p, sdb__expr_clone(p, item->expr)));
}

static void compare_undecided_as_text(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "as_cell", 1, 1, PURE, write_as_cell};

    *at = sdb__expr_plain_cast(p, sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY)),
                               AFFINITY_TEXT);
    sdb__expr_set_type(p, *at, strict_of(STRICT_TEXT));
}

static void compare_undecided(struct parse *p, struct expr *x, struct expr **column,
                              struct expr *other)
{
    const bool is_constant = other->kind == EXPR_VALUE || other->kind == EXPR_PARAM;

    if (is_constant ? !spells_imported_value(p, other) : sdb__expr_type(other).type != STRICT_TEXT)
        return;
    if (is_constant && (x->op == OP_NE || x->op == OP_IS || x->op == OP_IS_NOT)) {
        x->left = call_as_imported(p, x->left);
        x->right = call_as_imported(p, x->right);
        return;
    }
    if (x->op != OP_EQ || !is_constant) {
        compare_undecided_as_text(p, column);
        return;
    }
    *x = (struct expr){.kind = EXPR_IN, .left = *column, .list = items_of_one(p, other),
                       .is_standard = x->is_standard, .at = x->at};
    if (p->status == SDB_OK) search_imported_values(p, x);
}

/* Text such as 'n/a' is not converted. The collation of DECIMAL compares it as it is. */
static void keep_other_text(struct parse *p, const struct expr *column, struct expr **at)
{
    if (p->status != SDB_OK || !strict_is_undecided_decimal(column->strict)) return;
    const enum strict_type spelled = sdb__param_spelled_type(p, *at);

    if (spelled == STRICT_NONE || is_spelled_number(spelled)) return;
    *at = sdb__expr_plain_cast(p, *at, AFFINITY_TEXT);
    sdb__expr_set_type(p, *at, strict_of(STRICT_DECIMAL));
}

void sdb__type_undecided_decimal(struct parse *p, struct expr *x)
{
    const bool has_results = x->kind == EXPR_CASE && x->op != OP_AND;

    if (p->status != SDB_OK || !x->left) return;
    if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        keep_other_text(p, x->left, &x->right);
        keep_other_text(p, x->right, &x->left);
    } else if (x->kind == EXPR_IN || x->kind == EXPR_CASE) {
        for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
            keep_other_text(p, x->left, &i->expr);
    }
}

/* CASE v WHEN '7' THEN ..., if no WHEN has a number. */
static void compare_undecided_case(struct parse *p, struct expr *x)
{
    bool has_imported_value = false;

    for (const struct item *i = x->list.first; i; i = x->op == OP_AND ? i->next : i->next->next) {
        if (sdb__param_spelled_type(p, i->expr) == STRICT_NONE) return;
        has_imported_value |= spells_imported_value(p, i->expr);
    }
    if (!has_imported_value) return;
    if (x->op == OP_AND) { /* BETWEEN */
        compare_undecided_as_text(p, &x->left);
        return;
    }
    x->left = call_as_imported(p, x->left);
    for (struct item *i = x->list.first; i; i = i->next->next)
        i->expr = call_as_imported(p, i->expr);
}

/* code IN (SELECT v ...), where `code` is text. */
static void search_undecided_as_text(struct parse *p, struct select *select)
{
    size_t count;
    struct expr **const *slots = sdb__column_slots(p, select, 0, &count);

    for (size_t i = 0; i < count && p->status == SDB_OK; i++)
        compare_undecided_as_text(p, slots[i]);
}

void sdb__type_undecided(struct parse *p, struct expr *x)
{
    if (p->status != SDB_OK || !x->left) return;
    if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        if (strict_is_undecided(x->left->strict))
            compare_undecided(p, x, &x->left, x->right);
        else if (strict_is_undecided(x->right->strict))
            compare_undecided(p, x, &x->right, x->left);
    } else if (x->kind == EXPR_IN && strict_is_undecided(x->left->strict)) {
        if (!x->select)
            search_imported_values(p, x);
        else if (x->select->column_count == 1 && x->select->columns->affinity == AFFINITY_TEXT)
            compare_undecided_as_text(p, &x->left);
    } else if (x->kind == EXPR_IN && x->select && x->select->column_count == 1 &&
               strict_is_undecided(x->select->columns->strict) && !x->select->limit &&
               sdb__expr_type(x->left).type == STRICT_TEXT) {
        search_undecided_as_text(p, x->select);
    } else if (x->kind == EXPR_CASE && strict_is_undecided(x->left->strict)) {
        compare_undecided_case(p, x);
    }
}
