/* SPDX-License-Identifier: Apache-2.0 */
/* resolve_strict.c: applies the type rules (types/typing.h) to each resolved operation. */
#include "engine/base/ascii.h"
#include "engine/base/inline.h"
#include "sql-lite-frontend/func/whole_text.h"
#include "sql-lite-frontend/method/kind_list.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/vector_column.h"
#include "sql-lite-frontend/types/param_literal.h"
#include "sql-lite-frontend/types/type_document.h"
#include "sql-lite-frontend/types/type_text_number.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/type_standard.h"
#include "sql-lite-frontend/types/type_undecided.h"
#include "sql-lite-frontend/types/type_vector.h"

struct strict sdb__resolve_column_type(const struct table *table, const struct column *column)
{
    const uint8_t domain = sdb__domain_of(column->type);
    struct strict type = column->strict;
    struct embedding vector;

    if (column_is_vector(column, &vector)) type.places = (uint8_t)vector.format;
    if (sdb__vector_column_takes_numbers(column)) type.places = 0;
    if (!type.type && !type.places && column->type && strchr(column->type, '(') &&
        sdb__embedding_find_type(column->type, &vector) && vector.format == EMBEDDING_BIT)
        type.places = PLACES_OF_BIT_FIELD;
    if (type.type == STRICT_TIMESTAMP)
        type.flags = sdb__kind_of_table(table)->has_exact_time ? TIME_OF_SERIES : TIME_PADDED;
    if (type.flags == TIME_PADDED && table_is_virtual(table)) type.flags |= TIME_OF_FILE;
    if (type.type == STRICT_TEXT && table_is_virtual(table)) type.flags = TEXT_OF_FILE;
    if (domain) type.flags = domain;
    if (type.type || !table_has_engine(table) || !column->type) return type;
    if (ascii_casecmp(column->type, "DATE") == 0) type.hint = STRICT_DATE;
    if (ascii_ncasecmp(column->type, "DATETIME", 8) == 0 ||
        ascii_ncasecmp(column->type, "TIMESTAMP", 9) == 0)
        type.hint = STRICT_TIMESTAMP;
    if (type.hint) type.flags = TIME_UNCHECKED;
    return type;
}

static struct typing typing_of(const struct resolver *r)
{
    if (r->is_lenient) return (struct typing){r->p, TYPING_LENIENT};
    return (struct typing){r->p, resolver_is_stored(r) || r->is_definition || r->is_maintained
                                     ? TYPING_STORED : TYPING_STATEMENT};
}

bool sdb__select_is_returned(const struct parse *p, const struct select *core)
{
    const struct statement *s = p->param_types ? p->statement : NULL;
    const struct select *arm = s && s->kind == STATEMENT_SELECT ? s->select : NULL;

    while (arm && arm != core) arm = arm->before;
    return arm != NULL;
}

void sdb__resolve_result_params(struct resolver *r, struct select *core)
{
    const struct typing t = typing_of(r);

    if (r->p->status == SDB_OK) sdb__type_param_results(&t, core);
}

void sdb__resolve_values_types(struct resolver *r, struct select *values)
{
    const struct typing t = typing_of(r);

    if (values->is_standard && !values->is_stored && !values->before && values->values->next)
        sdb__standard_columns(&t, values);
    if (r->p->status == SDB_OK) sdb__type_values(&t, values);
}

void sdb__resolve_compound_types(struct resolver *r, struct select *last)
{
    const struct typing t = typing_of(r);

    if (r->p->is_standard && last->before) sdb__standard_columns(&t, last);
    if (r->p->status == SDB_OK) sdb__type_compound(&t, last);
    if (r->p->status == SDB_OK) sdb__type_param_columns(r->p, last);
    if (last->before) sdb__type_compound_member_order(r->p, last);
}

static bool has_typed_operand(const struct expr *x)
{
    if (expr_is_typed(x->left) || expr_is_typed(x->right)) return true;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (expr_is_typed(i->expr)) return true;
    if (x->kind != EXPR_IN || !x->select || !x->left) return false;
    for (unsigned i = 0; i < x->select->column_count; i++)
        if (strict_is_own(x->select->columns[i].strict)) return true;
    return x->left->kind == EXPR_ROW && has_typed_operand(x->left);
}

static void spell_boolean(struct parse *p, struct expr **at)
{
    if (*at && (*at)->strict.type == STRICT_BOOLEAN)
        sdb__expr_coerce(p, at, strict_of(STRICT_TEXT));
}

static void type_operator(const struct typing *t, struct expr *x)
{
    const bool is_own =
        strict_is_own(x->left->strict) || (x->right && strict_is_own(x->right->strict));

    if (x->op == OP_CONCAT) {
        spell_boolean(t->p, &x->left);
        spell_boolean(t->p, &x->right);
        return;
    }
    if (x->op >= OP_ADD && x->op <= OP_PLUS) {
        sdb__type_arithmetic(t, x);
        return;
    }
    if (x->kind == EXPR_IN || x->kind == EXPR_CASE || (x->op >= OP_EQ && x->op <= OP_IS_NOT))
        sdb__type_comparison(t, x);
    if (is_own) x->strict = strict_of(STRICT_BOOLEAN);
}

static bool takes_document_member(const struct resolver *r, const struct expr *x,
                                  const struct select *core)
{
    const struct expr *json = sdb__member_source(x);
    const struct fact *fact = json ? sdb__expr_fact(json, core) : NULL;
    const struct method *method;

    if (!fact || !fact->of || !table_is_virtual(fact->of)) return sdb__expr_chooses_member(x);
    method = sdb__method_of(r->schema->sql, fact->of->spec, false);
    return method && method->returns_documents;
}

void sdb__resolve_in_scope(struct resolver *r, struct expr *x, struct select *core)
{
    const struct typing t = typing_of(r);
    const bool is_member = r->p->status == SDB_OK && takes_document_member(r, x, core);

    sdb__type_check_nested_dates(&t, x, core);
    sdb__type_division(&t, x, core, r->is_definition);
    if (x->kind == EXPR_CAST) sdb__type_vector_cast_to_list(r->p, x, core);
    sdb__resolve_strict(r, x);
    if (is_member && r->p->status == SDB_OK) sdb__type_as_member(r->p, x);
}

static void apply_type_rules(struct resolver *r, struct typing t, struct expr *x)
{
    if (r->p->status != SDB_OK || sdb__type_nested(&t, x)) return;
    sdb__type_param_operands(&t, x);
    sdb__type_condition_operands(r->p, x);
    if (r->p->status == SDB_OK) sdb__type_vector_operands(&t, x);
    if (r->p->status != SDB_OK) return;
    sdb__domain_pass_on(x);
    if (x->kind == EXPR_CALL) {
        sdb__type_call(&t, x);
    } else if (x->kind == EXPR_CAST) {
        sdb__type_cast(&t, x);
    } else if (x->kind == EXPR_SELECT) {
        if ((unsigned)x->column >= x->select->column_count) return;
        x->strict = x->select->columns[x->column].strict;
        if (x->among < 2) sdb__expr_set_type(r->p, x, x->strict);
    } else if (x->kind == EXPR_COLLATE) { /* another collation makes a decimal plain text */
        const enum ordered_text own = sdb__strict_collation(x->left->strict);

        if (own == ORDERED_BYTES || own == x->collation) x->strict = x->left->strict;
    } else if (!has_typed_operand(x)) {
        return;
    } else if (sdb__expr_is_choice(x)) {
        if (x->left) sdb__type_comparison(&t, x);
        sdb__type_choice(&t, x);
    } else if (x->left) {
        type_operator(&t, x);
    }
}

static APART void apply_standard_rules(struct resolver *r, struct expr *x)
{
    const struct typing t = typing_of(r);
    const struct expr written = *x;

    sdb__standard_operands(&t, x);
    apply_type_rules(r, t, x);
    sdb__standard_result(&t, x, &written);
    if (x->kind == EXPR_CALL && x->function)
        x->function = sdb__function_of_whole_text(x->function, x->list.count);
    if (r->p->status == SDB_OK) sdb__type_note_mixed_member(x);
    if (r->p->status == SDB_INVALID && written.window && written.list.first) {
        *x = written; /* its select has listed the call, so only its argument can go */
        x = x->list.first->expr;
    }
    sdb__type_defer_error(r->p, x);
}

void sdb__resolve_strict(struct resolver *r, struct expr *x)
{
    if (r->watch && r->watch->sees_operation && r->p->status == SDB_OK)
        r->watch->sees_operation(r->watch, x);
    sdb__param_literal_operands(r->p, x);
    sdb__type_undecided(r->p, x);
    sdb__type_undecided_decimal(r->p, x);
    sdb__type_member_operands(r->p, x);
    sdb__type_lists_beside_vectors(r->p, x);
    if (x->is_standard && r->p->status == SDB_OK) apply_standard_rules(r, x);
    else apply_type_rules(r, typing_of(r), x);
}
