/* SPDX-License-Identifier: Apache-2.0 */
/* varying_literals.c: see varying_literals.h. */
#include "sql-lite-frontend/exec/compile/varying_literals.h"

#include "engine/base/mutant.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/typed_expr.h"

enum { SOURCES_MAX = 8 };

struct varying_literals {
    struct literal_slot *slots;
    /* As they were written: planning puts the tables of a view in the view's place. */
    struct written_source {
        const struct source *source;
        const char *name;
    } sources[SOURCES_MAX];
    unsigned source_count;
};

bool sdb__table_takes_literals_as_written(const struct table *table)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (table->columns[i].policy == POLICY_ROUND || strict_is_own(table->columns[i].strict))
            return false;
    return !table->is_standard;
}

bool sdb__rows_are_literals(const struct rows *rows)
{
    for (; rows; rows = rows->next)
        for (const struct item *i = rows->items.first; i; i = i->next)
            if (!sdb__expr_is_literal(i->expr)) return false;
    return true;
}

/* ---- before resolving --------------------------------------------------------------------- */

struct marker {
    struct parse *p;
    struct literal_slot *first, **link;
};

/* Returns the new slot, or NULL. */
static struct literal_slot *mark(struct marker *m, struct expr *x, const struct expr *operand)
{
    struct expr *digits = x->op == OP_NEGATE ? x->left : x;
    struct literal_slot *slot;
    struct literal literal;

    /* A name marks DEFAULT. The node of the least integer does not include its sign. */
    if (digits->kind != EXPR_VALUE || digits->name || (operand && operand->kind != EXPR_NAME) ||
        (digits->value.type == VALUE_INT && digits->value.i == INT64_MIN))
        return NULL;
    if (x->slot) { /* the left side of BETWEEN */
        expr_pin_literal(x);
        return NULL;
    }
    if (!sdb__literal_scan(m->p->text + x->at, m->p->end, &literal)) return NULL;
    assert(literal.is_negated == (digits != x));
    slot = sdb__parse_array(m->p, 1, sizeof *slot);
    if (!slot) return NULL;
    slot->value = sdb__expr_literal(x);
    slot->operand = operand;
    slot->at = x->at;
    slot->size = literal.token.size;
    slot->class = (uint8_t)literal.class;
    slot->is_negated = literal.is_negated;
    x->slot = digits->slot = *m->link = slot;
    m->link = &slot->next;
    return slot;
}

static struct literal_slot *mark_operand(struct marker *m, const struct expr *binary)
{
    return binary->left->kind == EXPR_NAME ? mark(m, binary->right, binary->left)
                                           : mark(m, binary->left, binary->right);
}

static void mark_condition(struct marker *m, const struct expr *x)
{
    if (!x) return;
    if (x->kind == EXPR_IN) {
        for (const struct item *i = x->list.first; i; i = i->next) (void)mark(m, i->expr, x->left);
    } else if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        (void)mark_operand(m, x);
    } else if ((x->kind == EXPR_BINARY || x->kind == EXPR_UNARY) && x->op >= OP_AND &&
               x->op <= OP_NOT) {
        mark_condition(m, x->left);
        mark_condition(m, x->right);
    }
}

static void mark_assignments(struct marker *m, const struct items *sets)
{
    for (const struct item *i = sets->first; i; i = i->next) {
        struct literal_slot *slot;

        if (i->expr->kind != EXPR_BINARY) {
            (void)mark(m, i->expr, NULL);
        } else if (i->expr->op >= OP_ADD && i->expr->op <= OP_MUL) {
            slot = mark_operand(m, i->expr);
            if (slot) slot->is_arithmetic = true;
        }
    }
}

static void mark_insert(struct marker *m, const struct change *change)
{
    const struct select *select = change->select;

    if (!select || !select->values || select->before || change->packed ||
        (select->values->next && !sdb__rows_are_literals(select->values)))
        return;
    for (const struct rows *row = select->values; row; row = row->next)
        for (const struct item *i = row->items.first; i; i = i->next) (void)mark(m, i->expr, NULL);
    for (const struct upsert *u = change->upsert; u; u = u->next) mark_assignments(m, &u->sets);
}

/* The planner copies the terms of a condition into its subqueries, which may read anything. */
static void mark_conditions(struct marker *m, const struct source *from, const struct expr *where)
{
    struct literal_slot **const start = m->link;
    bool has_subquery;

    for (const struct source *s = from; s; s = s->next) mark_condition(m, s->on);
    mark_condition(m, where);
    if (!*start) return;
    has_subquery = sdb__expr_has_select(where);
    for (const struct source *s = from; s; s = s->next)
        has_subquery = has_subquery || sdb__expr_has_select(s->on);
    if (has_subquery) *(m->link = start) = NULL;
}

static void mark_select(struct marker *m, const struct select *select)
{
    if (select->before || select->from.count > SOURCES_MAX) return;
    for (const struct source *s = select->from.first; s; s = s->next)
        if (!s->name || s->is_call || s->match) return;
    mark_conditions(m, select->from.first, select->where);
}

struct varying_literals *sdb__varying_mark(struct parse *p)
{
    const struct statement *statement = p->statement;
    const struct change *change = statement->change;
    const struct source *sources = NULL;
    struct marker m = {.p = p, .link = &m.first};
    struct varying_literals *marked;

    if (statement->kind == STATEMENT_SELECT) {
        mark_select(&m, statement->select);
        sources = statement->select->from.first;
    } else if (statement->kind == STATEMENT_INSERT) {
        if (!change->merge) mark_insert(&m, change);
    } else if (!change->from.count) {
        mark_assignments(&m, &change->columns);
        sources = change->table;
        mark_conditions(&m, NULL, change->where);
    }
    marked = m.first ? sdb__parse_array(p, 1, sizeof *marked) : NULL;
    if (!marked) return NULL;
    marked->slots = m.first;
    for (const struct source *s = sources; s; s = s->next) {
        assert(marked->source_count < SOURCES_MAX);
        marked->sources[marked->source_count++] = (struct written_source){s, s->name};
    }
    return marked;
}

/* ---- while planning ----------------------------------------------------------------------- */

static void pin_operand(const struct expr *x)
{
    while (x && x->kind == EXPR_COLLATE) x = x->left;
    if (x) expr_pin_literal(x);
}

static bool is_identical(const struct value *a, const struct value *b)
{
    if (a->type != b->type) return false;
    if (value_is_bytes(a)) return a->data == b->data && a->size == b->size;
    return a->type == VALUE_NULL || a->i == b->i;
}

void sdb__varying_note_constant(struct parse *p, const struct expr *x, const struct code *code)
{
    struct literal_slot *slot = x->slot;
    struct literal_use *use;

    if (!slot) { /* it was folded */
        pin_operand(x->left);
        pin_operand(x->right);
        for (const struct item *i = x->list.first; i; i = i->next) pin_operand(i->expr);
        return;
    }
    if (slot->is_negated && x->kind == EXPR_VALUE) return; /* its sign comes next */
    use = is_identical(code->out, &slot->value) ? sdb__parse_array(p, 1, sizeof *use) : NULL;
    if (!use) {
        slot->is_pinned = true;
        return;
    }
    *use = (struct literal_use){slot->uses, code->out};
    slot->uses = use;
}

/* ---- after planning ----------------------------------------------------------------------- */

static bool is_ordinary_table(struct written_source written)
{
    const struct table *table = written.source->table;

    if (written.source->name != written.name || !table || table->spec || table->is_view ||
        table->method != &sdb__row_tables)
        return false;
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->spec) return false;
    return true;
}

static bool is_plain_column(const struct expr *x)
{
    return x->kind == EXPR_COLUMN && !expr_is_typed(x) && !x->strict.places &&
           !(x->strict.flags & ~TYPE_UNCERTAIN);
}

/* A sign takes one more level of the tree, and of the parser's stack. */
static bool has_room_for_sign(const struct parse *p)
{
    return p->peaks[SDB_LIMIT_EXPR_DEPTH].count < p->limits[SDB_LIMIT_EXPR_DEPTH] &&
           p->peaks[SDB_LIMIT_PARSER_DEPTH].count < p->limits[SDB_LIMIT_PARSER_DEPTH];
}

/* `is_untyped`: no type rule applies to what the statement assigns. */
static bool varies(const struct parse *p, struct literal_slot *slot, bool is_untyped)
{
    const char before = p->text[slot->at - 1]; /* must not join another literal's first byte */

    if ((slot->is_pinned && !MUTANT(pinned_literal_varies)) || !slot->uses ||
        !strchr(" (,=<>+-*\n\t\r", before))
        return false;
    if ((slot->operand && !is_plain_column(slot->operand)) || (slot->is_arithmetic && !is_untyped))
        return false;
    slot->takes_any = !slot->operand && is_untyped && has_room_for_sign(p);
    if (slot->takes_any) return true;
    /* An exact type takes the digits of a long number from its text. */
    if (slot->class == LITERAL_NUMBER) return slot->operand && !p->is_standard;
    return slot->class != LITERAL_NULL;
}

struct literal_slot *sdb__varying_settle(const struct parse *p, struct varying_literals *marked)
{
    const struct change *change = p->statement->change;
    const bool is_untyped = change && change->table->table && !p->is_extended &&
                            sdb__table_takes_literals_as_written(change->table->table);
    struct literal_slot *first = NULL, **link = &first;
    uint32_t end = 0;

    for (unsigned i = 0; i < marked->source_count; i++)
        if (!is_ordinary_table(marked->sources[i])) return NULL;
    for (struct literal_slot *slot = marked->slots; slot; slot = slot->next) {
        if (slot->at <= end || !varies(p, slot, is_untyped)) continue;
        end = slot->at + slot->size;
        *link = slot;
        link = &slot->next;
    }
    *link = NULL;
    return first;
}
