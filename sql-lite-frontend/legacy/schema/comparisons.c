/* SPDX-License-Identifier: Apache-2.0 */
/* comparisons.c: classifies the operands of stored comparisons and choices (comparisons.h). */
#include "sql-lite-frontend/legacy/schema/comparisons.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/schema.h"

/* What an expression returns. Those of several operands are ORed. */
enum {
    IS_TEXT_LITERAL = 1,
    IS_TIME = 2,      /* a stored TIMESTAMP, as it is spelled */
    IS_NUMBER = 4,
    IS_COMPUTED = 8,  /* anything else that is not a literal */
    USES_TYPES = 16,  /* it has a TIMESTAMP, BOOLEAN or DECIMAL column, or a condition */
    USES_TIME = 32,   /* it names a TIMESTAMP column */
    HAS_CHANGED = 64,
    INHERITED = USES_TYPES | USES_TIME | HAS_CHANGED
};

/* The operands that one operation compares, or chooses from. */
struct operand_set {
    unsigned all;
    unsigned variables; /* how many are not literals */
};

/* The functions that choose among their arguments. */
static const char *const branches[] = {"if", "iif", NULL};
static const char *const defaults[] = {"coalesce", "ifnull", NULL};
static const char *const orders[] = {"greatest", "least", "max", "min", "nullif", NULL};

static unsigned classify(const struct definition *table, const struct expr *x);

static bool is_one_of(const char *name, const char *const *names)
{
    for (; *names; names++)
        if (sdb__name_compare(name, *names) == 0) return true;
    return false;
}

static bool type_begins_with(const struct column_definition *column, const char *word)
{
    return ascii_ncasecmp(column->type, word, strlen(word)) == 0;
}

static unsigned classify_name(const struct definition *table, const char *name)
{
    static const char *const numbers[] = {"int", "integer", "real", NULL};
    static const char *const truths[] = {"true", "false", NULL};
    static const char *const times[] = {"timestamp", NULL};
    const bool checks_own = table->strict || table->is_typed;

    for (const struct column_definition *c = table->columns; c; c = c->next) {
        if (sdb__name_compare(c->name, name) != 0) continue;
        /* A column whose type is not enforced may hold any text or blob. */
        if (type_begins_with(c, "timestamp"))
            return USES_TYPES | USES_TIME |
                   (checks_own && is_one_of(c->type, times) ? IS_TIME : IS_COMPUTED);
        if (type_begins_with(c, "boolean") || type_begins_with(c, "decimal"))
            return USES_TYPES | (checks_own ? IS_NUMBER : IS_COMPUTED);
        return table->strict && is_one_of(c->type, numbers) ? IS_NUMBER : IS_COMPUTED;
    }
    return is_one_of(name, truths) ? 0 : IS_COMPUTED;
}

/* NOLINTBEGIN(misc-no-recursion): the parser limits the depth of an expression */

static void add_operand(const struct definition *table, struct operand_set *set,
                        const struct expr *x)
{
    const unsigned own = classify(table, x);

    set->all |= own;
    set->variables += (own & (IS_TIME | IS_NUMBER | IS_COMPUTED)) != 0;
}

static struct operand_set all_operands(const struct definition *table, const struct expr *x)
{
    struct operand_set set = {0};

    add_operand(table, &set, x->left);
    add_operand(table, &set, x->right);
    for (const struct item *i = x->list.first; i; i = i->next) add_operand(table, &set, i->expr);
    return set;
}

/* The inherited flags of a set whose operands meet, with HAS_CHANGED if that may differ now. */
static unsigned meet_operands(struct operand_set set)
{
    const unsigned kinds = set.all & (IS_TIME | IS_NUMBER | IS_COMPUTED);
    const bool is_alike = set.variables <= 1 || kinds == IS_TIME || kinds == IS_NUMBER;

    return (set.all & INHERITED) | (set.all & USES_TYPES && !is_alike ? HAS_CHANGED : 0);
}

/* The result of a choice. A comparison with a chosen timestamp has changed. */
static unsigned choose_among(struct operand_set set)
{
    const unsigned kinds = set.all & (IS_TEXT_LITERAL | IS_TIME | IS_NUMBER | IS_COMPUTED);

    if (!(kinds & ~(unsigned)IS_NUMBER)) return meet_operands(set) | IS_NUMBER;
    return meet_operands(set) | IS_COMPUTED | (set.all & USES_TYPES ? kinds & IS_TIME : 0);
}

/* The result of a comparison, which is a BOOLEAN if an operand has any of sdb's own types. */
static unsigned compare_among(struct operand_set set)
{
    const bool has_chosen_time = set.all & IS_TIME && set.all & IS_COMPUTED;

    return meet_operands(set) | USES_TYPES | (has_chosen_time ? HAS_CHANGED : 0);
}

/* CASE, if() and iif(): tests and results alternate. */
static unsigned classify_branches(const struct definition *table, const struct expr *x)
{
    struct operand_set tests = {0}, results = {0};
    unsigned position = 0;

    add_operand(table, &tests, x->left);
    add_operand(table, &results, x->right);
    for (const struct item *i = x->list.first; i; i = i->next, position++)
        add_operand(table, position % 2 == 0 && i->next ? &tests : &results, i->expr);
    if (x->left && tests.all & USES_TIME) return INHERITED;
    return choose_among(results) | (x->left ? compare_among(tests) : tests.all & INHERITED);
}

static unsigned classify_call(const struct definition *table, const struct expr *x)
{
    struct operand_set set;

    if (is_one_of(x->name, branches)) return classify_branches(table, x);
    set = all_operands(table, x);
    if (is_one_of(x->name, defaults)) return choose_among(set);
    if (!is_one_of(x->name, orders)) return (set.all & INHERITED) | IS_COMPUTED;
    return set.all & USES_TIME ? INHERITED : choose_among(set);
}

static unsigned classify_operator(const struct definition *table, const struct expr *x)
{
    const struct operand_set set = all_operands(table, x);
    const unsigned inherited = set.all & INHERITED;

    if (x->op >= OP_EQ && x->op <= OP_IS_NOT) return compare_among(set) | IS_NUMBER;
    if (x->op <= OP_NOT || x->op >= OP_IS_NULL) return inherited | USES_TYPES | IS_NUMBER;
    if (x->op == OP_NEGATE && !set.all) return 0; /* a literal */
    if (x->op == OP_CONCAT || set.all & (IS_TEXT_LITERAL | IS_TIME | IS_COMPUTED))
        return inherited | IS_COMPUTED | (x->op == OP_PLUS ? set.all & IS_TIME : 0);
    return inherited | IS_NUMBER;
}

static unsigned classify(const struct definition *table, const struct expr *x)
{
    if (!x) return 0;
    switch (x->kind) {
    case EXPR_VALUE:
        return x->value.type == VALUE_BLOB   ? IS_COMPUTED
               : x->value.type == VALUE_TEXT ? IS_TEXT_LITERAL : 0;
    case EXPR_NAME: return classify_name(table, x->name);
    case EXPR_UNARY:
    case EXPR_BINARY: return classify_operator(table, x);
    case EXPR_IN: return compare_among(all_operands(table, x)) | IS_NUMBER;
    case EXPR_CASE:
        return x->op == OP_AND ? compare_among(all_operands(table, x)) | IS_NUMBER
                               : classify_branches(table, x);
    case EXPR_CALL: return classify_call(table, x);
    case EXPR_CAST:
    case EXPR_COLLATE: return (classify(table, x->left) & (INHERITED | IS_TIME)) | IS_COMPUTED;
    default: return (all_operands(table, x).all & INHERITED) | IS_COMPUTED | HAS_CHANGED;
    }
}

/* NOLINTEND(misc-no-recursion) */

/* NULL: it cannot be parsed. */
static const struct definition *parse_definition(struct arena *arena, const char *text)
{
    struct parse p;
    size_t size;
    sdb_status status;

    ASIDE(status = sdb__parse_statement(arena, text, strlen(text), &p, &size));
    return status == SDB_OK && (p.statement->kind == STATEMENT_CREATE_TABLE ||
                                p.statement->kind == STATEMENT_CREATE_INDEX)
               ? p.statement->definition : NULL;
}

static unsigned classify_generated(const struct definition *table)
{
    unsigned all = 0;

    for (const struct column_definition *c = table->columns; c; c = c->next)
        for (const struct constraint *k = c->constraints.first; k; k = k->next)
            if (k->kind == CONSTRAINT_GENERATED) all |= classify(table, k->expr);
    return all;
}

static unsigned classify_index(const struct definition *table, const struct definition *index)
{
    unsigned all;

    if (!index) return HAS_CHANGED;
    all = classify(table, index->where);
    for (const struct item *i = index->keys.first; i; i = i->next) all |= classify(table, i->expr);
    return all;
}

bool sdb__comparisons_changed(const sdb_allocator *allocator, const char *table_text,
                              const char *index_text)
{
    struct arena arena = {.allocator = allocator};
    const struct definition *table = parse_definition(&arena, table_text);
    const unsigned all = !table       ? HAS_CHANGED
                         : index_text ? classify_index(table, parse_definition(&arena, index_text))
                                      : classify_generated(table);

    sdb__arena_done(&arena);
    return all & HAS_CHANGED;
}

static bool names_decimal(const char *type)
{
    return type && (ascii_ncasecmp(type, "dec", 3) == 0 || ascii_ncasecmp(type, "num", 3) == 0);
}

static bool is_no_decimal(void *context, struct expr *x)
{
    const struct definition *table = *(const struct definition **)context;
    const bool has_types = table->strict || table->is_typed || table->is_standard;

    if (x->kind == EXPR_CAST) return !names_decimal(x->name) || (!x->op && !has_types);
    for (const struct column_definition *c = table->columns; c && has_types; c = c->next)
        if (x->kind == EXPR_NAME && sdb__name_compare(c->name, x->name) == 0)
            return !names_decimal(c->type);
    return true;
}

static bool may_copy_decimal(const struct definition *table, const struct column_definition *column)
{
    if (sdb__affinity_of(column->type) > AFFINITY_BLOB && !type_begins_with(column, "any"))
        return false;
    for (const struct constraint *k = column->constraints.first; k; k = k->next)
        if (k->kind == CONSTRAINT_GENERATED && k->expr->kind != EXPR_BINARY &&
            !sdb__expr_walk(k->expr, is_no_decimal, (void *)&table))
            return true;
    return false;
}

bool sdb__generated_may_copy_decimal(const sdb_allocator *allocator, const char *table_text)
{
    struct arena arena = {.allocator = allocator};
    const struct definition *table = parse_definition(&arena, table_text);
    bool may = !table;

    for (const struct column_definition *c = table ? table->columns : NULL; c; c = c->next)
        may = may || may_copy_decimal(table, c);
    sdb__arena_done(&arena);
    return may;
}

bool sdb__comparisons_changed_in_check(const sdb_allocator *allocator, const char *table_text,
                                       const struct expr *check)
{
    struct arena arena = {.allocator = allocator};
    const struct definition *table = parse_definition(&arena, table_text);
    const unsigned all = table && (table->strict || table->is_typed) ? classify(table, check) : 0;

    sdb__arena_done(&arena);
    return all & HAS_CHANGED && all & USES_TYPES;
}

/* ---- listing the changed operations ------------------------------------------------------- */

struct operation_search {
    struct arena *arena;
    const struct definition *table;
    struct changed_operation **list;
    bool is_out_of_memory;
};

static void begin_operation(struct operation_search *s)
{
    struct changed_operation *added = sdb__arena_alloc(s->arena, sizeof *added);

    s->is_out_of_memory |= !added;
    if (!added) return;
    *added = (struct changed_operation){.next = *s->list};
    *s->list = added;
}

static void list_scalar(struct operation_search *s, const struct expr *x)
{
    struct compared_operand *added = sdb__arena_alloc(s->arena, sizeof *added);
    const unsigned kind = classify(s->table, x);

    s->is_out_of_memory |= !added;
    if (s->is_out_of_memory) return;
    *added = (struct compared_operand){
        .next = (*s->list)->operands,
        .expr = x,
        .is_literal = !(kind & ~(unsigned)IS_TEXT_LITERAL),
        .is_computed = kind & IS_COMPUTED,
        .uses_types = kind & USES_TYPES,
        .uses_time = kind & USES_TIME,
        .may_be_number = kind & USES_TYPES && (kind & IS_NUMBER || !(kind & USES_TIME)),
        .is_stored_time = kind & USES_TIME && (kind & IS_TIME || !(kind & IS_COMPUTED))};
    (*s->list)->operands = added;
}

static void list_operand(struct operation_search *s, const struct expr *x)
{
    if (!x) return;
    if (x->kind != EXPR_ROW) list_scalar(s, x);
    else for (const struct item *i = x->list.first; i; i = i->next) list_scalar(s, i->expr);
}

static void list_branches(struct operation_search *s, const struct expr *x)
{
    unsigned position = 0;

    begin_operation(s);
    list_operand(s, x->right);
    for (const struct item *i = x->list.first; i; i = i->next, position++)
        if (position % 2 || !i->next) list_operand(s, i->expr);
    if (!x->left) return;
    begin_operation(s);
    list_operand(s, x->left);
    for (const struct item *i = x->list.first; i && i->next; i = i->next->next)
        list_operand(s, i->expr);
}

static bool list_operation(void *context, struct expr *x)
{
    struct operation_search *s = context;
    const bool is_call = x->kind == EXPR_CALL;
    const bool has_branches =
        is_call ? is_one_of(x->name, branches) : x->kind == EXPR_CASE && x->op != OP_AND;
    const bool compares =
        is_call ? is_one_of(x->name, defaults) || is_one_of(x->name, orders)
                : x->kind == EXPR_IN || x->kind == EXPR_CASE ||
                      (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT);

    if ((!has_branches && !compares) || !(classify(s->table, x) & HAS_CHANGED)) return true;
    if (has_branches) {
        list_branches(s, x);
    } else {
        begin_operation(s);
        list_operand(s, x->left);
        list_operand(s, x->right);
        for (const struct item *i = x->list.first; i; i = i->next) list_operand(s, i->expr);
    }
    return !s->is_out_of_memory;
}

sdb_status sdb__comparisons_list(struct arena *arena, const struct definition *table,
                                 struct expr *x, struct changed_operation **list)
{
    struct operation_search s = {.arena = arena, .table = table, .list = list};

    return sdb__expr_walk(x, list_operation, &s) ? SDB_OK : SDB_NOMEM;
}
