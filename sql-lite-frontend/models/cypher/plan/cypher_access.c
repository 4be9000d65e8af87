/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_access.c: compares a scan, an id seek and the property indexes for one variable.
 *
 * Reading a row costs 1. A row that passes the variable's conditions costs FOLLOW_COST more, for
 * the rest of the pattern. A scan has a fixed cost, too, because the counts leave out what the
 * transaction itself has written.
 */
#include "sql-lite-frontend/models/cypher/plan/cypher_access.h"

enum { FOLLOW_COST = 10, SCAN_COST = 200, EQUAL_ROWS = 10, LIST_ITEMS = 5 };

/* A condition in the form: operand of the variable, operator, value. */
struct term {
    enum { TERM_NONE, TERM_EQUAL, TERM_IN, TERM_LOW, TERM_HIGH, TERM_PREFIX } kind;
    struct cy_name *key; /* NULL: the operand is id(variable) */
    const struct cy_expr *value;
};

struct chooser {
    const struct cy_planner *p;
    struct cy_conditions conditions;
    struct cy_access best;
};

bool sdb__cy_is_ready(const struct cy_expr *x, const struct cy_variable *next)
{
    if (x->kind == X_VARIABLE) return !x->variable->is_pending || x->variable == next;
    for (unsigned i = 0; i < x->args.count; i++)
        if (!sdb__cy_is_ready(x->args.at[i], next)) return false;
    return true;
}

static bool applies_to(const struct cy_expr *x, const struct cy_variable *variable)
{
    return x->args.count == 1 && x->args.at[0]->kind == X_VARIABLE &&
           x->args.at[0]->variable == variable;
}

static struct term term_of(const struct cy_expr *x, const struct cy_variable *variable)
{
    const bool is_comparison = x && x->kind == X_COMPARE && x->args.count == 2;

    if (!is_comparison && (!x || (x->kind != X_IN && x->kind != X_STARTS_WITH)))
        return (struct term){.kind = TERM_NONE};
    for (unsigned side = 0; side <= is_comparison; side++) {
        const struct cy_expr *operand = x->args.at[side];
        const bool is_id = operand->kind == X_CALL && strcmp(operand->function->name, "id") == 0;
        struct term term = {TERM_NONE, NULL, x->args.at[!side]};

        if ((!is_id && operand->kind != X_PROPERTY) || !applies_to(operand, variable) ||
            term.value->is_random || !sdb__cy_is_ready(term.value, NULL))
            continue;
        if (!is_id) term.key = operand->names.at[0];
        if (!is_comparison)
            term.kind = x->kind == X_IN ? TERM_IN : TERM_PREFIX;
        else if (x->ops[0] <= CY_NE)
            term.kind = x->ops[0] == CY_EQ ? TERM_EQUAL : TERM_NONE;
        else
            term.kind = (x->ops[0] >= CY_GT) != side ? TERM_LOW : TERM_HIGH;
        return term;
    }
    return (struct term){.kind = TERM_NONE};
}

static double selectivity_of(struct cy_conditions conditions, const struct cy_variable *variable)
{
    double selectivity = 1;

    for (unsigned i = 0; i < conditions.count; i++) {
        const struct cy_expr *x = conditions.at[i];
        const struct term term = term_of(x, variable);

        if (term.kind == TERM_EQUAL || term.kind == TERM_IN)
            selectivity *= 0.01;
        else if (x && x->kind != X_LABELS && sdb__cy_uses(x, variable) &&
                 sdb__cy_is_ready(x, variable))
            selectivity *= 0.3;
    }
    return selectivity;
}

static void offer(struct chooser *c, const struct cy_access *access)
{
    if (access->cost < c->best.cost) c->best = *access;
}

/* Adds the first upper bound on the same key to a lower bound. */
static void close_range(const struct chooser *c, struct cy_lookup *lookup)
{
    for (unsigned i = 0; i < c->conditions.count && !lookup->high; i++) {
        const struct term term = term_of(c->conditions.at[i], lookup->variable);

        if (term.kind == TERM_HIGH && term.key && strcmp(term.key->text, lookup->key->text) == 0)
            lookup->high = term.value;
    }
}

static const struct graph_index *find_index(const struct cy_planner *p,
                                            const struct cy_lookup *lookup)
{
    const uint32_t label = lookup->label ? cy_find_name(p->context, lookup->label) : 0;
    const uint32_t key = cy_find_name(p->context, lookup->key);

    if (lookup->label && !label) return NULL;
    for (const struct graph_index *i = p->indexes; i && i < p->indexes + p->index_count; i++)
        if (i->on_edges == lookup->on_edges && i->label == label && i->key == key &&
            !i->more_keys[0])
            return i;
    return NULL;
}

/* `access` is the scan of a label, or of everything, which has `rows`. */
static void offer_seek(struct chooser *c, struct cy_access access, double rows, unsigned number)
{
    struct cy_lookup *lookup = &access.lookup;
    const struct term term = term_of(c->conditions.at[number], lookup->variable);
    const struct graph_index *index;

    if (term.kind == TERM_NONE || (!term.key && (lookup->label || term.kind > TERM_IN))) return;
    lookup->key = term.key;
    index = term.key ? find_index(c->p, lookup) : NULL;
    if (term.key && !index) return;
    if (index) lookup->index = *index;
    *(term.kind == TERM_HIGH ? &lookup->high : &lookup->low) = term.value;
    if (term.kind <= TERM_IN) {
        const bool is_unique = !index || index->is_unique;

        lookup->kind = index ? CY_SEEK_EQUAL : CY_SEEK_ID;
        lookup->is_list = term.kind == TERM_IN;
        access.is_single = is_unique && !lookup->is_list;
        access.cost = (is_unique ? 1 : EQUAL_ROWS) * (lookup->is_list ? LIST_ITEMS : 1) +
                      (index ? 0.5 : 0) + (lookup->label ? 0 : 0.25);
        access.implied[1] = &c->conditions.at[number];
    } else {
        lookup->kind = CY_SEEK_RANGE;
        lookup->is_prefix = term.kind == TERM_PREFIX;
        if (term.kind == TERM_LOW) close_range(c, lookup);
        rows /= lookup->is_prefix || (lookup->low && lookup->high) ? 8 : 3;
        access.cost = SCAN_COST / 2.0 + rows * (1 + FOLLOW_COST * access.selectivity);
    }
    offer(c, &access);
}

static struct term find_equality(const struct chooser *c, const struct cy_variable *variable,
                                 uint32_t key)
{
    for (unsigned i = 0; i < c->conditions.count; i++) {
        const struct term term = term_of(c->conditions.at[i], variable);

        if (term.kind == TERM_EQUAL && term.key && cy_find_name(c->p->context, term.key) == key)
            return term;
    }
    return (struct term){.kind = TERM_NONE};
}

/* A composite index needs an equality on each key. The conditions are tested again. */
static void offer_composite(struct chooser *c, struct cy_access access,
                            const struct graph_index *index)
{
    const unsigned count = graph_index_key_count(index);
    struct term terms[GRAPH_INDEX_KEYS_MAX];
    struct cy_expr *values;

    for (unsigned i = 0; i < count; i++) {
        terms[i] = find_equality(c, access.lookup.variable, graph_index_key(index, i));
        if (terms[i].kind == TERM_NONE) return;
    }
    values = sdb__cy_expr(c->p->c, X_LIST, 0, NULL, NULL);
    for (unsigned i = 0; i < count; i++) {
        sdb__cy_add_arg(c->p->c, values, (struct cy_expr *)terms[i].value);
        CY_APPEND(c->p->c, values->names, terms[i].key);
    }
    access.lookup.kind = CY_SEEK_EQUAL;
    access.lookup.key = values->names.at[0];
    access.lookup.index = *index;
    access.lookup.low = values;
    access.is_single = index->is_unique;
    access.cost = (index->is_unique ? 1 : (double)EQUAL_ROWS / count) + 0.5;
    offer(c, &access);
}

/* Offers the scan of one label or type, which may be NULL, and the seeks within it. */
static void offer_label(struct chooser *c, struct cy_access access, struct cy_name *label,
                        struct cy_expr **condition)
{
    struct graph *graph = c->p->context->graph;
    const uint32_t number = label ? cy_find_name(c->p->context, label) : 0;
    double rows = 0;

    if (graph && (number || !label))
        rows = (double)(access.lookup.on_edges ? sdb__graph_estimate_edges(graph)
                                               : sdb__graph_estimate_nodes(graph, number));
    access.lookup.label = label;
    access.implied[0] = condition;
    access.cost = SCAN_COST + !label + access.selectivity +
                  rows * (1 + FOLLOW_COST * access.selectivity);
    offer(c, &access);
    for (unsigned i = 0; i < c->conditions.count; i++) offer_seek(c, access, rows, i);
    for (size_t i = 0; i < c->p->index_count && (number || !label); i++) {
        const struct graph_index *index = &c->p->indexes[i];

        if (index->more_keys[0] && index->on_edges == access.lookup.on_edges &&
            index->label == number)
            offer_composite(c, access, index);
    }
}

static bool reads_variable(const struct cy_expr *x)
{
    for (unsigned i = 0; i < x->args.count; i++)
        if (reads_variable(x->args.at[i])) return true;
    return x->kind == X_VARIABLE;
}

/* Makes a scan of nodes a hash join, if a property must equal a value of the input row. */
static void add_hash_key(struct cy_conditions conditions, struct cy_lookup *lookup)
{
    for (unsigned i = 0; i < conditions.count && !lookup->hashed_key; i++) {
        const struct term term = term_of(conditions.at[i], lookup->variable);

        if (term.kind != TERM_EQUAL || !term.key || !reads_variable(term.value)) continue;
        lookup->hashed_key = term.key;
        lookup->low = term.value;
    }
}

struct cy_access sdb__cy_choose_access(const struct cy_planner *p, struct cy_conditions conditions,
                                       struct cy_variable *variable, const struct cy_element *edge)
{
    const struct cy_access any = {.lookup = {.variable = variable, .on_edges = edge != NULL},
                                  .selectivity = selectivity_of(conditions, variable)};
    struct chooser c = {p, conditions, {.cost = 1e300}};

    offer_label(&c, any, NULL, NULL);
    if (edge && edge->labels.count == 1) offer_label(&c, any, edge->labels.at[0], NULL);
    for (unsigned i = 0; i < conditions.count; i++) {
        const struct cy_expr *x = conditions.at[i];

        if (x && x->kind == X_LABELS && x->names.count == 1 && applies_to(x, variable))
            offer_label(&c, any, x->names.at[0], &conditions.at[i]);
    }
    if (c.best.lookup.kind == CY_SCAN && !edge) add_hash_key(conditions, &c.best.lookup);
    return c.best;
}
