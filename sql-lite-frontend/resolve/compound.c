/* SPDX-License-Identifier: Apache-2.0 */
/* compound.c: resolves a SELECT as a compound of one or more arms (resolve.h). */
#include <assert.h>

#include "sql-lite-frontend/resolve/message_loss.h"
#include "sql-lite-frontend/resolve/compound_affinity.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/unknown_collation.h"

/* A compound's columns are called as those of its first select; how they compare all have a say. */
static void take_names(struct parse *p, struct select *const *arms, unsigned count)
{
    struct select *select = arms[0];
    struct fact *facts = sdb__parse_array(p, select->column_count, sizeof *facts);

    if (!facts) return;
    for (unsigned i = 0; i < select->column_count; i++) {
        const struct fact *compared = &select->columns[i];
        struct fact *fact = &facts[i];

        *fact = arms[count - 1]->columns[i];
        fact->collation = compared->collation;
        fact->keeps_fraction = compared->keeps_fraction;
        fact->is_mixed_member = compared->is_mixed_member;
        fact->is_distance = compared->is_distance;
        fact->vector_format = compared->vector_format;
        fact->inner_origin = compared->inner_origin;
        fact->own_affinity = compared->own_affinity;
        fact->own_collation = compared->own_collation;
        fact->has_collation = compared->has_collation;
        fact->drops_json = fact->drops_json || compared->drops_json;
    }
    sdb__affinity_of_compound(arms, count, facts);
    select->columns = facts;
}

/*
 * In SQLite's dialect, the last UNION, INTERSECT or EXCEPT gives its collations to the operators
 * before it. `arms` has the last one first.
 */
static void spread_collations(struct select *const *arms, unsigned count)
{
    unsigned top = 0;

    while (arms[top]->compound == COMPOUND_UNION_ALL) top++;
    for (unsigned arm = top + 1; arm + 1 < count; arm++)
        for (unsigned i = 0; i < arms[top]->column_count; i++)
            if (!arms[arm]->columns[i].has_collation)
                arms[arm]->columns[i].collation = arms[top]->columns[i].collation;
}

static bool count_window(void *count, struct expr *x)
{
    *(uint32_t *)count += x->window != NULL;
    return true;
}

/* One of a compound, with so many behind it: each lies above it, as do its joins and windows. */
static void resolve_part(struct resolver *r, struct select *core, unsigned behind)
{
    const struct nesting before = sdb__nesting_begin(r);
    const bool is_qualified = core->qualify || core->distinct_on;
    const bool has_unnest = !is_qualified && sdb__select_has_unnest(r, core);
    /* A join has much on the stack, and so have the subqueries of qualify.c. */
    const uint32_t steps = behind + 2 * core->from.count + (is_qualified || has_unnest ? 16 : 0);
    const uint32_t stack_bytes = behind * STACK_PER_STEP + core->from.count * STACK_PER_TABLE +
                                 (is_qualified || has_unnest ? 2 * STACK_PER_QUERY : 0);
    struct nesting height;
    uint32_t windows = 0;

    r->at.steps += steps;
    r->at.stack_bytes += stack_bytes;
    if (sdb__nesting_reach(r, (struct nesting){0}, core->at))
        (is_qualified ? sdb__resolve_qualified
         : has_unnest ? sdb__resolve_unnested : sdb__resolve_arm)(r, core);
    if (core->from.count > 1) sdb__rewrite_special_joins(r, core);
    r->at.stack_bytes -= stack_bytes;
    r->at.steps -= steps;
    height = sdb__nesting_end(r, before);
    if (r->p->status != SDB_OK || !core->windowed) return;
    for (const struct item *i = core->result.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, count_window, &windows);
    for (const struct item *i = core->order.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, count_window, &windows);
    height.steps += windows;
    height.stack_bytes += windows * STACK_PER_STEP;
    (void)sdb__nesting_reach(r, height, core->at);
}

static const char *compound_name(const struct select *select)
{
    switch (select->compound) {
    case COMPOUND_UNION: return "UNION";
    case COMPOUND_EXCEPT: return "EXCEPT";
    case COMPOUND_INTERSECT: return "INTERSECT";
    default: return "UNION ALL";
    }
}

static const struct item *find_named(const struct items *list, const char *name)
{
    const struct item *i = list->first;

    while (i && sdb__name_compare(i->name, name) != 0) i = i->next;
    return i;
}

/* UNION BY NAME: gives both sides the columns of the left one, then the others. */
static void align_by_name(struct resolver *r, struct select *right)
{
    struct select *left = right->before;
    struct items aligned = {0};

    assert(left);
    for (const struct item *i = right->result.first; i && r->p->status == SDB_OK; i = i->next)
        if (!find_named(&left->result, i->name))
            left->result = items_with_name(
                r->p, left->result, sdb__parse_constant(r->p, value_null(), left->at), i->name);
    for (const struct item *i = left->result.first; i && r->p->status == SDB_OK; i = i->next) {
        const struct item *own = find_named(&right->result, i->name);
        struct expr *x = own ? own->expr : sdb__parse_constant(r->p, value_null(), right->at);

        aligned = items_with_name(r->p, aligned, x, i->name);
    }
    right->result = aligned;
    if (r->p->status == SDB_OK) sdb__resolve_facts(r, left);
    if (r->p->status == SDB_OK) sdb__resolve_facts(r, right);
}

static void resolve_compound(struct resolver *r, struct select *select, struct select *outer,
                             const struct names *names)
{
    struct names *own = sdb__parse_array(r->p, 1, sizeof *own);
    struct with *with = r->with;
    struct select *first = select, **chain = &select;
    unsigned count = 0, arm_count;

    if (!own) return;
    if (!select->values && !select->is_part) sdb__ask_select(r, SDB_SELECT, select);
    r->with = NULL;
    *own = (struct names){names, select->with, outer, 0, with};
    for (struct select *s = select; s; s = s->before) {
        if (count == COMPOUND_MOST) {
            sdb__parse_fail(r->p, SDB_LIMIT, s->at,
                            "too many terms in compound SELECT; the limit is %d",
                            COMPOUND_MOST);
            return;
        }
        s->outer = outer;
        s->names = own;
        s->of = with;
        first = s;
        count++;
    }
    if (count > 1) chain = (struct select **)sdb__parse_array(r->p, count, sizeof(void *));
    if (!chain) return;
    for (unsigned i = 0; i < count; i++) chain[i] = i ? chain[i - 1]->before : select;
    arm_count = count;
    while (count-- && r->p->status == SDB_OK) { /* the first one first */
        unsigned uses = with ? with->uses : 0;

        resolve_part(r, chain[count], count);
        if (chain[count]->by_name && r->p->status == SDB_OK) align_by_name(r, chain[count]);
        if (with) sdb__with_note(r, with, chain[count], with->uses > uses);
        if (r->p->status != SDB_OK) return;
        if (chain[count]->column_count != first->column_count)
            sdb__parse_fail(r->p, SDB_INVALID, chain[count]->at,
                            "SELECTs to the left and right of %s do not have the same number of "
                            "result columns", compound_name(chain[count]));
        if (with && chain[count] == first && select->before) sdb__with_publish(r, with, first);
    }
    if (r->p->status != SDB_OK) return;
    if (select != first) {
        sdb__resolve_compound_order(r, select);
        sdb__resolve_compound_types(r, select);
        if (!select->is_standard) spread_collations(chain, arm_count);
        take_names(r->p, chain, arm_count);
    }
    sdb__collation_check_clauses(r, select);
    if (select->limit) { /* which sees names of WITH, and no rows but a trigger's */
        struct select *over = sdb__parse_alloc(r->p, sizeof *over);

        *over = (struct select){.outer = r->row, .names = own};
        sdb__resolve_over(r, select->limit, over);
        sdb__resolve_over(r, select->offset, over);
    }
    for (struct select *s = select; s && !s->is_part; s = s->before) sdb__ask_rows(r, s);
}

void sdb__resolve_select(struct resolver *r, struct select *select, struct select *outer,
                         const struct names *names)
{
    const uint32_t stack_bytes = r->at.queries ? STACK_PER_QUERY : 0;

    r->at.queries++;
    r->at.stack_bytes += stack_bytes;
    resolve_compound(r, select, outer, names);
    sdb__message_loss_check(r->p, select);
    r->at.stack_bytes -= stack_bytes;
    r->at.queries--;
}
